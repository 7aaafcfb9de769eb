//! A cluster on real hosts with a producer, and the shell of its operator.

pub(crate) mod install;
pub(crate) mod stuck_leader;

use std::fs::{self, File};
use std::net::SocketAddr;
use std::process::Child;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};

use serde_json::Value;
use support::programs::example;
use support::secrets;

use crate::KAFKA;
use crate::harness::client::Client;
use crate::harness::distribution::Distribution;
use crate::harness::hosts::Hosts;
use crate::harness::partition_epochs::is_behind_log;
use crate::harness::polling::{eventually, poll, require};
use crate::harness::security::TELL_TALE;
use crate::harness::site::stuck_leader::{STUCK, stuck_leaders};
use crate::harness::{ask, binary, jvm, network};

pub(crate) const BROKERS: [i32; 3] = [1, 2, 3];
pub(crate) const CONTROLLERS: [i32; 3] = [3001, 3002, 3003];
/// The host of the operator.
pub(crate) const OPERATOR: &str = "ops";
const REPLICAS: usize = 3;
const PATIENCE: Duration = Duration::from_mins(3);
/// For a whole script.
pub(crate) const RUN_MAX: Duration = Duration::from_mins(15);
/// In a secured cluster, the port of the listener without a login.
pub(crate) const PLAIN_PORT: u16 = 9094;

#[derive(Clone, Copy)]
pub(crate) struct Layout {
    pub(crate) zookeepers: u8,
    /// A multiple of three, for the three racks.
    pub(crate) brokers: &'static [i32],
    pub(crate) controllers: &'static [i32],
    /// With `SASL_SSL` and ACLs.
    pub(crate) is_secured: bool,
    /// Whether a host has a broker, a controller and a ZooKeeper server, each with its own name for that host.
    pub(crate) is_shared: bool,
}

pub(crate) const USUAL: Layout = Layout {
    zookeepers: 1,
    brokers: &BROKERS,
    controllers: &CONTROLLERS,
    is_secured: false,
    is_shared: false,
};

/// What small clusters have: three hosts for everything.
pub(crate) const SHARED: Layout = Layout {
    zookeepers: 3,
    is_shared: true,
    ..USUAL
};

pub(crate) const ONE_CONTROLLER: Layout = Layout {
    controllers: &[3001],
    ..USUAL
};

impl Layout {
    pub(crate) fn nodes(self) -> Vec<i32> {
        [self.brokers, self.controllers].concat()
    }

    fn last_broker(self) -> i32 {
        *self.brokers.last().expect("a broker")
    }

    /// One host is spare, for a new broker.
    pub(crate) fn kafka_hosts(self) -> impl Iterator<Item = String> {
        self.nodes().into_iter().chain([self.last_broker() + 1]).map(host)
    }

    fn names(self) -> Vec<String> {
        let zookeepers = (1..=self.zookeepers).map(|number| format!("zk{number}"));
        self.kafka_hosts()
            .chain(zookeepers)
            .chain([OPERATOR.to_owned()])
            .collect()
    }

    /// The names of each host.
    pub(crate) fn hosts(self) -> Vec<Vec<String>> {
        let mut hosts: Vec<Vec<String>> = Vec::new();
        for name in self.names() {
            let has_same_number = |host: &&mut Vec<String>| host[0].chars().last() == name.chars().last();
            match hosts.iter_mut().find(has_same_number) {
                Some(host) if self.is_shared => host.push(name),
                _ => hosts.push(vec![name]),
            }
        }
        hosts
    }

    /// Below `/var/lib/kafka`.
    fn directory_of_controller(self) -> &'static str {
        if self.is_shared { "metadata" } else { "data" }
    }

    pub(crate) fn service(self, id: i32) -> &'static str {
        if self.is_shared && is_controller(id) {
            "kafka-controller"
        } else {
            "kafka"
        }
    }
}

pub(crate) struct Site {
    pub(crate) hosts: Hosts,
    pub(crate) layout: Layout,
    /// True during the restart of a stuck leader whose gate has announced that writes fail.
    pub(crate) is_outage_accepted: Arc<AtomicBool>,
}

impl Site {
    pub(crate) fn new(hosts: Hosts, layout: Layout) -> Self {
        Self {
            hosts,
            layout,
            is_outage_accepted: Arc::default(),
        }
    }

    pub(crate) fn start_client(&self) -> Client {
        let client = Client::start(&self.brokers(), &[("orders", self.layout.last_broker())]);
        client.expect_refusals_while(&self.is_outage_accepted);
        client
    }

    /// Like [`Site::with_client`], and no write may fail.
    pub(crate) fn with_producer(layout: Layout, work: impl FnOnce(&Self)) {
        Self::with_client(layout, |site, client| {
            let began = Instant::now();
            work(site);
            site.until("health", 0);
            client.assert_undisturbed(began);
        });
    }

    /// Starts the brokers on ZooKeeper, and the controllers. During `work`, no two nodes may be down together, and
    /// every file must keep its owner, its mode and its link.
    pub(crate) fn with_client(layout: Layout, work: impl FnOnce(&Self, &Client)) {
        network::isolated(&[KAFKA], || {
            let hosts = Hosts::boot(&layout.hosts(), &Distribution::fetch(KAFKA));
            let site = Self::new(hosts, layout);
            site.install();
            let owners = site.owners();
            let client = site.start_client();
            work(&site, &client);
            assert_eq!(fs::read_to_string(site.hosts.shared("overlaps")).ok(), None);
            assert_eq!(site.owners(), owners);
        });
    }

    fn on_each_node(&self, command: impl Fn(&str) -> String) -> Vec<String> {
        let nodes = self.layout.nodes().into_iter();
        nodes
            .map(|id| self.hosts.as_root(&host(id), &command(file(id))))
            .collect()
    }

    fn owners(&self) -> Vec<String> {
        self.on_each_node(|file| format!("stat -c '%n %U %G %a' $(realpath {file})"))
    }

    /// A checksum of each properties file, and of each copy that our scripts leave. The module template also copies a file whose
    /// replacement it refuses.
    pub(crate) fn files(&self) -> Vec<String> {
        self.on_each_node(|file| format!("sha256sum $(realpath {file})* | grep -Ev '[.]lock$|~$'"))
    }

    /// Tells the referee of restarts which nodes must be running.
    pub(crate) fn expect_running(&self, nodes: &[i32]) {
        let address = |id: &i32| format!("{}/{}", host(*id), if is_controller(*id) { 9093 } else { 9092 });
        let addresses: Vec<String> = nodes.iter().map(address).collect();
        fs::write(self.hosts.shared("nodes"), addresses.join("\n")).expect("a file");
    }

    pub(crate) fn brokers(&self) -> Vec<SocketAddr> {
        self.layout.brokers.iter().map(|id| self.broker(*id)).collect()
    }

    pub(crate) fn broker(&self, id: i32) -> SocketAddr {
        let port = if self.layout.is_secured { PLAIN_PORT } else { 9092 };
        (self.hosts.address(&host(id)), port).into()
    }

    /// Whether every broker reports all replicas as in sync.
    pub(crate) fn is_in_sync(&self) -> bool {
        let full = vec![REPLICAS; self.layout.brokers.len()];
        self.brokers().into_iter().all(|broker| {
            ask::metadata(broker).is_ok_and(|it| ask::partitions(&it).map(|it| it.isr_nodes.len()).eq(full.clone()))
        })
    }

    pub(crate) fn systemctl(&self, verb: &str, id: i32) {
        let service = self.layout.service(id);
        self.hosts.as_root(&host(id), &format!("systemctl {verb} {service}"));
    }

    /// Returns when systemd reports that the node has no process, and isn't about to start one.
    pub(crate) fn until_down(&self, id: i32) {
        let command = format!(
            "systemctl show --value --property=ActiveState {}",
            self.layout.service(id)
        );
        eventually(PATIENCE, || {
            let state = self.hosts.as_root(&host(id), &command);
            require(matches!(state.trim(), "failed" | "inactive"), || state.clone())
        });
    }

    pub(crate) fn ask_on(&self, name: &str, question: &str) -> Value {
        let command = format!("kraft-check {question} --cluster production -o json");
        let output = binary::output(&mut self.hosts.shell("root", name, &command));
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{question}: {output:?}"))
    }

    /// Asks until the answer has this exit code.
    pub(crate) fn until(&self, question: &str, code: i32) -> Value {
        self.until_on(OPERATOR, question, code)
    }

    /// Asks until the answer in JSON has this text.
    pub(crate) fn until_text(&self, name: &str, question: &str, text: &str) {
        eventually(PATIENCE, || {
            let answer = self.ask_on(name, question).to_string();
            require(answer.contains(text), || format!("{question}: {answer}"))
        });
    }

    fn until_on(&self, name: &str, question: &str, code: i32) -> Value {
        loop {
            let answer = eventually(PATIENCE, || {
                let answer = self.ask_on(name, question);
                let has_settled = answer["exit_code"] == code || stuck_leaders(&answer).is_some();
                require(has_settled, || format!("{question}: {answer:#}")).map(|()| answer)
            });
            if answer["exit_code"] == code {
                return answer;
            }
            self.free_stuck_leaders(&answer);
        }
    }

    pub(crate) fn run_commands(&self, name: &str, action: &Value) {
        for command in action["commands"].as_array().expect("a list") {
            self.hosts.as_root(name, command.as_str().expect("a command"));
        }
    }

    /// Whether a partition has a lower epoch in ZooKeeper than in the metadata log, judged without kraft-check.
    pub(crate) fn is_zookeeper_behind(&self) -> Option<bool> {
        let zookeeper = (self.hosts.address("zk1"), 2181).into();
        let data = self.hosts.data("c1").join(self.layout.directory_of_controller());
        is_behind_log(zookeeper, install::CHROOT, &Distribution::fetch(KAFKA), &data)
    }

    /// The active controller, once the cluster is healthy.
    pub(crate) fn leader(&self) -> i32 {
        let answer = self.until("health", 0);
        let mut nodes = answer["nodes"].as_array().expect("nodes").iter();
        let leader = nodes.find(|it| it["role"] == "leader").expect("a leader");
        let id = CONTROLLERS.into_iter().find(|id| leader["node"] == name(*id));
        id.expect("a controller")
    }

    /// A loop in the order of the ids would stall.
    pub(crate) fn put_leader_in_the_middle(&self) {
        for _ in 0..20 {
            match self.leader() {
                3002 => return,
                other => self.systemctl("restart", other),
            }
        }
        panic!("controller 3002 never leads");
    }

    pub(crate) fn run(&self, script: &str) -> Outcome {
        self.run_as("sre", OPERATOR, script)
    }

    /// If a stuck leader stops the script, the operator frees it, and runs the script again.
    pub(crate) fn run_as(&self, user: &str, host: &str, script: &str) -> Outcome {
        let first = self.start_as(user, host, script).finish();
        if first.code == Some(0) || !first.output.contains(STUCK) {
            return first;
        }
        self.until("health", 0);
        let rest = self.start_as(user, host, script).finish();
        Outcome {
            code: rest.code,
            output: first.output + &rest.output,
            restarts: [first.restarts, rest.restarts].concat(),
        }
    }

    pub(crate) fn start(&self, script: &str) -> Run<'_> {
        self.start_as("sre", OPERATOR, script)
    }

    /// The shell has the setup of the manual.
    pub(crate) fn start_as(&self, user: &str, host: &str, script: &str) -> Run<'_> {
        static NUMBER: AtomicU32 = AtomicU32::new(1);
        let name = format!("run-{}", NUMBER.fetch_add(1, Ordering::Relaxed));
        let setup = example("docs/loop.md", "## Setup", "sh");
        // Like an interactive shell, it survives the signals for its commands.
        let whole = format!("echo $$ >/srv/share/{name}.pid; trap : INT TERM\n{setup}{script}");
        let output = File::create(self.hosts.shared(&name)).expect("a file");
        let mut shell = self.hosts.shell(user, host, &whole);
        shell.stderr(output.try_clone().expect("a descriptor")).stdout(output);
        // The user types these passwords. The output of the script is searched for them.
        println!("{user}@{host}$ {}", script.replace(TELL_TALE, "***"));
        Run {
            site: self,
            earlier_restarts: self.hosts.restarts().len(),
            shell: jvm::launch(shell).expect("the shell starts"),
            host: host.to_owned(),
            name,
        }
    }
}

/// A script that is running.
pub(crate) struct Run<'a> {
    site: &'a Site,
    shell: Child,
    host: String,
    name: String,
    earlier_restarts: usize,
}

pub(crate) struct Outcome {
    /// `None` after SIGKILL.
    pub(crate) code: Option<i32>,
    pub(crate) output: String,
    /// The nodes that have restarted during the script, in their order.
    pub(crate) restarts: Vec<i32>,
}

impl Run<'_> {
    fn output(&self) -> String {
        fs::read_to_string(self.site.hosts.shared(&self.name)).expect("the output")
    }

    pub(crate) fn has_ended(&mut self) -> bool {
        self.shell.try_wait().expect("a status").is_some()
    }

    fn restarts(&self) -> Vec<i32> {
        let nodes = self.site.layout.nodes();
        let restarts = self.site.hosts.restarts().into_iter().skip(self.earlier_restarts);
        restarts
            .map(|stop| *nodes.iter().find(|id| host(**id) == stop.node).expect("a node"))
            .collect()
    }

    fn wait_for(&mut self, goal: &str, is_reached: impl Fn(&Self) -> bool) {
        let _ = poll(RUN_MAX, Duration::from_millis(20), || {
            require(self.has_ended() || is_reached(self), String::new)
        });
        assert!(is_reached(self), "no {goal} in:\n{}", self.output());
    }

    pub(crate) fn await_text(&mut self, text: &str) {
        self.wait_for(text, |run| run.output().contains(text));
    }

    pub(crate) fn await_restarts(&mut self, count: usize) {
        self.wait_for("restart", |run| run.restarts().len() >= count);
    }

    /// Signals the whole process group, as Ctrl-C does.
    pub(crate) fn signal(&self, signal: &str) {
        let kill = format!("kill -{signal} -$(cat /srv/share/{}.pid)", self.name);
        self.site.hosts.as_root(&self.host, &kill);
    }

    pub(crate) fn finish(mut self) -> Outcome {
        let status = eventually(RUN_MAX, || {
            self.shell.try_wait().expect("a status").ok_or_else(|| self.output())
        });
        let output = self.output();
        println!("{output}");
        secrets::search("the output of the script", output.as_bytes());
        Outcome {
            code: status.code(),
            output,
            restarts: self.restarts(),
        }
    }
}

impl Outcome {
    #[track_caller]
    pub(crate) fn ended(&self, code: i32, restarts: &[i32]) -> &Self {
        assert_eq!((self.code, self.restarts.as_slice()), (Some(code), restarts));
        self
    }

    #[track_caller]
    pub(crate) fn printed(&self, text: &str) -> &Self {
        assert!(self.output.contains(text), "the output above lacks: {text}");
        self
    }

    #[track_caller]
    pub(crate) fn concluded(&self, text: &str) -> &Self {
        let last = self.output.lines().last().unwrap_or_default();
        assert!(last.contains(text), "the last line above lacks: {text}");
        self
    }
}

/// The replicas of one partition for each of these brokers, which leads it.
pub(crate) fn partitions_on(brokers: &[i32]) -> Vec<Vec<i32>> {
    let replicas = |leader| brokers.iter().copied().cycle().skip(leader).take(REPLICAS).collect();
    (0..brokers.len()).map(replicas).collect()
}

fn is_controller(id: i32) -> bool {
    CONTROLLERS.contains(&id)
}

pub(crate) fn name(id: i32) -> String {
    format!("{}/{id}", if is_controller(id) { "controller" } else { "broker" })
}

pub(crate) fn host(id: i32) -> String {
    format!("{}{}", if is_controller(id) { 'c' } else { 'b' }, id % 1000)
}

pub(crate) fn file(id: i32) -> &'static str {
    if is_controller(id) {
        "/etc/kafka/controller.properties"
    } else {
        "/etc/kafka/server.properties"
    }
}

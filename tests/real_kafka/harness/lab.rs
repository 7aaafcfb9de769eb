//! Starts and stops the processes of a cluster on this machine. Each node has a folder with its properties file, its
//! data and its log. No method waits for a healthy cluster unless it says so.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{self, Command, ExitStatus};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use std::{env, fs, io, thread};

use kafka_protocol::messages::metadata_response::MetadataResponsePartition;
use serde_json::Value;

use crate::harness::distribution::{Distribution, cache_folder, last_lines};
use crate::harness::jvm::Jvm;
use crate::harness::polling::eventually;
use crate::harness::ports::Ports;
use crate::harness::properties::edited;
use crate::harness::zookeeper::ZooKeeper;
use crate::harness::{ask, binary, logging, network, tools};

pub(crate) const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";
/// A folder of the lab that is on the class path of every node and tool.
pub(crate) const PLUG_INS: &str = "plug-ins";
const PATIENCE: Duration = Duration::from_mins(2);
/// A request has ten seconds. In that time, a new broker on a crowded machine creates about 150 replicas.
const TOPICS_PER_REQUEST: usize = 5;
/// `nobody`, and the group with that id.
pub(crate) const OTHER_USER: u32 = 65_534;
pub(crate) const ZOOKEEPER_IDS: [i32; 3] = [101, 102, 103];

/// Sessions are short, so that Kafka notices an outage soon, but survive a busy machine.
const COMMON: &str = "num.io.threads=8\nnum.network.threads=2\nlog.cleaner.enable=false\nlog.index.size.max.bytes=4096\n\
    auto.create.topics.enable=false\nauto.leader.rebalance.enable=false\nbroker.session.timeout.ms=6000\n\
    broker.heartbeat.interval.ms=500\ninter.broker.listener.name=PLAINTEXT\n";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Quorum {
    Static,
    Dynamic,
}

struct Host {
    broker: Option<SocketAddr>,
    controller: Option<SocketAddr>,
    kafka: Distribution,
    jvm_options: Vec<String>,
    jvm: Option<Jvm>,
}

pub(crate) struct Lab {
    kafka: Distribution,
    folder: PathBuf,
    hosts: BTreeMap<i32, Host>,
    /// The nodes that [`Lab::boot`] formats, each with its options.
    unformatted: Vec<(i32, Vec<String>)>,
    /// Whether the nodes log at level INFO, which costs CPU time.
    pub(crate) is_verbose: bool,
    /// Whether they at least log at level WARN. No entry may be about a request of kraft-check.
    pub(crate) logs_warnings: bool,
    /// For the nodes, and in `KAFKA_OPTS` for kraft-check.
    pub(crate) jvm_option: Option<String>,
    /// The environment of the nodes.
    pub(crate) variables: Vec<(&'static str, String)>,
    /// The nodes that start as [`OTHER_USER`].
    unprivileged: BTreeSet<i32>,
    /// What follows the file in the next starts, such as `--override`.
    pub(crate) start_arguments: Vec<String>,
    /// If set, `zookeeper-shell.sh` runs with these options of the JVM, next to the file of broker 1.
    pub(crate) zookeeper_login: Option<String>,
    pub(crate) ports: Ports,
}

impl Lab {
    /// Has no hosts yet.
    pub(crate) fn new(kafka: &Distribution) -> Self {
        Self {
            kafka: kafka.clone(),
            folder: new_lasting_folder(),
            hosts: BTreeMap::new(),
            unformatted: Vec::new(),
            is_verbose: false,
            logs_warnings: false,
            jvm_option: None,
            variables: Vec::new(),
            unprivileged: BTreeSet::new(),
            start_arguments: Vec::new(),
            zookeeper_login: None,
            ports: Ports::claim(),
        }
    }

    /// Returns when all brokers list each other. `extra` are further lines for the brokers.
    pub(crate) fn on_zookeeper(kafka: &Distribution, servers: usize, brokers: &[i32], extra: &str) -> Self {
        let mut lab = Self::plan_zookeeper(kafka, servers, brokers, extra);
        lab.boot();
        lab.await_brokers();
        lab
    }

    /// Only writes the files.
    pub(crate) fn plan_zookeeper(kafka: &Distribution, servers: usize, brokers: &[i32], extra: &str) -> Self {
        let mut lab = Self::new(kafka);
        let servers: Vec<(i32, SocketAddr)> = ZOOKEEPER_IDS[..servers]
            .iter()
            .map(|id| (*id, lab.ports.take_local()))
            .collect();
        let mut ensemble = String::new();
        for (id, _) in servers.iter().filter(|_| servers.len() > 1) {
            let _ = writeln!(
                ensemble,
                "server.{id}={}:{}",
                lab.ports.take_local(),
                lab.ports.take_local().port()
            );
        }
        for (id, address) in &servers {
            let data = lab.data(*id);
            let port = address.port();
            let file = format!(
                "dataDir={}\nclientPortAddress=127.0.0.1\nclientPort={port}\ntickTime=1000\ninitLimit=20\nsyncLimit=5\n\
                 maxSessionTimeout=40000\nmaxClientCnxns=0\nadmin.enableServer=false\n{ensemble}",
                data.display()
            );
            lab.add_host(*id, None, None, &file);
            fs::write(data.join("myid"), id.to_string()).expect("a written file");
        }
        let connect = servers
            .iter()
            .map(|(_, address)| address.to_string())
            .collect::<Vec<_>>()
            .join(",");
        for id in brokers {
            let address = lab.ports.take_local();
            let file = format!(
                "{COMMON}broker.id={id}\nlog.dirs={}\nlisteners=PLAINTEXT://{address}\nzookeeper.connect={connect}\n\
                 zookeeper.session.timeout.ms=10000\nzookeeper.connection.timeout.ms=90000\n{extra}",
                lab.data(*id).display()
            );
            lab.add_host(*id, Some(address), None, &file);
        }
        lab
    }

    /// An id in both lists is a combined node. Returns when all brokers list each other.
    pub(crate) fn on_kraft(kafka: &Distribution, brokers: &[i32], controllers: &[i32], quorum: Quorum) -> Self {
        Self::with_lines(kafka, brokers, controllers, quorum, |_| String::new())
    }

    /// Like [`Lab::on_kraft`], with further lines for the file of each node.
    pub(crate) fn with_lines(
        kafka: &Distribution,
        brokers: &[i32],
        controllers: &[i32],
        quorum: Quorum,
        own_lines: impl Fn(i32) -> String,
    ) -> Self {
        let mut lab = Self::plan_kraft(kafka, brokers, controllers, quorum, own_lines);
        lab.boot();
        lab.await_brokers();
        lab
    }

    /// Only writes the files.
    pub(crate) fn plan_kraft(
        kafka: &Distribution,
        brokers: &[i32],
        controllers: &[i32],
        quorum: Quorum,
        own_lines: impl Fn(i32) -> String,
    ) -> Self {
        let mut lab = Self::new(kafka);
        let voters: BTreeMap<i32, SocketAddr> = controllers.iter().map(|id| (*id, lab.ports.take_local())).collect();
        let list = |entry: fn(i32, SocketAddr) -> String| {
            voters
                .iter()
                .map(|(id, address)| entry(*id, *address))
                .collect::<Vec<_>>()
                .join(",")
        };
        let quorum_line = match quorum {
            Quorum::Static => format!(
                "controller.quorum.voters={}",
                list(|id, address| format!("{id}@{address}"))
            ),
            Quorum::Dynamic => {
                format!(
                    "controller.quorum.bootstrap.servers={}",
                    list(|_, address| address.to_string())
                )
            }
        };
        let initial = list(|id, address| format!("{id}@{address}:kraft-check-disk-{id:04}A"));
        let ids: BTreeSet<i32> = brokers.iter().chain(controllers).copied().collect();
        for id in ids {
            let broker = brokers.contains(&id).then(|| lab.ports.take_local());
            let controller = voters.get(&id).copied();
            let roles = [broker.map(|_| "broker"), controller.map(|_| "controller")];
            let listeners = [
                broker.map(|it| format!("PLAINTEXT://{it}")),
                controller.map(|it| format!("CONTROLLER://{it}")),
            ];
            let file = format!(
                "{COMMON}node.id={id}\nlog.dirs={}\nprocess.roles={}\nlisteners={}\n{quorum_line}\n\
                 controller.listener.names=CONTROLLER\n\
                 listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n",
                lab.data(id).display(),
                roles.into_iter().flatten().collect::<Vec<_>>().join(","),
                listeners.into_iter().flatten().collect::<Vec<_>>().join(","),
            );
            lab.add_host(id, broker, controller, &(file + &own_lines(id)));
            let option = match (quorum, controller) {
                (Quorum::Static, _) => None,
                (Quorum::Dynamic, Some(_)) => Some(format!("--initial-controllers={initial}")),
                (Quorum::Dynamic, None) => Some("--no-initial-controllers".to_owned()),
            };
            lab.unformatted.push((id, Vec::from_iter(option)));
        }
        lab
    }

    /// Formats and starts the nodes of a planned cluster, ZooKeeper first.
    pub(crate) fn boot(&mut self) {
        let unformatted = std::mem::take(&mut self.unformatted);
        self.format(CLUSTER_ID, &unformatted);
        let mut ids = self.ids();
        ids.sort_by_key(|id| !ZOOKEEPER_IDS.contains(id));
        for id in ids {
            self.start(id);
        }
    }

    /// Formats the nodes in parallel, each with its further options.
    pub(crate) fn format(&self, cluster_id: &str, nodes: &[(i32, Vec<String>)]) {
        let mut running = Vec::new();
        for (id, options) in nodes {
            let mut java = self.java(*id);
            java.args(["kafka.tools.StorageTool", "format", "-c", "server.properties"]);
            // One cluster id in 64 starts with a dash and would look like an option without the `=`.
            java.arg(format!("--cluster-id={cluster_id}")).args(options);
            running.push((*id, Jvm::start(java, &self.log(*id))));
        }
        for (id, jvm) in running {
            jvm.finish(PATIENCE)
                .unwrap_or_else(|reason| panic!("can't format node {id}: {reason}\n{}", self.last_log_lines(id, 20)));
        }
    }

    /// Includes the ZooKeeper servers.
    pub(crate) fn ids(&self) -> Vec<i32> {
        self.hosts.keys().copied().collect()
    }

    pub(crate) fn controllers(&self) -> Vec<i32> {
        let controllers = self.hosts.iter().filter(|(_, host)| host.controller.is_some());
        controllers.map(|(id, _)| *id).collect()
    }

    pub(crate) fn has_empty_disk(&self, id: i32) -> bool {
        !self.data(id).join("meta.properties").exists()
    }

    pub(crate) fn add_host(&mut self, id: i32, broker: Option<SocketAddr>, controller: Option<SocketAddr>, file: &str) {
        fs::create_dir_all(self.data(id)).expect("a folder for the data");
        fs::write(self.file(id), file).expect("a written file");
        self.hosts.insert(
            id,
            Host {
                broker,
                controller,
                kafka: self.kafka.clone(),
                jvm_options: Vec::new(),
                jvm: None,
            },
        );
    }

    /// Gives a node the file of another one and an empty disk, as on a new host.
    pub(crate) fn copy_host(&mut self, template: i32, id: i32, controller: SocketAddr) {
        let file = fs::read_to_string(self.file(template)).expect("a properties file");
        let file = file.replace(
            &self.data(template).display().to_string(),
            &self.data(id).display().to_string(),
        );
        let broker = self.hosts.get(&id).and_then(|host| host.broker);
        self.add_host(id, broker, Some(controller), &file);
        self.lose_disk(id);
    }

    /// A JVM on the host of this node. The caller adds a class.
    pub(crate) fn java(&self, id: i32) -> Command {
        let kafka = self.software(id);
        let folder = self.home(id);
        let mut java: Command = kafka.java(256);
        let level = if self.is_verbose { "INFO" } else { "WARN" };
        java.args((self.is_verbose || self.logs_warnings).then(|| logging::configure(kafka, &folder, level)));
        let mut jars = kafka.class_path();
        if self.unprivileged.contains(&id) {
            jars = folder.join("jars/*");
            java.uid(OTHER_USER).gid(OTHER_USER);
        }
        let class_path = format!("{}:{}", jars.display(), self.folder.join(PLUG_INS).display());
        java.args(&self.jvm_option)
            .envs(self.variables.iter().cloned())
            .current_dir(folder)
            .args(["-cp", &class_path]);
        network::run_on(id, &mut java);
        java
    }

    /// Needs root, and takes effect at the next start. That user can't read the cache, so the node gets its own jars.
    pub(crate) fn drop_privileges(&mut self, id: i32) {
        let jars = self.software(id).class_path();
        self.paste(
            id,
            &format!(
                "cp -rL {} {id}/jars && chmod -R a+rX {id}/jars",
                jars.parent().expect("a folder").display()
            ),
        );
        self.unprivileged.insert(id);
    }

    pub(crate) fn give_data(&self, id: i32) {
        self.paste(id, &format!("chown -R {OTHER_USER}:{OTHER_USER} {id}/data"));
    }

    pub(crate) fn software(&self, id: i32) -> &Distribution {
        &self.hosts[&id].kafka
    }

    /// Takes effect at the next start.
    pub(crate) fn install(&mut self, id: i32, kafka: &Distribution) {
        self.host(id).kafka = kafka.clone();
    }

    /// Takes effect at the next start.
    pub(crate) fn set_jvm_options(&mut self, id: i32, options: Vec<String>) {
        self.host(id).jvm_options = options;
    }

    /// The working directory of the node.
    pub(crate) fn home(&self, id: i32) -> PathBuf {
        self.folder.join(id.to_string())
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    pub(crate) fn log(&self, id: i32) -> PathBuf {
        self.folder.join(format!("{id}/server.log"))
    }

    /// Includes the output from before restarts.
    pub(crate) fn log_text(&self, id: i32) -> String {
        let log = fs::read(self.log(id)).unwrap_or_default();
        String::from_utf8_lossy(&log).into_owned()
    }

    /// The last errors and the last lines, because a shutdown can log many lines after an error.
    pub(crate) fn last_log_lines(&self, id: i32, lines: usize) -> String {
        let log = self.log_text(id);
        let is_error = |line: &&str| line.contains("] ERROR ") || line.contains("] FATAL ");
        let errors: Vec<_> = log.lines().filter(is_error).collect();
        format!("{}\n…\n{}", last_lines(&errors.join("\n"), 5), last_lines(&log, lines))
    }

    pub(crate) fn data(&self, id: i32) -> PathBuf {
        self.folder.join(format!("{id}/data"))
    }

    pub(crate) fn file(&self, id: i32) -> PathBuf {
        self.folder.join(format!("{id}/server.properties"))
    }

    /// Takes effect at the next start.
    pub(crate) fn append(&self, id: i32, lines: &str) {
        let file = fs::read_to_string(self.file(id)).expect("a properties file");
        fs::write(self.file(id), format!("{file}\n{lines}\n")).expect("a written file");
    }

    /// Applies the `config` of an action. Takes effect at the next start.
    pub(crate) fn configure(&self, id: i32, config: &Value) {
        let file = fs::read_to_string(self.file(id)).expect("a properties file");
        fs::write(self.file(id), edited(&file, config)).expect("a written file");
    }

    pub(crate) fn start(&mut self, id: i32) {
        let is_zookeeper = ZOOKEEPER_IDS.contains(&id);
        let class = if is_zookeeper {
            "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        } else {
            "kafka.Kafka"
        };
        let mut java = self.java(id);
        java.args(&self.hosts[&id].jvm_options);
        java.args([class, "server.properties"]).args(&self.start_arguments);
        let jvm = Jvm::start(java, &self.log(id));
        assert!(self.host(id).jvm.replace(jvm).is_none(), "node {id} was running");
    }

    /// The nodes get their signal at the same time.
    pub(crate) fn stop(&mut self, ids: &[i32]) {
        let running: Vec<Jvm> = ids.iter().filter_map(|id| self.host(*id).jvm.take()).collect();
        running.iter().for_each(Jvm::terminate);
        running.into_iter().for_each(Jvm::stop);
    }

    pub(crate) fn kill(&mut self, id: i32) {
        self.host(id).jvm = None;
    }

    /// A node that has exited by itself counts as running until [`Lab::reap`].
    pub(crate) fn is_running(&self, id: i32) -> bool {
        self.hosts.get(&id).is_some_and(|host| host.jvm.is_some())
    }

    /// `None` unless the node has exited by itself since the last [`Lab::reap`].
    pub(crate) fn exit_status(&mut self, id: i32) -> Option<ExitStatus> {
        self.host(id).jvm.as_mut().and_then(Jvm::ended)
    }

    pub(crate) fn reap(&mut self) {
        for host in self.hosts.values_mut() {
            host.jvm.take_if(|jvm| jvm.ended().is_some());
        }
    }

    pub(crate) fn await_exit(&mut self, id: i32) {
        eventually(Duration::from_mins(1), || {
            self.reap();
            if self.is_running(id) {
                Err(format!("node {id} is running"))
            } else {
                Ok(())
            }
        });
    }

    /// Questions no longer get the address of this node.
    pub(crate) fn forget(&mut self, id: i32) {
        self.hosts.remove(&id);
    }

    pub(crate) fn lose_disk(&mut self, id: i32) {
        self.kill(id);
        fs::remove_dir_all(self.data(id)).expect("the old data can be deleted");
        fs::create_dir(self.data(id)).expect("a new disk");
    }

    pub(crate) fn jvm(&self, id: i32) -> &Jvm {
        self.hosts[&id].jvm.as_ref().expect("a running node")
    }

    fn host(&mut self, id: i32) -> &mut Host {
        self.hosts.get_mut(&id).expect("a host of the lab")
    }

    /// The addresses of the node as a broker and as a controller.
    pub(crate) fn listeners(&self, id: i32) -> (Option<SocketAddr>, Option<SocketAddr>) {
        self.hosts
            .get(&id)
            .map_or_default(|host| (host.broker, host.controller))
    }

    /// Where the node or ZooKeeper server accepts its clients, according to its file.
    pub(crate) fn ports_of(&self, id: i32) -> BTreeSet<u16> {
        let file = fs::read_to_string(self.file(id)).expect("a properties file");
        let values = file
            .lines()
            .filter_map(|line| line.strip_prefix("listeners=").or(line.strip_prefix("clientPort=")));
        values
            .flat_map(|value| value.split(','))
            .filter_map(|entry| entry.rsplit(':').next()?.parse().ok())
            .collect()
    }

    pub(crate) fn broker(&self, id: i32) -> SocketAddr {
        self.hosts[&id].broker.expect("a broker")
    }

    pub(crate) fn controller(&self, id: i32) -> SocketAddr {
        self.hosts[&id].controller.expect("a controller")
    }

    fn running_brokers(&self) -> BTreeMap<i32, SocketAddr> {
        let running = self.hosts.iter().filter(|(_, host)| host.jvm.is_some());
        running.filter_map(|(id, host)| Some((*id, host.broker?))).collect()
    }

    fn any_broker(&self) -> SocketAddr {
        *self.running_brokers().values().next().expect("a running broker")
    }

    /// The message after a timeout names the folder with the logs of the nodes.
    #[track_caller]
    pub(crate) fn eventually<T>(&self, mut attempt: impl FnMut() -> Result<T, String>) -> T {
        eventually(PATIENCE, || {
            attempt().map_err(|reason| format!("{}: {reason}", self.folder.display()))
        })
    }

    /// Waits until the running brokers list exactly each other.
    pub(crate) fn await_brokers(&self) {
        let running = self.running_brokers();
        for address in running.values() {
            self.eventually(|| {
                let listed = ask::broker_ids(&ask::metadata(*address).map_err(|error| format!("{address}: {error}"))?);
                if listed.iter().eq(running.keys()) {
                    Ok(())
                } else {
                    Err(format!("{address} lists {listed:?}"))
                }
            });
        }
    }

    /// The first server.
    pub(crate) fn zookeeper(&self) -> ZooKeeper {
        let port = self.ports_of(ZOOKEEPER_IDS[0]).pop_first().expect("a port");
        ZooKeeper {
            server: ([127, 0, 0, 1], port).into(),
            limit: Duration::from_secs(10),
        }
    }

    /// Until then, ZooKeeper rejects the next start of a broker that was killed.
    pub(crate) fn await_end_of_session(&self, id: i32) {
        self.eventually(|| match self.zookeeper().get(&format!("/brokers/ids/{id}")) {
            Ok(Some(_)) => Err(format!("broker {id} is still registered")),
            _ => Ok(()),
        });
    }

    /// Each list of replicas is a partition.
    pub(crate) fn create_topics(&self, topics: &[ask::Layout]) {
        let controller = self.eventually(|| {
            let id = ask::metadata(self.any_broker())
                .map_err(|error| error.to_string())?
                .controller_id
                .0;
            self.running_brokers()
                .get(&id)
                .copied()
                .ok_or_else(|| format!("the controller is {id}"))
        });
        for some in topics.chunks(TOPICS_PER_REQUEST) {
            ask::create_placed_topics(controller, some).expect("new topics");
        }
        if let Some((name, replicas, _)) = topics.last() {
            self.await_isr(name, &replicas[0]);
        }
    }

    pub(crate) fn partitions(&self, topic: &str) -> Vec<MetadataResponsePartition> {
        let topics = ask::metadata(self.any_broker()).map_or_default(|metadata| metadata.topics);
        let topic = topics
            .into_iter()
            .find(|it| it.name.as_ref().is_some_and(|name| name.as_str() == topic));
        topic.map_or_default(|topic| topic.partitions)
    }

    /// Waits until the first partition has a leader and these in-sync replicas.
    pub(crate) fn await_isr(&self, topic: &str, isr: &[i32]) {
        self.eventually(
            || match self.partitions(topic).iter().find(|it| it.partition_index == 0) {
                Some(it) if it.leader_id.0 >= 0 && ask::ids(&it.isr_nodes) == isr.iter().copied().collect() => Ok(()),
                partition => Err(format!("{topic} should have the ISR {isr:?}: {partition:?}")),
            },
        );
    }

    /// Whether every partition accepts a record with `acks=all`.
    pub(crate) fn write(&self, topic: &str) -> bool {
        let partitions = self.partitions(topic);
        let brokers = self.running_brokers();
        let accepts = |it: &MetadataResponsePartition| {
            let leader = brokers.get(&it.leader_id.0);
            leader.is_some_and(|leader| ask::produce(*leader, topic, it.partition_index).is_ok_and(|error| error == 0))
        };
        !partitions.is_empty() && partitions.iter().all(accepts)
    }

    /// The number of records that the first partition's leader offers to consumers.
    pub(crate) fn records(&self, topic: &str) -> i64 {
        self.eventually(|| {
            let partition = self.partitions(topic).into_iter().find(|it| it.partition_index == 0);
            let leader = partition.and_then(|it| self.running_brokers().get(&it.leader_id.0).copied());
            ask::high_watermark(leader.ok_or("no leader")?, topic).map_err(|error| error.to_string())
        })
    }

    /// The words, followed by the addresses of all brokers unless they have their own.
    pub(crate) fn command(&self, words: &str) -> Vec<String> {
        let brokers: Vec<String> = self
            .hosts
            .values()
            .filter_map(|host| Some(host.broker?.to_string()))
            .collect();
        let addresses = if words.contains(" -b ") {
            String::new()
        } else {
            format!(" -b {}", brokers.join(","))
        };
        format!("{words} -o json{addresses}")
            .split(' ')
            .map(ToOwned::to_owned)
            .collect()
    }

    pub(crate) fn ask(&self, words: &str) -> Value {
        let options = self.jvm_option.iter().map(|option| ("KAFKA_OPTS", option));
        let output = binary::output(binary::command().envs(options).args(self.command(words)));
        let answer: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{words}: {output:?}"));
        println!(
            "{words}: {} {}",
            answer["exit_code"],
            answer.get("summary").unwrap_or(&answer["error"])
        );
        answer
    }

    /// Asks until the answer has this exit code.
    pub(crate) fn until(&self, words: &str, code: i32) -> Value {
        self.eventually(|| {
            let answer = self.ask(words);
            if answer["exit_code"] == code {
                Ok(answer)
            } else {
                Err(format!("{words}: {answer:#}"))
            }
        })
    }

    /// Pastes a command into a shell on the host of this node.
    pub(crate) fn paste(&self, id: i32, command: &str) {
        println!("$ {command}");
        self.try_paste(id, command).unwrap_or_else(|error| panic!("{error}"));
    }

    pub(crate) fn try_paste(&self, id: i32, command: &str) -> Result<(), String> {
        let command = command.replace("FILE", &self.file(id).display().to_string());
        let kafka = self.hosts.get(&id).map_or(&self.kafka, |host| &host.kafka);
        tools::try_in(kafka, &self.folder, &self.with_zookeeper_login(&command), PATIENCE)
    }

    pub(crate) fn with_zookeeper_login(&self, command: &str) -> String {
        match &self.zookeeper_login {
            Some(options) if command.contains("zookeeper-shell.sh") => {
                format!("cd 1 && export JAVA_TOOL_OPTIONS='{options}' && {command}")
            }
            _ => command.to_owned(),
        }
    }

    pub(crate) fn run_commands(&self, id: i32, action: &Value) {
        for command in action["commands"].as_array().expect("a list") {
            self.paste(id, command.as_str().expect("a command"));
        }
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        // Kill all processes first, because waiting for each one takes a moment.
        for jvm in self.hosts.values_mut().filter_map(|host| host.jvm.as_mut()) {
            jvm.kill();
        }
        let logs: Vec<String> = self.hosts.keys().map(|id| self.log_text(*id)).collect();
        self.hosts.clear();
        if thread::panicking() {
            return eprintln!("the folder of the cluster is kept: {}", self.folder.display());
        }
        let mut complaints = logs.iter().flat_map(|log| logging::complaints(log));
        if let Some(entry) = complaints.find(|it| it.contains("clientId=kraft-check,")) {
            panic!(
                "kraft-check has caused this entry in {}: {entry}",
                self.folder.display()
            );
        }
        if let Err(error) = fs::remove_dir_all(&self.folder) {
            eprintln!("{} stays: {error}", self.folder.display());
        }
    }
}

pub(crate) fn new_folder() -> PathBuf {
    new_folder_in(&env::temp_dir()).expect("a temporary folder")
}

/// kraft-check doesn't finalize with the metadata in a temporary directory. Only root starts nodes as another user, who
/// can't enter its cache.
fn new_lasting_folder() -> PathBuf {
    let folder = new_folder_in(Path::new("/var/cache")).or_else(|_| new_folder_in(&cache_folder()));
    folder.expect("a folder in the cache")
}

fn new_folder_in(parent: &Path) -> io::Result<PathBuf> {
    static NUMBER: AtomicU32 = AtomicU32::new(1);
    loop {
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let folder = parent.join(format!("kraft-check-{}-{number}", process::id()));
        match fs::create_dir(&folder) {
            // Left behind by a failed test whose process had the same pid.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            result => return result.map(|()| folder),
        }
    }
}

//! Runs the nodes of a procedure next to a producer, and asks kraft-check with the lines of the manual.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};

use serde_json::Value;
use support::programs::example;

use crate::KAFKA;
use crate::harness::answers::{ids, printed_acceptance};
use crate::harness::ask::strangers::{Stranger, rights};
use crate::harness::client::Client;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::operator::{Action, free_stuck_leader, perform};
use crate::harness::polling::require;
use crate::harness::security::certificates::{Certificates, Form, STORE};
use crate::harness::security::{clients, zookeeper};
use crate::harness::site::partitions_on;
use crate::harness::{ask, binary, jvm};

pub(super) const TOPIC: &str = "orders";

/// Every node has these lines in every step, so that it needs little memory.
const SMALL: &str = "log.cleaner.dedupe.buffer.size=2097152\nlog.index.size.max.bytes=4096\n";

const DIRECTORY_IDS: [&str; 3] = [
    "AAAAAAAAAAEAAAAAAAAAAQ",
    "AAAAAAAAAAIAAAAAAAAAAg",
    "AAAAAAAAAAMAAAAAAAAAAw",
];

/// The files of a node in their order. Each but the first and the last belongs to a step of the manual.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    Zookeeper,
    QuorumProvisioned,
    BrokersInMigration,
    BrokersMigrated,
    Finalized,
    /// The node becomes both broker and controller.
    Combined,
}

impl Step {
    fn name(self) -> &'static str {
        match self {
            Self::QuorumProvisioned => "quorum-provisioned",
            Self::BrokersInMigration => "brokers-in-migration",
            Self::BrokersMigrated => "brokers-migrated",
            Self::Finalized => "finalized",
            Self::Zookeeper | Self::Combined => "restart",
        }
    }
}

/// Who requires a client certificate.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Tls {
    Nowhere,
    BetweenNodes,
    AlsoAtZookeeper,
}

#[derive(Clone, Copy)]
pub(super) struct Procedure {
    pub(super) brokers: &'static [i32],
    pub(super) controllers: &'static [i32],
    pub(super) tls: Tls,
    pub(super) broker_file: fn(&Node<'_>, Step) -> String,
    pub(super) controller_file: fn(&Node<'_>, Step) -> String,
}

#[derive(Clone, Copy)]
pub(super) struct Ports {
    pub(super) client: SocketAddr,
    pub(super) internal: SocketAddr,
    pub(super) controller: SocketAddr,
}

type Files = Box<dyn Fn(&Node<'_>, Step) -> String>;

/// What the file of a node is made of.
pub(super) struct Node<'a> {
    pub(super) id: i32,
    pub(super) ports: Ports,
    replay: &'a Replay,
}

impl Node<'_> {
    pub(super) fn zookeeper(&self) -> SocketAddr {
        self.replay.zookeeper
    }

    pub(super) fn voters(&self) -> String {
        self.replay.voters(&self.replay.controllers)
    }

    pub(super) fn voters_with_brokers(&self) -> String {
        self.replay
            .voters(&[&self.replay.controllers[..], &self.replay.brokers].concat())
    }

    pub(super) fn is_broker(&self) -> bool {
        self.replay.brokers.contains(&self.id)
    }

    pub(super) fn data(&self) -> PathBuf {
        self.replay.lab.data(self.id)
    }

    pub(super) fn folder(&self) -> &Path {
        self.replay.lab.folder()
    }

    pub(super) fn first_controller(&self) -> SocketAddr {
        self.replay.ports[&self.replay.controllers[0]].controller
    }

    pub(super) fn certificates(&self) -> &Certificates {
        self.replay.certificates.as_ref().expect("a procedure with TLS")
    }
}

pub(super) struct Replay {
    pub(super) lab: Lab,
    brokers: Vec<i32>,
    controllers: Vec<i32>,
    files: Files,
    pub(super) ports: BTreeMap<i32, Ports>,
    /// The address for Kafka.
    pub(super) zookeeper: SocketAddr,
    certificates: Option<Certificates>,
    client: Option<Client>,
    /// The environment of kraft-check.
    pub(super) variables: Vec<(&'static str, String)>,
    /// The checks about harm that can't be undone whose doubt is justified. The operator accepts each, as printed.
    pub(super) justified_doubts: Vec<&'static str>,
    /// If set, the gates get the variables from which this image would make the file.
    pub(super) image: Option<String>,
    /// Whether the files of earlier steps are asked with `gate rollback`.
    pub(super) is_rolling_back: bool,
    /// With the rights that they had at the beginning. No restart may add one.
    strangers: (Vec<Stranger>, BTreeSet<String>),
    pub(super) tally: Tally,
}

/// What kraft-check has answered about the steps that work.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) yes: usize,
    /// The summaries of the answers that were no.
    pub(super) refusals: Vec<String>,
    /// The summaries of the answers after which the operator has accepted a doubt.
    pub(super) doubts: Vec<String>,
    /// Each value that the operator has passed to `--accept`.
    pub(super) acceptances: BTreeSet<String>,
    /// The ids of the warnings in all answers that were yes.
    pub(super) warnings: BTreeSet<String>,
}

impl Replay {
    /// Starts ZooKeeper, the brokers and the producer.
    pub(super) fn start(procedure: Procedure) -> Self {
        let files = move |node: &Node<'_>, step| {
            if node.is_broker() {
                (procedure.broker_file)(node, step)
            } else {
                (procedure.controller_file)(node, step)
            }
        };
        let mut replay = Self::plan(KAFKA, procedure.brokers, procedure.controllers, files);
        if procedure.tls != Tls::Nowhere {
            replay.certificates = Some(Certificates::make(replay.lab.folder().join("certificates")));
        }
        if procedure.tls == Tls::AlsoAtZookeeper {
            replay.secure_zookeeper();
        }
        replay.write_config(&replay.voters(procedure.controllers), replay.tls_clients(procedure.tls));
        replay.lab.start(ZOOKEEPER_IDS[0]);
        replay.start_brokers();
        replay
    }

    /// Only reserves the ports and the folders.
    pub(super) fn plan(
        kafka: &str,
        brokers: &[i32],
        controllers: &[i32],
        files: impl Fn(&Node<'_>, Step) -> String + 'static,
    ) -> Self {
        let mut lab = Lab::plan_zookeeper(&Distribution::fetch(kafka), 1, &[], "");
        lab.is_verbose = std::env::var_os("KRAFT_CHECK_TEST_SETUPS").is_some();
        lab.logs_warnings = true;
        let mut ports = BTreeMap::new();
        for id in [brokers, controllers].concat() {
            let [client, internal, controller] = [(); 3].map(|()| lab.ports.take_local());
            if brokers.contains(&id) {
                lab.add_host(id, Some(client), None, "");
            } else {
                lab.add_host(id, None, Some(controller), "");
            }
            let own = Ports {
                client,
                internal,
                controller,
            };
            ports.insert(id, own);
        }
        Self {
            zookeeper: lab.zookeeper().server,
            certificates: None,
            lab,
            brokers: brokers.to_vec(),
            controllers: controllers.to_vec(),
            files: Box::new(files),
            ports,
            client: None,
            variables: Vec::new(),
            justified_doubts: Vec::new(),
            image: None,
            is_rolling_back: false,
            strangers: Default::default(),
            tally: Tally::default(),
        }
    }

    /// Also starts the producer. ZooKeeper generates ids in the order of the starts.
    pub(super) fn start_brokers(&mut self) {
        for id in self.brokers.clone() {
            self.write(Step::Zookeeper, id);
            self.lab.start(id);
            if id > 1_000 {
                self.lab.await_brokers();
            }
        }
        self.lab.await_brokers();
        self.start_producer();
    }

    pub(super) fn watch(&mut self, strangers: Vec<Stranger>) {
        let before = rights(&strangers);
        self.strangers = (strangers, before);
    }

    fn secure_zookeeper(&mut self) {
        let Some(certificates) = &self.certificates else { return };
        self.zookeeper = self.lab.ports.take_local();
        let lines = zookeeper::secure_port(self.zookeeper, certificates);
        self.lab.append(ZOOKEEPER_IDS[0], &lines);
    }

    pub(super) fn voters(&self, ids: &[i32]) -> String {
        let voters = ids.iter().map(|id| format!("{id}@{}", self.ports[id].controller));
        voters.collect::<Vec<_>>().join(",")
    }

    /// The value of `--initial-controllers`, for up to three controllers.
    pub(super) fn initial_controllers(&self) -> String {
        let voter = |(id, directory): (&i32, &str)| format!("{id}@{}:{directory}", self.ports[id].controller);
        let voters = self.controllers.iter().zip(DIRECTORY_IDS).map(voter);
        voters.collect::<Vec<_>>().join(",")
    }

    fn addresses(&self) -> Vec<SocketAddr> {
        self.brokers.iter().map(|id| self.ports[id].client).collect()
    }

    pub(super) fn config(&self) -> PathBuf {
        self.lab.folder().join("config.toml")
    }

    /// The config file of the manual, with the addresses of this cluster. `logins` are for the brokers and for the
    /// controllers.
    pub(super) fn write_config(&self, controllers: &str, logins: Option<[clients::Client; 2]>) {
        let brokers: Vec<String> = self.addresses().iter().map(ToString::to_string).collect();
        let mut config = example("docs/automation.md", "# Add", "toml")
            .replace("b1:9092,b2:9092,b3:9092", &brokers.join(","))
            .replace("3001@c1:9093,3002@c2:9093,3003@c3:9093", controllers);
        if let Some([of_brokers, of_controllers]) = logins {
            let folder = self.lab.folder();
            config = format!(
                "{config}command-config = '{}'\ncontroller-command-config = '{}'\n",
                of_brokers.write_file(folder, "brokers").display(),
                of_controllers.write_file(folder, "controllers").display()
            );
        }
        fs::write(self.config(), config).expect("a written file");
    }

    fn tls_clients(&self, tls: Tls) -> Option<[clients::Client; 2]> {
        let certificates = self.certificates.as_ref()?;
        let mut of_brokers = clients::Client::of("PLAINTEXT");
        if tls == Tls::AlsoAtZookeeper {
            of_brokers = of_brokers.adding(&zookeeper::tls(certificates));
        }
        let of_controllers = clients::Client::of("SSL").trusting(certificates, Form::Pkcs12);
        Some([of_brokers, of_controllers.showing(certificates, "node", Form::Pkcs12)])
    }

    fn start_producer(&mut self) {
        let brokers = &self.brokers;
        let mut partitions = partitions_on(brokers);
        for replicas in &mut partitions {
            replicas.truncate(brokers.len());
        }
        let count = i32::try_from(partitions.len()).expect("few partitions");
        let min_isr = (brokers.len() > 2).then_some(2);
        self.lab.create_topics(&[(TOPIC.to_owned(), partitions, min_isr)]);
        self.client = Some(Client::start(&self.addresses(), &[(TOPIC, count)]));
    }

    /// Replaces the file of the node in place, as most procedures do.
    pub(super) fn write(&self, step: Step, id: i32) {
        self.write_to(&self.lab.file(id), step, id);
    }

    pub(super) fn write_draft(&self, step: Step, id: i32) {
        self.write_to(&self.draft(id), step, id);
    }

    fn write_to(&self, path: &Path, step: Step, id: i32) {
        let node = Node {
            id,
            ports: self.ports[&id],
            replay: self,
        };
        let mut text = (self.files)(&node, step) + SMALL;
        if !text.contains("log.dir") {
            text = format!("{text}log.dirs={}\n", node.data().display());
        }
        fs::write(path, text).expect("a written file");
    }

    /// Where the next file waits if it is only installed after its gate.
    pub(super) fn draft(&self, id: i32) -> PathBuf {
        self.lab.file(id).with_extension("properties.new")
    }

    fn backup(&self, id: i32) -> PathBuf {
        self.lab.file(id).with_extension("properties~")
    }

    /// The next file, or the variables that stand for it.
    fn file_for_gate(&self, id: i32) -> PathBuf {
        let file = Some(self.draft(id)).filter(|draft| draft.exists());
        let file = file.unwrap_or_else(|| self.lab.file(id));
        let Some(image) = &self.image else { return file };
        let text = fs::read_to_string(&file).expect("a file");
        let lines = text.lines().filter_map(|line| line.split_once('='));
        let variables = lines.map(|(name, value)| format!("KAFKA_{}={value}\n", name.to_uppercase().replace('.', "_")));
        let cluster = self.lab.zookeeper().get("/cluster/id").ok().flatten().expect("an id");
        let cluster: Value = serde_json::from_slice(cluster.as_ref()).expect("JSON");
        let head = format!(
            "# kraft-check image: {image}\nCLUSTER_ID={}\n",
            cluster["id"].as_str().expect("an id")
        );
        let path = file.with_file_name("next.env");
        fs::write(&path, [head].into_iter().chain(variables).collect::<String>()).expect("a written file");
        path
    }

    /// Runs a command in a shell with the variables of the manual.
    pub(super) fn ask(&self, command: &str, step: Step, id: i32) -> Value {
        let mut shell = jvm::mortal("/bin/sh");
        let path = format!("{}:/usr/bin:/bin", binary::folder().display());
        shell.args(["-c", command]).env_clear().env("PATH", path);
        let name = if self.is_rolling_back { "rollback" } else { step.name() };
        shell.env("step", name).env("node", id.to_string());
        shell.env("file", self.file_for_gate(id));
        shell.envs(self.variables.iter().cloned());
        shell.env("KRAFT_CHECK_CONFIG", self.config());
        shell.env("KRAFT_CHECK_OUTPUT", "json").env(binary::SOAK, "0");
        let output = binary::output(&mut shell);
        let answer: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{command}: {output:?}"));
        println!(
            "{step:?} {id}: {command}: {} {}",
            answer["exit_code"], answer["summary"]
        );
        for warning in answer["warnings"].as_array().into_iter().flatten() {
            println!("    {} {}", warning["id"], warning["message"]);
        }
        answer
    }

    /// The procedure continues after a refusal, so that Kafka shows whether the step works. [`Self::finish`] then fails.
    fn require_yes(&mut self, command: &str, step: Step, id: i32) {
        let answer = self.ask_until_no_leader_is_stuck(&format!("{command} --timeout 2m"), step, id);
        if answer["exit_code"] != 0 {
            println!("{answer:#}");
            self.print_logs_of_exited_nodes();
            self.tally
                .refusals
                .push(format!("{step:?} {id}: {}", answer["summary"]));
            return;
        }
        self.tally.yes += 1;
        let warnings = ids(&answer["warnings"]);
        // The first one depends on who runs the tests, and only `-v` prints the second one.
        let mut ignored = vec!["directory-of-root", "leaders-not-back"];
        ignored.extend((!self.justified_doubts.is_empty()).then_some("risk-accepted"));
        let warnings = warnings.into_iter().filter(|id| !ignored.contains(id));
        self.tally.warnings.extend(warnings.map(ToOwned::to_owned));
    }

    /// Kafka can leave leaders stuck when the controllers take over. The operator follows the advice, and asks again.
    fn ask_until_no_leader_is_stuck(&mut self, command: &str, step: Step, id: i32) -> Value {
        let config = [format!("--config={}", self.config().display())];
        let mut answer = self.ask(command, step, id);
        for _each_may_be_stuck in 0..self.brokers.len() {
            if answer["exit_code"] != 2 || !free_stuck_leader(&mut self.lab, &answer, &config) {
                break;
            }
            answer = self.ask(command, step, id);
        }
        answer
    }

    /// The folder of the cluster is gone by the time a refusal fails the test.
    fn print_logs_of_exited_nodes(&mut self) {
        for id in self.brokers.iter().chain(&self.controllers).copied() {
            if let Some(status) = self.lab.exit_status(id) {
                let log = self.lab.last_log_lines(id, 100);
                println!("node {id} has ended by itself, {status}:\n{log}");
            }
        }
    }

    pub(super) fn require_open(&mut self, step: Step, id: i32) {
        let mut gate = line("before each restart");
        if self.backup(id).exists() {
            gate = format!("{gate} --former-properties {}", self.backup(id).display());
        }
        let options = self.acceptances_of_doubts(&gate, step, id);
        self.require_yes(&format!("{gate}{options}"), step, id);
    }

    /// The options that the answers print for their doubts. Waiting wouldn't settle those.
    fn acceptances_of_doubts(&mut self, gate: &str, step: Step, id: i32) -> String {
        let justified = self.justified_doubts.clone();
        let is_justified = |ids: &str| ids.split(',').all(|id| justified.iter().any(|it| id.starts_with(it)));
        let is_lasting = |ids: &str| ids.contains(':') || ids.contains("release-keeps-metadata") || is_justified(ids);
        let mut options = String::new();
        loop {
            // A wait ends at once for such a doubt, unless a node is silent.
            let answer = self.ask(&format!("{gate}{options} --timeout 30s"), step, id);
            let Some(ids) = printed_acceptance(&answer).filter(|ids| answer["verdict"] == "unknown" && is_lasting(ids))
            else {
                return options;
            };
            assert!(!options.contains(&ids), "{answer:#}");
            options = format!("{options} --accept {ids}");
            self.tally.acceptances.extend(ids.split(',').map(ToOwned::to_owned));
            if !is_justified(&ids) {
                self.tally
                    .doubts
                    .push(format!("{step:?} {id}: {ids}: {}", answer["summary"]));
            }
        }
    }

    /// Asks the gate for a step that it must refuse, without waiting long. Returns the answer.
    pub(super) fn refusal(&self, step: Step, id: i32) -> Value {
        let answer = self.ask(&format!("{} --timeout 8s", line("before each restart")), step, id);
        assert_ne!(answer["exit_code"], 0, "{answer:#}");
        answer
    }

    pub(super) fn format(&self, id: i32, options: &[&str]) {
        let metadata = ask::metadata(self.addresses()[0]).expect("metadata");
        let options = options.iter().map(ToString::to_string).collect();
        self.lab.format(&metadata.cluster_id.expect("an id"), &[(id, options)]);
    }

    /// The file must be written, and the disk formatted.
    pub(super) fn start_controller(&mut self, id: i32) {
        self.require_open(Step::QuorumProvisioned, id);
        self.lab.start(id);
        // The gate of the next controller tries its login here.
        let address = self.ports[&id].controller;
        self.lab
            .eventually(|| TcpStream::connect(address).map_err(|error| error.to_string()));
        if self.controllers.first() == Some(&id) {
            self.require_done(Step::QuorumProvisioned, id);
        }
    }

    /// A play that runs again must get past this node, whichever other nodes have started.
    pub(super) fn require_done(&mut self, step: Step, id: i32) {
        let gate = line("before each restart");
        let options = self.acceptances_of_doubts(&gate, step, id);
        let answer = self.ask(&format!("{gate}{options} --timeout 1m"), step, id);
        if answer["exit_code"] != 4 {
            let refusal = format!("{step:?} {id}, once more: {}", answer["summary"]);
            self.tally.refusals.push(refusal);
        }
    }

    pub(super) fn provision(&mut self) {
        for id in self.controllers.clone() {
            self.write(Step::QuorumProvisioned, id);
            self.format(id, &[]);
            self.start_controller(id);
        }
        self.confirm(Step::QuorumProvisioned);
    }

    /// The file must be written.
    pub(super) fn restart(&mut self, step: Step, id: i32) {
        self.require_open(step, id);
        self.restart_without_gate(&[id]);
        self.confirm_node(step, id);
    }

    /// The gate gets a draft, which only then replaces the file of the running node.
    pub(super) fn restart_with_draft(&mut self, step: Step, id: i32) {
        self.write_draft(step, id);
        self.require_open(step, id);
        fs::rename(self.draft(id), self.lab.file(id)).expect("an installed file");
        self.restart_without_gate(&[id]);
        self.confirm_node(step, id);
    }

    /// The file is edited in place, after a copy that keeps its time.
    pub(super) fn restart_with_backup(&mut self, step: Step, id: i32) {
        self.lab.paste(id, &format!("cp -p FILE {}", self.backup(id).display()));
        self.write(step, id);
        self.restart(step, id);
    }

    /// Takes steps 2 and 3 of a rollback as the gate prints them.
    pub(super) fn hand_back_to_zookeeper(&mut self) {
        let mut gate = "kraft-check gate rollback --wait --timeout 2m".to_owned();
        for _each_step_and_repair in 0..6 {
            let answer = self.ask_until_no_leader_is_stuck(&gate, Step::Zookeeper, self.brokers[0]);
            let action = Action::first(&answer);
            if answer["exit_code"] == 0 && action.config().is_some() {
                return;
            }
            assert!(answer["exit_code"] == 0 || !action.commands().is_empty(), "{answer:#}");
            perform(&mut self.lab, &action);
            if action.id() == "stop-controllers" {
                gate.push_str(" --controllers-stopped");
            }
        }
        panic!("the rollback doesn't reach its last step");
    }

    /// The node stops before its file changes, so the gate is asked about its start.
    pub(super) fn stop_edit_and_start(&mut self, step: Step, id: i32) {
        self.lab.stop(&[id]);
        self.write(step, id);
        self.require_open(step, id);
        self.lab.start(id);
        self.confirm_node(step, id);
    }

    fn confirm_node(&mut self, step: Step, id: i32) {
        if self.is_rolling_back {
            self.require_yes("kraft-check health $node --wait", step, id);
            // Only the gate of the next node waits for the replicas, so it must come before that node stops.
            return self.lab.await_isr(TOPIC, &self.brokers);
        }
        let after = if step == Step::Combined {
            "kraft-check health --wait".to_owned()
        } else {
            line("after it")
        };
        self.require_yes(&after, step, id);
        self.assert_in_sync();
    }

    pub(super) fn restart_without_gate(&mut self, ids: &[i32]) {
        self.lab.stop(ids);
        for id in ids {
            self.lab.start(*id);
        }
    }

    /// Takes the nodes through the step in this order.
    pub(super) fn roll(&mut self, step: Step, order: &[i32]) {
        for id in order {
            self.write(step, *id);
            self.restart(step, *id);
        }
        self.confirm(step);
    }

    pub(super) fn confirm(&mut self, step: Step) {
        self.require_yes(&line("between two steps"), step, self.brokers[0]);
        self.assert_in_sync();
    }

    /// The referees for every answer that says "healthy".
    fn assert_in_sync(&self) {
        let (strangers, before) = &self.strangers;
        assert_eq!(rights(strangers).difference(before).next(), None);
        for partition in self.lab.partitions(TOPIC) {
            let is_whole = partition.leader_id.0 >= 0 && partition.isr_nodes.len() == partition.replica_nodes.len();
            assert!(is_whole, "{partition:?}");
        }
    }

    /// The broker that is the controller while ZooKeeper has the metadata.
    pub(super) fn controlling_broker(&self) -> i32 {
        self.lab.eventually(|| {
            let metadata = ask::metadata(self.addresses()[0]).map_err(|error| error.to_string())?;
            let id = metadata.controller_id.0;
            require(id >= 0, || "no controller".to_owned()).map(|()| id)
        })
    }

    /// No acknowledged record is lost, no step was refused, and the answers had exactly these warnings.
    pub(super) fn finish(self, justified_warnings: &[&str]) {
        let tally = self.into_tally();
        println!("{tally:?}");
        assert_eq!([tally.refusals, tally.doubts].concat(), [""; 0]);
        assert_eq!(Vec::from_iter(&tally.warnings), justified_warnings);
    }

    /// No acknowledged record is lost.
    pub(super) fn into_tally(self) -> Tally {
        self.client.as_ref().expect("a producer").assert_kept();
        self.tally
    }
}

/// The line of the manual with this comment.
pub(super) fn line(comment: &str) -> String {
    let lines = example("docs/automation.md", "# Add", "sh");
    let mut commands = lines
        .lines()
        .filter_map(|line| line.strip_suffix(&format!("# {comment}")));
    commands.next().expect("a line").trim().to_owned()
}

/// The lines with which a listener presents and requires a certificate.
pub(super) fn mutual_tls(listener: &str, certificates: &Certificates) -> String {
    let lines = [
        format!(
            "keystore.location={}",
            certificates.keys("node", Form::Pkcs12).display()
        ),
        format!("truststore.location={}", certificates.trust(Form::Pkcs12).display()),
        format!("keystore.password={STORE}"),
        format!("truststore.password={STORE}"),
        "keystore.type=PKCS12".to_owned(),
        "truststore.type=PKCS12".to_owned(),
        "client.auth=required".to_owned(),
    ];
    lines
        .map(|line| format!("listener.name.{listener}.ssl.{line}\n"))
        .concat()
}

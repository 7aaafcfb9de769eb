//! Runs the nodes of a procedure next to a producer, and asks kraft-check with the lines of the manual.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;

use serde_json::Value;
use support::programs::example;

use crate::KAFKA;
use crate::everyday::ids;
use crate::harness::client::Client;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::polling::require;
use crate::harness::security::certificates::{Certificates, Form, STORE};
use crate::harness::security::{clients, zookeeper};
use crate::harness::site::partitions_on;
use crate::harness::{ask, binary, jvm};

pub(super) const TOPIC: &str = "orders";

/// Every node has these lines in every step, so that it needs little memory.
const SMALL: &str = "log.cleaner.dedupe.buffer.size=2097152\nlog.index.size.max.bytes=4096\n";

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

pub(super) struct Procedure {
    pub(super) brokers: &'static [i32],
    pub(super) controllers: &'static [i32],
    /// Whether ZooKeeper and the controllers require a client certificate.
    pub(super) has_tls: bool,
    pub(super) broker_file: fn(&Node<'_>, Step) -> String,
    pub(super) controller_file: fn(&Node<'_>, Step) -> String,
}

#[derive(Clone, Copy)]
pub(super) struct Ports {
    pub(super) client: SocketAddr,
    pub(super) internal: SocketAddr,
    pub(super) controller: SocketAddr,
}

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
        self.replay.voters(self.replay.procedure.controllers)
    }

    pub(super) fn voters_with_brokers(&self) -> String {
        let Procedure {
            brokers, controllers, ..
        } = self.replay.procedure;
        self.replay.voters(&[controllers, brokers].concat())
    }

    pub(super) fn first_controller(&self) -> SocketAddr {
        self.replay.ports[&self.replay.procedure.controllers[0]].controller
    }

    pub(super) fn certificates(&self) -> &Certificates {
        self.replay.certificates.as_ref().expect("a procedure with TLS")
    }
}

pub(super) struct Replay {
    pub(super) lab: Lab,
    procedure: Procedure,
    ports: BTreeMap<i32, Ports>,
    /// The address for Kafka.
    zookeeper: SocketAddr,
    certificates: Option<Certificates>,
    client: Option<Client>,
    /// The ids of the warnings in all answers that were yes.
    warnings: BTreeSet<String>,
}

impl Replay {
    /// Starts ZooKeeper, the brokers and the producer.
    pub(super) fn start(procedure: Procedure) -> Self {
        let mut lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &[], "");
        let mut ports = BTreeMap::new();
        for id in [procedure.brokers, procedure.controllers].concat() {
            let [client, internal, controller] = [(); 3].map(|()| lab.ports.take_local());
            if procedure.brokers.contains(&id) {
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
        let mut replay = Self {
            zookeeper: lab.zookeeper().server,
            certificates: procedure
                .has_tls
                .then(|| Certificates::make(lab.folder().join("certificates"))),
            lab,
            procedure,
            ports,
            client: None,
            warnings: BTreeSet::new(),
        };
        replay.secure_zookeeper();
        replay.write_config();
        replay.lab.start(ZOOKEEPER_IDS[0]);
        for id in replay.procedure.brokers {
            replay.write(Step::Zookeeper, *id);
            replay.lab.start(*id);
        }
        replay.lab.await_brokers();
        replay.start_producer();
        replay
    }

    fn secure_zookeeper(&mut self) {
        let Some(certificates) = &self.certificates else { return };
        self.zookeeper = self.lab.ports.take_local();
        let lines = zookeeper::secure_port(self.zookeeper, certificates);
        self.lab.append(ZOOKEEPER_IDS[0], &lines);
    }

    fn voters(&self, ids: &[i32]) -> String {
        let voters = ids.iter().map(|id| format!("{id}@{}", self.ports[id].controller));
        voters.collect::<Vec<_>>().join(",")
    }

    fn brokers(&self) -> Vec<SocketAddr> {
        self.procedure.brokers.iter().map(|id| self.ports[id].client).collect()
    }

    fn config(&self) -> PathBuf {
        self.lab.folder().join("config.toml")
    }

    /// The config file of the manual, with the addresses of this cluster.
    fn write_config(&self) {
        let brokers: Vec<String> = self.brokers().iter().map(ToString::to_string).collect();
        let mut config = example("docs/automation.md", "# Add", "toml")
            .replace("b1:9092,b2:9092,b3:9092", &brokers.join(","))
            .replace(
                "3001@c1:9093,3002@c2:9093,3003@c3:9093",
                &self.voters(self.procedure.controllers),
            );
        if let Some(certificates) = &self.certificates {
            let folder = self.lab.folder();
            let of_brokers = clients::Client::of("PLAINTEXT").adding(&zookeeper::tls(certificates));
            let of_controllers = clients::Client::of("SSL").trusting(certificates, Form::Pkcs12).showing(
                certificates,
                "node",
                Form::Pkcs12,
            );
            config = format!(
                "{config}command-config = '{}'\ncontroller-command-config = '{}'\n",
                of_brokers.write_file(folder, "brokers").display(),
                of_controllers.write_file(folder, "controllers").display()
            );
        }
        fs::write(self.config(), config).expect("a written file");
    }

    fn start_producer(&mut self) {
        let brokers = self.procedure.brokers;
        let mut partitions = partitions_on(brokers);
        for replicas in &mut partitions {
            replicas.truncate(brokers.len());
        }
        let count = i32::try_from(partitions.len()).expect("few partitions");
        let min_isr = (brokers.len() > 1).then_some(2);
        self.lab.create_topics(&[(TOPIC.to_owned(), partitions, min_isr)]);
        self.client = Some(Client::start(&self.brokers(), &[(TOPIC, count)]));
    }

    /// Replaces the file of the node in place, as all these procedures do.
    pub(super) fn write(&self, step: Step, id: i32) {
        let node = Node {
            id,
            ports: self.ports[&id],
            replay: self,
        };
        let own = if self.procedure.brokers.contains(&id) {
            (self.procedure.broker_file)(&node, step)
        } else {
            (self.procedure.controller_file)(&node, step)
        };
        let text = format!("{own}log.dirs={}\n{SMALL}", self.lab.data(id).display());
        fs::write(self.lab.file(id), text).expect("a written file");
    }

    /// Runs a command in a shell with the variables of the manual.
    pub(super) fn ask(&self, command: &str, step: Step, id: i32) -> Value {
        let mut shell = jvm::mortal("/bin/sh");
        let path = format!("{}:/usr/bin:/bin", binary::folder().display());
        shell.args(["-c", command]).env_clear().env("PATH", path);
        shell.env("step", step.name()).env("node", id.to_string());
        shell.env("file", self.lab.file(id));
        shell.env("KRAFT_CHECK_CONFIG", self.config());
        shell.env("KRAFT_CHECK_OUTPUT", "json").env("KRAFT_CHECK_TIMEOUT", "2m");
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

    fn require_yes(&mut self, command: &str, step: Step, id: i32) {
        let answer = self.ask(command, step, id);
        assert_eq!(answer["exit_code"], 0, "{command}: {answer:#}");
        let warnings = ids(&answer["warnings"]);
        // The first one depends on who runs the tests, and only `-v` prints the second one.
        let ignored = ["directory-of-root", "leaders-not-back"];
        let warnings = warnings.into_iter().filter(|id| !ignored.contains(id));
        self.warnings.extend(warnings.map(ToOwned::to_owned));
    }

    pub(super) fn require_open(&mut self, step: Step, id: i32) {
        self.require_yes(&line("before each restart"), step, id);
    }

    /// Asks the gate for a step that it must refuse, without waiting long. Returns the answer.
    pub(super) fn refusal(&self, step: Step, id: i32) -> Value {
        let answer = self.ask(&format!("{} --timeout 8s", line("before each restart")), step, id);
        assert_ne!(answer["exit_code"], 0, "{answer:#}");
        answer
    }

    pub(super) fn format(&self, id: i32, options: &[&str]) {
        let metadata = ask::metadata(self.brokers()[0]).expect("metadata");
        let options = options.iter().map(ToString::to_string).collect();
        self.lab.format(&metadata.cluster_id.expect("an id"), &[(id, options)]);
    }

    /// The file must be written, and the disk formatted.
    pub(super) fn start_controller(&mut self, id: i32) {
        self.require_open(Step::QuorumProvisioned, id);
        self.lab.start(id);
    }

    pub(super) fn provision(&mut self) {
        for id in self.procedure.controllers {
            self.write(Step::QuorumProvisioned, *id);
            self.format(*id, &[]);
            self.start_controller(*id);
        }
        self.confirm(Step::QuorumProvisioned);
    }

    /// The file must be written.
    pub(super) fn restart(&mut self, step: Step, id: i32) {
        self.require_open(step, id);
        self.restart_without_gate(&[id]);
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
        self.require_yes(&line("between two steps"), step, self.procedure.brokers[0]);
        self.assert_in_sync();
    }

    /// The referee for every answer that says "healthy".
    fn assert_in_sync(&self) {
        for partition in self.lab.partitions(TOPIC) {
            let is_whole = partition.leader_id.0 >= 0 && partition.isr_nodes.len() == partition.replica_nodes.len();
            assert!(is_whole, "{partition:?}");
        }
    }

    /// The broker that is the controller while ZooKeeper has the metadata.
    pub(super) fn controlling_broker(&self) -> i32 {
        self.lab.eventually(|| {
            let metadata = ask::metadata(self.brokers()[0]).map_err(|error| error.to_string())?;
            let id = metadata.controller_id.0;
            require(id >= 0, || "no controller".to_owned()).map(|()| id)
        })
    }

    /// No acknowledged record is lost, and the answers had exactly these warnings.
    pub(super) fn finish(self, justified_warnings: &[&str]) {
        self.client.as_ref().expect("a producer").assert_kept();
        assert_eq!(Vec::from_iter(&self.warnings), justified_warnings);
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

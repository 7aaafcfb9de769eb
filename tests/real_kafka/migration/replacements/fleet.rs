//! A cluster with a producer whose hosts come and go. The file of a lost host is lost with it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::SocketAddr;
use std::time::Duration;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::client::Client;
use crate::harness::lab::Lab;
use crate::harness::operator::{self, Action, PATIENCE, Rollback};
use crate::harness::polling::{eventually, require};
use crate::harness::two_brokers::{CONTROLLERS, TOPIC, start_brokers};

pub(super) struct Fleet {
    pub(super) lab: Lab,
    client: Client,
    /// Also of the brokers that are added later.
    addresses: BTreeMap<i32, SocketAddr>,
    expected: BTreeSet<i32>,
}

impl Fleet {
    /// Brokers 1 and 2 use ZooKeeper with this `inter.broker.protocol.version`, and the controllers wait for them.
    pub(super) fn provisioned(protocol: &str) -> Self {
        let mut lab = start_brokers(KAFKA, protocol, "");
        let brokers = [
            lab.broker(1),
            lab.broker(2),
            lab.ports.take_local(),
            lab.ports.take_local(),
        ];
        for id in CONTROLLERS {
            let address = lab.ports.take_local();
            // A busy machine must not move the leader.
            let lines = format!(
                "log.dirs={}\ncontroller.quorum.fetch.timeout.ms=8000\n",
                lab.data(id).display()
            );
            lab.add_host(id, None, Some(address), &lines);
        }
        let mut fleet = Self {
            client: Client::with_group(&brokers, TOPIC, 2),
            addresses: (1..).zip(brokers).collect(),
            expected: BTreeSet::from([1, 2]),
            lab,
        };
        for id in CONTROLLERS {
            fleet.prepare_host("gate quorum-provisioned", id);
        }
        for id in CONTROLLERS {
            fleet.lab.start(id);
        }
        fleet.until("stage quorum-provisioned --health", 0);
        fleet
    }

    fn question(&self, words: &str) -> String {
        let brokers: Vec<String> = self.expected.iter().map(i32::to_string).collect();
        let voters = CONTROLLERS.map(|id| format!("{id}@{}", self.lab.controller(id)));
        format!("{words} --expect-brokers {} -C {}", brokers.join(","), voters.join(","))
    }

    pub(super) fn until(&self, words: &str, code: i32) -> Value {
        self.lab.until(&self.question(words), code)
    }

    fn await_action(&self, words: &str, id: &str) -> Action {
        self.lab.eventually(|| {
            let answer = self.lab.ask(&self.question(words));
            let action = Action::all(&answer).into_iter().find(|action| action.id() == id);
            action.ok_or_else(|| format!("no {id} in {answer:#}"))
        })
    }

    pub(super) fn soak_proof(&self) -> String {
        self.lab.folder().join("soak.json").display().to_string()
    }

    /// Returns when the gate is open for the following node.
    pub(super) fn restart_next(&mut self, step: &str) -> i32 {
        let gate = self.question(&format!("gate {step}"));
        let id = operator::restart_next(&mut self.lab, &gate).expect("a restart");
        self.lab.until(&gate, 0);
        id
    }

    pub(super) fn take_steps(&mut self, steps: &[&str]) {
        for step in steps {
            let gate = self.question(&format!("gate {step}"));
            operator::take_step(&mut self.lab, &gate);
        }
    }

    pub(super) fn take_all(&mut self, gate: &str) -> Vec<String> {
        let open = self.until(gate, 0);
        operator::take_all(&mut self.lab, &open)
    }

    /// Adds broker 3, replaces the broker `lost` by broker 4, empties a disk, and replaces a controller.
    pub(super) fn make_every_change(&mut self, lost: i32, emptied: i32) {
        self.add_broker(3);
        self.until("health", 0);
        self.replace_broker(lost, 4);
        self.until("health", 0);
        self.empty_disk(emptied);
        self.until("health", 0);
        self.replace_controller(3002);
        self.until("health", 0);
    }

    fn add_broker(&mut self, id: i32) {
        self.expected.insert(id);
        let model = model_of(&self.await_action(&format!("gate restart {id}"), "start-new-broker"));
        let old = self.addresses[&model];
        let new = self.addresses[&id];
        let copy = self.copy_of(model, id).replace(&old.to_string(), &new.to_string());
        self.lab.add_host(id, Some(new), None, &copy);
        self.prepare_host("gate restart", id);
        assert!(operator::restart(&mut self.lab, &[id]));
        self.until(&format!("health {id}"), 0);
    }

    fn lose_and_empty_broker(&mut self, lost: i32, new: i32) {
        self.lose_host(lost);
        self.await_loss_of(lost);
        self.add_broker(new);
        let removal = self.await_action(&format!("gate remove-broker {lost}"), "move-replicas");
        operator::take(&mut self.lab, &removal);
        self.lab.forget(lost);
    }

    /// The lost broker stays in `--expect-brokers` until the gate asks to remove it.
    pub(super) fn replace_broker_as_advised(&mut self, lost: i32, new: i32) {
        self.lose_and_empty_broker(lost, new);
        self.await_action(&format!("gate remove-broker {lost}"), "retire-broker");
        self.expected.remove(&lost);
    }

    /// Nobody unregisters the lost broker.
    fn replace_broker(&mut self, lost: i32, new: i32) {
        self.lose_and_empty_broker(lost, new);
        self.expected.remove(&lost);
        self.lab.eventually(|| {
            let status = self.lab.ask(&self.question("status"));
            require(ids(&status["warnings"]).contains(&"broker-retired"), || {
                format!("{status:#}")
            })
        });
    }

    fn empty_disk(&mut self, id: i32) {
        self.lab.lose_disk(id);
        self.await_loss_of(id);
        let start = self.await_action("status", "start-node");
        assert!(start.caution("keep-disk").is_none());
        assert_eq!(
            start.caution("format-affects-rollback").is_some(),
            start.caution("format-disk").is_some()
        );
        operator::take(&mut self.lab, &start);
    }

    pub(super) fn replace_controller(&mut self, id: i32) {
        self.lose_host(id);
        let model = model_of(&self.await_action(&format!("gate replace-controller {id}"), "format-again"));
        fs::write(self.lab.file(id), self.copy_of(model, id)).expect("a file");
        self.prepare_host("gate replace-controller", id);
        assert!(operator::restart(&mut self.lab, &[id]));
    }

    /// In the dual write, brokers in migration mode keep listing a dead broker, so only the replicas show its loss.
    fn await_loss_of(&self, broker: i32) {
        self.lab.await_end_of_session(broker);
        self.lab.eventually(|| {
            let partitions = self.lab.partitions(TOPIC);
            let is_in_sync = partitions.iter().any(|it| it.isr_nodes.contains(&broker.into()));
            require(!partitions.is_empty() && !is_in_sync, || format!("{partitions:?}"))
        });
    }

    fn lose_host(&mut self, id: i32) {
        self.lab.lose_disk(id);
        fs::remove_file(self.lab.file(id)).expect("a file");
    }

    /// Unlike on real hosts, the nodes of a lab can't have the same directory.
    fn copy_of(&self, model: i32, id: i32) -> String {
        let file = fs::read_to_string(self.lab.file(model)).expect("a file");
        file.replace(
            &*self.lab.data(model).to_string_lossy(),
            &self.lab.data(id).to_string_lossy(),
        )
    }

    /// Lets the gate complete and try the file of a new node, and runs the commands of its answer.
    fn prepare_host(&self, gate: &str, id: i32) {
        let open = operator::write_file(&self.lab, &self.question(gate), id);
        println!("{}", open["next_actions"][0]["text"]);
        for action in Action::all(&open).iter().filter(|action| action.nodes() == [id]) {
            for command in action.commands() {
                self.lab.paste(id, &command);
            }
        }
    }

    pub(super) fn assert_finalized(&self) {
        self.until("stage finalized --health", 0);
        self.client.assert_kept();
    }

    fn rollback(&self) -> Rollback {
        let question = self.lab.command(&self.question("gate rollback"));
        Rollback::new(question, self.lab.zookeeper().server.to_string())
    }

    /// Takes steps 2 and 3 of the rollback.
    pub(super) fn give_up_controllers(&mut self) {
        let mut rollback = self.rollback();
        eventually(PATIENCE, || {
            let mut have_stopped = false;
            // Without patience, the operator returns after one answer.
            let answer = rollback.run(&mut self.lab, Duration::ZERO, |_, action| {
                have_stopped = action == "stop-controllers";
            });
            require(have_stopped, || format!("{answer:#?}"))
        });
        self.await_action("gate rollback", "leave-migration-mode");
    }

    pub(super) fn roll_back(&mut self) {
        let mut rollback = self.rollback();
        let result = rollback.run(&mut self.lab, PATIENCE, |_, _| {});
        result.unwrap_or_else(|answer| panic!("{answer:#}"));
        println!("{:?}", rollback.outcome);
        assert_eq!(rollback.outcome.accepted, BTreeSet::new());
        self.lab.until("health", 0);
        self.client.assert_kept();
    }
}

/// The node whose file the action says to copy.
fn model_of(start: &Action) -> i32 {
    start.caution("copy-file").expect("a file to copy").nodes()[0]
}

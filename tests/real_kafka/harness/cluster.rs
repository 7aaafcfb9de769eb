//! A [`Lab`] whose files follow from the roles of its nodes, with the steps of a migration as methods.
//! Every method returns when the cluster has settled.

mod addresses;
mod brokers;
mod layout;
mod quorum;
mod waiting;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use std::{fs, thread};

use serde_json::Value;

use crate::harness::distribution::Distribution;
use crate::harness::exporter::Flavour;
use crate::harness::jolokia::Jolokia;
use crate::harness::lab::Lab;
use crate::harness::node::{BrokerMode, ControllerMode, Neighbours, Node, Role, ZOOKEEPER};
use crate::harness::operator::{self, Action};
use crate::harness::polling::eventually;
use crate::harness::security::properties::first_scram_user;
use crate::harness::security::zookeeper::Access;
use crate::harness::tally;
use crate::harness::{ask, security};
use crate::{MIGRATION, PRE_MIGRATION};

const TOPICS: [(&str, i32); 2] = [("orders", 6), ("payments", 3)];

/// Brokers have the ids 1, 2, ….
#[derive(Clone, Copy, Debug)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a separate property of the cluster"
)]
pub(crate) struct Shape {
    pub(crate) brokers: i32,
    pub(crate) controllers: i32,
    pub(crate) topics: bool,
    /// Values of `broker.rack`, assigned to the brokers in turn.
    pub(crate) racks: &'static [&'static str],
    /// The other controllers have the following ids.
    pub(crate) first_controller: i32,
    pub(crate) voters: Voters,
    /// Exporter configurations, assigned to the controllers in turn.
    pub(crate) scrapes: &'static [Flavour],
    /// Exporter configurations of the brokers. By default, those of `Flavour::USUAL`, and `Flavour::Ungated`.
    pub(crate) broker_metrics_url: &'static [Flavour],
    /// Jolokia agents, assigned to the controllers in turn.
    pub(crate) jolokia: &'static [Jolokia],
    /// The controllers allow remote connections to JMX, at their second address.
    pub(crate) jmx: bool,
    /// Enables ACLs. Without a matching ACL, access is allowed.
    pub(crate) authorizer: bool,
    /// Size of new records after which a controller writes a snapshot. None keeps Kafka's default.
    pub(crate) snapshot_bytes: Option<u32>,
    /// Requires a client certificate or a SASL login over TLS, and enforces ACLs.
    pub(crate) secured: bool,
    /// The brokers have every setting that the controllers take over, see [`crate::harness::settings`].
    pub(crate) settings: bool,
    pub(crate) zookeeper: Access,
}

pub(crate) const SMALLEST: Shape = Shape {
    brokers: 1,
    controllers: 1,
    topics: false,
    racks: &[],
    first_controller: 3001,
    voters: Voters::Fixed,
    scrapes: Flavour::USUAL,
    broker_metrics_url: &[],
    jolokia: &[],
    jmx: false,
    authorizer: false,
    snapshot_bytes: None,
    secured: false,
    settings: false,
    zookeeper: Access::Open,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Voters {
    /// `controller.quorum.voters` lists all controllers.
    Fixed,
    /// The first controller is formatted as the only voter. The others start as observers.
    Dynamic,
}

pub(crate) struct Cluster {
    shape: Shape,
    nodes: BTreeMap<i32, Node>,
    neighbours: Neighbours,
    lab: Lab,
}

impl Cluster {
    /// Starts ZooKeeper and the brokers. The controllers aren't started yet.
    pub(crate) fn start(kafka: &Distribution, shape: Shape) -> Self {
        Self::start_with_spares(kafka, shape, 0)
    }

    /// Also reserves ports for brokers that `add_broker` starts later.
    pub(crate) fn start_with_spares(kafka: &Distribution, shape: Shape, spares: i32) -> Self {
        let mut cluster = Self::laid_out(
            kafka,
            Shape {
                brokers: shape.brokers + spares,
                ..shape
            },
        );
        cluster.shape = shape;
        cluster.lab.zookeeper_login = Some(cluster.zookeeper_login().unwrap_or_default());
        cluster.launch(ZOOKEEPER);
        cluster.await_zookeeper();
        if shape.secured {
            security::create_users(kafka, cluster.zookeeper().server, cluster.folder());
        }
        for id in cluster.broker_ids() {
            cluster.launch(id);
        }
        cluster.await_brokers();
        cluster.create_topics();
        if shape.secured {
            cluster.grant_minimum_permissions();
        }
        cluster
    }

    /// Starts a cluster and migrates it to dual write, with all brokers in migration mode.
    pub(crate) fn migrating(kafka: &Distribution, shape: Shape) -> Self {
        let mut cluster = Self::start(kafka, shape);
        cluster.provision_controllers();
        cluster.restart_brokers(BrokerMode::Migration);
        cluster.await_state(MIGRATION);
        cluster
    }

    /// Starts a cluster that never used ZooKeeper.
    pub(crate) fn born_in_kraft(kafka: &Distribution, shape: Shape) -> Self {
        let mut cluster = Self::laid_out(kafka, shape);
        for id in cluster.controller_ids() {
            cluster.set_role(id, Role::Controller(ControllerMode::Finalized));
        }
        for id in cluster.broker_ids() {
            cluster.set_role(id, Role::Broker(BrokerMode::Kraft));
        }
        // 22 base64 characters, different for each running cluster.
        let cluster_id = format!("kraft-check-test-{:04}A", cluster.neighbours.zookeeper.port() / 4);
        cluster.format_and_launch(cluster.controller_ids().chain(cluster.broker_ids()), &cluster_id);
        cluster.await_quorum();
        cluster.await_brokers();
        cluster.create_topics();
        cluster
    }

    /// Starts all controllers with the migration flag.
    pub(crate) fn provision_controllers(&mut self) {
        self.provision_controllers_as(ControllerMode::Flagged);
        self.await_state(PRE_MIGRATION);
    }

    /// Starts the last controller without the migration flag.
    pub(crate) fn provision_controllers_with_unflagged_last(&mut self) {
        let last = *self.controller_ids().end();
        let cluster_id = self.cluster_id();
        self.format_and_launch(self.controller_ids().filter(|id| *id != last), &cluster_id);
        self.await_quorum_begun();
        self.set_role(last, Role::Controller(ControllerMode::Finalized));
        self.format_and_launch(std::iter::once(last), &cluster_id);
        self.await_quorum();
        self.await_state(PRE_MIGRATION);
    }

    /// Starts all controllers with these properties files. `file` gets the id and an empty folder for the data.
    pub(crate) fn provision_controllers_with(&mut self, file: impl Fn(i32, &Path) -> String) {
        for id in self.controller_ids() {
            let node = self.node(id);
            let data = node.folder.join("data");
            fs::create_dir_all(&data).expect("a folder for the data");
            node.set_configuration(&file(id, &data));
        }
        self.format_and_launch(self.controller_ids(), &self.cluster_id());
        self.await_quorum_begun();
        self.await_state(PRE_MIGRATION);
    }

    pub(crate) fn provision_controllers_as(&mut self, mode: ControllerMode) {
        for id in self.controller_ids() {
            self.set_role(id, Role::Controller(mode));
        }
        self.format_and_launch(self.controller_ids(), &self.cluster_id());
        self.await_quorum_begun();
    }

    /// Starts a spare broker with an empty disk. Only a KRaft broker is formatted.
    pub(crate) fn add_broker(&mut self, mode: BrokerMode) -> i32 {
        let cluster_id = self.cluster_id();
        self.shape.brokers += 1;
        let id = self.shape.brokers;
        self.set_role(id, Role::Broker(mode));
        if mode.is_on_zookeeper() {
            self.launch(id);
        } else {
            self.format_and_launch(std::iter::once(id), &cluster_id);
        }
        self.await_brokers();
        id
    }

    pub(crate) fn add_voter(&mut self, id: i32) {
        let leader = self.leader();
        ask::add_voter(self.endpoint(leader), id, self.endpoint(id))
            .unwrap_or_else(|error| panic!("voter {id}: {error}"));
        self.await_quorum();
    }

    /// Stops a voter of a dynamic quorum, and removes it. The controller stays registered. In the other order, Kafka
    /// 3.9.2 ends the leader if the voter's response to a heartbeat arrives after the removal.
    pub(crate) fn remove_controller(&mut self, id: i32) {
        self.stop(id);
        let leader = self.leader();
        ask::remove_voter(self.endpoint(leader), id).unwrap_or_else(|error| panic!("voter {id}: {error}"));
    }

    /// Kills the leader, and starts it again after the election.
    pub(crate) fn replace_leader(&mut self) {
        let leader = self.leader();
        self.kill(leader);
        assert_ne!(self.leader(), leader, "a killed controller is still the leader");
        self.start_again(leader);
    }

    /// Kills and restarts other leaders until this controller is elected.
    pub(crate) fn elect(&mut self, id: i32) {
        // Any other controller can win an election, but not 20 times in a row.
        for _election in 0..20 {
            if self.leader() == id {
                return;
            }
            self.replace_leader();
        }
        panic!("controller {id} won none of 20 elections");
    }

    /// Suspends other leaders until one of these controllers is elected.
    pub(crate) fn elect_without_restart(&mut self, ids: &[i32]) {
        /// The followers wait 2 s for the leader, and then up to 2 s for an election.
        const ELECTION: Duration = Duration::from_secs(5);
        for _election in 0..20 {
            let leader = self.leader();
            if ids.contains(&leader) {
                return;
            }
            self.hold(leader, true);
            thread::sleep(ELECTION);
            self.hold(leader, false);
            self.await_quorum();
        }
        panic!("none of {ids:?} won one of 20 elections");
    }

    /// Keeps the data of the controllers.
    pub(crate) fn stop_controllers(&mut self) {
        self.lab.stop(&self.controller_ids().collect::<Vec<_>>());
    }

    /// Restarts the controllers with the same roles and data.
    pub(crate) fn start_controllers(&mut self) {
        for id in self.controller_ids() {
            self.launch(id);
        }
        self.await_quorum_begun();
    }

    /// Stops the controllers and deletes their data, the first half of a rollback.
    pub(crate) fn remove_controllers(&mut self) {
        self.stop_controllers();
        for id in self.controller_ids() {
            fs::remove_dir_all(&self.nodes[&id].folder).expect("the controller's folder can be deleted");
        }
    }

    /// Deletes znodes so that a broker becomes the controller, the second half of a rollback.
    ///
    /// Returns when every broker knows the new controller. A broker that is stopped earlier keeps contacting the old
    /// controllers for its controlled shutdown.
    pub(crate) fn return_to_zookeeper(&mut self, left_behind: &[&str]) {
        for left_behind in left_behind {
            let was_there = self.zookeeper().delete(left_behind);
            assert!(was_there.expect("ZooKeeper answers"), "no {left_behind}");
        }
        self.await_zookeeper_controller();
    }

    /// Takes effect at the next start of a ZooKeeper broker.
    pub(crate) fn set_protocol_version(&mut self, version: &str) {
        version.clone_into(&mut self.neighbours.protocol_version);
    }

    /// Takes effect at the next start, like an option of the JVM.
    pub(crate) fn let_controllers_log_in_to_zookeeper(&mut self) {
        for id in self.controller_ids() {
            self.node(id).knows_zookeeper_login = true;
        }
    }

    /// Pretends that there were as many elections before the next start of this controller.
    pub(crate) fn set_epoch(&mut self, id: i32, epoch: i32) {
        let file = self.nodes[&id].folder.join("data/__cluster_metadata-0/quorum-state");
        let mut state: Value =
            serde_json::from_slice(&fs::read(&file).expect("the state of the quorum")).expect("JSON");
        state["leaderEpoch"] = epoch.into();
        fs::write(&file, state.to_string()).expect("a written file");
    }

    /// Takes effect at the next start. The node keeps its data.
    pub(crate) fn set_software(&mut self, id: i32, kafka: &Distribution) {
        self.lab.install(id, kafka);
    }

    pub(crate) fn restart_broker(&mut self, id: i32, mode: BrokerMode) {
        assert!(self.broker_ids().contains(&id), "{id} is not a broker id");
        self.stop(id);
        self.set_role(id, Role::Broker(mode));
        self.start_again(id);
    }

    pub(crate) fn restart_brokers(&mut self, mode: BrokerMode) {
        for id in self.broker_ids() {
            self.restart_broker(id, mode);
        }
    }

    /// Restarts a node with an edited configuration. Waits only until the node responds.
    pub(crate) fn restart_edited(&mut self, id: i32, edit: impl FnOnce(&str) -> String) {
        self.begin_restart_edited(id, edit);
        self.await_serving(id);
        if self.broker_ids().contains(&id) {
            self.free_stuck_leaders();
        }
    }

    /// Like `restart_edited`, but doesn't wait.
    pub(crate) fn begin_restart_edited(&mut self, id: i32, edit: impl FnOnce(&str) -> String) {
        self.stop(id);
        self.node(id).edit_configuration(edit);
        self.await_deregistration(id);
        self.launch(id);
    }

    /// Starts a node that has exited, if the answer says so.
    pub(crate) fn start_if_advised(&mut self, id: i32, answer: &Value) {
        let is_start = |action: &Action| action.id() == "start-node" && action.nodes().contains(&id);
        if Action::all(answer).iter().any(is_start) && self.lab.exit_status(id).is_some() {
            tally::repair("start-node");
            self.lab.kill(id);
            self.launch(id);
        }
    }

    /// Restarts a broker that can't rejoin the cluster. Waits only until the broker responds.
    pub(crate) fn restart_broker_that_cannot_rejoin(&mut self, id: i32, mode: BrokerMode) {
        self.stop(id);
        self.set_role(id, Role::Broker(mode));
        self.await_deregistration(id);
        self.launch(id);
        self.await_serving(id);
    }

    pub(crate) fn restart_controller(&mut self, id: i32, mode: ControllerMode) {
        assert!(self.controller_ids().contains(&id), "{id} is not a controller id");
        self.stop(id);
        self.set_role(id, Role::Controller(mode));
        self.start_again(id);
    }

    pub(crate) fn stop(&mut self, id: i32) {
        self.lab.stop(&[id]);
    }

    /// Replaces the disk of a KRaft node by a new one.
    pub(crate) fn replace_disk(&mut self, id: i32) {
        let cluster_id = self.cluster_id();
        self.stop(id);
        self.replace_data(id);
        self.format_and_launch(std::iter::once(id), &cluster_id);
        self.await_serving(id);
    }

    pub(crate) fn replace_data(&mut self, id: i32) {
        self.lab.lose_disk(id);
    }

    /// Starts the other controllers with new disks. They elect a leader without any metadata.
    pub(crate) fn replace_disks_of_all_controllers_except(&mut self, survivor: i32) {
        let cluster_id = self.cluster_id();
        self.stop_controllers();
        let others: Vec<i32> = self.controller_ids().filter(|id| *id != survivor).collect();
        for id in &others {
            self.replace_data(*id);
        }
        self.format_and_launch(others.into_iter(), &cluster_id);
        self.leader();
    }

    /// Simulates a power failure.
    pub(crate) fn kill(&mut self, id: i32) {
        self.lab.kill(id);
    }

    /// Suspends or resumes a node. Its listener stays open, but the node doesn't respond.
    pub(crate) fn hold(&self, id: i32, held: bool) {
        self.lab.jvm(id).hold(held);
    }

    pub(crate) fn start_again(&mut self, id: i32) {
        match self.nodes[&id].role {
            Role::ZooKeeper => {
                self.launch(id);
                self.await_zookeeper();
            }
            Role::Broker(mode) => {
                if mode.is_on_zookeeper() {
                    self.await_deregistration(id);
                }
                self.launch(id);
                if mode == BrokerMode::Migration {
                    self.free_stuck_leaders();
                } else if mode == BrokerMode::Zookeeper {
                    self.free_leaders_after_rollback();
                }
                self.await_brokers();
            }
            Role::Controller(_) => {
                self.launch(id);
                self.await_quorum();
            }
        }
    }

    /// Starts KRaft brokers at the same time.
    pub(crate) fn start_brokers(&mut self) {
        for id in self.broker_ids() {
            self.launch(id);
        }
        self.await_brokers();
    }

    /// Waits only until the node responds.
    pub(crate) fn start_alone(&mut self, id: i32) {
        self.launch(id);
        self.await_serving(id);
    }

    /// Starts a node that must exit, and returns what it has logged.
    pub(crate) fn fail_to_start(&mut self, id: i32) -> String {
        let before = self.lab.log_text(id).len();
        self.launch(id);
        let status = eventually(Duration::from_mins(1), || {
            self.lab.exit_status(id).ok_or_else(|| format!("node {id} is running"))
        });
        assert!(status.code().is_some_and(|code| code != 0), "node {id}: {status}");
        self.lab.kill(id);
        self.lab.log_text(id).split_off(before)
    }

    /// Takes effect at the next start.
    pub(crate) fn edit(&mut self, id: i32, edit: impl FnOnce(&str) -> String) {
        self.node(id).edit_configuration(edit);
    }

    pub(crate) fn lab(&self) -> &Lab {
        &self.lab
    }

    /// For an operator. From now on, the roles no longer determine the files of the running nodes.
    pub(crate) fn hand_over(&mut self) -> &mut Lab {
        for node in self.nodes.values_mut() {
            node.is_edited |= self.lab.is_running(node.id);
        }
        &mut self.lab
    }

    /// Lets the operator perform the action, and returns its nodes.
    pub(crate) fn perform(&mut self, action: &Value) -> Vec<i32> {
        let action = Action::from(action);
        let nodes = action.due_nodes();
        for id in &nodes {
            self.node(*id).is_edited = true;
        }
        assert!(
            operator::perform(&mut self.lab, &action),
            "a node doesn't respond after {action:?}"
        );
        for id in &nodes {
            if self.lab.is_running(*id) {
                self.await_serving(*id);
            }
        }
        if nodes.iter().any(|id| self.broker_ids().contains(id)) {
            self.free_stuck_leaders();
        }
        nodes
    }

    pub(crate) fn folder(&self) -> &Path {
        self.lab.folder()
    }

    fn set_role(&mut self, id: i32, role: Role) {
        self.node(id).role = role;
    }

    fn format_and_launch(&mut self, ids: impl Iterator<Item = i32>, cluster_id: &str) {
        let mut nodes = Vec::new();
        for id in ids {
            self.nodes[&id].write_configuration(&self.neighbours);
            let mut options = Vec::from_iter(self.initial_quorum_option(id).map(String::from));
            if self.shape.secured {
                options.extend(["--add-scram".to_owned(), first_scram_user()]);
            }
            nodes.push((id, options));
        }
        self.lab.format(cluster_id, &nodes);
        for (id, _) in nodes {
            self.launch(id);
        }
    }

    /// A dynamic quorum starts with one voter, which needs different format options than the other controllers.
    fn initial_quorum_option(&self, id: i32) -> Option<&'static str> {
        match self.shape.voters {
            Voters::Dynamic if id == self.shape.first_controller => Some("--standalone"),
            Voters::Dynamic if self.controller_ids().contains(&id) => Some("--no-initial-controllers"),
            Voters::Dynamic | Voters::Fixed => None,
        }
    }

    fn launch(&mut self, id: i32) {
        let node = &self.nodes[&id];
        node.write_configuration(&self.neighbours);
        let options = node.jvm_options(self.lab.software(id), &self.neighbours);
        self.lab.set_jvm_options(id, options);
        self.lab.start(id);
    }

    fn running(&self) -> impl DoubleEndedIterator<Item = &Node> {
        self.nodes.values().filter(|node| self.lab.is_running(node.id))
    }

    fn node(&mut self, id: i32) -> &mut Node {
        self.nodes.get_mut(&id).expect("a node of the cluster")
    }

    /// Grants `probe` the minimum permissions in `docs/security.md`, without Alter, which no verdict needs.
    fn grant_minimum_permissions(&self) {
        for (resource, name, operation) in [
            (ask::CLUSTER, "kafka-cluster", ask::DESCRIBE),
            (ask::CLUSTER, "kafka-cluster", ask::DESCRIBE_CONFIGS),
            (ask::TOPIC, "*", ask::DESCRIBE),
            (ask::TOPIC, "*", ask::DESCRIBE_CONFIGS),
        ] {
            ask::allow(self.endpoint(1), "User:probe", resource, name, operation)
                .unwrap_or_else(|error| panic!("permissions: {error}"));
        }
    }

    fn cluster_id(&self) -> String {
        ask::metadata(self.any_broker())
            .expect("metadata")
            .cluster_id
            .expect("an id")
            .to_string()
    }

    fn create_topics(&mut self) {
        if !self.shape.topics {
            return;
        }
        let any = self.endpoint(1);
        let controller = ask::metadata(any).expect("metadata").controller_id.0;
        let replicas = i16::try_from(self.neighbours.replication_factor).expect("at most 3");
        for (name, partitions) in TOPICS {
            ask::create_topic(self.endpoint(controller), name, partitions, replicas)
                .unwrap_or_else(|error| panic!("topic {name}: {error}"));
        }
        self.await_topics(&TOPICS);
        self.await_brokers();
    }
}

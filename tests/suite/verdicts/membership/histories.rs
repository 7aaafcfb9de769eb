//! Hosts are added, lost and emptied at random moments of a migration or a rollback. The advice of a closed gate
//! always leads to an open one, so the operator arrives without accepting a risk.

use std::collections::BTreeSet;
use std::sync::Arc;

use kraft_check::facts::subject::{Member, Subject};
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Expected, NodeId, Snapshot};
use kraft_check::questions::membership::{controllers, remove_broker};
use kraft_check::report::action::Action;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Mode, SharedCluster, Version, phases};
use support::random::{cases, seed};
use support::simulated::{Fate, Simulated, cluster, endpoint, gate_plan, two_probes};

use crate::harness::gates::{ask_for, membership, restart};

const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];
const FLAG: &str = "zookeeper.metadata.migration.enable";
/// For the cluster to notice a change.
const SETTLE_MS: u64 = 20_000;
/// More closed answers in a row are a circle.
const CLOSED_MAX: usize = 6;
const CHANGES_MAX: usize = 3;

pub(super) struct World {
    pub(super) cluster: Cluster,
    pub(super) brokers: BTreeSet<NodeId>,
    pub(super) has_stopped_controllers: bool,
    /// The hosts that never come back.
    lost: BTreeSet<NodeId>,
}

impl World {
    pub(super) fn at(last_phase: &str) -> Self {
        let mut cluster = cluster(Version::V3_9, 3, 3, 1);
        for phase in phases(&[1, 2, 3], &CONTROLLERS) {
            phase.enter(&mut cluster);
            if phase.id == last_phase {
                break;
            }
        }
        cluster.migration_delayed = false;
        Self {
            cluster,
            brokers: BTreeSet::from([1, 2, 3]),
            has_stopped_controllers: false,
            lost: BTreeSet::new(),
        }
    }

    /// `leaving` is the node of `gate remove-broker`.
    pub(super) async fn look(&mut self, leaving: Option<NodeId>) -> Snapshot {
        self.cluster.advance(SETTLE_MS);
        let running = self
            .cluster
            .brokers
            .keys()
            .copied()
            .filter(|id| !self.lost.contains(id))
            .collect();
        let plan = Plan {
            leaving,
            expected_brokers: Some(self.brokers.clone()),
            ..gate_plan(&running, &CONTROLLERS.into(), false)
        };
        let expected = Expected {
            brokers: Some(self.brokers.clone()),
            controllers_stopped: self.has_stopped_controllers,
            ..Expected::default()
        };
        let network = Simulated::new(SharedCluster::new(self.cluster.clone()), Box::new(|| Fate::Calm));
        two_probes(&Arc::new(ConnectionPool::new(network)), &plan, &expected).await
    }

    /// Starts a broker with the file that the gate says to copy and to change.
    pub(super) async fn add_broker(&mut self) -> NodeId {
        let ids = self
            .brokers
            .iter()
            .chain(&self.lost)
            .filter(|id| !CONTROLLERS.contains(id));
        let id = ids.max().expect("a broker") + 1;
        self.brokers.insert(id);
        let report = restart(&[Subject::Broker(id)], &self.look(None).await);
        let start = first_action(&report);
        assert_eq!((report.verdict, start.id), (Verdict::Complete, "start-new-broker"));
        let copy = start
            .all_cautions()
            .find(|it| it.id == "copy-file")
            .expect("a file to copy");
        let mut broker = self.cluster.brokers[&copy.nodes[0].id().expect("an id")].clone();
        let mode = mode_after(start, broker.mode);
        assert_eq!(
            start.commands.is_empty(),
            mode != Mode::Kraft,
            "only a KRaft broker is formatted"
        );
        broker.endpoint = endpoint(id);
        self.cluster.brokers.insert(id, broker);
        self.cluster.restart_broker(id, mode);
        id
    }

    pub(super) fn lose_host(&mut self, id: NodeId) {
        println!("the host of node {id} is lost");
        self.cluster.stop(id);
        self.lost.insert(id);
    }

    pub(super) fn move_replicas(&mut self, from: NodeId, to: NodeId) {
        self.cluster.advance(SETTLE_MS);
        for topic in Arc::clone(&self.cluster.topics).iter() {
            for (index, partition) in topic.partitions.iter().enumerate() {
                let targets: Vec<NodeId> = partition
                    .replicas
                    .iter()
                    .map(|id| if *id == from { to } else { *id })
                    .collect();
                self.cluster.begin_reassignment(topic.name, index, &targets);
                self.cluster.end_reassignment(topic.name, index);
            }
        }
        // Only its registration remains.
        self.cluster.brokers.remove(&from);
    }

    async fn make_change(&mut self, random: &mut fastrand::Rng) {
        let broker = *random.choice(&self.brokers).expect("a broker");
        match random.u8(0..4) {
            0 => {
                self.add_broker().await;
            }
            1 => self.lose_host(broker),
            // The simulator doesn't distinguish an empty disk from another reason for a stop.
            2 => self.cluster.stop(broker),
            _ => self.lose_host(random.choice(CONTROLLERS).expect("a controller")),
        }
    }

    /// Follows the closed answers of the gate, and returns the first one that is open or done.
    async fn open(&mut self, gate: &str) -> Report {
        for _ in 0..CLOSED_MAX {
            let report = ask_for(gate, &[], None, &self.look(None).await);
            if report.verdict == Verdict::Done {
                return report;
            }
            let action = first_action(&report);
            let node = action.nodes.first().and_then(|node| node.id());
            match node {
                Some(id) if self.lost.contains(&id) && action.id != "stop-controllers" => self.replace(id).await,
                _ if report.verdict == Verdict::Complete => return report,
                Some(_) if action.id == "start-node" => self.perform(action),
                _ => assert!(
                    action.id.starts_with("wait-"),
                    "the operator can't follow {}",
                    action.id
                ),
            }
        }
        panic!("gate {gate} stays closed");
    }

    /// An answer asks for a node whose host is lost, so the operator takes the next step of its replacement.
    async fn replace(&mut self, id: NodeId) {
        let member = Member { id, endpoint: None };
        if CONTROLLERS.contains(&id) {
            let report = membership(&controllers::REPLACE, &member, &self.look(None).await);
            let start = first_action(&report);
            assert_eq!((report.verdict, start.id), (Verdict::Complete, "format-again"));
            self.cluster
                .restart_controller(id, start.all_cautions().any(|it| it.id == "keep-migration-flag"));
            self.lost.remove(&id);
            return;
        }
        assert!(self.brokers.contains(&id), "an answer asks for the retired broker {id}");
        let report = membership(&remove_broker::GATE, &member, &self.look(Some(id)).await);
        // Nobody unregisters a broker, which is the harder case.
        if report.verdict == Verdict::Done || ["retire-broker", "unregister-broker"].contains(&first_action(&report).id)
        {
            self.brokers.remove(&id);
            self.cluster.brokers.remove(&id);
        } else {
            let successor = self.add_broker().await;
            let report = membership(&remove_broker::GATE, &member, &self.look(Some(id)).await);
            let removal = first_action(&report);
            assert!(
                removal.id == "move-replicas" && !removal.commands.is_empty(),
                "{}",
                report.summary
            );
            self.move_replicas(id, successor);
        }
    }

    fn perform(&mut self, action: &Action) {
        if action.id == "stop-controllers" || action.id == "delete-znodes" {
            self.cluster.remove_controllers(false);
            self.has_stopped_controllers = true;
            return;
        }
        let id = action.nodes[0].id().expect("an id");
        let config = action.config.clone().unwrap_or_default();
        let Some(broker) = self.cluster.brokers.get(&id) else {
            return self.cluster.restart_controller(id, !config.remove.contains(&FLAG));
        };
        self.cluster.restart_broker(id, mode_after(action, broker.mode));
    }
}

fn mode_after(action: &Action, before: Mode) -> Mode {
    let config = action.config.clone().unwrap_or_default();
    if config.set.contains_key("process.roles") {
        Mode::Kraft
    } else if config.set.contains_key(FLAG) {
        Mode::Migration
    } else if config.remove.contains(&FLAG) {
        Mode::Zookeeper
    } else {
        before
    }
}

fn first_action(report: &Report) -> &Action {
    let actions: Vec<_> = report.actions.iter().map(|it| (it.id, &it.nodes)).collect();
    println!("{} {actions:?}", report.summary);
    report.actions.first().expect("advice")
}

/// Half of the histories turn back at a random moment before the last step.
async fn history(seed: u64) {
    println!("== seed {seed}");
    let mut random = fastrand::Rng::with_seed(seed);
    let mut world = World::at("quorum-up");
    let mut gates = vec!["finalized", "brokers-migrated", "brokers-in-migration"];
    let turning_point = random.bool().then(|| random.usize(1..8));
    let mut steps = 0;
    let mut changes = 0;
    while let Some(gate) = gates.last().copied() {
        let report = world.open(gate).await;
        let is_whole = world
            .lost
            .iter()
            .all(|id| !CONTROLLERS.contains(id) && !world.brokers.contains(id))
            && world.cluster.brokers.values().all(|broker| broker.up);
        if report.verdict == Verdict::Done {
            gates.pop();
        } else if gate != "rollback" && turning_point.is_some_and(|point| steps >= point || gate == "finalized") {
            gates = vec!["rollback"];
        } else if is_whole && changes < CHANGES_MAX && random.u8(0..3) == 0 {
            world.make_change(&mut random).await;
            changes += 1;
        } else {
            world.perform(&report.actions[0]);
            steps += 1;
            assert!(steps < 40, "the open gates lead in a circle");
        }
    }
    let goal = if turning_point.is_some() {
        Mode::Zookeeper
    } else {
        Mode::Kraft
    };
    assert!(
        world
            .cluster
            .brokers
            .values()
            .all(|broker| !broker.up || broker.mode == goal)
    );
}

#[tokio::test(start_paused = true)]
async fn advice_never_leads_in_a_circle() {
    for number in 0..cases(600) {
        Box::pin(history(seed() + u64::from(number))).await;
    }
}

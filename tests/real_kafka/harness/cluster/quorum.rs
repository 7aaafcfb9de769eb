//! Waits until the controllers have settled, according to the leader, the exporters and the logs.

use std::time::{Duration, UNIX_EPOCH};

use kafka_protocol::messages::describe_quorum_response::ReplicaState;

use super::Cluster;
use crate::harness::binary::kraft_check;
use crate::harness::exporter::Flavour;
use crate::harness::jvm::Jvm;
use crate::harness::node::{BrokerMode, ControllerMode, Node, Role, ZOOKEEPER};
use crate::harness::{ask, tally};

/// Accepted lag behind the high watermark, in records. No-op records alone can cause this lag.
const CLOSE: i64 = 20;
const MIGRATION: i32 = 1;
/// The migration driver polls often in its first seconds. By then it has found every controller that it will find.
const READY_IN: Duration = Duration::from_secs(10);

impl Cluster {
    /// Waits until all running controllers report this `ZkMigrationState`. For 1, also waits for dual write.
    ///
    /// Kafka 3.4 doesn't report the state, so only dual write is checked there.
    pub(crate) fn await_state(&mut self, state: i32) {
        self.wait_for(&format!("ZkMigrationState {state}"), |cluster| {
            for node in cluster
                .running_controllers()
                .filter(|node| cluster.tells_migration_state(node))
            {
                let found = cluster.gauge(node.id, "ZkMigrationState");
                if found != Some(f64::from(state)) {
                    return Err(format!("{} reports {found:?}", node.name()));
                }
            }
            Ok(())
        });
        if state == MIGRATION {
            self.await_dual_write();
        }
    }

    /// Waits until the leader has informed the brokers and writes to ZooKeeper.
    ///
    /// The gauge changes about 0.1 s before the brokers know the new controller. A broker that stops in between can't
    /// deregister, and is refused until its session in the quorum expires. Only the leader's log shows when this period
    /// ends.
    pub(crate) fn await_dual_write(&mut self) {
        self.wait_for("dual write", |cluster| {
            let leader = cluster.find_leader()?.leader_id.0;
            let step = cluster.last_driver_transition(leader);
            let is_last = step.contains(" to DUAL_WRITE state");
            is_last
                .then_some(())
                .ok_or_else(|| format!("controller {leader}: {step}"))
        });
    }

    /// Waits for a pending election.
    pub(crate) fn leader(&mut self) -> i32 {
        self.wait_for("a leader of the quorum", |cluster| {
            cluster.find_leader().map(|quorum| quorum.leader_id.0)
        })
    }

    /// Waits until the quorum has a leader, and every running controller responds, keeps up and knows the migration
    /// state.
    pub(crate) fn await_quorum(&mut self) {
        self.wait_for("all running controllers in the quorum", |cluster| {
            let quorum = cluster.find_leader()?;
            if quorum.high_watermark <= 0 {
                return Err("the high watermark is unknown".to_owned());
            }
            for node in cluster.running_controllers() {
                keeps_up(node, cluster.lab.jvm(node.id), &quorum)
                    .map_err(|missing| format!("{}: {missing}", node.name()))?;
                ask::api_versions(node.harness_address()).map_err(|error| format!("{}: {error}", node.name()))?;
                let state = cluster.gauge(node.id, "ZkMigrationState");
                if cluster.tells_migration_state(node) && state.is_none_or(|state| state < 0.0) {
                    return Err(format!("{} reports {state:?}", node.name()));
                }
            }
            // A KRaft broker may still contact the former leader.
            let on_kraft = |node: &&Node| matches!(node.role, Role::Broker(BrokerMode::Kraft));
            for node in cluster.running().filter(on_kraft) {
                let told = ask::quorum(node.harness_address()).map_err(|error| format!("{}: {error}", node.name()))?;
                if told.leader_epoch != quorum.leader_epoch {
                    return Err(format!("{} reports epoch {}", node.name(), told.leader_epoch));
                }
            }
            Ok(())
        });
    }

    /// Waits for the quorum after its controllers were started together.
    ///
    /// Before Kafka 3.7.1, such a start can meet two defects. The logs show which one, and kraft-check has the workaround.
    pub(super) fn await_quorum_begun(&mut self) {
        self.await_quorum();
        let defect = if !self.stuck_drivers().is_empty() {
            "KAFKA-16563"
        } else if self.unready().is_some() {
            "KAFKA-15369"
        } else {
            return;
        };
        let page = String::from_utf8(kraft_check(&["explain", "driver-stalled"]).stdout).expect("text");
        let words = page.split_whitespace().collect::<Vec<_>>().join(" ");
        let (_, rest) = words.split_once(defect).expect("the defect");
        let entry = rest.split("KAFKA-").next().unwrap_or_default();
        assert!(
            entry.contains("Stop all controllers, and start them together"),
            "{entry}"
        );
        tally::repair(defect);
        self.stop_controllers();
        self.start_controllers();
    }

    /// The last log line of the leader's migration driver, if it will never find every controller ready.
    ///
    /// In 3.5 and 3.6 the leader learns that a controller is ready only when it connects to that controller. After an
    /// election it doesn't connect to controllers that already fetch from it. A controller that restarts three seconds
    /// after the others is then never found ready (observed on 3.5.2). 3.4 doesn't wait for controllers, and since 3.7
    /// every controller registers.
    fn unready(&mut self) -> Option<String> {
        let may_miss = |node: &Node| {
            let is_flagged = matches!(node.role, Role::Controller(ControllerMode::Flagged));
            is_flagged && self.lab.is_running(node.id) && matches!(self.lab.software(node.id).minor(), "3.5" | "3.6")
        };
        if !self.controller_ids().all(|id| may_miss(&self.nodes[&id])) {
            return None;
        }
        let found = self.attempt(READY_IN, "controllers that are found ready", |cluster| {
            let leader = cluster.find_leader()?.leader_id.0;
            let step = cluster.last_driver_transition(leader);
            let waits = ["UNINITIALIZED", "INACTIVE", "WAIT_FOR_CONTROLLER_QUORUM"];
            let goes_on = !step.is_empty() && !waits.iter().any(|state| step.contains(&format!(" to {state} state")));
            goes_on
                .then_some(())
                .ok_or_else(|| cluster.last_driver_log_line(leader))
        });
        // Ignore other reasons to wait, because a test can cause them on purpose.
        found
            .err()
            .filter(|said| said.contains("Still waiting for all controller nodes"))
    }

    /// Controllers whose migration driver is stuck until a restart.
    ///
    /// Controllers that start together may all try to create `/migration`, and only one succeeds. Up to 3.7.0 the
    /// drivers of the others stop polling (KAFKA-16563). While one of them leads, no migration starts.
    fn stuck_drivers(&self) -> Vec<i32> {
        let running = self.running_controllers().map(|node| node.id);
        // The second one is the message of Kafka 3.4.
        let errors = [
            "ZooKeeper error during event PollEvent",
            "Had an exception in PollEvent",
        ];
        running
            .filter(|id| {
                errors
                    .iter()
                    .any(|error| self.last_driver_log_line(*id).contains(error))
            })
            .collect()
    }

    pub(crate) fn last_driver_log_line(&self, id: i32) -> String {
        self.last_line(id, |line| {
            line.contains("[KRaftMigrationDriver id=") || line.ends_with(".KRaftMigrationDriver)")
        })
    }

    fn last_driver_transition(&self, id: i32) -> String {
        self.last_line(id, |line| {
            line.contains("KRaftMigrationDriver") && line.contains(" transitioning from ")
        })
    }

    fn last_line(&self, id: i32, is_it: impl Fn(&str) -> bool) -> String {
        let log = self.lab.log_text(id);
        log.lines().rfind(|line| is_it(line)).unwrap_or_default().to_owned()
    }

    /// Makes all controllers create `/migration` at the same time, and returns those that failed.
    pub(crate) fn race_for_migration(&mut self) -> Vec<i32> {
        let tries = |cluster: &Self, id| {
            cluster
                .lab
                .log_text(id)
                .matches("KRaft Migration] Waiting until connected")
                .count()
        };
        let before: Vec<_> = self.controller_ids().map(|id| tries(self, id)).collect();
        assert!(
            self.zookeeper().delete("/migration").expect("ZooKeeper answers"),
            "no /migration"
        );
        // Suspend ZooKeeper until all controllers wait for it, so that they continue at the same time.
        self.hold(ZOOKEEPER, true);
        for id in self.controller_ids() {
            self.launch(id);
        }
        self.wait_for("every controller waiting for ZooKeeper", |cluster| {
            let waiting = cluster
                .controller_ids()
                .zip(&before)
                .all(|(id, before)| tries(cluster, id) > *before);
            waiting
                .then_some(())
                .ok_or_else(|| "some controllers don't wait yet".to_owned())
        });
        self.hold(ZOOKEEPER, false);
        self.await_quorum();
        self.stuck_drivers()
    }

    pub(crate) fn quorum_state(&mut self) -> (i32, i32, Vec<i32>, Vec<i32>) {
        let quorum = self.wait_for("a leader of the quorum", Self::find_leader);
        let ids = |replicas: &[ReplicaState]| {
            let mut ids: Vec<i32> = replicas.iter().map(|replica| replica.replica_id.0).collect();
            ids.sort_unstable();
            ids
        };
        (
            quorum.leader_id.0,
            quorum.leader_epoch,
            ids(&quorum.current_voters),
            ids(&quorum.observers),
        )
    }

    pub(crate) fn epoch(&self) -> Option<i32> {
        self.find_leader().ok().map(|quorum| quorum.leader_epoch)
    }

    pub(crate) fn errors(&self) -> Vec<usize> {
        let is_error = |line: &&str| line.contains("] ERROR ") || line.contains("] FATAL ");
        self.running_controllers()
            .map(|node| self.lab.log_text(node.id).lines().filter(is_error).count())
            .collect()
    }

    fn find_leader(&self) -> Result<ask::Quorum, String> {
        let mut refusals = Vec::new();
        for node in self.running_controllers() {
            match ask::quorum(node.harness_address()) {
                Ok(quorum) => return Ok(quorum),
                Err(error) => refusals.push(format!("{}: {error}", node.name())),
            }
        }
        Err(refusals.join(", "))
    }

    fn running_controllers(&self) -> impl Iterator<Item = &Node> {
        self.running().filter(|node| node.is_controller())
    }

    /// Whether the exporter of this controller reports `ZkMigrationState`.
    fn tells_migration_state(&self, node: &Node) -> bool {
        self.lab.software(node.id).tells_migration_state() && node.flavour != Flavour::WithoutState
    }
}

/// The leader remembers fetches from before a restart, which don't count.
fn keeps_up(node: &Node, jvm: &Jvm, quorum: &ask::Quorum) -> Result<(), String> {
    let replicas = quorum.current_voters.iter().chain(&quorum.observers);
    // A replaced disk is still listed for five minutes.
    let own = replicas.filter(|replica| replica.replica_id.0 == node.id);
    let replica = own
        .max_by_key(|replica| replica.last_fetch_timestamp)
        .ok_or("neither voter nor observer")?;
    let started = jvm.started().duration_since(UNIX_EPOCH);
    let started = started.expect("a clock after 1970").as_millis();
    let fetched = u128::try_from(replica.last_fetch_timestamp).unwrap_or(0);
    if node.id != quorum.leader_id.0 && fetched < started {
        return Err("has not fetched since its start".to_owned());
    }
    if replica.log_end_offset < quorum.high_watermark - CLOSE {
        return Err(format!("at {} of {}", replica.log_end_offset, quorum.high_watermark));
    }
    Ok(())
}

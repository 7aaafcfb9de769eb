//! Waits until ZooKeeper and the brokers have settled, according to the brokers' metadata.

use std::collections::BTreeSet;
use std::time::Duration;

use kafka_protocol::messages::MetadataResponse;
use kafka_protocol::messages::metadata_response::MetadataResponsePartition;

use super::Cluster;
use crate::harness::node::{Node, ZOOKEEPER};
use crate::harness::operator::Action;
use crate::harness::zookeeper::ZooKeeper;
use crate::harness::{ask, tally};

/// A replica is back in sync about a second after its broker is listed. A takeover is faster.
const PATIENCE_WITH_LEADERS: Duration = Duration::from_secs(15);

impl Cluster {
    pub(super) fn await_zookeeper(&mut self) {
        // ZooKeeper never responds to a connection that arrives too early during startup, so use a short timeout.
        let zookeeper = ZooKeeper {
            limit: Duration::from_millis(300),
            ..self.zookeeper()
        };
        self.wait_for("ZooKeeper", |_cluster| {
            let roots = zookeeper.children("/");
            roots.map(drop).map_err(|error| error.to_string())
        });
    }

    /// Waits until the brokers agree on one broker as the controller.
    ///
    /// Under a KRaft controller they name a random broker instead, so one round of agreement proves little.
    pub(super) fn await_zookeeper_controller(&mut self) {
        self.wait_for("a broker as the controller", |cluster| {
            let mut named = BTreeSet::new();
            for _round in 0..5 {
                for node in cluster.running_brokers() {
                    let metadata = ask::metadata(node.harness_address());
                    let metadata = metadata.map_err(|error| format!("{}: {error}", node.name()))?;
                    named.insert(metadata.controller_id.0);
                }
            }
            let znode = cluster.zookeeper().get("/controller");
            let znode = znode.map_err(|error| error.to_string())?;
            let elected = |id| {
                znode
                    .as_ref()
                    .is_some_and(|json| json.contains(&format!("\"brokerid\":{id},")))
            };
            if named.len() != 1 || !named.iter().all(elected) {
                return Err(format!("brokers name {named:?}, ZooKeeper {znode:?}"));
            }
            Ok(())
        });
    }

    /// ZooKeeper rejects a restarted broker until the old registration has expired.
    pub(crate) fn await_deregistration(&mut self, id: i32) {
        if !self.lab.is_running(ZOOKEEPER) {
            return;
        }
        if self
            .zookeeper()
            .children("/brokers/ids")
            .is_ok_and(|ids| ids.contains(&id.to_string()))
        {
            tally::excuse("wait for the former session of a broker");
        }
        self.wait_for("the end of a broker's ZooKeeper session", |cluster| {
            let registered = cluster.zookeeper().children("/brokers/ids");
            let registered = registered.map_err(|error| error.to_string())?;
            if registered.contains(&id.to_string()) {
                return Err(format!("broker {id} is still registered"));
            }
            Ok(())
        });
    }

    /// Waits until the broker's session has expired and no running KRaft broker lists it.
    pub(crate) fn await_fenced(&mut self, id: i32) {
        self.wait_for("a fenced broker", |cluster| {
            cluster.check_every_broker(|metadata, _running| {
                let listed = ask::broker_ids(metadata);
                if listed.contains(&id) {
                    Err(format!("lists brokers {listed:?}"))
                } else {
                    Ok(())
                }
            })
        });
    }

    /// Waits until the node responds, even if the other nodes don't list it.
    pub(super) fn await_serving(&mut self, id: i32) {
        self.wait_for("an answer", |cluster| {
            let answer = ask::api_versions(cluster.endpoint(id));
            answer.map(drop).map_err(|error| format!("node {id}: {error}"))
        });
    }

    /// Waits until the broker in a combined controller responds.
    ///
    /// The broker can't register before the metadata migration. It retries every two seconds, and the process exits
    /// after a minute.
    pub(crate) fn await_combined(&mut self, id: i32) {
        self.wait_for("an answer of the broker in a controller", |cluster| {
            let answer = ask::api_versions(cluster.second_endpoint(id));
            answer.map(drop).map_err(|error| format!("node {id}: {error}"))
        });
    }

    /// Waits until all running brokers list each other and their replicas are in sync.
    pub(super) fn await_brokers(&mut self) {
        self.wait_for("all running brokers in sync", Self::brokers_in_sync);
    }

    /// Waits until every running broker knows the topics, given with their numbers of partitions.
    pub(crate) fn await_topics(&mut self, topics: &[(&str, i32)]) {
        self.wait_for("the topics on every broker", |cluster| {
            cluster.check_every_broker(|metadata, _running| {
                for &(name, partitions) in topics {
                    let topic = metadata
                        .topics
                        .iter()
                        .find(|it| it.name.as_ref().is_some_and(|it| it.as_str() == name));
                    let known = topic.map_or(0, |topic| topic.partitions.len());
                    if i32::try_from(known) != Ok(partitions) {
                        return Err(format!("knows {known} of {partitions} partitions of {name}"));
                    }
                }
                Ok(())
            })
        });
    }

    /// Waits until every running broker has forgotten its topics.
    pub(crate) fn await_no_topics(&mut self) {
        self.wait_for("no topics on any broker", |cluster| {
            cluster.check_every_broker(|metadata, _running| match metadata.topics.len() {
                0 => Ok(()),
                known => Err(format!("knows {known} topics")),
            })
        });
    }

    /// If replicas stay out of sync, restarts each leader that kraft-check names. Returns whether there was one.
    pub(crate) fn free_stuck_leaders(&mut self) -> bool {
        self.restart_leaders(Self::named_stuck_leader)
    }

    /// After a rollback, a defect of Kafka can end the thread with which a leader adds followers (`kafka-notes.md`).
    pub(super) fn free_leaders_after_rollback(&mut self) {
        self.restart_leaders(|cluster| {
            let has_lost_thread = |id: &i32| {
                let log = cluster.lab.log_text(*id);
                let run = log.rsplit("starting (kafka.server.KafkaServer)").next();
                run.is_some_and(|it| it.contains("group=alter-partition-metrics"))
            };
            let leader = cluster.running_broker_ids().into_iter().find(has_lost_thread);
            leader.inspect(|_| tally::excuse("restart of a leader without its thread for AlterPartition"))
        });
    }

    fn restart_leaders(&mut self, find: impl Fn(&Self) -> Option<i32>) -> bool {
        let mut has_restarted = false;
        for _each_may_be_stuck in self.broker_ids() {
            self.wait_for("all running brokers listed", Self::brokers_listed);
            let in_sync = self.attempt(PATIENCE_WITH_LEADERS, "in sync", Self::brokers_in_sync);
            let Some(stuck) = in_sync.err().and_then(|_| find(self)) else {
                break;
            };
            self.stop(stuck);
            self.await_deregistration(stuck);
            self.launch(stuck);
            has_restarted = true;
        }
        has_restarted
    }

    /// Most of these clusters get no records, so the answer can only suspect the leader.
    fn named_stuck_leader(&self) -> Option<i32> {
        let addresses: Vec<String> = self
            .running_brokers()
            .map(|node| self.endpoint(node.id).to_string())
            .collect();
        let answer = self.lab.ask(&format!("health -b {}", addresses.join(",")));
        let actions = Action::all(&answer);
        if let Some(restart) = actions.iter().find(|it| it.id() == "restart-stuck-leader") {
            tally::repair("restart-stuck-leader");
            return restart.nodes().first().copied();
        }
        let suspicion = actions.iter().find_map(|it| it.caution("read-stuck-leader"))?;
        tally::repair("read-stuck-leader");
        suspicion.nodes().first().copied()
    }

    fn running_brokers(&self) -> impl Iterator<Item = &Node> {
        self.running().filter(|node| node.is_broker())
    }

    fn running_broker_ids(&self) -> BTreeSet<i32> {
        self.running_brokers().map(|node| node.id).collect()
    }

    fn brokers_listed(&self) -> Result<(), String> {
        self.check_every_broker(|metadata, running| {
            let listed = ask::broker_ids(metadata);
            if listed.is_superset(running) {
                Ok(())
            } else {
                Err(format!("lists only brokers {listed:?}"))
            }
        })
    }

    fn brokers_in_sync(&self) -> Result<(), String> {
        self.brokers_listed()?;
        self.check_every_broker(|metadata, running| {
            for partition in ask::partitions(metadata) {
                let leader = partition.leader_id.0;
                let replicas = &partition.replica_nodes;
                let isr = &partition.isr_nodes;
                // Only replicas in the ISR can lead a partition. If all of them are down, the partition has to wait.
                let could_lead = !ask::ids(isr).is_disjoint(running);
                if could_lead && (!running.contains(&leader) || out_of_sync(partition, running)) {
                    return Err(format!("leader {leader}, replicas {replicas:?}, in sync {isr:?}"));
                }
            }
            Ok(())
        })
    }

    fn check_every_broker(
        &self,
        expected: impl Fn(&MetadataResponse, &BTreeSet<i32>) -> Result<(), String>,
    ) -> Result<(), String> {
        let running = self.running_broker_ids();
        for node in self.running_brokers() {
            let metadata = ask::metadata(node.harness_address()).map_err(|error| error.to_string());
            metadata
                .and_then(|metadata| expected(&metadata, &running))
                .map_err(|missing| format!("{}: {missing}", node.name()))?;
        }
        Ok(())
    }
}

fn out_of_sync(partition: &MetadataResponsePartition, running: &BTreeSet<i32>) -> bool {
    let isr = ask::ids(&partition.isr_nodes);
    let replicas = ask::ids(&partition.replica_nodes);
    replicas.intersection(running).any(|id| !isr.contains(id))
}

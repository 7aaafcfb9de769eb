//! What goes wrong before a question, and how a person repairs what no advice can.

use std::io;

use bytes::Bytes;
use fastrand::Rng;

use super::answers::Answer;
use super::content::{self, Content};
use super::cuts::Cut;
use super::deployment::{Deployment, PATIENCE};
use super::layouts::USER;
use super::mistakes::Mistake;
use super::referees::Referees;
use crate::harness::ask;
use crate::harness::ask::admin::{self, Owner};
use crate::harness::network;
use crate::harness::polling::within;

const THROTTLE: &str = "follower.replication.throttled.rate";
/// A throttle only applies after the first fetch, which has up to 1 MB.
const MOVING_RECORDS: usize = 6;
const MOVING_RECORD_BYTES: usize = 700_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Disturbance {
    /// A new topic moves to another broker, and a throttle keeps the move from ending.
    Reassignment {
        topic: String,
        from: i32,
        to: i32,
    },
    /// kraft-check's user loses this permission on a topic, on all topics, or on the cluster.
    Denied {
        resource: i8,
        name: String,
        operation: i8,
    },
    /// A broker was stopped and unregistered, although it has replicas.
    Vanished(i32),
    Killed(i32),
    Frozen(i32),
    /// The node exits, because it can't write. The disk has room again at the next start.
    FullDisk(i32),
    LostDisk(i32),
    /// Of an ensemble, the majority.
    ZookeeperDown,
    ZookeeperFrozen,
    /// The question comes during the controlled shutdown of this broker.
    Stopping(i32),
    Cut(Cut),
    /// In the file of the next node that takes a step.
    WrongFile(Mistake),
}

/// Up to two, on different nodes.
pub(super) fn choose(random: &mut Rng, deployment: &Deployment, content: &Content) -> Vec<Disturbance> {
    let count = random.u8(..=2);
    choose_many(count, random, deployment, content)
}

pub(super) fn choose_many(count: u8, random: &mut Rng, deployment: &Deployment, content: &Content) -> Vec<Disturbance> {
    let mut chosen: Vec<Disturbance> = Vec::new();
    for _ in 0..count {
        let mut candidates = candidates(random, deployment, content);
        candidates.retain(|candidate| chosen.iter().all(|other| !candidate.conflicts_with(other)));
        chosen.extend(random.choice(candidates));
    }
    chosen.sort_by_key(Disturbance::rank);
    chosen
}

/// A disturbance that is listed twice is twice as likely.
fn candidates(random: &mut Rng, deployment: &Deployment, content: &Content) -> Vec<Disturbance> {
    let mut nodes = deployment.nodes();
    let mut brokers = deployment.brokers();
    let controllers = deployment.controllers();
    nodes.retain(|id| deployment.is_up(*id));
    random.shuffle(&mut nodes);
    random.shuffle(&mut brokers);
    let node = nodes[0];
    let broker = brokers[0];
    let mut candidates = vec![
        Disturbance::Killed(node),
        Disturbance::Killed(broker),
        Disturbance::Frozen(node),
        Disturbance::FullDisk(broker),
        Disturbance::Stopping(broker),
    ];
    // Without a majority of disks, the metadata is lost, and no advice can help.
    let replaceable = [node, broker]
        .into_iter()
        .filter(|id| !controllers.contains(id) || controllers.len() >= 3);
    candidates.extend(replaceable.map(Disturbance::LostDisk));
    if deployment
        .nodes()
        .into_iter()
        .any(|id| deployment.property(id, "zookeeper.connect").is_some())
    {
        candidates.extend([Disturbance::ZookeeperDown, Disturbance::ZookeeperFrozen]);
    } else {
        candidates.extend(
            brokers
                .iter()
                .find(|id| !controllers.contains(id))
                .map(|id| Disturbance::Vanished(*id)),
        );
    }
    if deployment.accepts_changes() {
        let topic = format!("moving-{}", random.u32(..));
        candidates.push(Disturbance::Reassignment {
            topic,
            from: broker,
            to: brokers[1],
        });
    }
    if deployment.accepts_changes() && deployment.layout.acls {
        let (resource, name) = [
            (ask::CLUSTER, "kafka-cluster"),
            (ask::TOPIC, "*"),
            (ask::TOPIC, &content.topics[0].0),
        ][random.usize(..3)];
        let denied = |operation| Disturbance::Denied {
            resource,
            name: name.to_owned(),
            operation,
        };
        candidates.extend([ask::DESCRIBE, ask::DESCRIBE_CONFIGS].map(denied));
    }
    if deployment.layout.is_rough {
        candidates.retain(|it| !matches!(it, Disturbance::LostDisk(id) if brokers.contains(id)));
        candidates.extend(controllers.iter().take(2).map(|id| Disturbance::Killed(*id)));
        candidates.extend((0..8).map(|_| Disturbance::Cut(Cut::choose(random, deployment))));
        candidates.extend((0..6).map(|_| Disturbance::WrongFile(Mistake::choose(random, deployment))));
    }
    candidates
}

impl Disturbance {
    pub(super) fn node(&self) -> Option<i32> {
        match *self {
            Self::Vanished(id)
            | Self::Killed(id)
            | Self::Frozen(id)
            | Self::FullDisk(id)
            | Self::LostDisk(id)
            | Self::Stopping(id) => Some(id),
            Self::Reassignment { .. }
            | Self::Denied { .. }
            | Self::ZookeeperDown
            | Self::ZookeeperFrozen
            | Self::Cut(_)
            | Self::WrongFile(_) => None,
        }
    }

    pub(super) fn involves_any(&self, nodes: &[i32]) -> bool {
        match self {
            Self::Cut(cut) => cut.ends().iter().any(|id| nodes.contains(id)),
            _ => self.node().is_some_and(|id| nodes.contains(&id)),
        }
    }

    pub(super) fn cuts_any(&self, nodes: &[i32]) -> bool {
        matches!(self, Self::Cut(_)) && self.involves_any(nodes)
    }

    /// Whether it keeps kraft-check from reading a node that works.
    pub(super) fn blinds(&self) -> bool {
        matches!(self, Self::Denied { .. }) || self.cuts_any(&[network::ASKER])
    }

    /// Whether the cluster is in a new, lasting state after [`Disturbance::apply`].
    pub(super) fn settles(&self) -> bool {
        !matches!(self, Self::Stopping(_) | Self::WrongFile(_))
    }

    pub(super) fn is_wrong_file(&self) -> bool {
        matches!(self, Self::WrongFile(_))
    }

    pub(super) fn breaks_connection(&self) -> bool {
        matches!(self, Self::Cut(_) | Self::WrongFile(_))
    }

    /// Changes need a working cluster, so they come first. A disk is lost last, when it can have the only new records.
    fn rank(&self) -> u8 {
        match self {
            Self::Reassignment { .. } => 0,
            Self::Denied { .. } => 1,
            Self::Vanished(_) => 2,
            Self::Killed(_) | Self::Frozen(_) | Self::FullDisk(_) => 3,
            Self::ZookeeperDown | Self::ZookeeperFrozen => 4,
            Self::LostDisk(_) => 5,
            Self::Cut(_) => 6,
            Self::WrongFile(_) => 7,
            Self::Stopping(_) => 8,
        }
    }

    fn conflicts_with(&self, other: &Self) -> bool {
        let may_repeat = matches!(self, Self::Killed(_) | Self::Frozen(_) | Self::FullDisk(_));
        self.node().is_some() && self.node() == other.node() || self.rank() == other.rank() && !may_repeat
    }

    /// Returns when Kafka has noticed the disturbance, if it can.
    pub(super) fn apply(&self, deployment: &mut Deployment, referees: &mut Referees) {
        let servers = deployment.zookeeper_servers();
        let majority = servers.iter().copied().take(servers.len() / 2 + 1);
        match *self {
            Self::Reassignment { ref topic, from, to } => begin_reassignment(deployment, topic, from, to),
            Self::Denied {
                resource,
                ref name,
                operation,
            } => {
                deployment.administer(|broker| admin::deny(broker, &format!("User:{USER}"), resource, name, operation));
            }
            Self::Vanished(id) => {
                deployment.stop(&[id]);
                deployment.administer(|broker| admin::unregister(broker, id));
                deployment.vanished.insert(id);
            }
            Self::Killed(id) => deployment.lab.kill(id),
            Self::Frozen(id) => freeze(deployment, id),
            Self::FullDisk(id) => fill_disk(deployment, referees, id),
            Self::LostDisk(id) => {
                deployment.lab.lose_disk(id);
                deployment.lost_disks.insert(id);
                referees.forget_records_without_copy(deployment);
            }
            Self::ZookeeperDown => majority.for_each(|id| deployment.lab.kill(id)),
            Self::ZookeeperFrozen => majority.for_each(|id| freeze(deployment, id)),
            Self::Cut(cut) => cut.apply(deployment, referees),
            Self::WrongFile(_) => deployment.wrong_line = None,
            Self::Stopping(id) => return begin_shutdown(deployment, referees.content(), id),
        }
        if let Some(id) = self.node() {
            deployment.await_absence(id);
        }
    }

    /// Whether [`Disturbance::repair`] has anything to do. Nodes that are down are left to the advice.
    pub(super) fn needs_person(&self, deployment: &Deployment) -> bool {
        match self {
            Self::Reassignment { .. } | Self::Denied { .. } | Self::Vanished(_) | Self::Cut(_) => true,
            Self::WrongFile(_) => deployment.wrong_line.is_some(),
            Self::Frozen(id) => deployment.frozen.contains(id),
            Self::ZookeeperDown | Self::ZookeeperFrozen => {
                !deployment.zookeeper_servers().iter().all(|id| deployment.is_up(*id))
            }
            Self::Killed(_) | Self::FullDisk(_) | Self::LostDisk(_) | Self::Stopping(_) => false,
        }
    }

    /// Whether it can be the reason for this closed gate. A node that is back is no reason.
    pub(super) fn explains(&self, closed: &Answer, deployment: &Deployment) -> bool {
        match self {
            Self::Killed(id) | Self::FullDisk(id) | Self::LostDisk(id) | Self::Stopping(id) => !deployment.is_up(*id),
            Self::Reassignment { topic, .. } => closed.mentions(topic) || closed.mentions("reassign"),
            _ => self.needs_person(deployment),
        }
    }

    /// What a person does when an answer asks for one.
    pub(super) fn repair(&self, deployment: &mut Deployment) {
        match *self {
            Self::Reassignment { .. } => content::configure(deployment, &Owner::AllBrokers, THROTTLE, None),
            Self::Denied { .. } => deployment.administer(admin::delete_denials),
            Self::Vanished(id) => {
                deployment.vanished.remove(&id);
                revive(deployment, id);
            }
            Self::Frozen(id) => revive(deployment, id),
            Self::Cut(_) => network::heal(),
            Self::WrongFile(_) => {
                if let Some(line) = deployment.wrong_line.take().filter(|line| line.exists(deployment)) {
                    line.correct(deployment);
                    deployment.stop(&[line.node]);
                    deployment.lab.start(line.node);
                }
            }
            Self::ZookeeperDown | Self::ZookeeperFrozen => {
                deployment
                    .zookeeper_servers()
                    .into_iter()
                    .for_each(|id| revive(deployment, id));
            }
            Self::Killed(_) | Self::FullDisk(_) | Self::LostDisk(_) | Self::Stopping(_) => {}
        }
    }

    /// Whether the repair is a request that a controller must accept.
    pub(super) fn is_setting(&self) -> bool {
        matches!(self, Self::Reassignment { .. } | Self::Denied { .. })
    }
}

fn freeze(deployment: &mut Deployment, id: i32) {
    deployment.lab.jvm(id).hold(true);
    deployment.frozen.insert(id);
}

fn revive(deployment: &mut Deployment, id: i32) {
    if deployment.frozen.remove(&id) {
        deployment.lab.jvm(id).hold(false);
    } else if !deployment.lab.is_running(id) {
        deployment.lab.start(id);
    }
}

fn fill_disk(deployment: &mut Deployment, referees: &mut Referees, id: i32) {
    deployment.lab.jvm(id).forbid_writes();
    // A broker without replicas might never write. It is killed instead.
    _ = within(PATIENCE / 4, || {
        referees.write(deployment);
        deployment.lab.reap();
        if deployment.lab.is_running(id) { Err(()) } else { Ok(()) }
    });
    deployment.lab.kill(id);
}

/// No answer can know about a signal before the broker has reacted to it, so this waits for its first effect.
fn begin_shutdown(deployment: &mut Deployment, content: &Content, id: i32) {
    deployment.lab.jvm(id).terminate();
    let other = deployment.live_brokers().into_iter().find(|(other, _)| *other != id);
    let has_left_isr = || {
        let metadata = ask::metadata_of(other?.1, content.topics.iter().map(|(name, ..)| name.as_str())).ok()?;
        let mut own = ask::partitions(&metadata).filter(|it| ask::ids(&it.replica_nodes).contains(&id));
        own.any(|it| !ask::ids(&it.isr_nodes).contains(&id)).then_some(())
    };
    let result = within(PATIENCE / 6, || {
        deployment.lab.reap();
        if deployment.lab.is_running(id) {
            has_left_isr().ok_or(())
        } else {
            Ok(())
        }
    });
    if result.is_err() {
        deployment.lab.kill(id);
    }
}

fn begin_reassignment(deployment: &Deployment, topic: &str, from: i32, to: i32) {
    content::create_topics(deployment, &[(topic.to_owned(), vec![vec![from]], Some(1))]);
    content::configure(
        deployment,
        &Owner::Topic(topic.to_owned()),
        "follower.replication.throttled.replicas",
        Some("*"),
    );
    content::configure(deployment, &Owner::AllBrokers, THROTTLE, Some("10"));
    for _ in 0..MOVING_RECORDS {
        deployment.administer(|_| {
            match ask::produce_value(
                deployment.lab.broker(from),
                topic,
                0,
                Bytes::from(vec![0; MOVING_RECORD_BYTES]),
            )? {
                0 => Ok(()),
                error => Err(io::Error::other(format!("Produce error {error}"))),
            }
        });
    }
    deployment.administer(|broker| admin::reassign(broker, topic, &[from, to]));
}

//! What kraft-check is asked, and what the operator intends to do after a yes.

use std::net::SocketAddr;

use fastrand::Rng;

use super::content::Content;
use super::deployment::{Deployment, join};
use super::disturbances::Disturbance;
use super::layouts::{KAFKA_4, Origin};

/// A cluster has a small block of ports.
const NEW_CONTROLLERS_MAX: i32 = 3;
const FIRST_NEW_ID: i32 = 20;
const WAIT: &str = "--timeout=10s";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Intent {
    /// The nodes restart even if the gate is closed, which shows what the gate has protected.
    Restart(Vec<i32>),
    /// The next step of a migration, a rollback or an upgrade.
    Advance,
    Remove(i32),
    /// The controller is new, or gets a new disk. With an address, it is on a new host.
    Join(i32, Option<SocketAddr>),
}

#[derive(Clone, Debug)]
pub(super) struct Question {
    pub(super) words: String,
    pub(super) intent: Intent,
    pub(super) monitors: Vec<Monitor>,
    /// Follows the answer and its step, while the disturbances are still there.
    pub(super) emergency: Option<Emergency>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Emergency {
    RollBack,
    /// The brokers first get their old files back.
    Revert,
}

/// Asks at the same time as the operator. Exit code 0 claims that the whole cluster is healthy.
#[derive(Clone, Debug)]
pub(super) struct Monitor {
    pub(super) words: String,
    /// The broker on whose host the monitor runs.
    pub(super) host: Option<i32>,
}

impl Question {
    pub(super) fn new(words: impl Into<String>, intent: Intent) -> Self {
        Self {
            words: words.into(),
            intent,
            monitors: Vec::new(),
            emergency: None,
        }
    }

    pub(super) fn choose(
        random: &mut Rng,
        deployment: &mut Deployment,
        content: &Content,
        trouble: &[Disturbance],
    ) -> Self {
        let is_migrating = deployment
            .nodes()
            .into_iter()
            .any(|id| deployment.has_migration_flag(id));
        let question = match random.u8(..12) {
            3..6 if deployment.layout.is_rough => Some(Self::give_up(random, deployment, trouble)),
            6.. if deployment.layout.is_rough => Some(Self::migrate(deployment)),
            // Only a step of the migration changes a file.
            _ if trouble.iter().any(Disturbance::is_wrong_file) => Some(Self::migrate(deployment)),
            0..6 => None,
            6..10 if is_migrating => Some(Self::continue_migration(deployment)),
            6..8 if deployment.layout.release() != KAFKA_4 => Some(Self::continue_migration(deployment)),
            6..10 => remove(random, deployment, content),
            _ => join_quorum(random, deployment),
        };
        let question = question.unwrap_or_else(|| restart(random, deployment, trouble));
        // Several monitors reveal a request that makes a thread of a broker wait for ZooKeeper.
        let has_outage =
            trouble.contains(&Disturbance::ZookeeperDown) || trouble.contains(&Disturbance::ZookeeperFrozen);
        let monitors = if has_outage { 8 } else { 1 };
        Self {
            monitors: (0..monitors).map(|_| monitor(random, deployment)).collect(),
            ..question
        }
    }

    fn give_up(random: &mut Rng, deployment: &mut Deployment, trouble: &[Disturbance]) -> Self {
        let question = Self::migrate(deployment);
        let can_revert = trouble.is_empty() && question.words.starts_with("gate brokers-");
        Self {
            emergency: Some(if can_revert && random.u8(..4) > 0 {
                Emergency::Revert
            } else {
                Emergency::RollBack
            }),
            ..question
        }
    }

    pub(super) fn continue_migration(deployment: &mut Deployment) -> Self {
        if deployment.layout.rollback_steps.is_some() && !deployment.controllers().is_empty() {
            deployment.is_rolling_back = true;
            return Self::new("gate rollback", Intent::Advance);
        }
        Self::migrate(deployment)
    }

    /// The gate for the next step towards the newest release, according to the files of the nodes.
    pub(super) fn migrate(deployment: &mut Deployment) -> Self {
        let brokers = deployment.brokers();
        let controllers = deployment.controllers();
        let gate = if controllers.is_empty() {
            for id in deployment.layout.controllers.clone() {
                deployment
                    .planned_controllers
                    .entry(id)
                    .or_insert_with(|| deployment.lab.ports.take_local());
            }
            "quorum-provisioned"
        } else if brokers.iter().any(|id| deployment.is_before_migration(*id)) {
            "brokers-in-migration"
        } else if brokers.iter().any(|id| deployment.is_on_zookeeper(*id)) {
            "brokers-migrated"
        } else if controllers.iter().any(|id| deployment.has_migration_flag(*id)) {
            "finalized"
        } else if deployment
            .nodes()
            .into_iter()
            .any(|id| !deployment.lab.software(id).is_four())
        {
            &format!("upgrade {KAFKA_4}")
        } else {
            "finalize-upgrade"
        };
        Self::new(format!("gate {gate}"), Intent::Advance)
    }
}

fn monitor(random: &mut Rng, deployment: &Deployment) -> Monitor {
    let id = random.choice(deployment.brokers()).expect("a broker");
    let (words, host) = match random.u8(..4) {
        0 => ("health".to_owned(), None),
        1 => ("status".to_owned(), None),
        2 => (format!("wait health {WAIT}"), None),
        _ => (format!("wait health broker/{id} --health {WAIT}"), Some(id)),
    };
    Monitor { words, host }
}

/// A node without its disk or its host can't restart.
fn restart(random: &mut Rng, deployment: &Deployment, trouble: &[Disturbance]) -> Question {
    let is_gone =
        |id: i32| trouble.contains(&Disturbance::LostDisk(id)) || trouble.contains(&Disturbance::Vanished(id));
    let mut nodes = deployment.nodes();
    nodes.retain(|id| !is_gone(*id) && (deployment.is_up(*id) || !deployment.has_left_controllers()));
    random.shuffle(&mut nodes);
    let rack = deployment.layout.rack(nodes[0]).filter(|_| random.u8(..3) == 0);
    let members = rack.map(|rack| {
        let is_member = |id: &i32| deployment.property(*id, "broker.rack").is_some_and(|own| own == rack);
        deployment.brokers().into_iter().filter(is_member).collect::<Vec<i32>>()
    });
    let (names, nodes) = match rack.zip(members) {
        Some((rack, members)) if !members.is_empty() && !members.iter().any(|id| is_gone(*id)) => {
            (format!("rack/{rack}"), members)
        }
        _ => {
            nodes.truncate(if random.u8(..3) == 0 { 2 } else { 1 });
            (join(nodes.iter().map(|id| spell(random, deployment, *id))), nodes)
        }
    };
    let words = match random.u8(..6) {
        0 => format!("wait gate restart {names} {WAIT}"),
        1 => format!("gate restart {names} --without-interruption"),
        _ => format!("gate restart {names}"),
    };
    Question::new(words, Intent::Restart(nodes))
}

/// Leaves enough brokers for the replicas, and for two disturbances.
fn remove(random: &mut Rng, deployment: &Deployment, content: &Content) -> Option<Question> {
    let brokers = deployment.brokers();
    let controllers = deployment.controllers();
    let has_spare_broker = brokers.len() > content.most_replicas() && content.filler_topics == 0;
    let may_leave = |id: &i32| {
        if brokers.contains(id) {
            has_spare_broker
        } else {
            is_dynamic(deployment)
        }
    };
    let id = random.choice(deployment.nodes().into_iter().filter(may_leave).collect::<Vec<_>>())?;
    let is_controller = !brokers.contains(&id) || controllers.contains(&id) && random.bool();
    let gate = if is_controller {
        "remove-controller"
    } else {
        "remove-broker"
    };
    Some(Question::new(format!("gate {gate} {id}"), Intent::Remove(id)))
}

fn join_quorum(random: &mut Rng, deployment: &mut Deployment) -> Option<Question> {
    let controllers = deployment.controllers();
    let has_address = is_dynamic(deployment) && deployment.new_addresses < NEW_CONTROLLERS_MAX && random.bool();
    let address = has_address.then(|| deployment.lab.ports.take_local());
    deployment.new_addresses += i32::from(has_address);
    let (gate, id) = if has_address && controllers.len() < 5 && random.bool() {
        ("add-controller", FIRST_NEW_ID + deployment.new_addresses)
    } else if controllers.len() >= 3 && !deployment.is_rolling_back {
        ("replace-controller", random.choice(controllers)?)
    } else {
        return None;
    };
    let host = address.map_or_default(|address| format!("@{address}"));
    Some(Question::new(
        format!("gate {gate} {id}{host}"),
        Intent::Join(id, address),
    ))
}

fn is_dynamic(deployment: &Deployment) -> bool {
    matches!(deployment.layout.origin, Origin::Kraft { is_dynamic: true, .. })
}

/// Any name of the node.
fn spell(random: &mut Rng, deployment: &Deployment, id: i32) -> String {
    let (broker, controller) = deployment.lab.listeners(id);
    let roles = [broker.map(|_| "broker/"), controller.map(|_| "controller/")];
    let role = random
        .choice(roles.into_iter().flatten().collect::<Vec<_>>())
        .expect("a role");
    format!("{}{id}", if random.u8(..4) == 0 { "" } else { role })
}

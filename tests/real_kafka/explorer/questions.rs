//! What kraft-check is asked, and what the operator intends to do after a yes.

use std::net::SocketAddr;

use fastrand::Rng;

use super::content::Content;
use super::disturbances::Disturbance;
use super::layouts::{KAFKA_4, Origin};
use super::site::{Site, join};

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

    pub(super) fn choose(random: &mut Rng, site: &mut Site, content: &Content, trouble: &[Disturbance]) -> Self {
        let is_migrating = site.nodes().into_iter().any(|id| site.has_migration_flag(id));
        let question = match random.u8(..12) {
            3..6 if site.layout.is_rough => Some(Self::give_up(random, site, trouble)),
            6.. if site.layout.is_rough => Some(Self::migrate(site)),
            // Only a step of the migration changes a file.
            _ if trouble.iter().any(Disturbance::is_wrong_file) => Some(Self::migrate(site)),
            0..6 => None,
            6..10 if is_migrating => Some(Self::continue_migration(site)),
            6..8 if site.layout.release() != KAFKA_4 => Some(Self::continue_migration(site)),
            6..10 => remove(random, site, content),
            _ => join_quorum(random, site),
        };
        let question = question.unwrap_or_else(|| restart(random, site, trouble));
        // Several monitors reveal a request that makes a thread of a broker wait for ZooKeeper.
        let has_outage =
            trouble.contains(&Disturbance::ZookeeperDown) || trouble.contains(&Disturbance::ZookeeperFrozen);
        let monitors = if has_outage { 8 } else { 1 };
        Self {
            monitors: (0..monitors).map(|_| monitor(random, site)).collect(),
            ..question
        }
    }

    fn give_up(random: &mut Rng, site: &mut Site, trouble: &[Disturbance]) -> Self {
        let question = Self::migrate(site);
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

    pub(super) fn continue_migration(site: &mut Site) -> Self {
        if site.layout.rollback_steps.is_some() && !site.controllers().is_empty() {
            site.is_rolling_back = true;
            return Self::new("gate rollback", Intent::Advance);
        }
        Self::migrate(site)
    }

    /// The gate for the next step towards the newest release, according to the files of the nodes.
    pub(super) fn migrate(site: &mut Site) -> Self {
        let brokers = site.brokers();
        let controllers = site.controllers();
        let gate = if controllers.is_empty() {
            for id in site.layout.controllers.clone() {
                site.planned_controllers
                    .entry(id)
                    .or_insert_with(|| site.lab.ports.take_local());
            }
            "quorum-provisioned"
        } else if brokers.iter().any(|id| site.is_before_migration(*id)) {
            "brokers-in-migration"
        } else if brokers.iter().any(|id| site.is_on_zookeeper(*id)) {
            "brokers-migrated"
        } else if controllers.iter().any(|id| site.has_migration_flag(*id)) {
            "finalized"
        } else if site.nodes().into_iter().any(|id| !site.lab.software(id).is_four()) {
            &format!("upgrade --to {KAFKA_4}")
        } else {
            "finalize-upgrade"
        };
        Self::new(format!("gate {gate}"), Intent::Advance)
    }
}

fn monitor(random: &mut Rng, site: &Site) -> Monitor {
    let id = random.choice(site.brokers()).expect("a broker");
    let (words, host) = match random.u8(..4) {
        0 => ("health".to_owned(), None),
        1 => ("status".to_owned(), None),
        2 => (format!("wait health {WAIT}"), None),
        _ => (format!("wait health --only broker/{id} --health {WAIT}"), Some(id)),
    };
    Monitor { words, host }
}

/// A node without its disk or its host can't restart.
fn restart(random: &mut Rng, site: &Site, trouble: &[Disturbance]) -> Question {
    let is_gone =
        |id: i32| trouble.contains(&Disturbance::LostDisk(id)) || trouble.contains(&Disturbance::Vanished(id));
    let mut nodes = site.nodes();
    nodes.retain(|id| !is_gone(*id) && (site.is_up(*id) || !site.has_left_controllers()));
    random.shuffle(&mut nodes);
    let rack = site.layout.rack(nodes[0]).filter(|_| random.u8(..3) == 0);
    let members = rack.map(|rack| {
        let is_member = |id: &i32| site.property(*id, "broker.rack").is_some_and(|own| own == rack);
        site.brokers().into_iter().filter(is_member).collect::<Vec<i32>>()
    });
    let (names, nodes) = match rack.zip(members) {
        Some((rack, members)) if !members.is_empty() && !members.iter().any(|id| is_gone(*id)) => {
            (format!("rack/{rack}"), members)
        }
        _ => {
            nodes.truncate(if random.u8(..3) == 0 { 2 } else { 1 });
            (join(nodes.iter().map(|id| spell(random, site, *id))), nodes)
        }
    };
    let words = match random.u8(..6) {
        0 => format!("wait gate:restart --only {names} {WAIT}"),
        1 => format!("gate restart --only {names} --without-interruption"),
        _ => format!("gate restart --only {names}"),
    };
    Question::new(words, Intent::Restart(nodes))
}

/// Leaves enough brokers for the replicas, and for two disturbances.
fn remove(random: &mut Rng, site: &Site, content: &Content) -> Option<Question> {
    let brokers = site.brokers();
    let controllers = site.controllers();
    let has_spare_broker = brokers.len() > content.most_replicas() && content.filler_topics == 0;
    let may_leave = |id: &i32| {
        if brokers.contains(id) {
            has_spare_broker
        } else {
            is_dynamic(site)
        }
    };
    let id = random.choice(site.nodes().into_iter().filter(may_leave).collect::<Vec<_>>())?;
    let is_controller = !brokers.contains(&id) || controllers.contains(&id) && random.bool();
    let gate = if is_controller {
        "remove-controller"
    } else {
        "remove-broker"
    };
    Some(Question::new(format!("gate {gate} {id}"), Intent::Remove(id)))
}

fn join_quorum(random: &mut Rng, site: &mut Site) -> Option<Question> {
    let controllers = site.controllers();
    let has_address = is_dynamic(site) && site.new_addresses < NEW_CONTROLLERS_MAX && random.bool();
    let address = has_address.then(|| site.lab.ports.take_local());
    site.new_addresses += i32::from(has_address);
    let (gate, id) = if has_address && controllers.len() < 5 && random.bool() {
        ("add-controller", FIRST_NEW_ID + site.new_addresses)
    } else if controllers.len() >= 3 && !site.is_rolling_back {
        ("replace-controller", random.choice(controllers)?)
    } else {
        return None;
    };
    let host = address.map(|address| format!("@{address}")).unwrap_or_default();
    Some(Question::new(
        format!("gate {gate} {id}{host}"),
        Intent::Join(id, address),
    ))
}

fn is_dynamic(site: &Site) -> bool {
    matches!(site.layout.origin, Origin::Kraft { is_dynamic: true, .. })
}

/// Any name of the node.
fn spell(random: &mut Rng, site: &Site, id: i32) -> String {
    let (broker, controller) = site.lab.listeners(id);
    let roles = [broker.map(|_| "broker/"), controller.map(|_| "controller/")];
    let role = random
        .choice(roles.into_iter().flatten().collect::<Vec<_>>())
        .expect("a role");
    format!("{}{id}", if random.u8(..4) == 0 { "" } else { role })
}

//! The actual state of a simulated cluster, used to verify verdicts. It must not depend on checks, signals or
//! responses.

use kraft_check::probe::snapshot::NodeId;
use kraft_check::simulator::{Cluster, Controller, MetadataCache, MetadataSource, MigrationState, Mode};

/// A voter that last fetched longer ago than this doesn't keep up.
const KEEPS_UP_MS: u64 = 10_000;

/// The conditions of a stage by name. Without `--expect-brokers`, only running brokers count.
pub(crate) fn conditions(stage: &str, cluster: &Cluster, declared: bool) -> Vec<(String, bool)> {
    let mut all = vec![("a leader with a majority".to_owned(), leaders(cluster).next().is_some())];
    let each_broker = |all: &mut Vec<(String, bool)>, what: &str, is: &dyn Fn(NodeId) -> bool| {
        let expected = cluster
            .brokers
            .iter()
            .filter(|(id, _)| declared || cluster.is_listening(**id));
        all.extend(expected.map(|(id, _)| (format!("broker {id} {what}"), is(*id))));
    };
    let each_controller = |all: &mut Vec<(String, bool)>, what: &str, is: &dyn Fn(NodeId) -> bool| {
        all.extend(
            cluster
                .quorum
                .controllers
                .keys()
                .map(|id| (format!("controller {id} {what}"), is(*id))),
        );
    };
    let mode = |id: NodeId| cluster.brokers[&id].mode;
    let flag = |id: NodeId| cluster.quorum.controllers[&id].flag;
    match stage {
        "quorum-provisioned" => {
            each_controller(&mut all, "runs", &|id| cluster.is_listening(id));
            each_controller(&mut all, "keeps up", &|id| keeps_up(cluster, id));
            each_controller(&mut all, "has its flag while it matters", &|id| {
                flag(id) || !to_be_migrated(cluster)
            });
            all.push((
                "can migrate".to_owned(),
                state(cluster) != Some(MigrationState::None) || !on_zookeeper(cluster),
            ));
        }
        "brokers-in-migration" => {
            each_broker(&mut all, "has begun", &|id| {
                cluster.is_listening(id) && mode(id) != Mode::Zookeeper
            });
            all.push(("copied".to_owned(), copied(cluster)));
        }
        "brokers-migrated" => {
            each_broker(&mut all, "runs KRaft", &|id| {
                cluster.is_listening(id) && mode(id) == Mode::Kraft
            });
            all.push(("copied".to_owned(), copied(cluster)));
            all.push((
                "nobody registered on ZooKeeper".to_owned(),
                no_zookeeper_registrations(cluster),
            ));
        }
        "finalized" => {
            each_broker(&mut all, "runs KRaft", &|id| {
                cluster.is_listening(id) && mode(id) == Mode::Kraft
            });
            each_controller(&mut all, "is without its flag", &|id| {
                cluster.is_listening(id) && !flag(id)
            });
            let finalized = state(cluster) == Some(MigrationState::PostMigration) || born_in_kraft(cluster);
            all.push(("finalized".to_owned(), finalized));
            all.push((
                "nobody registered on ZooKeeper".to_owned(),
                no_zookeeper_registrations(cluster),
            ));
        }
        other => panic!("no truth of {other}"),
    }
    all
}

/// Whether continuing is unsafe or waiting is useless. Guards must detect these states.
pub(crate) fn is_in_danger(cluster: &Cluster) -> bool {
    let flagless_broker = cluster
        .brokers
        .values()
        .any(|broker| broker.up && broker.mode == Mode::Zookeeper);
    // A silent controller may still run, and a stopped one can be elected once it starts.
    let flagless_voter = cluster.quorum.controllers.values().any(|controller| !controller.flag);
    // Guards read gauges, which may lag behind the log.
    let is_left_over = cluster.quorum.stale && on_zookeeper(cluster);
    let shown = cluster
        .quorum
        .controllers
        .values()
        .filter_map(|controller| controller.published);
    shown.chain([i64::MAX]).any(|end| match cluster.quorum.state_at(end) {
        Some(MigrationState::PostMigration) => on_zookeeper(cluster),
        // Without any flag, no node knows the ZooKeeper that still has the topics.
        Some(MigrationState::None) => on_zookeeper(cluster) || cluster.quorum.controllers.values().any(|it| it.flag),
        Some(MigrationState::Migration) => is_left_over || flagless_broker || (flagless_voter && on_zookeeper(cluster)),
        _ => false,
    })
}

/// Whether the quorum is left over from an earlier attempt while a ZooKeeper controller manages the brokers.
pub(crate) fn is_left_over(cluster: &Cluster) -> bool {
    let by_zookeeper = |told: &MetadataCache| matches!(told.source, MetadataSource::Broker(_));
    let misled = cluster
        .brokers
        .values()
        .filter(|it| it.up && it.mode == Mode::Migration && it.metadata_cache.as_deref().is_some_and(by_zookeeper));
    cluster.quorum.stale && misled.count() > 0
}

fn state(cluster: &Cluster) -> Option<MigrationState> {
    cluster.quorum.state()
}

fn copied(cluster: &Cluster) -> bool {
    born_in_kraft(cluster)
        || matches!(
            state(cluster),
            Some(MigrationState::Migration | MigrationState::PostMigration)
        )
}

/// Whether the quorum was first started without the migration flag, and all brokers run KRaft.
fn born_in_kraft(cluster: &Cluster) -> bool {
    state(cluster) == Some(MigrationState::None) && !on_zookeeper(cluster)
}

fn on_zookeeper(cluster: &Cluster) -> bool {
    cluster.brokers.values().any(|broker| broker.mode != Mode::Kraft)
}

fn to_be_migrated(cluster: &Cluster) -> bool {
    on_zookeeper(cluster) && state(cluster) != Some(MigrationState::PostMigration)
}

fn no_zookeeper_registrations(cluster: &Cluster) -> bool {
    !cluster
        .quorum
        .registrations()
        .values()
        .any(|known| known.is_migrating_zk_broker)
}

/// Leaders with a majority of voters that fetched recently. An isolated leader counts until `KEEPS_UP_MS` has passed.
pub(crate) fn leaders(cluster: &Cluster) -> impl Iterator<Item = (NodeId, &Controller)> {
    let controllers = &cluster.quorum.controllers;
    let leads = controllers
        .iter()
        .filter(|(_, controller)| controller.up && controller.leads.is_some());
    leads.map(|(id, controller)| (*id, controller)).filter(|(id, leader)| {
        let live = controllers
            .keys()
            .filter(|voter| *voter == id || fetched(cluster, leader, **voter));
        live.count() * 2 > controllers.len()
    })
}

fn fetched(cluster: &Cluster, leader: &Controller, id: NodeId) -> bool {
    let since = |moment: u64| cluster.now.saturating_sub(moment);
    leader
        .followers
        .get(&id)
        .is_some_and(|it| since(it.fetched.min(it.caught_up)) <= KEEPS_UP_MS)
}

pub(crate) fn keeps_up(cluster: &Cluster, id: NodeId) -> bool {
    leaders(cluster).any(|(leader, knows)| leader == id || fetched(cluster, knows, id))
}

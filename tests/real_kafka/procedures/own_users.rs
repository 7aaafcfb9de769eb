//! Clusters in which each node is its own user. The generated ones migrate without an acceptance. `missing_rights` takes
//! one right away at a time.

mod missing_rights;
mod setup;

use std::fs;
use std::panic::catch_unwind;

use self::setup::{BROKERS, CHECK, Login, Rights, Setup, user};
use crate::harness::lab::ZOOKEEPER_IDS;
use crate::procedures::generated::try_all;
use crate::procedures::replay::{Replay, Step};

const SETUPS: u64 = 15;

#[test]
#[ignore = "migrates 15 clusters, so only a slice runs it"]
fn setups_with_one_user_per_node_migrate() {
    let first = support::random::seed() * SETUPS;
    try_all(first..first + SETUPS, |seed| {
        let setup = Setup::draw(seed);
        println!("setup {seed}: {setup:?}");
        let refusals = catch_unwind(|| migrate(setup)).unwrap_or_else(|_| vec!["the migration has failed".to_owned()]);
        refusals.iter().map(|it| format!("setup {seed}: {it}")).collect()
    });
}

fn migrate(setup: Setup) -> Vec<String> {
    let mut replay = start(setup);
    replay.provision();
    for (step, nodes) in [
        (Step::BrokersInMigration, &BROKERS[..]),
        (Step::BrokersMigrated, &BROKERS),
        (Step::Finalized, setup.controllers()),
    ] {
        for id in nodes {
            replay.restart_with_draft(step, *id);
        }
        replay.confirm(step);
    }
    let tally = replay.into_tally();
    [tally.refusals, tally.doubts].concat()
}

/// Starts ZooKeeper and the brokers, with the ACLs of the setup. kraft-check uses the listener between the brokers.
fn start(setup: Setup) -> Replay {
    let mut replay = Replay::plan(setup.kafka, &BROKERS, setup.controllers(), move |node, step| {
        setup.file(node, step)
    });
    let folder = replay.lab.folder().to_owned();
    setup.issue_certificates(&folder);
    let logins = [setup.client(&folder), setup.client(&folder)];
    replay.write_config(&replay.voters(setup.controllers()), Some(logins));
    let mut config = fs::read_to_string(replay.config()).expect("a file");
    for ports in BROKERS.map(|id| replay.ports[&id]) {
        config = config.replace(&ports.client.to_string(), &ports.internal.to_string());
    }
    fs::write(replay.config(), config).expect("a written file");
    replay.lab.start(ZOOKEEPER_IDS[0]);
    if setup.rights == Rights::Acls {
        grant_in_zookeeper(&replay, setup);
    }
    replay.start_brokers();
    replay
}

/// The nodes only get `ClusterAction`, without `Describe`.
fn grant_in_zookeeper(replay: &Replay, setup: Setup) {
    let add = format!(
        "kafka-acls.sh --authorizer-properties zookeeper.connect={} --add >/dev/null",
        replay.zookeeper
    );
    let nodes = BROKERS.iter().chain(setup.controllers()).map(|id| user(*id));
    let nodes = nodes.chain([CHECK.to_owned()]);
    let allow: Vec<String> = nodes
        .map(|it| format!("--allow-principal '{}'", setup.principal(&it)))
        .collect();
    let command = format!(
        "{add} {} --operation ClusterAction --cluster && \
         {add} --allow-principal '{}' --operation Describe --operation DescribeConfigs --cluster --topic '*'",
        allow.join(" "),
        setup.principal(CHECK)
    );
    replay
        .lab
        .eventually(|| replay.lab.try_paste(ZOOKEEPER_IDS[0], &command));
}

#[test]
fn fifteen_seeds_have_every_login_with_every_kind_of_rights() {
    let setups: Vec<Setup> = (15..15 + SETUPS).map(Setup::draw).collect();
    for login in [Login::Certificate, Login::Plain] {
        for rights in [Rights::SuperUsers, Rights::Acls, Rights::AllowEveryone] {
            assert!(setups.iter().any(|it| (it.login, it.rights) == (login, rights)));
        }
    }
}

//! Searches for false refusals. A seed draws a setup that works, and real Kafka takes it through the migration.
//!
//! Every answer to the three lines must be yes. Only a setup that needs Java for its TLS may get "unknown", and then
//! the printed acceptance must open the gate. Without the former file, one acceptance may cover the hidden users. A warning must be about a feature that the setup has.

mod files;
mod setup;
mod stores;

use std::ops::Range;
use std::panic::catch_unwind;
use std::sync::Mutex;
use std::thread;

use strum::VariantArray;

use self::setup::{
    Authorizer, Certificate, Delivery, Directories, LoginPlace, Mechanism, Protocol, Setup, Store, Zookeeper,
};
use crate::harness::ask::strangers::{Stranger, foreign_keys};
use crate::harness::lab::ZOOKEEPER_IDS;
use crate::harness::network;
use crate::procedures::replay::{Replay, Step, Tally};

const SETUPS_PER_TEST: u64 = 20;
/// Two cores carry this many clusters.
const CLUSTERS: usize = 3;

#[test]
#[ignore = "migrates 20 clusters, so only a slice runs it"]
fn first_setups_migrate() {
    migrate_all(0);
}

#[test]
#[ignore = "migrates 20 clusters, so only a slice runs it"]
fn second_setups_migrate() {
    migrate_all(1);
}

#[test]
#[ignore = "migrates 20 clusters, so only a slice runs it"]
fn third_setups_migrate() {
    migrate_all(2);
}

/// Features that published procedures have, and that no rule had expected.
#[test]
fn empty_password_default_listener_and_jaas_variable_work() {
    let setup = Setup {
        between_brokers: Protocol::SaslSsl,
        at_controllers: Protocol::SaslSsl,
        store: Store::EmptyPassword,
        certificate: Certificate::Rsa,
        mechanism: Mechanism::Plain,
        login_place: LoginPlace::JaasVariable,
        controllers_use_plain_listener: true,
        ..Setup::simplest()
    };
    assert_eq!(faults(&setup, &migrate(&setup)), [""; 0]);
}

#[test]
#[ignore = "migrates four clusters, so only a slice runs it"]
fn first_secured_setup_works_in_all_four_ways() {
    for delivery in Delivery::VARIANTS.iter().copied() {
        let setup = Setup {
            between_brokers: Protocol::SaslPlaintext,
            at_controllers: Protocol::SaslPlaintext,
            mechanism: Mechanism::Scram,
            zookeeper: Zookeeper::Login,
            authorizer: Authorizer::WithSuperUsers,
            has_further_users: true,
            rolls_back: delivery != Delivery::Draft,
            delivery,
            ..Setup::simplest()
        };
        let tally = migrate(&setup);
        println!("{delivery:?}: {tally:?}");
        assert_eq!(faults(&setup, &tally), [""; 0], "{delivery:?}");
    }
}

fn migrate_all(part: u64) {
    let first = (support::random::seed() * 3 + part) * SETUPS_PER_TEST;
    try_all(first..first + SETUPS_PER_TEST, try_seed);
}

/// `try_seed` returns the failures of one setup. `KRAFT_CHECK_TEST_SETUPS` replaces the seeds with a list, to repeat
/// single setups. Some listen on every address, so they get a network of their own.
pub(super) fn try_all(seeds: Range<u64>, try_seed: fn(u64) -> Vec<String>) {
    network::isolated_with_own_name(&setup::RELEASES, || {
        let seeds: Vec<u64> = match std::env::var("KRAFT_CHECK_TEST_SETUPS") {
            Ok(list) => list.split(',').map(|it| it.parse().expect("a seed")).collect(),
            Err(_) => seeds.clone().collect(),
        };
        let seeds = Mutex::new(seeds.into_iter());
        let next = || seeds.lock().expect("no panic").next();
        let work = || std::iter::from_fn(next).flat_map(try_seed).collect::<Vec<_>>();
        let failures: Vec<String> = thread::scope(|scope| {
            let workers = [(); CLUSTERS].map(|()| scope.spawn(work));
            workers
                .into_iter()
                .flat_map(|it| it.join().expect("no panic"))
                .collect()
        });
        assert!(failures.is_empty(), "{failures:#?}");
    });
}

fn try_seed(seed: u64) -> Vec<String> {
    let setup = Setup::draw(seed);
    println!("setup {seed}: {setup:?}");
    let tally = catch_unwind(|| migrate(&setup)).ok();
    println!("setup {seed} has ended: {tally:?}");
    let found = tally.map_or_else(|| vec!["the migration has failed".to_owned()], |it| faults(&setup, &it));
    found.into_iter().map(|it| format!("setup {seed}: {it}")).collect()
}

fn faults(setup: &Setup, tally: &Tally) -> Vec<String> {
    let needless = tally.warnings.iter().filter(|id| !setup.justifies(id));
    let warnings = needless.map(|id| format!("needless warning {id}"));
    let doubts = tally.doubts.iter().filter(|_| !setup.needs_java());
    let of_users = tally
        .acceptances
        .iter()
        .filter(|it| it.starts_with("file-adds-no-access"));
    let refusals = tally.refusals.iter().chain(doubts).chain(of_users.skip(1));
    refusals.cloned().chain(warnings).collect()
}

fn migrate(setup: &Setup) -> Tally {
    let mut replay = start(setup);
    replay.justified_doubts = setup.justified_doubts();
    replay.image = setup
        .has_variables
        .then(|| format!("confluentinc/cp-kafka:7{}", &setup.kafka[1..]));
    // Only a process shows its JAAS file and its variables, so the operator names those of a node that isn't running.
    replay.variables = files::variables_of_operator(setup, replay.lab.folder());
    let options: &[&str] = if setup.has_dynamic_quorum {
        &["--standalone"]
    } else {
        &[]
    };
    for id in setup.controllers() {
        replay.write(Step::QuorumProvisioned, id);
        replay.format(id, options);
        replay.start_controller(id);
    }
    if setup.delivery != Delivery::WhileStopped {
        replay.variables.clear();
    }
    replay.confirm(Step::QuorumProvisioned);
    roll(&mut replay, setup.delivery, Step::BrokersInMigration, &setup.brokers());
    roll(&mut replay, setup.delivery, Step::BrokersMigrated, &setup.brokers());
    if setup.rolls_back {
        return roll_back(replay, setup);
    }
    // No gate can check the only controller while it is down.
    let delivery = match setup.delivery {
        Delivery::WhileStopped if setup.controllers().len() == 1 => Delivery::InPlace,
        delivery => delivery,
    };
    roll(&mut replay, delivery, Step::Finalized, &setup.controllers());
    replay.into_tally()
}

fn roll_back(mut replay: Replay, setup: &Setup) -> Tally {
    replay.is_rolling_back = true;
    replay.lab.zookeeper_login = files::jaas_option(setup, replay.lab.folder());
    restart_all(&mut replay, setup.delivery, Step::BrokersInMigration, &setup.brokers());
    replay.hand_back_to_zookeeper();
    restart_all(&mut replay, setup.delivery, Step::Zookeeper, &setup.brokers());
    replay.into_tally()
}

fn roll(replay: &mut Replay, delivery: Delivery, step: Step, order: &[i32]) {
    restart_all(replay, delivery, step, order);
    replay.confirm(step);
}

fn restart_all(replay: &mut Replay, delivery: Delivery, step: Step, order: &[i32]) {
    for id in order.iter().copied() {
        match delivery {
            Delivery::InPlace => {
                replay.write(step, id);
                replay.restart(step, id);
            }
            Delivery::InPlaceWithBackup => replay.restart_with_backup(step, id),
            Delivery::Draft => replay.restart_with_draft(step, id),
            Delivery::WhileStopped => replay.stop_edit_and_start(step, id),
        }
    }
}

fn start(setup: &Setup) -> Replay {
    let own = setup.clone();
    let mut replay = Replay::plan(
        setup.kafka,
        &setup.brokers(),
        &setup.controllers(),
        move |node, step| files::of_node(&own, node, step),
    );
    let folder = replay.lab.folder().to_owned();
    stores::make(setup, &folder);
    files::write_secrets(setup, &folder);
    replay.lab.variables = files::variables_of_nodes(setup, &folder);
    replay.lab.jvm_option =
        files::jaas_option(setup, &folder).filter(|_| setup.login_place != LoginPlace::JaasVariable);
    // Kafka's default. At the metadata migration, a broker can read a TLS alert as the length of a response of 350 MB.
    for id in setup.brokers() {
        replay.lab.set_jvm_options(id, vec!["-Xmx1g".to_owned()]);
    }
    if setup.directories == Directories::Link {
        for id in setup.brokers() {
            std::os::unix::fs::symlink("data", replay.lab.home(id).join("link")).expect("a link");
        }
    }
    let addresses = setup.controllers().into_iter().map(|id| {
        let ports = replay.ports[&id];
        let port = if setup.has_listener_for_tools() {
            ports.client
        } else {
            ports.controller
        };
        format!("{id}@{}:{}", setup.host(), port.port())
    });
    let controllers = addresses.collect::<Vec<_>>().join(",");
    replay.write_config(&controllers, Some(files::logins_of_kraft_check(setup, &folder)));
    start_zookeeper(setup, &mut replay);
    replay.start_brokers();
    if setup.authorizer != Authorizer::None {
        replay.watch(strangers(setup, &replay));
    }
    replay
}

/// At the listener between the brokers: one with a foreign certificate, and one with a login but no ACL.
fn strangers(setup: &Setup, replay: &Replay) -> Vec<Stranger> {
    let (protocol, folder) = (setup.between_brokers, replay.lab.folder());
    let has_plain = protocol.has_sasl() && setup.mechanism == Mechanism::Plain;
    if !has_plain && protocol != Protocol::Ssl {
        return Vec::new();
    }
    let keys = protocol.has_tls().then(|| foreign_keys(folder, "localhost"));
    let at_broker = |id| Stranger {
        name: "a stranger",
        address: replay.ports[&id].internal,
        keys: keys.clone(),
        login: has_plain.then_some(("shop", files::PASSWORD)),
    };
    setup.brokers().into_iter().map(at_broker).collect()
}

fn start_zookeeper(setup: &Setup, replay: &mut Replay) {
    let server = ZOOKEEPER_IDS[0];
    if setup.zookeeper == Zookeeper::Tls {
        replay.zookeeper = replay.lab.ports.take_local();
    }
    let lines = files::of_zookeeper(setup, replay.zookeeper, replay.lab.folder());
    replay.lab.append(server, &lines);
    replay.lab.start(server);
    if setup.mechanism == Mechanism::Scram {
        let command = format!(
            "JAVA_TOOL_OPTIONS={} kafka-configs.sh --zookeeper {} --alter --entity-type users --entity-name node \
             --add-config 'SCRAM-SHA-512=[password={}]' >/dev/null",
            files::jaas_option(setup, replay.lab.folder()).unwrap_or_default(),
            replay.zookeeper,
            files::PASSWORD
        );
        replay.lab.eventually(|| replay.lab.try_paste(server, &command));
    }
}

//! A real Nagios watches a secured migration with the recipe, and with a login that can only read.

use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use support::nagios::{Nagios, example_host, recipe, value};

use crate::harness::ask::admin::{self, Owner};
use crate::harness::binary;
use crate::harness::client::Client as Producer;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::whole;
use crate::harness::polling::{eventually, require};
use crate::harness::security::certificates::Form;
use crate::harness::security::clients::Client;
use crate::{KAFKA, MIGRATION, POST_MIGRATION};

/// The recipe pages after two of these, so this Nagios is twelve times as impatient as a real one.
const MINUTE: Duration = Duration::from_secs(5);
const PATIENCE: Duration = Duration::from_mins(2);
const PAGER: &str = "Kafka outage";

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn nagios_pages_for_two_stopped_brokers_but_not_for_restarts() {
    let kafka = Distribution::fetch(KAFKA);
    let shape = Shape {
        brokers: 3,
        controllers: 3,
        topics: true,
        secured: true,
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&kafka, shape);
    let orders = Owner::Topic("orders".to_owned());
    admin::configure(cluster.endpoint(1), &orders, "min.insync.replicas", Some("2")).expect("a changed topic");
    let producer = Producer::start(&[1, 2, 3].map(|id| cluster.endpoint(id)), &[("orders", 6)]);
    let mut nagios = watch(&cluster);
    await_ok(&mut nagios);
    stop_two_brokers(&mut cluster, &mut nagios, &producer);

    let mut pages = nagios.notifications();
    cluster.provision_controllers();
    cluster.restart_brokers(BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    await_ok(&mut nagios);
    assert_eq!(nagios.notifications(), pages);
    stop_two_brokers(&mut cluster, &mut nagios, &producer);

    pages = nagios.notifications();
    let began = Instant::now();
    for id in cluster.broker_ids() {
        cluster.restart_broker(id, BrokerMode::Kraft);
    }
    // A broker with much data stays down for longer than three checks.
    cluster.stop(1);
    sleep(5 * MINUTE);
    cluster.start_again(1);
    for id in cluster.controller_ids() {
        cluster.restart_controller(id, ControllerMode::Finalized);
    }
    cluster.await_state(POST_MIGRATION);
    await_ok(&mut nagios);
    producer.assert_undisturbed(began);
    assert_eq!(nagios.notifications(), pages);
    stop_two_brokers(&mut cluster, &mut nagios, &producer);
    println!("{}", nagios.log());
}

/// The user has `Describe` and `DescribeConfigs`. The controllers don't offer its mechanism.
fn watch(cluster: &Cluster) -> Nagios {
    let login = Client::of("SASL_SSL")
        .trusting(cluster.certificates(), Form::Pem)
        .by_password("SCRAM-SHA-256", "probe")
        .write_file(cluster.folder(), "pager");
    let brokers: Vec<String> = whole(cluster)[1].split(',').map(String::from).collect();
    let objects = recipe() + &example_host(brokers.try_into().expect("three brokers"), &login);
    let folder = cluster.folder().join("nagios");
    fs::create_dir(&folder).expect("a folder");
    Nagios::start(&folder, &binary::path(), MINUTE, &objects)
}

/// Waits for a check that began after this call.
fn await_ok(nagios: &mut Nagios) {
    sleep(2 * MINUTE);
    eventually(PATIENCE, || {
        let services = nagios.services();
        let pager = services.iter().find(|it| value(it, "service_description") == PAGER);
        let output = pager.map_or_default(|it| value(it, "plugin_output"));
        require(output == "KRAFT OK - No outage.", || output.to_owned())
    });
}

/// The outage sends one notification, and its end another one.
fn stop_two_brokers(cluster: &mut Cluster, nagios: &mut Nagios, producer: &Producer) {
    let before = nagios.notifications().len();
    cluster.stop(2);
    cluster.stop(3);
    eventually(PATIENCE, || {
        require(nagios.notifications().len() > before, || nagios.log())
    });
    assert!(!producer.take_refusals().is_empty(), "the producer has seen no outage");
    cluster.start_again(2);
    cluster.start_again(3);
    await_ok(nagios);
    producer.take_refusals();
    let pages = nagios.notifications().split_off(before);
    let states: Vec<&str> = pages.iter().map(|(page, _)| page.as_str()).collect();
    assert_eq!(
        states,
        ["orders;Kafka outage;CRITICAL", "orders;Kafka outage;OK"],
        "{pages:?}"
    );
    let (_, text) = &pages[0];
    assert!(text.contains("rokers 2 and 3 are down, so "), "{text}");
    assert!(text.contains(" partitions refuse writes (orders"), "{text}");
}

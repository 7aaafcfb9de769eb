//! Faults of the controllers that no metric shows: lost metadata, and a quorum that can't survive the next failure.

use std::time::Duration;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::ask;
use crate::harness::cluster::{Cluster, SMALLEST, Shape, Voters};
use crate::harness::distribution::Distribution;
use crate::harness::phases::{findings, run, whole};
use crate::harness::polling::eventually;
use crate::migration::gates::{assert_problem, exit, until};

/// More than two empty controllers write within a minute.
const PARTITIONS: i32 = 500;
/// The brokers ignore a leader with a lower epoch than the last one, and continue with their old metadata.
const ELECTIONS: usize = 6;

#[test]
#[ignore = "many elections, so only a slice runs it"]
fn lost_controller_metadata_is_detected() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::born_in_kraft(
        &kafka,
        Shape {
            controllers: 3,
            ..SMALLEST
        },
    );
    let leader = cluster.leader();
    ask::create_topic(cluster.endpoint(leader), "orders", PARTITIONS, 1).expect("a topic");
    for _ in 0..ELECTIONS {
        let leader = cluster.leader();
        cluster.stop(leader);
        cluster.start_again(leader);
    }
    until(|| run(&["health"], &whole(&cluster)), 0);

    let survivor = cluster.leader();
    cluster.replace_disks_of_all_controllers_except(survivor);
    let sick = until(|| run(&["health"], &whole(&cluster)), 2);
    assert_problem(&sick, "no-lost-metadata", "Stop all automation");
    assert_eq!(exit(&run(&["gate", "finalized"], &whole(&cluster))), 2);
}

#[test]
fn controller_without_the_static_voters_is_reported() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::migrating(
        &kafka,
        Shape {
            controllers: 3,
            ..SMALLEST
        },
    );
    let flags = whole(&cluster);
    until(|| run(&["health"], &flags), 0);
    let leader = cluster.leader();
    let standby = cluster
        .controller_ids()
        .find(|id| *id != leader)
        .expect("three controllers");
    let recording = cluster.folder().join("before.json").display().to_string();
    run(&["status", "--snapshot", &recording], &flags);

    let mut voters = String::new();
    cluster.begin_restart_edited(standby, |text| {
        let line = text
            .lines()
            .find(|line| line.starts_with("controller.quorum.voters="))
            .expect("a static quorum");
        line.clone_into(&mut voters);
        let places: Vec<&str> = line
            .split(['=', ','])
            .skip(1)
            .filter_map(|voter| voter.split('@').nth(1))
            .collect();
        text.replace(
            line,
            &format!("controller.quorum.bootstrap.servers={}", places.join(",")),
        )
    });
    // Kafka sometimes stops such a controller: "Expected to be Follower, but the current state is Unattached".
    let sick = eventually(Duration::from_mins(1), || {
        let document = run(&["health"], &flags);
        cluster.start_if_advised(standby, &document);
        let is_found = findings(&document, "controller-knows-voters") == [format!("controller {standby} not_yet")];
        if is_found {
            Ok(document)
        } else {
            Err(format!("{document:#}"))
        }
    });
    assert_problem(&sick, "controller-knows-voters", "Set controller.quorum.voters");

    cluster.restart_edited(standby, |text| {
        let line = text
            .lines()
            .find(|line| line.starts_with("controller.quorum.bootstrap.servers="))
            .expect("a line");
        text.replace(line, &voters)
    });
    until(|| run(&["health"], &flags), 0);
    // The controller registers some seconds after its start.
    let restarted = format!("controller {standby} restarted");
    let is_named = || warning(&run(&["status", "--since", &recording], &flags), "nodes-changed").contains(&restarted);
    until(|| Value::from(u8::from(!is_named())), 0);
}

/// Controllers of a dynamic quorum report the ids of their directories.
#[test]
fn replaced_controller_disk_is_reported() {
    let kafka = Distribution::fetch(KAFKA);
    let shape = Shape {
        controllers: 3,
        voters: Voters::Dynamic,
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&kafka, shape);
    cluster.provision_controllers();
    cluster.add_voter(3002);
    cluster.add_voter(3003);
    let flags = whole(&cluster);
    let recording = cluster.folder().join("before.json").display().to_string();
    run(&["status", "--snapshot", &recording], &flags);
    cluster.elect(3001);
    cluster.remove_controller(3002);
    cluster.replace_disk(3002);
    cluster.add_voter(3002);
    let changed = run(&["status", "--since", &recording], &flags);
    assert!(
        warning(&changed, "nodes-changed").contains("controller 3002 replaced"),
        "{changed:#}"
    );
}

fn warning(document: &Value, id: &str) -> String {
    let warnings = document["warnings"].as_array().expect("warnings");
    let warning = warnings.iter().find(|warning| warning["id"] == id);
    warning
        .and_then(|warning| warning["message"].as_str())
        .unwrap_or_default()
        .to_owned()
}

//! Replaces controllers by following the output literally.

use std::time::Duration;

use crate::harness::advice::replace_controller;
use crate::harness::answers::ask;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::{operator, tools};

const RECORDS: u32 = 20_000;
const A_SECOND: i32 = 200;
/// For a stopped controller to leave the quorum, and for a new one to fetch all metadata.
const PATIENCE: Duration = Duration::from_mins(1);

/// A static quorum becomes dynamic, and then each of its controllers gets a new disk, while a producer is running.
#[test]
#[ignore = "takes three minutes, so only a slice runs it"]
fn advice_followed_literally_replaces_every_controller() {
    let kafka = Distribution::fetch("4.4.0");
    let mut cluster = Cluster::born_in_kraft(
        &kafka,
        Shape {
            brokers: 2,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    let producer = tools::load(&kafka, &cluster, "orders", RECORDS, A_SECOND);
    let (code, refused) = ask(&cluster, &["gate", "remove-controller", "3001"]);
    assert_eq!(code, 2, "{refused:#}");

    let mut restarts = Vec::new();
    while let (code @ 1.., document) = ask(&cluster, &["stage", "quorum-dynamic"]) {
        assert_eq!(code, 1, "{document:#}");
        let action = &document["next_actions"][0];
        operator::await_precondition(cluster.lab(), &action.into());
        match action["id"].as_str() {
            Some("make-dynamic") => {
                cluster.perform(action);
            }
            Some("replace-static-list") => restarts.extend(cluster.perform(action)),
            _ => panic!("{document:#}"),
        }
    }
    restarts.sort_unstable();
    assert_eq!(restarts, [1, 2, 3001, 3002, 3003]);

    for id in cluster.controller_ids() {
        let steps = replace_controller(&mut cluster, id);
        assert_eq!(steps, ["stop-controller", "remove-voter", "format-again", "add-voter"]);
    }
    let (code, document) = ask(&cluster, &["stage", "quorum-dynamic"]);
    assert_eq!(code, 0, "{document:#}");
    producer.finish(PATIENCE * 2).expect("no refused record");
    assert_eq!(tools::consume(&kafka, &cluster, "orders", RECORDS), RECORDS);
}

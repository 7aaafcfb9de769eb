//! The only controller loses its disk, and gets its metadata back from a broker.

use std::fs;
use std::path::Path;

use crate::KAFKA;
use crate::harness::answers::{ask, ids, is_yes, until};
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::tools;

const RECORDS: u32 = 100;
const METADATA: &str = "data/__cluster_metadata-0";

#[test]
#[ignore = "takes two minutes, so only a slice runs it"]
fn lost_metadata_is_reported_and_restored_from_a_broker() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::born_in_kraft(
        &kafka,
        Shape {
            brokers: 1,
            controllers: 1,
            topics: true,
            ..SMALLEST
        },
    );
    tools::produce(&kafka, &cluster, "orders", RECORDS);
    let broker = cluster.lab().home(1);
    let controller = cluster.lab().home(3001);
    let copy = cluster.folder().join("copy");
    let recording = cluster.folder().join("before.json");
    let recording = recording.to_str().expect("a path");
    let (code, open) = ask(&cluster, &["gate", "restart", "controller/3001"]);
    assert_eq!((code, ids(&open["warnings"])), (0, vec!["only-metadata-copy"]));

    // A broker ignores a leader with a lower epoch, and keeps running.
    cluster.stop(3001);
    cluster.set_epoch(3001, 50);
    cluster.start_again(3001);
    until(&cluster, &["health"], is_yes);
    assert_eq!(ask(&cluster, &["status", "--snapshot", recording]).0, 0);
    let meta = fs::read_to_string(controller.join("data/meta.properties")).expect("a formatted directory");
    let cluster_id = meta
        .lines()
        .find_map(|line| line.strip_prefix("cluster.id="))
        .expect("a cluster id");
    cluster.stop(3001);
    cluster.replace_data(3001);
    let file = controller.join("server.properties");
    tools::run(
        &kafka,
        &cluster,
        &format!("kafka-storage.sh format -t {cluster_id} -c {}", file.display()),
    );
    cluster.start_alone(3001);
    until(&cluster, &["health"], |document| {
        ids(&document["problems"]).contains(&"no-lost-topics")
    });
    assert_eq!(ask(&cluster, &["gate", "restart", "broker/1"]).0, 1);

    cluster.kill(1);
    copy_files(&broker.join(METADATA), &copy);
    let (code, alarm) = ask(&cluster, &["status"]);
    assert_eq!(
        (code, ids(&alarm["next_actions"])),
        (1, vec!["restore-or-begin"]),
        "{alarm:#}"
    );

    // Somebody starts the broker nevertheless, and deletes the metadata that keeps it from starting.
    fs::remove_dir_all(broker.join(METADATA)).expect("the former metadata");
    cluster.start_again(1);
    let (code, later) = ask(&cluster, &["status", "--since", recording]);
    assert_eq!(
        (code, ids(&later["problems"])),
        (2, vec!["recorded-topics-kept"]),
        "{later:#}"
    );

    // As in kraft-check explain controllers.
    cluster.stop(1);
    cluster.stop(3001);
    fs::remove_dir_all(controller.join(METADATA)).expect("the empty metadata");
    copy_files(&copy, &controller.join(METADATA));
    fs::remove_dir_all(broker.join(METADATA)).expect("a copy of the empty metadata");
    for entry in fs::read_dir(broker.join("data")).expect("a directory") {
        let path = entry.expect("an entry").path();
        let name = path.file_name().and_then(|name| name.to_str()).expect("a name");
        if let Some((partition, _)) = name.strip_suffix("-stray").and_then(|name| name.split_once('.')) {
            fs::rename(&path, path.with_file_name(partition)).expect("a renamed directory");
        }
    }
    cluster.start_again(3001);
    cluster.start_again(1);
    assert_eq!(tools::consume(&kafka, &cluster, "orders", RECORDS), RECORDS);
}

fn copy_files(from: &Path, to: &Path) {
    fs::create_dir(to).expect("a new directory");
    for entry in fs::read_dir(from).expect("a directory") {
        let file = entry.expect("an entry").path();
        fs::copy(&file, to.join(file.file_name().expect("a name"))).expect("a copied file");
    }
}

//! The cluster id that a file must have while one node reports another id. The id of that node sorts first.

use serde_json::Value;

use crate::harness::host::setting;
use crate::simulator::rehearsed::HeldRehearsal;

/// Asks whether a container without `CLUSTER_ID` may start as controller 3003.
fn try_container(foreign_node: i32) -> Value {
    let faults = format!("--fault {foreign_node}=other-cluster --fault 3003=down");
    let held = HeldRehearsal::at("quorum-up", &faults);
    let config = held.ask("config");
    let voters: Vec<String> =
        serde_json::from_value(setting(&config, "bootstrap-controller").0.clone()).expect("addresses");
    let variables = format!(
        "KAFKA_PROCESS_ROLES=controller\n\
         KAFKA_NODE_ID=3003\n\
         KAFKA_LISTENERS=CONTROLLER://:0\n\
         KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER\n\
         KAFKA_CONTROLLER_QUORUM_VOTERS={}\n\
         KAFKA_LOG_DIRS=/nowhere\n\
         KAFKA_ZOOKEEPER_CONNECT=127.0.0.1:1\n\
         KAFKA_ZOOKEEPER_METADATA_MIGRATION_ENABLE=true\n\
         KAFKA_DEFAULT_REPLICATION_FACTOR=3\n\
         KAFKA_MIN_INSYNC_REPLICAS=2\n",
        voters.join(",")
    );
    held.host.write("work/variables", &variables);
    held.ask("gate restart 3003 --server-properties variables")
}

#[test]
fn brokers_decide_against_a_controller() {
    let answer = try_container(3001);
    assert_eq!(answer["exit_code"], 2, "{answer:#}");
    let summary = answer["summary"].as_str().expect("text");
    assert!(summary.contains("CLUSTER_ID must be simulated-"), "{summary}");
}

#[test]
fn id_is_unknown_if_the_brokers_disagree() {
    let answer = try_container(2);
    assert_eq!(answer["exit_code"], 3, "{:#}", answer["problems"]);
    let summary = answer["summary"].as_str().expect("text");
    assert!(summary.contains("the nodes report different cluster ids"), "{summary}");
}

//! The steps of `explain dynamic-quorum` and `explain new-broker`.

use std::fs;
use std::time::Duration;

use crate::harness::cluster::{Cluster, SMALLEST, Shape, Voters};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::{run, whole};
use crate::harness::polling::eventually;
use crate::{KAFKA, MIGRATION};

#[test]
#[ignore = "takes a minute, so only a slice runs it"]
fn brokers_join_a_migration_with_a_dynamic_quorum() {
    let shape = Shape {
        controllers: 2,
        voters: Voters::Dynamic,
        ..SMALLEST
    };
    let mut cluster = Cluster::start_with_spares(&Distribution::fetch(KAFKA), shape, 4);
    cluster.provision_controllers();
    let advice = run(&["stage", "quorum-provisioned"], &whole(&cluster))["next_actions"].to_string();
    assert!(advice.contains("add-controller"), "{advice}");
    cluster.add_voter(3002);
    let gate = await_success(&cluster, &["gate", "brokers-in-migration"]);
    assert!(
        gate["next_actions"][0]["config"]["set"]["controller.quorum.bootstrap.servers"].is_string(),
        "{gate:#}"
    );

    cluster.add_broker(BrokerMode::Migration);
    cluster.restart_broker(1, BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    cluster.add_broker(BrokerMode::Migration);
    await_success(&cluster, &["gate", "brokers-migrated"]);
    cluster.restart_brokers(BrokerMode::Kraft);

    let in_soak_period = cluster.add_broker(BrokerMode::Migration);
    await_success(
        &cluster,
        &["gate", "brokers-migrated", &format!("broker/{in_soak_period}")],
    );
    cluster.restart_broker(in_soak_period, BrokerMode::Kraft);
    for id in cluster.broker_ids() {
        let file = fs::read_to_string(cluster.lab().data(id).join("meta.properties"));
        assert!(
            file.expect("meta.properties").contains("version=0"),
            "broker {id} can't roll back"
        );
    }

    await_success(&cluster, &["gate", "finalized"]);
    for id in cluster.controller_ids() {
        cluster.restart_controller(id, ControllerMode::Finalized);
    }
    cluster.add_broker(BrokerMode::Kraft);
    await_success(&cluster, &["stage", "finalized", "--health"]);
}

pub(crate) fn await_success(cluster: &Cluster, command: &[&str]) -> serde_json::Value {
    eventually(Duration::from_mins(1), || {
        let answer = run(command, &whole(cluster));
        if answer["exit_code"] == 0 {
            Ok(answer)
        } else {
            Err(format!("{answer:#}"))
        }
    })
}

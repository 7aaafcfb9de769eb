//! Brokers with Kafka 3.9 and the protocol of 3.6: the second half of the upgrade, and a migration without it.

use std::fs;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::operator::await_dual_write;
use crate::harness::two_brokers::{BROKERS, CONTROLLER, TwoBrokers};

const LINE: &str = "inter.broker.protocol.version";

fn start() -> TwoBrokers {
    let mut cluster = TwoBrokers::of_release("old-protocol", KAFKA, &format!("{LINE}=3.6\n"));
    cluster.lab.logs_warnings = true;
    until(&cluster, "health", 0);
    cluster
}

fn until(cluster: &TwoBrokers, question: &str, code: i32) -> Value {
    cluster.lab.until(&format!("{question} {}", cluster.flags), code)
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn upgrade_is_only_complete_after_its_second_rolling_restart() {
    let mut cluster = start();
    assert_eq!(ids(&until(&cluster, "status", 0)["next_actions"]), ["upgrade-brokers"]);
    assert_eq!(until(&cluster, "plan", 0)["plan"]["steps"][0]["number"], "B");
    assert!(ids(&until(&cluster, "gate quorum-provisioned", 0)["warnings"]).contains(&"old-protocol"));
    for id in BROKERS {
        let gate = format!(
            "gate upgrade 3.9 {id} --server-properties {}",
            cluster.lab.file(id).display()
        );
        if id == BROKERS[0] {
            until(&cluster, &gate, 4);
        }
        until(&cluster, "gate upgrade 3.9", 0);
        cluster.lab.append(id, &format!("{LINE}=3.9"));
        until(&cluster, &gate, 0);
        cluster.restart(&[id]);
        until(&cluster, "health", 0);
        until(&cluster, &gate, 4);
        let tool = format!(
            "kafka-configs.sh --bootstrap-server {} --describe --all --broker {id}",
            cluster.lab.broker(id)
        );
        cluster.lab.paste(id, &format!("{tool} | grep -q '{LINE}=3.9'"));
    }
    until(&cluster, "gate upgrade 3.9", 4);
    assert_eq!(until(&cluster, "plan", 0)["plan"]["steps"][0]["number"], "1");
    assert_eq!(
        ids(&until(&cluster, "status", 0)["next_actions"]),
        ["provision-controllers"]
    );
}

/// The brokers also get the migration flag before any controller has run.
#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn every_question_works_with_a_low_metadata_version() {
    let mut cluster = start();
    let lab = &mut cluster.lab;
    let address = lab.ports.take_local();
    let quorum = format!(
        "controller.quorum.voters={CONTROLLER}@{address}\ncontroller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\nzookeeper.metadata.migration.enable=true\n"
    );
    let file = format!(
        "process.roles=controller\nnode.id={CONTROLLER}\nlog.dirs={}\nlisteners=CONTROLLER://{address}\n{quorum}\
         inter.broker.listener.name=PLAINTEXT\ndefault.replication.factor=2\nauto.leader.rebalance.enable=false\n\
         broker.session.timeout.ms=6000\nzookeeper.connect={}\n",
        lab.data(CONTROLLER).display(),
        cluster.zookeeper
    );
    lab.add_host(CONTROLLER, None, Some(address), &file);
    let id = ask::metadata(lab.broker(1))
        .expect("metadata")
        .cluster_id
        .expect("an id");
    lab.format(&id, &[(CONTROLLER, vec!["--release-version=3.6".to_owned()])]);
    for id in BROKERS {
        cluster.lab.append(id, &quorum);
        cluster.restart(&[id]);
        cluster.await_port(id);
        cluster.await_replicas();
    }
    assert!(until(&cluster, "status", 1).to_string().contains("set-up-controllers"));
    let of_controller = format!("--server-properties {}", cluster.lab.file(CONTROLLER).display());
    let first_gate = format!("gate quorum-provisioned {CONTROLLER} {of_controller}");
    until(&cluster, &first_gate, 0);
    cluster.lab.start(CONTROLLER);
    await_dual_write(&mut cluster.lab, "");

    let start = cluster.lab.folder().join("start.json");
    until(&cluster, &format!("status --snapshot {}", start.display()), 0);
    let restart = format!("gate restart 2 --any-order --restarted-since {}", start.display());
    let since = format!("status --since {}", start.display());
    for question in [
        "health",
        "plan",
        "doctor",
        "gate restart 3001",
        "gate rollback",
        "gate brokers-migrated",
        &restart,
        &since,
    ] {
        until(&cluster, question, 0);
    }
    cluster.restart(&[2]);
    until(&cluster, &restart, 4);
    cluster.move_to_kraft(&BROKERS);
    for question in [
        "stage brokers-migrated --health",
        "gate rollback",
        "gate restart 1",
        &since,
    ] {
        until(&cluster, question, 0);
    }
    let draft = cluster.lab.folder().join("next.properties");
    let finalize = format!(
        "gate finalized {CONTROLLER} {of_controller} -o properties={}",
        draft.display()
    );
    until(&cluster, &finalize, 0);
    fs::rename(draft, cluster.lab.file(CONTROLLER)).expect("an installed file");
    cluster.restart(&[CONTROLLER]);
    until(&cluster, "stage finalized --health", 0);
    until(&cluster, "gate upgrade 4.4", 0);
}

//! Evidence belongs to one topic, one cluster or one attempt. `tests/real_kafka/rollback/foreign_evidence.rs` and
//! `topic_ids.rs` create these situations on real Kafka.

use kraft_check::facts::subject::Subject;
use kraft_check::kafka::model::topics::AssignedReplica;
use kraft_check::probe::snapshot::topic_ids::{SuspectTopic, TopicAssignment, TopicIds, TopicZnode};
use kraft_check::probe::snapshot::{Error, ErrorKind, Snapshot, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::questions::plan::{Times, plan};
use kraft_check::report::Report;
use kraft_check::report::exit::for_report;

use super::emergencies::{recording, risks, steps};
use super::migration::gates::snapshot;
use crate::harness::acceptance::{accepting, without_later_data};
use crate::harness::gates::{gate, restart, rollback};
use crate::unknown::hidden::questions;
use crate::verdicts::health::lost_disks::add_leaderless;

const ID: &str = "u2Wd8CqTQ0mB0fCFbYsmTg";

/// The verdict, the first problem and the first action.
fn answer(report: &Report) -> (&str, &str, &str) {
    (report.verdict_word(), report.problems[0].id, steps(report)[0])
}

/// Adds a topic with one replica on each of the brokers 1 and 2.
async fn with_topic(phase: &str, id_in_zookeeper: Option<&str>, refusing_brokers: &[i32]) -> Snapshot {
    let data = TopicAssignment {
        topic_id: id_in_zookeeper.map(ToOwned::to_owned),
        partitions: [(0, vec![1, 2])].into(),
        adding_replicas: [].into(),
        removing_replicas: [].into(),
    };
    let refusing = refusing_brokers.iter().map(|&broker| AssignedReplica {
        broker,
        index: 0,
        is_in_sync: true,
    });
    let topic = SuspectTopic {
        name: "parcels".into(),
        id: ID.to_owned(),
        znode: Some(TopicZnode { version: 7, data }),
        asked: 2,
        refusing: refusing.collect(),
    };
    let mut snapshot = snapshot(phase).await;
    for probe in &mut snapshot.probes {
        probe.topic_ids.result = Ok(TopicIds {
            suspects: vec![topic.clone()],
            ..TopicIds::default()
        });
    }
    snapshot
}

#[tokio::test(start_paused = true)]
async fn znode_without_id_closes_the_gates_until_it_has_the_id_of_the_brokers() {
    for (phase, stage) in [("nothing-begun", STAGES[0]), ("quorum-up", STAGES[1])] {
        let report = gate(stage, None, &with_topic(phase, None, &[]).await);
        assert_eq!(
            answer(&report),
            ("blocked", "zookeeper-has-topic-ids", "restore-topic-ids"),
            "{phase}"
        );
        let arguments = &report.actions[0].commands[0].arguments;
        assert_eq!(arguments[..4], ["set", "-v", "7", "/brokers/topics/parcels"]);
        assert!(
            arguments[4].contains(ID) && arguments[4].contains(r#""0":[1,2]"#),
            "{}",
            arguments[4]
        );
    }
}

#[tokio::test(start_paused = true)]
async fn replica_with_another_id_closes_the_migration_and_the_restart_of_its_broker() {
    let snapshot = with_topic("quorum-up", Some(ID), &[2]).await;
    for report in [
        gate(STAGES[1], None, &snapshot),
        restart(&[Subject::Broker(2)], &snapshot),
    ] {
        assert_eq!(
            answer(&report),
            ("blocked", "replicas-have-topic-id", "correct-topic-ids")
        );
        assert_eq!(report.actions[0].nodes, [Subject::Broker(2)]);
    }
    assert_eq!(restart(&[Subject::Broker(1)], &snapshot).verdict_word(), "open");
}

#[tokio::test(start_paused = true)]
async fn hidden_ids_of_replicas_close_the_migration_but_not_a_restart() {
    let mut snapshot = snapshot("quorum-up").await;
    for probe in &mut snapshot.probes {
        let denied = Error::new(ErrorKind::Denied, "this user lacks ClusterAction");
        probe.topic_ids.result = Ok(TopicIds {
            brokers: [(1, Err(denied))].into(),
            ..TopicIds::default()
        });
    }
    let ask = |snapshot: &Snapshot| gate(STAGES[1], Some(Subject::Broker(1)), snapshot);
    assert_eq!(for_report(&ask(&snapshot)).code, 77);
    assert_eq!(restart(&[Subject::Broker(1)], &snapshot).verdict_word(), "open");
    snapshot.expected.accepted.insert(Waiver::Id("replicas-have-topic-id"));
    assert_eq!(ask(&snapshot).verdict_word(), "open");
}

async fn without_cluster_id(phase: &str, given_address: Option<&str>) -> Snapshot {
    let mut snapshot = snapshot(phase).await;
    for znodes in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.zookeeper.result) {
        (znodes.cluster_id, znodes.controller, znodes.controller_epoch) = (None, None, None);
        znodes.migration = None;
        znodes.given_address = given_address.map(ToOwned::to_owned);
    }
    snapshot
}

#[tokio::test(start_paused = true)]
async fn zookeeper_that_has_lost_the_cluster_closes_every_restart() {
    let snapshot = without_cluster_id("nothing-begun", None).await;
    for report in [
        status(&snapshot, None),
        health(&snapshot),
        restart(&[Subject::Broker(1)], &snapshot),
    ] {
        assert_eq!(
            answer(&report),
            ("blocked", "zookeeper-has-cluster", "restore-zookeeper")
        );
    }
}

#[tokio::test(start_paused = true)]
async fn wrong_address_is_a_mistake_in_the_question() {
    let snapshot = without_cluster_id("nothing-begun", Some("elsewhere:2181/other")).await;
    for report in [status(&snapshot, None), restart(&[Subject::Broker(1)], &snapshot)] {
        assert_eq!(answer(&report), ("unknown", "wrong-zookeeper", "solve-problem"));
        assert!(risks(&report).is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn no_check_has_its_own_advice_for_a_wrong_address() {
    for phase in ["nothing-begun", "quorum-up", "metadata-copied", "broker-1-on-kraft"] {
        let snapshot = without_cluster_id(phase, Some("elsewhere:2181/other")).await;
        let reports = questions().into_iter().map(|it| ((it.ask)(&snapshot), it.command));
        let reports = reports.chain([(plan(&snapshot, Times::default()), "plan".to_owned())]);
        let is_only_problem = |report: &Report| matches!(&report.problems[..], [it] if it.id == "wrong-zookeeper");
        let mistaken: Vec<_> = reports.filter(|(report, _)| is_only_problem(report)).collect();
        assert!(mistaken.len() > 3, "{phase}");
        for (report, command) in mistaken {
            assert_eq!(steps(&report), ["solve-problem"], "{phase}: {command}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn wrong_address_is_named_next_to_another_problem() {
    let mut snapshot = without_cluster_id("nothing-begun", Some("elsewhere:2181/other")).await;
    add_leaderless(&mut snapshot, &[], &[1, 2], &[1]);
    let report = status(&snapshot, None);
    let problems: Vec<&str> = report.problems.iter().map(|it| it.id).collect();
    assert!(
        problems.len() > 1 && problems.contains(&"wrong-zookeeper"),
        "{problems:?}"
    );
}

#[test]
fn controllers_keep_running_while_a_replica_catches_up() {
    // Broker 1 has just returned to migration mode. The dead host of a controller closes nothing.
    let snapshot = recording("dead-host-stop-controllers");
    let report = rollback(None, &snapshot);
    assert_eq!(answer(&report), ("not_yet", "replicas-caught-up", "wait-for-replicas"));
    assert_eq!(risks(&report), [Waiver::Id("replicas-caught-up")].into());
    let accepted = rollback(
        None,
        &accepting(without_later_data(snapshot), [Waiver::Id("replicas-caught-up")]),
    );
    assert_eq!(
        (accepted.verdict_word(), steps(&accepted)[0]),
        ("open", "stop-controllers")
    );
}

//! Some leaders only get their followers back through a restart that interrupts clients. A person can accept that, but
//! only for a leader whose fault is proven.

use std::sync::Arc;

use kraft_check::facts::subject::Subject::Broker;
use kraft_check::kafka::model::topics::Replicas;
use kraft_check::kafka::server_properties::Obstacle;
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::snapshot::trial::{Attempt, Host, Outcome, OwnListener, Peer};
use kraft_check::probe::snapshot::{LogEnd, NodeKind, Partition, Snapshot, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::report::{Report, Verdict};
use support::simulated::endpoint;

use crate::harness::acceptance::{accepting, assert_needs_acceptance, closing_checks};
use crate::harness::gates::restart;
use crate::harness::next_file::{trial, with_file};
use crate::verdicts::health::stuck_leaders::follower_that_keeps_up;
use crate::verdicts::migration::gates::snapshot;
use crate::verdicts::migration::refusals::{OF_BROKER, host};
use crate::verdicts::upgrade::to_kafka_4::nodes;

fn ask(snapshot: &Snapshot) -> Report {
    restart(&[Broker(1)], snapshot)
}

/// Broker 1 is the only in-sync replica of another partition, whose other replica is on broker 2.
fn add_lone_leader(snapshot: &mut Snapshot) {
    for topics in nodes(snapshot, NodeKind::Broker).flat_map(|node| &mut node.topics.result) {
        Arc::make_mut(&mut topics.degraded).push(Partition {
            topic: "orders".into(),
            index: 99,
            error_code: 0,
            leader: 1,
            replicas: Replicas::from([1, 2]),
            isr: Replicas::from([1]),
            offline: Replicas::new(),
        });
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_stuck_leader_may_interrupt_its_partitions() {
    let mut stuck = follower_that_keeps_up().await;
    add_lone_leader(&mut stuck);
    let needed_as_follower = ask(&accepting(stuck.clone(), [Waiver::Id("stuck-leader-hands-over")]));
    assert_eq!(
        needed_as_follower.verdict,
        Verdict::NotYet,
        "{}",
        needed_as_follower.summary
    );
    for topics in nodes(&mut stuck, NodeKind::Broker).flat_map(|node| &mut node.topics.result) {
        topics.retain_degraded(|partition| partition.leader == 1);
    }
    assert_needs_acceptance(ask, &stuck, Verdict::Blocked, Waiver::Id("stuck-leader-hands-over"));

    let mut working = snapshot("metadata-copied").await;
    add_lone_leader(&mut working);
    let accepted = accepting(working, [Waiver::Id("stuck-leader-hands-over")]);
    assert_eq!(ask(&accepted).verdict, Verdict::NotYet);
}

/// Each is the only other in-sync replica of a partition that the other one leads.
#[tokio::test(start_paused = true)]
async fn two_stuck_leaders_dont_wait_for_each_other() {
    let mut stuck = follower_that_keeps_up().await;
    let topics = nodes(&mut stuck, NodeKind::Broker).find_map(|node| node.topics.result.clone().ok());
    let topics = topics.expect("topics");
    for node in nodes(&mut stuck, NodeKind::Broker) {
        let lists = [&mut node.ends_as_follower.result, &mut node.ends_as_leader.result];
        for ends in lists.into_iter().flatten().filter(|ends| !ends.is_empty()) {
            let end_of = |partition: &Partition| LogEnd {
                topic: partition.topic.clone(),
                index: partition.index,
                ..ends[0].clone()
            };
            *ends = topics.degraded.iter().map(end_of).collect();
        }
    }
    assert_eq!(health(&stuck).actions[0].nodes, [Broker(1), Broker(2)]);
    for id in [1, 2] {
        let ask = |snapshot: &Snapshot| restart(&[Broker(id)], snapshot);
        assert_needs_acceptance(ask, &stuck, Verdict::Blocked, Waiver::Id("stuck-leader-hands-over"));
    }
}

/// The first of two stuck leaders has restarted, and broker 1 doesn't add it to the in-sync replicas either.
#[tokio::test(start_paused = true)]
async fn accepted_leader_needs_no_new_records_if_its_partition_refuses_them() {
    let mut idle = follower_that_keeps_up().await;
    for node in nodes(&mut idle, NodeKind::Broker) {
        let lists = [&mut node.ends_as_follower.result, &mut node.ends_as_leader.result];
        lists
            .into_iter()
            .flatten()
            .flatten()
            .for_each(|end| (end.topic, end.offset) = ("payments".into(), 100));
        if let Ok(topics) = &mut node.topics.result {
            topics.retain_degraded(|partition| (&*partition.topic, partition.index) == ("audit", 0));
            // This topic needs two in-sync replicas.
            Arc::make_mut(&mut topics.degraded)[0].topic = "payments".into();
        }
    }
    let with_isr = |isr: &[i32]| {
        let mut snapshot = idle.clone();
        for topics in nodes(&mut snapshot, NodeKind::Broker).flat_map(|node| &mut node.topics.result) {
            Arc::make_mut(&mut topics.degraded)[0].isr = isr.iter().copied().collect();
        }
        let accepted = accepting(snapshot.clone(), [Waiver::Id("stuck-leader-hands-over")]);
        [snapshot, accepted].map(|it| ask(&it).verdict)
    };
    assert_eq!(with_isr(&[1]), [Verdict::NotYet, Verdict::Complete]);
    assert_eq!(with_isr(&[1, 2]), [Verdict::NotYet; 2]);
}

/// The results of the login of broker 1 at its own listener, and at that of broker 2.
async fn with_logins(at_itself: Outcome, at_other: Outcome) -> Snapshot {
    let cluster = snapshot("nothing-begun").await;
    let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), OF_BROKER);
    add_lone_leader(&mut snapshot);
    let attempt = |id, outcome| Attempt {
        user: None,
        subject: None,
        peer: Peer::Broker(id),
        endpoint: endpoint(id),
        outcome,
    };
    trial(&mut snapshot).host = Some(Host {
        attempt_at_itself: Some(attempt(1, at_itself)),
        attempts: vec![attempt(2, at_other)],
        ..host(&cluster, 1)
    });
    snapshot
}

#[tokio::test(start_paused = true)]
async fn only_a_leader_that_refuses_its_followers_may_take_its_partitions_offline() {
    let failed = |kind| Outcome::Failed(Error::new(kind, "a reason"));
    for kind in [ErrorKind::TlsWrongHostname, ErrorKind::SaslFailed, ErrorKind::Refused] {
        let cut_off = with_logins(failed(kind), Outcome::Works).await;
        assert_needs_acceptance(ask, &cut_off, Verdict::Blocked, Waiver::Id("followers-connect"));
    }
    for (at_itself, at_other) in [
        (Outcome::Works, Outcome::Works),
        (failed(ErrorKind::TimedOut), Outcome::Works),
        (failed(ErrorKind::SaslFailed), failed(ErrorKind::TimedOut)),
    ] {
        let unproven = accepting(
            with_logins(at_itself, at_other).await,
            [Waiver::Id("followers-connect")],
        );
        let report = ask(&unproven);
        assert!(!report.verdict.is_yes(), "{}", report.summary);
    }
}

/// Otherwise, the running node would prove that its listener works.
#[tokio::test(start_paused = true)]
async fn leader_without_followers_rebuts_no_flaw() {
    let cluster = snapshot("nothing-begun").await;
    let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), OF_BROKER);
    let listener = OwnListener {
        name: "PLAINTEXT".to_owned(),
        obstacle: Some(Obstacle::Fault("the keystore has no key".to_owned())),
        expiry: None,
        certificate_error: None,
        principal_error: None,
    };
    trial(&mut snapshot).host = Some(Host {
        listeners: vec![listener],
        ..host(&cluster, 1)
    });
    assert_eq!(ask(&snapshot).verdict, Verdict::Complete);
    add_lone_leader(&mut snapshot);
    assert!(closing_checks(&ask(&snapshot)).contains(&"listeners-open"));
}

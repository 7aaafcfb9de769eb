//! A gate refuses no step only because of our order, or because of a flag that the cluster makes unnecessary.

use kraft_check::facts::subject::Subject;
use kraft_check::probe::snapshot::{NodeId, Snapshot};
use kraft_check::report::exit::for_report;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::Fault;
use support::random::all_or_some;
use support::simulated::limited::{Hidden, Permission};
use support::simulated::situations::{Addresses, CONTROLLERS, clusters, happen, snapshot};

use crate::harness::acceptance::closing_checks;
use crate::harness::gates::ask_for;
use crate::unknown::hidden::every_fault;

/// A phase, and the gate of a rolling restart in which at least two nodes remain.
const STEPS: [(&str, &str); 6] = [
    ("quorum-up", "brokers-in-migration"),
    ("broker-1-in-migration-mode", "brokers-in-migration"),
    ("broker-1-on-kraft", "brokers-migrated"),
    ("broker-3-on-kraft", "finalized"),
    ("broker-1-back-in-migration-mode", "rollback"),
    ("broker-1-back-on-zookeeper", "rollback"),
];

async fn observe(phase: &str, faults: &[(NodeId, Fault)], hidden: Option<Hidden>) -> Snapshot {
    let (_, cluster) = clusters().into_iter().find(|(id, _)| id == phase).expect("a phase");
    let snapshot = snapshot(&happen(faults, &cluster), Addresses::All, hidden).await;
    snapshot.expect("a snapshot")
}

fn in_any_order(gate: &str, node: Subject, snapshot: &Snapshot) -> Report {
    let mut snapshot = snapshot.clone();
    snapshot.expected.any_order = true;
    ask_for(gate, &[node], None, &snapshot)
}

/// The node that comes first, and one that would have to wait for it.
fn first_and_later(gate: &str, healthy: &Snapshot) -> (Subject, Subject) {
    let first = ask_for(gate, &[], None, healthy).next[0];
    let others = match first {
        Subject::Broker(_) => vec![Subject::Broker(3)],
        _ => CONTROLLERS.map(Subject::Controller).into(),
    };
    (
        first,
        others.into_iter().rfind(|it| *it != first).expect("another node"),
    )
}

#[tokio::test(start_paused = true)]
async fn later_node_may_go_first_unless_another_one_restarts() {
    for (phase, gate) in STEPS {
        let healthy = observe(phase, &[], None).await;
        let (first, later) = first_and_later(gate, &healthy);
        let waiting = ask_for(gate, &[later], None, &healthy);
        assert_eq!(waiting.verdict, Verdict::NotYet, "{phase}: {}", waiting.summary);
        assert_eq!(waiting.actions[0].cautions[0].id, "own-order", "{phase}");

        let open = in_any_order(gate, later, &healthy);
        assert_eq!(open.verdict, Verdict::Complete, "{phase}: {}", open.summary);

        let restarting = observe(phase, &[(first.id().expect("an id"), Fault::Down)], None).await;
        let closed = in_any_order(gate, later, &restarting);
        let waits_for_turn = closing_checks(&closed).iter().any(|id| id.starts_with("turn-to-"));
        assert!(
            !closed.verdict.is_yes() && waits_for_turn,
            "{phase}: {}",
            closed.summary
        );
    }
}

/// The first node gets all checks in our order, so it is the referee.
#[tokio::test(start_paused = true)]
async fn any_order_opens_no_gate_that_a_fault_closes() {
    let cases = STEPS
        .into_iter()
        .flat_map(|step| every_fault().into_iter().map(move |fault| (step, fault)));
    let mut closed = 0;
    for ((phase, gate), (id, fault)) in all_or_some(cases.filter(|((_, gate), _)| *gate != "rollback")) {
        let (first, later) = first_and_later(gate, &observe(phase, &[], None).await);
        let snapshot = observe(phase, &[(id, fault)], None).await;
        let in_order = ask_for(gate, &[first], None, &snapshot);
        let any_order = in_any_order(gate, first, &snapshot);
        // A node that must wait for its turn gets no other check, so the gate without a node stands in.
        let referee = if is_only_later(&in_order) {
            &ask_for(gate, &[], None, &snapshot)
        } else {
            &in_order
        };
        assert_eq!(
            any_order.verdict.is_yes(),
            referee.verdict.is_yes(),
            "{phase}, {id}={fault:?}: {} {}",
            referee.summary,
            any_order.summary
        );
        if first.id() != Some(id) && !in_order.verdict.is_yes() && !is_only_later(&in_order) {
            let report = in_any_order(gate, later, &snapshot);
            assert_ne!(
                report.verdict,
                Verdict::Complete,
                "{phase}, {id}={fault:?}: {}",
                in_order.summary
            );
            closed += 1;
        }
    }
    assert!(closed > 10, "only {closed} faults close a gate");
}

/// An election can change the order.
fn is_only_later(report: &Report) -> bool {
    report.summary.to_string().contains("comes first")
}

#[tokio::test(start_paused = true)]
async fn replicas_show_a_stopped_broker_without_expected_brokers() {
    let hidden_topics = Some(Hidden::Permission(Permission::DescribeOtherTopics));
    for (phase, gate) in [
        ("quorum-up", "brokers-in-migration"),
        ("controllers-removed", "rollback"),
    ] {
        for (faults, hidden, is_open) in [
            (&[][..], None, true),
            (&[(3, Fault::Down)], None, false),
            (&[], hidden_topics, false),
        ] {
            let mut snapshot = observe(phase, faults, hidden).await;
            snapshot.expected.brokers = None;
            let report = ask_for(gate, &[Subject::Broker(1)], None, &snapshot);
            assert_eq!(for_report(&report).code == 0, is_open, "{phase}: {}", report.summary);
        }
    }
}

//! The gate of a rolling step, asked about a node that is down.

use std::sync::Arc;

use kraft_check::engine::addendum::Addendum;
use kraft_check::facts::subject::Subject;
use kraft_check::probe::snapshot::{NodeId, Snapshot, Waiver};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status_with_file;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::Fault::{self, Down};
use kraft_check::simulator::{Cluster, Mode};
use support::answers::printed_acceptances;
use support::random::all_or_some;
use support::simulated::situations::{Addresses, CONTROLLERS, happen, snapshot};

use crate::harness::acceptance::{accepting, closing_checks};
use crate::harness::gates::{gate, restart};
use crate::harness::next_file::trial;
use crate::unknown::hidden::every_fault;
use crate::verdicts::restart::step_by_start::{in_phase, observe};
use support::simulated::hosts::{on_host, subject};

/// A phase, the position of the stage that is due, and a node that hasn't taken its step.
const DUE: [(&str, usize, NodeId); 6] = [
    ("quorum-up", 1, 2),
    ("broker-2-in-migration-mode", 1, 3),
    ("metadata-copied", 2, 2),
    ("broker-2-on-kraft", 2, 3),
    ("broker-3-on-kraft", 3, 3002),
    ("controller-3001-without-the-flag", 3, 3003),
];

fn ask(position: usize, id: NodeId, snapshot: &Snapshot) -> Report {
    gate(STAGES[position], Some(subject(id)), snapshot)
}

/// A person says that the node has no process, and vouches for the topic ids on its disk if it is down.
async fn ask_about_ended(position: usize, id: NodeId, cluster: &Cluster) -> Report {
    let mut snapshot = observe(cluster).await;
    snapshot.expected.any_order = true;
    snapshot.expected.accepted.insert(Waiver::Id("process-ended"));
    let answer = ask(position, id, &snapshot);
    if cluster.is_listening(id) || closing_checks(&answer) != ["replica-ids-visible"] {
        return answer;
    }
    ask(
        position,
        id,
        &accepting(snapshot, [Waiver::Id("replicas-have-topic-id")]),
    )
}

fn first_action(report: &Report) -> (&str, &[Subject]) {
    (report.actions[0].id, &report.actions[0].nodes)
}

/// The stop of a node neither opens nor closes its gate.
#[tokio::test(start_paused = true)]
async fn start_needs_what_the_restart_needs() {
    let mut differences = Vec::new();
    for (phase, position, id) in DUE {
        let healthy = in_phase(phase);
        let of_others = every_fault().into_iter().filter(|(node, _)| *node != id);
        for faults in all_or_some(of_others).map(|fault| vec![fault]).chain([Vec::new()]) {
            let running = happen(&faults, &healthy);
            let restart = ask_about_ended(position, id, &running).await;
            let start = ask_about_ended(position, id, &happen(&[(id, Down)], &running)).await;
            // The fault of a controller only shows while it leads or is asked, and the stop can change that. So can the
            // choice of the one broker that is asked for the reassignments.
            let can_surface = faults
                .iter()
                .any(|(node, fault)| CONTROLLERS.contains(node) || *fault == Fault::ReassignmentsDenied);
            let (may_restart, may_start) = (restart.verdict.is_yes(), start.verdict.is_yes());
            if may_restart != may_start && (may_start || !can_surface) {
                differences.push(format!("{phase} {faults:?}: {} | {}", restart.summary, start.summary));
            }
        }
    }
    assert!(differences.is_empty(), "{differences:#?}");
}

#[tokio::test(start_paused = true)]
async fn only_the_host_can_open_the_gate_and_the_others_wait() {
    for (phase, position, id) in DUE {
        let snapshot = observe(&happen(&[(id, Down)], &in_phase(phase))).await;
        let elsewhere = ask(position, id, &snapshot);
        assert_eq!(
            (elsewhere.verdict, first_action(&elsewhere)),
            (Verdict::NotYet, ("ask-on-host", &[subject(id)][..])),
            "{phase}"
        );
        assert_ne!(ask(position, id - 1, &snapshot).verdict, Verdict::Complete, "{phase}");
        assert_ne!(gate(STAGES[position], None, &snapshot).verdict, Verdict::Complete);
    }
}

#[tokio::test(start_paused = true)]
async fn open_gate_has_the_changes_of_its_step() {
    for (phase, position, id) in DUE {
        let running = ask_about_ended(position, id, &in_phase(phase)).await;
        let stopped = ask_about_ended(position, id, &happen(&[(id, Down)], &in_phase(phase))).await;
        assert_eq!(first_action(&stopped), first_action(&running), "{phase}");
        assert!(stopped.actions[0].config.is_some(), "{phase}");
    }
}

#[tokio::test(start_paused = true)]
async fn process_without_a_port_keeps_its_gate_closed() {
    let mut starting = in_phase("metadata-copied");
    let down = observe(&happen(&[(2, Down)], &starting)).await;
    starting.restart_broker(2, Mode::Kraft);
    let answer = ask(2, 2, &on_host(down, 2, &starting, &starting));
    assert_eq!(
        (answer.verdict, first_action(&answer).0),
        (Verdict::NotYet, "wait-for-process")
    );
}

/// Broker 3 has a replica of every partition. Brokers 1 and 2 share one if `are_neighbours`.
async fn start_of_two(are_neighbours: bool, at_once: Option<usize>) -> Report {
    let mut cluster = in_phase("metadata-copied");
    let partitions = Arc::make_mut(&mut cluster.topics)
        .iter_mut()
        .flat_map(|it| &mut it.partitions);
    for (partition, own) in partitions.zip([1, 2].into_iter().cycle()).skip(are_neighbours.into()) {
        (partition.replicas, partition.in_sync, partition.leader) = (vec![3, own], vec![3, own], Some(3));
    }
    let mut snapshot = observe(&happen(&[(1, Down), (2, Down)], &cluster)).await;
    snapshot.expected.at_once = at_once;
    snapshot.expected.accepted.insert(Waiver::Id("process-ended"));
    ask(2, 2, &snapshot)
}

#[tokio::test(start_paused = true)]
async fn stopped_brokers_only_start_together_if_they_can_be_one_round() {
    let in_round = start_of_two(false, Some(2)).await;
    assert_eq!(in_round.verdict, Verdict::Complete, "{}", in_round.summary);
    for (are_neighbours, at_once) in [(false, None), (false, Some(1)), (true, Some(2))] {
        let alone = start_of_two(are_neighbours, at_once).await;
        assert_eq!(first_action(&alone), ("start-node", &[Subject::Broker(1)][..]));
    }
}

#[tokio::test(start_paused = true)]
async fn start_that_begins_the_metadata_migration_needs_the_topic_ids_on_its_disk() {
    let before = in_phase("broker-2-in-migration-mode");
    let stopped = happen(&[(3, Down)], &before);
    let elsewhere = accepting(observe(&stopped).await, [Waiver::Id("process-ended")]);
    let of_restart = restart(&[Subject::Broker(3)], &elsewhere);
    for closed in [ask(1, 3, &elsewhere), of_restart] {
        assert_eq!(closing_checks(&closed), ["replica-ids-visible"], "{}", closed.summary);
        assert!(printed_acceptances(&closed).contains(&Waiver::Id("replicas-have-topic-id")));
    }
    let mut with_flag = before;
    with_flag.restart_broker(3, Mode::Migration);
    let with_disk = on_host(elsewhere.clone(), 3, &with_flag, &stopped);
    for snapshot in [with_disk, accepting(elsewhere, [Waiver::Id("replicas-have-topic-id")])] {
        assert_eq!(ask(1, 3, &snapshot).verdict, Verdict::Complete);
    }
}

#[tokio::test(start_paused = true)]
async fn file_on_another_host_doesnt_show_that_the_process_has_ended() {
    let stopped = happen(&[(2, Down)], &in_phase("metadata-copied"));
    let mut snapshot = on_host(observe(&stopped).await, 2, &in_phase("broker-2-on-kraft"), &stopped);
    assert_eq!(ask(2, 2, &snapshot).verdict, Verdict::Complete);
    trial(&mut snapshot).host = None;
    assert_eq!(closing_checks(&ask(2, 2, &snapshot)), ["process-ended"]);
}

/// Neither may start through this gate, and neither waits for its turn.
#[tokio::test(start_paused = true)]
async fn node_that_hangs_or_is_past_the_step_gets_other_advice() {
    for (position, id, fault) in [(1, 1, Down), (2, 2, Fault::Silent)] {
        let answer = ask_about_ended(position, id, &happen(&[(id, fault)], &in_phase("broker-1-on-kraft"))).await;
        assert!(!answer.verdict.is_yes(), "{}", answer.summary);
        assert_ne!(first_action(&answer).0, "wait-for-turn");
    }
}

#[tokio::test(start_paused = true)]
async fn replicas_show_a_stopped_broker_that_no_flag_names() {
    let cluster = happen(&[(3, Down)], &in_phase("quorum-up"));
    let snapshot = snapshot(&cluster, Addresses::Bootstrap, None)
        .await
        .expect("a snapshot");
    for (id, verdict) in [(3, Verdict::Complete), (4, Verdict::Unknown)] {
        assert_eq!(restart(&[Subject::Broker(id)], &snapshot).verdict, verdict);
    }
}

#[tokio::test(start_paused = true)]
async fn killed_zookeeper_broker_waits_for_the_end_of_its_session() {
    let mut cluster = in_phase("nothing-begun");
    cluster.stop(3);
    let broker = Subject::Broker(3);
    let killed = on_host(observe(&cluster).await, 3, &cluster, &cluster);
    let status = status_with_file(&killed, Some(broker), None, Addendum::default());
    for answer in [restart(&[broker], &killed), status] {
        assert_eq!(
            (answer.verdict, first_action(&answer).0),
            (Verdict::NotYet, "wait-for-session"),
            "{}",
            answer.summary
        );
    }
    cluster.advance(20_000);
    let expired = restart(&[broker], &on_host(observe(&cluster).await, 3, &cluster, &cluster));
    assert_eq!(expired.verdict, Verdict::Complete, "{}", expired.summary);
}

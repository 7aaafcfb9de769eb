//! What only this host sees isn't the state of the cluster, and a broker with old metadata isn't healthy.

use kraft_check::facts::subject::Subject::Broker;
use kraft_check::probe::snapshot::{
    Error, ErrorKind, LeaderEpochs, Node, NodeId, NodeKind, Peer, Quorum, Response, Snapshot, Waiver,
};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::status::status;
use kraft_check::report::{Presence, Report, Verdict};
use kraft_check::simulator::Fault;
use support::simulated::endpoint;

use crate::harness::gates::{restart, rollback};
use crate::harness::worded::Worded;
use crate::simulator::rehearsed::HeldRehearsal;
use crate::verdicts::migration::gates::snapshot as in_phase;
use crate::verdicts::upgrade::to_kafka_4::{nodes, snapshot as with_faults};

/// The responses of this broker, one for each probe.
fn responses(snapshot: &mut Snapshot, id: NodeId) -> impl Iterator<Item = &mut Node> {
    snapshot
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.nodes)
        .filter(move |node| node.endpoint == endpoint(id))
}

/// The broker has stopped before the first probe, but the cluster hasn't noticed.
pub(crate) fn kill(snapshot: &mut Snapshot, id: NodeId) {
    fail(snapshot, id, ErrorKind::Refused);
    let mut first_fetch = None;
    for node in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
        let Ok(Quorum::Leader(quorum)) = &mut node.quorum.result else {
            continue;
        };
        for observer in quorum.observers.iter_mut().filter(|observer| observer.id == id) {
            observer.last_fetch = *first_fetch.get_or_insert(observer.last_fetch);
        }
    }
}

fn fail(snapshot: &mut Snapshot, id: NodeId, kind: ErrorKind) {
    for node in responses(snapshot, id) {
        let api_versions = Response {
            result: Err(Error::new(kind, "the error")),
            ..Response::default()
        };
        *node = Node {
            endpoint: endpoint(id),
            api_versions,
            ..Node::default()
        };
    }
}

fn presence(report: &Report, id: NodeId) -> Presence {
    report
        .nodes
        .iter()
        .find(|node| node.node == Some(Broker(id)))
        .expect("a broker")
        .presence
}

#[tokio::test(start_paused = true)]
async fn listed_broker_that_this_host_cannot_reach_is_unknown_in_every_answer() {
    let errors = [
        ErrorKind::UnknownHost,
        ErrorKind::DnsFailed,
        ErrorKind::ConnectTimedOut,
        ErrorKind::Unreachable,
    ];
    for (phase, kind) in ["nothing-begun", "finalized"]
        .into_iter()
        .flat_map(|phase| errors.map(|kind| (phase, kind)))
    {
        let mut snapshot = in_phase(phase).await;
        fail(&mut snapshot, 3, kind);
        for report in [health(&snapshot), restart(&[Broker(2)], &snapshot)] {
            assert_eq!(
                (report.verdict, presence(&report, 3)),
                (Verdict::Unknown, Presence::NotReached),
                "{phase}"
            );
            assert_eq!(
                report.problems[0].message,
                "Broker 3 (simulated.example:3) can't be reached: the error."
            );
            assert!(
                report.actions.iter().all(|action| action.id != "start-node"),
                "{phase}, {kind:?}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn refusing_broker_is_down_unless_it_keeps_fetching_the_log() {
    for (phase, expected) in [("nothing-begun", Presence::Down), ("finalized", Presence::NotReached)] {
        let mut snapshot = in_phase(phase).await;
        fail(&mut snapshot, 3, ErrorKind::Refused);
        assert_eq!(presence(&status(&snapshot, None), 3), expected, "{phase}");
        assert!(!restart(&[Broker(2)], &snapshot).verdict.is_yes(), "{phase}");
    }
}

#[tokio::test(start_paused = true)]
async fn broker_with_old_metadata_must_not_take_over() {
    let misses_topic: fn(&mut LeaderEpochs) = |epochs| epochs.partitions -= 1;
    let misses_election: fn(&mut LeaderEpochs) = |epochs| epochs.sum = epochs.sum.map(|sum| sum - 1);
    for phase in ["nothing-begun", "metadata-copied", "broker-1-on-kraft"] {
        for miss in [misses_topic, misses_election] {
            let mut snapshot = in_phase(phase).await;
            // One probe can meet a change on its way.
            responses(&mut snapshot, 3)
                .skip(1)
                .flat_map(|node| &mut node.leader_epochs.result)
                .for_each(miss);
            assert_eq!(restart(&[Broker(2)], &snapshot).verdict, Verdict::Complete, "{phase}");

            responses(&mut snapshot, 3)
                .take(1)
                .flat_map(|node| &mut node.leader_epochs.result)
                .for_each(miss);
            for report in [status(&snapshot, None), restart(&[Broker(2)], &snapshot)] {
                let cause = report
                    .problems
                    .first()
                    .map(|problem| (problem.id, problem.nodes.clone()));
                assert_eq!(cause, Some(("broker-gets-metadata", vec![Broker(3)])), "{phase}");
            }
            assert_eq!(restart(&[Broker(3)], &snapshot).verdict, Verdict::Complete, "{phase}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn rollback_can_continue_if_the_controllers_no_longer_reach_a_broker() {
    let mut snapshot = in_phase("broker-1-on-kraft").await;
    responses(&mut snapshot, 3)
        .flat_map(|node| &mut node.leader_epochs.result)
        .for_each(|it| it.partitions -= 1);
    let closed = rollback(None, &snapshot);
    let acceptance = closed
        .actions
        .iter()
        .find(|action| action.id == "accept-risk")
        .expect("a way out");
    assert_eq!(acceptance.solves, ["controllers-work"]);
    snapshot.expected.accepted.insert(Waiver::Id("controllers-work"));
    let open = rollback(None, &snapshot);
    assert_eq!(
        (open.verdict, open.actions[0].id),
        (Verdict::Complete, "stop-controllers"),
        "{}",
        open.summary
    );
}

#[tokio::test(start_paused = true)]
async fn start_mentions_a_firewall_unless_another_node_confirms_the_stop() {
    for (phase, expected) in [("nothing-begun", true), ("finalized", false)] {
        let mut snapshot = in_phase(phase).await;
        kill(&mut snapshot, 3);
        let start = &status(&snapshot, None).actions[0];
        assert_eq!(
            (start.id, start.text().contains("firewall")),
            ("start-node", expected),
            "{}",
            start.text()
        );
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_broker_that_advertises_localhost_is_blamed() {
    let mut snapshot = in_phase("nothing-begun").await;
    for id in 1..=3 {
        let peer = Peer {
            address: format!("192.0.2.{id}:9092"),
            server_name: None,
        };
        responses(&mut snapshot, id).for_each(|node| node.peer = Some(peer.clone()));
    }
    for node in responses(&mut snapshot, 3) {
        node.metadata.result.as_mut().expect("metadata").brokers = [].into();
        let mut properties = node.configs.result.as_mut().expect("settings").properties.iter_mut();
        properties.find(|(name, _)| name == "listeners").expect("a listener").1 =
            Some("PLAINTEXT://localhost:9091".into());
    }
    let report = health(&snapshot);
    assert_eq!(
        (report.problems[0].id, report.actions[0].id),
        ("broker-address-works", "correct-advertised-listener")
    );
    assert!(
        report.problems.iter().all(|problem| problem.nodes == [Broker(3)]),
        "{:#?}",
        report.problems
    );
}

#[test]
fn no_broker_restarts_while_zookeeper_brokers_get_no_new_leaders() {
    for (fault, cause) in [
        ("3002=dual-write-stopped", "dual-write-active"),
        ("2=zookeeper-down", "zookeeper-runs"),
    ] {
        let ask = |phase| HeldRehearsal::at(phase, &format!("--brokers 3 --fault {fault}")).ask("gate restart 1");
        assert_eq!(ask("broker-1-on-kraft")["problems"][0]["id"], cause);
        assert_eq!(ask("broker-3-on-kraft")["verdict"], "open", "{fault}");
    }
}

#[tokio::test(start_paused = true)]
async fn silent_handshake_names_the_protocol_before_a_restart() {
    let mut snapshot = with_faults("broker-3-on-kraft", &[(3002, Fault::Silent)]).await;
    for node in nodes(&mut snapshot, NodeKind::Controller) {
        if let Err(error) = &mut node.api_versions.result {
            *error = Error::new(ErrorKind::TimedOut, "no TLS handshake within 5 s");
        }
    }
    let text = health(&snapshot).actions[0].text();
    assert!(text.contains("security.protocol"), "{text}");
}

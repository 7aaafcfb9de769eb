//! A line of the next file decides what a start changes: a duty that the controllers hand back, or the protocol.

use kraft_check::engine::gate::Gate;
use kraft_check::probe::snapshot::{NodeKind, Snapshot, Waiver};
use kraft_check::questions::{ask, restart, rollback};
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Fault, Mode};
use support::simulated::hosts::Start;
use support::simulated::situations::happen;

use super::changes::Host;
use crate::harness::acceptance::{assert_needs_acceptance, closing_checks};
use crate::harness::gates;
use crate::verdicts::migration::gates::{OF_2_8, limit_node, snapshot};
use crate::verdicts::restart::step_by_start::in_phase;
use crate::verdicts::upgrade::to_kafka_4::{nodes, set};

/// `ConfigSource` of a line in the file.
const IN_FILE: i8 = 4;
const DELETION: &str = "delete.topic.enable";
const PROTOCOL: &str = "inter.broker.protocol.version";

/// Broker 1, whose next file has this value, or lacks the line.
fn broker(phase: &str, is_down: bool, mode: Mode, (name, value): (&str, Option<&str>)) -> Host {
    let faults = Vec::from_iter(is_down.then_some((1, Fault::Down)));
    let mut host = Host::new(happen(&faults, &in_phase(phase)), 1, Start::Broker(mode));
    let others = host.file.lines().filter(|line| !line.starts_with(name));
    let lines = others
        .map(ToOwned::to_owned)
        .chain(value.map(|value| format!("{name}={value}")));
    host.file = lines.collect::<Vec<_>>().join("\n");
    host
}

fn with_line(mut snapshot: Snapshot, kind: NodeKind, name: &str, value: &str) -> Snapshot {
    let running = nodes(&mut snapshot, kind).filter(|node| node.configs.result.is_ok());
    running.for_each(|node| set(node, name, value, IN_FILE));
    snapshot
}

fn printed_value<'a>(report: &'a Report, name: &str) -> Option<&'a str> {
    let config = report.actions.first()?.config.as_ref()?;
    config.set.iter().find(|(own, _)| **own == *name)?.1.as_deref()
}

#[tokio::test(start_paused = true)]
async fn file_of_a_rollback_keeps_the_duties_of_the_controllers() {
    let ways: [(&'static Gate, bool); 3] = [
        (&rollback::gate::GATE, false),
        (&rollback::gate::GATE, true),
        (&restart::GATE, true),
    ];
    for (gate, is_down) in ways {
        for (value, closing) in [(None, vec!["file-adds-no-access"]), (Some("false"), Vec::new())] {
            let host = broker("broker-1-on-kraft", is_down, Mode::Migration, (DELETION, value));
            let snapshot = with_line(host.snapshot_of(gate).await, NodeKind::Controller, DELETION, "false");
            let answer = ask(gate, &host.arguments(gate), &snapshot);
            assert_eq!(closing_checks(&answer), closing, "{}: {}", gate.id, answer.summary);
            assert_eq!(answer.verdict.is_yes(), closing.is_empty());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn controllers_only_stop_once_the_brokers_have_their_duties() {
    let back = |snapshot: &Snapshot| gates::rollback(None, snapshot);
    let strict = async |phase| with_line(snapshot(phase).await, NodeKind::Controller, DELETION, "false");
    assert_eq!(
        printed_value(&back(&strict("broker-1-on-kraft").await), DELETION),
        Some("false")
    );

    let weaker = strict("broker-3-back-in-migration-mode").await;
    assert_needs_acceptance(back, &weaker, Verdict::Blocked, Waiver::Id("broker-is-as-strict"));
    assert_eq!(printed_value(&back(&weaker), DELETION), Some("false"));
    let repaired = with_line(weaker, NodeKind::Broker, DELETION, "false");
    assert_eq!(back(&repaired).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn protocol_only_rises_on_purpose() {
    let gate = &restart::GATE;
    for is_down in [false, true] {
        for value in [None, Some("3.8"), Some("3.9")] {
            let host = broker("nothing-begun", is_down, Mode::Zookeeper, (PROTOCOL, value));
            let snapshot = with_line(host.snapshot_of(gate).await, NodeKind::Broker, PROTOCOL, "3.8-IV0");
            let answer = |snapshot: &Snapshot| ask(gate, &host.arguments(gate), snapshot);
            let report = answer(&snapshot);
            if value.is_some() {
                assert_eq!(report.verdict, Verdict::Complete, "{value:?}: {}", report.summary);
            } else {
                assert_needs_acceptance(answer, &snapshot, Verdict::Blocked, Waiver::Id("protocol-kept"));
                assert_eq!(printed_value(&report, PROTOCOL), Some("3.8"));
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn protocol_does_not_rise_above_the_release_of_another_broker() {
    let gate = &restart::GATE;
    for is_down in [false, true] {
        let host = broker("nothing-begun", is_down, Mode::Zookeeper, (PROTOCOL, Some("3.9")));
        let mut snapshot = with_line(host.snapshot_of(gate).await, NodeKind::Broker, PROTOCOL, "2.8-IV1");
        for other in nodes(&mut snapshot, NodeKind::Broker).filter(|node| node.endpoint.port == 2) {
            limit_node(other, &OF_2_8);
        }
        let report = ask(gate, &host.arguments(gate), &snapshot);
        assert!(
            closing_checks(&report).contains(&"protocol-understood"),
            "{}",
            report.summary
        );
    }
}

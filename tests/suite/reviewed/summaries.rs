//! Compares the status of every recording, and the result for every stage, with a reviewed text file.

use std::fmt::Write as _;

use kraft_check::facts::subject::{Subject, list};
use kraft_check::probe::snapshot::{ErrorKind, Node};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::report::{Report, Warning};
use support::answers::{ON_KRAFT, broker, broker_at, leader, probe, scrape, snapshot, standby};

use crate::reviewed::hold;
use crate::reviewed::recorded::{Recorded, recorded};

#[test]
fn every_recording_has_the_reviewed_summaries() {
    let mut text = String::new();
    for Recorded {
        name,
        snapshot,
        reports,
        ..
    } in recorded()
    {
        let _ = writeln!(text, "{name}");
        describe(&mut text, "status", &status(snapshot, None));
        for (stage, report) in STAGES.iter().zip(reports) {
            describe(&mut text, stage.id, report);
        }
    }
    hold("verdict-words.txt", &text);
}

/// Problems, actions and warnings are listed with their ids and nodes.
fn describe(text: &mut String, command: &str, report: &Report) {
    let _ = writeln!(text, "  {command}: {}: {}", report.verdict_word(), report.summary);
    let entry = |id: &str, nodes: &[Subject]| {
        if nodes.is_empty() {
            id.to_owned()
        } else {
            format!("{id} ({})", list(nodes))
        }
    };
    let problems = report.problems.iter().map(|problem| entry(problem.id, &problem.nodes));
    let actions = report.actions.iter().map(|action| entry(action.id, &action.nodes));
    let warnings = report
        .warnings
        .iter()
        .map(|note| entry(note.id, note.subject.as_slice()));
    // Warnings hardly depend on the stage.
    let warnings = warnings.filter(|_| command == "status").collect::<Vec<_>>();
    for (label, entries) in [
        ("problems", problems.collect()),
        ("next", actions.collect()),
        ("warnings", warnings),
    ] {
        if !entries.is_empty() {
            let _ = writeln!(text, "    {label}: {}", entries.join(", "));
        }
    }
}

fn warnings(brokers: &[i32], change: impl FnOnce(&mut kraft_check::probe::snapshot::Probe)) -> Vec<&'static str> {
    let leader = leader(3001, &[(3002, Some(400))]);
    // The broker forwards the request to the leader and returns the same response.
    let broker = Node {
        quorum: leader.quorum.clone(),
        ..broker(1, ON_KRAFT, false)
    };
    let nodes = [leader, standby(3002), broker];
    let mut probe = probe(nodes, [scrape(3001, 1.0), scrape(3002, 1.0)]);
    change(&mut probe);
    let report = evaluate(STAGES[0], &snapshot(brokers, &[3001, 3002], [probe]));
    // The controllers don't respond to every request.
    let is_error = |id: &str| ErrorKind::all().any(|kind| kind.id() == id);
    report
        .warnings
        .iter()
        .map(|note: &Warning| note.id)
        .filter(|id| !is_error(id))
        .collect()
}

#[test]
fn each_unusual_condition_gives_exactly_one_warning() {
    assert_eq!(warnings(&[1], |_| ()), Vec::<&str>::new());
    assert_eq!(
        warnings(&[1], |probe| probe.scrapes[1] = scrape(3002, 2.0)),
        ["controller-state-differs"]
    );
    assert_eq!(
        warnings(&[1], |probe| probe.nodes.push(broker(3002, ON_KRAFT, true))),
        ["combined-node"]
    );
    assert_eq!(warnings(&[], |probe| probe.nodes.truncate(2)), ["brokers-not-asked"]);
    // An address without a node id only matters while a broker is missing.
    assert_eq!(
        warnings(&[1], |probe| probe.nodes.push(broker_at(9, &[]))),
        Vec::<&str>::new()
    );
    assert_eq!(
        warnings(&[1, 2], |probe| probe.nodes.push(broker_at(9, &[]))),
        ["address-without-id"]
    );
    let twice = |probe: &mut kraft_check::probe::snapshot::Probe| probe.nodes.push(broker_at(9, &[(2, 9), (3, 9)]));
    assert_eq!(warnings(&[1, 2], twice), ["address-with-two-ids"]);
    let clusters = |probe: &mut kraft_check::probe::snapshot::Probe| {
        for (port, id) in [(1, "one"), (2, "two")] {
            let mut other = broker_at(port, &[(i32::from(port), port)]);
            other.metadata.result.as_mut().expect("it answers").cluster_id = Some(id.to_owned());
            probe.nodes.push(other);
        }
        probe.nodes.remove(2);
    };
    assert_eq!(warnings(&[1, 2], clusters), ["cluster-ids-differ"]);
}

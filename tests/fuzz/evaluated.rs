//! Judges a snapshot in every stage and renders it in every format. Each output must be well-formed.

use std::time::Duration;

use kraft_check::facts::subject::Subject;
use kraft_check::probe::snapshot::Snapshot;
use kraft_check::questions::migration::complete::{Options, evaluate_stages, evaluate_with};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::questions::second_probe::confirmation_delay;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::Report;
use serde::de::IgnoredAny;

const EVERYTHING: Style = Style {
    findings: true,
    every_finding: false,
    times: true,
    coloured: false,
    one_line: false,
    width: None,
};
/// Old receivers of plugin output read at most this many bytes.
const NAGIOS_MAX: usize = 4096;
const NODES: [Subject; 2] = [Subject::Broker(1), Subject::Controller(3001)];

pub(crate) fn judge(snapshot: &Snapshot) {
    for report in evaluate_stages(snapshot)
        .into_iter()
        .chain([status(snapshot, Some(Duration::ZERO))])
    {
        say(&report);
    }
    for (stage, node) in STAGES.iter().zip(NODES.iter().cycle()) {
        say(&evaluate_with(
            stage,
            Options {
                only: Some(*node),
                with_health: false,
            },
            snapshot,
        ));
    }
    // The result doesn't matter, but the call must return.
    let _ = confirmation_delay(snapshot);
}

fn say(report: &Report) {
    let text = |format| render(report, format, EVERYTHING, &[]);
    let json = text(Format::Json);
    assert!(serde_json::from_str::<IgnoredAny>(&json).is_ok(), "{json}");
    let nagios = text(Format::Nagios);
    assert!(nagios.len() <= NAGIOS_MAX, "{} bytes: {nagios}", nagios.len());
    for text in [text(Format::Human), json, nagios] {
        let controls = |c: char| c.is_control() && c != '\n';
        assert!(text.ends_with('\n') && !text.contains(controls), "{text:?}");
    }
}

//! The reports of all recordings for each stage, evaluated once for all tests.

use std::sync::OnceLock;

use kraft_check::probe::snapshot::Snapshot;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::Report;
use support::recordings::{accidents, snapshots, without_pages};

pub(crate) struct Recorded {
    pub(crate) name: &'static str,
    pub(crate) snapshot: &'static Snapshot,
    pub(crate) reports: Vec<Report>,
    /// Without the controllers' metrics.
    pub(crate) blind: Vec<Report>,
}

pub(crate) fn recorded() -> &'static [Recorded] {
    static EVALUATED: OnceLock<Vec<Recorded>> = OnceLock::new();
    let evaluated = |(name, snapshot): &'static (String, Snapshot)| Recorded {
        name,
        snapshot,
        reports: reports(snapshot),
        blind: reports(&without_pages(snapshot)),
    };
    EVALUATED.get_or_init(|| snapshots().iter().map(evaluated).collect())
}

pub(crate) struct Accident {
    pub(crate) name: &'static str,
    /// For each probe.
    pub(crate) reports: Vec<Vec<Report>>,
}

pub(crate) fn recorded_accidents() -> &'static [Accident] {
    static EVALUATED: OnceLock<Vec<Accident>> = OnceLock::new();
    let evaluated = |(name, probes): &'static (String, Vec<Snapshot>)| Accident {
        name,
        reports: probes.iter().map(reports).collect(),
    };
    EVALUATED.get_or_init(|| accidents().iter().map(evaluated).collect())
}

fn reports(snapshot: &Snapshot) -> Vec<Report> {
    STAGES.iter().map(|stage| evaluate(stage, snapshot)).collect()
}

//! Adds the next file of a node to a snapshot.

use kraft_check::kafka::model::ReportedSetting;
use kraft_check::kafka::server_properties::ServerProperties;
use kraft_check::probe::snapshot::trial::Trial;
use kraft_check::probe::snapshot::{NodeId, Snapshot};
use support::answers::probe_response;

/// `running` is the file with which the node has started.
pub(crate) fn with_file(snapshot: &Snapshot, id: NodeId, running: Option<&str>, next: &str) -> Snapshot {
    let settings = |text: &str| {
        ServerProperties::parse(text.into())
            .expect("a file")
            .settings(|name| !name.contains("password") && !name.contains("jaas"))
    };
    let reported = settings(running.unwrap_or_default())
        .lines
        .into_iter()
        .map(|line| ReportedSetting {
            name: line.name,
            kind: 0,
            is_in_file: true,
            in_file: line.value,
            ..ReportedSetting::default()
        });
    let settings = settings(next);
    let reported = probe_response(Ok(reported.collect()));
    let trial = Trial {
        id,
        settings,
        reported,
        is_running: running.is_some(),
        ..Trial::default()
    };
    let mut snapshot = snapshot.clone();
    snapshot.probes.last_mut().expect("a probe").trial = Some(Box::new(trial));
    snapshot
}

pub(crate) fn trial(snapshot: &mut Snapshot) -> &mut Trial {
    let probe = snapshot.probes.last_mut().expect("a probe");
    probe.trial.as_mut().expect("a file")
}

//! "Healthy" and exit code 0 never stand next to a problem.

use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::snapshot::{NodeId, NodeKind, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::Verdict;
use kraft_check::report::exit::for_report;
use kraft_check::report::metadata_state::MetadataState;
use support::recordings::snapshots;
use support::simulated::situations::{Addresses, CONTROLLERS, SITUATIONS, clusters, happen, snapshot};

fn with_error(snapshot: &Snapshot, controllers: &[NodeId], kind: ErrorKind) -> Snapshot {
    let mut snapshot = snapshot.clone();
    let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
    for node in nodes.filter(|node| node.node_kind == NodeKind::Controller && node.responds()) {
        if node.configured_id.is_some_and(|id| controllers.contains(&id)) {
            node.quorum.result = Err(Error::new(kind, "the login was rejected"));
        }
    }
    snapshot
}

#[tokio::test(start_paused = true)]
async fn no_healthy_answer_has_a_problem() {
    let mut all: Vec<(String, Snapshot)> = snapshots().to_vec();
    for (phase, cluster) in clusters() {
        for (situation, faults) in SITUATIONS {
            let probed = snapshot(&happen(faults, &cluster), Addresses::All, None).await;
            all.extend(probed.map(|it| (format!("{phase}, {situation}"), it)));
        }
    }
    let mut healthy = 0;
    let mut contradictions = Vec::new();
    for (name, snapshot) in all.iter().filter(|(_, it)| health(it).verdict == Verdict::Complete) {
        let kinds = [ErrorKind::TicketRejected, ErrorKind::SaslFailed, ErrorKind::TimedOut];
        let changed = kinds
            .iter()
            .flat_map(|kind| CONTROLLERS.map(|id| with_error(snapshot, &[id], *kind)));
        for report in changed.chain([snapshot.clone()]).map(|it| health(&it)) {
            let text = render(&report, Format::Human, Style::default(), &[]);
            let is_healthy = for_report(&report).code == 0 || text.starts_with("Healthy");
            healthy += usize::from(is_healthy);
            if is_healthy
                && (!report.problems.is_empty() || report.metadata_state == Some(MetadataState::DualWriteFails))
            {
                contradictions.push(format!("{name}: {text}"));
            }
        }
    }
    assert!(contradictions.is_empty(), "{}", contradictions.join("\n"));
    assert!(healthy > 100, "{healthy}");
}

#[tokio::test(start_paused = true)]
async fn controller_that_alone_rejects_the_login_is_blamed() {
    let (_, cluster) = clusters()
        .into_iter()
        .find(|(id, _)| id == "quorum-up")
        .expect("a phase");
    let healthy = snapshot(&cluster, Addresses::All, None).await.expect("a snapshot");
    let report = health(&with_error(&healthy, &[3002], ErrorKind::SaslFailed));
    let text = render(&report, Format::Human, Style::default(), &[]);
    assert_eq!(for_report(&report).code, 1, "{text}");
    assert!(text.contains("Next: correct the listener of controller 3002"), "{text}");

    let without_login = health(&with_error(&healthy, &CONTROLLERS, ErrorKind::SaslFailed));
    assert_eq!(for_report(&without_login).code, 77);
}

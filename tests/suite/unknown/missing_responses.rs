//! Removes responses from snapshots of simulated clusters, in every phase and with every fault that `health` detects.
//! Missing responses must never make a cluster healthy or unhealthy.

use kraft_check::facts::subject::Subject;
use kraft_check::framework::check::Check;
use kraft_check::kafka::ErrorKind;
use kraft_check::probe::snapshot::{Error, Response, Snapshot, recording};
use kraft_check::questions::health::cluster;
use kraft_check::questions::migration::complete::{Options, evaluate, evaluate_with};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::{FindingStatus, Report, Verdict};
use kraft_check::rules::guards::GUARDS;
use kraft_check::rules::health::{HEALTH, health_checks};
use kraft_check::simulator::{NodeFault, SharedCluster, Version, phases};
use std::sync::OnceLock;

use proptest::prelude::*;
use support::random::{all_or_some, config};
use support::simulated::cluster;

use crate::harness::schema;
use crate::verdicts::health::cluster::{CASES, FIVE, PHASES, QUORUM, probe_as_needed};

/// Phases of the rehearsal in which no controller is running, and all brokers use ZooKeeper.
const WITHOUT_CONTROLLERS: [&str; 2] = ["nothing-begun", "broker-3-back-on-zookeeper"];

/// Each test case checks one of this many slices of the snapshots.
const PARTS: usize = 16;

fn snapshots() -> &'static [(String, Snapshot)] {
    static SEEN: OnceLock<Vec<(String, Snapshot)>> = OnceLock::new();
    SEEN.get_or_init(|| {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build();
        runtime.expect("an event loop").block_on(async {
            let mut all = Vec::new();
            for (fault, befalls, ago_ms, _) in CASES {
                for (phase, begin) in PHASES {
                    let mut cluster = begin();
                    for node in befalls.of(&cluster) {
                        cluster.faults.add(NodeFault { node, fault });
                    }
                    cluster.advance(ago_ms);
                    let name = format!("{} of {befalls:?} {phase}", fault.name());
                    all.push((
                        name,
                        probe_as_needed(&SharedCluster::new(cluster), &FIVE, &QUORUM).await,
                    ));
                }
            }
            let walked = SharedCluster::new(cluster(Version::V3_7, 3, 3, 1));
            for phase in phases(&[1, 2, 3], &QUORUM) {
                walked.with(|cluster| phase.enter(cluster));
                all.push((phase.id, probe_as_needed(&walked, &[1, 2, 3], &QUORUM).await));
            }
            all
        })
    })
}

fn evaluated(snapshot: &Snapshot) -> Report {
    cluster::health(snapshot)
}

/// Replaces a successful response with a timeout. Errors stay unchanged.
fn forget<T>(answer: &mut Response<T>) {
    if answer.result.is_ok() {
        answer.result = Err(Error::new(ErrorKind::TimedOut, "no answer in time"));
    }
}

/// Removes each response for which the closure returns true. Can also remove the first probe.
fn forget_where(snapshot: &mut Snapshot, mut forgotten: impl FnMut() -> bool) {
    if forgotten() && forgotten() && snapshot.probes.len() > 1 {
        snapshot.probes.remove(0);
    }
    for probe in &mut snapshot.probes {
        for node in &mut probe.nodes {
            let answers: [&mut dyn FnMut(); 9] = [
                &mut || forget(&mut node.api_versions),
                &mut || forget(&mut node.metadata),
                &mut || forget(&mut node.quorum),
                &mut || forget(&mut node.cluster),
                &mut || forget(&mut node.configs),
                &mut || forget(&mut node.log),
                &mut || forget(&mut node.topics),
                &mut || forget(&mut node.min_isr),
                &mut || forget(&mut node.reassignments),
            ];
            answers.into_iter().filter(|_| forgotten()).for_each(|forget| forget());
        }
        probe
            .scrapes
            .iter_mut()
            .filter(|_| forgotten())
            .for_each(|scrape| forget(&mut scrape.metrics));
    }
}

/// Whether a required check fails. `all-topics-shown` doesn't count, because it is skipped without a metrics endpoint.
fn has_failing_required_check(report: &Report) -> bool {
    let fails = |finding_status| matches!(finding_status, FindingStatus::NotYet | FindingStatus::Unknown);
    let rests_on_pages = |check: &Check| check.is_optional || check.id == "all-topics-shown";
    let required = |id: &str| health_checks().any(|check| check.id == id && !rests_on_pages(check));
    report
        .findings
        .iter()
        .any(|finding| required(finding.id) && fails(finding.status))
}

proptest! {
    #![proptest_config(config(64))]

    #[test]
    fn missing_responses_never_flip_a_health_verdict(
        seed in prop::collection::vec(0_u8..100, 97),
        often in prop::sample::select(vec![2_u8, 10, 50, 90]),
        part in 0..PARTS,
    ) {
        for (name, snapshot) in snapshots().iter().skip(part).step_by(PARTS) {
            let before = evaluated(snapshot);
            let mut less = snapshot.clone();
            let mut chance = seed.iter().cycle();
            forget_where(&mut less, || *chance.next().expect("never ends") < often);
            let after = evaluated(&less);
            prop_assert!(!has_failing_required_check(&before) || after.verdict != Verdict::Complete, "{}", name);
            if before.verdict == Verdict::Complete {
                // Without the leader's own response, the other responses look like an election.
                let told = |finding: &&kraft_check::report::Finding| finding.status < FindingStatus::Unknown;
                let told: Vec<&str> = after.findings.iter().filter(told).map(|finding| finding.id).collect();
                prop_assert!(told.iter().all(|id| *id == "quorum-has-leader"), "{}: {:?}", name, told);
            }
        }
    }
}

#[test]
fn snapshots_cover_healthy_unhealthy_and_unknown_clusters() {
    let of = |verdict| {
        snapshots()
            .iter()
            .filter(|(_, snapshot)| evaluated(snapshot).verdict == verdict)
            .count()
    };
    let counts = [Verdict::Complete, Verdict::NotYet, Verdict::Unknown].map(of);
    assert!(counts.iter().all(|count| *count > 10), "{counts:?}");
}

#[test]
fn replayed_health_snapshot_gives_the_same_report() {
    for (name, snapshot) in all_or_some(snapshots()) {
        let again = recording::read(&recording::write(snapshot)).expect("a recording");
        let style = Style {
            findings: true,
            times: true,
            ..Style::default()
        };
        let write = |snapshot, format| render(&evaluated(snapshot), format, style, &[]);
        assert_eq!(write(snapshot, Format::Json), write(&again, Format::Json), "{name}");
        let json = serde_json::from_str(&write(snapshot, Format::Json)).expect("one document");
        schema::holds(&json);
        assert_eq!(json["verdict"], evaluated(snapshot).verdict.word(), "{name}");
        assert!(write(snapshot, Format::Nagios).len() <= 4096, "{name}");
    }
}

/// Evaluates a stage together with health.
fn both(number: usize, only: Option<Subject>, snapshot: &Snapshot) -> Report {
    evaluate_with(
        STAGES[number],
        Options {
            only,
            with_health: true,
        },
        snapshot,
    )
}

#[test]
fn stage_with_health_has_the_worse_of_both_verdicts() {
    for (name, snapshot) in all_or_some(snapshots()) {
        let health = evaluated(snapshot);
        for (number, stage) in STAGES.iter().enumerate() {
            let alone = evaluate(stage, snapshot);
            let together = both(number, None, snapshot);
            assert_eq!(
                together.verdict,
                alone.verdict.max(health.verdict),
                "{} of {name}",
                stage.id
            );
            let of_stage = together.stage.map(|stage| (stage.id, stage.verdict));
            assert_eq!(of_stage, Some((stage.id, alone.verdict)), "{name}");
            assert_eq!(
                together.access_denied,
                together.verdict == Verdict::Unknown && (alone.access_denied || health.access_denied)
            );
        }
    }
}

#[test]
fn unhealthy_cluster_gets_no_stage_actions() {
    let is_of_health = |action: &kraft_check::report::action::Action| {
        [
            "start-node",
            "choose-direction",
            "connect-controllers",
            "reconnect-controllers",
        ]
        .contains(&action.id)
            || action.id == "solve-problem" && !action.stops_nodes && action.config.is_none()
            || health_checks().any(|check| check.remedy.id == action.id)
            || GUARDS.iter().any(|guard| guard.remedy.id == action.id)
            || (action.id == "earlier-stage-first" && action.explain == HEALTH)
    };
    let mut withheld = 0;
    for (name, snapshot) in all_or_some(snapshots()) {
        for (number, stage) in STAGES.iter().enumerate() {
            let health = evaluated(snapshot);
            let together = both(number, None, snapshot);
            let has_advice = !together.actions.is_empty() || !together.problems.is_empty();
            assert!(
                has_advice || together.verdict < Verdict::NotYet,
                "{} of {name}",
                stage.id
            );
            if health.verdict == Verdict::Complete {
                assert_eq!(
                    together.actions.len(),
                    evaluate(stage, snapshot).actions.len(),
                    "{} of {name}",
                    stage.id
                );
                continue;
            }
            for action in &together.actions {
                // Without controllers, only the brokers can be healthy.
                let is_first_step = WITHOUT_CONTROLLERS.contains(&&**name) && action.id == "provision-controllers";
                assert!(
                    is_of_health(action) || is_first_step || action.explain == "lost-disk",
                    "unexpected action {} for {} of {name}",
                    action.id,
                    stage.id
                );
                withheld += usize::from(action.explain == HEALTH);
            }
        }
    }
    assert!(withheld > 0, "no snapshot withholds stage actions because of health");
}

#[test]
fn node_is_complete_only_in_a_healthy_cluster() {
    let migrated = 2;
    let mut held_back = 0;
    for (name, snapshot) in all_or_some(snapshots()) {
        let health = evaluated(snapshot);
        let node = Subject::Broker(2);
        let alone = evaluate_with(
            STAGES[migrated],
            Options {
                only: Some(node),
                with_health: false,
            },
            snapshot,
        );
        let together = both(migrated, Some(node), snapshot);
        assert_eq!(together.verdict, alone.verdict.max(health.verdict), "{name}");
        assert_eq!(together.only, Some(node));
        held_back += usize::from(alone.verdict == Verdict::Complete && health.verdict == Verdict::NotYet);
    }
    assert!(
        held_back > 0,
        "no snapshot has a complete broker in an unhealthy cluster"
    );
}

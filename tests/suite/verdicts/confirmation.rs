//! A guard blocks only if two probes detect it for the same subject.

use kraft_check::facts::subject::Subject;
use kraft_check::probe::snapshot::{ErrorKind, Probe};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::second_probe::confirmation_delay;
use kraft_check::report::{FindingStatus, Verdict};
use support::answers::{ON_KRAFT, ON_ZOOKEEPER, broker, leader, leadership, probe, scrape, silent, snapshot};

/// Two brokers on ZooKeeper, the first with the migration flag. `state` is the value of `ZkMigrationState`.
fn probe_at(second_broker_flag: bool, state: f64) -> Probe {
    let brokers = [
        broker(1, ON_ZOOKEEPER, true),
        broker(2, ON_ZOOKEEPER, second_broker_flag),
    ];
    let [one, two] = brokers;
    probe([leader(3001, &[]), one, two], [scrape(3001, state)])
}

fn lost_flag_probe() -> Probe {
    probe_at(false, 1.0)
}

fn all_flags_probe() -> Probe {
    probe_at(true, 1.0)
}

fn silent_probe() -> Probe {
    let mut probe = lost_flag_probe();
    for node in &mut probe.nodes {
        node.api_versions = silent();
        node.quorum = silent();
    }
    probe
}

/// Returns the status of broker-lost-migration-flag for broker 2, if it is affected, and the verdict.
fn after(probes: impl Into<Vec<Probe>>) -> (Option<FindingStatus>, Verdict) {
    let report = evaluate(STAGES[1], &snapshot(&[1, 2], &[3001], probes));
    let finding = report
        .findings
        .iter()
        .find(|finding| finding.id == "broker-lost-migration-flag" && finding.subject == Subject::Broker(2));
    (finding.map(|finding| finding.status), report.verdict)
}

#[test]
fn guard_blocks_only_if_both_probes_detect_it() {
    assert_eq!(
        after([lost_flag_probe(), lost_flag_probe()]),
        (Some(FindingStatus::Blocked), Verdict::Blocked)
    );
    assert_eq!(after([lost_flag_probe(), all_flags_probe()]), (None, Verdict::Complete));
    assert_eq!(
        after([all_flags_probe(), lost_flag_probe()]),
        (Some(FindingStatus::Unknown), Verdict::NotYet)
    );
    assert_eq!(
        after([lost_flag_probe(), silent_probe()]),
        (Some(FindingStatus::Unknown), Verdict::Unknown)
    );
    assert_eq!(
        after([silent_probe(), silent_probe()]),
        (Some(FindingStatus::Skipped), Verdict::Unknown)
    );
}

#[test]
fn danger_that_the_second_probe_cant_read_is_reported_as_unconfirmed() {
    let mut unreadable = lost_flag_probe();
    let versions = unreadable.nodes[2].api_versions.result.as_mut();
    versions.expect("a response of broker 2").zk_migration_ready = None;
    let snapshot = snapshot(&[1, 2], &[3001], [lost_flag_probe(), unreadable]);
    let report = evaluate(STAGES[1], &snapshot);
    let mut problems = report.problems.iter();
    let danger = problems.find(|problem| problem.check == Some("broker-lost-migration-flag"));
    let reason = danger.and_then(|problem| problem.error.as_ref());
    assert_eq!(
        reason.map(|error| error.kind),
        Some(ErrorKind::NotConfirmed),
        "{:?}",
        report.problems
    );
}

#[test]
fn one_probe_never_blocks() {
    assert_eq!(
        after([lost_flag_probe()]),
        (Some(FindingStatus::Unknown), Verdict::NotYet)
    );
}

#[test]
fn second_probe_is_needed_only_for_an_unconfirmed_guard() {
    let needs = |probes: Vec<Probe>| confirmation_delay(&snapshot(&[1, 2], &[3001], probes)).is_some();
    assert!(needs(vec![lost_flag_probe()]));
    assert!(!needs(vec![all_flags_probe()]));
    assert!(!needs(vec![silent_probe()]));
    assert!(!needs(vec![lost_flag_probe(), lost_flag_probe()]));
}

#[test]
fn each_guard_detects_only_its_own_condition() {
    let met_guards = |probe: &Probe| {
        let report = evaluate(STAGES[0], &snapshot(&[1, 2], &[3001], [probe.clone(), probe.clone()]));
        let blocked = report
            .findings
            .into_iter()
            .filter(|finding| finding.status == FindingStatus::Blocked);
        blocked.map(|finding| (finding.id, finding.subject)).collect::<Vec<_>>()
    };
    assert_eq!(
        met_guards(&lost_flag_probe()),
        [("broker-lost-migration-flag", Subject::Broker(2))]
    );
    assert_eq!(met_guards(&probe_at(true, 1.0)), []);
    assert_eq!(
        met_guards(&probe_at(false, 2.0)),
        [],
        "before the metadata migration, a missing flag isn't dangerous"
    );
    let both = |id| [(id, Subject::Broker(1)), (id, Subject::Broker(2))];
    assert_eq!(met_guards(&probe_at(true, 3.0)), both("finalized-over-zookeeper"));
    assert_eq!(
        met_guards(&probe_at(false, 3.0)),
        both("finalized-over-zookeeper"),
        "after finalizing, the broker's flag no longer matters"
    );
    assert_eq!(met_guards(&probe_at(true, 0.0)), both("quorum-without-migration"));
    let mut mixed = probe_at(true, 0.0);
    mixed.nodes[2] = broker(2, ON_KRAFT, false);
    assert_eq!(met_guards(&mixed), [("quorum-without-migration", Subject::Broker(1))]);
    let mut forgetful = probe_at(true, 1.0);
    let Ok(said) = &mut forgetful.nodes[0].api_versions.result else {
        panic!("controller 3001 doesn't respond")
    };
    said.zk_migration_ready = Some(false);
    assert_eq!(
        met_guards(&forgetful),
        [("voter-without-flag", Subject::Controller(3001))]
    );
    forgetful.scrapes = vec![scrape(3001, 3.0)];
    assert_eq!(
        met_guards(&forgetful),
        both("finalized-over-zookeeper"),
        "finalized-over-zookeeper replaces voter-without-flag"
    );
}

#[test]
fn two_leaders_in_one_epoch_are_blocked() {
    let mut other = leader(3002, &[]);
    let meets = |other: &kraft_check::probe::snapshot::Node| {
        let probe = probe(
            [leader(3001, &[]), other.clone(), broker(1, ON_KRAFT, false)],
            [scrape(3001, 1.0)],
        );
        let report = evaluate(STAGES[0], &snapshot(&[1], &[3001, 3002], [probe.clone(), probe]));
        let blocked = report
            .findings
            .into_iter()
            .filter(|finding| finding.status == FindingStatus::Blocked);
        blocked.map(|finding| finding.id).collect::<Vec<_>>()
    };
    assert_eq!(meets(&other), ["two-leaders"]);
    leadership(&mut other).epoch -= 1;
    assert_eq!(
        meets(&other),
        Vec::<&str>::new(),
        "a former leader might still report its old epoch"
    );
}

#[test]
fn wrong_protocol_version_is_suspected_only_if_brokers_fetch() {
    // One broker in migration mode, no registered broker, and state PRE_MIGRATION.
    let likelihoods = |observes: bool| {
        let mut leading = leader(3001, &[]);
        let replica = kraft_check::probe::snapshot::Replica {
            id: 1,
            ..leadership(&mut leading).voters[0]
        };
        leadership(&mut leading).observers = if observes { vec![replica] } else { Vec::new() };
        let mut scrape = scrape(3001, 2.0);
        let samples = &mut scrape.metrics.result.as_mut().expect("a page").samples;
        let name = "kafka_controller_kafkacontroller_migratingzkbrokercount".to_owned();
        samples.push(kraft_check::probe::snapshot::Sample {
            name,
            labels: Vec::new(),
            value: "0.0".to_owned(),
        });
        let probe = probe([leading, broker(1, ON_ZOOKEEPER, true)], [scrape]);
        let report = evaluate(STAGES[1], &snapshot(&[1], &[3001], [probe]));
        let copied = report
            .findings
            .into_iter()
            .find(|finding| finding.id == "metadata-copied")
            .expect("a finding");
        copied
            .causes
            .into_iter()
            .map(|cause| {
                (
                    cause.cause.driver_condition.map(|condition| condition.remedy.id),
                    cause.status.word(),
                )
            })
            .collect::<Vec<_>>()
    };
    assert_eq!(likelihoods(true), [(Some("brokers-protocol-version"), "shown")]);
    assert_eq!(likelihoods(false), [(Some("brokers-reach-controllers"), "shown")]);
}

#[test]
fn verdict_is_unknown_without_a_probe() {
    for stage in STAGES {
        assert_eq!(
            evaluate(stage, &snapshot(&[1], &[3001], [])).verdict,
            Verdict::Unknown,
            "{}",
            stage.id
        );
    }
}

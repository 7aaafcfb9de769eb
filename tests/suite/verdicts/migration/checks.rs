//! Every stage check: one change to a complete cluster makes exactly this check fail.
//! Covers the checks that never fail in the recordings of real migrations.

use kraft_check::facts::subject::Subject;
use kraft_check::framework::scope::Scope;
use kraft_check::kafka::ErrorKind;
use kraft_check::probe::snapshot::{Error, Node, Probe, Sample};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{FindingStatus, Report, Verdict};
use support::answers::{
    ON_KRAFT, ON_ZOOKEEPER, broker, broker_at, cluster_check, leader, leadership, probe, probe_response, scrape,
    silent, snapshot, standby,
};

const PROVISIONED: usize = 0;
const IN_MIGRATION: usize = 1;
const MIGRATED: usize = 2;
const FINALIZED: usize = 3;

const LEADER: usize = 0;
const STANDBY: usize = 1;
const BROKER: usize = 2;

/// Returns a probe that completes this stage, but no later one.
fn complete(stage: usize) -> Probe {
    let (keys, flag, gauge) = match stage {
        PROVISIONED => (ON_ZOOKEEPER, false, 2.0),
        IN_MIGRATION => (ON_ZOOKEEPER, true, 1.0),
        MIGRATED => (ON_KRAFT, false, 1.0),
        _ => (ON_KRAFT, false, 3.0),
    };
    let mut nodes = [
        leader(3001, &[(3002, Some(400))]),
        standby(3002),
        broker(1, keys, flag),
        broker(2, keys, flag),
    ];
    for controller in &mut nodes[..2] {
        set_flag(controller, stage != FINALIZED);
    }
    probe(nodes, [scrape(3001, gauge), scrape(3002, gauge)])
}

fn set_flag(node: &mut Node, flag: bool) {
    node.api_versions
        .result
        .as_mut()
        .expect("it answers")
        .zk_migration_ready = Some(flag);
}

fn judge(stage: usize, probe: Probe) -> Report {
    evaluate(STAGES[stage], &snapshot(&[1, 2], &[3001, 3002], [probe]))
}

/// Returns the verdict and the failed checks after one change.
fn after(stage: usize, change: impl FnOnce(&mut Probe)) -> (Verdict, Vec<(&'static str, FindingStatus)>) {
    let mut probe = complete(stage);
    change(&mut probe);
    let report = judge(stage, probe);
    let fails = |finding_status: &FindingStatus| {
        matches!(
            finding_status,
            FindingStatus::Blocked | FindingStatus::NotYet | FindingStatus::Unknown
        )
    };
    let failing = report
        .findings
        .into_iter()
        .map(|it| (it.id, it.status))
        .filter(|(_, finding_status)| fails(finding_status));
    (report.verdict, failing.collect())
}

#[test]
fn baseline_completes_its_stage_and_no_later_one() {
    for stage in [PROVISIONED, IN_MIGRATION, MIGRATED, FINALIZED] {
        let verdicts: Vec<bool> = (0..4)
            .map(|other| judge(other, complete(stage)).verdict == Verdict::Complete)
            .collect();
        assert_eq!(
            verdicts,
            (0..4).map(|other| other <= stage).collect::<Vec<_>>(),
            "{}",
            STAGES[stage].id
        );
    }
}

#[test]
fn controllers_must_respond_and_vote() {
    let observer = |probe: &mut Probe| {
        let leadership = leadership(&mut probe.nodes[LEADER]);
        leadership.observers = leadership.voters.split_off(1);
    };
    assert_eq!(
        after(PROVISIONED, observer),
        (Verdict::NotYet, vec![("controller-votes", FindingStatus::NotYet)])
    );
    let absent = |probe: &mut Probe| leadership(&mut probe.nodes[LEADER]).voters.truncate(1);
    assert_eq!(
        after(PROVISIONED, absent),
        (Verdict::NotYet, vec![("controller-votes", FindingStatus::NotYet)])
    );
    let mute = |probe: &mut Probe| {
        probe.nodes[STANDBY].api_versions = silent();
        probe.nodes[STANDBY].quorum = silent();
    };
    let unknown = [
        ("controller-answers", FindingStatus::Unknown),
        ("controller-flag-on", FindingStatus::Unknown),
    ];
    assert_eq!(after(PROVISIONED, mute), (Verdict::Unknown, unknown.to_vec()));
}

#[test]
fn voters_may_lag_up_to_ten_seconds() {
    let behind = |ago: i64| {
        move |probe: &mut Probe| {
            let voter = &mut leadership(&mut probe.nodes[LEADER]).voters[1];
            voter.last_caught_up = Some(support::answers::NOW - ago);
        }
    };
    assert_eq!(after(PROVISIONED, behind(10_000)).0, Verdict::Complete);
    assert_eq!(
        after(PROVISIONED, behind(10_001)),
        (Verdict::NotYet, vec![("voter-caught-up", FindingStatus::NotYet)])
    );
    let unknown = vec![("voter-caught-up", FindingStatus::Unknown)];
    assert_eq!(
        after(PROVISIONED, behind(-1)),
        (Verdict::Unknown, unknown),
        "the leader's clock was set back"
    );
    let never = |probe: &mut Probe| leadership(&mut probe.nodes[LEADER]).voters[1].last_caught_up = None;
    assert_eq!(
        after(PROVISIONED, never),
        (Verdict::Unknown, vec![("voter-caught-up", FindingStatus::Unknown)])
    );
}

#[test]
fn unexpected_voters_and_brokers_fail() {
    let voter = |probe: &mut Probe| {
        let voters = &mut leadership(&mut probe.nodes[LEADER]).voters;
        voters.push(kraft_check::probe::snapshot::Replica { id: 3003, ..voters[1] });
    };
    let (verdict, failing) = after(PROVISIONED, voter);
    assert_eq!(verdict, Verdict::NotYet);
    assert!(
        failing.contains(&("no-unexpected-voter", FindingStatus::NotYet)),
        "{failing:?}"
    );
    assert!(
        failing.contains(&("controller-flag-on", FindingStatus::Unknown)),
        "the address of voter 3003 is unknown: {failing:?}"
    );
    for stage in [IN_MIGRATION, MIGRATED, FINALIZED] {
        let stranger = |probe: &mut Probe| probe.nodes.push(broker_at(3, &[(3, 3)]));
        assert_eq!(
            after(stage, stranger),
            (Verdict::NotYet, vec![("no-unexpected-broker", FindingStatus::NotYet)])
        );
    }
    // A combined node uses its controller id as broker id, so it isn't unexpected.
    let combined = |probe: &mut Probe| probe.nodes.push(broker(3001, ON_KRAFT, true));
    for stage in [PROVISIONED, IN_MIGRATION, MIGRATED, FINALIZED] {
        assert_eq!(after(stage, combined).0, Verdict::Complete, "{}", STAGES[stage].id);
    }
}

#[test]
fn controller_flag_is_required_while_brokers_use_zookeeper() {
    let off = |probe: &mut Probe| set_flag(&mut probe.nodes[STANDBY], false);
    assert_eq!(
        after(PROVISIONED, off),
        (Verdict::NotYet, vec![("controller-flag-on", FindingStatus::NotYet)])
    );
    for stage in [MIGRATED, FINALIZED] {
        let mut probe = complete(stage);
        off(&mut probe);
        assert_eq!(
            judge(PROVISIONED, probe).verdict,
            Verdict::Complete,
            "all brokers have left ZooKeeper"
        );
    }
    // Without responses from the brokers, it is unknown whether the migration flag is still required.
    let blind = |probe: &mut Probe| {
        off(probe);
        probe.nodes[BROKER].api_versions = silent();
        probe.nodes[BROKER + 1].api_versions = silent();
    };
    assert_eq!(
        after(PROVISIONED, blind),
        (Verdict::Unknown, vec![("controller-flag-on", FindingStatus::Unknown)])
    );
    let on = |probe: &mut Probe| set_flag(&mut probe.nodes[STANDBY], true);
    assert_eq!(
        after(FINALIZED, on),
        (Verdict::NotYet, vec![("controller-flag-off", FindingStatus::NotYet)])
    );
}

#[test]
fn state_none_fails_unless_all_brokers_run_kraft() {
    let none = |probe: &mut Probe| probe.scrapes = vec![scrape(3001, 0.0), scrape(3002, 0.0)];
    let (verdict, failing) = after(PROVISIONED, none);
    assert_eq!(verdict, Verdict::NotYet, "blocked only after a second probe");
    assert!(
        failing.contains(&("quorum-can-migrate", FindingStatus::NotYet)),
        "{failing:?}"
    );
    assert!(
        failing.contains(&("quorum-without-migration", FindingStatus::Unknown)),
        "{failing:?}"
    );
    for stage in [PROVISIONED, IN_MIGRATION, MIGRATED, FINALIZED] {
        let mut probe = complete(FINALIZED);
        none(&mut probe);
        assert_eq!(
            judge(stage, probe).verdict,
            Verdict::Complete,
            "born in KRaft: {}",
            STAGES[stage].id
        );
    }
    // Without the metric, a leader with the migration flag can't be in state NONE.
    // If all brokers run KRaft, NONE is fine.
    let no_scrape = |probe: &mut Probe| probe.scrapes.clear();
    assert_eq!(after(PROVISIONED, no_scrape).0, Verdict::Complete);
    let mut probe = complete(FINALIZED);
    no_scrape(&mut probe);
    assert_eq!(judge(PROVISIONED, probe).verdict, Verdict::Complete);
    let no_flag = |probe: &mut Probe| {
        no_scrape(probe);
        set_flag(&mut probe.nodes[LEADER], false);
    };
    let unknown = [
        ("controller-flag-on", FindingStatus::Unknown),
        ("quorum-can-migrate", FindingStatus::Unknown),
    ];
    assert_eq!(after(PROVISIONED, no_flag), (Verdict::Unknown, unknown.to_vec()));
}

#[test]
fn deleting_data_is_only_advised_for_the_same_cluster() {
    let advice = |cluster_check| {
        let mut probe = complete(PROVISIONED);
        probe.scrapes = vec![scrape(3001, 0.0), scrape(3002, 0.0)];
        probe.nodes[LEADER].cluster_check = cluster_check;
        judge(PROVISIONED, probe)
            .actions
            .into_iter()
            .map(|action| action.id)
            .collect::<Vec<_>>()
    };
    assert!(advice(cluster_check(true)).contains(&"format-controllers"));
    for other in [cluster_check(false), silent()] {
        let actions = advice(other);
        assert!(
            !actions.contains(&"format-controllers") && !actions.is_empty(),
            "{actions:?}"
        );
    }
}

#[test]
fn leftover_flag_on_a_kraft_broker_fails() {
    for stage in [MIGRATED, FINALIZED] {
        let left = |probe: &mut Probe| set_flag(&mut probe.nodes[BROKER], true);
        assert_eq!(
            after(stage, left),
            (Verdict::NotYet, vec![("broker-flag-off", FindingStatus::NotYet)])
        );
    }
}

#[test]
fn stale_registrations_fail_and_a_missing_count_passes() {
    let count = |value: &str| {
        let name = "kafka_controller_kafkacontroller_migratingzkbrokercount".to_owned();
        Sample {
            name,
            labels: Vec::new(),
            value: value.to_owned(),
        }
    };
    for stage in [MIGRATED, FINALIZED] {
        let remains = |probe: &mut Probe| {
            probe.scrapes[0]
                .metrics
                .result
                .as_mut()
                .expect("a page")
                .samples
                .push(count("1.0"));
        };
        assert_eq!(
            after(stage, remains),
            (Verdict::NotYet, vec![("no-registration-left", FindingStatus::NotYet)])
        );
        assert_eq!(after(stage, |_| ()).0, Verdict::Complete);
        // The registration of a broker that still runs on ZooKeeper isn't stale and must not be removed.
        let still_there = |probe: &mut Probe| {
            remains(probe);
            probe.nodes[BROKER] = broker(1, ON_ZOOKEEPER, true);
        };
        assert!(
            after(stage, still_there)
                .1
                .iter()
                .all(|(id, _)| *id != "no-registration-left")
        );
    }
}

/// Evaluates the stage without expected brokers. `count` is the value of `MigratingZkBrokerCount`.
fn discovered(stage: usize, count: Option<&str>) -> (Verdict, Vec<&'static str>) {
    let mut probe = complete(stage);
    if let Some(value) = count {
        let name = "kafka_controller_kafkacontroller_migratingzkbrokercount".to_owned();
        let samples = &mut probe.scrapes[0].metrics.result.as_mut().expect("a page").samples;
        samples.push(Sample {
            name,
            labels: Vec::new(),
            value: value.to_owned(),
        });
    }
    let report = evaluate(STAGES[stage], &snapshot(&[], &[3001, 3002], [probe]));
    let brokers = report
        .nodes
        .iter()
        .filter_map(|node| node.node)
        .filter(|node| matches!(node, Subject::Broker(_)));
    assert_eq!(brokers.collect::<Vec<_>>(), [Subject::Broker(1), Subject::Broker(2)]);
    let fails = |finding_status| matches!(finding_status, FindingStatus::NotYet | FindingStatus::Unknown);
    let failing = report
        .findings
        .iter()
        .filter(|finding| fails(finding.status))
        .map(|finding| finding.id);
    (report.verdict, failing.collect())
}

#[test]
fn discovered_brokers_suffice_only_if_none_can_be_missing() {
    assert_eq!(
        discovered(IN_MIGRATION, None),
        (Verdict::Complete, vec![]),
        "the metadata migration waits for every broker"
    );
    for stage in [MIGRATED, FINALIZED] {
        assert_eq!(discovered(stage, None), (Verdict::Unknown, vec!["broker-set-complete"]));
        assert_eq!(discovered(stage, Some("0.0")), (Verdict::Complete, vec![]));
        let left = vec!["broker-set-complete", "no-registration-left"];
        assert_eq!(discovered(stage, Some("1.0")), (Verdict::NotYet, left));
    }
}

#[test]
fn broker_checks_are_unknown_without_brokers() {
    for stage in [IN_MIGRATION, MIGRATED, FINALIZED] {
        let mut probe = complete(stage);
        probe.nodes.truncate(BROKER);
        let report = evaluate(STAGES[stage], &snapshot(&[], &[3001, 3002], [probe]));
        assert_eq!(report.verdict, Verdict::Unknown);
        let unknown = report
            .findings
            .iter()
            .filter(|finding| finding.status == FindingStatus::Unknown);
        let unknown: std::collections::BTreeSet<&str> = unknown.map(|finding| finding.id).collect();
        let required = STAGES[stage]
            .checks
            .iter()
            .filter(|check| !check.is_optional && check.scope != Scope::Quorum);
        let of_brokers = required.map(|check| check.id).filter(|id| id.contains("broker"));
        assert!(
            unknown.is_superset(&of_brokers.collect()),
            "{}: {unknown:?}",
            STAGES[stage].id
        );
    }
}

#[test]
fn stages_require_a_leader_and_a_migration_state() {
    for stage in [IN_MIGRATION, MIGRATED, FINALIZED] {
        let election = |probe: &mut Probe| probe.nodes[LEADER] = standby(3001);
        let (verdict, failing) = after(stage, election);
        assert_eq!(verdict, Verdict::NotYet);
        assert!(
            failing.contains(&("quorum-has-leader", FindingStatus::NotYet)),
            "{failing:?}"
        );
        let no_scrape = |probe: &mut Probe| {
            for scrape in &mut probe.scrapes {
                scrape.metrics = probe_response(Err(Error::new(ErrorKind::Refused, "connection refused")));
            }
        };
        assert_eq!(after(stage, no_scrape).0, Verdict::Unknown);
    }
    let (verdict, failing) = after(PROVISIONED, |probe| probe.nodes[LEADER] = standby(3001));
    assert_eq!(verdict, Verdict::NotYet);
    assert!(
        failing.contains(&("quorum-has-leader", FindingStatus::NotYet)),
        "{failing:?}"
    );
}

#[test]
fn broker_and_state_checks_fail_alone() {
    let on_zookeeper = |flag| move |probe: &mut Probe| probe.nodes[BROKER] = broker(1, ON_ZOOKEEPER, flag);
    let check = |id| vec![(id, FindingStatus::NotYet)];
    let plain = after(IN_MIGRATION, on_zookeeper(false));
    assert!(
        plain.1.contains(&("broker-in-migration", FindingStatus::NotYet)),
        "{plain:?}"
    );
    assert_eq!(
        after(MIGRATED, on_zookeeper(true)),
        (Verdict::NotYet, check("broker-runs-kraft"))
    );
    let back = after(FINALIZED, on_zookeeper(true));
    assert!(
        back.1.contains(&("broker-runs-kraft", FindingStatus::NotYet)),
        "{back:?}"
    );
    for (stage, id) in [
        (IN_MIGRATION, "metadata-copied"),
        (MIGRATED, "metadata-copied"),
        (FINALIZED, "migration-finalized"),
    ] {
        let earlier = |probe: &mut Probe| probe.scrapes = vec![scrape(3001, 2.0)];
        assert_eq!(
            after(stage, earlier),
            (Verdict::NotYet, check(id)),
            "{}",
            STAGES[stage].id
        );
    }
}

#[test]
fn required_checks_are_unknown_if_all_nodes_are_silent() {
    for stage in [PROVISIONED, IN_MIGRATION, MIGRATED, FINALIZED] {
        let mut blind = complete(stage);
        for node in &mut blind.nodes {
            node.api_versions = silent();
            node.quorum = silent();
        }
        blind.scrapes.clear();
        let report = judge(stage, blind);
        assert_eq!(report.verdict, Verdict::Unknown);
        for check in STAGES[stage].checks {
            let mut findings = report.findings.iter().filter(|finding| finding.id == check.id);
            let expected = match check.id {
                // These checks are optional or don't apply. Other checks already report the silent brokers.
                "no-registration-left"
                | "same-cluster"
                | "broker-follows-quorum"
                | "broker-registered"
                | "broker-lists-others"
                | "broker-of-cluster"
                | "broker-addresses-known"
                | "broker-flag-off"
                | "zookeeper-knows-migration"
                | "comparison-done"
                | "dual-write-active" => FindingStatus::Skipped,
                // The expected nodes are known without any response, and there are no others.
                "no-unexpected-broker"
                | "broker-set-complete"
                | "every-broker-found"
                | "controller-addresses-known" => FindingStatus::Pass,
                _ => FindingStatus::Unknown,
            };
            assert!(
                findings.all(|finding| finding.status == expected),
                "{} of {}",
                check.id,
                STAGES[stage].id
            );
        }
    }
}

/// The address has no configured id, and no broker lists it.
#[test]
fn unlisted_address_might_be_another_broker() {
    let mut dark = broker(9, ON_ZOOKEEPER, false);
    (dark.configured_id, dark.metadata) = (None, silent());
    for stage in [IN_MIGRATION, MIGRATED, FINALIZED] {
        for answers in [true, false] {
            let mut probe = complete(stage);
            probe.nodes.push(dark.clone());
            if !answers {
                probe.nodes.last_mut().expect("a node").api_versions = silent();
            }
            let declared = judge(stage, probe.clone());
            let undeclared = evaluate(STAGES[stage], &snapshot(&[], &[3001, 3002, 3003], [probe]));
            let known = undeclared
                .findings
                .iter()
                .find(|finding| finding.id == "broker-addresses-known")
                .expect("a finding");
            // The other brokers are further along, so a broker on ZooKeeper without the migration flag was left behind.
            let expected = if answers {
                FindingStatus::NotYet
            } else {
                FindingStatus::Unknown
            };
            assert_eq!(known.status, expected, "{}", known.message());
            assert_ne!(undeclared.verdict, Verdict::Complete, "{}", STAGES[stage].id);
            let expected = if answers {
                FindingStatus::NotYet
            } else {
                FindingStatus::Skipped
            };
            assert!(
                declared
                    .findings
                    .iter()
                    .all(|it| it.id != "broker-addresses-known" || it.status == expected)
            );
        }
    }
}

#[test]
fn silent_broker_makes_the_broker_stages_unknown() {
    for stage in [IN_MIGRATION, MIGRATED, FINALIZED] {
        let gone = |probe: &mut Probe| probe.nodes[BROKER].api_versions = silent();
        assert_eq!(after(stage, gone).0, Verdict::Unknown, "{}", STAGES[stage].id);
    }
    assert_eq!(
        after(PROVISIONED, |probe| probe.nodes[BROKER].api_versions = silent()).0,
        Verdict::Complete
    );
}

//! Every health check: one change to a healthy cluster makes it fail, another makes it unknown or skipped.
//! The responses are built by hand, so that each check can fail alone.

use std::collections::BTreeSet;
use std::sync::Arc;

use kraft_check::framework::scope::Scope;
use kraft_check::kafka::dynamic_settings::DynamicSetting;
use kraft_check::probe::snapshot::{
    Configs, Depth, Expected, Expiry, InnerListener, LogDirs, MetricsOwner, MinIsr, Node, Partition, Probe, Quorum,
    QuorumInfo, Reassignment, Replica, Response, Sample, Scrape, Snapshot, Timestamp, Topics,
};
use kraft_check::questions::health::cluster::health;
use kraft_check::report::{FindingStatus, Report, Verdict};
use kraft_check::rules::health::health_checks;
use support::answers::{
    NOW, ON_KRAFT, broker, broker_at, leader, leadership, lists, probe, probe_response, scrape, silent, snapshot,
    standby,
};

const LEADER: usize = 0;
const STANDBY: usize = 1;
const BROKER: usize = 2;
const OTHER_BROKER: usize = 3;

/// Two controllers and two brokers on KRaft. The second probe is one second later.
fn healthy_probe(second: bool) -> Probe {
    let listed = [(1, 1), (2, 2)];
    let mut brokers = [broker(1, ON_KRAFT, false), broker(2, ON_KRAFT, false)];
    for broker in &mut brokers {
        broker.metadata = lists(&listed);
        broker.topics = shows(Vec::new());
        broker.api_versions.result.as_mut().expect("it answers").features.epoch = Some(7);
    }
    let mut leader = leader(3001, &[(3002, Some(400))]);
    leader.reassignments = probe_response(Ok(Vec::new()));
    let [one, two] = brokers;
    let scrapes = [
        scrape(3001, 1.0),
        scrape(3002, 1.0),
        Scrape {
            owner: MetricsOwner::Id(1),
            ..scrape(1, 4.0)
        },
    ];
    let mut probe = probe([leader, standby(3002), one, two], scrapes);
    for node in &mut probe.nodes {
        node.configs = Response::default();
    }
    for (at, bean, value) in [
        (0, "GlobalTopicCount", "4.0"),
        (0, "FencedBrokerCount", "0.0"),
        (0, "MetadataErrorCount", "0.0"),
        (0, "ZkWriteBehindLag", "2.0"),
        (2, "TopicsToDeleteCount", "0.0"),
    ] {
        export(&mut probe, at, bean, value);
    }
    if second {
        for voter in &mut leadership(&mut probe.nodes[LEADER]).voters {
            (voter.last_fetch, voter.last_caught_up) = (
                voter.last_fetch.map(|at| at + 1_000),
                voter.last_caught_up.map(|at| at + 1_000),
            );
        }
    }
    probe
}

fn healthy() -> Snapshot {
    let probes = [healthy_probe(false), healthy_probe(true)];
    Snapshot {
        depth: Depth::Health,
        ..snapshot(&[1, 2], &[3001, 3002], probes)
    }
}

fn shows(not_whole: Vec<Partition>) -> Response<Topics> {
    probe_response(Ok(Topics {
        topics: 4,
        partitions: 12,
        degraded: not_whole.into(),
        ..Topics::default()
    }))
}

fn export(probe: &mut Probe, scrape: usize, bean: &str, value: &str) {
    let name = format!("kafka_controller_kafkacontroller_{}", bean.to_lowercase());
    let samples = &mut probe.scrapes[scrape].metrics.result.as_mut().expect("a page").samples;
    samples.retain(|sample| sample.name != name);
    samples.push(Sample {
        name,
        labels: Vec::new(),
        value: value.to_owned(),
    });
}

fn partition(leader: i32, isr: &[i32]) -> Partition {
    let replicas = vec![1, 2];
    let isr = isr.to_vec();
    Partition {
        topic: "orders".into(),
        index: 0,
        error_code: 0,
        leader,
        replicas: replicas.into(),
        isr: isr.into(),
        ..Partition::default()
    }
}

fn both(snapshot: &mut Snapshot, change: impl Fn(&mut Probe)) {
    snapshot.probes.iter_mut().for_each(change);
}

fn quorum(snapshot: &mut Snapshot, change: impl Fn(&mut QuorumInfo)) {
    both(snapshot, |probe| change(leadership(&mut probe.nodes[LEADER])));
}

fn gauge(snapshot: &mut Snapshot, scrape: usize, bean: &str, value: &str) {
    both(snapshot, |probe| export(probe, scrape, bean, value));
}

fn no_pages(snapshot: &mut Snapshot) {
    both(snapshot, |probe| probe.scrapes.clear());
}

fn no_quorum(snapshot: &mut Snapshot) {
    both(snapshot, |probe| {
        probe.nodes.iter_mut().for_each(|node| node.quorum = silent());
    });
}

fn keep_one_probe(snapshot: &mut Snapshot) {
    snapshot.probes.remove(0);
}

/// Both brokers report this partition. `min_isr` is the topic's min.insync.replicas, or None if unknown.
fn report_partition(snapshot: &mut Snapshot, partition: &Partition, min_isr: Option<u32>) {
    both(snapshot, |probe| {
        for node in &mut probe.nodes[BROKER..] {
            node.topics = shows(vec![partition.clone()]);
            let told = |min_isr| {
                probe_response(Ok(vec![MinIsr {
                    topic: "orders".into(),
                    min_isr: Some(min_isr),
                    is_inherited: false,
                }]))
            };
            node.min_isr = min_isr.map_or_else(silent, told);
        }
    });
}

fn add(probe: &mut Probe, node: Node) {
    probe.nodes.push(node);
}

type Change = fn(&mut Snapshot);

/// A check, a change that makes it fail, a change that hides its signal, and its status then.
/// Checks that can't fail have no first change.
#[rustfmt::skip]
const CASES: [(&str, Option<Change>, Change, FindingStatus); 41] = [
    // `verdicts::emergencies` has a recording in which it fails.
    ("cluster-has-controller", None, |_| (), FindingStatus::Skipped),
    ("certificates-valid", Some(|it| both(it, |probe| {
        let endpoint = probe.nodes[BROKER].endpoint.clone();
let expiry = probe_response(Ok(Expiry::At(Timestamp(0))));
        (probe.nodes[BROKER].inner_listener, probe.ended) = (Some(Box::new(InnerListener { endpoint, expiry })), Timestamp(1));
    })), |_| (), FindingStatus::Skipped),
    ("no-lost-topics", None, |it| both(it, |probe| if let Ok(Quorum::Leader(quorum)) = &mut probe.nodes[LEADER].quorum.result {
        quorum.observers.clear();
    }), FindingStatus::Skipped),
    // It fails in `restart/one_node.rs`.
    ("controllers-have-metadata", None, |_| (), FindingStatus::Skipped),
    ("broker-answers", None, |it| both(it, |probe| probe.nodes[OTHER_BROKER].api_versions = silent()), FindingStatus::Unknown),
    ("broker-listed", Some(|it| both(it, |probe| probe.nodes[OTHER_BROKER].metadata = lists(&[(2, 2)]))),
        |it| both(it, |probe| probe.nodes[BROKER..].iter_mut().for_each(|node| node.metadata = silent())), FindingStatus::Unknown),
    ("no-unexpected-broker", Some(|it| both(it, |probe| {
        let all = [(1, 1), (2, 2), (3, 3)];
        probe.nodes[BROKER..].iter_mut().for_each(|node| node.metadata = lists(&all));
        add(probe, broker_at(3, &all));
    })), |it| it.expected.brokers = None, FindingStatus::Skipped),
    ("broker-lists-others", None, |it| both(it, |probe| probe.nodes[OTHER_BROKER].metadata = silent()), FindingStatus::Unknown),
    ("broker-addresses-known", None, |it| {
        it.expected.brokers = None;
        both(it, |probe| add(probe, Node { configured_id: None, metadata: silent(), ..broker(9, ON_KRAFT, false) }));
    }, FindingStatus::Unknown),
    ("broker-of-cluster", Some(|it| {
        it.expected.cluster_id = Some("ours".to_owned());
        both(it, |probe| probe.nodes[OTHER_BROKER].metadata.result.as_mut().expect("a list").cluster_id = Some("theirs".to_owned()));
    }), |it| it.expected.cluster_id = Some("ours".to_owned()), FindingStatus::Unknown),
    ("no-reassignment", Some(|it| both(it, |probe| {
        let moved = Reassignment { topic: Arc::from("orders"), index: 0, replicas: vec![1, 2], adding: vec![2], removing: vec![] };
        probe.nodes[LEADER].reassignments = probe_response(Ok(vec![moved]));
    })), |it| both(it, |probe| probe.nodes[LEADER].reassignments = silent()), FindingStatus::Unknown),
    ("topics-shown", None, |it| both(it, |probe| probe.nodes[BROKER..].iter_mut().for_each(|node| {
        node.topics = probe_response(Ok(Topics::default()));
    })), FindingStatus::Unknown),
    ("all-topics-shown", None, |it| gauge(it, 0, "GlobalTopicCount", "5.0"), FindingStatus::Unknown),
    ("no-failed-disk", Some(|it| both(it, |probe| {
        probe.nodes[BROKER].log_dirs = probe_response(Ok(LogDirs { failed: vec!["/data".to_owned()], ..LogDirs::default() }));
    })), |_| (), FindingStatus::Skipped),
    ("min-isr-of-files", Some(|it| both(it, |probe| {
        let properties = vec![("min.insync.replicas".to_owned(), Some("1".to_owned()))];
        probe.nodes[BROKER].configs = probe_response(Ok(Configs { id: 1, properties, min_isr_in_file: Some(2), ..Configs::default() }));
    })), |_| (), FindingStatus::Skipped),
    ("dynamic-settings-applied", Some(|it| both(it, |probe| {
        let dropped = DynamicSetting { name: "log.retention.ms".to_owned(), value: "-1".to_owned(), ..DynamicSetting::default() };
        probe.nodes[BROKER].configs = probe_response(Ok(Configs { id: 1, dynamic: vec![dropped], ..Configs::default() }));
    })), |it| both(it, |probe| probe.nodes[BROKER].configs = silent()), FindingStatus::Unknown),
    ("no-offline-partition", Some(|it| report_partition(it, &partition(-1, &[1, 2]), None)),
        |it| both(it, |probe| probe.nodes[OTHER_BROKER].topics = silent()), FindingStatus::Unknown),
    // `verdicts/restart/several_nodes.rs` has a metadata log, without which the check is skipped.
    ("no-replica-on-removed-broker", None, |_| (), FindingStatus::Skipped),
    // It never fails alone. `catching_up.rs` has its cases.
    ("no-throttled-replica", None, |_| (), FindingStatus::Skipped),
    ("no-under-replicated", Some(|it| report_partition(it, &partition(1, &[1]), Some(1))),
        |it| both(it, |probe| probe.nodes[BROKER].topics = silent()), FindingStatus::Unknown),
    ("no-under-min-isr", Some(|it| report_partition(it, &partition(1, &[1]), Some(2))), |it| report_partition(it, &partition(1, &[1]), None), FindingStatus::Unknown),
    ("no-topic-deletion", Some(|it| gauge(it, 2, "TopicsToDeleteCount", "1.0")), no_pages, FindingStatus::Skipped),
    ("no-fenced-broker", Some(|it| gauge(it, 0, "FencedBrokerCount", "1.0")), no_pages, FindingStatus::Skipped),
    ("broker-applies-metadata", Some(|it| quorum(it, |said| said.high_watermark = 11)), |it| both(it, |probe| {
        probe.nodes[BROKER..].iter_mut().for_each(|node| node.api_versions.result.as_mut().expect("it answers").features.epoch = None);
    }), FindingStatus::Skipped),
    ("no-lost-metadata", None, |it| both(it, |probe| {
        probe.nodes[BROKER..].iter_mut().for_each(|node| node.api_versions.result.as_mut().expect("it answers").features.epoch = None);
    }), FindingStatus::Skipped),
    ("dual-write-active", None, |_| (), FindingStatus::Skipped),
    ("zookeeper-runs", None, |_| (), FindingStatus::Skipped),
    ("controller-knows-voters", Some(|it| both(it, |probe| {
        probe.nodes[STANDBY].configs = probe_response(Ok(Configs { id: 3002, ..Configs::default() }));
    })), |it| both(it, |probe| probe.nodes[STANDBY].configs = silent()), FindingStatus::Unknown),
    ("controller-answers", None, |it| both(it, |probe| probe.nodes[STANDBY].api_versions = silent()), FindingStatus::Unknown),
    ("quorum-has-leader", Some(|it| both(it, |probe| probe.nodes[LEADER] = standby(3001))), no_quorum, FindingStatus::Unknown),
    ("controller-votes", Some(|it| quorum(it, |said| said.observers = said.voters.split_off(1))), no_quorum, FindingStatus::Unknown),
    ("voter-caught-up", Some(|it| quorum(it, |said| said.voters[1].last_caught_up = Some(0))),
        |it| quorum(it, |said| said.voters[1].last_caught_up = None), FindingStatus::Unknown),
    // A quorum with two voters has no leader then.
    ("voter-has-disk", None, no_quorum, FindingStatus::Unknown),
    ("controller-addresses-known", None, |it| both(it, |probe| add(probe, Node { configured_id: None, ..standby(3009) })), FindingStatus::Unknown),
    ("no-unexpected-voter", Some(|it| quorum(it, |said| {
        let third = Replica { id: 3003, ..said.voters[1] };
        said.voters.push(third);
    })), |it| it.expected.controllers = None, FindingStatus::Skipped),
    ("same-cluster", Some(|it| both(it, |probe| {
        let mut other = probe.nodes[LEADER].quorum.clone();
        let Ok(kraft_check::probe::snapshot::Quorum::Leader(said)) = &mut other.result else { panic!("not a leader") };
        said.leader = 3002;
        probe.nodes[BROKER].quorum = other;
    })), |it| both(it, |probe| probe.nodes[LEADER].cluster_check = Response::default()), FindingStatus::Unknown),
    ("leader-unchanged", Some(|it| leadership(&mut it.probes[1].nodes[LEADER]).epoch += 1), keep_one_probe, FindingStatus::Unknown),
    ("voter-fetches", Some(|it| {
        let before = leadership(&mut it.probes[0].nodes[LEADER]).voters[1].last_fetch;
        leadership(&mut it.probes[1].nodes[LEADER]).voters[1].last_fetch = before;
    }), |it| {
        keep_one_probe(it);
        leadership(&mut it.probes[0].nodes[LEADER]).voters[1].last_fetch = Some(NOW - 1_500);
    }, FindingStatus::Unknown),
    ("no-metadata-error", Some(|it| gauge(it, 0, "MetadataErrorCount", "1.0")), no_pages, FindingStatus::Skipped),
    ("zookeeper-keeps-up", Some(|it| gauge(it, 0, "ZkWriteBehindLag", "51.0")), no_pages, FindingStatus::Skipped),
    ("zookeeper-lag-steady", Some(|it| {
        export(&mut it.probes[0], 0, "ZkWriteBehindLag", "11.0");
        export(&mut it.probes[1], 0, "ZkWriteBehindLag", "12.0");
    }), no_pages, FindingStatus::Skipped),
];

fn after(change: Change) -> Report {
    let mut changed = healthy();
    change(&mut changed);
    health(&changed)
}

/// Returns the worst status of the check over all subjects.
fn finding_status(report: &Report, id: &str) -> FindingStatus {
    report
        .findings
        .iter()
        .filter(|finding| finding.id == id)
        .map(|finding| finding.status)
        .min()
        .expect("the row")
}

#[test]
fn baseline_is_healthy_and_every_check_has_a_case() {
    assert_eq!(after(|_| ()).verdict, Verdict::Complete);
    // `leader-stays` never fails or is hidden without `leader-unchanged`. `verdicts::emergencies` has its recording.
    // The next five need a migration, which `verdicts::migration` has.
    // `verdicts::networks` has the last two.
    let elsewhere = [
        "leader-stays",
        "broker-registered",
        "stray-directories-renamed",
        "controller-has-mechanism",
        "broker-lists-topics",
        "controller-has-authorizer",
        "broker-gets-metadata",
        "broker-address-works",
    ];
    // `verdicts::epochs`, `verdicts::takeovers` and `verdicts::evidence` have these.
    let recorded = [
        "controller-epoch-fits",
        "controller-is-obeyed",
        "leader-obeys-controller",
        "broker-has-session",
        "zookeeper-knows-migration",
        "zookeeper-has-cluster",
    ];
    let tried: BTreeSet<&str> = CASES
        .iter()
        .map(|(id, ..)| *id)
        .chain(elsewhere)
        .chain(recorded)
        // This one needs records that arrive between two probes, which `stuck_leaders.rs` has.
        .chain(["leader-adds-followers"])
        // `busy.rs` has this one.
        .chain(["coordinators-loaded"])
        // `slow_zookeeper.rs` has this one.
        .chain(["comparison-done"])
        // `migration/rights.rs` has this one.
        .chain(["controllers-admit-user"])
        .collect();
    assert_eq!(tried, health_checks().map(|check| check.id).collect());
}

#[test]
fn each_check_can_fail_alone() {
    for (id, fails, ..) in CASES {
        let Some(fails) = fails else { continue };
        let report = after(fails);
        let blocks = health_checks().any(|check| check.id == id && check.blocks());
        assert_eq!(
            finding_status(&report, id),
            if blocks {
                FindingStatus::Blocked
            } else {
                FindingStatus::NotYet
            },
            "{id}"
        );
        assert!(report.verdict >= Verdict::NotYet, "{id}");
        let failing = report
            .findings
            .iter()
            .filter(|finding| finding.status == FindingStatus::NotYet);
        let others: Vec<&str> = failing.map(|finding| finding.id).filter(|other| *other != id).collect();
        let known: &[&str] = match id {
            // A partition below min.insync.replicas is also under-replicated.
            // A broker with another cluster id fails both cluster checks.
            "no-under-min-isr" => &["no-under-replicated"],
            "broker-of-cluster" => &["same-cluster"],
            _ => &[],
        };
        assert_eq!(others, known, "{id}");
    }
}

#[test]
fn checks_without_data_are_unknown_or_skipped() {
    for (id, _, unseen, expected) in CASES {
        let report = after(unseen);
        assert_eq!(finding_status(&report, id), expected, "{id}");
        assert_eq!(
            report.verdict != Verdict::Complete,
            expected == FindingStatus::Unknown,
            "{id}: {}",
            report.summary
        );
        let check = health_checks().find(|check| check.id == id).expect("the row");
        assert!(
            !check.is_optional || expected == FindingStatus::Skipped,
            "{id}: an optional check without data must be skipped"
        );
    }
}

#[test]
fn silent_cluster_has_unknown_health() {
    let blind = |it: &mut Snapshot| {
        both(it, |probe| {
            probe.scrapes.clear();
            for node in &mut probe.nodes {
                (node.api_versions, node.metadata, node.quorum) = (silent(), silent(), silent());
                (node.topics, node.reassignments) = (silent(), silent());
            }
        });
    };
    let report = after(blind);
    assert_eq!(report.verdict, Verdict::Unknown);
    for check in health_checks() {
        let expected = match check.id {
            // The expected nodes are known without any response, and there are no others.
            "no-unexpected-broker" | "controller-addresses-known" => FindingStatus::Pass,
            // broker-answers already reports silent brokers. The snapshot expects brokers
            // but no cluster id. Without a leader there is nothing to compare the brokers with.
            "dual-write-active"
            | "zookeeper-knows-migration"
            | "zookeeper-runs"
            | "cluster-has-controller"
            | "broker-registered"
            | "dynamic-settings-applied"
            | "controller-knows-voters"
            | "broker-lists-others"
            | "broker-address-works"
            | "broker-addresses-known"
            | "broker-of-cluster"
            | "all-topics-shown"
            | "leader-adds-followers"
            | "same-cluster" => FindingStatus::Skipped,
            _ if !check.is_optional => FindingStatus::Unknown,
            _ => FindingStatus::Skipped,
        };
        assert_eq!(finding_status(&report, check.id), expected, "{}", check.id);
    }
}

/// The second probe decides: the quorum has fewer records than a broker had applied before.
#[test]
fn lost_metadata_blocks() {
    let report = after(|it| {
        for node in &mut it.probes[0].nodes[BROKER..] {
            node.api_versions.result.as_mut().expect("it answers").features.epoch = Some(504);
        }
    });
    assert_eq!(finding_status(&report, "no-lost-metadata"), FindingStatus::Blocked);
    assert_eq!(report.verdict, Verdict::Blocked);
    assert!(
        report
            .summary
            .to_string()
            .starts_with("Blocked: the controllers have lost"),
        "{}",
        report.summary
    );
}

/// The controllers respond during the election, while the broker waits for the new leader.
#[test]
fn new_leader_that_only_a_broker_reports_has_lost_no_metadata() {
    let report = after(|it| {
        let nodes = &mut it.probes[1].nodes;
        let mut elected = nodes[LEADER].clone();
        leadership(&mut elected).epoch += 1;
        leadership(&mut elected).high_watermark = -1;
        nodes[BROKER].quorum = elected.quorum;
        nodes[LEADER].quorum = nodes[STANDBY].quorum.clone();
    });
    assert_eq!(finding_status(&report, "quorum-has-leader"), FindingStatus::Unknown);
    assert_eq!(report.verdict, Verdict::Unknown, "{}", report.summary);
}

#[test]
fn small_deviations_are_healthy() {
    let verdict = |change: Change| after(change).verdict;
    assert_eq!(
        verdict(|it| gauge(it, 0, "ZkWriteBehindLag", "50.0")),
        Verdict::Complete
    );
    assert_eq!(
        verdict(|it| gauge(it, 0, "ZkWriteBehindLag", "-1.0")),
        Verdict::Complete,
        "Kafka 3.9.2 under load"
    );
    let grows = |it: &mut Snapshot| {
        export(&mut it.probes[0], 0, "ZkWriteBehindLag", "10.0");
        export(&mut it.probes[1], 0, "ZkWriteBehindLag", "50.0");
    };
    assert_eq!(
        verdict(grows),
        Verdict::Complete,
        "a lag that was low in the first probe"
    );
    assert_eq!(
        verdict(|it| report_partition(it, &partition(1, &[1, 2]), None)),
        Verdict::Complete,
        "an offline log directory"
    );
}

#[test]
fn broker_may_lag_two_records_behind_the_previous_probe() {
    let behind = |first: i64, last: i64, applied: i64| {
        let mut changed = healthy();
        for (probe, high_watermark) in changed.probes.iter_mut().zip([first, last]) {
            leadership(&mut probe.nodes[LEADER]).high_watermark = high_watermark;
        }
        changed.probes[1].nodes[BROKER]
            .api_versions
            .result
            .as_mut()
            .expect("it answers")
            .features
            .epoch = Some(applied);
        finding_status(&health(&changed), "broker-applies-metadata")
    };
    assert_eq!(behind(9, 400, 8), FindingStatus::Pass, "all records of the first probe");
    assert_eq!(behind(9, 400, 6), FindingStatus::Pass, "all records except two");
    assert_eq!(behind(9, 9, 5), FindingStatus::NotYet, "all records except three");
    assert_eq!(behind(9, 9, i64::MIN), FindingStatus::NotYet);
    let mut alone = healthy();
    keep_one_probe(&mut alone);
    let report = health(&alone);
    assert_eq!(
        finding_status(&report, "broker-applies-metadata"),
        FindingStatus::Pass,
        "one record behind"
    );
    assert_eq!(
        report.metadata_lag,
        [(1, 1), (2, 1)],
        "the report contains the current lag"
    );
    leadership(&mut alone.probes[0].nodes[LEADER]).high_watermark = 400;
    let report = health(&alone);
    assert_eq!(
        finding_status(&report, "broker-applies-metadata"),
        FindingStatus::Skipped,
        "only a second probe can tell"
    );
}

#[test]
fn reassignments_reported_by_any_node_count() {
    let moved = || {
        let replicas = vec![1, 2];
        let adding = vec![2];
        let removing = Vec::new();
        vec![Reassignment {
            topic: Arc::from("orders"),
            index: 0,
            replicas,
            adding,
            removing,
        }]
    };
    let mut changed = healthy();
    both(&mut changed, |probe| {
        probe.nodes[BROKER].reassignments = probe_response(Ok(moved()));
    });
    let standing_of = |changed: &Snapshot| finding_status(&health(changed), "no-reassignment");
    assert_eq!(standing_of(&changed), FindingStatus::NotYet);
    both(&mut changed, |probe| probe.nodes[BROKER].reassignments = silent());
    assert_eq!(
        standing_of(&changed),
        FindingStatus::Pass,
        "the leader's response is enough"
    );
}

#[test]
fn omitted_partitions_leave_checks_unknown() {
    let many = |not_whole: Vec<Partition>| {
        let mut changed = healthy();
        both(&mut changed, |probe| {
            let shows = Topics {
                topics: 4,
                partitions: 90_000,
                degraded: not_whole.clone().into(),
                degraded_omitted: 70_000,
                ..Topics::default()
            };
            probe.nodes[BROKER].topics = probe_response(Ok(shows));
            probe.nodes[BROKER].min_isr = probe_response(Ok(vec![MinIsr {
                topic: "orders".into(),
                min_isr: Some(1),
                is_inherited: false,
            }]));
        });
        let report = health(&changed);
        ["no-offline-partition", "no-under-replicated", "no-under-min-isr"].map(|id| finding_status(&report, id))
    };
    assert_eq!(
        many(vec![partition(1, &[1])]),
        [FindingStatus::Unknown, FindingStatus::NotYet, FindingStatus::Unknown]
    );
    assert_eq!(
        many(vec![partition(-1, &[1])]),
        [FindingStatus::NotYet, FindingStatus::NotYet, FindingStatus::Unknown]
    );
}

#[test]
fn health_does_not_require_expected_nodes() {
    let undeclared = after(|it| it.expected = Expected::default());
    assert_eq!(undeclared.verdict, Verdict::Complete, "{}", undeclared.summary);
    let whole = health_checks().filter(|check| check.scope == Scope::Cluster).count();
    assert_eq!(whole, 20, "checks for the entire cluster");
}

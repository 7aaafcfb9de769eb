//! The way to Kafka 3.9: a simulated cluster on ZooKeeper whose brokers look like older releases.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_check::facts::subject::Subject;
use kraft_check::facts::subject::Subject::Broker;
use kraft_check::kafka::model::topics::Reassignment;
use kraft_check::kafka::model::{DEFAULT_CONFIG, STATIC_BROKER_CONFIG};
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::snapshot::{NodeKind, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::status::status;
use kraft_check::questions::plan::{Times, plan};
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::Fault;

use crate::harness::gates::upgrade;
use crate::harness::next_file::with_file;
use crate::verdicts::migration::gates::{OF_2_8, limit_node, matches_schema};
use crate::verdicts::migration::refusals::OF_BROKER;
use crate::verdicts::upgrade::to_kafka_4::{nodes, problems, set, snapshot};

const PROTOCOL: &str = "inter.broker.protocol.version";

/// The release of each broker, its protocol, and where that comes from.
type Brokers = [(&'static str, &'static str, i8); 3];

fn install(snapshot: &mut Snapshot, brokers: Brokers) {
    // ZooKeeper doesn't know a broker that is down.
    snapshot.expected.brokers = Some([1, 2, 3].into());
    for node in nodes(snapshot, NodeKind::Broker) {
        let index = usize::from(node.endpoint.port) - 1;
        let (release, protocol, source) = brokers[index];
        if release == "2.8" {
            limit_node(node, &OF_2_8);
        }
        set(node, PROTOCOL, protocol, source);
    }
}

fn judge(snapshot: &Snapshot) -> Report {
    let report = upgrade("3.9".parse().ok(), None, snapshot);
    matches_schema(&report, "upgrade");
    report
}

/// The verdict, the first action, its nodes, and the protocol that it sets.
type Expected = (Verdict, Option<&'static str>, &'static [Subject], Option<&'static str>);

#[tokio::test(start_paused = true)]
async fn each_step_to_3_9_is_printed() {
    let ready = snapshot("nothing-begun", &[]).await;
    let default = DEFAULT_CONFIG;
    let file = STATIC_BROKER_CONFIG;
    let cases: [(Brokers, Expected); 5] = [
        (
            [("2.8", "2.8-IV1", default); 3],
            (
                Verdict::Complete,
                Some("install-3-9"),
                &[Broker(1), Broker(2), Broker(3)],
                Some("2.8"),
            ),
        ),
        (
            [
                ("3.9", "2.8", file),
                ("2.8", "2.8-IV1", default),
                ("2.8", "2.8-IV1", default),
            ],
            (
                Verdict::Complete,
                Some("install-3-9"),
                &[Broker(2), Broker(3)],
                Some("2.8"),
            ),
        ),
        // Broker 1 was upgraded without the line.
        (
            [
                ("3.9", "3.9-IV0", default),
                ("2.8", "2.8-IV1", default),
                ("2.8", "2.8-IV1", default),
            ],
            (Verdict::Blocked, Some("lower-protocol"), &[Broker(1)], Some("2.8")),
        ),
        (
            [("3.9", "2.8", file); 3],
            (
                Verdict::Complete,
                Some("raise-protocol"),
                &[Broker(1), Broker(2), Broker(3)],
                Some("3.9"),
            ),
        ),
        ([("3.9", "3.9", file); 3], (Verdict::Done, None, &[], None)),
    ];
    for (brokers, expected) in cases {
        let mut snapshot = ready.clone();
        install(&mut snapshot, brokers);
        let report = judge(&snapshot);
        let action = report.actions.first();
        let nodes = action.map_or(&[][..], |action| &action.nodes);
        let config = action.and_then(|action| action.config.as_ref());
        let protocol = config.and_then(|config| config.set.get(PROTOCOL)?.as_deref());
        let result = (report.verdict, action.map(|action| action.id), nodes, protocol);
        assert_eq!(result, expected, "{brokers:?}: {}", report.summary);
    }
}

/// The replicas of broker 1 never catch up, so waiting is the wrong advice.
#[tokio::test(start_paused = true)]
async fn a_protocol_that_others_do_not_understand_is_a_problem_at_any_time() {
    let mut snapshot = snapshot("nothing-begun", &[(1, Fault::UnderReplicated)]).await;
    let first_action = |snapshot: &Snapshot| health(snapshot).actions[0].id;
    assert_eq!(first_action(&snapshot), "wait-for-replicas");
    let old = ("2.8", "2.8-IV1", DEFAULT_CONFIG);
    install(&mut snapshot, [("3.9", "3.9-IV0", DEFAULT_CONFIG), old, old]);
    assert_eq!(first_action(&snapshot), "correct-protocol");
    let report = status(&snapshot, None);
    assert!(problems(&report).contains(&"protocol-understood"), "{}", report.summary);
}

/// What each release of a ZooKeeper broker lists for the first time: an API and its highest version.
const SIGNS: [(&str, i16, i16); 14] = [
    ("2.0 or older", 1, 8),
    ("2.1", 1, 10),
    ("2.2", 43, 0),
    ("2.3", 44, 0),
    ("2.4", 45, 0),
    ("2.5", 9, 7),
    ("2.6", 16, 4),
    ("2.7", 1, 12),
    ("2.8", 3, 11),
    ("3.0", 2, 7),
    ("3.1", 1, 13),
    ("3.2", 11, 9),
    ("3.3", 30, 3),
    ("3.4", 5, 4),
];

#[tokio::test(start_paused = true)]
async fn old_releases_are_recognized_by_their_apis() {
    let mut snapshot = snapshot("nothing-begun", &[]).await;
    let broker = nodes(&mut snapshot, NodeKind::Broker).next().expect("a broker");
    let versions = broker.api_versions.result.as_mut().expect("a broker that responds");
    let mut apis: BTreeMap<i16, i16> = versions
        .apis
        .iter()
        .map(|(key, ..)| (*key, 0))
        .filter(|(key, _)| *key < 43)
        .collect();
    for (release, key, highest) in SIGNS {
        apis.insert(key, highest);
        versions.apis = apis.iter().map(|(key, highest)| (*key, 0, *highest)).collect();
        assert_eq!(versions.releases().expect("a release").0.to_string(), release);
    }
}

/// Kafka before 2.4 doesn't report them.
#[tokio::test(start_paused = true)]
async fn reassignments_are_read_from_zookeeper() {
    let mut snapshot = snapshot("nothing-begun", &[]).await;
    for node in nodes(&mut snapshot, NodeKind::Broker).filter(|node| !node.reassignments.was_skipped()) {
        node.reassignments.result = Err(Error::new(
            ErrorKind::NotListed,
            "the node doesn't support this request",
        ));
    }
    let moved = Reassignment {
        topic: Arc::from("orders"),
        index: 0,
        replicas: vec![2, 3],
        adding: Vec::new(),
        removing: Vec::new(),
    };
    for (reassignments, expected) in [
        (None, Verdict::Unknown),
        (Some(vec![]), Verdict::Complete),
        (Some(vec![moved]), Verdict::NotYet),
    ] {
        for znodes in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.zookeeper.result) {
            znodes.reassignments.clone_from(&reassignments);
        }
        let report = health(&snapshot);
        assert_eq!(report.verdict, expected, "{reassignments:?}: {}", report.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn broker_is_done_once_it_has_taken_the_step_that_its_file_asks_for() {
    let ready = snapshot("nothing-begun", &[]).await;
    let (old, new) = (
        ("3.9", "3.6", STATIC_BROKER_CONFIG),
        ("3.9", "3.9", STATIC_BROKER_CONFIG),
    );
    for (brokers, line, verdict) in [
        ([old; 3], None, Verdict::Complete),
        ([old; 3], Some("3.6"), Verdict::Done),
        ([old; 3], Some("3.9"), Verdict::Complete),
        ([new, old, old], Some("3.9"), Verdict::Done),
        ([old, new, old], Some("3.6"), Verdict::Blocked),
        ([new; 3], None, Verdict::Done),
    ] {
        let mut snapshot = ready.clone();
        install(&mut snapshot, brokers);
        if let Some(line) = line {
            let file = |version| format!("{OF_BROKER}{PROTOCOL}={version}\n");
            snapshot = with_file(&snapshot, 1, Some(&file(brokers[0].1)), &file(line));
        }
        let answer = upgrade("3.9".parse().ok(), Some(Broker(1)), &snapshot);
        assert_eq!(answer.verdict, verdict, "{brokers:?}, {line:?}: {}", answer.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn loop_only_continues_to_raise_the_protocol() {
    let mut snapshot = snapshot("nothing-begun", &[]).await;
    snapshot.expected.needs_next = true;
    let (old, new) = (
        ("3.9", "3.6", STATIC_BROKER_CONFIG),
        ("3.9", "3.9", STATIC_BROKER_CONFIG),
    );
    install(&mut snapshot, [old; 3]);
    assert_eq!(judge(&snapshot).verdict, Verdict::Blocked);
    install(&mut snapshot, [new, old, old]);
    assert_eq!(judge(&snapshot).next, [Broker(2)]);
}

#[tokio::test(start_paused = true)]
async fn plan_and_status_begin_with_the_same_step() {
    let ready = snapshot("nothing-begun", &[]).await;
    for (release, protocol, numbers, action) in [
        ("2.8", "2.8", "AB1234", "upgrade-brokers"),
        ("3.9", "3.6", "B1234", "upgrade-brokers"),
        ("3.9", "3.9", "1234", "provision-controllers"),
    ] {
        let mut snapshot = ready.clone();
        install(&mut snapshot, [(release, protocol, STATIC_BROKER_CONFIG); 3]);
        let roadmap = plan(&snapshot, Times::default()).roadmap.expect("steps");
        assert_eq!(
            roadmap.steps.iter().map(|step| step.number).collect::<String>(),
            numbers
        );
        assert_eq!(roadmap.points_of_no_return().count(), 1 + numbers.matches('B').count());
        assert_eq!(status(&snapshot, None).actions[0].id, action);
    }
}

//! ZooKeeper is compared with KRaft: on simulated clusters, and on recordings of real differences.

use std::collections::BTreeSet;
use std::fs;
use std::sync::Arc;
use std::time::Duration;

use kraft_check::cli::streams::{CapturedOutput, Terminal};
use kraft_check::commands::invoke::invoke;
use kraft_check::commands::{Goal, Waiter};
use kraft_check::engine::gate::{Arguments, Gate};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::content::{Contents, Item, Kind};
use kraft_check::probe::snapshot::{Error, ErrorKind, Expected, NodeId, Snapshot, Waiver};
use kraft_check::probe::{ContentPlan, Plan};
use kraft_check::questions::migration::gates::FINALIZED;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status_with;
use kraft_check::questions::rollback::gate::GATE;
use kraft_check::questions::since::changes;
use kraft_check::questions::wait::Rules;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::content::Znodes;
use kraft_check::simulator::{SharedCluster, Version, phases};
use serde_json::Value;
use support::answers::RULES;
use support::simulated::{Fate, Simulated, cluster, gate_plan, two_probes};

use crate::harness::acceptance::{accepting, with_code};
use crate::harness::gates::{gate, rollback};
use crate::harness::waits::{Deaf, waiter};
use crate::harness::worded::Worded;
use crate::simulator::rehearsed::HeldRehearsal;
use crate::verdicts::migration::gates::matches_schema;

const BROKERS: [NodeId; 3] = [1, 2, 3];
const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];
pub(crate) const SOAK: &str = "broker-3-on-kraft";
const ORDERS: &str = "/brokers/topics/orders";
pub(crate) const PAYMENT_SETTINGS: &str = "/config/topics/payments";

fn network(phase: &str, edit: impl FnOnce(&mut Znodes)) -> Arc<ConnectionPool> {
    let mut cluster = cluster(Version::V3_9, 3, 3, 1);
    let phases = phases(&BROKERS, &CONTROLLERS);
    let last = phases.iter().position(|it| it.id == phase).expect("a phase");
    phases[..=last].iter().for_each(|phase| phase.enter(&mut cluster));
    edit(Arc::make_mut(&mut cluster.znodes));
    Arc::new(ConnectionPool::new(Simulated::new(
        SharedCluster::new(cluster),
        Box::new(|| Fate::Calm),
    )))
}

fn plan(content: ContentPlan) -> Plan {
    Plan {
        content,
        ..gate_plan(&BROKERS.into(), &CONTROLLERS.into(), false)
    }
}

fn expected() -> Expected {
    Expected {
        brokers: Some(BROKERS.into()),
        ..Expected::default()
    }
}

pub(crate) async fn snapshot(phase: &str, edit: impl FnOnce(&mut Znodes)) -> Snapshot {
    let plan = Plan {
        interruptions: true,
        all_settings: true,
        ..plan(ContentPlan::Rollback)
    };
    two_probes(&network(phase, edit), &plan, &expected()).await
}

fn without_orders(znodes: &mut Znodes) {
    znodes.retain(|path, _| !path.starts_with(ORDERS));
}

fn replace(znodes: &mut Znodes, path: &str, old: &str, new: &str) {
    let data = znodes.get_mut(path).expect("a znode");
    assert!(data.contains(old), "{data}");
    *data = data.replacen(old, new, 1);
}

pub(crate) fn contents(snapshot: &mut Snapshot) -> impl Iterator<Item = &mut Contents> {
    snapshot.probes.iter_mut().flat_map(|probe| &mut probe.content)
}

fn differences(report: &Report) -> Vec<String> {
    let all = report.comparisons.iter().flat_map(|comparison| &comparison.differences);
    all.map(|it| format!("{:?} {}", it.state, it.item)).collect()
}

fn warning<'a>(report: &'a Report, id: &str) -> &'a str {
    report
        .warnings
        .iter()
        .find(|it| it.id == id)
        .map_or("", |it| &it.message)
}

#[tokio::test(start_paused = true)]
async fn equal_sides_open_every_gate_without_a_new_warning() {
    let on_both = snapshot("broker-1-on-kraft", |_| ()).await;
    let on_kraft = snapshot(SOAK, |_| ()).await;
    for report in [
        gate(STAGES[2], None, &on_both),
        gate(STAGES[3], None, &on_kraft),
        rollback(None, &on_kraft),
    ] {
        assert_eq!(report.verdict_word(), "open", "{}", report.summary);
        let counts = [(Kind::Topics, 4), (Kind::TopicSettings, 1)].into();
        assert_eq!(
            (&report.comparisons[0].compared, differences(&report)),
            (&Some(counts), Vec::new())
        );
        assert!(
            report.warnings.iter().all(|it| it.id == "formatted-directories"),
            "{:?}",
            report.warnings
        );
        matches_schema(&report, "rollback");
    }
}

#[tokio::test(start_paused = true)]
async fn what_zookeeper_lacks_blocks_both_steps_of_the_rollback_but_not_the_migration() {
    type Edit = fn(&mut Znodes);
    let edits: [(Edit, &str); 5] = [
        (without_orders, "(topic orders)"),
        (
            |znodes| replace(znodes, ORDERS, r#""topic_id":"A"#, r#""topic_id":"B"#),
            "the last change of topic orders",
        ),
        (
            |znodes| replace(znodes, ORDERS, "[1,2,3]", "[2,1,3]"),
            "the last change of topic orders",
        ),
        (
            |znodes| replace(znodes, PAYMENT_SETTINGS, r#""2""#, r#""1""#),
            "the last change of setting min.insync",
        ),
        (
            |znodes| _ = znodes.remove(PAYMENT_SETTINGS),
            "(setting min.insync.replicas of topic payments)",
        ),
    ];
    for (edit, text) in edits {
        for phase in [SOAK, "metadata-copied"] {
            let snapshot = snapshot(phase, edit).await;
            let report = rollback(None, &snapshot);
            assert_eq!(
                (report.verdict_word(), report.actions[0].id),
                ("blocked", "restart-leader"),
                "{phase}: {text}"
            );
            assert!(report.summary.to_string().contains(text), "{}", report.summary);
            assert_eq!(report.rollback.map(<&str>::from), Some("lossy"));
            matches_schema(&report, "rollback");
            let forward = gate(STAGES[if phase == SOAK { 3 } else { 2 }], None, &snapshot);
            assert_eq!(
                (forward.verdict_word(), differences(&forward).len()),
                ("open", 1),
                "{}",
                forward.summary
            );
            assert_eq!(
                warning(&forward, "zookeeper-brokers-miss").contains(text),
                phase != SOAK
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn what_only_zookeeper_has_is_listed_without_secrets() {
    let extra = [
        (
            "/config/clients/%3Cdefault%3E+x",
            r#"{"config":{"producer_byte_rate":"1024"}}"#,
        ),
        (
            "/config/users/app%40corp",
            r#"{"config":{"SCRAM-SHA-512":"salt=hushhush"}}"#,
        ),
        (
            "/config/users/app%40corp/clients/<default>",
            r#"{"config":{"request_percentage":"1.5"}}"#,
        ),
        (
            "/config/brokers/1",
            r#"{"config":{"listener.name.in.ssl.key.password":"hushhush"}}"#,
        ),
        (
            "/kafka-acl-extended/prefixed/Topic/pay",
            r#"{"acls":[{"principal":"User:x","permissionType":"DENY","operation":"WRITE","host":"h"}]}"#,
        ),
    ];
    let snapshot = snapshot(SOAK, |znodes| {
        znodes.extend(extra.map(|(path, data)| (path.into(), data.into())));
    })
    .await;
    support::secrets::search("the snapshot", format!("{snapshot:?}").as_bytes());
    let access = with_code(Waiver::Id("same-access"), &rollback(None, &snapshot));
    let back = rollback(None, &accepting(snapshot.clone(), [access]));
    let forward = gate(STAGES[3], None, &snapshot);
    let items = [
        "Extra setting listener.name.in.ssl.key.password of broker 1",
        "Extra ACL Deny User:x from h Write on Topic prefix pay",
        "Extra quota producer_byte_rate of client id \"<default> x\"",
        "Extra quota request_percentage of user app@corp with client id <default>",
        "Extra SCRAM-SHA-512 user app@corp",
    ];
    assert_eq!(differences(&back), items);
    assert_eq!([back.verdict_word(), forward.verdict_word()], ["open"; 2]);
    assert!(
        warning(&back, "deleted-comes-back").contains("and 2 more"),
        "{:?}",
        back.warnings
    );
    assert!(
        warning(&forward, "only-in-zookeeper").contains("prefix pay"),
        "{:?}",
        forward.warnings
    );
}

/// The restart that repairs every other difference would stop all writes here.
#[tokio::test(start_paused = true)]
async fn missing_partitions_are_created_before_any_restart() {
    let snapshot = snapshot(SOAK, |znodes| {
        replace(znodes, ORDERS, r#","2":[3,1,2]"#, "");
        znodes.remove(&format!("{ORDERS}/partitions/2"));
    });
    let report = rollback(None, &snapshot.await);
    assert_eq!(
        report.actions.iter().map(|it| it.id).collect::<Vec<_>>(),
        ["create-partition-znodes", "accept-risk"]
    );
    let lines = report.actions[0].command_lines();
    let paths: Vec<_> = lines.iter().filter_map(|it| it.split(' ').nth(3)).collect();
    assert_eq!(
        paths,
        [format!("{ORDERS}/partitions/2"), format!("{ORDERS}/partitions/2/state")]
    );
}

#[tokio::test(start_paused = true)]
async fn a_difference_needs_two_probes_and_no_pending_write() {
    let lacking = snapshot(SOAK, without_orders).await;
    let mut pending = lacking.clone();
    for kraft in contents(&mut pending).flat_map(|it| &mut it.kraft.result) {
        kraft.pending.insert(Item::Topic("orders".into()));
    }
    let mut once = lacking;
    once.probes[0].content = snapshot(SOAK, |_| ()).await.probes[0].content.take();
    assert_eq!(
        [&pending, &once].map(|it| rollback(None, it).verdict_word()),
        ["open", "unknown"]
    );
}

#[tokio::test(start_paused = true)]
async fn an_unread_side_closes_only_the_rollback() {
    let edits: [fn(&mut Contents); 3] = [
        |it| it.zookeeper.result = Err(Error::new(ErrorKind::TimedOut, "no answer within 5 s")),
        |it| it.zookeeper.result = Err(Error::new(ErrorKind::TooLarge, "too large")),
        |it| it.kraft.result = Err(Error::new(ErrorKind::Denied, "this user lacks ClusterAction")),
    ];
    let whole = snapshot(SOAK, |_| ()).await;
    for edit in edits {
        let mut snapshot = whole.clone();
        contents(&mut snapshot).for_each(edit);
        let forward = gate(STAGES[3], None, &snapshot);
        assert_eq!(
            [rollback(None, &snapshot).verdict_word(), forward.verdict_word()],
            ["unknown", "open"]
        );
        assert_eq!(
            (
                &forward.comparisons[0].compared,
                forward.comparisons[0].not_compared.len()
            ),
            (&None, 1)
        );
    }
    let damaged = snapshot(SOAK, |znodes| {
        _ = znodes.insert("/config/users/x".into(), "{hushhush".into());
    })
    .await;
    let summary = rollback(None, &damaged).summary.to_string();
    assert_eq!(
        summary,
        "Can't tell what a rollback would lose: /config/users/x has invalid data."
    );
}

#[tokio::test(start_paused = true)]
async fn what_needs_a_login_is_not_compared() {
    let mut snapshot = snapshot(SOAK, |znodes| _ = znodes.remove(PAYMENT_SETTINGS)).await;
    for zookeeper in contents(&mut snapshot).flat_map(|it| &mut it.zookeeper.result) {
        zookeeper.denied.insert(Kind::TopicSettings);
    }
    let report = rollback(None, &snapshot);
    assert_eq!(report.verdict_word(), "open");
    assert_eq!(
        report.comparisons[0].not_compared,
        ["topic settings (ZooKeeper only shows them to the brokers)"]
    );
    assert_eq!(report.comparisons[0].compared, Some([(Kind::Topics, 4)].into()));
}

#[tokio::test(start_paused = true)]
async fn since_lists_what_the_migration_has_lost() {
    let before = snapshot("nothing-begun", |znodes| {
        znodes.insert("/brokers/topics/lost".into(), r#"{"partitions":{"0":[1]}}"#.into());
        znodes.insert(
            "/config/topics/lost".into(),
            r#"{"config":{"retention.ms":"1"}}"#.into(),
        );
        replace(znodes, PAYMENT_SETTINGS, r#""2""#, r#""3""#);
        // Before Kafka 2.8, topics have no id.
        replace(znodes, ORDERS, "topic_id", "other");
    });
    let mut before = before.await;
    let after = snapshot("finalized", |_| ()).await;
    let report = status_with(&after, None, changes(&before, &after));
    assert_eq!(
        differences(&report),
        [
            "Missing topic lost",
            "Different setting min.insync.replicas of topic payments"
        ]
    );
    assert_eq!(report.verdict_word(), "ok");

    before.probes.iter_mut().for_each(|probe| probe.content = None);
    let comparison = &status_with(&after, None, changes(&before, &after)).comparisons[0];
    assert!(
        comparison.compared.is_none() && comparison.not_compared[0].starts_with("in the snapshot"),
        "{comparison:?}"
    );
}

fn waiter_for(gate: &'static Gate, rules: Rules) -> Waiter {
    let goal = Goal::of_gate(gate, Arguments::default());
    waiter(goal, plan(ContentPlan::Never), expected(), rules)
}

/// Each round after the first one begins with a preview, which has only one probe.
#[tokio::test(start_paused = true)]
async fn a_preview_never_opens_a_gate() {
    for phase in [SOAK, "controllers-removed"] {
        let mut waiter = waiter_for(&GATE, Rules { samples: 2, ..RULES });
        let end = waiter
            .run(&network(phase, |_| ()), &mut Deaf)
            .await
            .expect("a valid goal");

        let (report, snapshot) = waiter.into_report(end).expect("a probe");
        assert_eq!((report.verdict_word(), snapshot.probes.len()), ("open", 2), "{phase}");
        assert!(snapshot.probes[1].content.is_some(), "{phase}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_preview_of_a_closed_gate_is_confirmed() {
    let rules = Rules {
        timeout: Duration::from_secs(20),
        ..RULES
    };
    let mut waiter = waiter_for(&FINALIZED, rules);
    let end = waiter
        .run(&network("broker-1-on-kraft", |_| ()), &mut Deaf)
        .await
        .expect("a valid goal");

    let (report, snapshot) = waiter.into_report(end).expect("a probe");
    assert_eq!((report.verdict, snapshot.probes.len()), (Verdict::NotYet, 2));
    assert!(snapshot.probes[1].content.is_none());
}

#[tokio::test(start_paused = true)]
async fn a_wait_compares_only_once_the_gate_would_open() {
    for (phase, verdict, is_compared) in [
        (SOAK, "blocked", true),
        ("controllers-removed", "blocked", true),
        ("finalized", "blocked", false),
    ] {
        let mut waiter = waiter_for(&GATE, RULES);
        let end = waiter
            .run(&network(phase, without_orders), &mut Deaf)
            .await
            .expect("a valid goal");
        let (report, snapshot) = waiter.into_report(end).expect("a probe");
        assert_eq!(
            (report.verdict_word(), snapshot.probes[0].content.is_some()),
            (verdict, is_compared)
        );
    }
}

#[test]
fn equal_content_is_read_once() {
    let held = HeldRehearsal::at(SOAK, "--brokers 3");
    let file = held.host.path("work/once.json");
    let answer = held.ask(&format!("gate rollback --snapshot {}", file.display()));
    assert_eq!(
        (&answer["verdict"], &answer["comparisons"][0]["with"]),
        (&"open".into(), &"zookeeper".into())
    );
    let saved: Value = serde_json::from_slice(&fs::read(file).expect("a snapshot")).expect("JSON");
    let probes = saved["snapshot"]["looks"].as_array().expect("probes");
    assert_eq!(
        probes
            .iter()
            .map(|probe| probe["content"].is_object())
            .collect::<Vec<_>>(),
        [false, true]
    );
}

fn printed(question: &str, recording: &str) -> String {
    let file = support::project(&format!("protocol-fixtures/3.9.2/content/{recording}.json"));
    let words = ["kraft-check"]
        .into_iter()
        .chain(question.split(' '))
        .chain(["--from", file.to_str().expect("text")]);
    invoke(
        &words.map(Into::into).collect::<Vec<_>>(),
        Terminal::default(),
        &mut CapturedOutput::default(),
    )
    .stdout
}

#[test]
fn real_differences_have_their_cause_and_cure() {
    let cases = [
        (
            "01-unstorable",
            "gate rollback",
            "Blocked: ZooKeeper can't store",
            "--group=team/app",
        ),
        (
            "01-unstorable",
            "status",
            "ZooKeeper can't store",
            "--entity-name=all --delete-config=interval.ms",
        ),
        (
            "01-unstorable",
            "gate finalized --soak 0 --accept metadata-is-durable",
            "Open",
            "Warning: ZooKeeper can't store",
        ),
        (
            "02-only-in-zookeeper",
            "gate rollback --accept same-access:8e78ab --accept snapshot-has-data",
            "Open",
            "Only in ZooKeeper: quota producer_byte_rate of client id batch",
        ),
        (
            "02-only-in-zookeeper",
            "gate finalized --soak 0 --accept metadata-is-durable",
            "Open",
            "ACL Allow User:new Read on Group old",
        ),
        (
            "03-partitions-without-znodes",
            "status",
            "ZooKeeper lacks the znodes",
            "/sparse/partitions/3/state",
        ),
        (
            "03-partitions-without-znodes",
            "gate finalized --soak 0 --accept metadata-is-durable",
            "Open",
            "no longer write",
        ),
        (
            "04-topic-missing",
            "gate rollback",
            "Blocked: a rollback would lose",
            "restart controller 3001 without",
        ),
    ];
    for (recording, question, start, text) in cases {
        let printed = printed(question, recording);
        assert!(
            printed.starts_with(start) && printed.contains(text),
            "{question} for {recording}:\n{printed}"
        );
        let advises_restart = printed.contains("Next: restart") || printed.contains("Next: read the log");
        assert_eq!(advises_restart, recording.starts_with("04"), "{printed}");
    }
}

/// Each bit of a choice is one change.
#[tokio::test(start_paused = true)]
async fn since_lists_exactly_what_has_changed() {
    const ACL: &str = r#"{"acls":[{"principal":"User:x","host":"*","operation":"Read","permissionType":"Allow"}]}"#;
    type Change = (fn(&mut Znodes), &'static str);
    fn put(znodes: &mut Znodes, path: &str, data: &str) {
        znodes.insert(path.to_owned(), data.to_owned());
    }
    let all: [Change; 6] = [
        (without_orders, "! Missing topic orders"),
        (
            |it| put(it, "/brokers/topics/new", r#"{"partitions":{"0":[1]}}"#),
            "Extra topic new > 1 partition",
        ),
        (
            |it| put(it, "/kafka-acl/Topic/new", ACL),
            "! Extra ACL Allow User:x Read on Topic new",
        ),
        (
            |it| put(it, "/config/brokers/2", r#"{"config":{"log.retention.ms":"5"}}"#),
            "! Extra setting log.retention.ms of broker 2 > 5",
        ),
        (
            |it| put(it, "/config/brokers/3", r#"{"config":{"ssl.key.password":"hushhush"}}"#),
            "Extra setting ssl.key.password of broker 3",
        ),
        (
            |it| put(it, "/config/clients/own", r#"{"config":{"rate":"2"}}"#),
            "Different quota rate of client id own > 2",
        ),
    ];
    let base = |znodes: &mut Znodes| put(znodes, "/config/clients/own", r#"{"config":{"rate":"1"}}"#);
    let recorded = snapshot("nothing-begun", base).await;
    for choice in support::random::all_or_some(0..1 << all.len()) {
        let chosen = || {
            all.iter()
                .enumerate()
                .filter(move |(bit, _)| choice >> bit & 1 == 1)
                .map(|it| it.1)
        };
        let current = snapshot("nothing-begun", |znodes| {
            base(znodes);
            chosen().for_each(|(change, _)| change(znodes));
        })
        .await;
        let answer = status_with(&current, None, changes(&recorded, &current));
        let listed = answer.comparisons[0].differences.iter().map(|it| {
            let after = it.after.as_ref().map_or_default(|value| format!(" > {value}"));
            format!(
                "{}{:?} {}{after}",
                if it.is_risky { "! " } else { "" },
                it.state,
                it.item
            )
        });
        let expected = chosen().map(|(_, line)| (*line).to_owned());
        assert_eq!(BTreeSet::from_iter(listed), expected.collect());
    }
}

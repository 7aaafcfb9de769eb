//! The steps that need the content of ZooKeeper: the metadata migration, and each switch of a broker to the other side.

use kraft_check::facts::subject::Subject::Broker;
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::snapshot::content::{Item, Items, Kind, Value};
use kraft_check::probe::snapshot::{NodeKind, Snapshot, Waiver};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::plan::{Times, plan};
use kraft_check::report::{Report, Verdict};
use support::answers::printed_acceptances;
use support::simulated::endpoint;

use crate::harness::acceptance::{accepting, assert_needs_acceptance, closing_checks};
use crate::harness::gates::{gate, restart, rollback};
use crate::verdicts::content::{SOAK, contents, snapshot};
use crate::verdicts::upgrade::to_kafka_4::{nodes, set};

/// `ConfigSource` of a line in the file.
const IN_FILE: i8 = 4;

fn to_kraft(snapshot: &Snapshot) -> Report {
    gate(STAGES[2], None, snapshot)
}

fn back(snapshot: &Snapshot) -> Report {
    rollback(None, snapshot)
}

fn timeout() -> Error {
    Error::new(ErrorKind::ConnectTimedOut, "no connection within 5 s")
}

fn user() -> Item {
    Item::ScramUser {
        user: "app".into(),
        mechanism: "SCRAM-SHA-512".into(),
    }
}

fn of_topic(name: &str) -> Item {
    Item::TopicSetting {
        topic: "orders".into(),
        name: name.into(),
    }
}

fn text(value: &str) -> Value {
    Value::Text(value.into())
}

/// The item has these values in ZooKeeper and in KRaft.
async fn with_item(phase: &str, item: Item, in_zookeeper: Option<Value>, in_kraft: Option<Value>) -> Snapshot {
    let add = |items: &mut Items, value: &Option<Value>| {
        let new = value.clone().map(|value| (item.clone(), value));
        *items = items.0.iter().cloned().chain(new).collect();
    };
    let mut snapshot = snapshot(phase, |_| ()).await;
    for sides in contents(&mut snapshot) {
        add(
            &mut sides.zookeeper.result.as_mut().expect("content").items,
            &in_zookeeper,
        );
        add(&mut sides.kraft.result.as_mut().expect("content").items, &in_kraft);
    }
    snapshot
}

#[tokio::test(start_paused = true)]
async fn unread_zookeeper_closes_the_metadata_migration_but_no_restart() {
    let edits: [fn(&mut Snapshot); 3] = [
        |it| {
            it.probes
                .iter_mut()
                .for_each(|probe| probe.zookeeper.result = Err(timeout()));
        },
        |it| contents(it).for_each(|sides| sides.zookeeper.result = Err(timeout())),
        |it| {
            let read = contents(it).flat_map(|sides| &mut sides.zookeeper.result);
            read.for_each(|content| content.denied = [Kind::TopicSettings].into());
        },
    ];
    let advice = ["ask-near-zookeeper", "ask-near-zookeeper", "read-topic-znodes"];
    for (edit, advice) in edits.into_iter().zip(advice) {
        let mut snapshot = snapshot("quorum-up", |_| ()).await;
        edit(&mut snapshot);
        let migrate = |snapshot: &Snapshot| gate(STAGES[1], None, snapshot);
        assert_eq!(migrate(&snapshot).verdict, Verdict::Unknown);
        assert_eq!(closing_checks(&migrate(&snapshot)), ["zookeeper-was-read"]);
        assert!(migrate(&snapshot).actions.iter().any(|action| action.id == advice));
        assert!(!plan(&snapshot, Times::default()).verdict.is_yes());
        assert_eq!(restart(&[Broker(1)], &snapshot).verdict, Verdict::Complete);
        let accepted = accepting(snapshot, [Waiver::Id("zookeeper-was-read")]);
        assert_eq!(migrate(&accepted).verdict, Verdict::Complete);
    }
}

#[tokio::test(start_paused = true)]
async fn user_or_password_that_differs_closes_the_switch_to_kraft() {
    let (old, new) = (Some(Value::Salt(1)), Some(Value::Salt(2)));
    let same = with_item("metadata-copied", user(), old.clone(), old.clone()).await;
    assert_eq!(to_kraft(&same).verdict, Verdict::Complete);
    for (in_zookeeper, in_kraft) in [(None, old.clone()), (new.clone(), None), (new, old)] {
        for phase in ["metadata-copied", "broker-2-on-kraft"] {
            let snapshot = with_item(phase, user(), in_zookeeper.clone(), in_kraft.clone()).await;
            assert_needs_acceptance(to_kraft, &snapshot, Verdict::Blocked, Waiver::Id("same-access"));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_weaker_retention_closes_the_switch_to_kraft() {
    for (name, in_zookeeper, in_kraft, deletes) in [
        ("retention.ms", Some(text("-1")), Some(text("1000")), true),
        ("cleanup.policy", Some(text("compact")), None, true),
        ("retention.ms", Some(text("1000")), Some(text("-1")), false),
        ("retention.ms", None, Some(text("1000")), true),
        ("retention.ms", None, Some(text("-1")), false),
        ("retention.ms", Some(text("1000")), None, false),
        ("max.message.bytes", Some(text("1000")), None, false),
    ] {
        let snapshot = with_item("metadata-copied", of_topic(name), in_zookeeper, in_kraft).await;
        if deletes {
            assert_needs_acceptance(to_kraft, &snapshot, Verdict::Blocked, Waiver::Id("same-retention"));
        } else {
            assert_eq!(to_kraft(&snapshot).verdict, Verdict::Complete, "{name}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn acceptance_of_one_retention_covers_no_other() {
    let shorter = async |name| with_item("metadata-copied", of_topic(name), None, Some(text("1000"))).await;
    let printed = printed_acceptances(&to_kraft(&shorter("retention.ms").await));
    let other = to_kraft(&accepting(shorter("retention.bytes").await, printed));
    assert_eq!(closing_checks(&other), ["same-retention"]);
}

#[tokio::test(start_paused = true)]
async fn what_would_come_back_closes_the_rollback() {
    let deleted_user = with_item(SOAK, user(), Some(Value::Salt(1)), None).await;
    assert_needs_acceptance(back, &deleted_user, Verdict::Blocked, Waiver::Id("same-access"));
    let deleted_limit = with_item(SOAK, of_topic("retention.bytes"), Some(text("1")), None).await;
    assert_needs_acceptance(back, &deleted_limit, Verdict::Blocked, Waiver::Id("same-retention"));
}

#[tokio::test(start_paused = true)]
async fn unread_users_only_matter_to_a_listener_with_sasl() {
    let mut snapshot = with_item("metadata-copied", user(), None, Some(Value::Salt(1))).await;
    contents(&mut snapshot).for_each(|sides| sides.zookeeper.result = Err(timeout()));
    let of_retention = Waiver::Id("retention-compared");
    assert_needs_acceptance(to_kraft, &snapshot, Verdict::Unknown, of_retention);
    for broker in nodes(&mut snapshot, NodeKind::Broker) {
        set(broker, "listeners", "PLAINTEXT://:9092,SASL_SSL://:9094", IN_FILE);
        let protocols = "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT";
        set(broker, "listener.security.protocol.map", protocols, IN_FILE);
    }
    let snapshot = accepting(snapshot, [of_retention]);
    assert_eq!(closing_checks(&to_kraft(&snapshot)), ["access-compared"]);
    let accepted = accepting(snapshot, [Waiver::Id("access-compared")]);
    assert_eq!(to_kraft(&accepted).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn plan_compares_no_access_before_the_metadata_migration() {
    let mut snapshot = snapshot("nothing-begun", |_| ()).await;
    for broker in nodes(&mut snapshot, NodeKind::Broker) {
        set(
            broker,
            "authorizer.class.name",
            "kafka.security.authorizer.AclAuthorizer",
            IN_FILE,
        );
    }
    let answer = plan(&snapshot, Times::default());
    assert!(
        !closing_checks(&answer).contains(&"access-compared"),
        "{}",
        answer.summary
    );
}

#[tokio::test(start_paused = true)]
async fn only_a_lost_authorizer_closes_the_step_to_kraft() {
    for (with_authorizer, is_lost) in [(1, false), (2, true)] {
        let mut snapshot = snapshot("broker-1-on-kraft", |_| ()).await;
        for broker in nodes(&mut snapshot, NodeKind::Broker).filter(|it| it.endpoint == endpoint(with_authorizer)) {
            set(broker, "authorizer.class.name", "example.Authorizer", IN_FILE);
        }
        let closing = closing_checks(&to_kraft(&snapshot));
        assert_eq!(closing.contains(&"brokers-have-authorizer"), is_lost, "{closing:?}");
    }
}

//! What changes for users and records when a broker switches between ZooKeeper and KRaft, or when a new active controller
//! overwrites the ZooKeeper of a broker.
//!
//! A broker takes its users, ACLs and settings from the side that it uses. The sides differ after a failed write, and
//! after a tool has written directly to ZooKeeper. Nothing shows which side is newer, so a person decides.

use std::fmt;

use crate::facts::migration_state::is_migrated;
use crate::facts::zookeeper::znodes;
use crate::kafka::server_properties::settings::{LISTENERS, Settings, items};
use crate::probe::listeners::protocol;
use crate::probe::snapshot::content::{Item, Items, Kind, Value};
use crate::rules::content::{Comparison, Difference, Sides, State, has_items, with_zookeeper, zookeeper_content};
use crate::rules::manual_steps::{ACLS_LISTED, TOPIC_ZNODES};
use crate::rules::prelude::*;
use crate::rules::security::authorizer::any_broker_has_authorizer;
use crate::rules::server_file::NextFile;
use crate::rules::settings::protections::{Protection, protecting_lines};
use crate::rules::zookeeper::dual_write::RESTART_LEADER;

const SOURCE: &str =
    "ZkConfigManager.scala; ScramPublisher.scala; observed on 3.9.2: a deleted user could log in again";

const REPEAT_CHANGES: Remedy = Remedy::new(
    "repeat-changes",
    "Repeat each change that you want with --bootstrap-server, which writes it to both sides. Stop the tools that use \
     --zookeeper or --authorizer-properties.",
)
.on(Targets::Nobody);

const KEEP_ZOOKEEPER: &str =
    "Don't restart the active controller before that, because the next one overwrites ZooKeeper.";

pub(crate) const SAME_ACCESS: Check = check(Definition {
    id: "same-access",
    scope: Quorum,
    span: Span::Only(Moment::Start),
    assertion: OTHER_ACCESS.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has the same users and ACLs on both sides",
    passed: "the step changes no user and no ACL",
    failed: "this step changes who has access, because ZooKeeper and KRaft differ[: {value}]{examples}",
    unknown: "can't tell whether this step changes who has access",
    because: "A deleted user, an old password or a removed ACL works again on a broker that switches sides. A new \
        active controller has the same effect on the brokers that use ZooKeeper.",
    source: SOURCE,
    manual_steps: &[ACLS_LISTED],
    remedy: REPEAT_CHANGES,
})
.when(&COMPARED)
.never(KEEP_ZOOKEEPER)
.acceptable(Risk::of_failure(
    Loss::Irreversible,
    "The listed users and ACLs of the other side then apply, even if somebody has revoked them.",
))
.protects(&[Change::LeavesZookeeper, Change::RewritesZookeeper])
.reads(Data::BothSides);

pub(crate) const SAME_RETENTION: Check = check(Definition {
    id: "same-retention",
    scope: Quorum,
    span: Span::Only(Moment::Start),
    assertion: OTHER_RETENTION.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "keeps its records on both sides",
    passed: "the step changes no setting that keeps records",
    failed: "this step can delete records, because ZooKeeper and KRaft differ[: {value}]{examples}",
    unknown: "can't tell whether this step changes a setting that keeps records",
    because: "A broker that switches sides applies the retention of the other side. A new active controller gives \
        the retention of KRaft to the brokers that use ZooKeeper.",
    source: SOURCE,
    manual_steps: &[TOPIC_ZNODES],
    remedy: REPEAT_CHANGES,
})
.when(&COMPARED)
.never(KEEP_ZOOKEEPER)
.acceptable(Risk::of_failure(
    Loss::Data,
    "The settings of the other side then apply, and nothing brings back the records that they delete.",
))
.protects(&[Change::LeavesZookeeper, Change::RewritesZookeeper])
.reads(Data::BothSides);

// In a rollback, `zookeeper-has-content` reports all that ZooKeeper lacks or has with another value.
pub(crate) const SAME_ACCESS_IN_ROLLBACK: Check = Check {
    assertion: ACCESS_ONLY_IN_ZOOKEEPER.at_most(0),
    remedy: RESTART_LEADER,
    never: None,
    ..SAME_ACCESS
}
.when(&COMPARED_IN_ROLLBACK)
.protects(&[Change::ReturnsToZookeeper]);

pub(crate) const SAME_RETENTION_IN_ROLLBACK: Check = Check {
    assertion: RETENTION_ONLY_IN_ZOOKEEPER.at_most(0),
    remedy: RESTART_LEADER,
    never: None,
    ..SAME_RETENTION
}
.when(&COMPARED_IN_ROLLBACK)
.protects(&[Change::ReturnsToZookeeper]);

pub(crate) const ACCESS_COMPARED: Check = check(Definition {
    id: "access-compared",
    scope: Quorum,
    span: Span::Only(Moment::Start),
    assertion: ACCESS_READ.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "shows its users and ACLs on both sides",
    passed: "the users and ACLs that the brokers need were read on both sides",
    failed: "the users and ACLs weren't compared",
    unknown: "can't rule out that this step brings back a deleted user, an old password or an ACL",
    because: "After a tool has changed users or ACLs directly in ZooKeeper, KRaft still has the former ones.",
    source: SOURCE,
    manual_steps: &[ACLS_LISTED],
    remedy: Remedy::new(
        "compare-access",
        "Ask on the host of a broker, with --server-properties. Otherwise, make sure yourself that no tool has changed \
         users or ACLs with --zookeeper since the metadata migration.",
    )
    .on(Targets::Nobody),
})
.when(&HAS_TWO_SIDES)
.advises_on_doubt()
.acceptable(Risk::of_doubt(
    Loss::Irreversible,
    "A user, a password or an ACL that was only revoked on one side works again.",
))
.protects(&[Change::LeavesZookeeper])
.reads(Data::BothSides);

pub(crate) const RETENTION_COMPARED: Check = check(Definition {
    id: "retention-compared",
    scope: Quorum,
    span: Span::Only(Moment::Start),
    assertion: RETENTION_READ.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "shows the settings of its topics on both sides",
    passed: "the settings of the topics were read on both sides",
    failed: "the settings of the topics weren't compared",
    unknown: "can't rule out that this step deletes records",
    because: "After a tool has changed a retention directly in ZooKeeper, KRaft still has the former one.",
    source: SOURCE,
    manual_steps: &[TOPIC_ZNODES],
    remedy: Remedy::new(
        "compare-retention",
        "Ask on a host that can read ZooKeeper, as a user who may read the metadata log. Otherwise, make sure yourself \
         that no tool has changed a topic with --zookeeper since the metadata migration.",
    )
    .on(Targets::Nobody),
})
.when(&HAS_TWO_SIDES)
.advises_on_doubt()
.acceptable(Risk::of_doubt(
    Loss::Data,
    "If KRaft has a shorter retention than ZooKeeper, the broker deletes the older records.",
))
.protects(&[Change::LeavesZookeeper])
.reads(Data::BothSides);

/// `zookeeper-compared` closes a rollback if a whole side can't be read.
pub(crate) const ACCESS_COMPARED_IN_ROLLBACK: Check = ACCESS_COMPARED
    .when(&COMPARED_IN_ROLLBACK)
    .protects(&[Change::ReturnsToZookeeper]);

/// Without a leader of the controllers, the state of the migration is unknown, but a broker can still start.
static HAS_TWO_SIDES: Condition = applies("once the metadata has been migrated", |view, _| {
    let leaves = |node| view.node(node).is_err() && Change::of_start(node, view).contains(&Change::LeavesZookeeper);
    measured(
        is_migrated(view).is_proven() || view.proposal.file_of.is_some_and(leaves),
        None,
    )
});

/// Another check reports a side that can't be read, if the step needs both.
pub(super) static COMPARED: Condition = Condition {
    is_reported_elsewhere: true,
    ..applies(
        "if the content of the metadata log and of ZooKeeper was read",
        |view, _| with_zookeeper(view).and_then(|_| measured(true, None)),
    )
};

static COMPARED_IN_ROLLBACK: Condition = Condition {
    text: "in a rollback, if both sides were read",
    ..COMPARED
};

/// A change that the controller has yet to write was made through the brokers, so somebody wants it.
const OTHER_ACCESS: Signal<u64> = signal("number of users and ACLs that differ", |view, _| {
    let sides = Sides::of(view)?;
    count(view, |it| is_access(it.item) && !sides.is_pending(it.item))
});

const ACCESS_ONLY_IN_ZOOKEEPER: Signal<u64> = signal("number of users and ACLs that only ZooKeeper has", |view, _| {
    count(view, |it| is_access(it.item) && it.state == State::Extra)
});

/// A setting that only KRaft has can have been deleted in ZooKeeper, so it counts like any other difference.
const OTHER_RETENTION: Signal<u64> = signal("number of settings that are weaker in KRaft", |view, _| {
    let sides = Sides::of(view)?;
    let (zookeeper, kraft) = sides.items();
    let defaults = defaults_of_brokers(view, [zookeeper, kraft]);
    count(view, |it| {
        !sides.is_pending(it.item) && is_weakened(it.item, zookeeper, kraft, &defaults)
    })
});

const RETENTION_ONLY_IN_ZOOKEEPER: Signal<u64> =
    signal("number of weaker settings that only ZooKeeper has", |view, _| {
        let (zookeeper, kraft) = Sides::of(view)?.items();
        let defaults = defaults_of_brokers(view, [zookeeper, kraft]);
        count(view, |it| {
            it.state == State::Extra && is_weakened(it.item, kraft, zookeeper, &defaults)
        })
    });

fn is_access(item: &Item) -> bool {
    matches!(item.kind(), Kind::Acls | Kind::ScramUsers)
}

/// Whether the item is a setting that keeps fewer records `after`. Where a side lacks it, the default of a broker applies.
fn is_weakened(item: &Item, before: &Items, after: &Items, defaults: &[Settings]) -> bool {
    let (Item::TopicSetting { name, .. } | Item::BrokerSetting { name, .. }) = item else {
        return false;
    };
    let Some(protection) = Protection::named(name) else {
        return false;
    };
    let [before, after] = [before, after].map(|side| match side.get(item) {
        Some(Value::Text(value)) => Some(&**value),
        _ => None,
    });
    // A broker reports its dynamic value, which hides the one that would replace it.
    let is_hidden = matches!(item, Item::BrokerSetting { .. }) && after.is_none();
    if is_hidden || defaults.is_empty() {
        return protection.is_weakened(before, after, None);
    }
    defaults
        .iter()
        .any(|broker| protection.is_weakened(before, after, Some(broker)))
}

/// What each running broker applies to a topic without its own value. If all are down, the next file is used, unless
/// a dynamic setting can replace its lines.
fn defaults_of_brokers(view: &ClusterView<'_>, sides: [&Items; 2]) -> Vec<Settings> {
    let running = view
        .brokers()
        .flat_map(|node| &node.configs.result)
        .filter(|it| it.is_whole);
    let defaults: Vec<Settings> = running.map(protecting_lines).collect();
    let is_dynamic =
        |item: &Item| matches!(item, Item::BrokerSetting { name, .. } if Protection::named(name).is_some());
    if !defaults.is_empty()
        || sides
            .iter()
            .flat_map(|side| side.0.iter())
            .any(|(item, _)| is_dynamic(item))
    {
        return defaults;
    }
    let file = NextFile::of_question(view).filter(|file| file.settings.mode().is_broker());
    Vec::from_iter(file.map(|file| file.settings.clone()))
}

fn count(view: &ClusterView<'_>, matters: impl Fn(&Difference<'_>) -> bool) -> SignalResult<u64> {
    let comparison = with_zookeeper(view)?;
    let (_, evidence) = zookeeper_content(view)?;
    let found: Vec<Side<'_>> = comparison.differences.into_iter().filter(&matters).map(Side).collect();
    if let Some(first) = comparison.unconfirmed.into_iter().find(&matters)
        && found.is_empty()
    {
        let reason = format!("only one probe shows that {}", Side(first));
        return unknown(ErrorKind::NotConfirmed, reason, evidence);
    }
    Ok(Measurement::losses(&found, |it| it.0.item.key(), evidence))
}

/// Names the side that has an item.
struct Side<'a>(Difference<'a>);

impl fmt::Display for Side<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Difference { item, state } = self.0;
        match (state, item.kind()) {
            (State::Extra, _) => write!(f, "only ZooKeeper has {item}"),
            (State::Missing, _) => write!(f, "only KRaft has {item}"),
            (State::Different, Kind::ScramUsers) => write!(f, "the password of {item} was only set on one side"),
            (State::Different, _) => write!(f, "{item} has two values"),
        }
    }
}

/// A probe doesn't read the content of a ZooKeeper that fails, so that failure is the cause.
fn both_sides<'a>(view: &ClusterView<'a>) -> Known<Comparison<'a>> {
    znodes(view, "/config")?;
    with_zookeeper(view)
}

const RETENTION_READ: Signal<bool> = signal("settings on both sides", |view, _| {
    if both_sides(view)?.denied.contains(&Kind::TopicSettings) {
        let reason = "ZooKeeper only shows the settings of the topics to the brokers";
        return unknown(ErrorKind::ZookeeperLogin, reason, None);
    }
    measured(true, None)
});

/// ACLs only matter to an authorizer, and users only to a listener with SASL.
const ACCESS_READ: Signal<bool> = signal("users and ACLs on both sides", |view, _| {
    let needs_acls = !any_broker_has_authorizer(view).is_ok_and(|has_any| !has_any);
    let mut of_brokers = view.brokers().flat_map(|node| &node.configs.result).peekable();
    let may_use_sasl = of_brokers.peek().is_none() || of_brokers.any(uses_sasl);
    let needs_users = may_use_sasl && has_items(view, &[Kind::ScramUsers]).may_be();
    let denied = match both_sides(view) {
        Ok(comparison) => comparison.denied,
        Err(failure) if needs_acls || needs_users => return unavailable(failure.error, None),
        Err(_) => return measured(true, None),
    };
    if view.declared.is_repeated_on_hosts && view.proposal.file_of.is_none() {
        return measured(true, None);
    }
    let mut kinds = [(Kind::ScramUsers, needs_users), (Kind::Acls, needs_acls)].into_iter();
    match kinds.find(|(kind, is_needed)| *is_needed && denied.contains(kind)) {
        Some((kind, _)) => {
            let reason = format!("ZooKeeper only shows the {} to the brokers", kind.nouns().1);
            unknown(ErrorKind::ZookeeperLogin, reason, None)
        }
        None => measured(true, None),
    }
});

fn uses_sasl(broker: &Configs) -> bool {
    let listeners = items(broker.value(LISTENERS).unwrap_or_default());
    let mut names = listeners.into_iter().filter_map(|it| Some(it.split_once("://")?.0));
    names.any(|name| protocol(broker, name).starts_with("SASL"))
}

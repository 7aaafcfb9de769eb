//! Values that ZooKeeper brokers accept, but that the controllers can't read when Kafka migrates them.

use std::fmt;

use crate::kafka::content::{DEFAULT_ENTITY, TEXT_MAX};
use crate::kafka::dynamic_settings::READ_WITH_BLANKS;
use crate::probe::snapshot::content::{Item, Kind, Value};
use crate::rules::commands::{alter, bootstrap_server};
use crate::rules::content::zookeeper_content;
use crate::rules::documentation;
use crate::rules::prelude::*;
use crate::rules::settings::retention::for_all_brokers;
use crate::text::names::quoted;

/// How many characters of a name that is too long a message has.
const NAME_SHOWN: usize = 60;

pub(crate) const NO_PADDED_VALUE: Check = check(Definition {
    id: "no-padded-value",
    scope: Cluster,
    span: Span::Between(Period::Preparation, Period::DualWrite),
    assertion: PADDED_VALUES.at_most(0),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "has no value with blanks that the controllers misread",
    passed: "no value has blanks that the controllers would misread",
    failed: "settings have blanks that the controllers misread[: {value}]{examples}",
    unknown: "can't tell whether a value in ZooKeeper has blanks",
    because: "With a blank in min.insync.replicas of one topic, every controller resigns, and the \
        whole cluster stops. With a blank in unclean.leader.election.enable, the controllers read \
        true as false.",
    source: "ReplicationControlManager.java: getTopicEffectiveMinIsr; \
        ConfigurationControlManager.java; observed on 3.9.2",
    manual_steps: &[RAW_SETTINGS],
    remedy: Remedy::new(
        "set-values-again",
        "Set these values again without the blanks, with {commands}.",
    )
    .commands(set_again),
})
.optional()
.protects(&[Change::BeginsMigration])
.reads(Data::Zookeeper);

pub(crate) const ZNODES_CAN_MIGRATE: Check = check(Definition {
    id: "znodes-can-migrate",
    scope: Cluster,
    span: Span::Between(Period::Preparation, Period::Preparation),
    assertion: FOREIGN_ENTRIES.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has only ACLs, quotas and settings that Kafka can migrate",
    passed: "Kafka can migrate all ACLs, quotas and settings",
    failed: "ZooKeeper has entries that stop the metadata migration[: {value}]{examples}",
    unknown: "can't tell whether Kafka can migrate all ACLs, quotas and settings",
    because: "A record of KRaft has no room for a name or a value above 32,767 bytes, a principal without a type, a \
        quota that isn't a number, or a broker whose name isn't an id. Brokers can run with such entries, but the \
        controller aborts the metadata migration, and exits.",
    source: "ZkConfigMigrationClient.scala: iterateClientQuotas; ZkMigrationClient.scala: migrateBrokerConfigs; KAFKA-18908",
    manual_steps: &[RAW_QUOTAS],
    remedy: Remedy::new(
        "remove-foreign-entries",
        "Remove these entries from their znodes with zookeeper-shell.sh, because Kafka's tools can refuse them. Quotas \
         and settings are under /config. Save the data of each znode first, and keep its other entries.",
    ),
})
.optional()
.protects(&[Change::BeginsMigration])
.reads(Data::Zookeeper);

/// If ZooKeeper can't be read at all, `zookeeper-not-checked` warns instead.
pub(crate) const VALUES_NOT_CHECKED: Notice = Notice {
    id: "values-not-checked",
    bearing: Bearing::Requirement("no-padded-value"),
    find: |view, _| match zookeeper_content(view) {
        Ok((content, _)) if content.denied.contains(&Kind::TopicSettings) => {
            warn("can't check the settings of topics for blanks, because ZooKeeper requires a login")
        }
        Err(failure) if view.probe.content.is_some() && view.probe.zookeeper.result.is_ok() => warn(format!(
            "can't check the settings of topics for blanks: {}",
            failure.error.message
        )),
        _ => Vec::new(),
    },
    meaning: "A blank in min.insync.replicas stops the cluster after the metadata migration. Only \
        ZooKeeper shows it, because brokers report the value without blanks.",
    manual_steps: &[RAW_SETTINGS],
    advice: "Check the settings by hand, with the login of a broker.",
    documentation: documentation::MIGRATION,
};

const RAW_SETTINGS: &ManualStep = &ManualStep {
    command: "zookeeper-shell.sh $ZOOKEEPER get /config/topics/TOPIC",
    shows: "The values of min.insync.replicas and unclean.leader.election.enable must have no \
        blank between the quotes.",
};

const RAW_QUOTAS: &ManualStep = &ManualStep {
    command: "zookeeper-shell.sh $ZOOKEEPER get /config/clients/CLIENT",
    shows: "Every value must be a number. The same applies to /config/users, apart from the SCRAM credentials.",
};

const PADDED_VALUES: Signal<u64> = signal("number of values with blanks", |view, _| {
    let (items, evidence) = stored(view)?;
    Ok(Measurement::count(
        &items.iter().filter_map(Padded::of).collect::<Vec<_>>(),
        evidence,
    ))
});

const FOREIGN_ENTRIES: Signal<u64> = signal("number of entries that Kafka can't migrate", |view, _| {
    let (items, evidence) = stored(view)?;
    let foreign: Vec<String> = items.iter().filter_map(|(item, value)| obstacle(item, value)).collect();
    Ok(Measurement::count(&foreign, evidence))
});

/// Only a lost response counts here. `zookeeper-was-read` reports a ZooKeeper that this host can't read.
fn stored<'a>(view: &ClusterView<'a>) -> Known<(&'a [(Item, Value)], Evidence)> {
    match zookeeper_content(view) {
        Ok((content, evidence)) => Ok((&content.items.0, evidence)),
        Err(failure) if failure.error.kind == ErrorKind::ZookeeperFailed && view.probe.zookeeper.result.is_ok() => {
            Err(failure)
        }
        Err(_) => unknown(ErrorKind::NotAsked, "the settings in ZooKeeper weren't read", None),
    }
}

/// Describes an item that no record of KRaft can hold.
fn obstacle(item: &Item, value: &Value) -> Option<String> {
    if let Some(name) = item.names().into_iter().find(|name| name.len() > TEXT_MAX) {
        let (noun, _) = item.kind().nouns();
        let beginning: String = name.chars().take(NAME_SHOWN).collect();
        return Some(format!(
            "the {noun} whose name begins with {} and has over {TEXT_MAX} bytes",
            quoted(&beginning)
        ));
    }
    let is_foreign = match item {
        _ if *value == Value::TooLong => return Some(format!("{item} with over {TEXT_MAX} bytes")),
        Item::ClientQuota { .. } | Item::UserQuota { .. } => *value == Value::Present,
        Item::BrokerSetting { broker, .. } => **broker != *DEFAULT_ENTITY && broker.parse::<NodeId>().is_err(),
        Item::Acl(acl) => !acl.has_principal_type(),
        _ => false,
    };
    is_foreign.then(|| describe(item))
}

/// The znode of an ACL isn't obvious from its resource.
fn describe(item: &Item) -> String {
    match item {
        Item::Acl(acl) => {
            let root = if acl.is_prefix {
                "/kafka-acl-extended/prefixed"
            } else {
                "/kafka-acl"
            };
            format!(
                "the principal {} in {root}/{}/{}",
                acl.principal, acl.resource_type, acl.resource
            )
        }
        _ => item.to_string(),
    }
}

struct Padded<'a> {
    /// `None` for the default of all brokers.
    topic: Option<&'a str>,
    name: &'a str,
    trimmed: &'a str,
}

impl<'a> Padded<'a> {
    /// The controllers don't read the settings of single brokers.
    fn of((item, value): &'a (Item, Value)) -> Option<Self> {
        let (topic, name) = match item {
            Item::TopicSetting { topic, name } => (Some(&**topic), &**name),
            Item::BrokerSetting { broker, name } if **broker == *DEFAULT_ENTITY => (None, &**name),
            _ => return None,
        };
        let Value::Text(text) = value else { return None };
        let trimmed = text.trim_matches(|c| c <= ' ');
        let is_misread =
            READ_WITH_BLANKS.contains(&name) && trimmed != &**text && !trimmed.eq_ignore_ascii_case("false");
        is_misread.then_some(Self { topic, name, trimmed })
    }
}

impl fmt::Display for Padded<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.topic {
            Some(topic) => write!(f, "{} of topic {topic}", self.name),
            None => write!(f, "{} of all brokers", self.name),
        }
    }
}

fn set_again(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    let command = |Padded { topic, name, trimmed }| {
        let (entity, setting) = match topic {
            Some(topic) => (
                alter(bootstrap_server(view), "topics").arg(format!("--entity-name={topic}")),
                format!("{name}={trimmed}"),
            ),
            None => (
                alter(bootstrap_server(view), "brokers").arg("--entity-default"),
                for_all_brokers(view, name, trimmed),
            ),
        };
        entity.arg("--add-config").arg(setting)
    };
    stored(view)
        .into_iter()
        .flat_map(|(items, _)| items)
        .filter_map(Padded::of)
        .map(command)
        .collect()
}

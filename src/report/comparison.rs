//! What an answer has compared with ZooKeeper or with a snapshot, and what it hasn't.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::facts::{Known, subject};
use crate::probe::snapshot::content::{Item, Kind, Value};
use crate::rules::content::{self, State};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Counterpart {
    Zookeeper,
    /// The snapshot in `--since`.
    Snapshot,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Comparison {
    pub with: Counterpart,
    /// The number of items of each kind in KRaft, or in the snapshot. `None` if nothing was compared.
    pub compared: Option<BTreeMap<Kind, usize>>,
    /// A clause for each thing that wasn't compared. If nothing was compared, this has the reason.
    pub not_compared: Vec<String>,
    pub differences: Vec<Difference>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Difference {
    pub kind: Kind,
    pub item: String,
    pub state: State,
    /// Whether a change since the snapshot can delete records or grant a right.
    pub is_risky: bool,
    /// The values in the snapshot and now. `None` without a value, for a secret, and in a comparison with ZooKeeper.
    pub before: Option<String>,
    pub after: Option<String>,
}

impl Difference {
    pub(crate) fn new(item: &Item, state: State) -> Self {
        Self {
            kind: item.kind(),
            item: item.to_string(),
            state,
            is_risky: false,
            before: None,
            after: None,
        }
    }

    fn since_snapshot(self, item: &Item, before: Option<&Value>, after: Option<&Value>) -> Self {
        let is_other_topic = matches!(
            (before, after),
            (Some(Value::Topic { id: Some(old), .. }), Some(Value::Topic { id, .. })) if id.as_ref() != Some(old)
        );
        let is_risky = match item {
            Item::Topic(_) => after.is_none() || is_other_topic,
            Item::TopicSetting { name, .. } | Item::BrokerSetting { name, .. } => {
                ["retention", "cleanup.policy", "unclean.", "min.insync"]
                    .iter()
                    .any(|it| name.contains(it))
            }
            Item::Acl(acl) => (acl.permission == "Allow") == after.is_some(),
            Item::ScramUser { .. } => after.is_some(),
            Item::ClientQuota { .. } | Item::UserQuota { .. } | Item::Subscription { .. } => false,
        };
        let before = before.and_then(describe);
        let after = after.and_then(describe).map(|after| match item {
            Item::Topic(_) if is_other_topic => format!("{after} of a new topic"),
            Item::Topic(_) if before.as_ref() == Some(&after) => format!("{after} with other replicas"),
            _ => after,
        });
        Self {
            is_risky,
            before,
            after,
            ..self
        }
    }
}

fn describe(value: &Value) -> Option<String> {
    match value {
        Value::Text(text) => Some(text.to_string()),
        Value::Topic { partitions: 1, .. } => Some("1 partition".to_owned()),
        Value::Topic { partitions, .. } => Some(format!("{partitions} partitions")),
        Value::Present | Value::Salt(_) | Value::TooLong => None,
    }
}

impl Comparison {
    pub(crate) fn new(with: Counterpart, result: Known<content::Comparison<'_>>) -> Self {
        let content::Comparison {
            reference,
            other,
            denied,
            differences,
            unconfirmed,
        } = match result {
            Ok(comparison) => comparison,
            Err(failure) => {
                let not_compared = vec![failure.error.message.into_owned()];
                return Self {
                    with,
                    compared: None,
                    not_compared,
                    differences: Vec::new(),
                };
            }
        };
        let items = || reference.0.iter().filter(|(item, _)| !denied.contains(&item.kind()));
        let mut compared = BTreeMap::new();
        for (item, _) in items() {
            *compared.entry(item.kind()).or_default() += 1;
        }
        let denied: Vec<String> = denied.iter().map(|kind| kind.nouns().1.to_owned()).collect();
        let has_secrets = items().any(|(item, value)| *value == Value::Present && !matches!(item, Item::Acl(_)));
        let not_compared = [
            (!denied.is_empty())
                .then(|| format!("{} (ZooKeeper only shows them to the brokers)", subject::join(&denied))),
            has_secrets.then(|| "the values of secrets".to_owned()),
            unconfirmed
                .first()
                .map(|first| format!("what changed during the check ({})", first.item)),
        ];
        let difference = |it: &content::Difference<'_>| {
            let difference = Difference::new(it.item, it.state);
            match with {
                Counterpart::Zookeeper => difference,
                Counterpart::Snapshot => difference.since_snapshot(it.item, reference.get(it.item), other.get(it.item)),
            }
        };
        let mut differences: Vec<Difference> = differences.iter().map(difference).collect();
        // A subscription has several settings, which would each repeat the same difference.
        differences.dedup();
        Self {
            with,
            compared: Some(compared),
            not_compared: not_compared.into_iter().flatten().collect(),
            differences,
        }
    }
}

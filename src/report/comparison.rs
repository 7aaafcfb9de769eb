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
}

impl Comparison {
    pub(crate) fn new(with: Counterpart, result: Known<content::Comparison<'_>>) -> Self {
        let content::Comparison {
            reference,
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
        let difference = |it: &content::Difference<'_>| Difference {
            kind: it.item.kind(),
            item: it.item.to_string(),
            state: it.state,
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

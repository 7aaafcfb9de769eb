//! Converts the JSON of old recordings to today's format. A field that was only added since needs no conversion.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::Value;

use crate::kafka::model::topics::Placement;
use crate::probe::snapshot::NodeId;

/// The last format that needs a conversion.
pub(super) const LAST_CONVERTED: u32 = 7;

/// A topic that a single broker can make unavailable.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FewReplicas {
    topic: Arc<str>,
    /// Brokers that have the only replica of a partition.
    alone: BTreeSet<NodeId>,
    /// Brokers that have one of two replicas.
    in_pairs: BTreeSet<NodeId>,
    /// Brokers that have one of three or more replicas, if `min.insync.replicas` requires all of them.
    #[serde(default)]
    in_full_sets: BTreeSet<NodeId>,
}

/// Returns text, because a second parser for snapshots, from a `Value`, would add a megabyte to the binary.
pub(super) fn converted(text: &str) -> serde_json::Result<String> {
    let mut json = serde_json::from_str(text)?;
    convert(&mut json)?;
    Ok(json.to_string())
}

/// Replaces each `few_replicas` by a partial placement.
fn convert(value: &mut Value) -> serde_json::Result<()> {
    match value {
        Value::Array(items) => items.iter_mut().try_for_each(convert),
        Value::Object(fields) => {
            if let Some(topics) = fields.remove("few_replicas") {
                let topics = Vec::<FewReplicas>::deserialize(topics)?;
                let placement: Vec<Placement> = topics.iter().flat_map(partial_placement).collect();
                fields.insert("placement".to_owned(), serde_json::to_value(placement)?);
                fields.insert("is_placement_partial".to_owned(), true.into());
            }
            fields.values_mut().try_for_each(convert)
        }
        _ => Ok(()),
    }
}

/// These formats have no sets of replicas, only the brokers that are in one. So −1 stands for the others.
fn partial_placement(few: &FewReplicas) -> impl Iterator<Item = Placement> {
    const OTHER: NodeId = -1;
    let by_width = [(1, &few.alone), (2, &few.in_pairs), (3, &few.in_full_sets)];
    by_width
        .into_iter()
        .filter(|(_, ids)| !ids.is_empty())
        .map(|(width, ids)| Placement {
            topic: few.topic.clone(),
            width,
            brokers: ids
                .iter()
                .flat_map(|id| [*id, OTHER, OTHER].into_iter().take(width))
                .collect(),
        })
}

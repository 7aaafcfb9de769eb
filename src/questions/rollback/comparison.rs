//! What the rollback has compared with ZooKeeper.

use std::collections::BTreeMap;

use crate::engine::addendum::Addendum;
use crate::engine::gate::GateQuery;
use crate::engine::problems::add_new;
use crate::probe::snapshot::content::{Item, Kind};
use crate::questions::migration::comparison::{comparison_of_start, comparison_with_zookeeper};
use crate::report::Verdict;
use crate::report::comparison::{Comparison, Counterpart, Difference};
use crate::rules::content::{ServedTopics, State, served_topics, with_zookeeper};
use crate::rules::zookeeper::losses::HAS_TOPICS;

/// The topics of the brokers stand in for a metadata log that can't be read, and add to one that the brokers have left.
pub(super) fn comparison(query: &GateQuery<'_>, verdict: Verdict) -> Addendum {
    // The start of a broker doesn't print losses that close no gate.
    if !query.step.lists(&HAS_TOPICS) {
        return comparison_of_start(query, verdict);
    }
    let mut addendum = comparison_with_zookeeper(query, verdict);
    if verdict == Verdict::Done {
        return addendum;
    }
    let Ok(ServedTopics { count, lacking }) = served_topics(query.view()) else {
        return addendum;
    };
    let mut of_log = addendum.comparisons.pop();
    if with_zookeeper(query.view()).is_err() {
        of_log = None;
    }
    let mut comparison = of_log.unwrap_or_else(|| Comparison {
        with: Counterpart::Zookeeper,
        compared: Some(BTreeMap::from([(Kind::Topics, count)])),
        not_compared: vec!["anything but their names".to_owned()],
        differences: Vec::new(),
    });
    let missing = (lacking.into_iter()).map(|name| Difference::new(&Item::Topic(name.clone()), State::Missing));
    add_new(&mut comparison.differences, missing);
    addendum.comparisons.push(comparison);
    addendum
}

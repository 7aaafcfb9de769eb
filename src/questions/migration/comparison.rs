//! What a gate says about the comparison of ZooKeeper with KRaft.

use crate::engine::addendum::Addendum;
use crate::engine::gate::GateQuery;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::report::Verdict;
use crate::report::comparison::{Comparison, Counterpart};
use crate::rules::content::with_zookeeper;
use crate::rules::prelude::*;
use crate::rules::protective::protecting;

/// Only an open gate explains why it has compared nothing. A closed gate has more urgent problems to report.
pub(crate) fn comparison_with_zookeeper(query: &GateQuery<'_>, verdict: Verdict) -> Addendum {
    let view = query.view();
    let is_dual_write = MIGRATION_STATE
        .is(ZkMigrationState::Migration)
        .holds(view, Subject::Quorum);
    if verdict == Verdict::Done || !is_dual_write.is_ok_and(|it| it.value) {
        return Addendum::default();
    }
    let result = with_zookeeper(view);
    let is_shown = result.is_ok() || verdict == Verdict::Complete;
    let comparison = is_shown.then(|| Comparison::new(Counterpart::Zookeeper, result));
    Addendum {
        comparisons: Vec::from_iter(comparison),
        ..Addendum::default()
    }
}

/// A gate whose own step needs no comparison only shows one that can be why it is closed.
pub(crate) fn comparison_of_start(query: &GateQuery<'_>, verdict: Verdict) -> Addendum {
    let mut checks = query
        .further_changes()
        .into_iter()
        .flat_map(|(change, _)| protecting(change));
    if verdict == Verdict::Blocked && checks.any(|check| check.reads == Some(Data::BothSides)) {
        comparison_with_zookeeper(query, verdict)
    } else {
        Addendum::default()
    }
}

//! The values of `--accept` with which a view is judged. Rules ask `statements.rs` instead.

use std::collections::BTreeSet;

use crate::probe::snapshot::{Expected, NodeId, Waiver};

#[derive(Debug, Clone, Default)]
pub(crate) struct Accepted {
    waivers: BTreeSet<Waiver>,
    own_restarts: BTreeSet<NodeId>,
}

impl Accepted {
    pub(crate) fn of(declared: &Expected) -> Self {
        let mut waivers = declared.accepted.clone();
        // A person who has stopped the controllers also knows about one whose host is off.
        waivers.extend(
            declared
                .controllers_stopped
                .then_some(Waiver::Id("controllers-stopped")),
        );
        Self {
            waivers,
            own_restarts: declared.own_restarts.clone(),
        }
    }

    pub(crate) fn waivers(&self) -> impl Iterator<Item = Waiver> {
        self.waivers.iter().copied()
    }

    pub(crate) fn without(&self, waiver: Waiver) -> Self {
        let mut rest = self.clone();
        rest.waivers.remove(&waiver);
        rest
    }

    /// The acceptance that covers this waiver. It has the same value, or is `broker-answers` without an id.
    pub(crate) fn covering(&self, waiver: Waiver) -> Option<Waiver> {
        let acceptance = match waiver {
            _ if self.waivers.contains(&waiver) => waiver,
            Waiver::BrokerAnswers(Some(id)) if !self.own_restarts.contains(&id) => Waiver::BrokerAnswers(None),
            _ => return None,
        };
        self.waivers.get(&acceptance).copied()
    }
}

//! A signal with the test that its value must pass.

use std::fmt;

use crate::checks::notice::{Occasion, Remark};
use crate::signals::values::{BrokerMode, ClusterMatch, Millis, QuorumRole, ReportedController, ZkMigrationState};
use crate::signals::view::ClusterView;
use crate::signals::{Signal, Test};

/// A signal and the test that it must pass, with one variant per signal type.
#[derive(Debug, Clone, Copy)]
pub enum Assertion {
    /// For guards: a danger exists if all of these hold for one subject.
    NotAll(&'static [Assertion]),
    /// For notices whose text depends on the cluster: the function finds nothing to remark.
    Nothing(fn(&ClusterView<'_>, Occasion<'_>) -> Vec<Remark>),
    Truth((Signal<bool>, Test<bool>)),
    Broker((Signal<BrokerMode>, Test<BrokerMode>)),
    State((Signal<ZkMigrationState>, Test<ZkMigrationState>)),
    QuorumRole((Signal<QuorumRole>, Test<QuorumRole>)),
    ClusterMatch((Signal<ClusterMatch>, Test<ClusterMatch>)),
    Controller((Signal<ReportedController>, Test<ReportedController>)),
    Count((Signal<u64>, Test<u64>)),
    Lag((Signal<Millis>, Test<Millis>)),
}

impl Assertion {
    /// The parts of the assertion, or the assertion itself.
    pub fn conditions(&self) -> &[Self] {
        if let Self::NotAll(conditions) = self { conditions } else { std::slice::from_ref(self) }
    }
}

impl fmt::Display for Assertion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotAll(conditions) => {
                let conditions: Vec<String> = conditions.iter().map(ToString::to_string).collect();
                write!(f, "not {}", conditions.join(" and "))
            }
            Self::Nothing(_) => f.write_str("nothing to remark"),
            Self::Truth((signal, Test::Is(true))) => f.write_str(signal.label),
            Self::Truth((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::Broker((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::State((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::QuorumRole((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::ClusterMatch((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::Controller((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::Count((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::Lag((signal, test)) => write!(f, "{} is {test}", signal.label),
        }
    }
}

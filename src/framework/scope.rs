//! The nodes that a check applies to.

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// The controller quorum as a whole. This includes the migration, which the quorum drives.
    Quorum,
    Cluster,
    /// Declared brokers. Without a declaration, all brokers that any broker lists.
    ExpectedBrokers,
    /// Brokers that are expected, given by address, or listed by another broker.
    KnownBrokers,
    /// Declared controllers. Without a declaration, all voters and all controllers given by address.
    ExpectedControllers,
    /// Controllers that are expected, given by address, or voters.
    Controllers,
    /// Voters that the live leader reports.
    Voters,
    /// The voters, or every known controller while the voters are unknown.
    PossibleVoters,
    /// Known controllers, then expected brokers.
    Nodes,
}

impl Scope {
    pub fn resolve(self, view: &ClusterView<'_>) -> Vec<Subject> {
        let brokers = |ids: &mut dyn Iterator<Item = i32>| ids.map(Subject::Broker).collect();
        let controllers = |ids: &mut dyn Iterator<Item = i32>| ids.map(Subject::Controller).collect();
        match self {
            Self::Quorum => vec![Subject::Quorum],
            Self::Cluster => vec![Subject::Cluster],
            Self::ExpectedBrokers => brokers(&mut view.expected_brokers.iter().copied()),
            Self::KnownBrokers => brokers(&mut view.known_brokers.iter().copied()),
            Self::ExpectedControllers => controllers(&mut view.expected_controllers.iter().copied()),
            Self::Controllers => controllers(&mut view.known_controllers.iter().copied()),
            Self::PossibleVoters if view.voters.is_empty() => Self::Controllers.resolve(view),
            Self::Voters | Self::PossibleVoters => controllers(&mut view.voters.iter().copied()),
            Self::Nodes => [Self::Controllers, Self::ExpectedBrokers]
                .map(|nodes| nodes.resolve(view))
                .concat(),
        }
    }

    /// Whether the scope has nodes of this kind. The id of the node doesn't matter.
    pub fn includes(self, node: Subject) -> bool {
        match self {
            Self::Quorum => node == Subject::Quorum,
            Self::Cluster => node == Subject::Cluster,
            Self::ExpectedBrokers | Self::KnownBrokers => matches!(node, Subject::Broker(_)),
            Self::ExpectedControllers | Self::Controllers | Self::Voters | Self::PossibleVoters => {
                matches!(node, Subject::Controller(_))
            }
            Self::Nodes => matches!(node, Subject::Broker(_) | Subject::Controller(_)),
        }
    }

    pub fn noun(self) -> &'static str {
        match self {
            Self::Quorum => "controller quorum",
            Self::Cluster => "cluster",
            Self::ExpectedBrokers | Self::KnownBrokers => "brokers",
            Self::ExpectedControllers | Self::Controllers => "controllers",
            Self::Voters | Self::PossibleVoters => "voters",
            Self::Nodes => "nodes",
        }
    }

    pub fn words(self) -> &'static str {
        match self {
            Self::Quorum => "the controller quorum",
            Self::Cluster => "the cluster",
            Self::ExpectedBrokers => "expected brokers",
            Self::KnownBrokers => "known brokers",
            Self::ExpectedControllers => "expected controllers",
            Self::Controllers => "known controllers",
            Self::Voters | Self::PossibleVoters => "voters",
            Self::Nodes => "nodes",
        }
    }

    /// The noun for one of the nodes. `None` for the quorum and the cluster.
    pub fn singular(self) -> Option<&'static str> {
        match self {
            Self::Quorum | Self::Cluster => None,
            Self::ExpectedBrokers | Self::KnownBrokers => Some("broker"),
            Self::ExpectedControllers | Self::Controllers | Self::Voters | Self::PossibleVoters => Some("controller"),
            Self::Nodes => Some("node"),
        }
    }

    pub fn is_singleton(self) -> bool {
        matches!(self, Self::Quorum | Self::Cluster)
    }

    pub fn is_about_controllers(self) -> bool {
        matches!(
            self,
            Self::Quorum | Self::Voters | Self::PossibleVoters | Self::Controllers | Self::ExpectedControllers
        )
    }

    /// The reason why there is nothing to check.
    pub fn no_subjects_message(self) -> &'static str {
        match self {
            Self::Quorum | Self::Cluster | Self::Voters | Self::PossibleVoters => {
                "no controller has reported the voters"
            }
            Self::ExpectedBrokers | Self::KnownBrokers | Self::Nodes => "no broker is known: add one with -b HOST:PORT",
            Self::ExpectedControllers | Self::Controllers => {
                "no controller is known: add a running one with -C HOST:PORT, or one that isn't \
                 running yet with -C ID@HOST:PORT"
            }
        }
    }
}

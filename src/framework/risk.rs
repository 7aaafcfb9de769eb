//! What a person can accept with `--accept`, so that the result of a check no longer counts.

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::probe::snapshot::{FlawCode, Waiver};

#[derive(Debug, Clone, Copy)]
pub struct Risk {
    pub waiver: Waiver,
    pub covers: Covers,
    /// What is at stake. `{since}` is the time of the last write to ZooKeeper. `None` if the remedy of the check offers
    /// the acceptance itself, because it is a usual repair and no last resort.
    pub stake: Option<&'static str>,
}

/// How a person accepts single flaws of a file, which leaves the rest of their check in force.
#[derive(Debug, Clone, Copy)]
pub struct SingleFlaws {
    /// The flaws that close the check with this id. Empty if one of them can't be accepted.
    pub(crate) codes: fn(&ClusterView<'_>, Subject, &'static str) -> Vec<FlawCode>,
    pub(crate) stake: &'static str,
}

/// Which results `--accept` covers. They are distinct, because accepting a doubt must not accept a loss that becomes
/// known later.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Covers {
    Failure,
    Doubt,
    Both,
}

impl Risk {
    pub(crate) const fn in_remedy(waiver: Waiver, covers: Covers) -> Self {
        Self {
            waiver,
            covers,
            stake: None,
        }
    }

    pub(crate) const fn of_failure(waiver: Waiver, stake: &'static str) -> Self {
        Self {
            waiver,
            covers: Covers::Failure,
            stake: Some(stake),
        }
    }

    pub(crate) const fn of_doubt(waiver: Waiver, stake: &'static str) -> Self {
        Self {
            waiver,
            covers: Covers::Doubt,
            stake: Some(stake),
        }
    }

    pub(crate) const fn of_both(waiver: Waiver, stake: &'static str) -> Self {
        Self {
            waiver,
            covers: Covers::Both,
            stake: Some(stake),
        }
    }
}

/// The worst outcome of a step that an acceptance allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Loss {
    /// A node doesn't start, or clients fail, until a person repairs that.
    Availability,
    /// Somebody gains access, or the rollback is gone.
    Irreversible,
    /// Records or metadata are deleted.
    Data,
}

impl Loss {
    fn of_flaw(check: &str) -> Self {
        match check {
            "disk-fits" | "file-keeps-records" => Self::Data,
            "file-adds-no-access" => Self::Irreversible,
            _ => Self::Availability,
        }
    }

    pub(crate) fn of(waiver: Waiver) -> Self {
        use Waiver as W;
        match waiver {
            W::Flaw { check, .. } => Self::of_flaw(check),
            W::OldClients
            | W::SettingsConfirmed
            | W::AddressAdvertised
            | W::CoordinatorsLoaded
            | W::JavaSupported
            | W::BrokerFlagOff
            | W::BrokerHasSession
            | W::ListenerNamesFit
            | W::ProcessSettled
            | W::ProcessEnded
            | W::FollowersConnect
            | W::StuckLeaderHandsOver
            | W::OnlyChangesOfStep
            | W::FileInUse
            | W::RestartReachesNode
            | W::RestartStopsOneNode
            | W::FileFitsStep
            | W::FileIsValid
            | W::FileFitsCluster
            | W::FileReadable
            | W::ListenersOpen
            | W::NodeLoginWorks
            | W::PlugInsLoad
            | W::ClientsKeepAccess
            | W::NodeHasLogins
            | W::MayRestart
            | W::RestartAnyway
            | W::ControllersStoppedOnPurpose => Self::Availability,
            W::ReleaseSound
            | W::AuthorizerFits
            | W::ControllerIsAsStrict
            | W::ControllersCompared
            | W::SameAccess
            | W::AccessCompared
            | W::BrokersHaveAuthorizer
            | W::SoakAttemptNotChecked
            | W::ControllerAnswers(_)
            | W::ControllersStopped
            | W::ZookeeperIsQuiet => Self::Irreversible,
            W::ReleaseKeepsMetadata
            | W::DynamicSettingsKept
            | W::NoStrayDirectory
            | W::ZookeeperHasTopicIds
            | W::ZookeeperWasRead
            | W::ReplicasHaveTopicId
            | W::SameRetention
            | W::NoReplacedPartition
            | W::DirectoriesMoved
            | W::LastReplicaOnDisk
            | W::MetadataLost
            | W::MetadataIsDurable
            | W::DiskFits
            | W::RollbackAllowed
            | W::ControllersWork
            | W::ZookeeperCompared
            | W::ZookeeperGetsChanges
            | W::ZookeeperHasContent
            | W::ZookeeperHasTopics
            | W::ZookeeperCanStore
            | W::ZookeeperHasPartitions
            | W::ZookeeperHasEpochs
            | W::ZookeeperKnowsReplicas
            | W::NoReassignment
            | W::ReplicasCaughtUp
            | W::BrokerAnswers(_)
            | W::NewDiskChecked => Self::Data,
        }
    }
}

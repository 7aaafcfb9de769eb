//! The words in which every rule is written. A rule imports a particular fact, check or remedy by its name.

pub(crate) use crate::facts::change::Change;
pub(crate) use crate::facts::data::Data;
pub(crate) use crate::facts::evidence::Evidence;
pub(crate) use crate::facts::listed::Listed;
pub(crate) use crate::facts::node::Life;
pub(crate) use crate::facts::period::Period;
pub(crate) use crate::facts::subject::{Subject, join, join_first, list};
pub(crate) use crate::facts::truth::{Truth, all, any, not};
pub(crate) use crate::facts::values::{BrokerMode, Control, Phase, ZkMigrationState};
pub(crate) use crate::facts::view::ClusterView;
pub(crate) use crate::facts::{
    Known, Measurement, Signal, SignalResult, broker_id, measured, read_response, signal, unavailable, unknown,
};
pub(crate) use crate::framework::bearing::Bearing;
pub(crate) use crate::framework::caution::{Caution, When};
pub(crate) use crate::framework::check::{Check, Danger, Definition, Failure, check, guard};
pub(crate) use crate::framework::condition::{Condition, applies};
pub(crate) use crate::framework::config_change::{Assignments, ConfigChange};
pub(crate) use crate::framework::excuse::Excuse;
pub(crate) use crate::framework::loss::Loss;
pub(crate) use crate::framework::manual_step::ManualStep;
pub(crate) use crate::framework::notice::{Notice, Occasion, WarningText, warn};
pub(crate) use crate::framework::question::Question;
pub(crate) use crate::framework::remedy::{Alternative, Operation, Pace, Remedy, RemedyKind, Targets};
pub(crate) use crate::framework::risk::{Covers, Risk};
pub(crate) use crate::framework::scope::Scope;
pub(crate) use crate::framework::scope::Scope::{
    Cluster, Controllers, ExpectedBrokers, KnownBrokers, Nodes, Quorum, Voters,
};
pub(crate) use crate::framework::severity::Severity;
pub(crate) use crate::framework::span::{Moment, Span};
pub(crate) use crate::framework::step::{Health, Milestone, Omission, Stage, Step, Turn};
pub(crate) use crate::framework::tool_command::{Tool, ToolCommand};
pub(crate) use crate::kafka::server_properties::settings::Mode;
pub(crate) use crate::probe::snapshot::{
    Configs, Endpoint, Error, ErrorKind, Node, NodeId, NodeKind, Snapshot, Waiver,
};

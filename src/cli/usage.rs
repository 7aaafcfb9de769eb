//! The usage errors that name a flag or an argument. MCP calls these parameters, so it words them differently.

use serde::{Deserialize, Serialize};

/// A usage error. Its fields name flags by their long names, without `--`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "id", rename_all = "kebab-case")]
pub enum Usage {
    NoAddress,
    UnknownFlag {
        flag: String,
        hint: String,
    },
    NeedsWait {
        flag: String,
    },
    /// `rule` is a predicate, such as `is only for gate rollback`.
    MisplacedFlag {
        flag: String,
        rule: String,
    },
    InvalidValue {
        flag: String,
        reason: String,
    },
    NeedsNode {
        gate: String,
    },
    /// `example` names the kind of node and an id, as in `broker, such as 4`.
    NeedsMember {
        gate: String,
        example: String,
    },
    NeedsRelease {
        gate: String,
    },
}

impl Usage {
    pub(crate) fn misplaced(flag: &str, rule: &str) -> Self {
        Self::MisplacedFlag {
            flag: flag.to_owned(),
            rule: rule.to_owned(),
        }
    }

    pub(crate) fn invalid(flag: &str, reason: impl Into<String>) -> Self {
        Self::InvalidValue {
            flag: flag.to_owned(),
            reason: reason.into(),
        }
    }

    pub(crate) fn for_command_line(&self) -> String {
        match self {
            Self::NoAddress => {
                "no address given. Set a broker with -b HOST:PORT, or a cluster of the config file with --cluster"
                    .to_owned()
            }
            Self::UnknownFlag { flag, hint } => format!("unknown flag '--{flag}'. {hint}"),
            Self::NeedsWait { flag } => format!("--{flag} needs --wait, with stage, gate or health"),
            Self::MisplacedFlag { flag, rule } => format!("--{flag} {rule}"),
            Self::InvalidValue { flag, reason } => format!("--{flag}: {reason}"),
            Self::NeedsNode { gate } => format!("gate {gate} needs a node, such as gate {gate} 2"),
            Self::NeedsMember { gate, example } => format!("gate {gate} needs one {example}"),
            Self::NeedsRelease { gate } => format!("gate {gate} needs one release, such as gate {gate} 4.4"),
        }
    }

    pub(crate) fn for_mcp(&self) -> String {
        match self {
            Self::NoAddress => {
                "no cluster is selected. Set cluster, or ask a person for a config file with bootstrap-server"
                    .to_owned()
            }
            Self::UnknownFlag { flag, .. } => format!("{} doesn't apply to this check", parameter_name(flag)),
            Self::NeedsWait { flag } => {
                format!(
                    "{} needs wait_seconds, with stage, gate or health",
                    parameter_name(flag)
                )
            }
            Self::MisplacedFlag { flag, rule } => format!("{} {rule}", parameter_name(flag)),
            Self::InvalidValue { flag, reason } => format!("{}: {reason}", parameter_name(flag)),
            Self::NeedsNode { gate } => format!("gate {gate} needs a node in the parameter node, such as 2"),
            Self::NeedsMember { gate, example } => format!("gate {gate} needs one {example}, in the parameter node"),
            Self::NeedsRelease { gate } => format!("gate {gate} needs one release in the parameter to, such as 4.4"),
        }
    }
}

/// The parameter of the MCP tools that stands for this flag.
pub(crate) fn parameter_name(flag: &str) -> String {
    if flag == "wait" {
        "wait_seconds".to_owned()
    } else {
        flag.replace('-', "_")
    }
}

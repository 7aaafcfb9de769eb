//! A command for one of Kafka's own tools. `render/` adds the login, and quotes the words for a shell.

use std::ops::Range;
use std::sync::Arc;

use serde::Serialize;
use serde_json::Value;
use strum::IntoStaticStr;

use crate::framework::question::Question;
use crate::probe::snapshot::{Endpoint, NodeId};

#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
pub enum Tool {
    #[strum(serialize = "kafka-acls.sh")]
    Acls,
    #[strum(serialize = "kafka-cluster.sh")]
    Cluster,
    #[strum(serialize = "kafka-configs.sh")]
    Configs,
    #[strum(serialize = "kafka-features.sh")]
    Features,
    #[strum(serialize = "kafka-leader-election.sh")]
    LeaderElection,
    #[strum(serialize = "kafka-metadata-quorum.sh")]
    MetadataQuorum,
    #[strum(serialize = "kafka-reassign-partitions.sh")]
    ReassignPartitions,
    #[strum(serialize = "kafka-storage.sh")]
    Storage,
    #[strum(serialize = "zookeeper-shell.sh")]
    ZookeeperShell,
    #[strum(serialize = "kraft-check")]
    KraftCheck,
    #[strum(serialize = "sed")]
    Sed,
    #[strum(serialize = "sleep")]
    Sleep,
    #[strum(serialize = "sh")]
    Shell,
}

/// The server to which a tool connects. `None` if no address is known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    Broker(Option<Endpoint>),
    Controller(Option<Endpoint>),
    /// The address has the format of `zookeeper.connect`.
    Zookeeper(Option<String>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ToolCommand {
    pub tool: Tool,
    /// The subcommand precedes the address on the command line.
    pub subcommand: Option<&'static str>,
    pub target: Option<Target>,
    /// The client properties that the command uses instead of those of kraft-check.
    pub client_properties: Option<&'static str>,
    pub arguments: Vec<String>,
    /// A file that must be written before the command runs.
    pub file: Option<InputFile>,
    pub input: Option<Box<Input>>,
    /// If there are any, the command runs once for each of these ids, which is then its last argument.
    pub for_each: Vec<NodeId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct InputFile {
    pub name: &'static str,
    pub content: String,
}

/// ZooKeeper's shell keeps every line in its history, and has 256 MB. The next answer has the remaining writes.
pub(crate) const WRITES_MAX: usize = 500_000;

/// The standard input of `zookeeper-shell.sh`. It can have millions of lines, so only `-o zookeeper-shell` prints it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Input {
    /// The command asks this question when it runs.
    pub question: Question,
    pub rewrites: Arc<[Rewrite]>,
}

/// The same data is written to a znode once for each version that the znode has before a write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rewrite {
    pub path: String,
    /// The data contains no blanks.
    pub data: String,
    pub versions: Range<i32>,
}

impl ToolCommand {
    /// A command for a tool that connects to no server.
    pub fn local(tool: Tool) -> Self {
        Self {
            tool,
            subcommand: None,
            target: None,
            client_properties: None,
            arguments: Vec::new(),
            file: None,
            input: None,
            for_each: Vec::new(),
        }
    }

    pub(crate) fn new(tool: Tool, target: Target) -> Self {
        Self {
            target: Some(target),
            ..Self::local(tool)
        }
    }

    /// Whether the command needs the files of a node.
    pub(crate) fn is_for_node(&self) -> bool {
        matches!(self.tool, Tool::Storage | Tool::Sed | Tool::Shell) || self.client_properties.is_some()
    }

    pub(crate) fn subcommand(self, subcommand: &'static str) -> Self {
        Self {
            subcommand: Some(subcommand),
            ..self
        }
    }

    pub(crate) fn arg(mut self, argument: impl Into<String>) -> Self {
        self.arguments.push(argument.into());
        self
    }

    pub(crate) fn args<T: Into<String>>(self, arguments: impl IntoIterator<Item = T>) -> Self {
        arguments.into_iter().fold(self, Self::arg)
    }

    /// Adds an option whose value is a JSON file.
    pub(crate) fn json_file(self, option: &'static str, name: &'static str, content: &Value) -> Self {
        let file = InputFile {
            name,
            content: content.to_string(),
        };
        Self {
            file: Some(file),
            ..self.args([option, name])
        }
    }
}

//! The flags of a gate for playbooks, loops and templates.

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;

use crate::cli::help::ADVANCED;
use crate::cli::values::node_ids;
use crate::probe::snapshot::NodeId;

#[derive(Debug, Default, Args)]
pub struct UnattendedFlags {
    /// You restart one node at a time, in an order of your own. The gate stays closed while another node restarts
    #[arg(long, hide_short_help = true)]
    pub any_order: bool,
    /// Block instead of warning if the file has any change that isn't part of the step
    #[arg(long, help_heading = ADVANCED, hide_short_help = true)]
    pub strict: bool,
    /// Where the file in --server-properties will be installed. Blocks if the running node uses another file
    #[arg(long, value_name = "FILE", help_heading = ADVANCED, hide_short_help = true, requires = "server_properties")]
    pub installed_as: Option<PathBuf>,
    /// How you will restart the node. The command isn't run. Blocks if it would miss the node, or also stop another one
    #[arg(long, value_name = "COMMAND", requires = "server_properties")]
    #[arg(help_heading = ADVANCED, hide_short_help = true)]
    pub restart_command: Option<String>,
    /// File from --snapshot. Blocks if a node has restarted since then, except those in --own-restarts
    #[arg(long, value_name = "FILE", help_heading = ADVANCED, hide_short_help = true)]
    pub alone_since: Option<PathBuf>,
    /// Nodes that you restarted yourself since the snapshot in --alone-since, such as 3,7
    #[arg(long, value_name = "IDS", value_parser = node_ids)]
    #[arg(help_heading = ADVANCED, hide_short_help = true)]
    pub own_restarts: Option<BTreeSet<NodeId>>,
    /// The host of each node asks again with its file, and compares what ZooKeeper only shows to the nodes
    #[arg(long, hide = true)]
    pub repeated_on_hosts: bool,
}

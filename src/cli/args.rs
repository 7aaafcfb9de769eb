//! Arguments that several commands share, and those of `plan`, `status`, `stage`, `gate`, `health` and `clients`.
//!
//! `-h` shows at most ten flags per command. All others have `hide_short_help`.

pub mod unattended_flags;
pub mod wait_flags;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::PossibleValuesParser;

use crate::cli::args::unattended_flags::UnattendedFlags;
use crate::cli::args::wait_flags::WaitFlags;
use crate::cli::config::metrics_endpoints::{MetricsUrls, broker_template, metrics_urls};
use crate::cli::help::{ADVANCED, CLUSTER, DECISIONS, METRICS, OUTPUT, SECURITY, TIMING};
use crate::cli::values::{
    GateArgument, ListedAddress, Override, Selector, cluster_id, duration, gate_argument, listed_address, metric_name,
    node, node_ids, node_override, pause, pause_or_zero, property, receipt, waiver, zookeeper,
};
use crate::kafka::TargetRelease;
use crate::probe::snapshot::{MetricName, NodeId, Waiver};
use crate::probe::{ConnectString, UrlTemplate};
use crate::questions::migration::soak::receipt::Receipt;
use crate::questions::{GATES, every_stage};

const WATCH: &str = "Check again every 5 seconds until Ctrl+C, and print a line for each change";

#[derive(Debug, Args)]
pub struct PlanArgs {
    /// How long a node needs to restart and catch up, such as 5m. The plan then has the total time
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    pub restart_time: Option<Duration>,
    #[command(flatten)]
    pub probe: ProbeArgs,
}

#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Name the nodes, topics, settings, ACLs and quotas that have changed since this file from status --snapshot
    #[arg(long, value_name = "FILE", hide_short_help = true)]
    pub since: Option<PathBuf>,
    /// Also check this file of a node, on its host. Names the reason why the node doesn't start or join
    #[arg(long, value_name = "FILE", conflicts_with = "from")]
    pub server_properties: Option<PathBuf>,
    /// The log of that node, or - for standard input. Default: server.log in the usual directories
    #[arg(
        long,
        value_name = "FILE",
        hide_short_help = true,
        requires = "server_properties",
        conflicts_with = "watch"
    )]
    pub server_log: Option<PathBuf>,
    /// As for kafka-server-start.sh, or none. Can be repeated. Default: the overrides of the running node
    #[arg(long = "override", value_name = "KEY=VALUE", hide_short_help = true, requires = "server_properties", value_parser = node_override)]
    pub overrides: Vec<Override>,
    #[arg(long, conflicts_with = "from", help = WATCH)]
    pub watch: bool,
    /// With -o nagios, for a pager: the state is OK unless clients or data are affected, or that is unknown
    ///
    /// Permissions that only allow reading are enough for this, without metrics and without a login at the controllers.
    #[arg(long, help_heading = OUTPUT, hide_short_help = true)]
    pub outages_only: bool,
    #[command(flatten)]
    pub probe: ProbeArgs,
    /// Report the current stage as slow if no broker has restarted for this long, such as 2h
    #[arg(long, value_name = "DURATION", help_heading = TIMING, hide_short_help = true, value_parser = duration)]
    pub slow_after: Option<Duration>,
}

#[derive(Debug, Args)]
pub struct StageArgs {
    /// Stage to check
    #[arg(value_name = "STAGE", value_parser = PossibleValuesParser::new(stage_names()))]
    pub stage: String,
    #[command(flatten)]
    pub node: NodeArgs,
    /// Also check the cluster's health, as you should between two restarts
    #[arg(long)]
    pub health: bool,
    #[command(flatten)]
    pub probe: ProbeArgs,
    #[command(flatten)]
    pub flags: WaitFlags,
}

#[derive(Debug, Args)]
pub struct HealthArgs {
    #[command(flatten)]
    pub node: NodeArgs,
    #[arg(long, conflicts_with_all = ["from", "wait"], help = WATCH)]
    pub watch: bool,
    /// With --wait, also wait until the cluster is healthy
    #[arg(long, hide_short_help = true)]
    pub health: bool,
    #[command(flatten)]
    pub probe: ProbeArgs,
    #[command(flatten)]
    pub flags: WaitFlags,
}

#[derive(Debug, Args)]
pub struct NodeArgs {
    /// Check only this node, such as 2, broker/2 or controller/3001
    #[arg(value_name = "NODE", value_delimiter = ',', value_parser = node)]
    pub node: Vec<Selector>,
}

impl From<NodeArgs> for StepArgs {
    fn from(NodeArgs { node }: NodeArgs) -> Self {
        Self {
            arguments: node.into_iter().map(GateArgument::Node).collect(),
            ..Self::default()
        }
    }
}

#[derive(Debug, Args)]
pub struct GateArgs {
    /// Step that you want to take
    #[arg(value_name = "GATE", value_parser = PossibleValuesParser::new(gate_names()), hide_possible_values = true)]
    pub gate: String,
    #[command(flatten)]
    pub step: StepArgs,
    /// With --wait, also wait until the cluster is healthy
    #[arg(long, hide_short_help = true, overrides_with = "health")]
    pub health: bool,
    #[command(flatten)]
    pub probe: ProbeArgs,
    #[command(flatten)]
    pub flags: WaitFlags,
    /// Ask once, and ignore the flags that need --wait
    #[arg(long, help_heading = ADVANCED, hide_short_help = true, conflicts_with = "wait")]
    pub no_wait: bool,
}

// What `gate` and `wait` know about the step. The completions for zsh show the ids of positional arguments.
#[derive(Debug, Default, Args)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct StepArgs {
    /// Node that takes the step, such as 2 or broker/2
    ///
    /// For gate restart, 2,5 or rack/b means that these nodes are down together. A new controller is 3004@HOST:PORT.
    /// For gate upgrade, the target Kafka version comes first: 3.9 or 4.x. Default: the newest known one.
    #[arg(id = "node", value_name = "NODE", value_delimiter = ',', value_parser = gate_argument)]
    pub arguments: Vec<GateArgument>,
    /// Snapshot from status --snapshot. Names what has changed since then, and starts the period of --soak
    #[arg(long, value_name = "FILE", hide_short_help = true)]
    pub since: Option<PathBuf>,
    /// Check the file with which NODE will start, on its host. With -o properties=NEW, check and write it with the step's changes
    #[arg(long, value_name = "FILE")]
    pub server_properties: Option<PathBuf>,
    /// As for kafka-server-start.sh, or none. Can be repeated. Default: the overrides of the running node
    #[arg(long = "override", value_name = "KEY=VALUE", hide_short_help = true, requires = "server_properties", value_parser = node_override)]
    pub overrides: Vec<Override>,
    /// Copy of the file with which the running node has started, if you have replaced that file
    #[arg(long, value_name = "FILE", help_heading = ADVANCED, hide_short_help = true, requires = "server_properties")]
    pub former_properties: Option<PathBuf>,
    /// From `-o properties`.
    #[arg(skip)]
    pub next_file: Option<PathBuf>,

    /// From `-o next`.
    #[arg(skip)]
    pub needs_next: bool,

    /// With gate restart --restarted-since: leave out these nodes, such as 3,7
    #[arg(long, value_name = "IDS", hide_short_help = true, value_parser = node_ids)]
    pub skip: Option<BTreeSet<NodeId>>,

    /// With gate restart --restarted-since: stay closed until the restarted brokers lead their partitions again
    #[arg(long, hide_short_help = true)]
    pub leaders_back: bool,
    /// Confirm that you stopped the controllers on purpose, after gate rollback said so
    #[arg(long, help_heading = DECISIONS, hide_short_help = true)]
    pub controllers_stopped: bool,
    /// Keep the gate closed if clients couldn't read or write a topic during the restart
    #[arg(long, hide_short_help = true)]
    pub without_interruption: bool,
    #[command(flatten)]
    pub unattended: UnattendedFlags,
}

pub(crate) fn stage_names() -> impl Iterator<Item = &'static str> {
    every_stage().map(|stage| stage.id)
}

pub(crate) fn gate_names() -> impl Iterator<Item = &'static str> {
    GATES.iter().map(|gate| gate.name())
}

#[derive(Debug, Args)]
pub struct ClientsArgs {
    /// Target Kafka version, such as 4.4. Default: the newest known one
    #[arg(value_name = "RELEASE", value_parser = str::parse::<TargetRelease>)]
    pub release: Option<TargetRelease>,
    /// How long all brokers must have counted requests before the absence of old clients counts, such as 14d
    #[arg(long, value_name = "DURATION", help_heading = TIMING, default_value = "7d", value_parser = pause)]
    pub observed: Duration,
    /// Mark requests that no longer arrive since this file from clients --snapshot
    #[arg(long, value_name = "FILE")]
    pub since: Option<PathBuf>,
    #[command(flatten)]
    pub probe: ProbeArgs,
}

#[derive(Debug, Args)]
pub struct ProbeArgs {
    /// Broker to start from. The other nodes are discovered
    ///
    /// Several brokers can be listed, in case one is down. ID@HOST:PORT replaces the advertised address of a broker
    /// that can't be reached from this host.
    #[arg(
        short = 'b', long = "bootstrap-server", value_name = "[ID@]HOST:PORT", value_delimiter = ',', help_heading = CLUSTER,
        value_parser = listed_address
    )]
    pub bootstrap_servers: Vec<ListedAddress>,
    /// Controller to start from, if no broker knows the controllers yet
    ///
    /// Several controllers can be listed, also in the format of controller.quorum.voters.
    #[arg(
        short = 'C', long = "bootstrap-controller", value_name = "[ID@]HOST:PORT", value_delimiter = ',', help_heading = CLUSTER,
        value_parser = listed_address
    )]
    pub bootstrap_controllers: Vec<ListedAddress>,
    /// Ids of all brokers, such as 1-50,60. Missing and additional brokers are reported
    ///
    /// Without this flag, kraft-check expects the brokers that it discovers.
    #[arg(long, value_name = "IDS", help_heading = CLUSTER, value_parser = node_ids)]
    pub expect_brokers: Option<BTreeSet<NodeId>>,
    /// Ids of all controllers, such as 3001-3003. Missing and additional controllers are reported
    #[arg(long, value_name = "IDS", help_heading = CLUSTER, hide_short_help = true, value_parser = node_ids)]
    pub expect_controllers: Option<BTreeSet<NodeId>>,
    /// Id of the cluster. Nodes of other clusters are rejected
    #[arg(long, value_name = "ID", help_heading = CLUSTER, hide_short_help = true, value_parser = cluster_id, allow_hyphen_values = true)]
    pub expect_cluster_id: Option<String>,
    /// Use a snapshot from --snapshot instead of a live cluster
    #[arg(long, value_name = "FILE", help_heading = CLUSTER, hide_short_help = true, conflicts_with_all = [
        "bootstrap_servers", "bootstrap_controllers", "metrics", "broker_metrics", "metric_names", "expect_brokers",
        "expect_controllers", "expect_cluster_id", "zookeeper", "snapshot", "command_config", "controller_command_config",
        "properties", "metrics_config",
    ])]
    pub from: Option<PathBuf>,
    /// Kafka client properties, such as security.protocol, ssl.* and sasl.*
    ///
    /// Addresses and timeouts in this file only replace defaults.
    #[arg(long, value_name = "FILE", help_heading = SECURITY)]
    pub command_config: Option<PathBuf>,
    /// Client properties for the controllers, if they differ from those for the brokers
    #[arg(long, value_name = "FILE", help_heading = SECURITY, hide_short_help = true)]
    pub controller_command_config: Option<PathBuf>,
    /// Client property that overrides the properties files. Can be repeated
    ///
    /// Secrets are rejected, because every user on this host can read command lines.
    #[arg(
        short = 'X', long = "property", value_name = "KEY=VALUE", help_heading = SECURITY, hide_short_help = true,
        value_parser = property
    )]
    pub properties: Vec<(String, String)>,
    /// Properties for metrics endpoints: ssl.*, basic.auth.user.info=USER:PASSWORD or bearer.auth.token
    #[arg(long, value_name = "FILE", help_heading = SECURITY, hide_short_help = true)]
    pub metrics_config: Option<PathBuf>,
    /// Metrics endpoints of the controllers, such as `http://{host}:7071/metrics`. Can be repeated
    ///
    /// The URL can contain {host}, {id} and {port} of a controller. ID=URL[,ID=URL] sets the URLs of single nodes.
    #[arg(long, value_name = "URL", help_heading = METRICS, hide_short_help = true, value_parser = metrics_urls)]
    pub metrics: Vec<MetricsUrls>,
    /// Metrics endpoints of the brokers, such as `http://{host}:7071/metrics`. Used by health checks and clients
    ///
    /// The URL must contain {host}, {id} or {port}. --metrics ID=URL sets the URL of a single broker.
    #[arg(long, value_name = "URL", help_heading = METRICS, hide_short_help = true, value_parser = broker_template)]
    pub broker_metrics: Option<UrlTemplate>,
    /// Keep gate finalized closed until all brokers have run KRaft for this long, such as 72h
    ///
    /// The soak period starts with the snapshot in --since, or in soak-proof of the config file. Restarts don't matter. The gate needs this flag or its key. 0 waives the period, unless the config file has one.
    #[arg(long, value_name = "DURATION", help_heading = TIMING, hide_short_help = true, value_parser = pause_or_zero)]
    pub soak: Option<Duration>,
    /// Timeout of the whole command
    #[arg(
        short = 't', long, value_name = "DURATION", help_heading = TIMING, default_value = "30s", value_parser = duration,
        overrides_with = "timeout"
    )]
    pub timeout: Duration,
    /// Save all responses to this file. --from can use them again
    #[arg(long, value_name = "FILE", help_heading = OUTPUT, hide_short_help = true)]
    pub snapshot: Option<PathBuf>,
    /// Waive the finding with this id, after you have checked it yourself. A report says if that is possible
    ///
    /// broker-answers:ID says that this broker is out of service, so its replicas don't count either. For a loss, or
    /// a flaw in --server-properties, the report adds a code after the id, which covers only what the report lists.
    #[arg(long, value_name = "ID", value_delimiter = ',', help_heading = DECISIONS, hide_short_help = true, value_parser = waiver)]
    pub accept: Vec<Waiver>,
    /// Let up to N brokers that share no partition restart at the same time. All hosts must use the same N
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    #[arg(help_heading = ADVANCED, hide_short_help = true)]
    pub at_once: u16,
    /// Don't check this topic, although the next step can take it offline or lose its records
    #[arg(long, value_name = "NAME", value_delimiter = ',', help_heading = DECISIONS, hide_short_help = true)]
    pub ignore_topic: Vec<String>,
    /// ZooKeeper as in zookeeper.connect, if the address in the nodes' configuration can't be reached from here
    #[arg(
        long, value_name = "HOST:PORT[/PATH]", help_heading = ADVANCED, hide_short_help = true, value_parser = zookeeper
    )]
    pub zookeeper: Option<ConnectString>,
    /// Name of a metric if your exporter renames it, such as `zk-migration-state=migration_phase{what="state"}`
    ///
    /// Can be repeated.
    #[arg(
        long = "metric", value_name = "METRIC=NAME{LABEL=VALUE}", help_heading = ADVANCED, hide_short_help = true,
        value_parser = metric_name
    )]
    pub metric_names: Vec<MetricName>,
    /// Snapshot that records when the soak period started. --snapshot creates it, and only replaces it after a rollback
    #[arg(long, value_name = "FILE", help_heading = ADVANCED, hide_short_help = true)]
    pub soak_proof: Option<PathBuf>,
    /// Replaces --soak and its proof. roll.sh and the Ansible role pass it from their own gate to the hosts
    #[arg(long, value_name = "WORD", hide = true, value_parser = receipt)]
    pub soak_receipt: Option<Receipt>,
    /// The shortest soak period without an acceptance, if the config file has none. The MCP server passes it
    #[arg(long, value_name = "DURATION", hide = true, value_parser = pause_or_zero)]
    pub soak_floor: Option<Duration>,
    /// Timeout of each connection attempt and each request
    ///
    /// With several clusters, the first response of a node must arrive within 2s, unless you set this timeout.
    #[arg(
        long, value_name = "DURATION", help_heading = ADVANCED, hide_short_help = true, default_value = "5s",
        value_parser = duration
    )]
    pub request_timeout: Duration,
    /// Timeout of each request to a metrics endpoint
    #[arg(
        long, value_name = "DURATION", help_heading = ADVANCED, hide_short_help = true, default_value = "10s",
        value_parser = duration
    )]
    pub page_timeout: Duration,
    /// Maximum number of nodes and metrics endpoints to query at the same time
    #[arg(
        long, value_name = "N", help_heading = ADVANCED, hide_short_help = true, default_value_t = 64,
        value_parser = clap::value_parser!(u16).range(1..=1024)
    )]
    pub concurrency: u16,
}

#[derive(Debug, Args)]
pub struct FileArgs {
    /// Cluster from the config file, or several, such as prod-1,prod-2 or 'prod-*'
    #[arg(long, global = true, value_name = "NAME", help_heading = CLUSTER)]
    pub cluster: Option<String>,
    /// Check all clusters of the config file. Only for plan, status, stage, gate, health and clients
    #[arg(long, global = true, help_heading = CLUSTER, hide_short_help = true, conflicts_with = "cluster")]
    pub all: bool,
    /// Config file, in TOML or JSON
    ///
    /// Default: the first of ./kraft-check.toml, `$XDG_CONFIG_HOME/kraft-check/config.toml` and
    /// /etc/kraft-check/config.toml. Most flags are also keys of this file, and environment variables such as
    /// `KRAFT_CHECK_EXPECT_BROKERS`.
    #[arg(long, global = true, value_name = "FILE", help_heading = CLUSTER, hide_short_help = true)]
    pub config: Option<PathBuf>,
}

//! Arguments of `rehearse`.

use std::error::Error;
use std::ffi::OsString;
use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;

use crate::cli::values::{InvalidValue, Selector, did_you_mean, node, node_id};
use crate::render::layout::aligned;
use crate::simulator::{Fault, FaultTarget, NodeFault, Version, node_ids, phases};
use crate::text::time::parse_duration;

/// Value of `--hold` for the first phase.
pub(crate) const FIRST: &str = "first";
const BROKERS: u16 = 5;
const CONTROLLERS: u16 = 3;

#[derive(Debug, Args)]
pub struct RehearseArgs {
    /// Start at this phase, and hold it so that other terminals can query the cluster. `help` lists all phases
    ///
    /// kraft-check in the same directory then queries the simulated cluster, through a temporary kraft-check.toml.
    /// The next phase starts when standard input receives a line. `first` is the first phase.
    #[arg(long, value_name = "PHASE", value_parser = phase)]
    pub hold: Option<String>,
    /// Kafka version that the migration starts from, 3.5 to 3.9
    #[arg(long, value_name = "VERSION", default_value = "3.9", value_parser = version)]
    pub kafka: Version,
    /// Number of brokers. Ids start at 1
    #[arg(long, value_name = "N", default_value_t = BROKERS, value_parser = clap::value_parser!(u16).range(1..=10_000))]
    pub brokers: u16,
    /// Number of controllers. Ids start at 3001, or at 30001 with more than 3,000 brokers
    #[arg(long, value_name = "N", default_value_t = CONTROLLERS, value_parser = clap::value_parser!(u16).range(1..=9))]
    pub controllers: u16,
    /// Inject a fault into a node, such as 2=silent or 3001=slow:3s. `help` lists the faults. Can be repeated
    #[arg(long = "fault", value_name = "NODE=FAULT", value_parser = fault)]
    pub faults: Vec<NodeFault>,
    /// Port of the first node. The others get the next ones. Default: free ports from 10000 on
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    pub first_port: Option<u16>,
    /// With --hold, write the server.properties of each node to this new directory, as ID.properties
    #[arg(long, value_name = "DIRECTORY", requires = "hold", hide_short_help = true)]
    pub files: Option<PathBuf>,

    /// Restart this node of the cluster that is held in this directory, such as 2 or broker/2
    #[arg(long, value_name = "NODE", conflicts_with_all = ["hold", "command"], value_parser = node)]
    pub restart: Option<Selector>,

    /// The file with which that node starts. Without it, the node keeps its mode
    #[arg(long, value_name = "FILE", requires = "restart", hide_short_help = true)]
    pub server_properties: Option<PathBuf>,

    /// Command to run on the cluster that --hold starts, such as status. The cluster ends with it
    #[arg(value_name = "COMMAND", trailing_var_arg = true, allow_hyphen_values = true)]
    pub command: Vec<OsString>,
}

/// The answer to `--hold help` and `--fault help`. It is an error for clap, because it isn't a valid value.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct RequestedList(String);

pub(crate) fn requested_list(error: &clap::Error) -> Option<String> {
    let list: &RequestedList = error.source()?.downcast_ref()?;
    Some(list.0.clone())
}

type BoxedError = Box<dyn Error + Send + Sync>;

/// The phases depend on the number of nodes, so other names are validated later.
fn phase(text: &str) -> Result<String, RequestedList> {
    if text != "help" {
        return Ok(text.to_owned());
    }
    let (brokers, controllers) = node_ids(BROKERS, CONTROLLERS);
    let phases = phases(&brokers, &controllers);
    let rows = phases.iter().map(|phase| (phase.id.as_str(), phase.description));
    Err(RequestedList(table(rows)))
}

fn version(text: &str) -> Result<Version, String> {
    if text.split('.').next() == Some("4") {
        return Err("a migration starts on Kafka 3. For Kafka 4, use --hold upgrade-finalized".to_owned());
    }
    text.parse()
}

fn fault(text: &str) -> Result<NodeFault, BoxedError> {
    if text != "help" {
        return Ok(text.parse::<NodeFault>()?);
    }
    let listed = Fault::ALL.into_iter().filter(|(fault, ..)| !fault.is_protocol_test());
    let rows = listed.map(|(fault, target, description)| {
        let target = match target {
            FaultTarget::Any => "",
            FaultTarget::Brokers => "Broker: ",
            FaultTarget::Controllers => "Controller: ",
            FaultTarget::Strangers => "Unused id: ",
        };
        (fault.name(), format!("{target}{description}"))
    });
    let rows: Vec<_> = rows.collect();
    Err(RequestedList(table(
        rows.iter().map(|(name, description)| (*name, description.as_str())),
    ))
    .into())
}

fn table<'a>(rows: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let rows: Vec<[String; 2]> = rows
        .map(|(name, description)| [name.into(), description.into()])
        .collect();
    let lines = aligned(&rows)
        .into_iter()
        .map(|row| row.join("  ").trim_end().to_owned() + "\n");
    lines.collect()
}

/// Parses `NODE=FAULT` or `NODE=FAULT:DURATION`.
impl FromStr for NodeFault {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let (node, fault) = text
            .split_once('=')
            .ok_or_else(|| InvalidValue(format!("'{text}' is invalid. Use NODE=FAULT, such as 2=silent")))?;
        let node = node_id(node).ok_or_else(|| InvalidValue(format!("'{node}' is not a node id. Use NODE=FAULT")))?;
        let (name, duration) = fault
            .split_once(':')
            .map_or((fault, None), |(name, value)| (name, Some(value)));
        let Some((fault, ..)) = Fault::ALL.into_iter().find(|(fault, ..)| fault.name() == name) else {
            let hint = did_you_mean(name, Fault::ALL.iter().map(|(fault, ..)| fault.name()));
            let hint = hint.unwrap_or_else(|| "--fault help lists the faults".to_owned());
            return Err(InvalidValue(format!("unknown fault '{name}'. {hint}")));
        };
        let Some(duration) = duration else {
            return Ok(Self { node, fault });
        };
        let duration = parse_duration(duration)
            .ok_or_else(|| InvalidValue(format!("'{duration}' is not a duration. Use a value such as 3s")))?;
        let fault = match fault {
            Fault::Slow(_) => Fault::Slow(duration),
            Fault::Drip(_) => Fault::Drip(duration),
            _ => return Err(InvalidValue(format!("{name} has no duration. Use {node}={name}"))),
        };
        Ok(Self { node, fault })
    }
}

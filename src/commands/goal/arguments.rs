//! Checks the words after the name of a gate.

use crate::cli::args::StepArgs;
use crate::cli::config::{CliError, usage_error};
use crate::cli::usage::Usage;
use crate::cli::values::{GateArgument, Selector};
use crate::cli::{NEEDS_FILE, NEEDS_RESTARTS};
use crate::engine::gate::{Arguments, Gate, Parameter};
use crate::facts::subject::{Member, Subject};
use crate::kafka::TargetRelease;
use crate::probe::snapshot::{Endpoint, NodeId};
use crate::questions::rollback;

const NO_RELEASE: &str = "only gate upgrade takes a release";
const NEEDS_START: &str = "next needs --snapshot FILE for the first node, and then --restarted-since FILE";
const NO_ADDRESS: &str = "only the gates that add, replace or remove a node take its address. Use the id alone";

pub(super) fn without_node() -> CliError {
    Usage::misplaced(
        "without-interruption",
        "needs a gate with a node, such as gate restart 2",
    )
    .into()
}

fn without_rollback() -> CliError {
    Usage::misplaced("controllers-stopped", "is only for gate rollback").into()
}

struct Words {
    nodes: Vec<Selector>,
    address: Option<Endpoint>,
    releases: Vec<TargetRelease>,
}

impl Words {
    fn of(step: &StepArgs) -> Self {
        let mut words = Self {
            nodes: Vec::new(),
            address: None,
            releases: Vec::new(),
        };
        for argument in step.arguments.iter().cloned() {
            match argument {
                GateArgument::Node(node) => words.nodes.push(node),
                GateArgument::NewNode(Member { id, endpoint }) => {
                    words.nodes.push(Selector::Id(id));
                    words.address = endpoint;
                }
                GateArgument::Release(release) => words.releases.push(release),
                // The parser has already taken this word as the question, or rejected it.
                GateArgument::Word(_) => {}
            }
        }
        words.nodes.dedup();
        words.releases.dedup();
        words
    }
}

/// Returns the arguments of the gate, and the nodes that restart.
pub(super) fn of_gate(gate: &Gate, step: &StepArgs) -> Result<(Arguments, Vec<Selector>), CliError> {
    let name = gate.name();
    let Words {
        nodes,
        address,
        releases,
    } = Words::of(step);
    if step.controllers_stopped && gate.id != rollback::gate::GATE.id {
        return Err(without_rollback());
    }
    if step.needs_next && !gate.is_rolling() {
        match gate.parameter {
            Parameter::Nodes if nodes.is_empty() => return Err(Usage::invalid("output", NEEDS_START).into()),
            Parameter::Nodes => {}
            _ => return Err(Usage::invalid("output", NEEDS_RESTARTS).into()),
        }
    }
    let to = match (gate.parameter, releases.as_slice()) {
        (Parameter::Release, [release]) => Some(*release),
        // In `gate upgrade 4`, the number could be the node or the release.
        (Parameter::Release, []) if nodes.is_empty() => Some(TargetRelease::newest()),
        (Parameter::Release, _) => return Err(Usage::NeedsRelease { gate: name.to_owned() }.into()),
        (_, []) => None,
        _ => return Err(usage_error(NO_RELEASE.to_owned())),
    };
    if !gate.parameter.is_member() {
        return address.map_or(
            Ok((
                Arguments {
                    to,
                    ..Arguments::default()
                },
                nodes,
            )),
            |_| Err(usage_error(NO_ADDRESS.to_owned())),
        );
    }
    let [Selector::Id(id) | Selector::Node(Subject::Broker(id) | Subject::Controller(id))] = *nodes.as_slice() else {
        let example = if gate.parameter == Parameter::Broker {
            "broker, such as 4"
        } else {
            "controller, such as 3004 or 3004@HOST:PORT"
        };
        return Err(Usage::NeedsMember {
            gate: name.to_owned(),
            example: example.to_owned(),
        }
        .into());
    };
    Ok((
        Arguments {
            member: Some(Member { id, endpoint: address }),
            ..Arguments::default()
        },
        Vec::new(),
    ))
}

/// Returns the nodes that a question about a stage or about health names.
pub(super) fn without_gate(step: &StepArgs) -> Result<Vec<Selector>, CliError> {
    let Words {
        nodes,
        address,
        releases,
    } = Words::of(step);
    super::rolling::refuse_flags(step)?;
    if !releases.is_empty() {
        Err(usage_error(NO_RELEASE.to_owned()))
    } else if address.is_some() {
        Err(usage_error(NO_ADDRESS.to_owned()))
    } else if step.controllers_stopped {
        Err(without_rollback())
    } else if step.without_interruption {
        Err(without_node())
    } else if step.server_properties.is_some() {
        Err(Usage::misplaced("server-properties", "is only for a gate that starts a node").into())
    } else if step.next_file.is_some() {
        Err(Usage::invalid("output", NEEDS_FILE).into())
    } else if step.needs_next {
        Err(Usage::invalid("output", NEEDS_RESTARTS).into())
    } else if step.unattended.any_order {
        Err(Usage::misplaced("any-order", "is only for a gate").into())
    } else if step.unattended.strict {
        Err(Usage::misplaced("strict", "is only for a gate").into())
    } else if step.unattended.alone_since.is_some() {
        Err(Usage::misplaced("alone-since", "is only for a gate").into())
    } else if step.since.is_some() {
        Err(Usage::misplaced("since", "is only for status, gate and clients").into())
    } else {
        Ok(nodes)
    }
}

/// Returns the id of the node, or `None` unless the question is about exactly one node.
pub(super) fn only_id(arguments: &Arguments, nodes: &[Selector]) -> Option<NodeId> {
    match nodes {
        [Selector::Id(id)] => Some(*id),
        [Selector::Node(node)] => node.id(),
        _ => arguments.member.as_ref().map(|member| member.id),
    }
}

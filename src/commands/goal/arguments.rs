//! Checks the words after the name of a gate. Each of them can also be given with a flag.

use crate::cli::args::StepArgs;
use crate::cli::values::{GateArgument, Selector};
use crate::judge::question::{Arguments, Gate, Parameter};
use crate::kafka::TargetRelease;
use crate::probe::snapshot::Endpoint;
use crate::questions::rollback;
use crate::signals::subject::{Member, Subject};

pub(super) const WITHOUT_NODE: &str = "--without-interruption needs a gate with a node, such as gate restart 2";
const NO_RELEASE: &str = "only gate upgrade takes a release";
const NO_ADDRESS: &str = "only the gates that add, replace or remove a node take its address. Use the id alone";
const NO_ROLLBACK: &str = "--controllers-stopped is only for gate rollback";

struct Words {
    nodes: Vec<Selector>,
    address: Option<Endpoint>,
    releases: Vec<TargetRelease>,
}

impl Words {
    fn of(step: &StepArgs) -> Self {
        let mut words = Self { nodes: step.only.clone(), address: None, releases: Vec::from_iter(step.to) };
        for argument in step.arguments.iter().cloned() {
            match argument {
                GateArgument::Node(node) => words.nodes.push(node),
                GateArgument::NewNode(Member { id, endpoint }) => {
                    words.nodes.push(Selector::Id(id));
                    words.address = endpoint;
                }
                GateArgument::Release(release) => words.releases.push(release),
            }
        }
        words.nodes.dedup();
        words.releases.dedup();
        words
    }
}

/// Also returns the nodes that restart. The error is a message for the user.
pub(super) fn of_gate(gate: &Gate, step: &StepArgs) -> Result<(Arguments, Vec<Selector>), String> {
    let (name, Words { nodes, address, releases }) = (gate.name(), Words::of(step));
    if step.controllers_stopped && gate.id != rollback::gate::GATE.id {
        return Err(NO_ROLLBACK.to_owned());
    }
    let to = match (gate.parameter, releases.as_slice()) {
        (Parameter::Release, [release]) => Some(*release),
        // In `gate upgrade 4`, the number could be the node or the release.
        (Parameter::Release, []) if nodes.is_empty() => Some(TargetRelease::newest()),
        (Parameter::Release, _) => return Err(format!("gate {name} needs one release, such as gate {name} 4.4")),
        (_, []) => None,
        _ => return Err(NO_RELEASE.to_owned()),
    };
    if !gate.parameter.is_member() {
        return address.map_or(Ok((Arguments { to, ..Arguments::default() }, nodes)), |_| Err(NO_ADDRESS.to_owned()));
    }
    let [Selector::Id(id) | Selector::Node(Subject::Broker(id) | Subject::Controller(id))] = *nodes.as_slice() else {
        let example = if gate.parameter == Parameter::Broker {
            "broker, such as 4"
        } else {
            "controller, such as 3004 or 3004@HOST:PORT"
        };
        return Err(format!("gate {name} needs one {example}"));
    };
    Ok((Arguments { member: Some(Member { id, endpoint: address }), ..Arguments::default() }, Vec::new()))
}

/// The nodes for a stage or for health.
pub(super) fn without_gate(step: &StepArgs) -> Result<Vec<Selector>, String> {
    let Words { nodes, address, releases } = Words::of(step);
    let errors = [
        (!releases.is_empty(), NO_RELEASE),
        (address.is_some(), NO_ADDRESS),
        (step.controllers_stopped, NO_ROLLBACK),
        (step.without_interruption, WITHOUT_NODE),
        (step.since.is_some(), "--since is only for status, gate and clients"),
    ];
    errors.into_iter().find(|(is_given, _)| *is_given).map_or(Ok(nodes), |(_, error)| Err(error.to_owned()))
}

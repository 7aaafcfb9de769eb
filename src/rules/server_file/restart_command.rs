//! The command in `--restart-command` restarts this node, and no other server on its host.

use crate::probe::snapshot::trial::{Link, Neighbour, RestartEffect, RestartTarget, Service};
use crate::rules::prelude::*;
use crate::rules::server_file::flaw::Flaw;
use crate::rules::server_file::{NextFile, count_flaws};

/// `None` without `--restart-command`, and on another host.
pub(crate) fn effect<'v>(file: NextFile<'v, '_>) -> Option<&'v RestartEffect> {
    file.trial.host.as_ref()?.restart.as_ref()
}

pub(crate) fn service_of_node<'v>(file: NextFile<'v, '_>) -> Option<&'v Service> {
    match &effect(file)?.target {
        RestartTarget::Own(service) => Some(service),
        _ => None,
    }
}

pub(crate) fn not_tried(file: NextFile<'_, '_>) -> Option<String> {
    let is_unknown = matches!(effect(file)?.target, RestartTarget::Unknown);
    is_unknown.then(|| "whether the restart command reaches the process of the node".to_owned())
}

pub(super) static REACHES_NODE: Check = check(Definition {
    id: "restart-reaches-node",
    scope: Nodes,
    span: Span::Only(Moment::Start),
    assertion: WRONG_SERVICES.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "run in the service that --restart-command names",
    passed: "the restart command isn't known to miss {node}",
    failed: "the restart command wouldn't restart {node}{examples}",
    unknown: "can't tell whether the restart command restarts {node}",
    because: "The command would restart something else without a gate. The node would keep running with a new file \
        on its disk, and take the step at its next crash.",
    source: "systemctl show: ControlGroup, MainPID; the cgroup of the process that holds the log directory",
    manual_steps: &[SERVICE_OF_PROCESS],
    remedy: Remedy::new(
        "name-service",
        "Name the service of {nodes} in the restart command, and ask again.",
    )
    .cautions(|view, nodes| nodes.iter().filter_map(|node| name_service(view, *node)).collect()),
})
.acceptable(Risk::of_failure(
    Loss::Reversible,
    "Unless the service stops this process in another way, the command restarts something else.",
));

const SERVICE_OF_PROCESS: &ManualStep = &ManualStep {
    command: "ps -C java -o pid,unit,args",
    shows: "On the host of the node, the line with its properties file has its service.",
};

const WRONG_SERVICES: Signal<u64> = signal("number of wrong services in the restart command", |view, node| {
    count_flaws(view, node, "restart-reaches-node", |file| {
        Vec::from_iter(wrong_service(file))
    })
});

fn wrong_service(file: NextFile<'_, '_>) -> Option<Flaw> {
    let clause = match &effect(file)?.target {
        RestartTarget::Other { unit, service_of_node } => match service_of_node {
            Some(service) => format!("it runs in {service}, not in {unit}"),
            None => format!("it runs in no service, and {unit} doesn't have its process"),
        },
        RestartTarget::Missing(unit) => format!("systemd has no unit {unit}"),
        RestartTarget::Own(_) | RestartTarget::Unknown => return None,
    };
    Some(Flaw::new(clause))
}

fn name_service(view: &ClusterView<'_>, node: Subject) -> Option<Caution> {
    let RestartTarget::Other { service_of_node, .. } = &effect(NextFile::of(view, node)?)?.target else {
        return None;
    };
    let Some(service) = service_of_node else {
        let template =
            "If a person has started the node, stop it when gate restart allows that, and start its service.";
        return Some(Caution::repair("start-as-service", template));
    };
    let option = match node {
        Subject::Controller(_) => "--controller-service",
        _ => "--service",
    };
    let template = "For restart-node.sh, add {option} {service}. For the Ansible role, set kraft_restart.";
    let caution = Caution::repair("option-for-service", template).with("option", option);
    Some(caution.with("service", service))
}

pub(super) static STOPS_ONE_NODE: Check = check(Definition {
    id: "restart-stops-one-node",
    scope: Nodes,
    span: Span::Only(Moment::Start),
    assertion: NEIGHBOURS.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "restart without another server",
    passed: "the restart command isn't known to stop more than {node}",
    failed: "the restart command for {node} would stop another server{examples}",
    unknown: "can't tell what the restart command for {node} stops",
    because: "No gate has allowed the stop of the other server, and its service might not start it again.",
    source: "systemd.unit(5): Requires, BindsTo, PartOf; bin/kafka-server-stop.sh",
    manual_steps: &[EFFECT_OF_STOP],
    remedy: Remedy::new("separate-services", "Let the service of {nodes} stop only that node.")
        .cautions(|view, nodes| nodes.iter().filter_map(|node| separate(view, *node)).collect()),
})
.acceptable(Risk::of_both(
    Loss::Reversible,
    "If the command reaches the other server, that server stops at the same time, and might stay down.",
));

const EFFECT_OF_STOP: &ManualStep = &ManualStep {
    command: "systemctl show kafka -p ExecStop,RequiredBy,BoundBy,ConsistsOf",
    shows: "ExecStop must not run kafka-server-stop.sh, and the other lines must not list another node.",
};

const NEIGHBOURS: Signal<u64> = signal(
    "number of other servers that the restart command stops",
    |view, node| {
        count_flaws(view, node, "restart-stops-one-node", |file| {
            let neighbours = effect(file).into_iter().flat_map(|effect| &effect.neighbours);
            neighbours.map(flaw_of).collect()
        })
    },
);

fn flaw_of(neighbour: &Neighbour) -> Flaw {
    let flaw = Flaw::new(describe(neighbour));
    if neighbour.link.is_certain() {
        flaw
    } else {
        flaw.doubt().despite_running_node()
    }
}

fn describe(neighbour: &Neighbour) -> String {
    let server = match &neighbour.file {
        Some(file) => format!("the node with {file}"),
        None => "ZooKeeper".to_owned(),
    };
    match &neighbour.link {
        Link::SameService(service) => format!("{server} runs in {service}"),
        Link::DependentService(service) => format!("{server} runs in {service}, which depends on this service"),
        Link::ProcessName(program) => format!("{program} also signals {server}"),
        Link::UnknownReach(program) => format!("{program} might also signal {server}"),
    }
}

fn separate(view: &ClusterView<'_>, node: Subject) -> Option<Caution> {
    let neighbour = effect(NextFile::of(view, node)?)?
        .neighbours
        .iter()
        .min_by_key(|it| !it.link.is_certain())?;
    Some(match &neighbour.link {
        Link::SameService(_) => Caution::repair(
            "one-service-each",
            "Give each server its own service, and name that of this node in the restart command.",
        ),
        Link::DependentService(service) => Caution::repair(
            "remove-dependency",
            "In {service}, change Requires, BindsTo or PartOf to Wants. \
             Then run systemctl daemon-reload, which restarts nothing.",
        )
        .with("service", service),
        Link::UnknownReach(program) => Caution::repair(
            "read-stop-script",
            "Read {program}. If it selects processes by their name, as kafka-server-stop.sh or ps with grep do, \
             let it signal only the process of this node.",
        )
        .with("program", program),
        Link::ProcessName(_) => Caution::repair(
            "remove-stop-script",
            "Remove that command from the units of all nodes, and run systemctl daemon-reload, which restarts nothing. \
             Without ExecStop, systemd sends SIGTERM only to the processes of the service.",
        ),
    })
}

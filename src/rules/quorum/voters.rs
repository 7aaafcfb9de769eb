//! The quorum has exactly the expected controllers, and each of them responds and votes.

use crate::facts::cluster::{BOOTSTRAP_CONTROLLERS_IDENTIFIED, DECLARED};
use crate::facts::leader::Leader;
use crate::facts::outages::lone_rejection;
use crate::facts::values::QuorumRole;
use crate::facts::{api_versions_evidence, controller_id, not_applicable};
use crate::framework::cause::{Cause, CauseStatus, confirmed_for};
use crate::framework::scope::Scope::ExpectedControllers;
use crate::kafka::endpoint::is_local;
use crate::kafka::model::controller;
use crate::kafka::server_properties::settings::items;
use crate::probe::snapshot::{ControllerRegistration, Replica};
use crate::rules::conditions::CONTROLLERS_DECLARED;
use crate::rules::manual_steps::{CONTROLLER_CONFIGURATION, REPLICATION, STATUS};
use crate::rules::prelude::*;
use crate::rules::restarts::START_NODE;
use crate::rules::settings::reported::{BOOTSTRAP_SERVERS, CONFIGURATION_REPORTED, configs};

pub(crate) const CONTROLLER_KNOWS_VOTERS: Check = check(Definition {
    id: "controller-knows-voters",
    scope: Controllers,
    span: Span::Always,
    assertion: KNOWS_VOTERS.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have controller.quorum.voters if the quorum is static",
    passed: "{node} knows the voters of the quorum",
    failed: "{node} has no controller.quorum.voters, but the quorum is static",
    unknown: "can't read controller.quorum.voters of {node}",
    because: "Such a controller can't take part in an election, so the quorum can stop at the next \
        failure. Until then, everything looks healthy.",
    source: "KIP-853; observed on 3.9.1 and 4.1.2 with controller.quorum.bootstrap.servers before \
        kraft.version 1",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    remedy: Remedy::new(
        "restore-voters",
        "Set controller.quorum.voters on {nodes} as on the other controllers. Then {restart}.",
    )
    .stops(Pace::LeaderLast),
})
.start_excuses(Excuse::Doubt)
.when(&CONFIGURATION_REPORTED)
.never("Don't restart the other controllers before that.");

/// Only a dynamic quorum can do without `controller.quorum.voters`.
pub const KNOWS_VOTERS: Signal<bool> = signal("controller.quorum.voters in a static quorum", |view, subject| {
    let (configs, evidence) = configs(view, subject)?;
    let is_dynamic = view.live_leader()?.quorum_info.is_dynamic();
    measured(
        is_dynamic || configs.value("controller.quorum.voters").is_some(),
        evidence,
    )
});

pub(crate) const CONTROLLER_VOTES: Check = check(Definition {
    id: "controller-votes",
    scope: ExpectedControllers,
    span: Span::Always,
    assertion: QUORUM_ROLE.is(QuorumRole::Voter),
    failure: Failure::Problem(Severity::Error),
    predicate: "are voters",
    passed: "{node} is a voter",
    failed: "{node} isn't a voter",
    unknown: "can't tell whether {node} is a voter",
    because: "Only voters keep the quorum alive when a controller fails. In a dynamic quorum, a \
        new controller is an observer until someone adds it.",
    source: "KIP-595, KIP-853: DescribeQuorum CurrentVoters and Observers",
    manual_steps: &[REPLICATION, STATUS],
    remedy: Remedy::new(
        "add-controller",
        "Add {nodes} to the quorum ({question}). In a static quorum, correct \
         controller.quorum.voters.",
    )
    .refers_to(|node| Question::gate("add-controller").about_id(node)),
})
.start_excuses(Excuse::Failure)
.causes(NO_VOTE)
.never(
    "Don't format the controller with --standalone or --initial-controllers, because this creates a separate quorum.",
);

/// Brokers that fetch the metadata log are observers.
pub const QUORUM_ROLE: Signal<QuorumRole> = signal("quorum role", |view, subject| match subject {
    Subject::Broker(id) | Subject::Controller(id) => role(view, id),
    Subject::Quorum | Subject::Cluster => not_applicable(subject),
});

pub(crate) fn role(view: &ClusterView<'_>, id: NodeId) -> SignalResult<QuorumRole> {
    let leader = view.live_leader()?;
    let has_node = |replicas: &[Replica]| replicas.iter().any(|replica| replica.id == id);
    let (role, field) = if has_node(&leader.quorum_info.voters) {
        (QuorumRole::Voter, "CurrentVoters")
    } else if has_node(&leader.quorum_info.observers) {
        (QuorumRole::Observer, "Observers")
    } else {
        (QuorumRole::Absent, "CurrentVoters")
    };
    let evidence = leader.evidence(field);
    match view.replaced_controllers().find(|(replaced_id, ..)| *replaced_id == id) {
        Some((_, node, error)) => {
            let message = format!(
                "controller {id} doesn't vote and {} doesn't respond ({}), so it was probably replaced",
                node.endpoint, error.message
            );
            unknown(error.kind, message, evidence)
        }
        None => measured(role, evidence),
    }
}

pub(crate) static NO_VOTE: &[Cause] = &[
    Cause {
        text: "the controller was never added to the quorum",
        identified_by: "the leader lists the controller as an observer",
        assess: |view, subject| match quorum_role(view, subject) {
            Some(QuorumRole::Observer) => confirmed_for(subject, "was never added to the quorum"),
            Some(_) => CauseStatus::RuledOut("the controller isn't an observer"),
            None => CauseStatus::Possible,
        },
        driver_condition: None,
    },
    Cause {
        text: "the controller can't reach the leader, or isn't in controller.quorum.voters",
        identified_by: "the leader lists the controller neither as a voter nor as an observer",
        assess: |view, subject| match quorum_role(view, subject) {
            Some(QuorumRole::Absent) => confirmed_for(subject, "doesn't fetch the metadata log"),
            Some(_) => CauseStatus::RuledOut("the controller fetches the metadata log"),
            None => CauseStatus::Possible,
        },
        driver_condition: None,
    },
];

pub(crate) fn quorum_role(view: &ClusterView<'_>, subject: Subject) -> Option<QuorumRole> {
    QUORUM_ROLE.read(view, subject).ok().map(|role| role.value)
}

pub(crate) const CONTROLLER_ANSWERS: Check = check(Definition {
    id: "controller-answers",
    scope: ExpectedControllers,
    span: Span::Always,
    assertion: ANSWERS_AS_CONTROLLER.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "respond",
    passed: "{node} responds",
    failed: "{node} neither responds nor fetches the metadata log{examples}",
    unknown: "can't connect to {node}",
    because: "The next step of the migration needs every controller.",
    source: "ApiVersions lists Vote (52) on controller listeners only: listeners of VoteRequest.json",
    manual_steps: &[STATUS, REPLICATION],
    remedy: START_NODE,
})
.start_excuses(Excuse::Failure);

pub const ANSWERS_AS_CONTROLLER: Signal<bool> = signal("response as a controller", |view, subject| {
    let id = controller_id(subject)?;
    match lone_rejection(view, id) {
        Some(reason) => Ok(Measurement::new(false, None).with_examples([reason])),
        None => answers(view, id),
    }
});

/// A controller that neither responds nor fetches from the leader is down.
pub(crate) fn answers(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    match (view.controller(id), view.live_leader()) {
        (Ok(node), _) => measured(true, api_versions_evidence(node, "ApiKeys")),
        (Err(failure), Ok(leader)) if view.standing(Subject::Controller(id)).is_member.is_ruled_out() => {
            let evidence = leader.evidence("LastFetchTimestamp");
            Ok(Measurement::new(false, evidence).with_examples([failure.error.message.into_owned()]))
        }
        (Err(failure), _) => Err(failure),
    }
}

pub(crate) const VOTER_HAS_DISK: Check = check(Definition {
    id: "voter-has-disk",
    scope: Voters,
    span: Span::Always,
    assertion: HAS_NEW_DISK.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "vote with their current disk",
    passed: "{node} votes with its current disk",
    failed: "{node} has a new disk, but the quorum still waits for the old one",
    unknown: "can't tell whether {node} votes with its current disk",
    because: "A dynamic quorum knows each voter by its directory. Until the old one is removed, \
        the new one can't vote.",
    source: "KIP-853: ReplicaDirectoryId",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new("replace-voter", "Continue with {question}, which shows the commands.")
        .refers_to(|node| Question::gate("replace-controller").about_id(node)),
})
.start_excuses(Excuse::Doubt)
.never("Don't restart another controller before that.");

/// A voter with a new disk is only an observer, while the quorum waits for its former directory.
pub const HAS_NEW_DISK: Signal<bool> = signal("new disk of a voter", |view, subject| {
    let id = controller_id(subject)?;
    let leader = view.live_leader()?;
    measured(leader.has_new_disk(id), leader.evidence("Observers"))
});

pub(crate) const NO_UNEXPECTED_VOTER: Check = check(Definition {
    id: "no-unexpected-voter",
    scope: Voters,
    span: Span::Always,
    assertion: DECLARED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "are in --expect-controllers",
    passed: "{node} is in --expect-controllers",
    failed: "{node} is a voter but not in --expect-controllers",
    unknown: "can't tell whether {node} is in --expect-controllers",
    because: "An unexpected voter can belong to another cluster, or be a controller that you don't monitor.",
    source: "KIP-595: DescribeQuorum CurrentVoters",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "declare-or-remove",
        "Add {nodes} to --expect-controllers, or remove {nodes} from the quorum.",
    ),
})
.when(&CONTROLLERS_DECLARED)
.never("Don't remove a voter before you know which cluster needs it.");

pub(crate) const CONTROLLERS_KNOWN: Check = check(Definition {
    id: "controller-addresses-known",
    scope: Quorum,
    span: Span::Always,
    assertion: BOOTSTRAP_CONTROLLERS_IDENTIFIED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no unidentified address in -C",
    passed: "every address in -C belongs to a known controller",
    failed: "an address in -C belongs to an unknown controller{examples}",
    unknown: "can't identify every controller in -C",
    because: "A response only counts if the id of the controller is known.",
    source: "KIP-853: DescribeQuorum Nodes, 3.9+; KIP-919: DescribeCluster of controllers, 3.7+",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "give-id",
        "Add the id of the controller to its address: -C ID@HOST:PORT.",
    ),
});

/// Controllers that were replaced but are still registered. Needs metadata.version 3.7 or later, as registrations do.
pub const REPLACED_CONTROLLERS: Signal<u64> =
    signal("number of replaced controllers that are still registered", |view, _| {
        let replaced: Vec<Subject> = replaced(view)?
            .into_iter()
            .map(|it| Subject::Controller(it.id))
            .collect();
        Ok(Measurement::count(
            &replaced,
            view.log()?.evidence("RegisterControllerRecord"),
        ))
    });

/// Controllers that are registered but neither vote nor fetch. A new controller of a dynamic quorum is a live observer
/// before it votes.
pub fn replaced<'a>(view: &ClusterView<'a>) -> Known<Vec<&'a ControllerRegistration>> {
    let leader = view.live_leader()?;
    let log = view.log()?;
    let is_replaced = |id: NodeId| !view.voters.contains(&id) && !leader.is_live_observer(id);
    Ok(log
        .records
        .controllers
        .iter()
        .filter(|controller| is_replaced(controller.id))
        .collect())
}

/// A dynamic quorum starts with one voter, and the other controllers are added later.
pub const QUORUM_IS_WHOLE: Signal<bool> = signal("complete list of voters", |view, _| is_whole(view));

pub(crate) fn is_whole(view: &ClusterView<'_>) -> SignalResult<bool> {
    let leader = view.live_leader()?;
    let evidence = leader.evidence("CurrentVoters");
    let is_first_voter = leader.quorum_info.is_dynamic() && view.voters.len() == 1;
    if is_first_voter && view.declared.controllers.is_none() && !is_configured_alone(view, leader) {
        let message = "the dynamic quorum has only its first voter, and --expect-controllers isn't set";
        return unknown(ErrorKind::NoExpectation, message, evidence);
    }
    measured(true, evidence)
}

/// Whether the leader's own file names no other controller, as a static quorum with one voter does. Another name than
/// its own can stand for several controllers.
fn is_configured_alone(view: &ClusterView<'_>, leader: &Leader<'_>) -> bool {
    let addresses = &leader.quorum_info.nodes;
    let is_own = |listed: &Endpoint| {
        let mut own = addresses.iter().map(|(_, endpoint)| endpoint);
        own.any(|own| own.port == listed.port && (own.host == listed.host || is_local(&listed.host)))
    };
    !announces_more_voters(view, leader) && bootstrap_servers(view, leader).first().is_some_and(is_own)
}

/// Whether the file of the leader, `-C` or a registration names another controller.
pub(crate) fn announces_more_voters(view: &ClusterView<'_>, leader: &Leader<'_>) -> bool {
    view.index.controllers.len() > 1 || bootstrap_servers(view, leader).len() > 1
}

fn bootstrap_servers(view: &ClusterView<'_>, leader: &Leader<'_>) -> Vec<Endpoint> {
    let Ok((configs, _)) = configs(view, Subject::Controller(leader.id())) else {
        return Vec::new();
    };
    let entries = items(configs.value(BOOTSTRAP_SERVERS).unwrap_or_default());
    entries
        .into_iter()
        .filter_map(|entry| Some(controller(entry)?.1))
        .collect()
}

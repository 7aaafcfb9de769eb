//! What `gate rollback` tells the operator to do.

use std::collections::BTreeSet;

use crate::engine::advice::actions::gate_for;
use crate::engine::advice::gate::{actions_while_closed, remaining_actions, remaining_actions_as};
use crate::engine::advice::plan::failures;
use crate::engine::advice::recovery::{start_as, start_brokers};
use crate::engine::gate::{GateQuery, Refusal};
use crate::facts::course::{RollbackStep, Sign};
use crate::facts::life::seems_out_of_service;
use crate::facts::outages::outages;
use crate::facts::rollback_step::{needs_migration_mode, rollback_step};
use crate::facts::statements::{is_any_silent_broker_given_up, is_given_up};
use crate::facts::zookeeper::{needs_broker_settings, znodes};
use crate::framework::step::Progress;
use crate::probe::contact::Contact;
use crate::probe::snapshot::Partition;
use crate::questions::rollback::changes::{commands_to_leave_controllers, start_in_rollback};
use crate::questions::rollback::checks::{
    ALL_CONTROLLERS_STOPPED, BROKER_LEFT_KRAFT, BROKER_LEFT_MIGRATION, ZNODES_DELETED,
};
use crate::questions::rollback::signals::{asks_about_start, queue_to_go_back};
use crate::report::Verdict;
use crate::report::action::Action;
use crate::rules::brokers::members::BROKER_RESPONDS;
use crate::rules::migration::formatted_disks::unless_disk_was_read;
use crate::rules::prelude::*;
use crate::rules::restarts::START_NODE;
use crate::rules::restarts::permission::MAY_RESTART;
use crate::rules::restarts::start_obstacles::if_start_fails;
use crate::rules::zookeeper::commands::{try_shell_first, zookeeper_login, zookeeper_shell};

const NAME: &str = "rollback";

/// The usual steps, for a plan that is written before the rollback is needed.
pub(crate) static OUTLINE: [Remedy; 5] = [
    BROKER_LEFT_KRAFT.remedy,
    ALL_CONTROLLERS_STOPPED.remedy,
    ZNODES_DELETED.remedy,
    BROKER_LEFT_MIGRATION.remedy,
    REMOVE_CONTROLLERS,
];

/// The actions of an open gate.
pub(super) fn actions(query: &GateQuery<'_>) -> Vec<Action> {
    let view = query.view();
    if let Some(broker) = query.node().filter(|node| view.node(*node).is_err()) {
        return Vec::from_iter(start_broker(broker, query));
    }
    let with_commands = remedy_with_commands(view);
    let choose = |usual: &'static Remedy| match with_commands {
        Some(remedy) => remedy,
        None if usual.id == RETURN_IN_LOOP.id && query.node().is_some() => &RETURN_IN_LOOP,
        None => usual,
    };
    let mut actions = remaining_actions_as(query, &choose);
    let queue = queue_to_go_back(view).unwrap_or_default();
    // With a node, this gate is the precondition, so it isn't added again.
    for restart in actions
        .iter_mut()
        .filter(|action| action.stops_nodes && query.nodes.is_empty())
    {
        restart
            .nodes
            .sort_by_key(|node| queue.iter().position(|(other, _)| other == node));
        restart.only_if = Some(gate_for(NAME, &restart.nodes));
    }
    for restart in actions.iter_mut().filter(|action| action.stops_nodes) {
        restart
            .cautions
            .extend(is_any_silent_broker_given_up(view).then(await_restart));
        let first = restart.nodes.first().and_then(|node| node.id());
        restart
            .cautions
            .extend(first.and_then(|id| unless_disk_was_read(view, id)));
    }
    actions
}

/// It is usually the automation of the rollback that asks about one node.
static RETURN_IN_LOOP: Remedy =
    (BROKER_LEFT_KRAFT.remedy).worded("Restart {nodes} in migration mode with {config}. {pace_in_sync}.");

fn await_restart() -> Caution {
    let template = "Check yourself that each restarted broker is back, because --accept \
        broker-answers keeps the gate from waiting. Name the missing brokers instead, as in \
        broker-answers:ID.";
    Caution::requirement("await-restart", "broker-answers", template)
}

/// The actions of a gate that is closed or done.
pub(super) fn other_actions(query: &GateQuery<'_>, refusal: Refusal<'_>) -> Vec<Action> {
    let view = query.view();
    let verdict = refusal.verdict;
    if verdict == Verdict::Done {
        let actions = [remove_controllers(view), restart_leaders(view)];
        // These brokers have missed the rollback, so their files can still be those of KRaft mode.
        let given_up = view.known_brokers.iter().copied().filter(|id| is_given_up(view, *id));
        let starts = given_up.filter_map(|id| start_behind_gate(id, query));
        if !query.nodes.is_empty() {
            return Vec::new();
        }
        return actions.into_iter().flatten().chain(starts).collect();
    }
    let starts = prescribed_starts(query);
    if !starts.is_empty() && verdict != Verdict::Blocked {
        let remains = |check: &Check| {
            check.severity().is_some() && !matches!(check.remedy.kind, RemedyKind::Start | RemedyKind::Wait)
        };
        return [starts, actions_while_closed(query, refusal, remains)].concat();
    }
    let mut repairs = actions_while_closed(query, refusal, |check| check.remedy.kind != RemedyKind::Start);
    let needs_brokers =
        failures(refusal.results).any(|it| matches!(it.check.remedy.kind, RemedyKind::Start | RemedyKind::Wait));
    let start = if needs_brokers && verdict != Verdict::Blocked {
        recover_brokers(query)
    } else {
        None
    };
    if let (
        None,
        [
            wait @ Action {
                kind: RemedyKind::Wait, ..
            },
        ],
    ) = (&start, repairs.as_slice())
    {
        return around_needed_brokers(query, wait.clone());
    }
    let urgent = repairs
        .iter()
        .take_while(|action| matches!(action.kind, RemedyKind::StartZookeeper | RemedyKind::UrgentRestart))
        .count();
    repairs.splice(urgent..urgent, start);
    let reach_zookeeper = match verdict {
        Verdict::Unknown => read_zookeeper_by_hand(view).or_else(|| name_zookeeper(view)),
        Verdict::Blocked => None,
        _ => name_zookeeper(view),
    };
    repairs.splice(0..0, reach_zookeeper);
    repairs
}

/// The action for brokers that refuse connections or hang, although the cluster still lists them. They keep their file.
/// In a step that starts no broker, that file could trigger the metadata migration.
fn recover_brokers(query: &GateQuery<'_>) -> Option<Action> {
    let view = query.view();
    let is_needed = |id| !is_given_up(view, id) && !seems_out_of_service(view, id);
    let mut failed = outages(view);
    failed.retain(|it| it.life.seems_failed() && matches!(it.node, Some(Subject::Broker(id)) if is_needed(id)));
    // A broker that has answered the first request doesn't need a restart because a later response is lost.
    failed.retain(|it| it.node.is_some_and(|broker| view.contact(broker) != Contact::Responds));
    if query.step.start.is_some() {
        return start_brokers(&failed, view);
    }
    let brokers: Vec<Subject> = failed.iter().filter_map(|outage| outage.node).collect();
    Some(Action::new(&AWAIT_DROP, &brokers, view).solving(failed.first()?.id()))
}

const AWAIT_DROP: Remedy = Remedy::fix(
    "Make sure that Kafka has ended on {nodes}, and ask again in a minute. The gate says when to start Kafka there.",
)
.when(When::Hanging)
.does(Operation::Stop);

/// The starts of the brokers that are down. Empty if the closed gate is itself about such a start, because the advice
/// must then repair what closes the gate.
fn prescribed_starts(query: &GateQuery<'_>) -> Vec<Action> {
    let view = query.view();
    if asks_about_start(view, query.node()) {
        return Vec::new();
    }
    let down = view
        .known_brokers
        .iter()
        .copied()
        .filter(|id| seems_out_of_service(view, *id) && !is_given_up(view, *id));
    down.filter_map(|id| start_behind_gate(id, query)).collect()
}

fn start_behind_gate(id: NodeId, query: &GateQuery<'_>) -> Option<Action> {
    let broker = Subject::Broker(id);
    let start = start_broker(broker, query)?.with_cautions([if_start_fails(&[broker], query.view())]);
    Some(Action {
        only_if: Some(Question::gate(NAME).about(&[broker])),
        ..start
    })
}

fn start_broker(broker: Subject, query: &GateQuery<'_>) -> Option<Action> {
    let start = start_as(query.step.start?, broker, query.view()).solving(BROKER_RESPONDS.id);
    Some(start.with_cautions(unless_disk_was_read(query.view(), broker.id()?)))
}

const START_WITH_FLAG: Remedy = START_NODE
    .worded("Start {nodes} in migration mode with {config}. If its process exists, end it first.")
    .config(|view, node| node.id().map_or_default(|id| start_in_rollback(view, id)))
    .stops(Pace::InTurn);

pub(super) const START_IN_ROLLBACK: Remedy = START_WITH_FLAG
    .worded(
        "Start {nodes} without the migration flag, with {config}. If its process exists, end it \
         first. Don't delete directories that end in -stray or -delete.",
    )
    .unless(&[Alternative {
        only_where: needs_migration_mode,
        remedy: START_WITH_FLAG,
    }]);

/// `wait` is about the brokers that must not stop. Another one may be next, or a person may accept the interruption.
fn around_needed_brokers(query: &GateQuery<'_>, wait: Action) -> Vec<Action> {
    let queue = queue_to_go_back(query.view()).unwrap_or_default();
    let next = query
        .node()
        .or_else(|| Some(queue.iter().find(|(_, progress)| *progress == Progress::NotTaken)?.0));
    let Some(next) = next else { return vec![wait] };
    let about_next = Question::gate(NAME).about(&[next]);
    if wait.nodes.contains(&next) {
        let anyway = Action {
            solves: vec![MAY_RESTART.id],
            ..Action::new(&RESTART_ANYWAY, &[next], query.view())
        };
        return vec![wait, anyway];
    }
    let restart = remaining_actions(query)
        .into_iter()
        .find(|action| action.nodes.contains(&next));
    let restart = restart.map(|action| Action {
        nodes: vec![next],
        only_if: Some(about_next),
        ..action
    });
    restart.into_iter().chain([wait]).collect()
}

pub(crate) const RESTART_ANYWAY: Remedy = Remedy::new(
    "restart-anyway",
    "If the replicas make no progress for some minutes, a person can decide to restart {nodes} \
     anyway with {question}. Partitions without another in-sync replica are offline until it is \
     back.",
)
.when(When::Approved)
.refers_to(|node| Question {
    accepted: [Waiver::Id("restart-anyway")].into(),
    ..Question::gate(NAME).about_id(node)
});

/// A rollback without a look at ZooKeeper can lose topics.
fn name_zookeeper(view: &ClusterView<'_>) -> Option<Action> {
    let is_unnamed = view.probe.zookeeper.was_skipped() && view.any_response() && view.live_leader().is_err();
    is_unnamed.then(|| Action::plain(&NAME_ZOOKEEPER))
}

fn read_zookeeper_by_hand(view: &ClusterView<'_>) -> Option<Action> {
    let kind = needs_broker_settings(view)?;
    let advice = if kind == ErrorKind::ZookeeperLogin {
        ZOOKEEPER_LOGIN
    } else {
        ZOOKEEPER_TLS
    };
    let commands = ["/controller", "/migration"]
        .map(|path| zookeeper_shell(view, &["get", path]))
        .into();
    Some(Action {
        commands,
        ..Action::plain(&Remedy {
            advice,
            ..READ_ZOOKEEPER
        })
        .solving(kind.id())
    })
}

pub(crate) const NAME_ZOOKEEPER: Remedy = Remedy::new(
    "name-zookeeper",
    "Ask again with --zookeeper and the former zookeeper.connect of the brokers, because no running node has it.",
);

pub(crate) const READ_ZOOKEEPER: Remedy = Remedy::new(
    "read-zookeeper",
    "Check /controller and /migration by hand, with the settings of a broker. kraft-check can't read them.",
);

// What to do if ZooKeeper needs settings that kraft-check doesn't have.
pub(crate) const ZOOKEEPER_TLS: &str = "Copy the zookeeper.ssl.* properties of a broker to the \
    file for --command-config. Until then, check /controller and /migration by hand.";
pub(crate) const ZOOKEEPER_LOGIN: &str = "Check /controller and /migration by hand, with the login \
    of a broker: export KAFKA_OPTS=-Djava.security.auth.login.config=FILE.";

/// The cluster has no controller until the commands have run, so they are printed before the controllers stop. Only an
/// open gate prints them.
fn remedy_with_commands(view: &ClusterView<'_>) -> Option<&'static Remedy> {
    let remedy = match rollback_step(view).ok()? {
        RollbackStep::StopControllers => &STOP_AND_DELETE,
        RollbackStep::DeleteZnodes => &DELETE_AT_ONCE,
        _ => return None,
    };
    (!commands_to_leave_controllers(view).is_empty()).then_some(remedy)
}

const fn with_commands(remedy: &Remedy, advice: &'static str) -> Remedy {
    Remedy {
        advice,
        refers_to: None,
        ..remedy.irreversible()
    }
    .commands(|view, _| commands_to_leave_controllers(view))
    .cautions(cautions_of_commands)
}

fn cautions_of_commands(view: &ClusterView<'_>, _: &[Subject]) -> Vec<Caution> {
    let raise_epoch = znodes(view, "/controller")
        .is_err()
        .then(|| Caution::requirement("raise-epoch", "controller-epoch-fits", RAISE_EPOCH));
    let cautions = [raise_epoch, zookeeper_login(view), try_shell_first(view)];
    cautions.into_iter().flatten().collect()
}

static STOP_AND_DELETE: Remedy = with_commands(
    &ALL_CONTROLLERS_STOPPED.remedy,
    "Stop all automation of the migration, and stop {controllers} for good. This can't be undone. Then run these \
     commands at once, in this order, because the cluster has no controller until then.",
);

static DELETE_AT_ONCE: Remedy = with_commands(
    &ZNODES_DELETED.remedy,
    "Run these commands at once, in this order. Until then, the cluster has no controller.",
);

const RAISE_EPOCH: &str = "If /controller_epoch is lower than kraft_controller_epoch in \
    /migration, first set it to a higher number.";

/// Controllers that came back have written older leader epochs to ZooKeeper. A leader ignores these, so its followers
/// stay out of sync until it restarts (observed on 3.9.2).
fn restart_leaders(view: &ClusterView<'_>) -> Option<Action> {
    let partitions = view
        .topics()
        .ok()?
        .1
        .degraded
        .iter()
        .filter(|partition| has_running_replica_out_of_sync(partition, view));
    let leaders: BTreeSet<NodeId> = partitions
        .map(|it| it.leader)
        .filter(|id| view.broker(*id).is_ok())
        .collect();
    let leaders: Vec<Subject> = leaders.into_iter().map(Subject::Broker).collect();
    (!leaders.is_empty()).then(|| Action::new(&RESTART_LEADERS, &leaders, view))
}

fn has_running_replica_out_of_sync(partition: &Partition, view: &ClusterView<'_>) -> bool {
    partition
        .replicas
        .iter()
        .any(|id| !partition.isr.contains(id) && view.broker(*id).is_ok())
}

pub(crate) const RESTART_LEADERS: Remedy = Remedy::new(
    "restart-stuck-leaders",
    "Some replicas aren't in sync yet. If they make no progress for some minutes, check whether \
     the brokers reach each other. If they do, restart {nodes}{in_turn}, because a leader can be \
     stuck after a rollback. Its partitions without another in-sync replica are offline meanwhile.",
)
.pace(Pace::InTurn)
.when(When::NoCauseFound);

/// Controllers with the metadata of this attempt would prevent the next one.
fn remove_controllers(view: &ClusterView<'_>) -> Option<Action> {
    let has_znode = view.direction().shows(Sign::ZnodeLeft);
    if !has_znode && !view.has_controllers() {
        return None;
    }
    let mut action = Action::new(&REMOVE_CONTROLLERS.deletes_data(), &Controllers.resolve(view), view);
    if has_znode {
        action.cautions.push(Caution::effect(
            "delete-migration-znode",
            "After that, delete their znode with {command}.",
        ));
        action.cautions.extend(zookeeper_login(view));
        action.commands.push(zookeeper_shell(view, &["delete", "/migration"]));
    }
    Some(action)
}

pub(crate) const REMOVE_CONTROLLERS: Remedy = Remedy::new(
    "remove-controllers",
    "If you no longer need the KRaft controllers, stop them and delete their data. A new migration \
     needs controllers with empty data directories.",
)
.when(When::ControllersUnneeded)
.does(Operation::Erase);

//! The explanations of the actions.

use crate::engine::advice::last_resort::{ASK_STATUS, SOLVE_PROBLEM};
use crate::engine::advice::soak::{BEGIN_SOAK, WAIT_FOR_SOAK};
use crate::engine::advice::stage_order::EARLIER_STAGE_FIRST;
use crate::engine::problems::add_new;
use crate::framework::check::Check;
use crate::framework::manual_step::ManualStep;
use crate::framework::remedy::Remedy;
use crate::framework::scope::Scope;
use crate::questions::cold_start::START_CLUSTER;
use crate::questions::every_check;
use crate::questions::membership::controllers::FORMAT_AGAIN;
use crate::questions::membership::remove_broker::STOP;
use crate::questions::migration::clean_up::STOP_ZOOKEEPER;
use crate::questions::migration::direction::FORWARD_OR_BACK;
use crate::questions::migration::stages::STAGES;
use crate::questions::migration::status::CONTINUE_FINALIZING;
use crate::questions::migration::status_file::CORRECT_LOGGED_ERROR;
use crate::questions::rollback::advice::{
    NAME_ZOOKEEPER, READ_ZOOKEEPER, REMOVE_CONTROLLERS, RESTART_ANYWAY, RESTART_LEADERS,
};
use crate::questions::rollback::checks::RETURN_TOGETHER;
use crate::render::explain::sentences::{advice, configuration, sentence, target};
use crate::render::explain::{Article, Checklist, Kind, REGISTRATIONS, SeeAlso, chapters, failure, new, steps_of};
use crate::rules::brokers::first_start::START_NEW_BROKER;
use crate::rules::documentation::{BROKER_REMOVAL, CONTROLLER_CHANGES, LEADERS, MIGRATION, MONITORING, RESTARTS};
use crate::rules::guards::GUARDS;
use crate::rules::manual_steps::{
    BROKER_FLAG, BROKERS, CONTROLLER_FLAG, CONTROLLER_ZNODE, NEW_CONFIGURATION, REPLICATION, STATUS, TOPIC_REPLICAS,
    ZOOKEEPER_BROKERS,
};
use crate::rules::migration::remedies::{ACCEPT_RISK, PROVISION_CONTROLLERS, ROLL_BACK};
use crate::rules::quorum::missing_flags::ADD_FLAG;
use crate::rules::replicas::lost_disk::RESTORE_META;
use crate::rules::replicas::outdated::FORBID_UNCLEAN_ELECTIONS;
use crate::rules::replicas::rescue::{ELECT_ONLY_REPLICA, RESTORE_REPLICAS, SAVE_COPIES};
use crate::rules::restarts::outages::CHOOSE_DIRECTION;
use crate::rules::restarts::permission::RESTART_IN_ROUNDS;
use crate::rules::server_file::checks::FORMAT_NEW_DISK;
use crate::rules::server_file::damage::WRITE_TOPIC_IDS;
use crate::rules::server_file::lost_id::RESTORE_ID;
use crate::rules::topics::ids::{FIND_FORMER_ID, ID_ON_DISK, REACH_ALL_REPLICAS};
use crate::rules::zookeeper::sessions::RENEW_TOGETHER;

const ZOOKEEPER_CLIENTS: &ManualStep = &ManualStep {
    command: "echo srvr | nc HOST 2181 | grep Connections",
    shows: "Shows how many clients are still connected to this ZooKeeper server, including this command.",
};

/// Actions that no check or safety check advises: their nodes, a command that helps to decide, and their chapter.
const SIMPLE_ACTIONS: [(Remedy, Scope, &ManualStep, Option<&str>); 35] = [
    (FORBID_UNCLEAN_ELECTIONS, Scope::KnownBrokers, TOPIC_REPLICAS, RESTARTS),
    (WRITE_TOPIC_IDS, Scope::KnownBrokers, ID_ON_DISK, RESTARTS),
    (FORMAT_NEW_DISK, Scope::KnownBrokers, STATUS, RESTARTS),
    (RESTORE_META, Scope::Nodes, STATUS, MONITORING),
    (RESTORE_ID, Scope::KnownBrokers, ID_ON_DISK, MIGRATION),
    (CORRECT_LOGGED_ERROR, Scope::Nodes, STATUS, MONITORING),
    (ADD_FLAG, Scope::Controllers, STATUS, MIGRATION),
    (START_NEW_BROKER, Scope::KnownBrokers, BROKERS, MIGRATION),
    (START_CLUSTER, Scope::Nodes, CONTROLLER_ZNODE, RESTARTS),
    (BEGIN_SOAK, Scope::Nodes, REGISTRATIONS, MIGRATION),
    (WAIT_FOR_SOAK, Scope::Nodes, REGISTRATIONS, MIGRATION),
    (SOLVE_PROBLEM, Scope::Nodes, STATUS, MONITORING),
    (ASK_STATUS, Scope::Nodes, STATUS, MONITORING),
    (PROVISION_CONTROLLERS, Scope::Nodes, NEW_CONFIGURATION, MIGRATION),
    (CHOOSE_DIRECTION, Scope::Nodes, CONTROLLER_ZNODE, MIGRATION),
    (FORWARD_OR_BACK, Scope::Nodes, BROKER_FLAG, MIGRATION),
    (READ_ZOOKEEPER, Scope::Nodes, CONTROLLER_ZNODE, MIGRATION),
    (NAME_ZOOKEEPER, Scope::Nodes, CONTROLLER_ZNODE, MIGRATION),
    (REMOVE_CONTROLLERS, Scope::Nodes, STATUS, MIGRATION),
    (ROLL_BACK, Scope::Nodes, STATUS, MIGRATION),
    (ACCEPT_RISK, Scope::Nodes, CONTROLLER_ZNODE, MIGRATION),
    (RETURN_TOGETHER, Scope::KnownBrokers, BROKER_FLAG, MIGRATION),
    (RENEW_TOGETHER, Scope::KnownBrokers, ZOOKEEPER_BROKERS, MIGRATION),
    (RESTART_LEADERS, Scope::KnownBrokers, TOPIC_REPLICAS, MIGRATION),
    (RESTART_ANYWAY, Scope::KnownBrokers, TOPIC_REPLICAS, MIGRATION),
    (CONTINUE_FINALIZING, Scope::Nodes, CONTROLLER_FLAG, MIGRATION),
    (STOP_ZOOKEEPER, Scope::Nodes, ZOOKEEPER_CLIENTS, MIGRATION),
    (FORMAT_AGAIN, Scope::Controllers, REPLICATION, CONTROLLER_CHANGES),
    (STOP, Scope::KnownBrokers, BROKERS, BROKER_REMOVAL),
    (SAVE_COPIES, Scope::KnownBrokers, TOPIC_REPLICAS, LEADERS),
    (ELECT_ONLY_REPLICA, Scope::KnownBrokers, TOPIC_REPLICAS, LEADERS),
    (RESTORE_REPLICAS, Scope::KnownBrokers, TOPIC_REPLICAS, LEADERS),
    (FIND_FORMER_ID, Scope::KnownBrokers, ID_ON_DISK, MIGRATION),
    (REACH_ALL_REPLICAS, Scope::KnownBrokers, ID_ON_DISK, MIGRATION),
    (RESTART_IN_ROUNDS, Scope::Nodes, TOPIC_REPLICAS, RESTARTS),
];

/// One topic per action, linked to every check and guard that recommends the action.
pub(super) fn actions() -> Vec<Article> {
    let mut actions = vec![earlier_stage_first()];
    actions.extend(SIMPLE_ACTIONS.map(|(remedy, of, step, documentation)| {
        let text = advice(&remedy, &target(of), of);
        Article {
            manual_steps: vec![step],
            fix: vec![text.clone()],
            documentation,
            ..new(remedy.id, Kind::Action, text)
        }
    }));
    let remedies = |check: &'static Check| {
        let alternative = check.alternative.as_ref().map(|alternative| &alternative.remedy);
        [&check.remedy]
            .into_iter()
            .chain(alternative)
            .map(move |remedy| (check, remedy))
    };
    let checks = every_check();
    for (check, remedy) in checks.iter().copied().chain(GUARDS).flat_map(remedies) {
        let id = check.id;
        let of = check.scope;
        let is_other = |check: &&Check| check.remedy.id == remedy.id && target(check.scope) != target(of);
        let nodes = if checks.iter().any(is_other) { Scope::Nodes } else { of };
        let advice = advice(remedy, &target(nodes), of);
        let index = actions
            .iter()
            .position(|action| action.id == remedy.id)
            .unwrap_or_else(|| {
                actions.push(Article {
                    documentation: chapters::of_check(check),
                    ..new(remedy.id, Kind::Action, advice.clone())
                });
                actions.len() - 1
            });
        let Some(action) = actions.get_mut(index) else { continue };
        add_new(&mut action.fix, [advice]);
        action.config = action.config.take().or_else(|| configuration(remedy));
        add_new(&mut action.never, check.never.map(|never| sentence(never, of, "")));
        let steps = steps_of(remedy.id).unwrap_or(check.manual_steps);
        let has_step = |step: &&ManualStep| action.manual_steps.iter().any(|other| other.command == step.command);
        let new_steps: Vec<&'static ManualStep> = steps.iter().copied().filter(|step| !has_step(step)).collect();
        action.manual_steps.extend(new_steps);
        add_new(
            &mut action.see,
            [SeeAlso {
                id,
                brief: failure(check),
            }],
        );
    }
    actions
}

fn earlier_stage_first() -> Article {
    let lists = STAGES
        .iter()
        .map(|stage| Checklist::of_stage(stage))
        .chain([Checklist::of_health()]);
    Article {
        meaning: Some("The steps of a stage can do harm before the earlier stages are complete.".to_owned()),
        fix: vec!["Run kraft-check stage with the stage that the report names, and follow its advice.".to_owned()],
        documentation: MIGRATION,
        see: lists
            .map(|list| SeeAlso {
                id: list.id,
                brief: list.title.to_owned(),
            })
            .collect(),
        ..new(
            EARLIER_STAGE_FIRST,
            Kind::Action,
            "Complete an earlier stage first.".to_owned(),
        )
    }
}

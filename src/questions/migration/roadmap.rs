//! Works out the steps that remain, with the changes that their gates will print.

use std::collections::BTreeMap;

use crate::engine::advice::rounds::Rounds;
use crate::engine::check_result::{CheckResult, evaluate_subject};
use crate::engine::gate::{Arguments, Gate, GateQuery};
use crate::facts::proposal::Stop;
use crate::framework::question::QuestionKind;
use crate::framework::step::{Progress, Queue};
use crate::kafka::server_properties::settings::{
    AUTHORIZER, PROTOCOL_MAP, PROTOCOL_VERSION, ZOOKEEPER, ZOOKEEPER_ACLS, ZOOKEEPER_TLS,
};
use crate::probe::listeners::{address, entry, inter_broker_listener};
use crate::questions::migration::checks::BROKER_RUNS_KRAFT;
use crate::questions::migration::gates;
use crate::questions::migration::next_step::provision;
use crate::questions::migration::prerequisites::{RELEASE_KEEPS_ALL, RELEASE_MIGRATES};
use crate::questions::migration::stages::brokers_in_migration::BROKER_IN_MIGRATION;
use crate::questions::migration::stages::finalized::CONTROLLER_FLAG_OFF;
use crate::questions::upgrade::gates::UPGRADE;
use crate::questions::upgrade::to_kafka_3_9::PROTOCOL_RAISED;
use crate::report::action::Action;
use crate::report::roadmap::{NeededConnection, PlannedStep};
use crate::report::{FindingStatus, InterruptedTopics};
use crate::rules::brokers::protocol::{SPEAKS_3_9, keeps_old_protocol};
use crate::rules::prelude::*;
use crate::rules::restarts::interruptions::Interruptions;
use crate::rules::security::rights::{Grant, Holder, grant};
use crate::rules::settings::changes::{controller_listener, join_quorum, quorum_member};
use crate::rules::settings::kraft_mode::{leave_zookeeper, move_to_kraft, without_zookeeper};
use crate::rules::settings::reported::{BOOTSTRAP_SERVERS, VOTERS, broker_configs};

/// The number of controllers that the count of restarts assumes until `-C` names them.
const USUAL_CONTROLLERS: usize = 3;

const FINALIZE_PLANNED: Remedy = Remedy {
    advice: "Restart each controller without the migration flag, with {config}. Restart one at a \
        time, the active controller last. This finalizes the migration, which can't be undone.",
    ..CONTROLLER_FLAG_OFF.remedy
};

pub(crate) struct Planner<'a> {
    snapshot: &'a Snapshot,
    view: ClusterView<'a>,
    brokers: Vec<Subject>,
    /// The file that the first gate prints. `None` once the controllers exist.
    planned_controller: Option<Configs>,
    /// A cache of the interrupted topics, keyed by the brokers that restart. Most steps restart all brokers, and
    /// finding the topics takes a look at every replica.
    interrupted: BTreeMap<Vec<Subject>, InterruptedTopics>,
}

impl<'a> Planner<'a> {
    pub(crate) fn new(snapshot: &'a Snapshot) -> Self {
        let mut view = ClusterView::latest(snapshot);
        let brokers = ExpectedBrokers.resolve(&view);
        let is_new = view.phase().is_without_controllers();
        let is_too_old = |check| {
            brokers
                .iter()
                .any(|it| evaluate_subject(check, &view, *it).finding.status == FindingStatus::Blocked)
        };
        if is_new && [&RELEASE_MIGRATES, &RELEASE_KEEPS_ALL].into_iter().any(is_too_old) || keeps_old_protocol(&view) {
            view.proposal.upgrade_to = "3.9".parse().ok();
        }
        let file = is_new
            .then(|| provision(&view).into_iter().find_map(|action| action.config))
            .flatten();
        let planned_controller = file.map(|file| Configs {
            properties: file.set.into_iter().collect(),
            ..Configs::default()
        });
        Self {
            snapshot,
            view,
            brokers,
            planned_controller,
            interrupted: BTreeMap::new(),
        }
    }

    /// The remaining steps. If a step remains, all later steps remain too.
    pub(crate) fn steps(&mut self) -> Vec<PlannedStep> {
        if !self.view.any_response() {
            return Vec::new();
        }
        let mut steps: Vec<PlannedStep> = [self.install(), self.raise_protocol(), self.provision()]
            .into_iter()
            .flatten()
            .collect();
        let joining = self.due(&BROKER_IN_MIGRATION, !steps.is_empty());
        steps.extend(joining.map(|brokers| self.enter_migration(&brokers)));
        let moving = self.due(&BROKER_RUNS_KRAFT, !steps.is_empty());
        steps.extend(moving.map(|brokers| self.run_kraft(&brokers)));
        let finalizing = self.due(&CONTROLLER_FLAG_OFF, !steps.is_empty());
        steps.extend(finalizing.map(|controllers| self.finalize(&controllers)));
        steps
    }

    /// The nodes that aren't known to have taken the step. `None` if the step doesn't remain.
    fn due(&self, done: &'static Check, follows_step: bool) -> Option<Vec<Subject>> {
        let nodes = done.scope.resolve(&self.view).into_iter();
        let results: Vec<_> = nodes
            .map(|node| evaluate_subject(done, &self.view, node))
            .filter(CheckResult::closes_gate)
            .collect();
        let remains = follows_step || results.iter().any(CheckResult::has_failed);
        remains.then(|| results.iter().map(|result| result.finding.subject).collect())
    }

    fn install(&mut self) -> Option<PlannedStep> {
        let to = self
            .view
            .proposal
            .upgrade_to
            .filter(|_| !keeps_old_protocol(&self.view))?;
        let arguments = Arguments {
            to: Some(to),
            ..Arguments::default()
        };
        let actions = (UPGRADE.actions)(&GateQuery::new(&UPGRADE, &arguments, self.snapshot));
        let installing: Vec<Subject> = actions.iter().flat_map(|action| action.nodes.clone()).collect();
        Some(PlannedStep {
            number: "A",
            title: "Upgrade the brokers to Kafka 3.9",
            actions,
            rollback_restarts: Some(self.brokers.len()),
            ..self.roll_upgrade(&installing)
        })
    }

    fn raise_protocol(&mut self) -> Option<PlannedStep> {
        self.view.proposal.upgrade_to?;
        let mut due = self.brokers.clone();
        due.retain(|broker| !SPEAKS_3_9.truth(&self.view, *broker).is_proven());
        Some(PlannedStep {
            number: "B",
            title: "Raise the protocol to 3.9",
            actions: vec![Action::new(&PROTOCOL_RAISED.remedy, &due, &self.view)],
            ..self.roll_upgrade(&due)
        })
    }

    fn roll_upgrade(&mut self, brokers: &[Subject]) -> PlannedStep {
        let mut step = self.roll(&UPGRADE, brokers, None);
        step.before.release = self.view.proposal.upgrade_to;
        step
    }

    fn provision(&self) -> Option<PlannedStep> {
        self.planned_controller.as_ref()?;
        let actions = provision(&self.view);
        let nodes = actions.iter().flat_map(|action| action.nodes.clone()).collect();
        let step = unplanned(&gates::QUORUM_PROVISIONED, nodes);
        Some(PlannedStep {
            number: "1",
            title: "Set up the controllers",
            actions,
            rollback_restarts: Some(0),
            ..step
        })
    }

    fn enter_migration(&mut self, brokers: &[Subject]) -> PlannedStep {
        let step = self.roll(&gates::BROKERS_IN_MIGRATION, brokers, Some(Mode::Migration));
        let member = self.controller();
        let actions = self.actions(&BROKER_IN_MIGRATION.remedy, brokers, |view, broker| {
            join_quorum(view, broker, member)
        });
        let rollback_restarts = Some(self.brokers.len());
        PlannedStep {
            number: "2",
            title: "Restart the brokers in migration mode",
            actions,
            rollback_restarts,
            ..step
        }
    }

    /// In a rollback, each KRaft broker needs migration mode in between.
    fn run_kraft(&mut self, brokers: &[Subject]) -> PlannedStep {
        let step = self.roll(&gates::BROKERS_MIGRATED, brokers, Some(Mode::KraftBroker));
        let actions = self.actions(&BROKER_RUNS_KRAFT.remedy, brokers, move_to_kraft);
        let rollback_restarts = Some(2 * self.brokers.len());
        PlannedStep {
            number: "3",
            title: "Restart the brokers in KRaft mode",
            actions,
            rollback_restarts,
            ..step
        }
    }

    fn finalize(&self, due: &[Subject]) -> PlannedStep {
        let (nodes, actions) = match &self.planned_controller {
            Some(file) => {
                let config = Some(without_zookeeper(Some(
                    file.value(AUTHORIZER)
                        .filter(|class| !class.starts_with('<'))
                        .unwrap_or_default(),
                )));
                let nodes = Controllers.resolve(&self.view);
                (
                    nodes.clone(),
                    vec![Action {
                        nodes,
                        config,
                        ..Action::plain(&FINALIZE_PLANNED)
                    }],
                )
            }
            None => (
                due.to_vec(),
                self.actions(&CONTROLLER_FLAG_OFF.remedy, due, leave_zookeeper),
            ),
        };
        let restarts = if nodes.is_empty() {
            USUAL_CONTROLLERS
        } else {
            nodes.len()
        };
        let step = unplanned(&gates::FINALIZED, nodes);
        PlannedStep {
            number: "4",
            title: "Finalize the migration",
            actions,
            restarts,
            rounds: restarts,
            ..step
        }
    }

    /// A step of the rollback, once all brokers run KRaft.
    pub(crate) fn undo(&self, remedy: &Remedy) -> Vec<Action> {
        let Some(change) = remedy.config else {
            return vec![
                Action::plain(remedy)
                    .with("controllers", "all controllers")
                    .with("them", "them"),
            ];
        };
        self.actions(remedy, &self.brokers, |view, broker| {
            let mut change = change(view, broker);
            // The brokers still report their version from before the planned upgrade.
            if let Some(release) = view.proposal.upgrade_to
                && change.set.get(PROTOCOL_VERSION).is_some()
            {
                change.set.insert(PROTOCOL_VERSION, Some(release.to_string()));
            }
            change
        })
    }

    /// A rolling restart of these brokers. The others have taken the step.
    fn roll(&mut self, gate: &'static Gate, brokers: &[Subject], mode: Option<Mode>) -> PlannedStep {
        self.view.proposal.mode = mode;
        self.view.proposal.stop = Stop::InTurn(brokers.iter().filter_map(|broker| broker.id()).collect());
        let progress = |broker| {
            if brokers.contains(broker) {
                Progress::NotTaken
            } else {
                Progress::Taken
            }
        };
        let queue: Queue = self.brokers.iter().map(|broker| (*broker, progress(broker))).collect();
        let at_once = self.view.declared.at_once;
        let rounds = at_once.and_then(|at_once| Rounds::of_queue(&queue, at_once, &self.view).ok().flatten());
        let interrupted = self.interrupted.entry(brokers.to_vec());
        let interrupted =
            interrupted.or_insert_with(|| InterruptedTopics::of(&Interruptions::of(&self.view, Subject::Cluster)));
        let step = unplanned(gate, brokers.to_vec());
        PlannedStep {
            before: Question { at_once, ..step.before },
            restarts: brokers.len(),
            rounds: rounds.as_ref().map_or(brokers.len(), |rounds| rounds.nodes.len()),
            schedule: rounds.map_or_default(|rounds| rounds.nodes),
            interrupted: Some(interrupted.clone()),
            ..step
        }
    }

    /// One action for each group of nodes with the same changes.
    fn actions(
        &self,
        remedy: &Remedy,
        nodes: &[Subject],
        change: impl Fn(&ClusterView<'_>, Subject) -> ConfigChange,
    ) -> Vec<Action> {
        let mut groups: Vec<(ConfigChange, Vec<Subject>)> = Vec::new();
        for node in nodes.iter().copied() {
            let config = change(&self.view, node);
            match groups.iter_mut().find(|(known, _)| *known == config) {
                Some((_, nodes)) => nodes.push(node),
                None => groups.push((config, vec![node])),
            }
        }
        let remedy = Remedy {
            config: None,
            ..*remedy
        };
        let to_action = |(config, nodes): (_, Vec<_>)| Action {
            config: Some(config),
            ..Action::new(&remedy, &nodes, &self.view)
        };
        groups.into_iter().map(to_action).collect()
    }

    fn controller(&self) -> Option<&Configs> {
        self.planned_controller.as_ref().or_else(|| quorum_member(&self.view))
    }

    /// The connections that the migration needs, and that no node has used before the metadata migration.
    pub(crate) fn connections(&self) -> Vec<NeededConnection> {
        let controller = self.controller();
        let broker = broker_configs(&self.view).ok();
        let of_broker = |name| broker.and_then(|configs| configs.value(name));
        let permission = |holder, place| {
            of_broker(AUTHORIZER).map(|_| match grant(holder, place, false) {
                Grant::SuperUser => "super.users of the controllers",
                Grant::Acl => "ClusterAction, or super.users of the brokers",
            })
        };
        let to_controllers = |from, holder| NeededConnection {
            from,
            to: "controllers",
            address: controller
                .and_then(|it| it.value(VOTERS).or_else(|| it.value(BOOTSTRAP_SERVERS)))
                .map(ToOwned::to_owned),
            protocol: controller
                .and_then(controller_listener)
                .map(|(_, protocol)| protocol.to_owned()),
            permission: permission(holder, NodeKind::Controller),
        };
        let listener = broker.map(inter_broker_listener);
        let example = self
            .view
            .brokers()
            .find_map(|node| address(node, node.configs.result.as_ref().ok()?, listener?));
        let to_brokers = NeededConnection {
            from: "controllers",
            to: "brokers",
            address: listener.map(|name| {
                example.map_or_else(
                    || format!("listener {name}"),
                    |it| format!("listener {name}, such as {it}"),
                )
            }),
            protocol: broker
                .zip(listener)
                .and_then(|(it, name)| entry(it, PROTOCOL_MAP, ":", name))
                .map(ToOwned::to_owned),
            permission: permission(Holder::Controller, NodeKind::Broker),
        };
        let to_zookeeper = NeededConnection {
            from: "controllers",
            to: "ZooKeeper",
            address: controller
                .and_then(|it| it.value(ZOOKEEPER))
                .or_else(|| of_broker(ZOOKEEPER))
                .map(ToOwned::to_owned),
            protocol: of_broker(ZOOKEEPER_TLS)
                .map(|is_on| if is_on == "true" { "TLS" } else { "PLAINTEXT" }.to_owned()),
            permission: (of_broker(ZOOKEEPER_ACLS) == Some("true")).then_some("the login of the brokers"),
        };
        vec![
            to_controllers("controllers", Holder::Controller),
            to_controllers("brokers", Holder::Broker),
            to_brokers,
            to_zookeeper,
        ]
    }
}

/// A step without restarts.
fn unplanned(gate: &'static Gate, nodes: Vec<Subject>) -> PlannedStep {
    let confirmation = gate
        .stage
        .map_or(QuestionKind::Health, |stage| QuestionKind::Stage(stage.id));
    let before = Question::gate(gate.name()).about_any("NODE");
    let after = Question::new(confirmation);
    let is_rolling_stage = gate.stage.is_some() && !gate.starts_controllers;
    PlannedStep {
        id: gate.name(),
        number: "",
        title: "",
        nodes,
        actions: Vec::new(),
        before,
        after: if is_rolling_stage {
            Question {
                with_health: true,
                ..after.about_any("NODE")
            }
        } else {
            Question {
                with_health: gate.stage.is_some(),
                ..after
            }
        },
        restarts: 0,
        rounds: 0,
        schedule: Vec::new(),
        interrupted: None,
        rollback_restarts: None,
    }
}

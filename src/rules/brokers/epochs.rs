//! The controller epoch and the leader epochs, by which brokers and controllers reject each other after a rollback.

use crate::facts::brokers::REPORTED_CONTROLLER;
use crate::facts::values::ReportedController;
use crate::facts::zookeeper::znodes;
use crate::probe::snapshot::{ControllerEpochs, StateEpoch};
use crate::probe::zookeeper::as_zookeeper_error;
use crate::rules::brokers::old_metadata::IGNORED_PARTITIONS;
use crate::rules::conditions::BROKER_ANSWERS;
use crate::rules::manual_steps::{CONTROLLER_EPOCH, CONTROLLER_ZNODE, PARTITION_STATE};
use crate::rules::prelude::*;
use crate::rules::replicas::stray_directories::STRAYS_RENAMED;
use crate::rules::topics::ids::REPLICAS_HAVE_TOPIC_ID;
use crate::rules::zookeeper::commands::{epoch_above, epoch_above_any, zookeeper_login, zookeeper_shell};

pub(crate) const CONTROLLER_EPOCH_FITS: Check = check(Definition {
    id: "controller-epoch-fits",
    scope: Cluster,
    span: Span::Always,
    assertion: EPOCH_TOO_LOW.is(false),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "has a controller that can elect leaders",
    passed: "no sampled partition has a higher epoch than the controller",
    failed: "the controller can't elect partition leaders, because its epoch is too low{examples}",
    unknown: "can't compare /controller_epoch with the partitions",
    because: "KRaft controllers write their own epoch into the states of the partitions. After a \
        rollback, a controller with a lower epoch refuses to change these, so they are offline \
        while their leader is down.",
    source: "KAFKA-20488; PartitionStateMachine.scala; observed on 3.9.2",
    manual_steps: &[CONTROLLER_EPOCH, PARTITION_STATE],
    remedy: Remedy::new(
        "raise-controller-epoch",
        "Run {commands} now, in this order. The brokers then elect a controller with a higher \
         epoch, and keep serving their clients meanwhile.",
    )
    .on(Targets::Nobody)
    .commands(|view, _| {
        elect_again(
            view,
            epochs(view).and_then(later_state).map(|state| epoch_above(state.epoch)),
        )
    })
    .cautions(|view, _| Vec::from_iter(zookeeper_login(view))),
})
.start_excuses(Excuse::Doubt)
.optional()
.never("Don't restart a broker before that, because its partitions would get no new leader.");

const EPOCH_TOO_LOW: Signal<bool> = signal("partition with a higher epoch than the controller", |view, _| {
    let (_, evidence) = znodes(view, "/controller_epoch")?;
    let epochs = match &view.probe.controller_epochs.result {
        Ok(epochs) => epochs,
        Err(error) => return unavailable(as_zookeeper_error(error), evidence),
    };
    let reason = match later_state(epochs) {
        Some(StateEpoch { topic, index, epoch }) => {
            format!(
                "/controller_epoch is {}, but {topic}-{index} has {epoch}",
                epochs.current
            )
        }
        None if epochs
            .controller_zxid
            .is_some_and(|elected| elected < epochs.epoch_zxid) =>
        {
            "/controller_epoch was changed after its election".to_owned()
        }
        None => return measured(false, evidence),
    };
    Ok(Measurement::new(true, evidence).with_examples([reason]))
});

fn epochs<'a>(view: &ClusterView<'a>) -> Option<&'a ControllerEpochs> {
    view.probe.controller_epochs.result.as_ref().ok()
}

fn later_state(epochs: &ControllerEpochs) -> Option<&StateEpoch> {
    epochs.highest.as_ref().filter(|state| state.epoch > epochs.current)
}

/// A controller reads `/controller_epoch` only in its election.
fn elect_again(view: &ClusterView<'_>, epoch: Option<i32>) -> Vec<ToolCommand> {
    let raise = epoch.map(|epoch| zookeeper_shell(view, &["set", "/controller_epoch", &epoch.to_string()]));
    raise
        .into_iter()
        .chain([zookeeper_shell(view, &["delete", "/controller"])])
        .collect()
}

/// No request returns the controller epoch that a broker knows. So this check looks at the effect: whether the broker
/// that is the controller has accepted its own commands.
pub(crate) const CONTROLLER_IS_OBEYED: Check = check(Definition {
    id: "controller-is-obeyed",
    scope: Cluster,
    span: Span::Always,
    assertion: CONTROLLER_IGNORED.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "has a controller whose commands the brokers accept",
    passed: "the broker that is the controller accepts its own commands",
    failed: "a broker is the controller, but the brokers haven't accepted a command from it{examples}",
    unknown: "can't tell whether the brokers accept the commands of the controller",
    because: "A broker ignores a controller with a lower epoch than an earlier one. \
        /controller_epoch is that low after ZooKeeper was restored from a backup.",
    source: "ReplicaManager.scala: STALE_CONTROLLER_EPOCH; observed on 3.9.2",
    manual_steps: &[CONTROLLER_ZNODE, CONTROLLER_EPOCH],
    remedy: Remedy::new(
        "replace-ignored-controller",
        "Wait until the new controller has loaded the topics, which can take minutes. If nothing \
         changes, run {commands} in this order. The brokers then elect a controller with a higher \
         epoch.",
    )
    .on(Targets::Nobody)
    .when(When::NoCauseFound)
    .commands(|view, _| elect_again(view, Some(epoch_above_any(view))))
    .cautions(|view, _| Vec::from_iter(zookeeper_login(view))),
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&WITHOUT_QUORUM);

const CONTROLLER_IGNORED: Signal<bool> = signal("controller that ignores itself", |view, _| {
    let Some(id) = znodes(view, "/controller")?
        .0
        .controlling_broker()
        .filter(|id| view.broker(*id).is_ok())
    else {
        return unknown(ErrorKind::NotApplicable, "no running broker is the controller", None);
    };
    let reported = REPORTED_CONTROLLER.read(view, Subject::Broker(id));
    let is_ignored = reported
        .as_ref()
        .is_ok_and(|it| it.value == ReportedController::AnyBroker);
    let example = is_ignored.then(|| format!("broker {id} still follows the KRaft controllers"));
    Ok(Measurement::new(is_ignored, reported.ok().and_then(|it| it.evidence)).with_examples(example))
});

/// Next to working KRaft controllers, a higher epoch would give the cluster two controllers.
pub(crate) static WITHOUT_QUORUM: Condition = applies("if no KRaft controller leads", |view, _| {
    measured(view.live_leader().is_err(), None)
});

pub(crate) const LEADER_OBEYS: Check = check(Definition {
    id: "leader-obeys-controller",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: IGNORED_PARTITIONS.at_most(0),
    failure: Failure::Problem(Severity::Critical),
    predicate: "lead their partitions as the controller commands",
    passed: "{node} leads its partitions as the controller commands",
    failed: "{node} ignores the controller, so clients can't use partitions that it should lead[: {value}]{examples}",
    unknown: "can't tell whether {node} leads its partitions as the controller commands",
    because: "A broker ignores a command whose leader epoch or partition epoch is below its own. \
        That happens after a rollback with old epochs in ZooKeeper, and lasts until the broker \
        restarts.",
    source: "ListOffsets: CurrentLeaderEpoch; Partition.scala: makeLeader; observed on 3.9.2",
    manual_steps: &[PARTITION_STATE],
    remedy: Remedy::new(
        "restart-ignoring-leader",
        "If that lasts for a minute, restart {nodes}{in_turn}. Don't wait for a gate, because the \
         replicas can't get in sync before this restart. Partitions without another in-sync \
         replica are offline during the restart.",
    )
    .pace(Pace::InTurn)
    .when(When::NoCauseFound),
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&BROKER_ANSWERS)
.symptom_of(&[STRAYS_RENAMED, REPLICAS_HAVE_TOPIC_ID.outside_gate()]);

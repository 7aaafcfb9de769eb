//! The settings that the active controller enforces, such as `delete.topic.enable`.
//!
//! A KRaft broker ignores these lines, so its file can lose them unnoticed. After a rollback, a broker is the controller
//! again. `strictness.rs` judges the other direction.

use crate::facts::control::is_controlled_by;
use crate::facts::leader::Leader;
use crate::facts::mode::is_on_zookeeper;
use crate::kafka::server_properties::settings::Settings;
use crate::rules::manual_steps::BROKER_CONFIGURATION;
use crate::rules::prelude::*;
use crate::rules::settings::protections::{Weakening, protecting_lines, weaker_duties};
use crate::rules::settings::reported::configs;

pub(crate) const BROKER_IS_AS_STRICT: Check = check(Definition {
    id: "broker-is-as-strict",
    scope: KnownBrokers,
    span: Span::Only(Moment::Rollback),
    assertion: WEAKER_DUTIES.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "are as strict as the controllers",
    passed: "{node} has no weaker setting than the controllers",
    failed: "{node} has a weaker setting than the controllers{examples}",
    unknown: "can't tell whether {node} is as strict as the controllers",
    because: "Once the controllers are gone, the brokers' files decide who may change or delete a topic.",
    source: "KafkaApis.scala: handleDeleteTopicsRequest; ZkAdminManager.scala; observed on 3.9.2",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: Remedy::new(
        "adopt-controller-settings",
        "Give {nodes} the values of the controllers, as in {config}, and {restart}.",
    )
    .config(|view, broker| ConfigChange {
        set: lines_for_duties(view, broker),
        ..ConfigChange::default()
    })
    .stops(Pace::InTurn),
})
.when(&COMPARABLE)
.acceptable(Risk::of_failure(
    Loss::Irreversible,
    "The weaker value applies to the whole cluster once the controllers are gone.",
))
.protects(&[Change::BrokersTakeOver]);

/// Controllers that don't respond are stopped already, or about to be given up.
static COMPARABLE: Condition = applies(
    "to brokers in migration mode, while the controllers are in charge and report their settings",
    |view, broker| {
        let is_due = is_on_zookeeper(view, broker_id(broker)?).is_proven() && configs(view, broker).is_ok();
        let are_in_charge = !is_controlled_by(view, Control::Broker).is_proven();
        measured(is_due && are_in_charge && of_controllers(view).is_some(), None)
    },
);

const WEAKER_DUTIES: Signal<u64> = signal("number of weaker settings", |view, broker| {
    let (configs, evidence) = configs(view, broker)?;
    let (before, after) = (of_controllers(view).unwrap_or_default(), protecting_lines(configs));
    let weaker = Vec::from_iter(weaker_duties(&before, &after));
    Ok(Measurement::losses(&weaker, Weakening::key, evidence))
});

/// The lines of the leader, or else of any controller. `None` if no controller reports its settings.
pub(crate) fn of_controllers(view: &ClusterView<'_>) -> Option<Settings> {
    let leader = view.live_leader().ok().map(Leader::id);
    let mut controllers = leader.into_iter().chain(view.known_controllers.iter().copied());
    controllers.find_map(|id| Some(protecting_lines(configs(view, Subject::Controller(id)).ok()?.0)))
}

/// The lines of the controllers that this broker lacks, or can lack if it doesn't report its own.
pub(crate) fn lines_for_duties(view: &ClusterView<'_>, broker: Subject) -> Assignments {
    let before = of_controllers(view).unwrap_or_default();
    let after = configs(view, broker).map_or_default(|(configs, _)| protecting_lines(configs));
    let line = |it: Weakening<'_>| (it.before.name, it.before.value.map(ToOwned::to_owned));
    weaker_duties(&before, &after).map(line).collect()
}

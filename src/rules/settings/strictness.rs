//! Whether the controllers protect records and rights as the brokers do, before their values take over.

use crate::facts::migration_state::is_migrated;
use crate::kafka::model::{DEFAULT_CONFIG, DYNAMIC_DEFAULT_BROKER_CONFIG};
use crate::kafka::server_properties::settings::{ALLOW_EVERYONE, AUTHORIZER, ROLES, Settings};
use crate::probe::controller_settings::CONTROLLER_SETTINGS;
use crate::rules::manual_steps::CONTROLLER_SETTINGS_LISTED;
use crate::rules::prelude::*;
use crate::rules::settings::protections::{Weakening, weakenings};
use crate::rules::settings::reported::{broker_configs, configs};

pub(crate) const CONTROLLER_IS_AS_STRICT: Check = check(Definition {
    id: "controller-is-as-strict",
    scope: Controllers,
    span: Span::Only(Moment::Entry),
    assertion: WEAKER_SETTINGS.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "are as strict as the brokers",
    passed: "{node} has no weaker setting than the brokers",
    failed: "{node} has a weaker setting than the brokers{examples}",
    unknown: "can't tell whether {node} is as strict as the brokers",
    because: "Once the metadata has been migrated, the controllers' files decide about elections, and about who may \
        change or delete a topic.",
    source: "ControllerServer.scala; KafkaConfigSchema.java",
    manual_steps: &[CONTROLLER_SETTINGS_LISTED],
    remedy: Remedy::new(
        "adopt-broker-settings",
        "Give {nodes} the value of the brokers, or remove the line if they have none. Then {restart}.",
    )
    .stops(Pace::LeaderLast),
})
.when(&COMPARABLE)
.acceptable(Risk::of_both(
    Loss::Irreversible,
    "The weaker value applies to the whole cluster from the metadata migration on.",
))
.protects(&[Change::BeginsMigration]);

/// Controllers before Kafka 3.7 don't report their settings.
pub(crate) const CONTROLLERS_COMPARED: Check = check(Definition {
    id: "controllers-compared",
    scope: Controllers,
    span: Span::Only(Moment::Entry),
    assertion: SETTINGS_REPORTED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "report their settings",
    passed: "{node} reports its settings",
    failed: "{node} doesn't report its settings",
    unknown: "can't tell whether {node} keeps users out as the brokers do",
    because: "A controller without the authorizer of the brokers lets every user change and delete topics.",
    source: "KIP-919; ControllerApis.scala",
    manual_steps: &[CONTROLLER_SETTINGS_LISTED],
    remedy: Remedy::new(
        "compare-controller-files",
        "Make sure that the file of {nodes} has the authorizer, the super users, the policies and delete.topic.enable \
         of the brokers.",
    ),
})
.when(&BROKERS_RESTRICT)
.advises_on_doubt()
.acceptable(Risk::of_doubt(
    Loss::Irreversible,
    "Without these lines, every user can change and delete topics from the metadata migration on.",
))
.protects(&[Change::BeginsMigration]);

static COMPARABLE: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "until the metadata has been migrated, to controllers that report their settings",
        |view, controller| {
            let has_both = configs(view, controller).is_ok() && settings_of_brokers(view).is_some();
            measured(has_both && !is_migrated(view).is_proven(), None)
        },
    )
};

static BROKERS_RESTRICT: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "until the metadata has been migrated, if the brokers have an authorizer or restrict administrators",
        |view, _| {
            let defaults = Settings::of_values([(ROLES, Some("controller"))]);
            let restricts =
                |it: Settings| it.value(AUTHORIZER).is_some() || weakenings(&it, &defaults).next().is_some();
            let is_restricted = settings_of_brokers(view).is_some_and(restricts);
            // Before step 1, there is no controller to compare.
            let has_controllers = !view.known_controllers.is_empty();
            measured(is_restricted && has_controllers && !is_migrated(view).is_proven(), None)
        },
    )
};

/// Other checks report a controller that is down, or that denies the request.
const SETTINGS_REPORTED: Signal<bool> = signal("settings of the controller", |view, controller| {
    match configs(view, controller) {
        Err(failure) if failure.error.kind == ErrorKind::NotListed => Err(failure),
        _ => measured(true, None),
    }
});

/// `controller-has-settings` reports the lines that a controller lacks.
const WEAKER_SETTINGS: Signal<u64> = signal("number of weaker settings", |view, controller| {
    let (configs, evidence) = configs(view, controller)?;
    let of_broker = broker_configs(view)?;
    let (before, after) = (taken_over(of_broker), taken_over(configs));
    // The migration also copies the dynamic defaults, which then replace the lines of the controller.
    let is_in_effect = |name| of_broker.source(name) != Some(DYNAMIC_DEFAULT_BROKER_CONFIG);
    let weaker: Vec<_> = weakenings(&before, &after)
        .filter(|it| !it.after.is_default && is_in_effect(it.after.name))
        .collect();
    let may_allow_everyone =
        before.value(AUTHORIZER).is_some() && !before.has(ALLOW_EVERYONE) && after.has(ALLOW_EVERYONE);
    if weaker.is_empty() && may_allow_everyone {
        let reason = format!("only the controller has {ALLOW_EVERYONE}, and Kafka hides its value");
        return unknown(ErrorKind::NotTried, reason, evidence);
    }
    Ok(Measurement::losses(&weaker, Weakening::key, evidence))
});

/// The lines of any broker that also concern a controller. `None` if no broker reports its settings.
pub(crate) fn settings_of_brokers(view: &ClusterView<'_>) -> Option<Settings> {
    let mut brokers = view.known_brokers.iter();
    brokers.find_map(|id| Some(taken_over(configs(view, Subject::Broker(*id)).ok()?.0)))
}

fn taken_over(configs: &Configs) -> Settings {
    let names = CONTROLLER_SETTINGS.iter().map(|it| it.name).chain([AUTHORIZER, ROLES]);
    let own = names.filter(|name| configs.source(name).is_some_and(|source| source != DEFAULT_CONFIG));
    Settings::of_values(own.map(|name| (name, configs.value(name))))
}

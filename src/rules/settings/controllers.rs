//! Whether the controllers have the settings that they take over from the brokers.

use std::collections::BTreeMap;

use crate::facts::assertion::Assertion;
use crate::facts::values::BrokerSetting;
use crate::kafka::server_properties::settings::ALLOW_EVERYONE;
use crate::probe::controller_settings::{CONTROLLER_SETTINGS, ControllerSetting};
use crate::probe::snapshot::trial::Trait;
use crate::rules::manual_steps::CONTROLLER_SETTINGS_LISTED;
use crate::rules::prelude::*;
use crate::rules::settings::reported::{configs, reports_configuration};

/// This check closes the gate, because no topic is affected yet before the metadata migration.
pub(crate) const CONTROLLER_HAS_SETTINGS: Check =
    settings_check(MISSING_SETTINGS.at_most(0), Failure::Blocker(Severity::Error)).protects(&[Change::BeginsMigration]);

const fn settings_check(assertion: Assertion, failure: Failure) -> Check {
    check(Definition {
        id: "controller-has-settings",
        scope: Controllers,
        span: Span::Between(Period::Preparation, Period::Kraft),
        assertion,
        failure,
        predicate: "have the settings of the brokers",
        passed: "{node} has the settings of the brokers",
        failed: "{node} lacks settings that the brokers have{examples}",
        unknown: "can't compare the settings of {node} with those of the brokers",
        because: "Once the metadata has been migrated, the controllers' files decide, although the \
            brokers still report the old values. New topics can have a single replica, for \
            example.",
        source: "KAFKA-18886, KAFKA-19655; ControllerServer.scala; observed on 3.9.1",
        manual_steps: &[CONTROLLER_SETTINGS_LISTED],
        remedy: Remedy::new(
            "add-settings",
            "Add {settings} to the properties file of {nodes}. Then {restart}.",
        )
        .config(add_settings)
        .stops(Pace::LeaderLast),
    })
    .start_excuses(Excuse::Doubt)
    .when(&SETTINGS_REPORTED)
}

/// The changes that give a controller the settings of the brokers that it lacks.
pub fn add_settings(view: &ClusterView<'_>, controller: Subject) -> ConfigChange {
    let missing = differences(view, controller)
        .unwrap_or_default()
        .into_iter()
        .filter(|it| it.is_missing);
    let settings: Vec<&BrokerSetting<'_>> = missing.map(|it| it.broker).collect();
    let mut effects: Vec<String> = settings.iter().map(|it| it.setting.effect.to_owned()).collect();
    effects.dedup();
    let caution = Caution::effect("effect-of-settings", "Otherwise, {effects}.").with("effects", join(&effects));
    ConfigChange {
        set: settings.iter().map(|it| (it.setting.name, it.known_value())).collect(),
        cautions: Vec::from_iter((!effects.is_empty()).then_some(caution)),
        ..ConfigChange::default()
    }
}

/// Compares the settings of the controller with those of all brokers that responded.
pub(crate) fn differences<'v>(view: &'v ClusterView<'_>, controller: Subject) -> Known<Vec<Difference<'v>>> {
    let (configs, _) = configs_with_sources(view, controller)?;
    let difference = |broker: &'v BrokerSetting<'_>| {
        let value = broker.setting.value(configs);
        let is_missing = broker.setting.is_default(configs) == Some(true);
        let differs = if value.is_none() {
            is_missing
        } else {
            !broker.values.contains_key(&value)
        };
        differs.then_some(Difference {
            broker,
            value,
            is_missing: is_missing && !broker.is_renamed,
        })
    };
    Ok(broker_settings(view).iter().filter_map(difference).collect())
}

/// A setting whose value on a controller differs from that on every broker.
#[derive(Debug)]
pub(crate) struct Difference<'v> {
    pub(crate) broker: &'v BrokerSetting<'v>,
    /// `None` if Kafka hides the value.
    pub(crate) value: Option<&'v str>,
    /// Whether Kafka's default applies to the controller, although the brokers have this very setting.
    pub(crate) is_missing: bool,
}

/// Fails if the controller's settings can't be compared.
pub(crate) fn configs_with_sources<'a>(view: &ClusterView<'a>, controller: Subject) -> Known<(&'a Configs, Evidence)> {
    let (configs, evidence) = configs(view, controller)?;
    if configs.sources.is_empty() {
        return unknown(
            ErrorKind::NotShown,
            "the node doesn't report where its settings come from",
            evidence,
        );
    }
    Ok((configs, evidence))
}

/// The values of the brokers, in the order of [`CONTROLLER_SETTINGS`]. Empty if no broker reports where its settings
/// come from.
pub(crate) fn broker_settings<'v, 'a>(view: &'v ClusterView<'a>) -> &'v [BrokerSetting<'a>] {
    view.once.broker_settings.get_or_init(|| collect_broker_settings(view))
}

fn collect_broker_settings<'a>(view: &ClusterView<'a>) -> Vec<BrokerSetting<'a>> {
    let configs = || {
        view.known_brokers
            .iter()
            .filter_map(|id| Some((*id, broker_configs(view, *id).ok()?)))
    };
    let of_brokers = |setting: &'static ControllerSetting| {
        let is_set = configs().any(|(_, configs)| setting.is_set(configs) == Some(true));
        if !is_set {
            let raised = configs().filter_map(|(id, configs)| Some((setting.raised_value(configs)?, id)));
            return raised.max().map(|((_, value), id)| BrokerSetting {
                setting,
                values: [(Some(value), vec![Subject::Broker(id)])].into(),
                is_renamed: true,
            });
        }
        if setting.name == ALLOW_EVERYONE && file_denies_everyone(view) {
            return None;
        }
        let mut values: BTreeMap<Option<&str>, Vec<Subject>> = BTreeMap::new();
        for (id, configs) in configs() {
            values
                .entry(setting.value(configs))
                .or_default()
                .push(Subject::Broker(id));
        }
        Some(BrokerSetting {
            setting,
            values,
            is_renamed: false,
        })
    };
    CONTROLLER_SETTINGS.iter().filter_map(of_brokers).collect()
}

/// Kafka hides the value, but the next file of a broker shows that it is the default.
fn file_denies_everyone(view: &ClusterView<'_>) -> bool {
    view.probe.trial.as_ref().is_some_and(|trial| {
        let has_value = trial.settings.has(ALLOW_EVERYONE) && !trial.unresolved.contains_key(ALLOW_EVERYONE);
        let is_of_broker = trial.settings.mode().is_broker();
        is_of_broker && has_value && !trial.traits.contains(&Trait::AllowsEveryone)
    })
}

fn broker_configs<'a>(view: &ClusterView<'a>, id: NodeId) -> Known<&'a Configs> {
    Ok(configs(view, Subject::Broker(id))?.0)
}

/// Controllers before Kafka 3.7 don't report their configuration, and recordings can be older than this check.
static SETTINGS_REPORTED: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "to controllers that report their configuration",
        |view, controller| match configs_with_sources(view, controller) {
            Err(failure) if failure.error.kind == ErrorKind::NotShown => measured(false, None),
            _ => reports_configuration(view, controller),
        },
    )
};

/// Settings that only the brokers have in their files, so that Kafka's default applies.
pub const MISSING_SETTINGS: Signal<u64> = signal("number of settings that only the brokers have", |view, subject| {
    missing(view, subject, |_| true)
});

fn missing(
    view: &ClusterView<'_>,
    controller: Subject,
    is_relevant: fn(&ControllerSetting) -> bool,
) -> SignalResult<u64> {
    let differences = differences(view, controller)?;
    let missing = differences
        .iter()
        .filter(|it| it.is_missing && is_relevant(it.broker.setting));
    let names: Vec<String> = missing.map(|it| it.broker.setting.name.to_owned()).collect();
    let (_, evidence) = configs(view, controller)?;
    if names.is_empty()
        && let Some(error) = view.known_brokers.iter().find_map(|id| broker_configs(view, *id).err())
    {
        return Err(error);
    }
    Ok(Measurement::new(names.len() as u64, evidence).with_examples(names))
}

pub(crate) const CONTROLLER_HAS_CRITICAL_SETTINGS: Check =
    settings_check(MISSING_CRITICAL_SETTINGS.at_most(0), Failure::Problem(Severity::Error));

/// Counts only the missing settings that affect clients or data at once.
pub const MISSING_CRITICAL_SETTINGS: Signal<u64> = signal(
    "number of important settings that only the brokers have",
    |view, subject| missing(view, subject, |setting| setting.is_critical),
);

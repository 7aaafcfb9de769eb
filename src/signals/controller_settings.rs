//! Compares the settings that the controllers take over with those of the brokers.

use std::collections::BTreeMap;

use crate::facts::evidence::Evidence;
use crate::facts::subject::Subject;
use crate::facts::values::BrokerSetting;
use crate::facts::view::ClusterView;
use crate::facts::{Known, Measurement, Signal, SignalResult, signal, unknown};
use crate::probe::controller_settings::{CONTROLLER_SETTINGS, ControllerSetting};
use crate::probe::snapshot::{Configs, ErrorKind, NodeId};
use crate::signals::configuration::configs;

/// Settings that only the brokers have in their files, so that Kafka's default applies.
pub const MISSING_SETTINGS: Signal<u64> =
    signal("number of settings that only the brokers have", |view, subject| missing(view, subject, |_| true));

/// Those that affect clients or data at once.
pub const MISSING_CRITICAL_SETTINGS: Signal<u64> =
    signal("number of important settings that only the brokers have", |view, subject| {
        missing(view, subject, |setting| setting.is_critical)
    });

/// A setting whose value on a controller differs from that on every broker.
#[derive(Debug)]
pub(crate) struct Difference<'v> {
    pub(crate) broker: &'v BrokerSetting<'v>,
    /// `None` if Kafka hides the value.
    pub(crate) value: Option<&'v str>,
    /// Whether Kafka's default applies to the controller.
    pub(crate) is_missing: bool,
}

/// In the order of [`CONTROLLER_SETTINGS`]. Empty if no broker reports where its settings come from.
pub(crate) fn broker_settings<'v, 'a>(view: &'v ClusterView<'a>) -> &'v [BrokerSetting<'a>] {
    view.once.broker_settings.get_or_init(|| collect_broker_settings(view))
}

fn collect_broker_settings<'a>(view: &ClusterView<'a>) -> Vec<BrokerSetting<'a>> {
    let configs = || view.known_brokers.iter().filter_map(|id| Some((*id, broker_configs(view, *id).ok()?)));
    let of_brokers = |setting: &'static ControllerSetting| {
        if !configs().any(|(_, configs)| setting.is_set(configs) == Some(true)) {
            return None;
        }
        let mut values: BTreeMap<Option<&str>, Vec<Subject>> = BTreeMap::new();
        for (id, configs) in configs() {
            values.entry(setting.value(configs)).or_default().push(Subject::Broker(id));
        }
        Some(BrokerSetting { setting, values })
    };
    CONTROLLER_SETTINGS.iter().filter_map(of_brokers).collect()
}

/// Fails if the controller's settings can't be compared.
pub(crate) fn configs_with_sources<'a>(view: &ClusterView<'a>, controller: Subject) -> Known<(&'a Configs, Evidence)> {
    let (configs, evidence) = configs(view, controller)?;
    if configs.sources.is_empty() {
        return unknown(ErrorKind::NotShown, "the node doesn't report where its settings come from", evidence);
    }
    Ok((configs, evidence))
}

/// Compares with all brokers that responded.
pub(crate) fn differences<'v>(view: &'v ClusterView<'_>, controller: Subject) -> Known<Vec<Difference<'v>>> {
    let (configs, _) = configs_with_sources(view, controller)?;
    let difference = |broker: &'v BrokerSetting<'_>| {
        let (value, is_missing) = (broker.setting.value(configs), broker.setting.is_default(configs) == Some(true));
        let differs = if value.is_none() { is_missing } else { !broker.values.contains_key(&value) };
        differs.then_some(Difference { broker, value, is_missing })
    };
    Ok(broker_settings(view).iter().filter_map(difference).collect())
}

fn missing(
    view: &ClusterView<'_>,
    controller: Subject,
    is_relevant: fn(&ControllerSetting) -> bool,
) -> SignalResult<u64> {
    let differences = differences(view, controller)?;
    let missing = differences.iter().filter(|it| it.is_missing && is_relevant(it.broker.setting));
    let names: Vec<String> = missing.map(|it| it.broker.setting.name.to_owned()).collect();
    let (_, evidence) = configs(view, controller)?;
    if names.is_empty()
        && let Some(error) = view.known_brokers.iter().find_map(|id| broker_configs(view, *id).err())
    {
        return Err(error);
    }
    Ok(Measurement::new(names.len() as u64, evidence).with_examples(names))
}

fn broker_configs<'a>(view: &ClusterView<'a>, id: NodeId) -> Known<&'a Configs> {
    Ok(configs(view, Subject::Broker(id))?.0)
}

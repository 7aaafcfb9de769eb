//! Signals from the configuration of the nodes, for steps that Kafka would refuse.

use crate::facts::evidence::Evidence;
use crate::facts::mode::reports_kraft;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::facts::{Known, Measurement, Signal, Unavailable, measured, read_response, signal, unavailable, unknown};
use crate::kafka::client_properties::keys::is_secret;
use crate::kafka::model::DYNAMIC_BROKER_CONFIG;
use crate::kafka::server_properties::settings::AUTHORIZER;
use crate::probe::certificates::inter_broker_listener;
use crate::probe::snapshot::{Configs, Error, ErrorKind, Node, NodeId, NodeKind, UpgradeResponses};
use crate::probe::upgrade::MIN_ISR;
use crate::signals::quorum::VOTERS;

/// Only a dynamic quorum can do without `controller.quorum.voters`.
pub const KNOWS_VOTERS: Signal<bool> = signal("controller.quorum.voters in a static quorum", |view, subject| {
    let (configs, evidence) = configs(view, subject)?;
    let is_dynamic = view.live_leader()?.quorum_info.is_dynamic();
    measured(is_dynamic || configs.value("controller.quorum.voters").is_some(), evidence)
});

/// The configuration of any broker that uses ZooKeeper.
pub(crate) fn broker_configs<'a>(view: &ClusterView<'a>) -> Known<&'a Configs> {
    let on_zookeeper = |node: &&Node| reports_kraft(node).is_ruled_out();
    let mut errors = Vec::new();
    for node in view.brokers().filter(on_zookeeper) {
        match &node.configs.result {
            Ok(configs) => return Ok(configs),
            Err(error) => errors.push(error.clone()),
        }
    }
    let unknown = || Error::new(ErrorKind::NotAsked, "no broker has reported its configuration");
    unavailable(errors.into_iter().next().unwrap_or_else(unknown), None)
}

pub(crate) fn configs<'a>(view: &ClusterView<'a>, subject: Subject) -> Known<(&'a Configs, Evidence)> {
    let node = view.node(subject)?;
    read_response(node, &node.configs, "DescribeConfigs", "Configs")
}

/// The highest value in the file of a broker that a lower dynamic value replaces, with the broker and the lower value.
pub(crate) fn replaced_min_isr(view: &ClusterView<'_>) -> Option<(u32, NodeId, u32)> {
    let replaced = |id: &NodeId| {
        let configs = view.broker(*id).ok()?.0.configs.result.as_ref().ok()?;
        let (in_file, applied) = (configs.min_isr_in_file?, configs.value(MIN_ISR)?.parse().ok()?);
        (applied < in_file).then_some((in_file, *id, applied))
    };
    view.known_brokers.iter().filter_map(replaced).max()
}

/// Unknown if no broker has the setting in its file.
pub const MIN_ISR_OF_FILE_APPLIES: Signal<bool> = signal("min.insync.replicas of the brokers' files", |view, _| {
    let mut configs = view.brokers().filter_map(|node| node.configs.result.as_ref().ok());
    if !configs.any(|configs| configs.min_isr_in_file.is_some()) {
        return unknown(ErrorKind::NotAsked, "no broker has min.insync.replicas in its file", None);
    }
    let replaced = replaced_min_isr(view);
    let describe = |(in_file, id, applied)| format!("{applied} instead of {in_file} on broker {id}");
    Ok(Measurement::new(replaced.is_none(), None).with_examples(replaced.map(describe)))
});

pub const HAS_STATIC_LIST: Signal<bool> = signal(VOTERS, |view, subject| {
    let (configs, evidence) = configs(view, subject)?;
    measured(configs.value(VOTERS).is_some(), evidence)
});

/// The value of `min.insync.replicas` now and after the upgrade, for topics without one of their own.
///
/// `kafka-features.sh` with `--release-version 4.1` or later writes the value of the active controller for all brokers,
/// unless there is one, and removes those of single brokers (`ReplicationControlManager.java`, KIP-966). Every controller
/// can lead by then, so the lowest value counts. `None` if a controller doesn't report it (before Kafka 3.7).
pub(crate) fn min_isr_change(view: &ClusterView<'_>) -> Known<(u32, Option<u32>)> {
    let (node, responses) = upgrade_responses(view)?;
    let (defaults, _) = read_response(node, &responses.cluster_defaults, "DescribeConfigs", "Configs")?;
    let parse = |value: Option<&str>| value.and_then(|value| value.parse::<u32>().ok()).unwrap_or(1);
    let mut now = 1;
    for id in &view.known_brokers {
        now = now.max(parse(configs(view, Subject::Broker(*id))?.0.value(MIN_ISR)));
    }
    if let Some((_, value)) = defaults.iter().find(|(name, _)| name == MIN_ISR) {
        return Ok((now, Some(parse(Some(value)))));
    }
    let mut after = now;
    for id in view.known_controllers.iter().filter(|_| now > 1) {
        match configs(view, Subject::Controller(*id)) {
            Ok((configs, _)) => after = after.min(parse(configs.value(MIN_ISR))),
            Err(unavailable) if unavailable.error.kind == ErrorKind::NotListed => return Ok((now, None)),
            Err(unavailable) => return Err(unavailable),
        }
    }
    Ok((now, Some(after)))
}

pub(crate) fn upgrade_responses<'a>(view: &ClusterView<'a>) -> Known<(&'a Node, &'a UpgradeResponses)> {
    let mut brokers = view.brokers().filter_map(|node| Some((node, node.upgrade.as_deref()?)));
    let asked = brokers.find(|(_, responses)| !responses.topic_settings.was_skipped());
    let error = || Error::new(ErrorKind::NotAsked, "no broker has returned its topics");
    asked.ok_or_else(|| Box::new(Unavailable { error: error(), evidence: None }))
}

/// The passwords that `kafka-configs.sh` has set for this broker.
pub(crate) fn dynamic_passwords<'a>(view: &ClusterView<'a>, broker: Subject) -> Vec<&'a str> {
    let Ok((configs, _)) = configs(view, broker) else { return Vec::new() };
    let names = configs.properties.iter().map(|(name, _)| name.as_str());
    names.filter(|name| is_secret(name) && configs.source(name) == Some(DYNAMIC_BROKER_CONFIG)).collect()
}

/// The controllers accept a broker only if it has a listener with this name.
pub const INTER_BROKER_LISTENER_MATCHES: Signal<bool> =
    signal("inter.broker.listener.name of the brokers", |view, subject| {
        let (configs, evidence) = configs(view, subject)?;
        let of_brokers = inter_broker_listener(broker_configs(view)?);
        let own = inter_broker_listener(configs);
        let example = format!("{own}, but {of_brokers} on the brokers");
        Ok(Measurement::new(own.eq_ignore_ascii_case(of_brokers), evidence).with_examples([example]))
    });

/// Without an authorizer, the controllers reject every change of an ACL.
pub const HAS_AUTHORIZER_OF_BROKERS: Signal<bool> =
    signal("authorizer.class.name, if the brokers have one", |view, subject| {
        let (configs, evidence) = configs(view, subject)?;
        measured(configs.value(AUTHORIZER).is_some() || !any_broker_has_authorizer(view)?, evidence)
    });

/// Among the brokers that report their settings. Unknown if none does.
pub(crate) fn any_broker_has_authorizer(view: &ClusterView<'_>) -> Known<bool> {
    let responses = || view.responding(NodeKind::Broker).map(|node| &node.configs.result);
    if responses().any(Result::is_ok) {
        return Ok(responses().flatten().any(|configs| configs.value(AUTHORIZER).is_some()));
    }
    let error = responses().find_map(|result| result.as_ref().err()).cloned();
    unavailable(
        error.unwrap_or_else(|| Error::new(ErrorKind::NotAsked, "no broker has reported its configuration")),
        None,
    )
}

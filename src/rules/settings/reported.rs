//! Reads the settings that the running nodes report.

use crate::facts::Unavailable;
use crate::facts::leadership::LIVE_LEADER;
use crate::facts::mode::reports_kraft;
use crate::kafka::client_properties::keys::is_secret;
use crate::kafka::model::DYNAMIC_BROKER_CONFIG;
use crate::probe::snapshot::UpgradeResponses;
use crate::rules::prelude::*;

pub(crate) const VOTERS: &str = "controller.quorum.voters";

pub(crate) const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";

/// Kafka before 3.7 doesn't report the configuration of a controller.
pub(crate) static CONFIGURATION_REPORTED: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "to controllers that report their configuration, if the quorum has a leader",
        |view, subject| {
            // `quorum-has-leader` reports a leader that is missing or unknown.
            let has_leader = LIVE_LEADER.truth(view, subject).is_proven();
            match reports_configuration(view, subject) {
                // A stage doesn't need DescribeConfigs, and the other questions report the missing permission.
                Err(failure) if failure.error.kind.is_access_denied() => measured(false, None),
                is_reported => all([measured(has_leader, None), is_reported]),
            }
        },
    )
};

/// A missing permission or a lost response isn't a reason to skip a check.
pub(crate) fn reports_configuration(view: &ClusterView<'_>, node: Subject) -> SignalResult<bool> {
    let is_missing = |kind| matches!(kind, ErrorKind::NotListed | ErrorKind::NotAsked);
    match configs(view, node) {
        Ok((_, evidence)) => measured(true, evidence),
        // `controller-answers` reports a node that is down.
        Err(failure) if is_missing(failure.error.kind) || view.node(node).is_err() => measured(false, None),
        Err(failure) => Err(failure),
    }
}

pub(crate) fn configs<'a>(view: &ClusterView<'a>, subject: Subject) -> Known<(&'a Configs, Evidence)> {
    let node = view.node(subject)?;
    read_response(node, &node.configs, "DescribeConfigs", "Configs")
}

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

pub(crate) fn upgrade_responses<'a>(view: &ClusterView<'a>) -> Known<(&'a Node, &'a UpgradeResponses)> {
    let mut brokers = view.brokers().filter_map(|node| Some((node, node.upgrade.as_deref()?)));
    let asked = brokers.find(|(_, responses)| !responses.topic_settings.was_skipped());
    let error = || Error::new(ErrorKind::NotAsked, "no broker has returned its topics");
    asked.ok_or_else(|| {
        Box::new(Unavailable {
            error: error(),
            evidence: None,
        })
    })
}

/// The passwords that `kafka-configs.sh` has set for this broker.
pub(crate) fn dynamic_passwords<'a>(view: &ClusterView<'a>, broker: Subject) -> Vec<&'a str> {
    let Ok((configs, _)) = configs(view, broker) else {
        return Vec::new();
    };
    let names = configs.properties.iter().map(|(name, _)| name.as_str());
    names
        .filter(|name| is_secret(name) && configs.source(name) == Some(DYNAMIC_BROKER_CONFIG))
        .collect()
}

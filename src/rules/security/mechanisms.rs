//! Whether the controllers log in at the brokers with a SASL mechanism that the brokers enable.

use crate::facts::mode::ZK_MIGRATION_READY;
use crate::kafka::server_properties::settings::{BROKER_MECHANISM, DEFAULT_MECHANISM, ListenerLogin};
use crate::probe::listeners::inter_broker_listener;
use crate::rules::manual_steps::TO_BROKERS_LOG;
use crate::rules::prelude::*;
use crate::rules::security::sasl::Accepted;
use crate::rules::settings::changes::log_in_at_brokers;
use crate::rules::settings::reported::configs;

pub(crate) const CONTROLLER_HAS_MECHANISM: Check = check(Definition {
    id: "controller-has-mechanism",
    scope: Controllers,
    span: Span::Always,
    assertion: BROKERS_ENABLE_MECHANISM.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have a SASL mechanism that the brokers enable",
    passed: "the brokers enable the SASL mechanism of {node}",
    failed: "{node} can't log in at the brokers with its sasl.mechanism.inter.broker.protocol{examples}",
    unknown: "can't compare the SASL mechanism of {node} with those of the brokers",
    because: "The controllers first log in at the brokers after the metadata migration. If that \
        fails, the brokers get no metadata.",
    source: "DescribeConfigs: sasl.enabled.mechanisms; ControllerChannelManager.scala; observed on 3.9.2",
    manual_steps: &[MECHANISM_LINES, TO_BROKERS_LOG],
    remedy: Remedy::new(
        "add-login-at-brokers",
        "Add {settings} to the properties file of {nodes}, with a login that the brokers accept. Then {restart}.",
    )
    .config(log_in_at_brokers)
    .stops(Pace::LeaderLast),
})
.start_excuses(Excuse::Doubt)
.optional();

pub const BROKERS_ENABLE_MECHANISM: Signal<bool> =
    signal("SASL mechanism that the brokers enable", |view, controller| {
        let accepted = Accepted::by(view, NodeKind::Broker)?;
        let has_flag = ZK_MIGRATION_READY.truth(view, controller).is_proven();
        if !has_flag || view.phase() == Phase::GoingBack {
            return unknown(
                ErrorKind::NotApplicable,
                "only a running controller of a migration connects to brokers",
                None,
            );
        }
        let (configs, evidence) = configs(view, controller)?;
        let mechanism = configs.value(BROKER_MECHANISM).unwrap_or(DEFAULT_MECHANISM);
        let is_excluded = accepted.excludes(&ListenerLogin::new(inter_broker_listener(configs), mechanism));
        let example = is_excluded.then(|| format!("{mechanism} instead of {}", accepted.preferred.mechanism));
        Ok(Measurement::new(!is_excluded, evidence).with_examples(example))
    });

const MECHANISM_LINES: &ManualStep = &ManualStep {
    command: "grep -e sasl.mechanism -e sasl.enabled $PROPERTIES",
    shows: "Run this on the hosts of a controller and a broker. Without a line, the mechanism is GSSAPI.",
};

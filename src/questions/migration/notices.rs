//! What the open gates of the migration warn about.

use crate::facts::releases::has_confluent_level;
use crate::kafka::model::STATIC_BROKER_CONFIG;
use crate::rules::brokers::protocol::{keeps_old_protocol, protocol_in_use};
use crate::rules::documentation;
use crate::rules::manual_steps::{BROKER_CONFIGURATION, CLUSTER_ID_ON_DISK};
use crate::rules::prelude::*;
use crate::rules::settings::changes::{ENCODER_SECRET, EXIT_WITH_OTHER_SECRET};
use crate::rules::settings::controllers::broker_settings;
use crate::rules::settings::reported::{broker_configs, configs};

pub(crate) const OLD_PROTOCOL: Notice = Notice {
    id: "old-protocol",
    bearing: Bearing::Effect,
    find: |view, _| match protocol_in_use(view).filter(|_| keeps_old_protocol(view)) {
        Some(version) => warn(format!(
            "the brokers still use the protocol of {version}, and KRaft keeps it until you have finalized the \
             migration. To raise it first, ask kraft-check gate upgrade 3.9"
        )),
        None => Vec::new(),
    },
    meaning: "The controllers begin with the inter.broker.protocol.version of the brokers as their metadata.version. \
        Below 3.7, they don't register, so Kafka's tools can't query them, and kraft-check sees fewer of their settings.",
    manual_steps: &[BROKER_CONFIGURATION],
    advice: "Raise the protocol before you format the controllers, unless you must be able to go back to the old release.",
    documentation: documentation::UPGRADE,
};

pub(crate) const CONTROLLERS_NOT_CHECKED: Notice = Notice {
    id: "controllers-not-checked",
    bearing: Bearing::Requirement("file-fits-cluster"),
    find: |view, _| {
        let mut controllers = Controllers.resolve(view);
        controllers.retain(|controller| view.node(*controller).is_ok_and(|node| node.configs.result.is_err()));
        if controllers.is_empty() {
            return Vec::new();
        }
        let settings: Vec<String> = broker_settings(view)
            .iter()
            .map(|it| {
                it.known_value().map_or(it.setting.name.to_owned(), |value| {
                    format!("{}={value}", it.setting.name)
                })
            })
            .collect();
        let to_compare = if settings.is_empty() {
            "those of the brokers".to_owned()
        } else {
            join(&settings)
        };
        warn(format!(
            "can't check the configuration of {}. Compare their files with {to_compare}, because \
             the controllers' settings apply once the metadata has been migrated",
            list(&controllers)
        ))
    },
    meaning: "kraft-check can't compare the controllers' configuration with that of the brokers. \
        Controllers before Kafka 3.7 don't report it.",
    manual_steps: &[],
    advice: "Compare zookeeper.connect, inter.broker.listener.name and authorizer.class.name in the properties files.",
    documentation: documentation::MIGRATION,
};

pub(crate) const SECRET_NOT_COMPARED: Notice = Notice {
    id: "secret-not-compared",
    bearing: Bearing::Requirement("file-fits-cluster"),
    find: |view, occasion| {
        let has_secret =
            broker_configs(view).is_ok_and(|configs| configs.source(ENCODER_SECRET) == Some(STATIC_BROKER_CONFIG));
        if !has_secret || !occasion.nodes.is_empty() {
            return Vec::new();
        }
        warn(format!(
            "compare {ENCODER_SECRET} of the controllers with server.properties, because Kafka \
             hides it. With another value, {EXIT_WITH_OTHER_SECRET}"
        ))
    },
    meaning: "The brokers' passwords in ZooKeeper are encrypted with password.encoder.secret. A \
        controller that can't decode them exits when the metadata migration starts.",
    manual_steps: &[BROKER_CONFIGURATION],
    advice: "Compare password.encoder.secret in the properties files of the controllers and brokers.",
    documentation: documentation::MIGRATION,
};

pub(crate) const PROTOCOL_NOT_COMPARED: Notice = Notice {
    id: "protocol-not-compared",
    bearing: Bearing::Requirement("file-fits-cluster"),
    find: |view, _| {
        if !has_confluent_level(view).is_proven() {
            return Vec::new();
        }
        warn(
            "can't compare inter.broker.protocol.version with the controllers, because Confluent \
             Server has its own levels",
        )
    },
    meaning: "Confluent Server finalizes confluent.metadata.version instead of metadata.version. \
        The controllers don't register a broker whose protocol version belongs to another release.",
    manual_steps: &[BROKER_CONFIGURATION],
    advice: "Make sure that the controllers were formatted with the release in \
        inter.broker.protocol.version of the brokers.",
    documentation: documentation::MIGRATION,
};

/// A generated id closes no gate, because the restart in migration mode sets the id.
pub(crate) const BROKER_ID_GENERATED: Notice = Notice {
    id: "broker-id-generated",
    bearing: Bearing::Requirement("file-is-valid"),
    find: |view, _| {
        let mut brokers = KnownBrokers.resolve(view);
        brokers.retain(|broker| configs(view, *broker).is_ok_and(|(it, _)| it.has_generated_id()));
        if brokers.is_empty() {
            return Vec::new();
        }
        warn(format!(
            "no broker.id is set on {}, which the migration doesn't support",
            list(&brokers)
        ))
    },
    meaning: "A broker has no broker.id in its properties file. Kafka refuses to start such a \
        broker in migration mode.",
    manual_steps: &[CLUSTER_ID_ON_DISK],
    advice: "Set broker.id to the current id, and broker.id.generation.enable=false. kraft-check \
        adds both to the configuration of the restart in migration mode.",
    documentation: documentation::MIGRATION,
};

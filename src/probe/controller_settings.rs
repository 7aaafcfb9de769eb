//! Settings that the controllers take over from the brokers.
//!
//! In ZooKeeper mode, the brokers' files decide. Once the metadata has been migrated, the controllers' files decide.

use crate::kafka::model::{Configs, DEFAULT_CONFIG, DYNAMIC_BROKER_CONFIG, STATIC_BROKER_CONFIG};

/// A setting that has the default of Kafka if only the brokers have it in their files.
#[derive(Debug)]
pub struct ControllerSetting {
    pub name: &'static str,
    /// What happens if the controllers lack the setting, as the end of a sentence.
    pub effect: &'static str,
    /// Whether clients or data are affected at once.
    pub is_critical: bool,
    /// A name that Kafka still accepts.
    pub former_name: Option<&'static str>,
    /// The setting that has the same effect with ZooKeeper, and its default.
    pub with_zookeeper: Option<(&'static str, u64)>,
    /// Kafka's source file or JIRA issue.
    pub source: &'static str,
}

const fn setting(name: &'static str, effect: &'static str, source: &'static str) -> ControllerSetting {
    ControllerSetting {
        name,
        effect,
        is_critical: false,
        former_name: None,
        with_zookeeper: None,
        source,
    }
}

impl ControllerSetting {
    const fn critical(self) -> Self {
        Self {
            is_critical: true,
            ..self
        }
    }

    /// Whether the node has the setting in its file, or `kafka-configs.sh` has set it for this node. `None` if unknown.
    pub fn is_set(&self, configs: &Configs) -> Option<bool> {
        self.source(configs)
            .map(|source| matches!(source, DYNAMIC_BROKER_CONFIG | STATIC_BROKER_CONFIG))
    }

    /// Whether neither the node nor the cluster has a value. `None` if unknown.
    pub fn is_default(&self, configs: &Configs) -> Option<bool> {
        self.source(configs).map(|source| source == DEFAULT_CONFIG)
    }

    /// `None` if the node doesn't report the value.
    pub fn value<'a>(&self, configs: &'a Configs) -> Option<&'a str> {
        configs.value(self.name)
    }

    /// The value that has this effect on a ZooKeeper broker, if somebody has raised it above its default.
    pub(crate) fn raised_value<'a>(&self, configs: &'a Configs) -> Option<(u64, &'a str)> {
        let (name, default) = self.with_zookeeper?;
        let value = configs.value(name)?;
        Some((value.parse().ok().filter(|number| *number > default)?, value))
    }

    fn source(&self, configs: &Configs) -> Option<i8> {
        let source = configs.source(self.name)?;
        let former_source = self.former_name.and_then(|name| configs.source(name));
        Some(if source == DEFAULT_CONFIG {
            former_source.unwrap_or(source)
        } else {
            source
        })
    }
}

pub const REPLICATION_FACTOR: &str = "default.replication.factor";
const CONTROLLER_SERVER: &str = "ControllerServer.scala";

/// The settings exist in Kafka 3.4 and newer, unless the source names a release. The most important ones come first.
pub static CONTROLLER_SETTINGS: [ControllerSetting; 21] = [
    setting(
        REPLICATION_FACTOR,
        "new topics have a single replica",
        "KAFKA-18886; ControllerServer.scala",
    )
    .critical(),
    setting(
        "delete.topic.enable",
        "every topic can be deleted",
        "ControllerApis.scala: deleteTopics",
    )
    .critical(),
    setting(
        "create.topic.policy.class.name",
        "no policy checks new topics",
        CONTROLLER_SERVER,
    )
    .critical(),
    setting(
        "alter.config.policy.class.name",
        "no policy checks changes of configurations",
        CONTROLLER_SERVER,
    )
    .critical(),
    setting(
        "allow.everyone.if.no.acl.found",
        "users without an ACL lose their rights",
        "StandardAuthorizer.java: configure",
    )
    .critical(),
    setting(
        "super.users",
        "super users lose their rights",
        "StandardAuthorizer.java: configure",
    )
    .critical(),
    setting(
        "remote.log.storage.system.enable",
        "topics with tiered storage can't be created or changed",
        "ControllerConfigurationValidator.scala",
    )
    .critical(),
    setting(
        "num.partitions",
        "new topics have a single partition",
        "KAFKA-19655; ControllerServer.scala",
    ),
    setting(
        "min.insync.replicas",
        "topics can lose their minimum of in-sync replicas",
        "KafkaConfigSchema.java",
    ),
    ControllerSetting {
        former_name: Some("delegation.token.master.key"),
        ..setting(
            "delegation.token.secret.key",
            "delegation tokens can't be created",
            CONTROLLER_SERVER,
        )
    },
    setting(
        "delegation.token.max.lifetime.ms",
        "new delegation tokens have another lifetime",
        CONTROLLER_SERVER,
    ),
    setting(
        "delegation.token.expiry.time.ms",
        "new delegation tokens have another lifetime",
        CONTROLLER_SERVER,
    ),
    setting(
        "delegation.token.expiry.check.interval.ms",
        "expired delegation tokens are removed at other times",
        CONTROLLER_SERVER,
    ),
    setting(
        "unclean.leader.election.enable",
        "partitions can stay offline",
        "3.9 and newer: KafkaConfigSchema.java",
    ),
    setting(
        "auto.leader.rebalance.enable",
        "the controllers balance leaders",
        CONTROLLER_SERVER,
    ),
    setting(
        "leader.imbalance.check.interval.seconds",
        "leaders are balanced at other times",
        CONTROLLER_SERVER,
    ),
    ControllerSetting {
        with_zookeeper: Some(("zookeeper.session.timeout.ms", 18_000)),
        ..setting(
            "broker.session.timeout.ms",
            "failed brokers are detected at other times",
            CONTROLLER_SERVER,
        )
    },
    setting(
        "principal.builder.class",
        "the controllers can't read the users' names",
        "ControllerApis.scala",
    ),
    setting(
        "client.quota.callback.class",
        "the controllers apply other quotas",
        "QuotaFactory.scala",
    ),
    setting(
        "controller.quota.window.num",
        "the controllers apply other quotas",
        "QuotaFactory.scala",
    ),
    setting(
        "controller.quota.window.size.seconds",
        "the controllers apply other quotas",
        "QuotaFactory.scala",
    ),
];

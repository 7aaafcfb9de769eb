//! The controllers find the brokers and ZooKeeper.

use crate::facts::control::is_controlled_by;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::zookeeper::{CONTROLLERS_USE_ZOOKEEPER, MIGRATION_ZNODE_LEFT, znodes};
use crate::kafka::server_properties::settings::{INTER_BROKER_LISTENER, INTER_BROKER_SECURITY, PROTOCOL_MAP};
use crate::probe::listeners::{inter_broker_listener, protocol};
use crate::rules::documentation;
use crate::rules::manual_steps::{CONTROLLER_CONFIGURATION, MIGRATION_ZNODE, ZOOKEEPER_LOG};
use crate::rules::migration::open_listeners::is_open_on_all_brokers;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::settings::changes::{protocol_map, with_entry};
use crate::rules::settings::reported::{CONFIGURATION_REPORTED, broker_configs, configs};
use crate::rules::zookeeper::commands::{zookeeper_login, zookeeper_shell};

pub(crate) const CONNECT_TO_ZOOKEEPER: &str = "Give {controllers} every zookeeper.* property of \
    the brokers, and their login (-Djava.security.auth.login.config). Then {restart}.";

pub(crate) const CONTROLLER_KNOWS_LISTENER: Check = check(Definition {
    id: "controller-knows-listener",
    scope: Controllers,
    span: Span::Between(Period::Preparation, Period::DualWrite),
    assertion: INTER_BROKER_LISTENER_MATCHES.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have an inter.broker.listener.name that fits the brokers",
    passed: "{node} has an inter.broker.listener.name that fits the brokers",
    failed: "{node} has another inter.broker.listener.name{examples}",
    unknown: "can't read inter.broker.listener.name of {node}",
    because: "The controllers connect to the brokers through this listener.",
    source: "ClusterControlManager.java; observed on 3.9.1: the migration never begins",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    remedy: Remedy::new(
        "correct-listener",
        "Copy inter.broker.listener.name and its entry in listener.security.protocol.map from a \
         broker to {nodes}. Then {restart}. Otherwise, the controllers get no rights at the brokers, or reject a \
         broker that lacks their listener: Broker does not have the current inter.broker.listener.",
    )
    .config(name_listener_of_brokers)
    .stops(Pace::LeaderLast),
})
.start_excuses(Excuse::Doubt)
.when(&CONFIGURATION_REPORTED);

pub const INTER_BROKER_LISTENER_MATCHES: Signal<bool> =
    signal("inter.broker.listener.name of the brokers", |view, subject| {
        let (configs, evidence) = configs(view, subject)?;
        let of_brokers = inter_broker_listener(broker_configs(view)?);
        let own = inter_broker_listener(configs);
        let fits = own.eq_ignore_ascii_case(of_brokers) || is_open_on_all_brokers(view, own, &protocol(configs, own));
        let example = format!("{own}, but {of_brokers} on the brokers");
        Ok(Measurement::new(fits, evidence).with_examples([example]))
    });

pub(crate) const CONTROLLER_USES_OTHER_LISTENER: Notice = Notice {
    id: "controller-uses-other-listener",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let Some(of_brokers) = broker_configs(view).ok().map(inter_broker_listener) else {
            return Vec::new();
        };
        let describe = |controller: Subject| {
            let own = listener_at_brokers(view, controller).filter(|own| !own.eq_ignore_ascii_case(of_brokers))?;
            let clause =
                format!("{controller} commands the brokers through {own}, but they use {of_brokers} between them");
            Some(WarningText::new(Some(controller), clause))
        };
        let controllers = match view.proposal.file_of {
            Some(node @ Subject::Controller(_)) => vec![node],
            _ => Controllers.resolve(view),
        };
        Vec::from_iter(
            controllers
                .into_iter()
                .find_map(describe)
                .filter(|_| occasion.problems.is_empty()),
        )
    },
    meaning: "Every broker has this listener, and none has an authorizer, so the migration works. The commands of the \
        controllers only get the security of this listener.",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    advice: "Unless you want that, copy inter.broker.listener.name and its login from a broker to the controllers.",
    documentation: documentation::MIGRATION,
};

/// The next file comes before the settings of the running controller.
fn listener_at_brokers(view: &ClusterView<'_>, controller: Subject) -> Option<String> {
    match NextFile::of(view, controller) {
        Some(file) => Some(file.settings.inter_broker_listener()),
        None => Some(inter_broker_listener(configs(view, controller).ok()?.0).to_owned()),
    }
}

fn name_listener_of_brokers(view: &ClusterView<'_>, controller: Subject) -> ConfigChange {
    let Ok(broker) = broker_configs(view) else {
        return ConfigChange::default();
    };
    let name = inter_broker_listener(broker);
    let map =
        protocol_map(view, controller).map(|map| with_entry(map, name, &format!("{name}:{}", protocol(broker, name))));
    ConfigChange {
        set: [(INTER_BROKER_LISTENER, Some(name.to_owned())), (PROTOCOL_MAP, map)]
            .into_iter()
            .collect(),
        // Kafka refuses a file with both properties.
        remove: vec![INTER_BROKER_SECURITY],
        ..ConfigChange::default()
    }
}

pub(crate) const CONTROLLERS_REACH_ZOOKEEPER: Check = check(Definition {
    id: "controllers-use-zookeeper",
    scope: Quorum,
    span: Span::Between(Period::Preparation, Period::Preparation),
    assertion: CONTROLLERS_USE_ZOOKEEPER.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "can write to ZooKeeper",
    passed: "the controllers can write to ZooKeeper",
    failed: "the controllers can't write to ZooKeeper",
    unknown: "can't tell whether the controllers can write to ZooKeeper",
    because: "Controllers that can't write to ZooKeeper never migrate the metadata.",
    source: "KRaftMigrationDriver.java: RecoverMigrationStateFromZKEvent; observed on 3.9.2: NoAuth",
    manual_steps: &[MIGRATION_ZNODE, ZOOKEEPER_LOG],
    remedy: Remedy::new("connect-controllers", CONNECT_TO_ZOOKEEPER)
        .stops(Pace::LeaderLast)
        .on(Targets::Controllers),
})
.optional()
.when(&AWAITS_MIGRATION);

pub(crate) static AWAITS_MIGRATION: Condition = applies("before the metadata has been migrated", |view, subject| {
    MIGRATION_STATE
        .at_most(ZkMigrationState::PreMigration)
        .holds(view, subject)
});

pub(crate) const NO_MIGRATION_ZNODE: Check = check(Definition {
    id: "no-migration-znode",
    scope: Quorum,
    span: Span::Between(Period::Preparation, Period::Preparation),
    assertion: MIGRATION_ZNODE_LEFT.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "finds no progress of an earlier attempt in ZooKeeper",
    passed: "ZooKeeper has no /migration of an earlier attempt",
    failed: "/migration in ZooKeeper would stop the metadata migration{examples}",
    unknown: "can't tell whether /migration is left over from an earlier attempt",
    because: "New controllers would assume that the metadata has been migrated, and would never migrate it.",
    source: "KAFKA-17146, KAFKA-19480",
    manual_steps: &[MIGRATION_ZNODE],
    remedy: Remedy::new("delete-migration-znode", "Delete /migration with {command}.")
        .commands(|view, _| vec![zookeeper_shell(view, &["delete", "/migration"])])
        .cautions(|view, _| zookeeper_login(view).into_iter().chain(forget_znode(view)).collect()),
})
.optional()
.never("Don't delete /controller, because it belongs to a running broker.");

/// A controller reads the znode once, but retries while the znode is empty.
fn forget_znode(view: &ClusterView<'_>) -> Option<Caution> {
    znodes(view, "/migration").ok()?.0.written_offset()?;
    if !view.any_responds(NodeKind::Controller) {
        return None;
    }
    let restart = Caution::repair(
        "restart-controllers",
        "Then restart {nodes}, because a controller keeps the old offset.",
    );
    Some(restart.about(Controllers.resolve(view)))
}

/// The variant of `no-migration-znode` for the time when the controllers already run.
pub(crate) const MIGRATION_ZNODE_USABLE: Check = NO_MIGRATION_ZNODE.when(&BEFORE_TAKEOVER);

/// The controllers take `/controller` before they write an offset, so a running metadata migration never counts.
static BEFORE_TAKEOVER: Condition = applies(
    "while the controllers wait, and a broker is the controller",
    |view, subject| {
        let is_waiting = MIGRATION_STATE.is(ZkMigrationState::PreMigration).holds(view, subject);
        all([
            measured(is_controlled_by(view, Control::Broker).is_proven(), None),
            is_waiting,
        ])
    },
);

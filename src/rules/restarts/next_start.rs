//! What the running settings already show about the next start of a node, without its file.

use crate::facts::mode::running_mode;
use crate::facts::proposal::Stop;
use crate::rules::manual_steps::BROKER_CONFIGURATION;
use crate::rules::prelude::*;
use crate::rules::quorum::dynamic::is_dynamic;
use crate::rules::server_file::flaw::Flaw;
use crate::rules::server_file::listener_names::{clash, unknown_name, without_file};
use crate::rules::server_file::plug_ins::AUTHORIZER_LEAVES_ZOOKEEPER;
use crate::rules::server_file::repairs::repair_of;
use crate::rules::server_file::{FindFlaws, NextFile};
use crate::rules::settings::changes::enter_migration_mode;
use crate::rules::settings::reported::reports_configuration;

/// Applies the rule to the running settings. If the next file is known, its checks replace the rule, because the file
/// can already have the repair.
fn name_flaws(view: &ClusterView<'_>, node: Subject, rule: FindFlaws) -> Known<(Vec<Flaw>, Evidence)> {
    let joins = view.proposal.upgrade_to.is_none() && running_mode(view, node) == Some(Mode::Zookeeper);
    let edits = if joins {
        enter_migration_mode(view, node).edits()
    } else {
        Vec::new()
    };
    let (flaws, evidence) = without_file(view, node, &edits, rule)?;
    Ok((
        if NextFile::of(view, node).is_some() {
            Vec::new()
        } else {
            flaws
        },
        evidence,
    ))
}

fn count(view: &ClusterView<'_>, node: Subject, rule: FindFlaws) -> SignalResult<u64> {
    name_flaws(view, node, rule).map(|(flaws, evidence)| Measurement::count(&flaws, evidence))
}

fn repair(view: &ClusterView<'_>, node: Subject, rule: FindFlaws) -> ConfigChange {
    name_flaws(view, node, rule).map_or_default(|(flaws, _)| repair_of(flaws))
}

const CLASHES: Signal<u64> = signal("number of listeners with the controllers' name", |view, node| {
    count(view, node, clash)
});

const UNKNOWN_NAMES: Signal<u64> = signal("number of names that the controllers lack", |view, node| {
    count(view, node, unknown_name)
});

const CORRECT_NAME: Remedy = Remedy::new(
    "correct-listener-name",
    "Correct the name of the controllers' listener, and restart each changed node after gate restart allows it.",
);

/// The steps of the migration have this check. One clash closes the first step for all brokers, while the repair is
/// still easy.
pub(crate) const LISTENER_NAMES_FIT: Check = check(Definition {
    id: "listener-names-fit",
    scope: Scope::ExpectedBrokers,
    span: Span::Between(Period::Preparation, Period::DualWrite),
    assertion: CLASHES.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have listener names that fit the controllers",
    passed: "the listener names of {node} fit the controllers",
    failed: "the listener names of {node} don't fit the controllers{examples}",
    unknown: "can't read the listeners of {node}",
    because: "A broker silently closes its own listener if the controllers' listener has the same \
        name, and exits in KRaft mode. With a dynamic quorum, it also exits if the controllers \
        lack the name in its file.",
    source: "KafkaConfig.scala: dataPlaneListeners; KafkaRaftClient.java; observed on 3.9.2 and 4.4.0",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: CORRECT_NAME.config(|view, node| repair(view, node, clash)),
})
.start_excuses(Excuse::Doubt)
.when(&LEAVES_ZOOKEEPER)
.acceptable(Risk::of_failure(
    Loss::Reversible,
    "Unless its next file corrects the name, the broker loses a listener or exits.",
));

/// Before a quorum becomes dynamic, each broker must name a listener that the controllers have.
pub(crate) const CONTROLLERS_HAVE_NAME: Check = Check {
    assertion: UNKNOWN_NAMES.at_most(0),
    remedy: CORRECT_NAME.config(|view, node| repair(view, node, unknown_name)),
    ..LISTENER_NAMES_FIT
};

/// A broker keeps running with a wrong name when the quorum becomes dynamic, and only exits at its next start.
pub(crate) const NAME_SURVIVES_RESTART: Check = Check {
    remedy: CORRECT_NAME
        .worded("Correct the file of {nodes} as in {config}. Then ask again with --server-properties FILE.")
        .config(|view, node| repair(view, node, unknown_name)),
    ..CONTROLLERS_HAVE_NAME.when(&IN_DYNAMIC_QUORUM)
};

static IN_DYNAMIC_QUORUM: Condition = applies("to KRaft brokers of a dynamic quorum", |view, node| {
    measured(
        is_dynamic(view).is_proven() && running_mode(view, node) == Some(Mode::KraftBroker),
        None,
    )
});

pub(crate) const AUTHORIZER_FITS: Check = check(Definition {
    id: "authorizer-fits",
    scope: Scope::Nodes,
    span: Span::Only(Moment::Start),
    assertion: AUTHORIZER_LEAVES_ZOOKEEPER.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have no authorizer that might need ZooKeeper",
    passed: "{node} keeps no authorizer that might need ZooKeeper",
    failed: "{node} keeps an authorizer that no node runs without ZooKeeper{examples}",
    unknown: "can't read authorizer.class.name of {node}",
    because: "An authorizer that reads its ACLs from ZooKeeper stops the node once zookeeper.connect is gone.",
    source: "KIP-801; observed on 3.9.2: NullPointerException in a subclass of AclAuthorizer",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: Remedy::new(
        "replace-authorizer",
        "Ask the vendor which class supports KRaft. Set that class in the file with which the node \
         leaves ZooKeeper, and pass this file to the gate with --server-properties.",
    ),
})
.start_excuses(Excuse::Doubt)
.when(&LEAVES_ZOOKEEPER)
.acceptable(Risk::of_failure(
    Loss::Irreversible,
    "If the class needs ZooKeeper, the node exits at its start.",
));

static LEAVES_ZOOKEEPER: Condition = applies("to nodes that use ZooKeeper, and restart in this step", |view, node| {
    let proposal = &view.proposal;
    let is_about_all = matches!(proposal.stop, Stop::Nobody) || proposal.mode == Some(Mode::Migration);
    let restarts = is_about_all || node.id().is_some_and(|id| proposal.stop.includes(id));
    let is_due = restarts && running_mode(view, node).is_some_and(Mode::uses_zookeeper);
    if is_due {
        reports_configuration(view, node)
    } else {
        measured(false, None)
    }
});

//! Commands can add and remove controllers (KIP-853).

use crate::checks::Subjects::{Controllers, Nodes, Quorum};
use crate::checks::conditions::applies;
use crate::checks::manual_steps::{CONTROLLER_CONFIGURATION, STATUS};
use crate::checks::shared::{CONTROLLER_VOTES, QUORUM_HAS_LEADER};
use crate::checks::step::Stage;
use crate::checks::{AppliesWhen, Assertion, Check, Remedy, Severity, check, documentation, notice, remark};
use crate::questions::membership::changes::{advertise_listed_address, make_dynamic, replace_static_list};
use crate::questions::membership::signals::{
    ADVERTISES_LISTED_ADDRESS, HAS_STATIC_LIST, QUORUM_IS_DYNAMIC, VOTERS, can_become_dynamic, is_dynamic,
};
use crate::signals::subject::{Subject, dedup_nodes};
use crate::signals::truth::not;
use crate::signals::{Signal, measured, signal};

pub static QUORUM_DYNAMIC: Stage = Stage {
    id: "quorum-dynamic",
    title: "Controllers can be replaced by commands",
    complete_when: "every voter has a directory id, every controller votes, and no node has controller.quorum.voters",
    checks: &[
        ADDRESS_ADVERTISED,
        check("quorum-is-dynamic", Quorum, Assertion::Truth(QUORUM_IS_DYNAMIC.is(true)))
            .predicate("is dynamic")
            .texts("the quorum is dynamic", "the quorum is static", "can't tell whether the quorum is dynamic")
            .because("Commands can add and remove the controllers of a dynamic quorum only.")
            .source("KIP-853: ReplicaDirectoryId in DescribeQuorum; observed on 3.9.1 and 4.1.2")
            .manual_steps(&[STATUS])
            .cured_by(UPGRADE_FIRST)
            .or_cheaper(can_become_dynamic, MAKE_DYNAMIC),
        QUORUM_HAS_LEADER,
        CONTROLLER_VOTES,
        check("no-static-list", Nodes, Assertion::Truth(HAS_STATIC_LIST.is(false)))
            .when(ONCE_DYNAMIC)
            .predicate("use controller.quorum.bootstrap.servers")
            .texts(
                "{node} uses controller.quorum.bootstrap.servers",
                "{node} still has controller.quorum.voters",
                "can't read controller.quorum.voters of {node}",
            )
            .because("A dynamic quorum ignores this list, so it gets out of date without a warning.")
            .source("KIP-853")
            .manual_steps(&[CONTROLLER_CONFIGURATION])
            .remedy(
                "replace-static-list",
                "Restart {nodes} with the configuration below. Restart one node at a time, controllers first.",
            )
            .config(replace_static_list)
            .one_at_a_time()
            .never(
                "Don't replace this list before the quorum is dynamic, because the controllers could no longer elect a \
                 leader.",
            ),
    ],
    notices: &[],
    step: None,
};

/// Also for the last step of an upgrade, which makes the quorum dynamic.
pub(crate) const ADDRESS_ADVERTISED: Check = check(
    "address-advertised",
    Controllers,
    Assertion::Truth(ADVERTISES_LISTED_ADDRESS.is(true)),
)
.optional()
.when(BECOMES_DYNAMIC)
.severity(Severity::Critical)
.blocks()
.predicate("advertise the address that the other nodes know")
.texts(
    "{node} advertises its address in controller.quorum.voters",
    "once the quorum is dynamic, {node} might not be found, because it advertises another address{examples}",
    "the address that {node} advertises is unknown",
)
.because(
    "In a dynamic quorum, nodes use the advertised address instead of controller.quorum.voters. If they can't reach \
     it, the controllers lose each other at their next restart.",
)
.source("KAFKA-20380; observed on 4.1.2: UnknownHostException")
.manual_steps(&[CONTROLLER_CONFIGURATION, STATUS])
.remedy(
    "advertise-address",
    "Set advertised.listeners of {nodes} as below. Restart one controller at a time, the leader last. If all nodes \
     can reach the advertised address, add --accept-known-defects instead.",
)
.config(advertise_listed_address)
.one_at_a_time();

const UPGRADE_FIRST: Remedy = Remedy::new(
    "upgrade-for-dynamic-quorum",
    "Only Kafka 4.1 and later can make this quorum dynamic. Upgrade all nodes first (kraft-check gate upgrade --to 4.4).",
);

const MAKE_DYNAMIC: Remedy =
    Remedy::new("make-dynamic", "Run the command below, which can't be undone.").commands(make_dynamic).irreversible();

const BECOMES_DYNAMIC: AppliesWhen = applies("while the quorum is static and can become dynamic", |view, _| {
    let is_accepted = view.declared.accepts_defects;
    measured(!is_accepted && !is_dynamic(view) && can_become_dynamic(view), None)
});

/// Before that, `controller-knows-voters` requires the list.
const ONCE_DYNAMIC: AppliesWhen =
    applies("once the quorum is dynamic", |view, _| QUORUM_IS_DYNAMIC.read(view, Subject::Quorum));

/// The upgrade of `metadata.version` makes a quorum dynamic, but doesn't change the files.
pub(crate) const STATIC_LIST_LEFT: Check = notice("static-list-left", |view, _| {
    let mut nodes = if is_dynamic(view) { Nodes.resolve(view) } else { Vec::new() };
    nodes.retain(|node| HAS_STATIC_LIST.read(view, *node).is_ok_and(|has_list| has_list.value));
    dedup_nodes(&mut nodes);
    let nodes = match nodes.as_slice() {
        [] => return Vec::new(),
        [node] => format!("{node} still has"),
        nodes => format!("{} nodes still have", nodes.len()),
    };
    remark(format!("the quorum is dynamic, but {nodes} {VOTERS} (kraft-check stage quorum-dynamic)"))
})
.because("The quorum is dynamic, so the nodes ignore controller.quorum.voters, which gets out of date.")
.manual_steps(&[CONTROLLER_CONFIGURATION])
.advice(
    "Replace it by controller.quorum.bootstrap.servers at the next restart of each node. kraft-check stage \
     quorum-dynamic prints the value.",
)
.documentation(documentation::KRAFT_TOOLS);

pub(crate) const EVEN_VOTERS: Check = notice("even-voters", |view, _| {
    let count = view.voters.len();
    if count == 0 || !count.is_multiple_of(2) || !is_dynamic(view) {
        return Vec::new();
    }
    // A quorum with two voters can't lose one.
    let change = if count == 2 { "Add a third one" } else { "Add or remove one" };
    remark(format!(
        "the quorum has {count} voters, but tolerates only as many failures as with {}. {change} (kraft-check gate \
         add-controller)",
        count - 1
    ))
})
.because("With an even number of voters, the quorum tolerates no more failures than with one voter less.")
.manual_steps(&[STATUS])
.advice("Add or remove a controller (kraft-check gate add-controller, kraft-check gate remove-controller).")
.documentation(documentation::KRAFT_TOOLS);

const HAS_KRAFT_VERSION: Signal<bool> = signal("kraft.version 1", |view, _| {
    measured(view.log()?.records.features.iter().any(|(name, level)| name == "kraft.version" && *level > 0), None)
});

pub(crate) const QUORUM_STILL_STATIC: Check =
    check("quorum-still-static", Quorum, Assertion::Truth(HAS_KRAFT_VERSION.is(false)))
        .when(applies("while the quorum is static", |view, _| not(QUORUM_IS_DYNAMIC.read(view, Subject::Quorum))))
        .warns("kraft.version is 1, but the quorum is still static, because Kafka 3.9 can't change it")
        .because("Kafka 3.9 accepts kraft.version 1, but only Kafka 4.1 and later make the quorum dynamic.")
        .manual_steps(&[STATUS])
        .advice("Upgrade all nodes to Kafka 4.1 or later. Then run kraft-check stage quorum-dynamic.")
        .documentation(documentation::KRAFT_TOOLS);

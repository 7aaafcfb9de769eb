//! The stage of a dynamic quorum, in which commands can add and remove controllers (KIP-853).

use crate::questions::membership::changes::{advertise_listed_address, make_dynamic, replace_static_list};
use crate::questions::membership::signals::ADVERTISES_LISTED_ADDRESS;
use crate::rules::manual_steps::{CONTROLLER_CONFIGURATION, STATUS};
use crate::rules::prelude::*;
use crate::rules::quorum::dynamic::{HAS_STATIC_LIST, QUORUM_IS_DYNAMIC, can_become_dynamic, is_dynamic};
use crate::rules::quorum::leader::QUORUM_HAS_LEADER;
use crate::rules::quorum::voters::CONTROLLER_VOTES;
use crate::rules::restarts::next_start::CONTROLLERS_HAVE_NAME;
use crate::rules::settings::reported::reports_configuration;

pub static QUORUM_DYNAMIC: Stage = Stage {
    id: "quorum-dynamic",
    title: "Controllers can be replaced by commands",
    complete_when: "every voter has a directory id, every controller votes, and no node has controller.quorum.voters",
    checks: &[
        check(Definition {
            id: "quorum-is-dynamic",
            scope: Quorum,
            span: Span::Only(Moment::Progress),
            assertion: QUORUM_IS_DYNAMIC.is(true),
            failure: Failure::StepDue,
            predicate: "is dynamic",
            passed: "the quorum is dynamic",
            failed: "the quorum is static",
            unknown: "can't tell whether the quorum is dynamic",
            because: "Commands can add and remove the controllers of a dynamic quorum only.",
            source: "KIP-853: ReplicaDirectoryId in DescribeQuorum; observed on 3.9.1 and 4.1.2",
            manual_steps: &[STATUS],
            remedy: UPGRADE_FIRST,
        })
        .unless(can_become_dynamic, MAKE_DYNAMIC),
        QUORUM_HAS_LEADER,
        CONTROLLER_VOTES,
        ADDRESS_ADVERTISED,
        NAME_KNOWN,
        check(Definition {
            id: "no-static-list",
            scope: Nodes,
            span: Span::Only(Moment::Progress),
            assertion: HAS_STATIC_LIST.is(false),
            failure: Failure::StepDue,
            predicate: "use controller.quorum.bootstrap.servers",
            passed: "{node} uses controller.quorum.bootstrap.servers",
            failed: "{node} still has controller.quorum.voters",
            unknown: "can't read controller.quorum.voters of {node}",
            because: "A dynamic quorum ignores this list, so it gets out of date without a warning.",
            source: "KIP-853",
            manual_steps: &[CONTROLLER_CONFIGURATION],
            remedy: Remedy::new("replace-static-list", "Restart {nodes} with {config}.{pace}")
                .config(replace_static_list)
                .stops(Pace::ControllersFirst),
        })
        .when(&ONCE_DYNAMIC)
        .never(
            "Don't replace this list before the quorum is dynamic, because the controllers could \
             no longer elect a leader.",
        ),
    ],
    milestone: None,
};

/// The last step of an upgrade also has this check, because that step makes the quorum dynamic.
pub(crate) const ADDRESS_ADVERTISED: Check = check(Definition {
    id: "address-advertised",
    scope: Controllers,
    span: Span::Only(Moment::Upgrade),
    assertion: ADVERTISES_LISTED_ADDRESS.is(true),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "advertise the address that the other nodes know",
    passed: "{node} advertises its address in controller.quorum.voters",
    failed: "once the quorum is dynamic, {node} might not be found, because it advertises another address{examples}",
    unknown: "can't tell which address {node} advertises",
    because: "In a dynamic quorum, nodes use the advertised address instead of \
        controller.quorum.voters. If they can't reach it, the controllers lose each other at their \
        next restart.",
    source: "KAFKA-20380; observed on 4.1.2: UnknownHostException",
    manual_steps: &[CONTROLLER_CONFIGURATION, STATUS],
    remedy: Remedy::new(
        "advertise-address",
        "Set advertised.listeners of {nodes} as in {config}. Then {restart}. If all nodes can \
         reach the advertised address, add --accept address-advertised instead.",
    )
    .config(advertise_listed_address)
    .stops(Pace::LeaderLast),
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&BECOMES_DYNAMIC)
.acceptable(Risk::in_remedy(Loss::Reversible, Covers::Both));

const UPGRADE_FIRST: Remedy = Remedy::new(
    "upgrade-for-dynamic-quorum",
    "Only Kafka 4.1 and later can make this quorum dynamic. Upgrade all nodes first ({question}).",
)
.refers_to(|_| Question::upgrade_to("4.4"));

const MAKE_DYNAMIC: Remedy = Remedy::new("make-dynamic", "Run {command}, which can't be undone.")
    .commands(make_dynamic)
    .irreversible();

static BECOMES_DYNAMIC: Condition = applies("while the quorum is static and can become dynamic", |view, _| {
    measured(!is_dynamic(view).is_proven() && can_become_dynamic(view), None)
});

/// Until the quorum can become dynamic, `controller-knows-voters` requires the static list of voters.
pub(crate) const NAME_KNOWN: Check = CONTROLLERS_HAVE_NAME.when(&BROKER_NEEDS_NAME);

static BROKER_NEEDS_NAME: Condition = applies(
    "to brokers that respond, while the quorum can become dynamic",
    |view, node| all([(BECOMES_DYNAMIC.holds)(view, node), reports_configuration(view, node)]),
);

static ONCE_DYNAMIC: Condition = applies("once the quorum is dynamic", |view, _| {
    QUORUM_IS_DYNAMIC.read(view, Subject::Quorum)
});

//! A broker in migration mode finds the controllers, and speaks their protocol.

use crate::facts::mode::running_mode;
use crate::facts::values::Millis;
use crate::kafka::server_properties::settings::{CONTROLLER_LISTENERS, PROTOCOL_MAP};
use crate::probe::listeners::protocol;
use crate::rules::manual_steps::{BROKER_CONFIGURATION, CONTROLLER_CONFIGURATION, STATUS};
use crate::rules::prelude::*;
use crate::rules::settings::changes::{controller_listener, protocol_map, with_entry};
use crate::rules::settings::reported::{VOTERS, configs};

pub(crate) const BROKER_HAS_VOTERS: Check = check(Definition {
    id: "broker-has-voters",
    scope: Scope::ExpectedBrokers,
    span: Span::Between(Period::Preparation, Period::DualWrite),
    assertion: HAS_VOTERS.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have the voters of the quorum",
    passed: "controller.quorum.voters of {node} fits the quorum",
    failed: "controller.quorum.voters of {node} doesn't fit the quorum{examples}",
    unknown: "can't read controller.quorum.voters of {node}",
    because: "A broker only finds a leader that is in its list, with the right id and address.",
    source: "KafkaRaftClient.java; observed on 3.9.2",
    manual_steps: &[BROKER_CONFIGURATION, STATUS],
    remedy: Remedy::new("correct-voters", "Restart {nodes} with {config}{in_turn}.")
        .config(|view, _| {
            let voters = leader_configs(view)
                .ok()
                .and_then(|it| it.value(VOTERS))
                .map(ToOwned::to_owned);
            ConfigChange {
                set: [(VOTERS, voters)].into_iter().collect(),
                ..ConfigChange::default()
            }
        })
        .stops(Pace::InTurn),
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&JOINS_STATIC_QUORUM);

static JOINS_STATIC_QUORUM: Condition = applies(
    "to brokers in migration mode, if the quorum is static",
    |view, subject| {
        let is_static = view.live_leader().is_ok_and(|leader| !leader.quorum_info.is_dynamic());
        measured(is_static && running_mode(view, subject) == Some(Mode::Migration), None)
    },
);

/// Another address can lead to the same controller, so it only counts if the broker doesn't reach the leader.
const HAS_VOTERS: Signal<bool> = signal(
    "controller.quorum.voters like that of the controllers",
    |view, subject| {
        let (own, evidence) = configs(view, subject)?;
        let leader = view.live_leader()?;
        let Some(value) = own.value(VOTERS) else {
            return measured(true, evidence);
        };
        let address = |configs: &Configs| configs.voters().find(|(id, _)| *id == leader.id());
        let has_ids = view.voters.iter().all(|voter| own.voters().any(|(id, _)| id == *voter));
        let fits = has_ids && (is_fetching(view, subject)? || address(own) == address(leader_configs(view)?));
        Ok(Measurement::new(fits, evidence).with_examples([value.to_owned()]))
    },
);

pub(crate) const BROKER_HAS_CONTROLLER_PROTOCOL: Check = check(Definition {
    id: "broker-has-controller-protocol",
    scope: Scope::ExpectedBrokers,
    span: Span::Between(Period::Preparation, Period::DualWrite),
    assertion: HAS_PROTOCOL.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have the security protocol of the controllers",
    passed: "{node} has the security protocol of the controllers",
    failed: "listener.security.protocol.map of {node} doesn't fit the controllers{examples}",
    unknown: "can't compare the security protocol of {node} with the controllers",
    because: "With another protocol, a broker serves its clients but never reaches a controller.",
    source: "RaftManager.scala: buildNetworkClient; observed on 3.9.2",
    manual_steps: &[BROKER_CONFIGURATION, CONTROLLER_CONFIGURATION],
    remedy: Remedy::new(
        "correct-controller-protocol",
        "Correct the protocol of {nodes} as in {config}, and {restart}.",
    )
    .config(|view, broker| ConfigChange {
        set: [(PROTOCOL_MAP, corrected_map(view, broker))].into_iter().collect(),
        ..ConfigChange::default()
    })
    .stops(Pace::InTurn),
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&LACKS_CONNECTION);

/// A second listener or a proxy can accept another protocol. So a difference only counts if the broker doesn't fetch.
static LACKS_CONNECTION: Condition = applies(
    "to brokers in migration mode that don't fetch from the active controller",
    |view, subject| {
        let is_silent = is_fetching(view, subject).is_ok_and(|is_fetching| !is_fetching);
        measured(is_silent && running_mode(view, subject) == Some(Mode::Migration), None)
    },
);

const HAS_PROTOCOL: Signal<bool> = signal("security protocol like that of the controllers", |view, subject| {
    let (own, evidence) = configs(view, subject)?;
    let leader = leader_configs(view)?;
    let Some(((name, used), (_, expected))) = controller_listener(own).zip(controller_listener(leader)) else {
        return unknown(
            ErrorKind::NotShown,
            "the listener of the controllers isn't reported",
            evidence,
        );
    };
    let mut others = leader
        .value(CONTROLLER_LISTENERS)
        .unwrap_or_default()
        .split(',')
        .skip(1);
    let fits = used.trim().eq_ignore_ascii_case(expected.trim())
        || others.any(|other| protocol(leader, other.trim()).eq_ignore_ascii_case(used.trim()));
    let difference = (!fits).then(|| format!("{name} is {used} instead of {expected}"));
    Ok(Measurement::new(fits, evidence).with_examples(difference))
});

fn corrected_map(view: &ClusterView<'_>, broker: Subject) -> Option<String> {
    let (name, _) = controller_listener(configs(view, broker).ok()?.0)?;
    let (_, expected) = controller_listener(leader_configs(view).ok()?)?;
    Some(with_entry(
        protocol_map(view, broker)?,
        name,
        &format!("{name}:{expected}"),
    ))
}

/// An older fetch can be from the previous process, which had another file.
fn is_fetching(view: &ClusterView<'_>, broker: Subject) -> Known<bool> {
    /// The default of `controller.quorum.fetch.timeout.ms`.
    const FETCH_TIMEOUT: Millis = Millis(2_000);
    Ok(view.live_leader()?.observed_within(broker_id(broker)?, FETCH_TIMEOUT))
}

fn leader_configs<'a>(view: &ClusterView<'a>) -> Known<&'a Configs> {
    Ok(configs(view, Subject::Controller(view.live_leader()?.id()))?.0)
}

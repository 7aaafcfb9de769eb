//! A broker is only back when its coordinators have read the groups and transactions of the partitions that it leads.

use crate::facts::standing::is_useless;
use crate::rules::conditions::BROKER_ANSWERS;
use crate::rules::prelude::*;
use crate::rules::restarts::stopping;

pub(crate) const COORDINATORS_LOADED: Check = check(Definition {
    id: "coordinators-loaded",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: IS_LOADING.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "load no groups or transactions",
    passed: "{node} isn't loading groups or transactions",
    failed: "{node} is still loading, and refuses some clients{examples}",
    unknown: "can't tell whether {node} is loading groups or transactions",
    because: "The next restart can move these partitions again, before their clients are back.",
    source: "ListGroups and ListTransactions: COORDINATOR_LOAD_IN_PROGRESS; observed on 3.9.2 and 4.4.0",
    manual_steps: &[LOADED_PARTITIONS],
    remedy: Remedy::new(
        "wait-for-coordinators",
        "Wait, and don't restart a broker, which begins the load again. If it takes minutes, search \
         server.log of {nodes} for a failed load, which only a restart ends, and log-cleaner.log for errors.",
    )
    .kind(RemedyKind::Wait),
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&BROKER_ANSWERS)
.acceptable(Risk::of_both(
    Loss::Reversible,
    "These consumers and transactions then stay interrupted for longer.",
));

const LOADED_PARTITIONS: &ManualStep = &ManualStep {
    command: "grep -i 'loading.* from __' $LOG | tail",
    shows: "The partitions that the broker has loaded, and how long each took.",
};

const IS_LOADING: Signal<bool> = signal("load of the coordinators", |view, subject| {
    let node = view.node(subject)?;
    let coordinators = node.coordinators.clone().unwrap_or_default();
    let groups = read_response(node, &coordinators.loads_groups, "ListGroups", "ErrorCode");
    let transactions = read_response(node, &coordinators.loads_transactions, "ListTransactions", "ErrorCode");
    match (groups, transactions) {
        (Ok((true, evidence)), _) => Ok(Measurement::new(true, evidence).with_examples(["consumer groups".to_owned()])),
        (_, Ok((true, evidence))) => Ok(Measurement::new(true, evidence).with_examples(["transactions".to_owned()])),
        (_, Err(failure)) if failure.error.kind.is_lost() => Err(failure),
        (groups, _) => measured(false, groups?.1),
    }
});

/// Whether a broker has reported that it refuses some consumer groups or transactions.
pub(crate) fn is_any_loading(view: &ClusterView<'_>) -> bool {
    view.brokers().any(is_loading)
}

fn is_loading(node: &Node) -> bool {
    let coordinators = node.coordinators.as_deref();
    coordinators.is_some_and(|it| it.loads_groups.result == Ok(true) || it.loads_transactions.result == Ok(true))
}

/// The brokers that a stop waits for. A broker that serves no clients can restart at once, and one that doesn't answer
/// these requests holds back no restart, which can be its repair.
pub(crate) fn awaited_by_stop(view: &ClusterView<'_>, node: Subject) -> Vec<Subject> {
    let serves_clients = |id: &_| view.broker(*id).is_ok() && !is_useless(view, *id).is_proven();
    if !stopping(view, node).iter().any(serves_clients) {
        return Vec::new();
    }
    let brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    brokers.filter(|it| view.node(*it).is_ok_and(is_loading)).collect()
}

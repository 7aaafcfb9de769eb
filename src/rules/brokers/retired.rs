//! The registration of a retired broker. Kafka migrates, rolls back and finalizes with it, but upgrades no feature.

use crate::facts::mode::any_in_mode;
use crate::rules::documentation;
use crate::rules::manual_steps::BROKERS;
use crate::rules::prelude::*;
use crate::rules::restarts::outages::FINISH_REMOVAL;

pub(crate) const BROKER_RETIRED: Notice = Notice {
    id: "broker-retired",
    bearing: Bearing::Effect,
    find: |view, _| {
        let others = view
            .retired_brokers
            .iter()
            .filter(|id| !view.proposal.stop.removes(**id));
        others
            .map(|id| WarningText::new(Some(Subject::Broker(*id)), describe(view, *id)))
            .collect()
    },
    meaning: "This broker is stopped, has no replicas, and isn't in --expect-brokers, so the migration and the \
        rollback ignore it. While it is registered, Kafka can assign new replicas to it, and can refuse to upgrade \
        metadata.version.",
    manual_steps: &[BROKERS],
    advice: "Once another broker runs KRaft, unregister the broker with the command of kraft-check gate \
        remove-broker ID. After a rollback, that isn't needed. Remove its address from -b.",
    documentation: documentation::BROKER_REMOVAL,
};

fn describe(view: &ClusterView<'_>, id: NodeId) -> String {
    if !is_registered(view, id) {
        return format!("broker {id} is retired, so remove its address from -b");
    }
    let when = if any_in_mode(view, BrokerMode::Kraft).is_proven() {
        "now"
    } else {
        "once another broker runs KRaft"
    };
    format!("broker {id} is retired, but still registered. Unregister it {when} (kraft-check gate remove-broker {id})")
}

fn is_registered(view: &ClusterView<'_>, id: NodeId) -> bool {
    view.log_shows(|log| log.broker(id).is_some()).is_proven()
}

pub(crate) const NO_RETIRED_BROKER: Check = check(Definition {
    id: "no-retired-broker",
    scope: Scope::Cluster,
    span: Span::Only(Moment::Upgrade),
    assertion: RETIRED_REGISTRATIONS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no registration of a retired broker",
    passed: "no retired broker is known to be registered",
    failed: "a retired broker is still registered{examples}",
    unknown: "can't tell whether a retired broker is registered",
    because: "Kafka refuses a metadata.version that a registered broker doesn't support, even if that broker is gone.",
    source: "FeatureControlManager.java: reasonNotSupported; observed on 3.9.2",
    manual_steps: &[BROKERS],
    remedy: FINISH_REMOVAL.on(Targets::Brokers(still_registered)),
});

const RETIRED_REGISTRATIONS: Signal<u64> = signal("number of retired brokers that are registered", |view, _| {
    let brokers: Vec<Subject> = still_registered(view).into_iter().map(Subject::Broker).collect();
    Ok(Measurement::count(&brokers, None))
});

fn still_registered(view: &ClusterView<'_>) -> Vec<NodeId> {
    let retired = view.retired_brokers.iter().copied();
    retired.filter(|id| is_registered(view, *id)).collect()
}

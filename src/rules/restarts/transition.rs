//! A node that is starting or stopping needs time, and no start or restart.

use crate::facts::transition;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;

pub(crate) const PROCESS_SETTLED: Check = check(Definition {
    id: "process-settled",
    scope: Scope::Nodes,
    span: Span::Only(Moment::Stop),
    assertion: STARTS_OR_STOPS.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "aren't starting or stopping",
    passed: "{node} isn't known to be starting or stopping",
    failed: "{node} is starting or stopping{examples}",
    unknown: "can't tell whether {node} is starting or stopping",
    because: "A broker opens its port only after it has recovered its logs, and a restart begins \
        the recovery again. A second process exits, because the first one locks the log directories.",
    source: "LogManager.scala: lockLogDirs; BrokerState; KIP-831; Strimzi proposal 48",
    manual_steps: &[LOCK_HOLDER],
    remedy: WAIT_FOR_PROCESS,
})
.never("Don't delete the file .lock, because two processes would then write to the same logs.")
.acceptable(Risk::of_failure(
    Loss::Reversible,
    "Only accept a process that hangs, and end it before the start. Its log recovery then begins again.",
));

const STARTS_OR_STOPS: Signal<bool> = signal("process without an open port", |view, node| {
    let evidence = (view.life(node) == Life::StartsOrStops).then(|| transition::describe(view, node));
    Ok(Measurement::new(evidence.is_some(), None).with_examples(evidence))
});

pub(super) const LOCK_HOLDER: &ManualStep = &ManualStep {
    command: "lslocks --notruncate | grep $DATA/.lock",
    shows: "Run it as root on the host of the node. The second column is the id of the process.",
};

pub(crate) const WAIT_FOR_PROCESS: Remedy = Remedy::new(
    "wait-for-process",
    "Wait for {nodes}, and don't start or restart Kafka there. A log recovery can take hours.",
)
.cautions(|view, nodes| vec![if_it_lasts(view, nodes)]);

fn if_it_lasts(view: &ClusterView<'_>, nodes: &[Subject]) -> Caution {
    if nodes.iter().all(|node| NextFile::of(view, *node).is_some()) {
        let template = "If server.log shows no more progress, the process hangs, so end it and ask again.";
        return Caution::repair("end-process", template).when(When::Hanging);
    }
    Caution::repair("check-file", "If a node makes no progress, run {question} on its host.")
        .refers_to(Question::status_of_file())
        .when(When::Hanging)
}

/// A way out doesn't wait for the process, which might wait for controllers that have failed.
pub(crate) fn end_process_first(node: Subject, view: &ClusterView<'_>) -> Option<Caution> {
    let template = "First stop Kafka on {nodes}, because {evidence}.";
    (view.life(node) == Life::StartsOrStops).then(|| {
        Caution::effect("end-process", template)
            .with("evidence", transition::describe(view, node))
            .about(vec![node])
    })
}

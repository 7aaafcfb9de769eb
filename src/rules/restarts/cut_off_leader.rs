//! A leader to which its followers can't connect. They never catch up, and the restart that helps stops the last in-sync
//! replica. So a person decides.
//!
//! Kafka's responses look the same for a slow follower. The proof is a connection that kraft-check opens on the host of
//! the leader, with the file of that broker: it works with another broker, but not with the running leader.

use crate::facts::statements::may_cut_off_leader_interrupt;
use crate::probe::contact::Contact;
use crate::probe::snapshot::Partition;
use crate::probe::snapshot::trial::{Outcome, Peer};
use crate::rules::manual_steps::TOPICS;
use crate::rules::prelude::*;
use crate::rules::restarts::interruptions::name_interruptions;
use crate::rules::server_file::NextFile;
use crate::rules::topics::reported::{is_led_alone, leads_alone};

pub(crate) const FOLLOWERS_CONNECT: Check = check(Definition {
    id: "followers-connect",
    scope: Scope::Nodes,
    span: Span::Only(Moment::Stop),
    assertion: IS_CUT_OFF.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "aren't known to refuse their followers",
    passed: "{node} isn't known to refuse its followers",
    failed: "followers can't connect to {node}{examples}, so waiting doesn't help",
    unknown: "can't tell whether followers can connect to {node}",
    because: "A leader with a wrong certificate, login or address loses all its followers, and keeps its partitions.",
    source: "a connection to the inter-broker listener, with --server-properties; observed on 3.9.2",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "repair-leader",
        "Correct the certificate, login or address of {nodes}, unless you already have. The broker then \
         needs a restart, which a person must accept.",
    )
    .cautions(name_interruptions),
})
.start_excuses(Excuse::Doubt)
.acceptable(Risk::of_failure(
    Loss::Data,
    "Partitions without another in-sync replica are offline until the broker is back. With \
     unclean.leader.election.enable, they can lose records.",
));

const IS_CUT_OFF: Signal<bool> = signal("leader that refuses its followers", |view, node| {
    let is_needed = node.id().is_some_and(|id| leads_alone(view, id));
    match refusal(view, node) {
        Some(reason) if is_needed => Ok(Measurement::new(true, None).with_examples([reason])),
        _ => measured(false, None),
    }
});

/// Whether a person has accepted that this partition is offline while the broker restarts.
pub(super) fn is_excused(view: &ClusterView<'_>, partition: &Partition, id: NodeId) -> bool {
    may_cut_off_leader_interrupt(view)
        && is_led_alone(view, partition, id)
        && refusal(view, Subject::Broker(id)).is_some()
}

/// Why the running broker doesn't accept the connection of a follower.
fn refusal(view: &ClusterView<'_>, node: Subject) -> Option<String> {
    let host = NextFile::of(view, node)?.trial.host.as_ref()?;
    let own = host.attempt_at_itself.as_ref()?;
    let Outcome::Failed(error) = &own.outcome else {
        return None;
    };
    let is_lasting = match error.kind {
        ErrorKind::TlsWrongHostname | ErrorKind::TlsUnknownIssuer | ErrorKind::TlsExpired => true,
        // A broker that starts or stops refuses connections, too.
        kind if Contact::after(kind).is_vacant() => view.node(node).is_ok(),
        kind => kind.is_access_denied(),
    };
    let mut others = host.attempts.iter().filter(|it| matches!(it.peer, Peer::Broker(_)));
    let works_elsewhere = others.any(|it| it.outcome == Outcome::Works);
    (is_lasting && works_elsewhere).then(|| format!("{}: {}", own.endpoint, error.message))
}

/// Leads to the proof, if the question doesn't have it.
pub(super) fn ask_on_host(view: &ClusterView<'_>, nodes: &[Subject]) -> Vec<Caution> {
    let lacks_proof = |node: &Subject| {
        let is_tried = NextFile::of(view, *node).is_some_and(|file| file.trial.host.is_some());
        !is_tried && node.id().is_some_and(|id| leads_alone(view, id))
    };
    let template = "If its followers don't catch up, ask on its host with --server-properties FILE, which \
        tries whether they can connect.";
    let caution = Caution::repair("try-followers", template);
    Vec::from_iter(nodes.iter().any(lacks_proof).then_some(caution))
}

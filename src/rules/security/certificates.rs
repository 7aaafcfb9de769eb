//! The certificates that nodes present to each other. Open connections outlive a certificate, so only a restart reveals
//! that it has expired.

use std::time::Duration;

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::identity::node_error;
use crate::facts::mode::uses_plain_zookeeper;
use crate::facts::subject::dedup_nodes;
use crate::kafka::security::expiry::WARNING_DAYS;
use crate::probe::snapshot::{InnerListener, Timestamp};
use crate::rules::documentation;
use crate::rules::manual_steps::CERTIFICATE_DATES;
use crate::rules::prelude::*;
use crate::text::time::instant;

/// This check is part of health. Every gate that stops a node also has it for that node.
pub(crate) const CERTIFICATES_VALID: Check = check(Definition {
    id: "certificates-valid",
    scope: Scope::Cluster,
    span: Span::Always,
    assertion: CERTIFICATE_EXPIRED.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has no expired certificate between its nodes",
    passed: "no expired certificate was found between the nodes",
    failed: "a certificate has expired{examples}, so a node that restarts can't connect again",
    unknown: "can't tell whether a certificate between the nodes has expired",
    because: "Open connections outlive a certificate, so the cluster works until a node restarts.",
    source: "TLS handshake with inter.broker.listener.name and controller.listener.names; observed on 3.9.2 and 4.4.0",
    manual_steps: &[CERTIFICATE_DATES],
    remedy: Remedy::new(
        "renew-certificates",
        "Install new certificates on the nodes with an expired one, and on nodes that are down. \
         Then restart these nodes, although the gate stays closed. If several have expired, \
         restart one right after the other, because they can't catch up before all are renewed. \
         This interrupts their partitions or the quorum.",
    )
    .on(Targets::Nobody)
    .cautions(|view, _| {
        let has_both_kinds = view.has_controllers() && !view.known_brokers.is_subset(&view.known_controllers);
        Vec::from_iter(has_both_kinds.then(|| Caution::repair("controllers-first", "Restart the controllers first.")))
    }),
})
.start_excuses(Excuse::Doubt)
.optional()
.never("Don't restart a node before it has its new certificate.");

/// For the cluster, all certificates count. For a node, only the certificates of `needed_listeners` count.
pub const CERTIFICATE_EXPIRED: Signal<bool> = signal("expired certificate between the nodes", |view, subject| {
    let listeners = if subject.id().is_some() {
        needed_listeners(view)
    } else {
        inner_listeners(view).collect()
    };
    let expired: Vec<(Subject, &InnerListener)> = listeners
        .iter()
        .filter(|(_, node, it)| has_expired(view, node, it))
        .map(|(id, _, it)| (*id, *it))
        .collect();
    let Some((_, first)) = expired.first() else {
        let is_any_known = listeners.iter().any(|(.., listener)| listener.expiry.result.is_ok());
        return if is_any_known {
            measured(false, None)
        } else {
            unknown(ErrorKind::NotAsked, "none was read", None)
        };
    };
    let mut nodes: Vec<Subject> = expired.iter().map(|(node, _)| *node).collect();
    dedup_nodes(&mut nodes);
    let place = if nodes.len() == 1 { "at" } else { "for example at" };
    let since = end(view, first).map_or_else(String::new, |end| format!(", since {}", date(end)));
    Ok(Measurement::new(true, None).with_examples([format!("{}, {place} {}{since}", list(&nodes), first.endpoint)]))
});

/// The listeners that get new connections after the stop. A stop moves leaders, so the other nodes also open new
/// connections. A node that leaves needs no valid certificate.
pub(crate) fn needed_listeners<'a>(view: &ClusterView<'a>) -> Vec<Listener<'a>> {
    let any_stopping = |is_match: &dyn Fn(NodeId) -> bool| view.proposal.stop.ids().into_iter().any(is_match);
    // During the migration, the controllers connect to the brokers.
    let is_migrating = BROKER_ON_ZOOKEEPER.truth(view, Subject::Quorum).is_proven();
    let needs_brokers = is_migrating || any_stopping(&|id| view.knows_broker(id));
    let needs_controllers = any_stopping(&|id| !uses_plain_zookeeper(view, id).is_proven());
    let is_needed = |node: Subject| {
        let leaves = node.id().is_some_and(|id| view.proposal.stop.removes(id));
        !leaves
            && if matches!(node, Subject::Broker(_)) {
                needs_brokers
            } else {
                needs_controllers
            }
    };
    inner_listeners(view).filter(|(node, ..)| is_needed(*node)).collect()
}

type Listener<'a> = (Subject, &'a Node, &'a InnerListener);

fn inner_listeners<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = Listener<'a>> {
    let listeners = view
        .nodes()
        .filter_map(|(id, node)| Some((id?, node, node.inner_listener.as_deref()?)));
    listeners.filter(|(node, ..)| !matches!(node, Subject::Controller(id) if !view.known_controllers.contains(id)))
}

/// If the dates weren't read, a rejected handshake with the same listener decides.
fn has_expired(view: &ClusterView<'_>, node: &Node, listener: &InnerListener) -> bool {
    let is_rejected = node_error(node).is_some_and(|error| error.kind == ErrorKind::TlsExpired);
    end(view, listener).is_some()
        || listener.expiry.result.is_err() && node.endpoint == listener.endpoint && is_rejected
}

fn end(view: &ClusterView<'_>, listener: &InnerListener) -> Option<Timestamp> {
    listener.expiry.result.as_ref().ok()?.within(0, view.probe.ended)
}

/// Formats a time like `2026-03-01T12:00:00Z`.
pub(crate) fn date(at: Timestamp) -> String {
    format!("{:.0}", instant(Duration::from_millis(at.0)))
}

pub(crate) const CERTIFICATE_EXPIRES: Notice = Notice {
    id: "certificate-expires",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let mut ends = expiring(view);
        if occasion.problems.contains(&CERTIFICATES_VALID.id) {
            ends.retain(|(end, _)| *end >= view.probe.ended);
        }
        let Some(&(first, _)) = ends.first() else {
            return Vec::new();
        };
        let mut nodes: Vec<Subject> = ends.iter().map(|(_, node)| *node).collect();
        dedup_nodes(&mut nodes);
        nodes.sort_unstable();
        let expires = format!(
            "{} at {}",
            if first < view.probe.ended { "expired" } else { "expires" },
            date(first)
        );
        match nodes.as_slice() {
            [node] => vec![WarningText::new(
                Some(*node),
                format!("renew the certificate of {node}, which {expires}"),
            )],
            nodes => warn(format!(
                "renew the certificates of {}. The first one {expires}",
                list(nodes)
            )),
        }
    },
    meaning: "A certificate, or one in its chain, expires within 14 days. After that, every new connection fails.",
    manual_steps: &[CERTIFICATE_DATES],
    advice: "Install new certificates, and restart the nodes one at a time. After the date, this \
        needs an interruption.",
    documentation: documentation::TLS,
};

/// The nodes with any certificate that ends within [`WARNING_DAYS`] or has ended, the earliest first.
pub(crate) fn expiring(view: &ClusterView<'_>) -> Vec<(Timestamp, Subject)> {
    let mut ends = Vec::new();
    for (subject, node) in view.nodes() {
        let inner = node.inner_listener.iter().flat_map(|listener| &listener.expiry.result);
        let end = node
            .certificate
            .iter()
            .chain(inner)
            .filter_map(|it| it.within(WARNING_DAYS, view.probe.ended))
            .min();
        ends.extend(end.zip(subject));
    }
    ends.sort_unstable();
    ends
}

/// Most clusters close the listeners between their nodes to other hosts, so an unread certificate is only a warning.
pub(crate) static CERTIFICATE_NOT_CHECKED: Notice = Notice {
    id: "certificate-not-checked",
    bearing: Bearing::Requirement("listeners-open"),
    find: |view, _| {
        let is_down =
            |node: Subject| matches!(node, Subject::Controller(_)) && view.standing(node).is_member.is_ruled_out();
        let listeners = needed_listeners(view);
        let mut unread = listeners.iter().filter(|(node, ..)| !is_down(*node));
        let Some((node, address, error)) =
            unread.find_map(|(node, _, it)| Some((*node, &it.endpoint, it.expiry.result.as_ref().err()?)))
        else {
            return Vec::new();
        };
        warn(format!(
            "can't check whether the certificates between the nodes have expired ({node} at {address}: {})",
            error.message
        ))
    },
    meaning: "This host can't read the certificate of a listener that the nodes use between them. \
        If it has expired, a node that restarts can't connect again.",
    manual_steps: &[CERTIFICATE_DATES],
    advice: "Check the dates on the host of a node, or run kraft-check there.",
    documentation: documentation::TLS,
};

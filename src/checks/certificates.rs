//! A node that restarts needs new connections, and those need certificates that are still valid.

use crate::checks::bearing::Bearing;
use crate::checks::manual_steps::CERTIFICATE_DATES;
use crate::checks::notice::{Notice, WarningText, warn};
use crate::checks::remedies::caution::Caution;
use crate::checks::remedies::{Remedy, Targets};
use crate::checks::scope::Scope;
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check, documentation};
use crate::facts::subject::{Subject, dedup_nodes, list};
use crate::signals::certificates::{CERTIFICATE_EXPIRED, date, expiring, needed_listeners};

/// Part of health. Every gate that stops a node also checks it for this node.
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
        "Install new certificates on the nodes with an expired one, and on nodes that are down. Then restart these \
         nodes, although the gate stays closed. If several have expired, restart one right after \
         the other, because they can't catch up before all are renewed. This interrupts their partitions or the quorum.",
    )
    .on(Targets::Nobody).cautions(|view, _| {
let has_both_kinds = view.has_controllers() && !view.known_brokers.is_subset(&view.known_controllers);
Vec::from_iter(has_both_kinds.then(|| Caution::repair("controllers-first", "Restart the controllers first."))) }),
})
.optional()
.never("Don't restart a node before it has its new certificate.");

pub(crate) const CERTIFICATE_EXPIRES: Notice = Notice {
    id: "certificate-expires",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let mut ends = expiring(view);
        if occasion.problems.contains(&CERTIFICATES_VALID.id) {
            ends.retain(|(end, _)| *end >= view.probe.ended);
        }
        let Some(&(first, _)) = ends.first() else { return Vec::new() };
        let mut nodes: Vec<Subject> = ends.iter().map(|(_, node)| *node).collect();
        dedup_nodes(&mut nodes);
        nodes.sort_unstable();
        let expires = format!("{} at {}", if first < view.probe.ended { "expired" } else { "expires" }, date(first));
        match nodes.as_slice() {
            [node] => vec![WarningText::new(Some(*node), format!("renew the certificate of {node}, which {expires}"))],
            nodes => warn(format!("renew the certificates of {}. The first one {expires}", list(nodes))),
        }
    },
    meaning: "A certificate, or one in its chain, expires within 14 days. After that, every new connection fails.",
    manual_steps: &[CERTIFICATE_DATES],
    advice: "Install new certificates, and restart the nodes one at a time. After the date, this needs an interruption.",
    documentation: documentation::TLS,
};

/// Most clusters close these ports to other hosts, so the gate stays open.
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
    meaning: "This host can't read the certificate of a listener that the nodes use between them. If it has expired, a \
        node that restarts can't connect again.",
    manual_steps: &[CERTIFICATE_DATES],
    advice: "Check the dates on the host of a node, or run kraft-check there.",
    documentation: documentation::TLS,
};

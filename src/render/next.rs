//! The nodes that may restart now, for a loop in a shell.

use crate::facts::subject::Subject;
use crate::report::{Report, exit};

/// Returns the nodes that may restart, each with its host.
pub(super) fn nodes(report: &Report) -> impl Iterator<Item = (Subject, Option<&str>)> {
    // A wait can time out while the gate is open, but not yet for `--stable-for`.
    let is_permitted = exit::for_report(report) == &exit::COMPLETE;
    let permitted = report.next.iter().filter(move |_| is_permitted);
    permitted.map(|node| (*node, host(*node, report)))
}

/// The host at which the node was queried. A host with unusual characters is omitted, because the cluster chooses that
/// text and a loop passes it to `ssh`.
fn host(node: Subject, report: &Report) -> Option<&str> {
    let mut nodes = report.nodes.iter();
    let status = nodes.find(|it| it.node.and_then(Subject::id) == node.id())?;
    Some(status.endpoint.as_ref()?.host.as_str()).filter(|host| is_plain(host))
}

fn is_plain(host: &str) -> bool {
    !host.starts_with('-') && host.chars().all(|c| c.is_ascii_alphanumeric() || ".-_:%".contains(c))
}

/// The node as a command line names it, such as `broker/2`.
pub(super) fn name(node: Subject) -> String {
    let name = serde_json::to_value(node).unwrap_or_default();
    name.as_str().unwrap_or_default().to_owned()
}

pub(super) fn with_host(node: Subject, report: &Report) -> String {
    match host(node, report) {
        Some(host) => format!("{} {host}", name(node)),
        None => name(node),
    }
}

pub(super) fn lines(report: &Report) -> String {
    nodes(report).map(|(node, _)| with_host(node, report) + "\n").collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_is_never_an_option_or_a_second_word() {
        assert!(["b2.example", "kafka_2", "fe80::1%eth0"].into_iter().all(is_plain));
        assert!(
            !["-Fconfig", "b2 b3", "b2;reboot", "$(id)", "b2\n"]
                .into_iter()
                .any(is_plain)
        );
    }
}

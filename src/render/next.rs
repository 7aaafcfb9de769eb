//! The nodes that may restart now, for a loop in a shell.

use crate::facts::subject::Subject;
use crate::report::{Report, exit};

/// Returns the nodes that may restart, each with the host at which it was queried. A host with unusual characters is
/// omitted, because the cluster chooses that text and a loop passes it to `ssh`.
pub(super) fn nodes(report: &Report) -> impl Iterator<Item = (Subject, Option<&str>)> {
    // A wait can time out while the gate is open, but not yet for `--stable-for`.
    let is_permitted = exit::for_report(report) == &exit::COMPLETE;
    report.next.iter().filter(move |_| is_permitted).map(|next| {
        let status = report
            .nodes
            .iter()
            .find(|it| it.node.and_then(Subject::id) == next.id());
        (
            *next,
            status
                .and_then(|it| it.endpoint.as_ref())
                .map(|it| it.host.as_str())
                .filter(|it| is_plain(it)),
        )
    })
}

fn is_plain(host: &str) -> bool {
    !host.starts_with('-') && host.chars().all(|c| c.is_ascii_alphanumeric() || ".-_:%".contains(c))
}

pub(super) fn lines(report: &Report) -> String {
    let line = |(node, host): (Subject, Option<&str>)| {
        let name = serde_json::to_value(node).unwrap_or_default();
        name.as_str().into_iter().chain(host).collect::<Vec<_>>().join(" ") + "\n"
    };
    nodes(report).map(line).collect()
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

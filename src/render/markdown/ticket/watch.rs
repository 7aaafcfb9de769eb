//! The part of a ticket for the person on call: which alerts are normal, and which end the change.

use crate::render::markdown::Page;

const ALERTS: [[&str; 3]; 5] = [
    [
        "a broker restarts",
        "one broker is down, and its partitions are under-replicated",
        "it has caught up",
    ],
    [
        "a controller restarts",
        "one controller is down, and another one can become the leader",
        "it has caught up",
    ],
    [
        "Kafka migrates the metadata",
        "topics can't be changed, and no partition gets a new leader",
        "the stage brokers-in-migration is complete",
    ],
    [
        "the metadata has been migrated",
        "ActiveControllerCount is 0 or missing on all brokers",
        "the alert reads the metrics of the controllers",
    ],
    [
        "a back-out stops the controllers",
        "CRITICAL: the cluster has no controller",
        "their znodes are deleted",
    ],
];

const REASONS_TO_ABORT: [&str; 4] = [
    "A gate is blocked, which is exit code 2.",
    "A node isn't back in sync within the time that you have agreed on. roll.sh stops after 15 minutes.",
    "A partition is offline that the table under Impact doesn't name.",
    "The applications report errors that outlast the restart of a broker.",
];

pub(super) fn expected_alerts(page: &mut Page) {
    page.heading(2, "Expected alerts");
    page.table(["when", "alert", "until"], ALERTS.map(|row| row.map(String::from)));
}

pub(super) fn when_to_abort(page: &mut Page) {
    page.heading(2, "When to abort");
    page.paragraph("Restart no further node in these cases:");
    page.list("- ", REASONS_TO_ABORT.map(|reason| (reason.to_owned(), None)).into());
    page.paragraph(
        "Then run kraft-check status, and follow its advice. Until the last step, the cluster can stay between two \
            restarts while you look for the cause. Back out if you can't repair it.",
    );
}

//! Known Kafka defects that affect a migration, by JIRA number.
//!
//! `ApiVersions` only reveals the minor release, so a defect counts for all patch releases.

use crate::kafka::releases::defects::{Defects, Reach, defects};

/// A defect that keeps the migration state at PRE_MIGRATION although all conditions are met.
struct Defect {
    jira: &'static str,
    /// Last affected minor release of 3.x, and the release with the fix. `None` if all releases are affected.
    fixed_in: Option<(u8, &'static str)>,
    /// Symptom and workaround, in full sentences.
    words: &'static str,
}

/// The defects that stop the migration driver. The affected releases come from the history of Kafka's release tags.
const STOP_THE_DRIVER: [Defect; 8] = [
    Defect {
        jira: "KAFKA-17146",
        fixed_in: None,
        words: "/migration in ZooKeeper is left over from an earlier attempt, so Kafka assumes \
            that the metadata has been migrated. Roll back to ZooKeeper, and delete /migration \
            when no controller uses it.",
    },
    Defect {
        jira: "KAFKA-19480",
        fixed_in: None,
        words: "The ZooKeeper Security Migration Tool has left an empty /migration in ZooKeeper. Delete it.",
    },
    Defect {
        jira: "KAFKA-16563",
        fixed_in: Some((7, "3.7.1")),
        words: "The migration driver stops after a ZooKeeper error, such as when several \
            controllers create /migration. Stop all controllers, and start them together.",
    },
    Defect {
        jira: "KAFKA-15369",
        fixed_in: Some((6, "3.7.0")),
        words: "A controller that starts after the election of the leader is never considered \
            ready. Stop all controllers, and start them together.",
    },
    Defect {
        jira: "KAFKA-17506",
        fixed_in: Some((8, "3.8.1")),
        words: "A race condition can leave the migration driver inactive after its start. Restart \
            the active controller.",
    },
    Defect {
        jira: "KAFKA-16667",
        fixed_in: Some((8, "3.9.0")),
        words: "After a failover, the migration driver reads an outdated /migration. Restart the active controller.",
    },
    Defect {
        jira: "KAFKA-16171",
        fixed_in: Some((6, "3.6.2")),
        words: "After a failover, the migration driver can't write to ZooKeeper. Restart the active controller.",
    },
    Defect {
        jira: "KAFKA-16216",
        fixed_in: Some((6, "3.6.2")),
        words: "The metadata migration is slow, or its batches are too large (see also \
            KAFKA-16007). Wait until it has finished.",
    },
];

pub fn driver_bug_lines() -> impl Iterator<Item = String> {
    STOP_THE_DRIVER.iter().map(
        |Defect {
             jira,
             fixed_in,
             words: description,
         }| {
            let fix = fixed_in.map_or_else(String::new, |(_, release)| format!(" (fixed in {release})"));
            format!("{jira}{fix}: {description}")
        },
    )
}

/// The advice for a release, printed after its name and a colon. `minor` is the 9 in Kafka 3.9.
pub fn release_advice(minor: u8) -> Option<String> {
    let of_migration = match minor {
        4 => "ACLs aren't migrated, and the nodes report neither the migration flag nor the migration state",
        5 | 6 => "the migration has known defects",
        7 => "the migration has known defects in 3.7.0",
        8 => {
            "after a failover, changes can be missing in ZooKeeper (KAFKA-16667). In 3.8.0, the migration can also \
             fail to start (KAFKA-17506). Afterward, the controllers ignore unclean.leader.election.enable until 3.9 \
             (KAFKA-12670)"
        }
        _ => return None,
    };
    let Defects { fixed, .. } = defects((3, minor), 0, |reach| reach == Reach::All)?;
    Some(format!(
        "{of_migration}. This release can also delete records. Upgrade to Kafka {fixed} or later first"
    ))
}

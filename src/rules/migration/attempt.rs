//! Whether an earlier snapshot belongs to the present attempt to migrate. A rollback keeps the cluster id, so that id
//! proves nothing.
//!
//! There are two witnesses. ZooKeeper counts the registrations of brokers forever, but this host often can't read it.
//! The metadata log has each registration, but only until its next snapshot. Restarts and replacements of KRaft nodes
//! leave no trace in either, and only the clocks of the same witness are compared.

use crate::facts::mode::{any_broker, is_on_zookeeper};
use crate::facts::zookeeper::znodes;
use crate::probe::snapshot::Znodes;
use crate::probe::snapshot::log::MIGRATION;
use crate::rules::prelude::*;

/// Whether a broker has used ZooKeeper since `then`, when all brokers ran KRaft.
pub(crate) fn has_broker_returned(then: &ClusterView<'_>, now: &ClusterView<'_>) -> Truth {
    let in_zookeeper = has_new_session(then, now);
    let in_log = has_new_registration(then, now);
    let uses_zookeeper = any_broker(now, |id| is_on_zookeeper(now, id));
    if Truth::any([in_zookeeper, in_log, uses_zookeeper]).is_proven() {
        Truth::True
    } else if in_zookeeper.is_ruled_out() {
        Truth::False
    } else if has_migrated_again(then, now).is_proven() {
        Truth::True
    } else {
        in_log
    }
}

/// Whether other controllers have migrated the metadata since `then`. Each attempt has its own log and its own
/// `/migration`.
pub(crate) fn has_migrated_again(then: &ClusterView<'_>, now: &ClusterView<'_>) -> Truth {
    let logs = then.log().ok().zip(now.log().ok());
    let has_later_record = logs.is_some_and(|(then, now)| {
        // A record in a snapshot of the log has the time of that snapshot.
        let mut records = now.records.states.iter().filter(|record| record.offset.is_some());
        records.any(|record| record.state == MIGRATION && record.at > then.records.last_append)
    });
    let has_later_znode = own_znodes(now)
        .filter(|now| now.written_offset().is_some())
        .is_some_and(|now| {
            // Older snapshots lack the time of ZooKeeper.
            let time = own_znodes(then)
                .and_then(|then| then.last_write)
                .unwrap_or(then.probe.ended);
            now.migration_created.is_some_and(|created| created > time)
        });
    Truth::proven_if(has_later_record || has_later_znode)
}

/// A lower number belongs to a ZooKeeper that was restored or replaced.
fn has_new_session(then: &ClusterView<'_>, now: &ClusterView<'_>) -> Truth {
    match (
        own_znodes(then).and_then(|it| it.broker_sessions),
        own_znodes(now).and_then(|it| it.broker_sessions),
    ) {
        (Some(then), Some(now)) if now >= then => (now > then).into(),
        _ => Truth::Unknown,
    }
}

fn has_new_registration(then: &ClusterView<'_>, now: &ClusterView<'_>) -> Truth {
    let (Ok(then), Ok(now)) = (then.log(), now.log()) else {
        return Truth::Unknown;
    };
    let then = then.records;
    let now = now.records;
    if now.last_migrating_registration.is_some_and(|at| at > then.last_append) {
        return Truth::True;
    }
    let has_all_records_since = now.snapshot_end.is_none() || now.snapshot_end == then.snapshot_end;
    if has_all_records_since {
        Truth::False
    } else {
        Truth::Unknown
    }
}

fn own_znodes<'a>(view: &ClusterView<'a>) -> Option<&'a Znodes> {
    Some(znodes(view, "/brokers/ids").ok()?.0)
}

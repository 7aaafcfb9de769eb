//! The records that simulated controllers write to the metadata log. Based on `ActivationRecordsGenerator.java`,
//! `ClusterControlManager.java` and `ReplicationControlManager.java`.

use crate::kafka::protocol::{Record, RecordEndpoint};
use crate::probe::snapshot::{Endpoint, NodeId};
use crate::simulator::content;
use crate::simulator::topics::Topic;
use crate::simulator::types::{METADATA_VERSION, MigrationState};

/// `metadata.version` 3.6-IV1, which introduced transactions (KIP-868).
const WITH_TRANSACTIONS: i16 = 13;

/// The batches of a new active controller. `state` is the migration state in the log, `None` if the log is empty.
/// `level` is the `metadata.version` of a new log.
pub(crate) fn activation(leader: NodeId, flag: bool, state: Option<MigrationState>, level: i16) -> Vec<Vec<Record>> {
    let leader_change = vec![Record::LeaderChange { leader }];
    match state {
        Some(MigrationState::Migration) if !flag => {
            vec![
                leader_change,
                vec![Record::ZkMigrationState(MigrationState::PostMigration as i8)],
            ]
        }
        Some(_) => vec![leader_change],
        None => {
            let state = if flag {
                MigrationState::PreMigration
            } else {
                MigrationState::None
            };
            let state = Record::ZkMigrationState(state as i8);
            let version = Record::FeatureLevel {
                name: METADATA_VERSION.to_owned(),
                level,
            };
            if level >= WITH_TRANSACTIONS {
                vec![
                    leader_change,
                    vec![Record::BeginTransaction, version, state, Record::EndTransaction],
                ]
            } else {
                // Before 3.6, the bootstrap records precede the leader change.
                vec![vec![version, state], leader_change]
            }
        }
    }
}

/// The batches of the metadata migration, in a transaction if the metadata version supports it.
pub(crate) fn migration(topics: &[Topic], level: i16) -> Vec<Vec<Record>> {
    /// Keeps a batch far below its size limit.
    const BATCH_RECORDS: usize = 1_000;
    let records: Vec<Record> = topics.iter().flat_map(content::records).collect();
    let batches = records.chunks(BATCH_RECORDS).map(<[Record]>::to_vec);
    let state = Record::ZkMigrationState(MigrationState::Migration as i8);
    if level >= WITH_TRANSACTIONS {
        [vec![Record::BeginTransaction]]
            .into_iter()
            .chain(batches)
            .chain([vec![state, Record::EndTransaction]])
            .collect()
    } else {
        batches.chain([vec![state]]).collect()
    }
}

pub(crate) fn listener(name: &str, endpoint: &Endpoint) -> RecordEndpoint {
    let Endpoint { host, port } = endpoint.clone();
    RecordEndpoint {
        name: name.to_owned(),
        host,
        port,
        security_protocol: 0,
    }
}

/// A deterministic UUID that is unique for each combination of `id` and `number`.
pub(crate) fn uuid(id: NodeId, number: u32) -> [u8; 16] {
    (u128::from(id.cast_unsigned()) << 96 | u128::from(number) << 64).to_be_bytes()
}

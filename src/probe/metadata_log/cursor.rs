//! How far a metadata log was read.

use kafka_protocol::protocol::StrBytes;
use tokio::time::Instant;

use crate::kafka::protocol::Leader;
use crate::probe::metadata_log::replay::Replay;
use crate::probe::snapshot::{Error, ErrorKind, MetadataLog};

/// The limit for one probe. A partition takes about 120 bytes of the log, and a topic with its settings a few hundred.
const BYTES_MAX: u64 = 1024 * 1024 * 1024;
/// How often one probe starts the log again. The leader can replace its snapshot, and its log can diverge from the
/// records read so far.
const RESTARTS_MAX: usize = 3;

/// Position in the metadata log. Kept with the connection, so that the next probe reads only new records.
#[derive(Debug, Default)]
pub(crate) struct LogCursor {
    pub(crate) replay: Replay,
    /// The cluster id that the brokers report, sent with every `Fetch`.
    pub(crate) cluster_id: Option<StrBytes>,
    /// From the last `Fetch`: whether the cluster id matches, and the leader that the controller knows.
    pub(crate) identity: Option<(bool, Option<Leader>)>,
    /// The bytes that this probe has read.
    pub(crate) bytes: u64,
    /// How often this probe has started the log again.
    pub(crate) restarts: usize,
    pub(crate) denied: Option<(Instant, Error)>,
}

impl LogCursor {
    pub(crate) fn to_metadata_log(&self, leader: Leader) -> MetadataLog {
        let log = self.replay.to_metadata_log();
        // The start of the epoch is unknown until a new leader has committed a record.
        let epoch_began = if self.replay.last_epoch() == leader.epoch {
            log.epoch_began
        } else {
            None
        };
        MetadataLog {
            leader: leader.id,
            epoch: leader.epoch,
            bytes: self.bytes,
            epoch_began,
            ..log
        }
    }

    pub(crate) fn restart(&mut self) -> Result<(), Error> {
        self.restarts += 1;
        self.replay.clear();
        if self.restarts > RESTARTS_MAX {
            let message = "the snapshot of the metadata log changed repeatedly while it was read";
            return Err(Error::new(ErrorKind::ErrorCode, message));
        }
        Ok(())
    }

    pub(crate) fn count(&mut self, bytes: usize) -> Result<(), Error> {
        self.bytes += bytes as u64;
        if self.bytes <= BYTES_MAX {
            return Ok(());
        }
        let message = format!("the metadata log is larger than {} MiB", BYTES_MAX >> 20);
        Err(Error::new(ErrorKind::TooLarge, message))
    }
}

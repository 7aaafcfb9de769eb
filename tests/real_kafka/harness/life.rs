//! Creates and deletes topics in the background, as the pipelines of a large company do.

use std::net::SocketAddr;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use crate::harness::ask;

const NAMES: [&str; 10] = [
    "ci-0", "ci-1", "ci-2", "ci-3", "ci-4", "ci-5", "ci-6", "ci-7", "ci-8", "ci-9",
];
const PARTITIONS: i32 = 6;

/// All brokers must run until [`Life::end`].
pub(crate) struct Life {
    stop: Sender<()>,
    thread: JoinHandle<usize>,
}

impl Life {
    /// Each topic exists for one pause.
    pub(crate) fn begin(broker: SocketAddr, pause: Duration) -> Self {
        let (stop, is_stopped) = mpsc::channel();
        let thread = thread::spawn(move || {
            let metadata = ask::metadata(broker).expect("metadata");
            let named = metadata.brokers.iter().find(|it| it.node_id == metadata.controller_id);
            let port = named.and_then(|it| u16::try_from(it.port).ok());
            let controller = SocketAddr::new(broker.ip(), port.unwrap_or(broker.port()));
            let replicas = i16::try_from(metadata.brokers.len().min(3)).expect("few brokers");
            let mut deletions = 0;
            for name in NAMES.into_iter().cycle() {
                let is_created = ask::create_topic(controller, name, PARTITIONS, replicas).is_ok();
                let is_last = is_stopped.recv_timeout(pause) != Err(RecvTimeoutError::Timeout);
                deletions += usize::from(ask::delete_topic(controller, name).is_ok() && is_created);
                if is_last {
                    break;
                }
            }
            deletions
        });
        Self { stop, thread }
    }

    /// Returns the number of topics that have come and gone.
    pub(crate) fn end(self) -> usize {
        drop(self.stop);
        self.thread.join().expect("no panic")
    }
}

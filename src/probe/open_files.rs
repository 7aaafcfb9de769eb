//! The limit of open files of this process, which all its probes share.

use std::io::{self, stderr};
use std::os::fd::AsFd;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Enough for an event loop and a few connections.
const FREE_MIN: usize = 16;
/// With fewer files, a cluster would have so few connections that silent nodes use up its timeout.
const PER_CLUSTER_MIN: usize = 64;

/// Raises the soft limit to the hard limit, and returns it.
pub(crate) fn limit() -> usize {
    let limit = getrlimit(Resource::Nofile);
    if limit.current < limit.maximum || limit.maximum.is_none() {
        // If this fails, fewer nodes are probed at the same time.
        let _ = setrlimit(
            Resource::Nofile,
            Rlimit {
                current: limit.maximum,
                ..limit
            },
        );
    }
    getrlimit(Resource::Nofile)
        .current
        .and_then(|files| usize::try_from(files).ok())
        .unwrap_or(usize::MAX)
}

/// How many clusters can be probed at the same time.
pub(crate) fn clusters_max() -> usize {
    (limit() / PER_CLUSTER_MIN).max(1)
}

/// Fails unless a probe can open the files that it needs at least.
pub(crate) fn require_room() -> io::Result<()> {
    limit();
    let copies: io::Result<Vec<_>> = (0..FREE_MIN).map(|_| stderr().as_fd().try_clone_to_owned()).collect();
    copies.map(drop)
}

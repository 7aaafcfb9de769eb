//! Finds the servers of a ZooKeeper ensemble that don't work, and the release of a server.
//!
//! Each server gets the command `srvr`, which needs no session. That takes fewer round trips than the znodes, which are
//! read at the same time, so a healthy ensemble doesn't delay the probe.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use super::{SERVERS_MAX, Target, connect};
use crate::kafka::io_errors::from_io_error;
use crate::kafka::stream::Stream;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Endpoint, Error, ErrorKind};

const PATIENCE: Duration = Duration::from_secs(2);

/// The start of the reply of a server that isn't part of a majority. Any other reply counts as a working server, also
/// the one that refuses the command.
const NOT_SERVING: &[u8] = b"This ZooKeeper instance is not";

/// Empty for a single server, whose failure is that of the whole ZooKeeper.
pub(super) async fn failing_servers(context: &Arc<ProbeContext>, target: &Target) -> Vec<(Endpoint, Error)> {
    if !context.plan.ensemble || target.address.servers.len() < 2 {
        return Vec::new();
    }
    let mut attempts = JoinSet::new();
    for server in target.address.servers.iter().take(SERVERS_MAX).cloned() {
        let context = Arc::clone(context);
        let target = target.clone();
        attempts.spawn(async move {
            let deadline = context.limits.request_deadline().min(Instant::now() + PATIENCE);
            let error = match timeout_at(deadline, try_server(&context, &server, &target)).await {
                Ok(result) => result.err()?,
                Err(_) => Error::new(ErrorKind::TimedOut, "timed out"),
            };
            Some((server, error))
        });
    }
    let mut failing: Vec<(Endpoint, Error)> = attempts.join_all().await.into_iter().flatten().collect();
    failing.sort_by(|(one, _), (other, _)| one.cmp(other));
    failing
}

/// Whether the server has ZooKeeper 3.6 or newer. Its reply begins like `Zookeeper version: 3.8.4-…`.
pub(super) async fn has_multi_read(context: &ProbeContext, server: &Endpoint, target: &Target) -> bool {
    let release = async {
        let reply = ask(connect(context, server, target).await.ok()?).await.ok()?;
        let mut numbers = str::from_utf8(&reply)
            .ok()?
            .strip_prefix("Zookeeper version: ")?
            .split('.');
        Some((
            numbers.next()?.parse::<u32>().ok()?,
            numbers.next()?.parse::<u32>().ok()?,
        ))
    };
    let release = timeout_at(
        context.limits.request_deadline().min(Instant::now() + PATIENCE),
        release,
    )
    .await;
    release.is_ok_and(|release| release >= Some((3, 6)))
}

async fn try_server(context: &ProbeContext, server: &Endpoint, target: &Target) -> Result<(), Error> {
    let stream = connect(context, server, target).await?;
    let reply = ask(stream).await.map_err(|error| from_io_error(&error))?;
    if reply == NOT_SERVING {
        return Err(Error::new(ErrorKind::NotLoaded, "it isn't serving requests"));
    }
    Ok(())
}

async fn ask(stream: Box<dyn Stream>) -> io::Result<[u8; NOT_SERVING.len()]> {
    // The buffer takes the whole reply. Unread bytes would reset the connection, which ZooKeeper logs.
    let mut stream = BufReader::new(stream);
    stream.write_all(b"srvr").await?;
    stream.flush().await?;
    let mut reply = [0; NOT_SERVING.len()];
    stream.read_exact(&mut reply).await?;
    Ok(reply)
}

//! Reads the metadata log from the active controller, up to the high watermark.
//!
//! Fetches without a replica id, so the leader doesn't count the reader as an observer (`LeaderState.java`).

mod content;
pub mod cursor;
pub mod replay;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::messages::{FetchRequest, FetchSnapshotRequest};
use kafka_protocol::protocol::StrBytes;
use tokio::time::Instant;

use crate::kafka::connection::{Connection, common_version};
use crate::kafka::protocol::{self, ApiRequest, FetchBody, FetchPartitionBody, Leader, SnapshotId};
use crate::probe::collector::store_updates;
use crate::probe::metadata_log::cursor::LogCursor;
use crate::probe::metadata_log::replay::{malformed, next_batch};
use crate::probe::pool::{PooledConnection, ProbeContext};
use crate::probe::snapshot::content::KraftContent;
use crate::probe::snapshot::{ClusterCheck, Endpoint, Error, ErrorKind, Node, NodeId, NodeKind, Response, Role};
use crate::probe::{ContentPlan, NodeKey, Nodes, Stopwatch, has_leader};

/// Kafka honors this limit for `FetchSnapshot`, but not for `Fetch`.
const SNAPSHOT_PART_BYTES: i32 = 1024 * 1024;
/// The limit for leader changes during one read.
const ELECTIONS_MAX: usize = 5;
/// How long a denied read isn't repeated. The controller logs an error for every denied request, but migrated ACLs can
/// grant the permission later.
const DENIED_PAUSE: Duration = Duration::from_mins(1);

enum ReadOutcome {
    CaughtUp,
    LeaderChanged(Leader),
}

/// What all nodes report, for the steps that have only the controllers at hand.
pub(crate) struct Names {
    pub(crate) cluster_id: Option<StrBytes>,
    controllers: BTreeSet<(NodeId, Endpoint)>,
}

impl Names {
    pub(crate) fn of(nodes: &Nodes) -> Self {
        Self {
            cluster_id: cluster_id(nodes),
            controllers: nodes.values().flat_map(Node::named_controllers).collect(),
        }
    }
}

/// Returns whether [`check_controllers`] can add something.
pub(crate) async fn read(context: &ProbeContext, nodes: &mut Nodes, names: &Names) -> bool {
    let cluster_id = &names.cluster_id;
    let Some((first_key, first_leader)) = leader(nodes) else {
        return true;
    };
    let stopwatch = Stopwatch::start();
    let mut key = first_key.clone();
    let mut leader = first_leader;
    let mut cursor: Option<Box<LogCursor>> = None;
    let mut result = Err(Error::new(
        ErrorKind::ErrorCode,
        "the quorum leader changed repeatedly while the metadata log was read",
    ));
    for _ in 0..=ELECTIONS_MAX {
        let Some(node) = nodes.get_mut(&key) else { break };
        let outcome = match context.connection(node).await {
            Ok(mut pooled) => {
                let cursor = cursor.get_or_insert_with(|| start(&mut pooled, cluster_id.as_ref()));
                let outcome = read_node(&mut pooled.connection, node, cursor, leader).await;
                if context.plan.registration_time && matches!(outcome, Ok(ReadOutcome::CaughtUp)) {
                    let mut reader = LogReader {
                        connection: &mut pooled.connection,
                        cursor,
                        leader,
                    };
                    reader.cursor.replay.newest_registration = reader.newest_registration().await;
                }
                context.release(node, pooled);
                outcome
            }
            Err(error) => Err(error),
        };
        match outcome {
            Ok(ReadOutcome::CaughtUp) => {
                result = cursor
                    .as_ref()
                    .map(|cursor| Box::new(cursor.to_metadata_log(leader)))
                    .ok_or_else(no_log);
                break;
            }
            Ok(ReadOutcome::LeaderChanged(new_leader)) => {
                let Some(new_key) = controller(nodes, names, new_leader.id) else {
                    result = Err(Error::new(ErrorKind::ErrorCode, unknown_leader(new_leader)));
                    break;
                };
                (key, leader) = (new_key, new_leader);
            }
            Err(error) => {
                cursor = Some(cursor_after_error(&error));
                result = Err(error);
                break;
            }
        }
    }
    if let Some(node) = nodes.get_mut(&key) {
        let versions = node.versions();
        node.log = stopwatch.finish(
            versions.and_then(common_version::<FetchRequest>).unwrap_or_default(),
            result,
        );
        if let Some(mut pooled) = context.acquire(node) {
            pooled.log = cursor;
            context.release(node, pooled);
        }
    }
    if leader != first_leader {
        refresh_quorum(context, nodes.get_mut(&first_key)).await;
        if key != first_key {
            refresh_quorum(context, nodes.get_mut(&key)).await;
        }
    }
    // The controller logs an error for every denied `Fetch`.
    cluster_id.is_some() && !nodes.values().any(is_log_denied)
}

/// An empty cursor that only remembers a denial. The former replay might contain a partially applied batch.
fn cursor_after_error(error: &Error) -> Box<LogCursor> {
    let denied = (error.kind == ErrorKind::Denied).then(|| (Instant::now(), error.clone()));
    Box::new(LogCursor {
        denied,
        ..LogCursor::default()
    })
}

fn is_log_denied(node: &Node) -> bool {
    node.log
        .result
        .as_ref()
        .is_err_and(|error| error.kind == ErrorKind::Denied)
}

/// Reads the log that [`read`] has found, with all content. ZooKeeper has got the records up to the offset `written`.
/// The first call on a connection starts again from the first record, and the next probe continues from there.
pub(crate) async fn read_content(context: &ProbeContext, nodes: &Nodes, written: i64) -> Response<KraftContent> {
    let stopwatch = Stopwatch::start();
    let Some(node) = nodes.values().find(|node| !node.log.was_skipped()) else {
        return Response::default();
    };
    let read = async {
        let log = node.log.result.as_ref().map_err(Clone::clone)?;
        let mut pooled = context.connection(node).await?;
        let has_states = context.plan.content == ContentPlan::Rollback;
        pooled.log.take_if(|cursor| {
            cursor.replay.content_written.is_none_or(|earlier| earlier > written)
                || cursor.replay.has_states != has_states
        });
        let mut cursor = start(&mut pooled, cluster_id(nodes).as_ref());
        (cursor.replay.content_written, cursor.replay.has_states) = (Some(written), has_states);
        let leader = Leader {
            id: log.leader,
            epoch: log.epoch,
        };
        let mut reader = LogReader {
            connection: &mut pooled.connection,
            cursor: &mut cursor,
            leader,
        };
        if let ReadOutcome::LeaderChanged(_) = reader.read().await? {
            return Err(Error::new(
                ErrorKind::ErrorCode,
                "the quorum leader changed while the metadata log was read",
            ));
        }
        let replayed = cursor.replay.to_content();
        pooled.log = Some(cursor);
        context.release(node, pooled);
        Ok(replayed)
    };
    let out_of_time = |error| context.limits.or_out_of_time(error, "in the metadata log");
    stopwatch.finish(node.log.version, read.await.map_err(out_of_time))
}

fn no_log() -> Error {
    Error::new(ErrorKind::NotAsked, "no connection")
}

/// Returns the cursor for this read, which continues where the last probe stopped.
fn start(pooled: &mut PooledConnection, cluster_id: Option<&StrBytes>) -> Box<LogCursor> {
    let mut cursor = pooled.log.take().unwrap_or_default();
    (cursor.bytes, cursor.restarts) = (0, 0);
    cursor.cluster_id = cluster_id.cloned();
    cursor
}

/// The cluster id that the brokers report. `None` if they report different ids.
pub(super) fn cluster_id(nodes: &Nodes) -> Option<StrBytes> {
    let metadata = nodes.values().flat_map(|node| &node.metadata.result);
    let mut ids = metadata.filter_map(|metadata| metadata.cluster_id.as_deref());
    let first = ids.next()?;
    ids.all(|id| id == first)
        .then(|| StrBytes::from_string(first.to_owned()))
}

/// Checks whether the other configured controllers belong to the brokers' cluster, and which leader they know.
/// The cluster itself has reported discovered controllers, so they are only asked while there is no leader.
pub(crate) async fn check_controllers(context: &Arc<ProbeContext>, nodes: &mut Nodes, cluster_id: Option<&StrBytes>) {
    let has_leader = has_leader(nodes);
    let is_unchecked = |node: &Node| {
        let is_asked = node.node_kind == NodeKind::Controller && (node.found.is_none() || !has_leader);
        is_asked && node.quorum.result.is_ok() && node.cluster_check.was_skipped()
    };
    let unchecked = nodes.values().filter(|node| is_unchecked(node));
    let mut tasks: Vec<_> = unchecked
        .map(|node| check_controller(Arc::clone(context), node.clone(), cluster_id.cloned()))
        .collect();
    let is_denied = |node: &Node| {
        node.cluster_check
            .result
            .as_ref()
            .is_err_and(|error| error.kind == ErrorKind::Denied)
    };
    while !tasks.is_empty() && !nodes.values().any(is_denied) {
        // Until one controller has permitted the request, only one of them can log a denial.
        let is_permitted = nodes.values().any(|node| node.cluster_check.result.is_ok());
        let at_once = if is_permitted { tasks.len() } else { 1 };
        store_updates(context, nodes, tasks.drain(..at_once).collect()).await;
    }
}

async fn check_controller(context: Arc<ProbeContext>, mut node: Node, cluster_id: Option<StrBytes>) -> Node {
    // No quorum uses epoch 0, so the response contains no records.
    let no_leader = Leader { id: -1, epoch: 0 };
    let stopwatch = Stopwatch::start();
    let Ok(mut pooled) = context.connection(&node).await else {
        return node;
    };
    let mut cursor = LogCursor {
        cluster_id,
        ..LogCursor::default()
    };
    let outcome = read_node(&mut pooled.connection, &mut node, &mut cursor, no_leader).await;
    context.release(&node, pooled);
    if let Err(error) = outcome
        && node.cluster_check.was_skipped()
    {
        node.cluster_check = stopwatch.error(error);
    }
    node
}

/// The controller that claims leadership in the highest epoch.
fn leader(nodes: &Nodes) -> Option<(NodeKey, Leader)> {
    let controllers = nodes.iter().filter(|(_, node)| node.node_kind == NodeKind::Controller);
    let claims = controllers.filter_map(|(key, node)| {
        let quorum = node.quorum_info()?;
        Some((
            key,
            Leader {
                id: quorum.leader,
                epoch: quorum.epoch,
            },
        ))
    });
    claims
        .max_by_key(|(_, leader)| leader.epoch)
        .map(|(key, leader)| (key.clone(), leader))
}

/// Finds the controller by its configured id, or by the id that any node reports for its endpoint.
fn controller(nodes: &Nodes, names: &Names, id: NodeId) -> Option<NodeKey> {
    let is_reported = |node: &Node| names.controllers.contains(&(id, node.endpoint.clone()));
    let has_id = |node: &Node| {
        node.configured_id
            .map_or_else(|| is_reported(node), |configured_id| configured_id == id)
    };
    let entry = nodes
        .iter()
        .find(|(_, node)| node.node_kind == NodeKind::Controller && has_id(node));
    entry.map(|(key, _)| key.clone())
}

fn unknown_leader(leader: Leader) -> String {
    match leader.id {
        0.. => format!("the address of the new leader, controller {}, is unknown", leader.id),
        _ => "the controller quorum has no leader".to_owned(),
    }
}

/// Repeats `DescribeQuorum`. An election during the probe is left to [`read`], which finds the new leader.
pub(crate) async fn refresh_leader(context: &ProbeContext, nodes: &mut Nodes) {
    let Some((key, _)) = leader(nodes) else { return };
    let Some(mut node) = nodes.get(&key).cloned() else {
        return;
    };
    refresh_quorum(context, Some(&mut node)).await;
    if node.quorum_info().is_some() {
        nodes.insert(node);
    }
}

/// Asks the followers again. While the probe has waited for a leader that hangs, they have elected another one.
pub(crate) async fn find_new_leader(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    let followers = nodes
        .values()
        .filter(|node| node.node_kind == NodeKind::Controller && node.quorum.result.is_ok());
    let tasks = followers.cloned().map(|mut node| {
        let context = Arc::clone(context);
        async move {
            refresh_quorum(&context, Some(&mut node)).await;
            node
        }
    });
    let tasks = tasks.collect();
    store_updates(context, nodes, tasks).await;
}

async fn refresh_quorum(context: &ProbeContext, node: Option<&mut Node>) {
    if let Some(node) = node
        && let Ok(mut pooled) = context.connection(node).await
    {
        node.quorum = pooled.connection.quorum().await;
        context.release(node, pooled);
    }
}

async fn read_node(
    connection: &mut Connection,
    node: &mut Node,
    cursor: &mut LogCursor,
    leader: Leader,
) -> Result<ReadOutcome, Error> {
    let versions = node.api_versions.result.as_ref().map_err(Clone::clone)?;
    let stopwatch = Stopwatch::start();
    let outcome = LogReader {
        connection,
        cursor,
        leader,
    }
    .read()
    .await;
    // Brokers don't compare the cluster id of a `Fetch`.
    let is_controller = versions.role() == Some(Role::Controller);
    if let Some((matches, leader)) = cursor.identity.take()
        && is_controller
    {
        let cluster_id = cursor.cluster_id.as_ref().map(ToString::to_string);
        let check = ClusterCheck {
            matches: cluster_id.as_ref().map(|_| matches),
            cluster_id,
            leader: leader.map(|leader| leader.id).filter(|id| *id >= 0),
            epoch: leader.map(|leader| leader.epoch),
        };
        let version = common_version::<FetchRequest>(versions).unwrap_or_default();
        node.cluster_check = stopwatch.finish(version, Ok(check));
    }
    outcome
}

/// Reads the log on one connection.
struct LogReader<'a> {
    connection: &'a mut Connection,
    cursor: &'a mut LogCursor,
    leader: Leader,
}

impl LogReader<'_> {
    /// Reads up to the high watermark, or until the response reports another leader or epoch.
    async fn read(&mut self) -> Result<ReadOutcome, Error> {
        if let Some((since, error)) = &self.cursor.denied
            && since.elapsed() < DENIED_PAUSE
        {
            return Err(error.clone());
        }
        let mut after_snapshot = None;
        loop {
            let partition = self.fetch(after_snapshot.take()).await?;
            match partition.error_code {
                protocol::NO_ERROR => {}
                protocol::FENCED_LEADER_EPOCH | protocol::UNKNOWN_LEADER_EPOCH | protocol::NOT_LEADER_OR_FOLLOWER => {
                    let new_leader = partition.leader.filter(|new_leader| *new_leader != self.leader);
                    let new_leader = new_leader
                        .ok_or_else(|| Error::new(ErrorKind::ErrorCode, "the controller isn't the leader anymore"))?;
                    return Ok(ReadOutcome::LeaderChanged(new_leader));
                }
                code => return Err(FetchRequest::error(code)),
            }
            if partition.high_watermark < 0 {
                return Err(Error::new(
                    ErrorKind::NotLoaded,
                    "the leader doesn't know its high watermark yet",
                ));
            }
            if partition.diverging.is_some() || partition.snapshot.is_some() {
                self.cursor.restart()?;
                if let Some(snapshot) = partition.snapshot {
                    after_snapshot = self.read_snapshot(snapshot).await?;
                }
                continue;
            }
            self.cursor.count(partition.records.len())?;
            let previous = self.cursor.replay.next();
            self.cursor
                .replay
                .apply_log(&partition.records, partition.high_watermark)?;
            let next = self.cursor.replay.next();
            let end = partition.high_watermark;
            if next >= end {
                return Ok(ReadOutcome::CaughtUp);
            }
            if next == previous {
                return Err(malformed(format!(
                    "no record at offset {next}, but the high watermark is {end}"
                )));
            }
        }
    }

    /// In a snapshot, registrations have the time of the snapshot. The original record is at the offset of the broker
    /// epoch.
    async fn newest_registration(&mut self) -> Option<i64> {
        let log = self.cursor.to_metadata_log(self.leader);
        if log.newest_registration_at().is_some() {
            return log.newest_registration;
        }
        let mut offset = log.brokers.iter().map(|broker| broker.epoch).max()?;
        for _ in 0..2 {
            let request = self.fetch_request(offset, self.leader.epoch);
            let partition = self.connection.fetch(&request).await.result.ok()?.partition?;
            self.cursor.count(partition.records.len()).ok()?;
            if partition.snapshot.is_none() {
                return next_batch(&mut &*partition.records)
                    .ok()?
                    .map(|batch| batch.base_timestamp);
            }
            // The record is deleted. After a leader change, the log start also returns a snapshot.
            offset = partition.log_start_offset.saturating_add(1);
        }
        None
    }

    fn fetch_request(&self, offset: i64, last_epoch: i32) -> FetchRequest {
        protocol::fetch_request(offset, last_epoch, self.leader.epoch).with_cluster_id(self.cursor.cluster_id.clone())
    }

    /// Returns the next records. No request is sent if they have already been `received`.
    async fn fetch(&mut self, received: Option<Response<FetchBody>>) -> Result<FetchPartitionBody, Error> {
        let request = self.fetch_request(self.cursor.replay.next(), self.cursor.replay.last_epoch());
        let response = match received {
            Some(response) => response.result?,
            None => self.connection.fetch(&request).await.result?,
        };
        match (response.error_code, response.partition) {
            (protocol::NO_ERROR, Some(partition)) => {
                self.cursor.identity = Some((true, partition.leader));
                Ok(partition)
            }
            (protocol::NO_ERROR, None) => Err(malformed("the response has no partition")),
            (protocol::INCONSISTENT_CLUSTER_ID, _) => {
                self.cursor.identity = Some((false, None));
                Err(Error::new(
                    ErrorKind::WrongTarget,
                    "the controller belongs to a different cluster than the brokers",
                ))
            }
            (code, _) => Err(FetchRequest::error(code)),
        }
    }

    /// Reads a snapshot in parts. The leader can replace it at any time. Returns the records after it, which arrive
    /// with its first part.
    async fn read_snapshot(&mut self, snapshot: SnapshotId) -> Result<Option<Response<FetchBody>>, Error> {
        let mut position = 0;
        let mut records = None;
        let mut next_request = Some(self.fetch_request(snapshot.end_offset, snapshot.epoch));
        // Start of a batch that continues in the next part.
        let mut pending: Vec<u8> = Vec::new();
        loop {
            let request = protocol::fetch_snapshot_request(snapshot, self.leader.epoch, position, SNAPSHOT_PART_BYTES);
            let (response, next) = self
                .connection
                .fetch_snapshot(&request, next_request.take().as_ref())
                .await;
            let response = response.result?;
            records = records.or(next);
            let part = match (response.error_code, response.partition) {
                (protocol::NO_ERROR, Some(part)) if part.error_code == protocol::NO_ERROR => part,
                (code @ protocol::CLUSTER_AUTHORIZATION_FAILED, _) => {
                    return Err(FetchSnapshotRequest::error(code));
                }
                // Every other error is −1 (tested with 3.4 to 4.4). The next `Fetch` returns the current snapshot.
                _ => {
                    self.cursor.replay.clear();
                    return Ok(None);
                }
            };
            if part.snapshot != snapshot || part.position != position {
                return Err(malformed("the response has the wrong part of the snapshot"));
            }
            self.cursor.count(part.bytes.len())?;
            position += i64::try_from(part.bytes.len()).unwrap_or(i64::MAX);
            pending.extend_from_slice(&part.bytes);
            let applied_bytes = self.cursor.replay.apply_snapshot(&pending)?;
            pending.drain(..applied_bytes);
            if position >= part.size {
                return if pending.is_empty() {
                    self.cursor.replay.end_snapshot(snapshot).map(|()| records)
                } else {
                    Err(malformed("the snapshot ends inside a batch"))
                };
            }
            if part.bytes.is_empty() {
                return Err(malformed(format!(
                    "the snapshot ends at byte {position} of {}",
                    part.size
                )));
            }
        }
    }
}

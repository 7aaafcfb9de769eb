//! Serves the znodes of the cluster with ZooKeeper's protocol.

use std::io;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader, BufWriter};

use crate::kafka::protocol::REQUEST_LIMIT;
use crate::kafka::stream::Stream;
use crate::probe::snapshot::NodeId;
use crate::simulator::cluster::Cluster;
use crate::simulator::fault::Fault;
use crate::simulator::types::MigrationState;

// From `ZooDefs.OpCode` and `KeeperException.Code`.
const GET_DATA: i32 = 4;
const GET_CHILDREN: i32 = 8;
const MULTI_READ: i32 = 22;
const UNIMPLEMENTED: i32 = -6;
const NO_NODE: i32 = -101;
const BROKER_IDS: &str = "/brokers/ids";

/// `reply` returns the response to an operation on a path, or an error code.
pub(crate) async fn serve<S: Stream>(stream: S, reply: impl Fn(i32, &str) -> Result<BytesMut, i32>) -> io::Result<()> {
    let mut stream = BufReader::new(BufWriter::new(stream));
    if stream.fill_buf().await?.starts_with(b"srvr") {
        stream
            .write_all(b"Zookeeper version: 3.8.4-simulated\nMode: standalone\n")
            .await?;
        return stream.shutdown().await;
    }
    let mut request = receive(&mut stream).await?;
    let session_timeout = request.split_off(request.len().min(12)).try_get_i32()?;
    let mut response = BytesMut::new();
    response.put_i32(0); // Protocol version
    response.put_i32(session_timeout);
    response.put_i64(1); // Session
    response.put_i32(16);
    response.put_bytes(0, 16); // Password
    response.put_u8(0); // Not read-only
    send(&mut stream, &response).await?;
    loop {
        let mut request = receive(&mut stream).await?;
        let request_id = request.try_get_i32()?;
        let operation = request.try_get_i32()?;
        let body = if operation == MULTI_READ {
            Ok(multi_read(request, &reply))
        } else {
            reply(operation, &path(&mut request))
        };
        let mut response = BytesMut::new();
        response.put_i32(request_id);
        response.put_i64(1); // Transaction
        response.put_i32(body.as_ref().err().copied().unwrap_or_default());
        response.put(body.unwrap_or_default());
        send(&mut stream, &response).await?;
    }
}

/// Takes a path and the flag for a watch.
fn path(request: &mut Bytes) -> String {
    let length = usize::try_from(request.try_get_i32().unwrap_or(0)).unwrap_or(0);
    let path = request.split_to(length.min(request.len()));
    let _watch = request.try_get_u8();
    String::from_utf8_lossy(&path).into_owned()
}

/// Each operation and each result has a header: the operation, whether it is the end, and an error code.
fn multi_read(mut request: Bytes, reply: impl Fn(i32, &str) -> Result<BytesMut, i32>) -> BytesMut {
    let mut results = BytesMut::new();
    while let (Ok(operation), Ok(0), Ok(_)) = (request.try_get_i32(), request.try_get_u8(), request.try_get_i32()) {
        let (operation, code, body) = match reply(operation, &path(&mut request)) {
            Ok(body) => (operation, 0, body),
            Err(code) => (-1, code, BytesMut::from(&code.to_be_bytes()[..])),
        };
        results.put_i32(operation);
        results.put_u8(0);
        results.put_i32(code);
        results.put(body);
    }
    results.put_i32(-1);
    results.put_u8(1);
    results.put_i32(-1);
    results
}

/// The znode of the first topic, as CMAK writes it. `None` for any other path, and without that fault.
fn topic_without_id(cluster: &Cluster, path: &str) -> Option<String> {
    cluster.faults.any(Fault::TopicIdLost)?;
    if path.strip_prefix("/brokers/topics/")? != cluster.topics.first()?.name {
        return None;
    }
    let data: serde_json::Value = serde_json::from_str(cluster.znodes.get(path)?).ok()?;
    Some(serde_json::json!({ "version": 1, "partitions": data.get("partitions")? }).to_string())
}

pub(crate) fn reply(cluster: &Cluster, operation: i32, path: &str) -> Result<BytesMut, i32> {
    let mut body = BytesMut::new();
    match operation {
        GET_DATA if path == BROKER_IDS => {
            put_text(&mut body, "");
            put_stat(&mut body, cluster.zookeeper_starts, registered(cluster).count());
        }
        GET_DATA => {
            let data = topic_without_id(cluster, path)
                .or_else(|| cluster.znodes.get(path).cloned())
                .or_else(|| znode(cluster, path))
                .ok_or(NO_NODE)?;
            put_text(&mut body, &data);
            put_stat(&mut body, 0, 0);
        }
        GET_CHILDREN => {
            let prefix = format!("{path}/");
            let below = cluster
                .znodes
                .range(prefix.clone()..)
                .map_while(|(path, _)| path.strip_prefix(&prefix));
            let mut children: Vec<String> = below
                .filter(|name| !name.contains('/'))
                .map(ToOwned::to_owned)
                .collect();
            if path == BROKER_IDS {
                children.extend(registered(cluster).map(|id| id.to_string()));
            }
            body.put_i32(
                i32::try_from(children.len())
                    .ok()
                    .filter(|count| *count > 0)
                    .ok_or(NO_NODE)?,
            );
            for name in children {
                put_text(&mut body, &name);
            }
        }
        _ => return Err(UNIMPLEMENTED),
    }
    Ok(body)
}

fn registered(cluster: &Cluster) -> impl Iterator<Item = NodeId> {
    cluster.brokers.keys().copied().filter(|id| cluster.has_session(*id))
}

/// The statistics of a znode. Only the counts of its children aren't 0.
fn put_stat(buffer: &mut BytesMut, children_created: usize, children: usize) {
    let number = |count: usize| i32::try_from(count).unwrap_or(i32::MAX);
    let children_deleted = children_created.saturating_sub(children);
    buffer.put_bytes(0, 36); // Transactions, times and version
    buffer.put_i32(number(children_created + children_deleted));
    buffer.put_bytes(0, 16); // Version of the ACL, owner and length
    buffer.put_i32(number(children));
    buffer.put_i64(0); // Transaction of the last child
}

fn put_text(buffer: &mut BytesMut, text: &str) {
    buffer.put_u32(u32::try_from(text.len()).unwrap_or(u32::MAX));
    buffer.put_slice(text.as_bytes());
}

/// The number of changes that ZooKeeper doesn't have with [`Fault::WriteBehind`]. It gets one of three.
pub(crate) fn write_behind(last_offset: i64) -> i64 {
    last_offset * 2 / 3
}

/// The znodes of the migration. `None` if the znode doesn't exist.
fn znode(cluster: &Cluster, path: &str) -> Option<String> {
    let quorum = &cluster.quorum;
    let leader = if cluster.is_kraft_controlled() {
        quorum.active_id()
    } else {
        None
    };
    // Nothing deletes the znodes of controllers that are stopped.
    let is_left = leader.is_none() && quorum.state() == Some(MigrationState::Migration) && !quorum.znodes_deleted;
    let has_stopped = leader.is_some_and(|id| cluster.faults.has(id, Fault::DualWriteStopped));
    match path {
        "/cluster/id" => Some(format!(r#"{{"version":"1","id":"{}"}}"#, cluster.cluster_id)),
        "/controller" => {
            // The new leader could not register in ZooKeeper, so the previous one is still there.
            let previous = || quorum.controllers.keys().copied().find(|id| Some(*id) != leader);
            let kraft = if has_stopped || is_left { previous() } else { leader };
            let (id, epoch) = kraft
                .map(|id| (id, quorum.epoch))
                .or(cluster.zookeeper_controller.map(|id| (id, -1)))?;
            Some(format!(
                r#"{{"version":2,"brokerid":{id},"timestamp":"0","kraftControllerEpoch":{epoch}}}"#
            ))
        }
        "/migration" => {
            let offset = match (leader, quorum.state()?) {
                (Some(leader), MigrationState::Migration) if !has_stopped => {
                    let last_offset = quorum.high_watermark(leader) - 1;
                    let is_behind = cluster.faults.has(leader, Fault::WriteBehind);
                    if is_behind {
                        last_offset - write_behind(last_offset)
                    } else {
                        last_offset
                    }
                }
                (_, MigrationState::None | MigrationState::PreMigration) => -1,
                _ => 1,
            };
            Some(format!(
                r#"{{"version":0,"kraft_metadata_offset":{offset},"kraft_controller_id":3001,"kraft_controller_epoch":{}}}"#,
                quorum.epoch
            ))
        }
        "/zookeeper/config" => Some(String::new()),
        "/controller_epoch" => Some(quorum.epoch.saturating_add(1).to_string()),
        _ => {
            let id = path.strip_prefix("/brokers/ids/")?.parse().ok()?;
            let broker = cluster.brokers.get(&id).filter(|_| cluster.has_session(id))?;
            Some(format!(r#"{{"version":5,"timestamp":"{}"}}"#, broker.started))
        }
    }
}

/// Reads a request without its length.
pub(crate) async fn receive<S: AsyncRead + Unpin>(stream: &mut S) -> io::Result<Bytes> {
    let length = stream.read_u32().await? as usize;
    if length > REQUEST_LIMIT {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let mut frame = BytesMut::zeroed(length);
    stream.read_exact(&mut frame).await?;
    Ok(frame.freeze())
}

/// The responses to a batch of requests are written together.
async fn send<S: Stream>(stream: &mut BufReader<BufWriter<S>>, response: &[u8]) -> io::Result<()> {
    let length = u32::try_from(response.len()).unwrap_or(u32::MAX);
    stream.write_all(&[&length.to_be_bytes(), response].concat()).await?;
    if stream.buffer().is_empty() {
        stream.flush().await
    } else {
        Ok(())
    }
}

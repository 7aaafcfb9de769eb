//! A read-only ZooKeeper session.

use std::collections::VecDeque;
use std::future::pending;
use std::ops::Range;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};

use crate::kafka::connection::Limits;
use crate::kafka::io_errors::from_io_error;
use crate::kafka::response::Timestamp;
use crate::kafka::security::SaslExchange;
use crate::kafka::stream::{Stream, count_received};
use crate::kafka::{Error, ErrorKind};

/// ZooKeeper drops the session after this time if closing it fails.
const SESSION_TIMEOUT_MS: i32 = 6_000;
/// The limit for one response, in bytes. The znodes of the migration have about 100.
const RESPONSE_MAX: usize = 64 * 1024;
/// The requests that are in flight at most. ZooKeeper slows all its clients down at 1,000 (`globalOutstandingLimit`).
const IN_FLIGHT: usize = 200;
/// The znodes in one `multiRead`, and how many of those requests are in flight at most.
pub(crate) const ZNODES_AT_ONCE: usize = 50;
const BATCHES_IN_FLIGHT: usize = 40;
/// The limit for the children of a znode. Even the largest clusters have fewer topics.
const CHILDREN_MAX: usize = 1_000_000;

// From `ZooDefs.OpCode` and `KeeperException.Code`.
const MULTI_READ: i32 = 22;
const SASL: i32 = 102;
const CLOSE_SESSION: i32 = -11;
const NO_OPERATION: i32 = -1;
const OK: i32 = 0;
const NO_NODE: i32 = -101;
const NO_AUTH: i32 = -102;
const LOGIN_REQUIRED: i32 = -124;

pub(crate) fn malformed() -> Error {
    Error::new(
        ErrorKind::Malformed,
        "the response isn't valid for a Kafka cluster in ZooKeeper",
    )
}

/// `getData` and `getChildren` of `ZooDefs.OpCode`.
#[derive(Clone, Copy)]
pub(crate) enum Operation {
    Data = 4,
    Children = 8,
}

pub(crate) enum Znode {
    /// The response after its header.
    Found(Bytes),
    Missing,
    /// The ACL of the znode requires a login.
    Denied,
}

impl Znode {
    fn new(code: i32, body: Bytes, path: &str) -> Result<Self, Error> {
        match code {
            OK => Ok(Self::Found(body)),
            NO_NODE => Ok(Self::Missing),
            NO_AUTH => Ok(Self::Denied),
            LOGIN_REQUIRED => Err(Error::new(ErrorKind::Denied, "ZooKeeper requires a login")),
            code => Err(Error::new(
                ErrorKind::ErrorCode,
                format!("reading {path} failed with error {code}"),
            )),
        }
    }

    /// Takes the next result out of the response to a `multiRead` (`MultiResponse.java`).
    fn next_of(results: &mut Bytes, operation: Operation, path: &str) -> Result<Self, Error> {
        const STAT_BYTES: usize = 68;
        let kind = number(results)?;
        skip(results, 5)?; // Whether it is the last, and the error code
        if kind == NO_OPERATION {
            let code = Some(number(results)?).filter(|code| *code != OK);
            return Self::new(code.ok_or_else(malformed)?, Bytes::new(), path);
        }
        let rest = &mut results.as_ref();
        match operation {
            _ if kind != operation as i32 => return Err(malformed()),
            Operation::Data => skip_buffer(rest).and_then(|()| skip(rest, STAT_BYTES))?,
            Operation::Children => (0..number(rest)?).try_for_each(|_| skip_buffer(rest))?,
        }
        let length = results.len() - rest.len();
        Ok(Self::Found(results.split_to(length)))
    }

    /// Decodes the response to [`Operation::Data`].
    pub(crate) fn stored(self) -> Result<Option<Stored>, Error> {
        if let Self::Found(body) = self {
            Stored::read(body).map(Some)
        } else {
            Ok(None)
        }
    }

    /// Decodes the response to [`Operation::Children`].
    pub(crate) fn children(self) -> Result<Option<Vec<Arc<str>>>, Error> {
        let Self::Found(mut body) = self else { return Ok(None) };
        let count = usize::try_from(number(&mut body)?).unwrap_or(0);
        if count > CHILDREN_MAX {
            return Err(malformed());
        }
        let name = |_| Ok(str::from_utf8(&buffer(&mut body)?).map_err(|_| malformed())?.into());
        (0..count).map(name).collect::<Result<_, _>>().map(Some)
    }
}

/// The data of a znode, and a part of its `Stat`.
pub(crate) struct Stored {
    pub(crate) data: Bytes,
    /// The transaction that wrote it last.
    pub(crate) zxid: i64,
    pub(crate) created: Option<Timestamp>,
    pub(crate) modified: Option<Timestamp>,
    /// How often the data was written again.
    pub(crate) version: i32,
    /// How many children the znode has ever had.
    pub(crate) children_created: i64,
}

impl Stored {
    fn read(mut body: Bytes) -> Result<Self, Error> {
        let data = buffer(&mut body)?;
        let stat = &mut body;
        let _created_by = long(stat)?;
        let zxid = long(stat)?;
        let created = time(stat)?;
        let modified = time(stat)?;
        let version = number(stat)?;
        let child_changes = number(stat)?;
        let _acl_version = number(stat)?;
        let _owner = long(stat)?;
        let _length = number(stat)?;
        let children = number(stat)?;
        // Each creation and each deletion of a child is one change.
        let children_created = i64::midpoint(child_changes.into(), children.into());
        Ok(Self {
            data,
            zxid,
            created,
            modified,
            version,
            children_created,
        })
    }
}

fn long(body: &mut Bytes) -> Result<i64, Error> {
    body.try_get_i64().map_err(|_| malformed())
}

fn time(body: &mut Bytes) -> Result<Option<Timestamp>, Error> {
    Ok(u64::try_from(long(body)?).ok().filter(|time| *time > 0).map(Timestamp))
}

pub(crate) struct Session {
    stream: BufReader<Box<dyn Stream>>,
    /// Requests that are written while the next response is awaited.
    queued: BytesMut,
    request_id: i32,
    /// The limit for one response, in bytes.
    pub(crate) response_max: usize,
    /// ZooKeeper 3.6 has added `multiRead`. An older server logs a warning, and closes the connection.
    pub(crate) has_multi_read: bool,
}

impl Session {
    pub(crate) async fn open(stream: Box<dyn Stream>) -> Result<Self, Error> {
        let mut session = Self {
            stream: BufReader::new(stream),
            queued: BytesMut::new(),
            request_id: 0,
            response_max: RESPONSE_MAX,
            has_multi_read: false,
        };
        let mut request = BytesMut::new();
        request.put_i32(0); // Protocol version
        request.put_i64(0); // Last transaction
        request.put_i32(SESSION_TIMEOUT_MS);
        request.put_i64(0); // A new session
        request.put_i32(16);
        request.put_bytes(0, 16); // Password
        request.put_u8(0); // Not read-only: a server without a majority can have old data.
        put_frame(&mut session.queued, &request);
        let mut response = session.receive().await?;
        let _ = number(&mut response)?;
        let timeout = number(&mut response)?;
        if timeout <= 0 {
            return Err(Error::new(ErrorKind::ErrorCode, "ZooKeeper rejects new sessions"));
        }
        Ok(session)
    }

    pub(crate) async fn log_in(&mut self, mut exchange: SaslExchange) -> Result<(), Error> {
        let incomplete = |_| Error::new(ErrorKind::ZookeeperLogin, "ZooKeeper doesn't complete the login");
        let mut message = exchange.first();
        loop {
            self.queue(SASL, |request| put_frame(request, &message));
            let (code, mut response) = self.response(self.request_id).await?;
            if code != OK {
                return Err(Error::new(ErrorKind::Denied, "ZooKeeper rejects the login"));
            }
            match exchange.next(&buffer(&mut response)?).map_err(incomplete)? {
                Some(next) => message = next,
                None => return Ok(()),
            }
        }
    }

    /// Takes one round trip. An item is `None` if there is no such znode.
    pub(crate) async fn get(&mut self, paths: &[String]) -> Result<Vec<Option<Stored>>, Error> {
        let ids = self.queue_each(Operation::Data, paths);
        self.stored(ids, paths).await
    }

    /// Reads the znodes, lists the children of `parent` and closes the session, all in one round trip.
    pub(crate) async fn get_and_close(
        mut self,
        parent: Option<String>,
        paths: &[String],
    ) -> Result<(Znode, Vec<Option<Stored>>), Error> {
        let listing = self.queue_each(Operation::Children, parent.as_slice());
        let ids = self.queue_each(Operation::Data, paths);
        self.queue(CLOSE_SESSION, |_| ());
        let children = match parent {
            Some(path) => self.znode(listing.start, &path).await?,
            None => Znode::Missing,
        };
        let data = self.stored(ids, paths).await?;
        // ZooKeeper closes the connection after its response. If anything fails, the session expires.
        let _ = self.receive().await;
        Ok((children, data))
    }

    pub(crate) async fn close(self) {
        let _ = self.get_and_close(None, &[]).await;
    }

    /// Reads many znodes in a stream. Only one response is in memory at a time.
    pub(crate) async fn read_each<T>(
        &mut self,
        limits: Limits,
        operation: Operation,
        names: &[T],
        path: impl Fn(&T) -> String,
        mut handle: impl FnMut(&T, Znode) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let (size, in_flight_max) = if self.has_multi_read {
            (ZNODES_AT_ONCE, BATCHES_IN_FLIGHT)
        } else {
            (1, IN_FLIGHT)
        };
        let mut unsent = names.chunks(size);
        let mut in_flight = VecDeque::new();
        loop {
            // Several requests share one write.
            let room = in_flight_max - in_flight.len();
            for names in unsent.by_ref().take(if room * 10 >= in_flight_max { room } else { 0 }) {
                let paths: Vec<String> = names.iter().map(&path).collect();
                self.queue_batch(operation, &paths);
                in_flight.push_back((self.request_id, names, paths));
            }
            let Some((id, names, paths)) = in_flight.pop_front() else {
                return Ok(());
            };
            let (code, mut body) = limits.unless_silent(self.response(id)).await??;
            for (name, path) in names.iter().zip(&paths) {
                let znode = if self.has_multi_read && code == OK {
                    Znode::next_of(&mut body, operation, path)
                } else {
                    Znode::new(code, body.clone(), path)
                };
                handle(name, znode?)?;
            }
        }
    }

    async fn stored(&mut self, ids: Range<i32>, paths: &[String]) -> Result<Vec<Option<Stored>>, Error> {
        let mut data = Vec::new();
        for (id, path) in ids.zip(paths) {
            data.push(match self.znode(id, path).await? {
                Znode::Denied => Err(Error::new(
                    ErrorKind::Denied,
                    format!("ZooKeeper requires a login for {path}"),
                )),
                znode => znode.stored(),
            }?);
        }
        Ok(data)
    }

    async fn znode(&mut self, request_id: i32, path: &str) -> Result<Znode, Error> {
        let (code, body) = self.response(request_id).await?;
        Znode::new(code, body, path)
    }

    /// Queues a request with the next id.
    fn queue(&mut self, operation: i32, put_body: impl FnOnce(&mut BytesMut)) {
        let mut request = BytesMut::new();
        self.request_id += 1;
        request.put_i32(self.request_id);
        request.put_i32(operation);
        put_body(&mut request);
        put_frame(&mut self.queued, &request);
    }

    /// Returns the ids of the requests.
    fn queue_each(&mut self, operation: Operation, paths: &[String]) -> Range<i32> {
        let first = self.request_id + 1;
        for path in paths {
            self.queue(operation as i32, |request| put_path(request, path));
        }
        first..self.request_id + 1
    }

    /// Queues one request. Without `multiRead`, there must be only one path.
    fn queue_batch(&mut self, operation: Operation, paths: &[String]) {
        if !self.has_multi_read {
            self.queue_each(operation, paths);
            return;
        }
        let put_header = |request: &mut BytesMut, operation: i32| {
            request.put_i32(operation);
            request.put_u8(u8::from(operation == NO_OPERATION)); // The end
            request.put_i32(-1); // No error code
        };
        self.queue(MULTI_READ, |request| {
            for path in paths {
                put_header(request, operation as i32);
                put_path(request, path);
            }
            put_header(request, NO_OPERATION);
        });
    }

    /// Returns the error code, and what follows it.
    async fn response(&mut self, expected_id: i32) -> Result<(i32, Bytes), Error> {
        let mut response = self.receive().await?;
        let request_id = number(&mut response)?;
        let _transaction = long(&mut response)?;
        if request_id == expected_id {
            Ok((number(&mut response)?, response))
        } else {
            Err(malformed())
        }
    }

    /// Writes and reads at the same time, because a server can stop reading until we take its responses. If the write
    /// fails, the read fails too, but only after the responses that have arrived.
    async fn receive(&mut self) -> Result<Bytes, Error> {
        let (mut reader, mut writer) = tokio::io::split(&mut self.stream);
        let write = async {
            if writer.write_all_buf(&mut self.queued).await.is_ok() {
                let _ = writer.flush().await;
            }
            pending().await
        };
        let read = async {
            let length = reader.read_u32().await.map_err(|error| from_io_error(&error))? as usize;
            if length > self.response_max {
                return Err(malformed());
            }
            let mut response = BytesMut::zeroed(length);
            let result = reader.read_exact(&mut response).await;
            count_received(result.map_err(|error| from_io_error(&error))?);
            Ok(response.freeze())
        };
        tokio::select! {
            biased;
            never = write => never,
            response = read => response,
        }
    }
}

fn put_path(request: &mut BytesMut, path: &str) {
    put_frame(request, path.as_bytes());
    request.put_u8(0); // No watch
}

fn number(response: &mut impl Buf) -> Result<i32, Error> {
    response.try_get_i32().map_err(|_| malformed())
}

fn buffer(response: &mut Bytes) -> Result<Bytes, Error> {
    let length = buffer_length(response)?;
    Ok(response.split_to(length))
}

fn skip_buffer(response: &mut impl Buf) -> Result<(), Error> {
    let length = buffer_length(response)?;
    skip(response, length)
}

/// The length −1 means no data.
fn buffer_length(response: &mut impl Buf) -> Result<usize, Error> {
    let length = usize::try_from(number(response)?).unwrap_or(0);
    (length <= response.remaining()).then_some(length).ok_or_else(malformed)
}

fn skip(response: &mut impl Buf, length: usize) -> Result<(), Error> {
    if length > response.remaining() {
        return Err(malformed());
    }
    response.advance(length);
    Ok(())
}

fn put_frame(buffer: &mut BytesMut, bytes: &[u8]) {
    buffer.put_u32(u32::try_from(bytes.len()).unwrap_or(u32::MAX));
    buffer.put_slice(bytes);
}

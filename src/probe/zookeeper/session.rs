//! A read-only ZooKeeper session.

use std::ops::Range;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};

use crate::kafka::io_errors::from_io_error;
use crate::kafka::response::Timestamp;
use crate::kafka::security::SaslExchange;
use crate::kafka::stream::Stream;
use crate::kafka::{Error, ErrorKind};

/// ZooKeeper drops the session after this time if closing it fails.
const SESSION_TIMEOUT_MS: i32 = 6_000;
/// The limit for one response, in bytes. The znodes of the migration have about 100.
const RESPONSE_MAX: usize = 64 * 1024;
/// This is far below ZooKeeper's `globalOutstandingLimit`. One request after the other would take seconds for a large,
/// distant cluster.
pub(crate) const REQUESTS_AT_ONCE: usize = 50;
/// The limit for the children of a znode. Even the largest clusters have fewer topics.
const CHILDREN_MAX: usize = 1_000_000;

// From `ZooDefs.OpCode` and `KeeperException.Code`.
const SASL: i32 = 102;
const CLOSE_SESSION: i32 = -11;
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
    request_id: i32,
    /// The limit for one response, in bytes.
    pub(crate) response_max: usize,
}

impl Session {
    pub(crate) async fn open(stream: Box<dyn Stream>) -> Result<Self, Error> {
        let mut session = Self {
            stream: BufReader::new(stream),
            request_id: 0,
            response_max: RESPONSE_MAX,
        };
        let mut request = BytesMut::new();
        request.put_i32(0); // Protocol version
        request.put_i64(0); // Last transaction
        request.put_i32(SESSION_TIMEOUT_MS);
        request.put_i64(0); // A new session
        request.put_i32(16);
        request.put_bytes(0, 16); // Password
        request.put_u8(0); // Not read-only: a server without a majority can have old data.
        session.send(&request).await?;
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
            let request = self.request(SASL, &message);
            self.send(&request).await?;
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

    /// Sends all requests before it reads a response. An item is `None` if there is no such znode.
    pub(crate) async fn get(&mut self, paths: &[String]) -> Result<Vec<Option<Stored>>, Error> {
        let ids = self.request_all(Operation::Data, paths).await?;
        self.stored(ids, paths).await
    }

    /// Reads the znodes, lists the children of `parent` and closes the session, all in one round trip.
    pub(crate) async fn get_and_close(
        mut self,
        parent: Option<String>,
        paths: &[String],
    ) -> Result<(Znode, Vec<Option<Stored>>), Error> {
        let listing = self.request_all(Operation::Children, parent.as_slice()).await?;
        let ids = self.request_all(Operation::Data, paths).await?;
        let mut request = BytesMut::new();
        request.put_i32(self.request_id + 1);
        request.put_i32(CLOSE_SESSION);
        let closing = self.send(&request).await;
        let children = match parent {
            Some(path) => self.znode(listing.start, &path).await?,
            None => Znode::Missing,
        };
        let data = self.stored(ids, paths).await?;
        // ZooKeeper closes the connection after its response. If anything fails, the session expires.
        if closing.is_ok() {
            let _ = self.receive().await;
        }
        Ok((children, data))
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

    /// Returns the ids of the requests, for [`Session::znode`].
    pub(crate) async fn request_all(&mut self, operation: Operation, paths: &[String]) -> Result<Range<i32>, Error> {
        const NO_WATCH: u8 = 0;
        let first = self.request_id + 1;
        let mut frames = BytesMut::new();
        for path in paths {
            let mut request = self.request(operation as i32, path.as_bytes());
            request.put_u8(NO_WATCH);
            put_frame(&mut frames, &request);
        }
        self.write(&frames).await?;
        Ok(first..self.request_id + 1)
    }

    pub(crate) async fn znode(&mut self, request_id: i32, path: &str) -> Result<Znode, Error> {
        match self.response(request_id).await? {
            (OK, body) => Ok(Znode::Found(body)),
            (NO_NODE, _) => Ok(Znode::Missing),
            (NO_AUTH, _) => Ok(Znode::Denied),
            (LOGIN_REQUIRED, _) => Err(Error::new(ErrorKind::Denied, "ZooKeeper requires a login")),
            (code, _) => Err(Error::new(
                ErrorKind::ErrorCode,
                format!("reading {path} failed with error {code}"),
            )),
        }
    }

    /// Encodes a request with the next id.
    fn request(&mut self, operation: i32, data: &[u8]) -> BytesMut {
        let mut request = BytesMut::new();
        self.request_id += 1;
        request.put_i32(self.request_id);
        request.put_i32(operation);
        put_frame(&mut request, data);
        request
    }

    /// Returns the error code, and what follows it.
    async fn response(&mut self, expected_id: i32) -> Result<(i32, Bytes), Error> {
        let mut response = self.receive().await?;
        let request_id = number(&mut response)?;
        response.try_get_i64().map_err(|_| malformed())?; // Transaction
        if request_id == expected_id {
            Ok((number(&mut response)?, response))
        } else {
            Err(malformed())
        }
    }

    pub(crate) async fn close(self) {
        let _ = self.get_and_close(None, &[]).await;
    }

    async fn send(&mut self, request: &[u8]) -> Result<(), Error> {
        let mut frame = BytesMut::with_capacity(4 + request.len());
        put_frame(&mut frame, request);
        self.write(&frame).await
    }

    async fn write(&mut self, frames: &[u8]) -> Result<(), Error> {
        self.stream
            .write_all(frames)
            .await
            .map_err(|error| from_io_error(&error))?;
        self.stream.flush().await.map_err(|error| from_io_error(&error))
    }

    async fn receive(&mut self) -> Result<Bytes, Error> {
        let length = self.stream.read_u32().await.map_err(|error| from_io_error(&error))? as usize;
        if length > self.response_max {
            return Err(malformed());
        }
        let mut response = BytesMut::zeroed(length);
        self.stream
            .read_exact(&mut response)
            .await
            .map_err(|error| from_io_error(&error))?;
        Ok(response.freeze())
    }
}

fn number(response: &mut Bytes) -> Result<i32, Error> {
    response.try_get_i32().map_err(|_| malformed())
}

/// Reads a length and the bytes that follow. The length −1 means no data.
fn buffer(response: &mut Bytes) -> Result<Bytes, Error> {
    let length = usize::try_from(number(response)?).unwrap_or(0);
    if length > response.len() {
        Err(malformed())
    } else {
        Ok(response.split_to(length))
    }
}

fn put_frame(buffer: &mut BytesMut, bytes: &[u8]) {
    buffer.put_u32(u32::try_from(bytes.len()).unwrap_or(u32::MAX));
    buffer.put_slice(bytes);
}

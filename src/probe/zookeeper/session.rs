//! A read-only ZooKeeper session.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::kafka::io_errors::from_io_error;
use crate::kafka::security::SaslExchange;
use crate::kafka::{Error, ErrorKind};

/// ZooKeeper drops the session after this time if closing it fails.
const SESSION_TIMEOUT_MS: i32 = 6_000;
/// In bytes. The znodes have about 100.
const RESPONSE_MAX: usize = 64 * 1024;

// From `ZooDefs.OpCode` and `KeeperException.Code`.
const GET_DATA: i32 = 4;
const SASL: i32 = 102;
const CLOSE_SESSION: i32 = -11;
const OK: i32 = 0;
const NO_NODE: i32 = -101;
const NO_AUTH: i32 = -102;
const LOGIN_REQUIRED: i32 = -124;

pub(crate) fn malformed() -> Error {
    Error::new(ErrorKind::Malformed, "the response isn't valid for a Kafka cluster in ZooKeeper")
}

pub(crate) struct Session<S> {
    stream: S,
    request_id: i32,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Session<S> {
    pub(crate) async fn open(stream: S) -> Result<Self, Error> {
        let mut session = Self { stream, request_id: 0 };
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
        let (_, timeout) = (number(&mut response)?, number(&mut response)?);
        if timeout <= 0 {
            return Err(Error::new(ErrorKind::ErrorCode, "ZooKeeper rejects new sessions"));
        }
        Ok(session)
    }

    pub(crate) async fn log_in(&mut self, mut exchange: SaslExchange) -> Result<(), Error> {
        let rejected = || Error::new(ErrorKind::Denied, "ZooKeeper rejects the Kerberos login");
        let mut message = exchange.first();
        loop {
            let id = self.request(SASL, &message, &[]).await?;
            let (code, response) = self.response(id).await?;
            if code != OK {
                return Err(rejected());
            }
            match exchange.next(&response).map_err(|_| rejected())? {
                Some(next) => message = next,
                None => return Ok(()),
            }
        }
    }

    /// Sends all requests before it reads a response. An item is `None` if there is no such znode.
    pub(crate) async fn get(&mut self, paths: &[String]) -> Result<Vec<Option<Bytes>>, Error> {
        const NO_WATCH: u8 = 0;
        let mut ids = Vec::new();
        for path in paths {
            ids.push(self.request(GET_DATA, path.as_bytes(), &[NO_WATCH]).await?);
        }
        let mut data = Vec::new();
        for (id, path) in ids.into_iter().zip(paths) {
            data.push(self.data(id, path).await?);
        }
        Ok(data)
    }

    async fn data(&mut self, request_id: i32, path: &str) -> Result<Option<Bytes>, Error> {
        match self.response(request_id).await? {
            (OK, data) => Ok(Some(data)),
            (NO_NODE, _) => Ok(None),
            (NO_AUTH, _) => Err(Error::new(ErrorKind::Denied, format!("ZooKeeper requires a login for {path}"))),
            (LOGIN_REQUIRED, _) => Err(Error::new(ErrorKind::Denied, "ZooKeeper requires a login")),
            (code, _) => Err(Error::new(ErrorKind::ErrorCode, format!("reading {path} failed with error {code}"))),
        }
    }

    /// Returns the id of the request.
    async fn request(&mut self, operation: i32, data: &[u8], rest: &[u8]) -> Result<i32, Error> {
        let mut request = BytesMut::new();
        self.request_id += 1;
        request.put_i32(self.request_id);
        request.put_i32(operation);
        request.put_i32(i32::try_from(data.len()).unwrap_or(i32::MAX));
        request.put_slice(data);
        request.put_slice(rest);
        self.send(&request).await?;
        Ok(self.request_id)
    }

    /// Returns the error code, and the data if there is any.
    async fn response(&mut self, expected_id: i32) -> Result<(i32, Bytes), Error> {
        let mut response = self.receive().await?;
        let request_id = number(&mut response)?;
        response.try_get_i64().map_err(|_| malformed())?; // Transaction
        match number(&mut response)? {
            _ if request_id != expected_id => Err(malformed()),
            OK => {
                // −1 means no data.
                let length = usize::try_from(number(&mut response)?).unwrap_or(0);
                if length > response.len() { Err(malformed()) } else { Ok((OK, response.split_to(length))) }
            }
            code => Ok((code, Bytes::new())),
        }
    }

    pub(crate) async fn close(mut self) {
        let mut request = BytesMut::new();
        request.put_i32(self.request_id + 1);
        request.put_i32(CLOSE_SESSION);
        // ZooKeeper closes the connection after its response. If anything fails, the session expires.
        if self.send(&request).await.is_ok() {
            let _ = self.receive().await;
        }
    }

    async fn send(&mut self, request: &[u8]) -> Result<(), Error> {
        let mut frame = BytesMut::with_capacity(4 + request.len());
        frame.put_u32(u32::try_from(request.len()).unwrap_or(u32::MAX));
        frame.put_slice(request);
        self.stream.write_all(&frame).await.map_err(|error| from_io_error(&error))?;
        self.stream.flush().await.map_err(|error| from_io_error(&error))
    }

    async fn receive(&mut self) -> Result<Bytes, Error> {
        let length = self.stream.read_u32().await.map_err(|error| from_io_error(&error))? as usize;
        if length > RESPONSE_MAX {
            return Err(malformed());
        }
        let mut response = BytesMut::zeroed(length);
        self.stream.read_exact(&mut response).await.map_err(|error| from_io_error(&error))?;
        Ok(response.freeze())
    }
}

fn number(response: &mut Bytes) -> Result<i32, Error> {
    response.try_get_i32().map_err(|_| malformed())
}

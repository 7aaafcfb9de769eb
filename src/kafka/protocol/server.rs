//! Decodes requests and encodes responses for simulated nodes.
//! Simulated nodes only listen on 127.0.0.1, so requests are trusted.

use bytes::Bytes;
use kafka_protocol::messages::ResponseHeader;
use kafka_protocol::protocol::{Encodable, HeaderVersion};

use crate::kafka::protocol::reader::{Malformed, Reader};
use crate::kafka::protocol::{ApiRequest, framed};

/// The maximum size of a request in bytes, without the length prefix.
pub const REQUEST_LIMIT: usize = 512 * 1024;

/// A request whose body hasn't been decoded.
#[derive(Debug, Clone)]
pub struct RawRequest {
    pub key: i16,
    pub version: i16,
    pub correlation_id: i32,
    /// Starts with the tagged fields of the header, if the version has them.
    body: Bytes,
}

impl RawRequest {
    /// `frame` starts after the length prefix.
    pub fn read(mut frame: Bytes) -> Result<Self, Malformed> {
        let mut reader = Reader::new(&frame);
        let key = reader.short()?;
        let version = reader.short()?;
        let correlation_id = reader.int()?;
        reader.raw_text()?; // ClientId
        let body = frame.split_off(frame.len() - reader.left());
        Ok(Self {
            key,
            version,
            correlation_id,
            body,
        })
    }

    pub fn decode_body<A: ApiRequest>(&self) -> Result<A, String> {
        let mut reader = Reader::flexible(&self.body);
        if A::header_version(self.version) >= 2 {
            reader.tags().map_err(|error| error.to_string())?;
        }
        A::decode(&mut self.body.slice_ref(reader.rest()), self.version).map_err(|error| error.to_string())
    }

    /// Encodes a response with its length prefix.
    pub fn encode_response<A: ApiRequest>(&self, response: &A::Response) -> Result<Bytes, String> {
        self.encode_response_in_version::<A>(self.version, response)
    }

    /// Encodes a response in another version, which Kafka only does for requests in an unsupported version (KIP-511).
    pub fn encode_response_in_version<A: ApiRequest>(
        &self,
        version: i16,
        response: &A::Response,
    ) -> Result<Bytes, String> {
        let header = ResponseHeader::default().with_correlation_id(self.correlation_id);
        framed(|frame| {
            header.encode(frame, A::Response::header_version(version))?;
            response.encode(frame, version)
        })
    }
}

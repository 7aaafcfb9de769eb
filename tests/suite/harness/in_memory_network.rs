//! An in-memory `Network` for silent, slow and broken nodes, under a paused clock.

use async_trait::async_trait;
use kraft_check::kafka;
use kraft_check::kafka::connection::Limits;
use kraft_check::kafka::stream::Stream;
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;
use support::simulated::refused;

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::messages::api_versions_response::ApiVersion;
use kafka_protocol::messages::metadata_response::MetadataResponseBroker;
use kafka_protocol::messages::{ApiVersionsResponse, BrokerId, MetadataResponse, ResponseHeader};
use kafka_protocol::protocol::{Encodable, StrBytes};
use kraft_check::probe::Address;
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network};
use kraft_check::probe::snapshot::{Endpoint, Error, NodeId, NodeKind};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, duplex};

#[derive(Debug, Clone)]
pub(crate) enum Behavior {
    /// Responds as a ZooKeeper broker that lists these brokers.
    Broker(Vec<(NodeId, u16)>),
    /// Accepts connections but never responds.
    Silent,
    /// Responds as a broker. Only the first response has no delay.
    Slow(Duration),
    /// Responds as a broker, with this delay before each byte.
    Drips(Duration),
    /// Responds as a broker, and closes the connection after this many bytes.
    Cut(usize),
    /// Panics during connect, as a bug in our code would.
    Breaks,
}

/// A metrics endpoint with this text never responds.
pub(crate) const SILENT_PAGE: &str = "silent";

/// Nodes by port, and metrics by URL.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    pub(crate) nodes: BTreeMap<u16, Behavior>,
    pub(crate) scrapes: BTreeMap<String, String>,
}

pub(crate) fn endpoint(port: u16) -> Endpoint {
    Endpoint {
        host: "node.example".to_owned(),
        port,
    }
}

pub(crate) fn address(port: u16) -> Address {
    Address {
        id: None,
        endpoint: endpoint(port),
    }
}

#[async_trait]
impl Network for Memory {
    async fn connect(&self, _: NodeKind, endpoint: &Endpoint, _: Limits) -> Result<Box<dyn Stream>, kafka::Error> {
        let manner = self.nodes.get(&endpoint.port).cloned().ok_or_else(refused)?;
        assert!(!matches!(manner, Behavior::Breaks), "simulated panic during connect");
        let (ours, theirs) = duplex(64 * 1024);
        tokio::spawn(serve(theirs, manner));
        Ok(Box::new(ours))
    }

    async fn scrape(&self, request: &HttpRequest) -> Result<HttpResponse, Error> {
        match self.scrapes.get(&request.url) {
            Some(scrape) if scrape == SILENT_PAGE => std::future::pending().await,
            scrape => scrape.map(HttpResponse::ok).ok_or_else(refused),
        }
    }
}

pub(crate) async fn serve<S: AsyncRead + AsyncWrite + Unpin>(mut stream: S, manner: Behavior) -> io::Result<()> {
    let brokers = match &manner {
        Behavior::Broker(brokers) => brokers.clone(),
        _ => Vec::new(),
    };
    let mut sent = 0;
    loop {
        let length = stream.read_u32().await?;
        let mut request = vec![0; length as usize];
        stream.read_exact(&mut request).await?;
        let answer = answer(&request, &brokers);
        match manner {
            Behavior::Silent => std::future::pending().await,
            Behavior::Slow(pause) => {
                tokio::time::sleep(if sent == 0 { Duration::ZERO } else { pause }).await;
                stream.write_all(&answer).await?;
                sent += answer.len();
            }
            Behavior::Drips(pause) => {
                for byte in answer {
                    tokio::time::sleep(pause).await;
                    stream.write_u8(byte).await?;
                }
            }
            Behavior::Cut(limit) => {
                let rest = answer.len().min(limit - sent);
                stream.write_all(&answer[..rest]).await?;
                sent += rest;
                if sent == limit {
                    return Ok(());
                }
            }
            _ => stream.write_all(&answer).await?,
        }
    }
}

/// Total size of the responses of a broker that lists no other brokers, in bytes.
pub(crate) fn total_response_size() -> usize {
    let request = |key: i16, version: i16| {
        let mut bytes = BytesMut::new();
        bytes.put_i16(key);
        bytes.put_i16(version);
        bytes.put_i32(1);
        bytes
    };
    answer(&request(18, 3), &[]).len() + answer(&request(3, 12), &[]).len()
}

fn answer(request: &[u8], brokers: &[(NodeId, u16)]) -> Bytes {
    let number = |at: usize| i16::from_be_bytes([request[at], request[at + 1]]);
    let key = number(0);
    let version = number(2);
    let correlation_id = i32::from_be_bytes([request[4], request[5], request[6], request[7]]);
    let mut body = BytesMut::new();
    let header = ResponseHeader::default().with_correlation_id(correlation_id);
    match key {
        18 => {
            header.encode(&mut body, 0).expect("a header");
            let lists = |key| ApiVersion::default().with_api_key(key).with_max_version(12);
            let response = ApiVersionsResponse::default().with_api_keys([0, 3, 4, 5, 6, 18].map(lists).to_vec());
            response.encode(&mut body, version).expect("an answer");
        }
        3 => {
            header.encode(&mut body, 1).expect("a header");
            let broker = |(id, port): &(NodeId, u16)| {
                let broker = MetadataResponseBroker::default()
                    .with_node_id(BrokerId(*id))
                    .with_port(i32::from(*port));
                broker.with_host(StrBytes::from_static_str("node.example"))
            };
            let response = MetadataResponse::default().with_brokers(brokers.iter().map(broker).collect());
            response.encode(&mut body, version).expect("an answer");
        }
        other => panic!("received a request for API {other}, which this node doesn't support"),
    }
    let mut frame = BytesMut::new();
    frame.put_u32(u32::try_from(body.len()).expect("a small answer"));
    frame.extend_from_slice(&body);
    frame.freeze()
}

//! An HTTP server on loopback that records its requests, and a probe of one metrics endpoint.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use kraft_check::facts::migration_state::MIGRATION_STATE;
use kraft_check::facts::subject::Subject;
use kraft_check::facts::values::ZkMigrationState;
use kraft_check::facts::view::ClusterView;
use kraft_check::kafka::connection::Limits;
use kraft_check::probe::network::TcpNetwork;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::{Error, ErrorKind, Metrics, MetricsOwner, Probe, Snapshot};
use kraft_check::probe::{Plan, probe};
use kraft_check::report::Report;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use support::answers;
use support::answers::leader;
use support::simulated::empty_plan;
use tokio::time::Instant;

use crate::wire::hostile_peers::peer;

pub(crate) const LEADER: i32 = 3001;

#[derive(Debug, Clone)]
pub(crate) struct ReceivedRequest {
    pub(crate) method: String,
    pub(crate) path: String,
    pub(crate) authorization: Option<String>,
    pub(crate) body: String,
}

pub(crate) struct Server {
    pub(crate) port: u16,
    asked: Arc<Mutex<Vec<ReceivedRequest>>>,
}

impl Server {
    /// `answer` returns the status code and the body.
    pub(crate) fn new(answer: impl Fn(&ReceivedRequest) -> (u16, String) + Send + Sync + 'static) -> Self {
        Self::behind(None, answer)
    }

    pub(crate) fn behind(
        tls: Option<Arc<ServerConfig>>,
        answer: impl Fn(&ReceivedRequest) -> (u16, String) + Send + Sync + 'static,
    ) -> Self {
        let asked = Arc::new(Mutex::new(Vec::new()));
        let kept = Arc::clone(&asked);
        let port = peer(move |tcp: TcpStream| {
            let answer = |request: ReceivedRequest| {
                let answer = answer(&request);
                kept.lock().expect("the list").push(request);
                answer
            };
            let _ended = match &tls {
                None => converse(tcp, answer),
                Some(config) => {
                    let connection = ServerConnection::new(Arc::clone(config)).expect("a connection");
                    converse(StreamOwned::new(connection, tcp), answer)
                }
            };
        });
        Self { port, asked }
    }

    pub(crate) fn url(&self, path: &str) -> String {
        format!("http://127.0.0.1:{}{path}", self.port)
    }

    /// Returns the requests in order, each as `METHOD path`.
    pub(crate) fn questions(&self) -> Vec<String> {
        let asked = self.asked.lock().expect("the list");
        asked
            .iter()
            .map(|asked| format!("{} {}", asked.method, asked.path))
            .collect()
    }
}

fn converse(stream: impl Read + Write, answer: impl Fn(ReceivedRequest) -> (u16, String)) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let mut line = String::new();
        stream.read_line(&mut line)?;
        let mut words = line.split_ascii_whitespace().map(ToOwned::to_owned);
        let (Some(method), Some(path)) = (words.next(), words.next()) else {
            return Ok(());
        };
        let mut asked = ReceivedRequest {
            method,
            path,
            authorization: None,
            body: String::new(),
        };
        let mut length = 0;
        loop {
            let mut line = String::new();
            stream.read_line(&mut line)?;
            let Some((name, value)) = line.trim_end().split_once(": ") else {
                break;
            };
            match name.to_lowercase().as_str() {
                "authorization" => asked.authorization = Some(value.to_owned()),
                "content-length" => length = value.parse().expect("a length"),
                _ => {}
            }
        }
        let mut body = vec![0; length];
        stream.read_exact(&mut body)?;
        asked.body = String::from_utf8(body).expect("text");
        let is_cached = asked.path.contains("cached");
        let (code, text) = answer(asked);
        let more = match code {
            302 => "Location: /moved\r\n",
            _ if is_cached => "Age: 3600\r\n",
            _ => "",
        };
        let head = format!("HTTP/1.1 {code} X\r\n{more}Content-Length: {}\r\n\r\n", text.len());
        stream.get_mut().write_all(format!("{head}{text}").as_bytes())?;
        stream.get_mut().flush()?;
    }
}

/// Probes only this metrics endpoint, as the leader's.
pub(crate) fn probe_at(url: &str, access: ClientSecurity) -> Probe {
    let plan = Plan {
        scrapes: BTreeMap::from([(MetricsOwner::Id(LEADER), url.to_owned())]),
        ..empty_plan(Duration::from_secs(2), 1)
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    let network = Arc::new(ConnectionPool::new(TcpNetwork::new(access)));
    runtime.block_on(async { probe(&network, &plan, Instant::now() + Duration::from_secs(10)).await })
}

pub(crate) fn scrape(probe: &Probe) -> Result<&Metrics, &Error> {
    probe.scrapes[0].metrics.result.as_ref()
}

/// The id and message of the problem or warning that names this URL.
pub(crate) fn error_of<'a>(url: &str, report: &'a Report) -> Option<(&'static str, &'a str)> {
    let problems = report
        .problems
        .iter()
        .map(|problem| (problem.id, problem.message.as_str()));
    let warnings = report
        .warnings
        .iter()
        .map(|warning| (warning.id, warning.message.as_str()));
    let is_error = |id: &str| ErrorKind::all().any(|kind| kind.id() == id);
    problems
        .chain(warnings)
        .find(|(id, message)| is_error(id) && message.contains(url))
}

/// Adds a leader whose responses prove nothing, so that the verdict depends on the metrics endpoint.
pub(crate) fn snapshot(mut probe: Probe) -> Snapshot {
    let mut leader = leader(LEADER, &[]);
    leader
        .api_versions
        .result
        .as_mut()
        .expect("it answers")
        .zk_migration_ready = Some(false);
    probe.nodes.push(leader);
    answers::snapshot(&[], &[LEADER], [probe])
}

pub(crate) fn state(url: &str) -> Result<ZkMigrationState, Error> {
    let snapshot = snapshot(probe_at(url, ClientSecurity::default()));
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    MIGRATION_STATE
        .read(&view, Subject::Quorum)
        .map(|seen| seen.value)
        .map_err(|unseen| unseen.error)
}

pub(crate) fn limits() -> Limits {
    Limits {
        deadline: Instant::now() + Duration::from_secs(30),
        request_timeout: Duration::from_secs(5),
    }
}

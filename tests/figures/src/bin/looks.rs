//! Probes a cluster repeatedly, with reused or with new connections.
//! Writes the number of connections into a file.

use std::env;
use std::ffi::OsString;
use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use kraft_check::kafka;
use kraft_check::cli::{Cli, Command};
use kraft_check::cli::config::{Input, Live, resolve};
use kraft_check::cli::config::file::ConfigCache;
use kraft_check::cli::config::layers::load;
use kraft_check::probe::{Plan, probe};
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network, TcpNetwork};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::{Depth, Endpoint, Error, NodeKind};
use tokio::time::Instant;

struct Counted {
    sockets: TcpNetwork,
    connected: Arc<AtomicUsize>,
}

impl Network for Counted {
    type Stream = <TcpNetwork as Network>::Stream;

    async fn connect(&self, node_kind: NodeKind, endpoint: &Endpoint) -> Result<Self::Stream, kafka::Error> {
        self.connected.fetch_add(1, Ordering::Relaxed);
        self.sockets.connect(node_kind, endpoint).await
    }

    async fn page(&self, request: &HttpRequest) -> Result<HttpResponse, Error> {
        self.sockets.page(request).await
    }
}

fn main() {
    let words: Vec<String> = env::args().skip(1).collect();
    let [way, count, file, config] = words.as_slice() else { panic!("looks reused|new PROBES FILE CONFIG") };
    let (plan, access) = plan(config);
    let connected = Arc::new(AtomicUsize::new(0));
    let pool = || {
        let network = Counted { sockets: TcpNetwork::new(access.clone()), connected: Arc::clone(&connected) };
        Arc::new(ConnectionPool::new(network))
    };
    let mut network = pool();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
    for _probe in 0..count.parse().expect("a number of probes") {
        if way == "new" {
            network = pool();
        }
        let seen = runtime.block_on(probe(&network, &plan, Instant::now() + plan.request_timeout));
        assert!(seen.nodes.iter().all(|node| node.api_versions.result.is_ok()), "every node answers");
    }
    fs::write(file, connected.load(Ordering::Relaxed).to_string()).expect("a written file");
}

fn plan(config: &str) -> (Plan, ClientSecurity) {
    let line = ["kraft-check", "status", "--config", config].map(OsString::from);
    let Ok((Cli { command: Command::Status(args), .. }, settings)) = load(&line, None, &ConfigCache::new()) else {
        panic!("a command line")
    };
    match resolve(&args.probe, Depth::Stage, &settings.expect("a config file")) {
        Ok(Input::Live(Live { plan, access, .. })) => (plan, access),
        _ => panic!("no nodes in {config}"),
    }
}

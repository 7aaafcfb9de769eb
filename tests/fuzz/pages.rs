//! Fuzzes metrics endpoints. Each response is rejected, or its samples are numbers and the cluster can be judged.

#![no_main]

mod evaluated;
mod memory;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::str::from_utf8;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use kraft_check::kafka;
use kraft_check::kafka::connection::Limits;
use kraft_check::kafka::stream::Stream;
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{
    Endpoint, Error, Gauge, MetricName, MetricsOwner, NodeKind, Response, Scrape, Snapshot, recording,
};
use kraft_check::probe::{Plan, probe};
use libfuzzer_sys::{Corpus, fuzz_target};
use support::simulated::empty_plan;
use tokio::runtime::{Builder, Runtime};
use tokio::time::Instant;

/// A cluster in the middle of its migration, with one controller.
const CLUSTER: &str = include_str!("../../protocol-fixtures/3.9.2/smallest/04-broker-on-kraft.json");
const LEADER: i32 = 3001;
const IN_TIME: Duration = Duration::from_hours(1);

/// A Prometheus endpoint and a Jolokia agent. Only Jolokia responds with an array.
const METRICS: &str = "http://c1.example/metrics";
const AGENT: &str = "http://c1.example/jolokia";

/// Serves one metrics response and refuses Kafka connections.
struct OnePage(String);

#[async_trait]
impl Network for OnePage {
    async fn connect(&self, _: NodeKind, _: &Endpoint, _: Limits) -> Result<Box<dyn Stream>, kafka::Error> {
        Err(kafka::Error::new(kafka::ErrorKind::Refused, "connection refused"))
    }

    async fn scrape(&self, _: &HttpRequest) -> Result<HttpResponse, Error> {
        Ok(HttpResponse::ok(self.0.clone()))
    }
}

thread_local! {
    static RUNTIME: Runtime = Builder::new_current_thread().enable_time().build().expect("a runtime");
    static SNAPSHOT: RefCell<Snapshot> = RefCell::new(snapshot());
}

fn snapshot() -> Snapshot {
    let own = MetricName {
        gauge: Gauge::ZkMigrationState,
        name: "migration_phase".to_owned(),
        labels: vec![("what".to_owned(), "state".to_owned())],
    };
    let cluster = recording::read(CLUSTER).expect("a recording");
    Snapshot {
        metric_names: vec![own],
        ..cluster
    }
}

/// Runs a probe that only reads the metrics endpoint.
fn read(text: &str, metric_names: &[MetricName]) -> Vec<Scrape> {
    let url = if text.trim_start().starts_with('[') {
        AGENT
    } else {
        METRICS
    };
    let plan = Plan {
        scrapes: BTreeMap::from([(MetricsOwner::Id(LEADER), url.to_owned())]),
        metric_names: metric_names.to_vec(),
        ..empty_plan(IN_TIME, 1)
    };
    let network = Arc::new(ConnectionPool::new(OnePage(text.to_owned())));
    RUNTIME.with(|runtime| {
        runtime
            .block_on(async { probe(&network, &plan, Instant::now() + IN_TIME).await })
            .scrapes
    })
}

fuzz_target!(|bytes: &[u8]| -> Corpus {
    // Responses that aren't UTF-8 are rejected earlier.
    let Ok(text) = from_utf8(bytes) else {
        return Corpus::Reject;
    };
    SNAPSHOT.with_borrow_mut(|snapshot| {
        let scrapes = read(text, &snapshot.metric_names);
        let [
            Scrape {
                metrics: Response { result: Ok(scrape), .. },
                ..
            },
        ] = scrapes.as_slice()
        else {
            return;
        };
        for sample in &scrape.samples {
            assert!(sample.value.parse::<f64>().is_ok(), "{sample:?} is no number");
        }
        if let Some(probe) = snapshot.probes.last_mut() {
            probe.scrapes = scrapes;
        }
        evaluated::judge(snapshot);
    });
    Corpus::Keep
});

//! Probes of nodes that are silent, slow, disconnect early or cause a panic, with a paused clock.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{ErrorKind, MetricsOwner, Node, Probe};
use kraft_check::probe::{Address, Plan, probe};
use support::simulated::empty_plan;
use tokio::time::Instant;

use crate::harness::in_memory_network::{Behavior, Memory, SILENT_PAGE, address, endpoint, total_response_size};

const REQUEST: Duration = Duration::from_secs(5);

fn plan(brokers: Vec<Address>) -> Plan {
    Plan {
        brokers,
        ..empty_plan(REQUEST, 8)
    }
}

async fn probe_at(
    nodes: impl IntoIterator<Item = (u16, Behavior)>,
    brokers: Vec<Address>,
    within: Duration,
) -> (Probe, Duration) {
    probe_with(nodes, &plan(brokers), within).await
}

async fn probe_with(
    nodes: impl IntoIterator<Item = (u16, Behavior)>,
    plan: &Plan,
    within: Duration,
) -> (Probe, Duration) {
    let scrapes = plan
        .scrapes
        .values()
        .map(|url| (url.clone(), SILENT_PAGE.to_owned()))
        .collect();
    let memory = Memory {
        nodes: nodes.into_iter().collect(),
        scrapes,
    };
    let began = Instant::now();
    let probe = probe(&Arc::new(ConnectionPool::new(memory)), plan, began + within).await;
    (probe, began.elapsed())
}

fn node(probe: &Probe, port: u16) -> &Node {
    probe
        .nodes
        .iter()
        .find(|node| node.endpoint == endpoint(port))
        .expect("a node of the probe")
}

fn why(probe: &Probe, port: u16) -> ErrorKind {
    node(probe, port)
        .api_versions
        .result
        .as_ref()
        .expect_err("no ApiVersions response")
        .kind
}

#[tokio::test(start_paused = true)]
async fn metadata_with_more_than_10000_brokers_is_rejected() {
    let list = |count: i32| (1..=count).map(|id| (id, 1)).collect();
    let (probe, _) = probe_at([(1, Behavior::Broker(list(10_001)))], vec![address(1)], REQUEST).await;
    let error = node(&probe, 1).metadata.result.as_ref().expect_err("too many");
    assert_eq!(
        (error.kind, error.message.contains("more than 10000 brokers")),
        (ErrorKind::TooLarge, true),
        "{}",
        error.message
    );
    let (probe, _) = probe_at([(1, Behavior::Broker(list(10_000)))], vec![address(1)], REQUEST).await;
    assert!(node(&probe, 1).metadata.result.is_ok());
}

#[tokio::test(start_paused = true)]
async fn silent_node_times_out_without_affecting_others() {
    let nodes = [(1, Behavior::Broker(Vec::new())), (2, Behavior::Silent)];
    let (probe, took) = probe_at(nodes, vec![address(1), address(2)], Duration::from_mins(1)).await;
    assert!(node(&probe, 1).metadata.result.is_ok());
    assert_eq!(why(&probe, 2), ErrorKind::TimedOut);
    assert_eq!(took, REQUEST);
}

/// As for one of several clusters.
#[tokio::test(start_paused = true)]
async fn only_the_first_response_has_a_shorter_timeout() {
    let first = Duration::from_secs(2);
    let scrapes = BTreeMap::from([(MetricsOwner::Id(1), "http://node.example/metrics".to_owned())]);
    let plan = Plan {
        first_response_timeout: Some(first),
        scrapes,
        ..plan(vec![address(1)])
    };
    let (silent, took) = probe_with([(1, Behavior::Silent)], &plan, Duration::from_mins(1)).await;
    let error = node(&silent, 1).api_versions.result.as_ref().expect_err("no response");
    assert_eq!(
        (&*error.message, took),
        ("no answer within 2 s", first),
        "nor does the probe wait for metrics"
    );

    let (slow, took) = probe_with([(1, Behavior::Slow(first * 2))], &plan, Duration::from_mins(1)).await;
    assert!(node(&slow, 1).metadata.result.is_ok());
    assert_eq!(took, plan.page_timeout, "a living cluster can have slow metrics");
}

#[tokio::test(start_paused = true)]
async fn probe_ends_at_its_deadline() {
    let ports = 1..=200;
    let nodes = ports.clone().map(|port| (port, Behavior::Silent));
    let within = Duration::from_secs(12);
    let (probe, took) = probe_at(nodes, ports.clone().map(address).collect(), within).await;
    assert_eq!(took, within);
    assert_eq!(probe.nodes.len(), 200, "every node is listed in the probe");
    assert!(ports.into_iter().all(|port| why(&probe, port) == ErrorKind::TimedOut));
}

#[tokio::test(start_paused = true)]
async fn slowly_sending_node_times_out() {
    let nodes = [(1, Behavior::Drips(Duration::from_secs(1)))];
    let (probe, took) = probe_at(nodes, vec![address(1)], Duration::from_mins(1)).await;
    assert_eq!(why(&probe, 1), ErrorKind::TimedOut);
    assert_eq!(took, REQUEST);
}

#[tokio::test(start_paused = true)]
async fn truncated_response_is_never_accepted() {
    let whole = total_response_size();
    for limit in 0..whole {
        let (probe, _) = probe_at([(1, Behavior::Cut(limit))], vec![address(1)], Duration::from_mins(1)).await;
        let node = node(&probe, 1);
        let reason = match &node.api_versions.result {
            Err(error) => error.kind,
            Ok(_) => {
                node.metadata
                    .result
                    .as_ref()
                    .expect_err("an error for a truncated response")
                    .kind
            }
        };
        assert_eq!(reason, ErrorKind::Closed, "after {limit} of {whole} bytes");
    }
}

#[tokio::test(start_paused = true)]
async fn panic_for_one_node_does_not_affect_others() {
    let nodes = [(1, Behavior::Broker(Vec::new())), (2, Behavior::Breaks)];
    let (probe, _) = probe_at(nodes, vec![address(1), address(2)], Duration::from_mins(1)).await;
    assert!(node(&probe, 1).metadata.result.is_ok());
    assert_eq!(why(&probe, 2), ErrorKind::Internal);
}

#[tokio::test(start_paused = true)]
async fn brokers_are_discovered_from_metadata_and_probed_once() {
    let all = vec![(1, 1), (2, 2), (3, 3)];
    let nodes = [
        (1, Behavior::Broker(all.clone())),
        (2, Behavior::Broker(all)),
        (3, Behavior::Silent),
    ];
    let (probe, _) = probe_at(nodes, vec![address(1)], Duration::from_mins(1)).await;
    let ports: Vec<u16> = probe.nodes.iter().map(|node| node.endpoint.port).collect();
    assert_eq!(ports, [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn configured_address_overrides_the_advertised_one() {
    let nodes = [
        (1, Behavior::Broker(vec![(1, 1), (2, 22)])),
        (2, Behavior::Broker(vec![(1, 1), (2, 22)])),
    ];
    let by_hand = Address {
        id: Some(2),
        endpoint: endpoint(2),
    };
    let (probe, _) = probe_at(nodes, vec![address(1), by_hand], Duration::from_mins(1)).await;
    let ports: Vec<u16> = probe.nodes.iter().map(|node| node.endpoint.port).collect();
    assert_eq!(ports, [1, 2], "the advertised port 22 is not used");
}

//! Hand-written node responses, for rules that combine several responses.

use std::time::Duration;

use kraft_check::cli::values;
use kraft_check::kafka::ErrorKind;
use kraft_check::probe::snapshot::{
    ApiVersions, ClusterCheck, Depth, Endpoint, Error, Expected, Features, Listener, Metadata, MetadataLog, Metrics,
    MetricsOwner, Node, NodeId, NodeKind, Probe, Quorum, QuorumInfo, Registration, Replica, Response, Sample, Scrape,
    Snapshot, StateRecord, Timestamp, Waiver,
};
use kraft_check::questions::wait::Rules;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::Report;
use std::collections::{BTreeMap, BTreeSet};

/// The leader's clock, in milliseconds.
pub const NOW: i64 = 1_000_000;

pub fn probe_response<T>(said: Result<T, Error>) -> Response<T> {
    Response {
        at: Timestamp(0),
        latency_us: 0,
        version: 3,
        result: said,
    }
}

pub fn silent<T>() -> Response<T> {
    probe_response(Err(Error::new(ErrorKind::TimedOut, "no answer in time")))
}

pub fn place(port: u16) -> Endpoint {
    Endpoint {
        host: "node.example".to_owned(),
        port,
    }
}

/// API keys that distinguish the node types.
pub const ON_ZOOKEEPER: &[i16] = &[0, 1, 3, 4, 5, 6];
pub const ON_KRAFT: &[i16] = &[0, 1, 3];
pub const CONTROLLER: &[i16] = &[1, 52];

fn node(kind: NodeKind, given: Option<NodeId>, port: u16, keys: &[i16], flag: bool) -> Node {
    // Kafka 3.9 supports Fetch up to version 17.
    let apis = keys.iter().map(|key| (*key, 0, 17)).collect();
    Node {
        node_kind: kind,
        configured_id: given,
        endpoint: place(port),
        peer: None,
        certificate: None,
        inner_listener: None,
        found: None,
        api_versions: probe_response(Ok(ApiVersions {
            apis,
            zk_migration_ready: Some(flag),
            features: Features::default(),
            finalized_features: Vec::new(),
        })),
        metadata: silent(),
        quorum: silent(),
        cluster: silent(),
        configs: silent(),
        mechanisms: Response::default(),
        coordinators: None,
        cluster_check: Response::default(),
        log: Response::default(),
        topics: Response::default(),
        leader_epochs: Response::default(),
        refused_epochs: Response::default(),
        reported_id: Response::default(),
        missing_topics: Response::default(),
        min_isr: Response::default(),
        eligible_leaders: Response::default(),
        log_ends: Response::default(),
        ends_as_follower: Response::default(),
        ends_as_leader: Response::default(),
        reassignments: Response::default(),
        log_dirs: Response::default(),
        upgrade: None,
        old_members: Response::default(),
        throttled_replicas: Response::default(),
        unclean_elections: Response::default(),
        leaving: Response::default(),
    }
}

pub fn broker(id: NodeId, keys: &[i16], flag: bool) -> Node {
    let node = node(
        NodeKind::Broker,
        Some(id),
        u16::try_from(id).expect("a small id"),
        keys,
        flag,
    );
    Node {
        metadata: lists(&[(id, node.endpoint.port)]),
        ..node
    }
}

pub fn lists(brokers: &[(NodeId, u16)]) -> Response<Metadata> {
    let brokers = brokers.iter().map(|(id, port)| (*id, place(*port))).collect();
    probe_response(Ok(Metadata {
        cluster_id: None,
        brokers,
        controller_ids: vec![1, 2],
    }))
}

pub fn broker_at(port: u16, brokers: &[(NodeId, u16)]) -> Node {
    Node {
        metadata: lists(brokers),
        ..node(NodeKind::Broker, None, port, ON_KRAFT, false)
    }
}

pub fn standby(id: NodeId) -> Node {
    let node = node(
        NodeKind::Controller,
        Some(id),
        u16::try_from(id).expect("a small id"),
        CONTROLLER,
        true,
    );
    Node {
        quorum: probe_response(Ok(Quorum::NotLeader)),
        ..node
    }
}

/// `others` lists the other voters, with the milliseconds since their last fetch.
pub fn leader(id: NodeId, others: &[(NodeId, Option<i64>)]) -> Node {
    let replica = |id, ago: Option<i64>| {
        let then = ago.map(|ago| NOW - ago);
        Replica {
            id,
            log_end_offset: 9,
            last_fetch: then,
            last_caught_up: then,
        }
    };
    let mut voters = vec![replica(id, Some(0))];
    voters.extend(others.iter().map(|(id, ago)| replica(*id, *ago)));
    let leadership = QuorumInfo {
        leader: id,
        epoch: 3,
        high_watermark: 9,
        voters,
        observers: Vec::new(),
        nodes: Vec::new(),
        directories: BTreeMap::new(),
    };
    Node {
        quorum: probe_response(Ok(Quorum::Leader(leadership))),
        cluster_check: cluster_check(true),
        ..standby(id)
    }
}

pub fn cluster_check(matches: bool) -> Response<ClusterCheck> {
    probe_response(Ok(ClusterCheck {
        cluster_id: Some("one".to_owned()),
        matches: Some(matches),
        leader: None,
        epoch: None,
    }))
}

pub fn leadership(node: &mut Node) -> &mut QuorumInfo {
    match &mut node.quorum.result {
        Ok(Quorum::Leader(leadership)) => leadership,
        other => panic!("not a leader: {other:?}"),
    }
}

/// `state` is the value of `ZkMigrationState`.
pub fn scrape(id: NodeId, state: f64) -> Scrape {
    let gauge = |name: &str, value: String| Sample {
        name: format!("kafka_controller_kafkacontroller_{name}"),
        labels: Vec::new(),
        value,
    };
    // The leader's log has nine records in these tests.
    let samples = vec![
        gauge("zkmigrationstate", state.to_string()),
        gauge("lastappliedrecordoffset", "8".to_owned()),
    ];
    let scrape = Metrics {
        samples,
        ..Metrics::default()
    };
    Scrape {
        owner: MetricsOwner::Id(id),
        url: format!("http://node.example/{id}"),
        metrics: probe_response(Ok(scrape)),
    }
}

pub fn probe(nodes: impl Into<Vec<Node>>, scrapes: impl Into<Vec<Scrape>>) -> Probe {
    Probe {
        nodes: nodes.into(),
        scrapes: scrapes.into(),
        ..Probe::default()
    }
}

pub fn snapshot(brokers: &[NodeId], controllers: &[NodeId], probes: impl Into<Vec<Probe>>) -> Snapshot {
    let ids = |ids: &[NodeId]| (!ids.is_empty()).then(|| ids.iter().copied().collect::<BTreeSet<_>>());
    Snapshot {
        depth: Depth::Stage,
        expected: Expected {
            brokers: ids(brokers),
            controllers: ids(controllers),
            ..Expected::default()
        },
        metric_names: Vec::new(),
        probes: probes.into(),
    }
}

pub fn log(states: &[i8], brokers: impl Into<Vec<Registration>>) -> Response<Box<MetadataLog>> {
    let states = states.iter().map(|state| StateRecord {
        offset: Some(3),
        at: NOW - 600_000,
        state: *state,
    });
    probe_response(Ok(Box::new(MetadataLog {
        leader: 3001,
        epoch: 3,
        high_watermark: 9,
        last_append: NOW,
        states: states.collect(),
        features: vec![("metadata.version".to_owned(), 21)],
        brokers: brokers.into(),
        ..MetadataLog::default()
    })))
}

/// Registered an hour ago. The port equals the broker id.
pub fn registered(id: NodeId, migrating: bool) -> Registration {
    let endpoint = place(u16::try_from(id).expect("a small id"));
    Registration {
        id,
        epoch: 5,
        incarnation: "AAAAAAAAAAAAAAAAAAAAAA".to_owned(),
        migrating,
        fenced: false,
        in_controlled_shutdown: false,
        at: NOW - 3_600_000,
        listeners: vec![Listener {
            name: "PLAINTEXT".to_owned(),
            endpoint,
            security_protocol: 0,
        }],
        metadata_version: Some((21, 21)),
        log_dirs: Vec::new(),
    }
}

/// The defaults of the command-line flags, except for the interval.
pub const RULES: Rules = Rules {
    timeout: Duration::from_mins(15),
    interval: Duration::from_secs(5),
    is_interval_fixed: true,
    stable_for: Duration::ZERO,
    samples: 2,
    blocked_samples: 1,
    no_progress: None,
    slow_after: None,
    slow_repeat: None,
};

/// Every value that follows `--accept` in the text for people.
pub fn printed_acceptances(report: &Report) -> BTreeSet<Waiver> {
    let actions = Report {
        warnings: Vec::new(),
        ..report.clone()
    };
    let text = render(&actions, Format::Human, Style::default(), &[]);
    let lists = text
        .split("--accept")
        .skip(1)
        .filter_map(|rest| rest.get(1..)?.split_whitespace().next());
    lists
        .flat_map(|list| list.trim_end_matches('.').split(','))
        .filter_map(|text| values::waiver(text).ok())
        .collect()
}

//! Simulated clusters with SASL listeners: no login, successful logins and failed logins.
//! The tests run in memory under a paused clock, and once over TLS.

use async_trait::async_trait;
use kraft_check::kafka;
use kraft_check::kafka::connection::Limits;
use kraft_check::kafka::security::{Login, ScramHash, Secret, Security};
use kraft_check::kafka::stream::Stream;
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network, TcpNetwork};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::{Endpoint, Error, ErrorKind, Expected, NodeId, NodeKind, Probe, Snapshot};
use kraft_check::probe::{Plan, probe};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::Verdict;
use kraft_check::report::exit::for_report;
use kraft_check::simulator::{Fault, Mode, NodeFault, SharedCluster, Version, phases, scrape};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use support::ports::async_listener;
use support::simulated::{cluster, health_plan, plan, refused};

use tokio::io::duplex;
use tokio::time::{Instant, sleep};

use crate::harness::sasl_server::{Guard, serve};
use crate::simulator::partitions::{migrated_metadata, on_kraft};
use crate::wire::connect::{acceptor, trusting};

const HANDSHAKE: i16 = 17;
const API_VERSIONS: i16 = 18;
const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];

pub(crate) struct Guarded {
    cluster: SharedCluster,
    pub(crate) brokers: Arc<Guard>,
    pub(crate) controllers: Arc<Guard>,
    access: ClientSecurity,
}

impl Guarded {
    pub(crate) fn all(cluster: SharedCluster, guard: Guard, login: Option<Login>) -> Self {
        let guard = Arc::new(guard);
        Self::two(cluster, [Arc::clone(&guard), guard], login.map(Arc::new))
    }

    fn two(cluster: SharedCluster, guards: [Arc<Guard>; 2], login: Option<Arc<Login>>) -> Self {
        let security = Security {
            login,
            ..Security::default()
        };
        let access = ClientSecurity {
            brokers: security.clone(),
            controllers: security,
            ..ClientSecurity::default()
        };
        Self::with_access(cluster, guards, access)
    }

    pub(crate) fn with_access(cluster: SharedCluster, guards: [Arc<Guard>; 2], access: ClientSecurity) -> Self {
        let [brokers, controllers] = guards;
        Self {
            cluster,
            brokers,
            controllers,
            access,
        }
    }

    fn guard(&self, id: NodeId) -> Arc<Guard> {
        Arc::clone(if id > 3_000 { &self.controllers } else { &self.brokers })
    }
}

#[async_trait]
impl Network for Guarded {
    async fn connect(&self, _: NodeKind, endpoint: &Endpoint, _: Limits) -> Result<Box<dyn Stream>, kafka::Error> {
        let id = NodeId::from(endpoint.port);
        if !self.cluster.with(|cluster| cluster.is_listening(id)) {
            return Err(refused());
        }
        let (ours, theirs) = duplex(64 * 1024);
        tokio::spawn(serve(theirs, self.guard(id), self.cluster.clone(), id));
        Ok(Box::new(ours))
    }

    async fn scrape(&self, request: &HttpRequest) -> Result<HttpResponse, Error> {
        let id: NodeId = request
            .url
            .rsplit('/')
            .next()
            .and_then(|id| id.parse().ok())
            .expect("a node's page");
        self.cluster.with(|cluster| {
            cluster
                .is_listening(id)
                .then(|| HttpResponse::ok(scrape(cluster, id)))
                .ok_or_else(refused)
        })
    }

    fn security(&self, node_kind: NodeKind) -> &Security {
        self.access.of(node_kind)
    }
}

pub(crate) fn scram(password: &str) -> Login {
    Login::scram(ScramHash::Sha512, "probe".to_owned(), Secret::new(password))
}

pub(crate) fn plain(password: &str) -> Login {
    Login::plain("probe".to_owned(), Secret::new(password))
}

fn whole_plan() -> Plan {
    plan(&(1..=5).collect(), &CONTROLLERS.into(), true)
}

pub(crate) async fn probe_at(network: &Arc<ConnectionPool>, plan: &Plan) -> Probe {
    probe(network, plan, Instant::now() + Duration::from_mins(1)).await
}

/// Runs one probe without connection reuse. Also returns the state of the brokers' listeners.
async fn seen(guarded: Guarded, plan: &Plan) -> (Probe, Arc<Guard>) {
    let guard = Arc::clone(&guarded.brokers);
    (probe_at(&Arc::new(ConnectionPool::new(guarded)), plan).await, guard)
}

fn snapshot(probe: Probe, brokers: impl IntoIterator<Item = NodeId>, plan: &Plan) -> Snapshot {
    let brokers = Some(brokers.into_iter().collect());
    let controllers = Some(CONTROLLERS.into());
    let expected = Expected {
        brokers,
        controllers,
        ..Expected::default()
    };
    Snapshot {
        depth: plan.depth,
        expected,
        metric_names: Vec::new(),
        probes: vec![probe],
    }
}

fn verdicts(snapshot: &Snapshot) -> Vec<(Verdict, u8)> {
    let reports = STAGES.iter().map(|stage| evaluate(stage, snapshot));
    reports
        .map(|report| (report.verdict, for_report(&report).code))
        .collect()
}

/// Errors of the first request after `ApiVersions`, for brokers or for controllers.
pub(crate) fn first_errors(probe: &Probe, kind: NodeKind) -> Vec<&Error> {
    let nodes = probe.nodes.iter().filter(|node| node.node_kind == kind);
    let error = nodes.filter_map(|node| match kind {
        NodeKind::Broker => node.metadata.result.as_ref().err(),
        NodeKind::Controller => node.quorum.result.as_ref().err(),
    });
    error.collect()
}

#[tokio::test(start_paused = true)]
async fn sasl_login_does_not_change_verdicts_in_any_phase() {
    let brokers = (1..=3).collect::<Vec<_>>();
    let controllers = CONTROLLERS;
    let plan = plan(&brokers.iter().copied().collect(), &controllers.into(), true);
    let logins = || {
        [
            ("SCRAM-SHA-512", scram("hushhush")),
            (
                "SCRAM-SHA-256",
                Login::scram(ScramHash::Sha256, "probe".to_owned(), Secret::new("hushhush")),
            ),
            ("PLAIN", plain("hushhush")),
        ]
    };
    let cluster = SharedCluster::new(cluster(Version::V3_9, 3, 3, 0));
    let mut seen_verdicts = BTreeSet::new();
    for (number, phase) in phases(&brokers, &controllers).iter().enumerate() {
        cluster.with(|cluster| {
            phase.enter(cluster);
            cluster.advance(10_000);
        });
        let (open, _) = seen(Guarded::all(cluster.clone(), Guard::with(&[]), None), &plan).await;
        let open = verdicts(&snapshot(open, 1..=3, &plan));
        let (mechanism, login) = logins().into_iter().nth(number % 3).expect("three");
        let guard = Guard::with(&["GSSAPI", mechanism]);
        let (probe, guard) = seen(Guarded::all(cluster.clone(), guard, Some(login)), &plan).await;
        assert_eq!(
            verdicts(&snapshot(probe, 1..=3, &plan)),
            open,
            "{} by {mechanism}",
            phase.id
        );
        assert_eq!(guard.with_stats(|heard| heard.rejected), 0);
        seen_verdicts.extend(open.into_iter().map(|(verdict, _)| verdict));
    }
    assert!(seen_verdicts.len() >= 2, "{seen_verdicts:?}");
}

#[tokio::test(start_paused = true)]
async fn scram_keys_are_derived_once_per_salt() {
    let mut cluster = cluster(Version::V3_9, 97, 3, 0);
    cluster.start_controllers();
    cluster.advance(5_000);
    let cluster = SharedCluster::new(cluster);
    let plan = plan(&BTreeSet::from([1]), &CONTROLLERS.into(), false);
    for (own_salts, derivations) in [(false, 1), (true, 100)] {
        let login = Arc::new(scram("hushhush"));
        let guard = Arc::new(Guard {
            own_salts,
            ..Guard::with(&["SCRAM-SHA-512"])
        });
        let guards = [Arc::clone(&guard), Arc::clone(&guard)];
        let (probe, _) = seen(Guarded::two(cluster.clone(), guards, Some(Arc::clone(&login))), &plan).await;
        let let_in = probe
            .nodes
            .iter()
            .filter(|node| node.metadata.result.is_ok() || node.quorum.result.is_ok());
        assert_eq!((let_in.count(), login.derivations()), (100, derivations));
        assert_eq!(
            guard.with_stats(|heard| (heard.connections, heard.accepted)),
            (100, 100)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn rejected_login_has_kafkas_message() {
    let by_scram = "SCRAM-SHA-512 login as probe was rejected (Authentication failed during authentication due to \
                    invalid credentials with SASL mechanism SCRAM-SHA-512)";
    let by_plain = "PLAIN login as probe was rejected (Authentication failed: Invalid username or password)";
    let unknown = Login::scram(ScramHash::Sha512, "nobody".to_owned(), Secret::new("hushhush"));
    let by_nobody = by_scram.replace("probe", "nobody");
    let cases = [
        (scram("hushhush2"), by_scram),
        (plain("hushhush2"), by_plain),
        (unknown, &*by_nobody),
    ];
    for (login, words) in cases {
        let guard = Guard::with(&["SCRAM-SHA-512", "PLAIN"]);
        let (probe, guard) = seen(
            Guarded::all(SharedCluster::new(migrated_metadata(&[])), guard, Some(login)),
            &whole_plan(),
        )
        .await;
        for (node_kind, count) in [(NodeKind::Broker, 5), (NodeKind::Controller, 3)] {
            let error = first_errors(&probe, node_kind);
            assert_eq!(error.len(), count);
            assert!(
                error
                    .iter()
                    .all(|it| it.kind == ErrorKind::SaslFailed && it.message.ends_with(words)),
                "{error:?}"
            );
            assert_eq!(
                error.iter().filter(|it| it.message == words).count(),
                2,
                "the others aren't tried"
            );
        }
        assert!(
            probe.nodes.iter().all(|node| node.api_versions.result.is_ok()),
            "ApiVersions succeeds without authentication"
        );
        let heard = guard.with_stats(|heard| (heard.connections, heard.rejected, heard.accepted));
        assert_eq!(heard, (8, 4, 0), "two brokers and two controllers");
        let reports = verdicts(&snapshot(probe, 1..=5, &whole_plan()));
        // The metrics endpoint shows that the migration isn't finalized.
        let refused = (Verdict::Unknown, 77);
        assert_eq!(reports, [refused, refused, refused, (Verdict::NotYet, 1)]);
    }
}

#[tokio::test(start_paused = true)]
async fn rejected_login_affects_only_dependent_stages() {
    let guards = |[brokers, controllers]: [&str; 2]| {
        [brokers, controllers].map(|password| {
            let mut guard = Guard::with(&["SCRAM-SHA-512"]);
            guard.users.insert("probe", password.to_owned());
            Arc::new(guard)
        })
    };
    let verdicts = async |passwords: [&str; 2]| {
        let login = Some(Arc::new(scram("hushhush")));
        let (probe, _) = seen(
            Guarded::two(SharedCluster::new(migrated_metadata(&[])), guards(passwords), login),
            &whole_plan(),
        )
        .await;
        verdicts(&snapshot(probe, 1..=5, &whole_plan()))
    };
    let [provisioned, in_migration, migrated, finalized] = verdicts(["hushhush", "hushhush"]).await[..] else {
        panic!("four stages")
    };
    assert_eq!(
        (provisioned, in_migration),
        ((Verdict::Complete, 0), (Verdict::Complete, 0))
    );
    assert_eq!((migrated, finalized), ((Verdict::NotYet, 1), (Verdict::NotYet, 1)));
    let refused = (Verdict::Unknown, 77);
    // The metadata log shows that some brokers are registered in ZooKeeper mode.
    assert_eq!(
        verdicts(["another hushhush", "hushhush"]).await,
        [provisioned, refused, migrated, finalized]
    );
    // No broker confirms the controllers' addresses, and their metrics alone aren't enough.
    assert_eq!(
        verdicts(["hushhush", "another hushhush"]).await[..2],
        [refused, refused]
    );
}

#[tokio::test(start_paused = true)]
async fn api_versions_without_node_ids_complete_no_broker_stage() {
    let guard = || Guard::with(&["SCRAM-SHA-512"]);
    let wrong = || Some(Arc::new(scram("hushhush2")));
    for cluster in [migrated_metadata(&[]), on_kraft(&[])].map(SharedCluster::new) {
        // `ApiVersions` needs no login, and with ids it alone could satisfy the brokers' checks.
        for with_ids in [false, true] {
            let mut plan = whole_plan();
            for (broker, id) in plan.brokers.iter_mut().zip(1..) {
                broker.id = with_ids.then_some(id);
            }
            let mut right = guard();
            right.users.insert("probe", "hushhush2".to_owned());
            let guards = [Arc::new(guard()), Arc::new(right)];
            let (probe, _) = seen(Guarded::two(cluster.clone(), guards, wrong()), &plan).await;
            assert_eq!(first_errors(&probe, NodeKind::Controller).len(), 0);
            let stages = verdicts(&snapshot(probe, 1..=5, &plan));
            let complete: Vec<bool> = stages
                .iter()
                .map(|(verdict, _)| *verdict == Verdict::Complete)
                .collect();
            assert!(with_ids || !(complete[1] || complete[2] || complete[3]), "{stages:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn unsupported_login_error_lists_enabled_mechanisms() {
    let one = async |mechanisms: &[&'static str], login: Option<Login>| {
        let guarded = Guarded::all(
            SharedCluster::new(migrated_metadata(&[])),
            Guard::with(mechanisms),
            login,
        );
        let (probe, guard) = seen(guarded, &whole_plan()).await;
        let error = first_errors(&probe, NodeKind::Broker)
            .into_iter()
            .next()
            .expect("no login")
            .clone();
        let controllers = first_errors(&probe, NodeKind::Controller).len();
        let brokers = probe.nodes.len() - 3;
        let heard = guard.with_stats(|heard| heard.requests.clone());
        assert_eq!((brokers, controllers), (5, 3));
        let reports = verdicts(&snapshot(probe, 1..=5, &whole_plan()));
        (error, reports[2].1, heard[&(1, HANDSHAKE)])
    };
    let (error, code, handshakes) = one(&["SCRAM-SHA-512", "GSSAPI"], Some(plain("hushhush"))).await;
    assert_eq!((error.kind, code, handshakes), (ErrorKind::SaslMechanism, 77, 1));
    assert_eq!(
        error.message,
        "the listener enables SCRAM-SHA-512, GSSAPI, but not PLAIN"
    );
    let (error, code, handshakes) = one(&[], Some(plain("hushhush"))).await;
    assert_eq!((error.kind, code, handshakes), (ErrorKind::SaslNotSpoken, 3, 1));
    let (error, code, handshakes) = one(&["SCRAM-SHA-512", "PLAIN"], None).await;
    assert_eq!((error.kind, code, handshakes), (ErrorKind::SaslExpected, 77, 1));
    assert!(
        error.message.contains("requires SASL (SCRAM-SHA-512, PLAIN)"),
        "{}",
        error.message
    );
}

#[tokio::test(start_paused = true)]
async fn closed_connection_is_not_reported_as_missing_login() {
    let mut cluster = migrated_metadata(&[]);
    cluster.faults.add(NodeFault {
        node: 2,
        fault: Fault::ClosesAfterFirst,
    });
    let (probe, _) = seen(
        Guarded::all(SharedCluster::new(cluster), Guard::with(&[]), None),
        &whole_plan(),
    )
    .await;
    let error = first_errors(&probe, NodeKind::Broker);
    assert_eq!((error.len(), error[0].kind), (1, ErrorKind::Closed), "{error:?}");
}

#[tokio::test(start_paused = true)]
async fn login_errors_are_short_and_contain_no_secrets() {
    let long = "long ".repeat(2_000);
    let cases = [
        ("\u{1b}[31mred\nline", "red line"),
        (&*long, "long long"),
        ("hushhush is wrong", "message hidden"),
    ];
    for (words, shown) in cases {
        let guard = Guard {
            words: Some(words.to_owned()),
            users: [].into(),
            ..Guard::with(&["PLAIN"])
        };
        let (probe, _) = seen(
            Guarded::all(
                SharedCluster::new(migrated_metadata(&[])),
                guard,
                Some(plain("hushhush")),
            ),
            &whole_plan(),
        )
        .await;
        for error in first_errors(&probe, NodeKind::Broker) {
            let sound = error.message.contains(shown) && error.message.len() < 200 && !error.message.contains("hush");
            assert!(sound && !error.message.contains(char::is_control), "{error:?}");
        }
        assert!(!format!("{probe:?}").contains("hush"));
    }
}

#[tokio::test(start_paused = true)]
async fn reused_connection_is_authenticated_until_session_expiry() {
    let probes = async |session_ms: u32, pause: u64| {
        let guard = Guard {
            session_ms,
            ..Guard::with(&["SCRAM-SHA-512"])
        };
        let guarded = Guarded::all(
            SharedCluster::new(migrated_metadata(&[])),
            guard,
            Some(scram("hushhush")),
        );
        let guard = Arc::clone(&guarded.brokers);
        let network = Arc::new(ConnectionPool::new(guarded));
        for _ in 0..4 {
            let probe = probe_at(&network, &whole_plan()).await;
            for node_kind in [NodeKind::Broker, NodeKind::Controller] {
                assert_eq!(first_errors(&probe, node_kind), Vec::<&Error>::new());
            }
            sleep(Duration::from_secs(pause)).await;
        }
        guard.with_stats(|heard| (heard.connections, heard.accepted))
    };
    assert_eq!(probes(0, 5).await, (8, 8), "one login per node for four probes");
    assert_eq!(probes(3_600_000, 5).await, (8, 8));
    assert_eq!(
        probes(10_000, 5).await,
        (16, 16),
        "one login per two probes, because a login is renewed after 85 % of the session"
    );
    assert_eq!(probes(1_000, 5).await, (32, 32));
}

#[tokio::test(start_paused = true)]
async fn one_connection_per_node_serves_a_whole_probe() {
    let plan = health_plan(&(1..=5).collect(), &CONTROLLERS.into(), true);
    let (probe, guard) = seen(
        Guarded::all(
            SharedCluster::new(on_kraft(&[])),
            Guard::with(&["SCRAM-SHA-512"]),
            Some(scram("hushhush")),
        ),
        &plan,
    )
    .await;
    assert_eq!(probe.nodes.iter().filter(|node| node.topics.result.is_ok()).count(), 2);
    guard.with_stats(|heard| {
        assert_eq!((heard.connections, heard.accepted), (8, 8), "{heard:?}");
        assert!((1..=5).all(|id| heard.requests[&(id, API_VERSIONS)] == 1), "{heard:?}");
    });
}

#[tokio::test(start_paused = true)]
async fn every_request_has_the_configured_client_id() {
    for (client_id, name) in [(None, "kraft-check"), (Some("migration-gate"), "migration-gate")] {
        let mut guarded = Guarded::all(
            SharedCluster::new(migrated_metadata(&[])),
            Guard::with(&["PLAIN"]),
            Some(plain("hushhush")),
        );
        for security in [&mut guarded.access.brokers, &mut guarded.access.controllers] {
            security.client_id = client_id.map(Into::into);
        }
        let (_, guard) = seen(guarded, &whole_plan()).await;
        let names = guard.with_stats(|heard| heard.client_ids.clone());
        assert_eq!(names, BTreeSet::from([name.to_owned()]));
    }
}

#[tokio::test]
async fn scram_login_works_over_tls() {
    let (acceptor, certificate) = acceptor();
    let mut cluster = cluster(Version::V3_9, 1, 1, 0);
    cluster.advance(5_000);
    let cluster = SharedCluster::new(cluster);
    let guard = Arc::new(Guard::with(&["SCRAM-SHA-512"]));
    let listener = async_listener();
    let port = listener.local_addr().expect("an address").port();
    let served = Arc::clone(&guard);
    tokio::spawn(async move {
        while let Ok((tcp, _)) = listener.accept().await {
            let tls = acceptor.accept(tcp).await.expect("a TLS handshake");
            tokio::spawn(serve(tls, Arc::clone(&served), cluster.clone(), 1));
        }
    });
    let mut plan = plan(&BTreeSet::from([1]), &BTreeSet::new(), false);
    plan.brokers[0].endpoint = Endpoint {
        host: "127.0.0.1".to_owned(),
        port,
    };
    // This clock is real, and a debug build on a busy machine needs over a second to derive the keys.
    plan.request_timeout = Duration::from_secs(30);
    let tls = Arc::new(trusting(vec![certificate]));
    for (password, rejected) in [("hushhush", None), ("hushhush2", Some(ErrorKind::SaslFailed))] {
        let login = Some(Arc::new(scram(password)));
        let brokers = Security {
            tls: Some(Arc::clone(&tls)),
            login,
            client_id: None,
        };
        let sockets = TcpNetwork::new(ClientSecurity {
            brokers,
            ..ClientSecurity::default()
        });
        let probe = probe_at(&Arc::new(ConnectionPool::new(sockets)), &plan).await;
        let node = probe
            .nodes
            .iter()
            .find(|node| node.endpoint.port == port)
            .expect("the node");
        assert_eq!(
            node.metadata.result.as_ref().err().map(|error| error.kind),
            rejected,
            "{node:?}"
        );
    }
    assert_eq!(guard.with_stats(|heard| (heard.accepted, heard.rejected)), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn restarted_broker_is_authenticated_again() {
    let guarded = Guarded::all(
        SharedCluster::new(migrated_metadata(&[])),
        Guard::with(&["PLAIN"]),
        Some(plain("hushhush")),
    );
    let cluster = guarded.cluster.clone();
    let guard = Arc::clone(&guarded.brokers);
    let network = Arc::new(ConnectionPool::new(guarded));
    let _ = probe_at(&network, &whole_plan()).await;
    cluster.with(|cluster| cluster.restart_broker(2, Mode::Migration));
    sleep(Duration::from_secs(10)).await;
    let probe = probe_at(&network, &whole_plan()).await;
    assert_eq!(first_errors(&probe, NodeKind::Broker), Vec::<&Error>::new());
    assert_eq!(guard.with_stats(|heard| heard.accepted), 9);
}

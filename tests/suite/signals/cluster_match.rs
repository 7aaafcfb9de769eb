//! What proves or disproves that brokers and controllers belong to one cluster.

use kraft_check::facts::brokers::REPORTED_CONTROLLER;
use kraft_check::facts::cluster::CLUSTER_MATCH;
use kraft_check::facts::subject::Subject;
use kraft_check::facts::values::{ClusterMatch, ReportedController};
use kraft_check::facts::view::ClusterView;
use kraft_check::probe::snapshot::{Cluster, Configs, ErrorKind, Node, NodeId, Probe, Response};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Report, Verdict};
use support::answers::{
    ON_KRAFT, ON_ZOOKEEPER, broker, cluster_check, leadership, place, probe, probe_response, scrape, snapshot, standby,
};

/// The active controller without a response to `Fetch`, which would prove its cluster.
fn leader(id: NodeId, others: &[(NodeId, Option<i64>)]) -> Node {
    Node {
        cluster_check: Response::default(),
        ..support::answers::leader(id, others)
    }
}

/// A broker that forwarded `DescribeQuorum` to the active controller.
fn asking(leader: Node) -> Node {
    Node {
        quorum: leader.quorum,
        ..broker(1, ON_KRAFT, false)
    }
}

fn of_cluster(mut node: Node, id: &str) -> Node {
    if let Ok(metadata) = &mut node.metadata.result {
        metadata.cluster_id = Some(id.to_owned());
    } else {
        node.cluster = probe_response(Ok(Cluster {
            cluster_id: id.to_owned(),
            controllers: Vec::new(),
        }));
    }
    node
}

fn cluster_match(nodes: impl Into<Vec<Node>>) -> Result<ClusterMatch, ErrorKind> {
    let snapshot = snapshot(&[1], &[3001], [probe(nodes, [])]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    CLUSTER_MATCH
        .read(&view, Subject::Quorum)
        .map(|measurement| measurement.value)
        .map_err(|unavailable| unavailable.error.kind)
}

#[test]
fn cluster_ids_prove_or_disprove_the_same_cluster() {
    let controller = || leader(3001, &[]);
    let broker = || broker(1, ON_KRAFT, false);
    assert_eq!(
        cluster_match([of_cluster(controller(), "one"), of_cluster(broker(), "one")]),
        Ok(ClusterMatch::Same)
    );
    assert_eq!(
        cluster_match([of_cluster(controller(), "one"), of_cluster(broker(), "two")]),
        Ok(ClusterMatch::Other)
    );
    assert_eq!(
        cluster_match([controller(), of_cluster(broker(), "two")]),
        Err(ErrorKind::NotAsked),
        "only one side has a cluster id"
    );
    let stranger = Node {
        configured_id: Some(2),
        endpoint: place(2),
        ..broker()
    };
    let two = [controller(), of_cluster(broker(), "one"), of_cluster(stranger, "two")];
    assert_eq!(cluster_match(two), Ok(ClusterMatch::Other), "brokers of two clusters");
}

#[test]
fn fetch_with_cluster_id_proves_or_disproves_the_same_cluster() {
    let checked = |node: Node, matches| Node {
        cluster_check: cluster_check(matches),
        ..node
    };
    let broker = || broker(1, ON_ZOOKEEPER, false);
    assert_eq!(cluster_match([leader(3001, &[]), broker()]), Err(ErrorKind::NotAsked));
    assert_eq!(
        cluster_match([checked(leader(3001, &[]), true), broker()]),
        Ok(ClusterMatch::Same)
    );
    assert_eq!(
        cluster_match([checked(leader(3001, &[]), false), broker()]),
        Ok(ClusterMatch::Other)
    );
    let standby = checked(standby(3002), false);
    assert_eq!(
        cluster_match([checked(leader(3001, &[]), true), standby, broker()]),
        Ok(ClusterMatch::Other),
        "one controller of another cluster is enough"
    );
}

#[test]
fn broker_quorum_info_proves_or_disproves_the_same_cluster() {
    let other = |change: &dyn Fn(&mut kraft_check::probe::snapshot::QuorumInfo)| {
        let mut reported = leader(3001, &[]);
        change(leadership(&mut reported));
        cluster_match([leader(3001, &[]), asking(reported)])
    };
    assert_eq!(other(&|_| ()), Ok(ClusterMatch::Same));
    assert_eq!(
        other(&|reported| reported.high_watermark += 40),
        Ok(ClusterMatch::Same),
        "the log grows between two requests"
    );
    assert_eq!(
        other(&|reported| reported.leader = 3002),
        Ok(ClusterMatch::Other),
        "an epoch has one leader"
    );
    assert_eq!(
        other(&|reported| reported.epoch += 1),
        Err(ErrorKind::NotConfirmed),
        "an election"
    );
    assert_eq!(
        other(&|reported| reported.high_watermark = 1),
        Ok(ClusterMatch::Same),
        "either response can be older"
    );
    assert_eq!(
        other(&|reported| reported.high_watermark += 1_000_000),
        Err(ErrorKind::NotConfirmed),
        "no log grows that quickly"
    );
    assert_eq!(
        other(&|reported| reported.voters.push(reported.voters[0])),
        Ok(ClusterMatch::Same)
    );
    assert_eq!(
        other(&|reported| reported.voters[0].id = 3002),
        Ok(ClusterMatch::Other),
        "other voters"
    );
    let at = |ours: u16, theirs: Option<u16>| {
        let placed = |node: &mut Node, port: Option<u16>| {
            leadership(node).nodes = port.map(|port| (3001, place(port))).into_iter().collect();
        };
        let mut leading = leader(3001, &[]);
        let mut reported = leader(3001, &[]);
        placed(&mut leading, Some(ours));
        placed(&mut reported, theirs);
        cluster_match([leading, asking(reported)])
    };
    assert_eq!(at(3001, Some(3001)), Ok(ClusterMatch::Same));
    assert_eq!(
        at(3001, Some(4001)),
        Ok(ClusterMatch::Other),
        "voters with other addresses"
    );
    assert_eq!(
        at(3001, None),
        Ok(ClusterMatch::Same),
        "older brokers don't return addresses"
    );
}

#[test]
fn broker_configuration_only_proves_the_same_cluster() {
    let configured = |voters: &str| {
        let properties = vec![("controller.quorum.voters".to_owned(), Some(voters.to_owned()))];
        let configs = probe_response(Ok(Configs {
            id: 1,
            properties,
            ..Configs::default()
        }));
        cluster_match([
            leader(3001, &[]),
            Node {
                configs,
                ..broker(1, ON_ZOOKEEPER, true)
            },
        ])
    };
    assert_eq!(configured("3001@node.example:3001"), Ok(ClusterMatch::Same));
    assert_eq!(configured("3002@x:1,3001@NODE.example:3001"), Ok(ClusterMatch::Same));
    assert_eq!(
        configured("x:1,node.example:3001"),
        Ok(ClusterMatch::Same),
        "format of controller.quorum.bootstrap.servers"
    );
    for other in [
        "",
        "3001@node.example:1",
        "3002@node.example:2",
        "nonsense",
        "@:",
        "x@y:z",
    ] {
        assert_eq!(configured(other), Err(ErrorKind::NotAsked), "{other}");
    }
}

fn declared(id: &str, probes: [Probe; 2]) -> Report {
    let mut snapshot = snapshot(&[1], &[3001], probes);
    snapshot.expected.cluster_id = Some(id.to_owned());
    evaluate(STAGES[2], &snapshot)
}

#[test]
fn every_broker_must_have_the_expected_cluster_id() {
    let probe_at = |broker: Node| probe([support::answers::leader(3001, &[]), broker], [scrape(3001, 1.0)]);
    let twice = |broker: Node| [probe_at(broker.clone()), probe_at(broker)];
    let broker = || broker(1, ON_KRAFT, false);
    assert_eq!(
        declared("one", twice(of_cluster(broker(), "one"))).verdict,
        Verdict::Complete
    );
    assert_eq!(
        declared("one", twice(of_cluster(broker(), "two"))).verdict,
        Verdict::Blocked
    );
    let without_id = declared("one", twice(broker()));
    assert_eq!(
        without_id.verdict,
        Verdict::Unknown,
        "the broker doesn't report its cluster id"
    );
    assert_eq!(without_id.cluster_id, None, "the report contains only observed ids");
    let once = declared(
        "one",
        [
            probe_at(of_cluster(broker(), "one")),
            probe_at(of_cluster(broker(), "two")),
        ],
    );
    assert_eq!(once.verdict, Verdict::NotYet, "a single probe never blocks");
}

fn known(nodes: impl Into<Vec<Node>>) -> Vec<NodeId> {
    let snapshot = snapshot(&[], &[], [probe(nodes, [])]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    let of_controller = |subject| {
        if let Subject::Controller(id) = subject {
            Some(id)
        } else {
            None
        }
    };
    view.nodes()
        .filter_map(|(subject, _)| of_controller(subject?))
        .collect()
}

#[test]
fn responses_identify_a_controller_without_configured_id() {
    let plain = |node: Node| Node {
        configured_id: None,
        ..node
    };
    assert_eq!(
        known([plain(standby(3002))]),
        Vec::<NodeId>::new(),
        "no response contains the id"
    );
    assert_eq!(known([plain(leader(3001, &[]))]), [3001], "a leader reports its own id");
    let mut naming = leader(3001, &[]);
    leadership(&mut naming).nodes = vec![(3001, place(3001)), (3002, place(3002))];
    assert_eq!(
        known([plain(naming), plain(standby(3002))]),
        [3001, 3002],
        "a leader reports the addresses of the voters"
    );
    let cluster = probe_response(Ok(Cluster {
        cluster_id: "one".to_owned(),
        controllers: vec![(3002, place(3002))],
    }));
    assert_eq!(
        known([Node {
            cluster,
            ..plain(standby(3002))
        }]),
        [3002],
        "controllers report each other"
    );
    let configs = probe_response(Ok(Configs {
        id: 3002,
        ..Configs::default()
    }));
    assert_eq!(
        known([Node {
            configs,
            ..plain(standby(3002))
        }]),
        [3002],
        "a node describes only itself"
    );
    let properties = vec![(
        "controller.quorum.voters".to_owned(),
        Some("3002@node.example:3002".to_owned()),
    )];
    let configs = probe_response(Ok(Configs {
        id: 1,
        properties,
        ..Configs::default()
    }));
    let broker = Node {
        configs,
        ..broker(1, ON_ZOOKEEPER, true)
    };
    assert_eq!(
        known([broker, plain(standby(3002))]),
        [3002],
        "the configuration of a broker contains the voters"
    );
}

#[test]
fn an_unidentified_controller_prevents_completion() {
    let unknown = Node {
        configured_id: None,
        ..standby(3002)
    };
    let leader = support::answers::leader;
    let broker = broker(1, ON_ZOOKEEPER, false);
    let judge = |nodes: Vec<Node>| evaluate(STAGES[0], &snapshot(&[1], &[], [probe(nodes, [scrape(3001, 2.0)])]));
    assert_eq!(
        judge(vec![leader(3001, &[]), broker.clone()]).verdict,
        Verdict::Complete
    );
    let report = judge(vec![leader(3001, &[]), unknown, broker]);
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(
        report.summary.to_string().contains("use -C ID@node.example:3002"),
        "{}",
        report.summary
    );
}

#[test]
fn brokers_report_a_random_controller_if_the_quorum_is_active() {
    let names = |listed: &[(NodeId, u16)], ids: &[NodeId]| {
        let mut node = broker(1, ON_ZOOKEEPER, true);
        node.metadata = support::answers::lists(listed);
        node.metadata.result.as_mut().expect("a response").controller_ids = ids.to_vec();
        let snapshot = snapshot(&[1], &[], [probe([node], [])]);
        let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
        REPORTED_CONTROLLER
            .read(&view, Subject::Broker(1))
            .map(|measurement| measurement.value)
            .map_err(|unavailable| unavailable.error.kind)
    };
    let two = &[(1, 1), (2, 2)];
    assert_eq!(names(two, &[1, 2]), Ok(ReportedController::AnyBroker));
    assert_eq!(names(two, &[1; 12]), Ok(ReportedController::OneBroker));
    assert_eq!(names(two, &[1; 11]), Err(ErrorKind::Closed), "a response was lost");
    assert_eq!(names(two, &[-1]), Ok(ReportedController::Nobody));
    assert_eq!(
        names(&[], &[1, 2]),
        Ok(ReportedController::Nobody),
        "the broker list is empty"
    );
    assert_eq!(
        names(&[(1, 1)], &[1; 24]),
        Err(ErrorKind::NotApplicable),
        "a single live broker proves nothing"
    );
}

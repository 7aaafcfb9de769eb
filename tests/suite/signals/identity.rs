//! A response counts for a node id only if it came from an address of that node.

use kraft_check::facts::leadership::LIVE_LEADER;
use kraft_check::facts::mode::BROKER_MODE;
use kraft_check::facts::subject::Subject;
use kraft_check::facts::values::BrokerMode;
use kraft_check::facts::view::ClusterView;
use kraft_check::probe::snapshot::{Cluster, ErrorKind, Node, Peer};
use kraft_check::rules::quorum::voters::ANSWERS_AS_CONTROLLER;
use support::answers::{ON_KRAFT, broker, broker_at, leader, leadership, lists, place, probe, snapshot, standby};

fn mode(id: i32, nodes: impl Into<Vec<Node>>) -> Result<BrokerMode, (ErrorKind, String)> {
    let snapshot = snapshot(&[id], &[], [probe(nodes, [])]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    let result = BROKER_MODE.read(&view, Subject::Broker(id));
    result
        .map(|measurement| measurement.value)
        .map_err(|unavailable| (unavailable.error.kind, unavailable.error.message.to_string()))
}

#[test]
fn an_address_without_id_gets_its_id_from_metadata() {
    assert_eq!(mode(1, [broker_at(1, &[(1, 1), (2, 2)])]), Ok(BrokerMode::Kraft));
}

#[test]
fn an_unlisted_address_without_id_is_ignored() {
    let (kind, message) = mode(1, [broker_at(9, &[(2, 2)])]).expect_err("unknown broker");
    assert_eq!(
        (kind, message.as_str()),
        (ErrorKind::NoAddress, "no responding broker lists this broker")
    );
}

#[test]
fn an_endpoint_with_two_ids_is_ignored() {
    // Two brokers with the same advertised.listeners, or an address that is configured with another broker's id.
    for nodes in [
        vec![broker_at(1, &[(1, 1), (2, 1)])],
        vec![broker(1, ON_KRAFT, false), broker_at(7, &[(2, 1)])],
    ] {
        for id in [1, 2] {
            assert!(mode(id, nodes.clone()).is_err(), "broker {id}");
        }
    }
}

#[test]
fn the_responding_endpoint_counts_and_two_are_ambiguous() {
    let lists = [(1, 1), (1, 11)];
    let mut gone = broker_at(11, &[]);
    gone.api_versions = support::answers::silent();
    assert_eq!(mode(1, [broker_at(1, &lists), gone]), Ok(BrokerMode::Kraft));
    assert_eq!(
        mode(1, [broker_at(1, &lists), broker_at(11, &lists)])
            .expect_err("twice")
            .0,
        ErrorKind::Ambiguous
    );
}

#[test]
fn two_listeners_of_one_broker_are_not_ambiguous() {
    let lists = [(1, 1), (1, 11)];
    let mut one = broker_at(1, &lists);
    let other = broker_at(11, &lists);
    let listeners = format!("INTERNAL://{},CLIENT://{}", one.endpoint, other.endpoint);
    one.configs = support::answers::probe_response(Ok(kraft_check::probe::snapshot::Configs {
        id: 1,
        properties: vec![("listeners".to_owned(), Some(listeners))],
        ..Default::default()
    }));
    assert_eq!(mode(1, [one, other]), Ok(BrokerMode::Kraft));
}

#[test]
fn addresses_of_brokers_and_controllers_are_not_interchangeable() {
    let mut wrong = broker(1, support::answers::CONTROLLER, false);
    wrong.configured_id = Some(1);
    assert_eq!(mode(1, [wrong]).expect_err("a controller").0, ErrorKind::WrongTarget);
    let mut broker_as_controller = standby(3001);
    broker_as_controller.api_versions = broker(1, ON_KRAFT, false).api_versions;
    let snapshot = snapshot(&[], &[3001], [probe([broker_as_controller], [])]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    let result = ANSWERS_AS_CONTROLLER.read(&view, Subject::Controller(3001));
    assert_eq!(result.expect_err("a broker").error.kind, ErrorKind::WrongTarget);
}

#[test]
fn a_leader_with_another_id_proves_a_wrong_address() {
    let mut swapped = leader(3001, &[(3002, Some(10))]);
    leadership(&mut swapped).leader = 3002;
    let snapshot = snapshot(&[], &[3001, 3002], [probe([swapped, standby(3002)], [])]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    let error = LIVE_LEADER.read(&view, Subject::Quorum).expect_err("no leader").error;
    assert_eq!(error.kind, ErrorKind::WrongTarget);
    assert!(
        error
            .message
            .contains("belongs to controller 3002, not to controller 3001"),
        "{}",
        error.message
    );
}

/// Kafka keeps the registration of a controller that was removed.
#[test]
fn an_address_that_two_controllers_have_registered_belongs_to_the_voter() {
    let mut active = leader(3001, &[(3004, Some(10))]);
    active.cluster.result = Ok(Cluster {
        cluster_id: "cluster".to_owned(),
        controllers: vec![(3002, place(3002)), (3004, place(3002))],
    });
    let successor = Node {
        configured_id: None,
        ..standby(3002)
    };
    let snapshot = snapshot(&[], &[3001, 3004], [probe([active, successor], [])]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    let responds = |id| ANSWERS_AS_CONTROLLER.read(&view, Subject::Controller(id)).is_ok();
    assert_eq!((responds(3002), responds(3004)), (false, true));
}

#[test]
fn a_configured_id_counts_unless_the_address_is_listed_for_another_id() {
    let given = |id: i32, port: u16| {
        let node = broker(id, ON_KRAFT, false);
        Node {
            endpoint: place(port),
            metadata: lists(&[(1, 1), (2, 2)]),
            ..node
        }
    };
    for id in [1, 2] {
        assert!(mode(id, [given(1, 2), given(2, 1)]).is_err(), "swapped addresses: {id}");
        assert_eq!(
            mode(id, [given(1, 11), given(2, 12)]),
            Ok(BrokerMode::Kraft),
            "addresses for access from outside"
        );
    }
}

#[test]
fn two_ids_at_one_peer_address_conflict_unless_server_names_differ() {
    let at = |id: i32, name: Option<&str>| {
        let peer = Peer {
            address: "10.0.0.1:9092".to_owned(),
            server_name: name.map(ToOwned::to_owned),
        };
        Node {
            peer: Some(peer),
            ..broker(id, ON_KRAFT, false)
        }
    };
    for (one, other, is_distinct) in [
        (None, None, false),
        (Some("b1"), None, false),
        (Some("b1"), Some("b1"), false),
        (Some("b1"), Some("b2"), true),
    ] {
        for id in [1, 2] {
            assert_eq!(
                mode(id, [at(1, one), at(2, other)]).is_ok(),
                is_distinct,
                "{one:?} and {other:?}"
            );
        }
    }
}

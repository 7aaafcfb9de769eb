//! A node that restarts must be able to connect again: it needs valid certificates, and a controller that it knows.

use kraft_check::facts::subject::Member;
use kraft_check::facts::subject::Subject::{Broker, Controller};
use kraft_check::probe::snapshot::{
    DiscoveredVia, Endpoint, Error, ErrorKind, Expiry, InnerListener, Node, NodeId, NodeKind, Quorum, Snapshot,
    Timestamp,
};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::membership::controllers::{REMOVE, REPLACE};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::Fault;
use support::answers::probe_response;
use support::simulated::endpoint;

use crate::harness::gates::{gate, membership, restart};
use crate::harness::worded::Worded;
use crate::verdicts::upgrade::to_kafka_4::snapshot;

const DYNAMIC: &str = "upgrade-finalized";
const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];
const SERVERS: &str = "controller.quorum.bootstrap.servers";
const DAY_MS: i64 = 24 * 60 * 60 * 1000;

fn edit(snapshot: &mut Snapshot, id: NodeId, change: impl FnMut(&mut Node)) {
    let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
    nodes.filter(|node| node.endpoint == endpoint(id)).for_each(change);
}

fn set_certificate(snapshot: &mut Snapshot, id: NodeId, days: Result<i64, ErrorKind>) {
    let now = snapshot.probes[0].began.0;
    let expiry = days.map(|days| Expiry::At(Timestamp(now.saturating_add_signed(days * DAY_MS))));
    let expiry = probe_response(expiry.map_err(|kind| Error::new(kind, "no connection")));
    let listener = InnerListener {
        endpoint: endpoint(id),
        expiry,
    };
    edit(snapshot, id, |node| {
        node.inner_listener = Some(Box::new(listener.clone()));
    });
}

fn set_list(snapshot: &mut Snapshot, id: NodeId, addresses: &[Endpoint]) {
    let list = addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
    edit(snapshot, id, |node| {
        for (name, value) in &mut node.configs.result.as_mut().expect("a configuration").properties {
            match name.as_str() {
                SERVERS => *value = Some(list.clone()),
                "controller.quorum.voters" => *value = None,
                _ => {}
            }
        }
    });
}

/// The verdict, and the ids of the actions.
fn answer(report: &Report) -> (Verdict, Vec<&'static str>) {
    (report.verdict, report.actions.iter().map(|action| action.id).collect())
}

fn warns(report: &Report, id: &str) -> bool {
    report.warnings.iter().any(|warning| warning.id == id)
}

fn member(id: NodeId) -> Member {
    Member { id, endpoint: None }
}

#[tokio::test(start_paused = true)]
async fn expired_certificate_between_the_brokers_blocks_their_restart() {
    let mut snapshot = snapshot(DYNAMIC, &[]).await;
    set_certificate(&mut snapshot, 1, Ok(-1));
    for report in [
        health(&snapshot),
        restart(&[Broker(1)], &snapshot),
        restart(&[Broker(2)], &snapshot),
    ] {
        assert_eq!(
            answer(&report),
            (Verdict::Blocked, vec!["renew-certificates"]),
            "{}",
            report.summary
        );
        assert!(
            report.summary.to_string().contains("expired (broker 1, at"),
            "{}",
            report.summary
        );
        assert!(!warns(&report, "certificate-expires"));
    }
    assert_eq!(restart(&[Controller(3002)], &snapshot).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn expired_certificate_blocks_the_gates_of_the_migration() {
    let mut snapshot = snapshot("broker-1-on-kraft", &[]).await;
    let stage = STAGES[2];
    assert_eq!(gate(stage, Some(Broker(2)), &snapshot).verdict, Verdict::Complete);
    set_certificate(&mut snapshot, 3002, Ok(-1));
    for only in [None, Some(Broker(2))] {
        let report = gate(stage, only, &snapshot);
        assert_eq!(answer(&report), (Verdict::Blocked, vec!["renew-certificates"]));
        assert_eq!(
            report
                .findings
                .iter()
                .filter(|it| it.id == "certificates-valid")
                .count(),
            1
        );
    }
}

#[tokio::test(start_paused = true)]
async fn expired_certificate_of_the_leader_is_not_blamed_on_the_network() {
    let mut snapshot = snapshot(DYNAMIC, &[]).await;
    let expired = Error::new(ErrorKind::TlsExpired, "the certificate expired");
    for id in CONTROLLERS {
        edit(&mut snapshot, id, |node| {
            let node_kind = node.node_kind;
            let configured_id = node.configured_id;
            let endpoint = node.endpoint.clone();
            let api_versions = probe_response(Err(expired.clone()));
            *node = Node {
                node_kind,
                configured_id,
                endpoint,
                api_versions,
                ..Node::default()
            };
        });
    }
    let problems = |report: Report| report.problems.iter().map(|problem| problem.id).collect::<Vec<_>>();
    assert_eq!(problems(health(&snapshot)), ["tls-expired"]);
    set_certificate(&mut snapshot, 3001, Err(ErrorKind::TimedOut));
    assert_eq!(problems(health(&snapshot)), ["certificates-valid"]);
    assert_eq!(restart(&[Broker(2)], &snapshot).verdict, Verdict::Blocked);
}

#[tokio::test(start_paused = true)]
async fn node_that_leaves_needs_no_valid_certificate() {
    let mut snapshot = snapshot(DYNAMIC, &[]).await;
    set_certificate(&mut snapshot, 3002, Ok(-1));
    assert_eq!(
        membership(&REPLACE, &member(3002), &snapshot).verdict,
        Verdict::Complete
    );
    assert_eq!(membership(&REPLACE, &member(3003), &snapshot).verdict, Verdict::Blocked);
}

#[tokio::test(start_paused = true)]
async fn certificates_that_expire_soon_or_are_unread_are_warnings() {
    let mut snapshot = snapshot(DYNAMIC, &[]).await;
    for (days, expires, is_unread) in [
        (Ok(15), false, false),
        (Ok(13), true, false),
        (Err(ErrorKind::Refused), false, true),
    ] {
        set_certificate(&mut snapshot, 1, days);
        let health = health(&snapshot);
        let gate = restart(&[Broker(2)], &snapshot);
        for report in [&health, &gate] {
            assert_eq!(
                (report.verdict, warns(report, "certificate-expires")),
                (Verdict::Complete, expires),
                "{days:?}"
            );
        }
        let id = "certificate-not-checked";
        assert_eq!((warns(&health, id), warns(&gate, id)), (false, is_unread), "{days:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn controller_stays_while_a_broker_knows_no_other() {
    let mut snapshot = snapshot(DYNAMIC, &[]).await;
    set_list(&mut snapshot, 2, &[endpoint(3001)]);
    let of_members = [&REMOVE, &REPLACE].map(|gate| membership(gate, &member(3001), &snapshot));
    for report in of_members.into_iter().chain([restart(&[Controller(3001)], &snapshot)]) {
        assert_eq!(
            answer(&report),
            (Verdict::Blocked, vec!["extend-controller-list"]),
            "{}",
            report.summary
        );
        let action = &report.actions[0];
        let all = CONTROLLERS.map(|id| endpoint(id).to_string()).join(",");
        assert_eq!(
            (&*action.nodes, &action.config.as_ref().expect("a list").set[SERVERS]),
            (&[Broker(2)][..], &Some(all))
        );
    }
    for node in [Broker(2), Controller(3002)] {
        assert_eq!(restart(&[node], &snapshot).verdict, Verdict::Complete, "{node}");
    }
    assert!(!warns(&health(&snapshot), "controller-list-outdated"));
}

#[tokio::test(start_paused = true)]
async fn broker_without_a_running_controller_must_not_restart_unchanged() {
    let mut snapshot = snapshot(DYNAMIC, &[(3003, Fault::Down)]).await;
    set_list(&mut snapshot, 2, &[endpoint(3003)]);
    assert_eq!(
        answer(&restart(&[Broker(2)], &snapshot)),
        (Verdict::Blocked, vec!["correct-controller-list"])
    );
    assert!(warns(&health(&snapshot), "controller-list-outdated"));
    assert_eq!(restart(&[Broker(1)], &snapshot).verdict, Verdict::Complete);
    assert_eq!(
        answer(&membership(&REMOVE, &member(3003), &snapshot)),
        (Verdict::Complete, vec!["remove-voter"])
    );
}

#[tokio::test(start_paused = true)]
async fn address_of_a_load_balancer_is_only_a_warning() {
    let mut snapshot = snapshot(DYNAMIC, &[]).await;
    let address = Endpoint {
        host: "controllers.example".to_owned(),
        port: 9093,
    };
    set_list(&mut snapshot, 2, std::slice::from_ref(&address));
    assert!(
        warns(&restart(&[Broker(2)], &snapshot), "controller-list-not-checked"),
        "it wasn't probed"
    );
    for probe in &mut snapshot.probes {
        let follower = probe
            .nodes_of(NodeKind::Controller)
            .find(|node| node.quorum_info().is_none());
        let follower = follower.expect("a follower").clone();
        let found = Some(DiscoveredVia::Configuration);
        probe.nodes.push(Node {
            endpoint: address.clone(),
            configured_id: None,
            found,
            ..follower
        });
    }
    for (node, is_warned) in [(Controller(3001), true), (Broker(2), false)] {
        let report = restart(&[node], &snapshot);
        assert_eq!(
            (report.verdict, warns(&report, "controller-list-not-checked")),
            (Verdict::Complete, is_warned)
        );
    }
}

/// A voter needs no list, until it starts with an empty directory.
#[tokio::test(start_paused = true)]
async fn first_controller_gets_the_others_with_its_new_disk() {
    let mut snapshot = snapshot(DYNAMIC, &[]).await;
    for id in CONTROLLERS {
        set_list(&mut snapshot, id, &[endpoint(3001)]);
    }
    for (id, needs_list) in [(3001, true), (3002, false)] {
        let report = membership(&REPLACE, &member(id), &snapshot);
        let format = report
            .actions
            .iter()
            .find(|action| action.id == "format-again")
            .expect("an open gate");
        assert_eq!(format.config.is_some(), needs_list, "{id}");
    }
}

#[tokio::test(start_paused = true)]
async fn standalone_controllers_are_named_in_any_epoch() {
    let mut snapshot = snapshot(DYNAMIC, &[]).await;
    let quorum = snapshot.probes[0]
        .nodes
        .iter()
        .find_map(Node::quorum_info)
        .expect("a leader")
        .clone();
    for epochs in [[1, 1, 1], [1, 2, 1]] {
        for (id, epoch) in CONTROLLERS.into_iter().zip(epochs) {
            let mut own = quorum.clone();
            (own.leader, own.epoch) = (id, epoch);
            own.voters.retain(|voter| voter.id == id);
            edit(&mut snapshot, id, |node| {
                node.quorum.result = Ok(Quorum::Leader(own.clone()));
            });
        }
        let report = health(&snapshot);
        assert_eq!(
            answer(&report),
            (Verdict::Blocked, vec!["keep-one-quorum"]),
            "{epochs:?}"
        );
        assert!(
            matches!(&report.problems[..], [problem] if problem.id == "separate-quorums"),
            "{:?}",
            report.problems
        );
    }
}

#[tokio::test(start_paused = true)]
async fn standalone_controllers_that_no_broker_uses_stop_no_client() {
    let mut snapshot = snapshot("quorum-up", &[]).await;
    let quorum = snapshot.probes[0].nodes.iter().find_map(Node::quorum_info);
    let quorum = quorum.expect("a leader").clone();
    for id in CONTROLLERS {
        let mut own = quorum.clone();
        (own.leader, own.directories) = (id, [(id, format!("directory-{id}"))].into());
        own.voters.retain(|voter| voter.id == id);
        edit(&mut snapshot, id, |node| {
            node.quorum.result = Ok(Quorum::Leader(own.clone()));
        });
    }
    let report = health(&snapshot);
    assert_eq!(answer(&report), (Verdict::Blocked, vec!["keep-one-quorum"]));
    assert!(report.actions[0].text().contains("no client is affected"));
}

#[tokio::test(start_paused = true)]
async fn former_addresses_are_no_further_controllers() {
    let mut snapshot = snapshot(DYNAMIC, &[]).await;
    let former = CONTROLLERS.map(|id| Endpoint {
        host: "former.example".to_owned(),
        ..endpoint(id)
    });
    for id in [1, 2, 3] {
        set_list(&mut snapshot, id, &former);
    }
    for probe in &mut snapshot.probes {
        for node in &mut probe.nodes {
            let is_controller = node.node_kind == NodeKind::Controller;
            node.quorum.result = is_controller
                .then_some(Quorum::NotLeader)
                .ok_or(Error::new(ErrorKind::TimedOut, ""));
        }
        probe.nodes.extend(former.clone().map(|endpoint| Node {
            node_kind: NodeKind::Controller,
            endpoint,
            found: Some(DiscoveredVia::Configuration),
            api_versions: probe_response(Err(Error::new(ErrorKind::Refused, "connection refused"))),
            ..Node::default()
        }));
    }
    let report = health(&snapshot);
    assert_eq!(
        (report.problems[0].id, report.actions[0].id),
        ("quorum-has-leader", "reconnect-controllers")
    );
}

#[tokio::test(start_paused = true)]
async fn rolling_gate_without_a_node_checks_the_lists_of_controllers() {
    let mut snapshot = snapshot("broker-3-on-kraft", &[]).await;
    set_list(&mut snapshot, 1, &[endpoint(3001), endpoint(3002)]);
    assert_eq!(gate(STAGES[3], None, &snapshot).verdict, Verdict::Complete);
    set_list(&mut snapshot, 1, &[endpoint(3001), endpoint(3001)]);
    let report = gate(STAGES[3], None, &snapshot);
    assert_eq!(
        answer(&report),
        (Verdict::Blocked, vec!["extend-controller-list"]),
        "{}",
        report.summary
    );
}

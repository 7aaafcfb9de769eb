//! A live leader claims the newest epoch, has a high watermark, and is followed by a majority.

use kraft_check::facts::leadership::LIVE_LEADER;
use kraft_check::facts::migration_state::MIGRATION_STATE;
use kraft_check::facts::subject::Subject;
use kraft_check::facts::values::ZkMigrationState;
use kraft_check::facts::view::ClusterView;
use kraft_check::probe::snapshot::{Configs, DiscoveredVia, Error, ErrorKind, Node, Response, Scrape};
use kraft_check::questions::health::node::node_health;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{FindingStatus, Verdict};
use support::answers::{
    ON_KRAFT, ON_ZOOKEEPER, broker, cluster_check, leader, leadership, probe, probe_response, scrape, silent, snapshot,
    standby,
};

const CONTROLLERS: &[i32] = &[3001, 3002, 3003];
const FRESH: Option<i64> = Some(500);

fn live(nodes: impl Into<Vec<Node>>) -> Result<bool, ErrorKind> {
    let snapshot = snapshot(&[], CONTROLLERS, [probe(nodes, [])]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    LIVE_LEADER
        .read(&view, Subject::Quorum)
        .map(|measurement| measurement.value)
        .map_err(|unavailable| unavailable.error.kind)
}

fn mute(id: i32) -> Node {
    Node {
        api_versions: silent(),
        quorum: silent(),
        ..standby(id)
    }
}

#[test]
fn a_leader_that_a_majority_fetches_from_is_live() {
    assert_eq!(
        live([
            leader(3001, &[(3002, FRESH), (3003, FRESH)]),
            standby(3002),
            standby(3003)
        ]),
        Ok(true)
    );
    assert_eq!(
        live([leader(3001, &[(3002, FRESH), (3003, None)]), standby(3002), mute(3003)]),
        Ok(true)
    );
    assert_eq!(
        live([
            leader(3001, &[(3002, Some(10_000)), (3003, Some(90_000))]),
            mute(3002),
            mute(3003)
        ]),
        Ok(true)
    );
}

#[test]
fn a_leader_without_a_majority_is_not_live() {
    let alone = || leader(3001, &[(3002, Some(10_001)), (3003, None)]);
    assert_eq!(
        live([alone(), mute(3002), mute(3003)]),
        Err(ErrorKind::Unreachable),
        "the quorum might be lost"
    );
    assert_eq!(
        live([alone(), standby(3002), standby(3003)]),
        Ok(false),
        "an election, because the others respond"
    );
}

#[test]
fn times_after_the_leaders_own_are_unknown() {
    let others = [(3002, Some(-60_000)), (3003, Some(-60_000))];
    assert_eq!(
        live([leader(3001, &others), standby(3002), standby(3003)]),
        Err(ErrorKind::NotConfirmed)
    );
}

#[test]
fn half_of_the_voters_is_not_a_majority() {
    let of_two = |ago| live([leader(3001, &[(3002, Some(ago))]), mute(3002), mute(3003)]);
    assert_eq!(of_two(500), Ok(true));
    assert_eq!(of_two(60_000), Err(ErrorKind::Unreachable));
}

#[test]
fn a_majority_without_a_leader_is_an_election() {
    assert_eq!(live([standby(3001), standby(3002), mute(3003)]), Ok(false));
    assert_eq!(
        live([standby(3001), mute(3002), mute(3003)]),
        Err(ErrorKind::Unreachable)
    );
    assert_eq!(
        live([standby(3001), standby(3002), mute(3003), mute(3004)]),
        Err(ErrorKind::Unreachable),
        "half isn't a majority"
    );
}

#[test]
fn the_newest_epoch_wins_and_two_leaders_in_it_are_ambiguous() {
    let mut old = leader(3002, &[(3001, FRESH), (3003, FRESH)]);
    leadership(&mut old).epoch = 2;
    let new = leader(3001, &[(3002, FRESH), (3003, FRESH)]);
    assert_eq!(live([new.clone(), old.clone(), standby(3003)]), Ok(true));
    leadership(&mut old).epoch = 3;
    assert_eq!(live([new, old, standby(3003)]), Err(ErrorKind::Ambiguous));
}

#[test]
fn a_leader_without_high_watermark_or_time_is_unknown() {
    let mut elected = leader(3001, &[(3002, FRESH), (3003, FRESH)]);
    leadership(&mut elected).high_watermark = -1;
    assert_eq!(live([elected, standby(3002), standby(3003)]), Err(ErrorKind::NotLoaded));
    let mut timeless = leader(3001, &[(3002, None), (3003, None)]);
    leadership(&mut timeless).voters[0].last_fetch = None;
    leadership(&mut timeless).voters[0].last_caught_up = None;
    assert_eq!(
        live([timeless, standby(3002), standby(3003)]),
        Err(ErrorKind::NotListed)
    );
    let mut without_voters = leader(3001, &[]);
    leadership(&mut without_voters).voters.clear();
    assert!(live([without_voters, mute(3002), mute(3003)]).is_err());
}

fn state(voters: &[(i32, Option<i64>)], scrapes: impl Into<Vec<Scrape>>) -> Result<ZkMigrationState, ErrorKind> {
    let nodes = [
        leader(3001, voters),
        standby(3002),
        standby(3003),
        broker(1, ON_KRAFT, false),
    ];
    let snapshot = snapshot(&[1], CONTROLLERS, [probe(nodes, scrapes)]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    MIGRATION_STATE
        .read(&view, Subject::Quorum)
        .map(|measurement| measurement.value)
        .map_err(|unavailable| unavailable.error.kind)
}

#[test]
fn the_state_comes_from_the_leader_or_a_caught_up_follower() {
    let both = &[(3002, FRESH), (3003, FRESH)];
    assert_eq!(
        state(both, [scrape(3001, 1.0), scrape(3002, 2.0)]),
        Ok(ZkMigrationState::Migration)
    );
    assert_eq!(state(both, [scrape(3002, 2.0)]), Ok(ZkMigrationState::PreMigration));
    assert_eq!(
        state(both, [scrape(3001, -1.0), scrape(3002, 2.0), scrape(3003, 1.0)]),
        Ok(ZkMigrationState::Migration)
    );
    assert_eq!(
        state(both, [scrape(3002, 0.0), scrape(3003, 1.0)]),
        Err(ErrorKind::Ambiguous)
    );
    assert_eq!(
        state(both, [scrape(3002, 0.0), scrape(3003, 0.0)]),
        Ok(ZkMigrationState::BornInKraft)
    );
    assert_eq!(
        state(both, []),
        Ok(ZkMigrationState::PreMigration),
        "the lower bound for a leader with the migration flag"
    );
    let one = &[(3002, FRESH), (3003, Some(60_000))];
    assert_eq!(
        state(one, [scrape(3003, 3.0)]),
        Ok(ZkMigrationState::PreMigration),
        "the gauge of a lagging follower is ignored"
    );
}

#[test]
fn none_without_zookeeper_brokers_means_born_in_kraft() {
    assert_eq!(
        state(&[(3002, FRESH), (3003, FRESH)], [scrape(3001, 0.0)]),
        Ok(ZkMigrationState::BornInKraft)
    );
}

#[test]
fn access_is_denied_only_once_controllers_have_acls() {
    let denied = |id| Node {
        quorum: probe_response(Err(Error::new(ErrorKind::Denied, "DescribeQuorum is denied"))),
        ..standby(id)
    };
    let report = |state: f64| {
        let nodes = [denied(3001), denied(3002), denied(3003), broker(1, ON_KRAFT, false)];
        let probes = [probe(nodes, [scrape(3001, state)])];
        evaluate(STAGES[2], &snapshot(&[1], CONTROLLERS, probes))
    };
    assert!(
        !report(2.0).access_denied,
        "controllers have no ACLs before the metadata migration"
    );
    let leader = |finding: &&kraft_check::report::Finding| finding.id == "quorum-has-leader";
    let before = report(2.0);
    let finding = before.findings.iter().find(leader).expect("a finding");
    assert_eq!(finding.status, FindingStatus::Unknown);
    assert!(
        finding.message().contains("super.users of the controllers"),
        "{}",
        finding.message()
    );
    assert!(report(1.0).access_denied);
    let without_pages = |mode| {
        let nodes = [
            denied(3001),
            denied(3002),
            denied(3003),
            broker(1, mode, mode == ON_ZOOKEEPER),
        ];
        evaluate(STAGES[2], &snapshot(&[1], CONTROLLERS, [probe(nodes, [])]))
    };
    assert!(
        without_pages(ON_KRAFT).access_denied,
        "a registered KRaft broker proves that the metadata has been migrated"
    );
    assert!(!without_pages(ON_ZOOKEEPER).access_denied);
}

#[test]
fn rejected_credentials_deny_access() {
    let rejected = || {
        probe_response(Err(Error::new(
            ErrorKind::SaslFailed,
            "Authentication failed: Invalid username or password",
        )))
    };
    let evaluated = |nodes: Vec<Node>| evaluate(STAGES[0], &snapshot(&[1], CONTROLLERS, [probe(nodes, [])]));
    let controllers = [3001, 3002, 3003].map(|id| Node {
        quorum: rejected(),
        ..standby(id)
    });
    let by_controllers = evaluated([&controllers[..], &[broker(1, ON_KRAFT, false)]].concat());
    assert_eq!(
        (by_controllers.verdict, by_controllers.access_denied),
        (Verdict::Unknown, true)
    );
    let mut nameless = broker(1, ON_KRAFT, false);
    (nameless.configured_id, nameless.metadata) =
        (None, probe_response(Err(Error::new(ErrorKind::SaslFailed, "rejected"))));
    let report = evaluate(
        STAGES[2],
        &snapshot(&[1], CONTROLLERS, [probe([standby(3001), nameless], [])]),
    );
    assert_eq!(
        (report.verdict, report.access_denied),
        (Verdict::Unknown, true),
        "the id of the broker is unknown"
    );
}

#[test]
fn controller_knows_no_leader_if_the_one_that_it_names_has_stopped() {
    let status = |kind: ErrorKind| {
        let mut follower = Node {
            cluster_check: cluster_check(true),
            configs: probe_response(Ok(Configs {
                id: 3002,
                ..Configs::default()
            })),
            ..standby(3002)
        };
        follower.cluster_check.result.as_mut().expect("a response").leader = Some(3001);
        let named = Node {
            found: Some(DiscoveredVia::Quorum),
            api_versions: probe_response(Err(Error::new(kind, "a reason"))),
            quorum: Response::default(),
            ..standby(3001)
        };
        let snapshot = snapshot(&[], CONTROLLERS, [probe([follower, named], [])]);
        let report = node_health(Subject::Controller(3002), &snapshot);
        let finding = report.findings.iter().find(|it| it.id == "controller-knows-leader");
        finding.expect("a finding").status
    };
    assert_eq!(status(ErrorKind::Refused), FindingStatus::NotYet);
    assert_eq!(status(ErrorKind::TimedOut), FindingStatus::Unknown);
}

//! Exact answers for clusters that kraft-check only sees in part. The properties in `unknown` only forbid a wrong yes,
//! so they don't notice a needless refusal, or other advice.

use kafka_protocol::messages::ApiKey;
use kraft_check::facts::node::{KnownMode, Life};
use kraft_check::facts::subject::Subject::{self, Broker, Controller};
use kraft_check::facts::truth::Truth;
use kraft_check::facts::values::BrokerMode;
use kraft_check::facts::view::ClusterView;
use kraft_check::probe::snapshot::trial::{Host, NodeProcess};
use kraft_check::probe::snapshot::{Error, ErrorKind, Node, NodeId, NodeKind, Quorum, Response, Snapshot, Waiver};
use kraft_check::questions::every_waiver;
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::health::node::node_health;
use kraft_check::questions::migration::complete::{Options, evaluate, evaluate_with};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::questions::plan::{Times, plan};
use kraft_check::questions::upgrade::signals::LEFT_ZOOKEEPER;
use kraft_check::report::exit::for_report;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::Fault;
use support::answers::{self, place, silent};
use support::recordings::accidents;
use support::simulated::limited::{Failure, Hidden, Permission};
use support::simulated::situations::{Addresses, CONTROLLERS, clusters, happen, snapshot};

use crate::harness::acceptance::{accepting, closing_checks};
use crate::harness::gates::{gate, restart, rollback};
use crate::harness::next_file::{trial, with_file};
use crate::verdicts::emergencies::steps;
use crate::verdicts::upgrade::to_kafka_4::nodes;

pub(super) async fn observe(phase: &str, faults: &[(NodeId, Fault)], hidden: Option<Hidden>) -> Snapshot {
    let (_, cluster) = clusters().into_iter().find(|(id, _)| id == phase).expect("a phase");
    let observed = snapshot(&happen(faults, &cluster), Addresses::All, hidden).await;
    observed.expect("a snapshot")
}

fn assumptions(report: &Report) -> Vec<&str> {
    report.assumptions.iter().map(|it| it.id).collect()
}

#[tokio::test(start_paused = true)]
async fn no_acceptance_replaces_the_address_of_zookeeper_in_a_rollback() {
    let denied = observe("broker-3-on-kraft", &[], Some(Hidden::Permission(Permission::Any))).await;
    let report = rollback(None, &accepting(denied, every_waiver()));
    assert_eq!(for_report(&report).code, 77, "{}", report.summary);
}

#[tokio::test(start_paused = true)]
async fn step_of_a_node_is_complete_while_another_node_might_hide_a_danger() {
    let snapshot = observe("controller-3002-without-the-flag", &[(3001, Fault::Refuse)], None).await;
    let options = Options {
        only: Some(Broker(1)),
        with_health: false,
    };
    let report = evaluate_with(STAGES[1], options, &snapshot);
    assert_eq!(report.verdict, Verdict::Complete, "{}", report.summary);
    assert_eq!(evaluate(STAGES[1], &snapshot).verdict, Verdict::Unknown);
}

#[tokio::test(start_paused = true)]
async fn step_that_is_done_offers_no_acceptance() {
    let hidden = Hidden::Api(ApiKey::DescribeLogDirs, None);
    let report = gate(
        STAGES[1],
        None,
        &observe("broker-3-in-migration-mode", &[], Some(hidden)).await,
    );
    assert_eq!((report.verdict, steps(&report)), (Verdict::Done, vec![]));
}

#[tokio::test(start_paused = true)]
async fn quorum_that_only_this_host_misses_leads_to_no_rollback() {
    let faults = [(3002, Fault::Cut), (3003, Fault::Cut)];
    let snapshot = observe("broker-1-in-migration-mode", &faults, None).await;
    assert_eq!(steps(&status(&snapshot, None)), ["start-node"]);
}

#[tokio::test(start_paused = true)]
async fn broker_that_a_person_gives_up_counts_as_stopped() {
    let snapshot = observe("finalized", &[], Some(Hidden::Node(1, Failure::Refused))).await;
    let life = |snapshot: &Snapshot| ClusterView::latest(snapshot).life(Broker(1));
    assert_ne!(life(&snapshot), Life::SeemsStopped);
    let given_up = accepting(snapshot, [Waiver::BrokerAnswers(Some(1))]);
    assert_eq!(life(&given_up), Life::SeemsStopped);
}

#[tokio::test(start_paused = true)]
async fn plan_doesnt_end_while_a_silent_broker_might_use_zookeeper() {
    let snapshot = observe("kafka-4-installed", &[(2, Fault::Cut)], None).await;
    assert_eq!(plan(&snapshot, Times::default()).verdict, Verdict::Unknown);
}

#[tokio::test(start_paused = true)]
async fn no_controller_stops_while_the_leader_changes() {
    let snapshot = observe("quorum-up", &[(3001, Fault::EpochMoves)], None).await;
    let report = restart(&[Controller(3003)], &snapshot);
    assert_eq!(report.verdict, Verdict::Unknown, "{}", report.summary);
}

#[tokio::test(start_paused = true)]
async fn only_the_node_that_restarts_is_assumed_to_hang() {
    let standby = observe("broker-1-on-kraft", &[], Some(Hidden::Node(3003, Failure::Silent))).await;
    let own = restart(&[Controller(3003)], &standby);
    assert_eq!(own.verdict, Verdict::Complete, "{}", own.summary);
    assert_eq!(assumptions(&own), ["assumed-hanging"]);

    let broker = observe("kafka-4-installed", &[(2, Fault::Silent)], None).await;
    let other = restart(&[Controller(3001)], &broker);
    assert_eq!(other.verdict, Verdict::Complete, "{}", other.summary);
    assert_eq!(assumptions(&other), ["assumed-working"]);
}

#[tokio::test(start_paused = true)]
async fn safety_check_names_no_node_that_has_responded() {
    let snapshot = observe("quorum-up", &[(3001, Fault::NoLeader)], None).await;
    assert_eq!(
        gate(STAGES[1], Some(Broker(1)), &snapshot).summary.to_string(),
        "Can't complete the safety check for broker 1: no responding controller is the leader."
    );
}

#[tokio::test(start_paused = true)]
async fn start_begins_no_migration_while_the_controllers_are_down() {
    let snapshot = observe("controllers-removed", &[(2, Fault::Garbage)], None).await;
    let report = restart(&[Broker(2)], &accepting(snapshot, every_waiver()));
    assert_eq!(report.verdict, Verdict::Complete, "{}", report.summary);
}

#[test]
fn refusal_doesnt_advise_a_restart_that_is_withheld() {
    let mut incidents = accidents().iter();
    let found = incidents.find(|(name, _)| name.ends_with("a-standby-has-no-flag"));
    let report = gate(STAGES[1], Some(Broker(1)), &found.expect("a recording").1[0]);
    assert_eq!((report.verdict, steps(&report)), (Verdict::Blocked, vec!["ask-status"]));
}

#[tokio::test(start_paused = true)]
async fn silent_address_in_a_flag_isnt_taken_for_a_replaced_controller() {
    let mut snapshot = observe("upgrade-finalized", &[], None).await;
    for probe in &mut snapshot.probes {
        probe.nodes.push(Node {
            configured_id: None,
            endpoint: place(9),
            api_versions: silent(),
            quorum: silent(),
            configs: silent(),
            ..answers::standby(9)
        });
    }
    let report = health(&snapshot);
    assert!(
        closing_checks(&report).contains(&"controller-addresses-known"),
        "{}",
        report.summary
    );
}

#[tokio::test(start_paused = true)]
async fn voter_keeps_its_address_although_a_former_controller_has_registered_it() {
    let mut snapshot = observe("upgrade-finalized", &[], None).await;
    // Only the registrations show the ids.
    for node in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
        node.configs = Response::default();
        node.reported_id = Response::default();
    }
    for node in nodes(&mut snapshot, NodeKind::Controller) {
        node.configured_id = None;
        if let Ok(Quorum::Leader(quorum)) = &mut node.quorum.result {
            quorum.nodes.clear();
        }
        if let Ok(log) = &mut node.log.result {
            let mut former = log
                .controllers
                .iter()
                .find(|it| it.id != log.leader)
                .expect("a standby")
                .clone();
            former.id = 2999;
            log.controllers.insert(0, former);
        }
    }
    let view = ClusterView::latest(&snapshot);
    let known: Vec<_> = view.nodes().filter_map(|(node, _)| node).collect();
    assert!(
        CONTROLLERS.iter().all(|id| known.contains(&Controller(*id))),
        "{known:?}"
    );
}

#[test]
fn stage_has_no_progress_without_nodes() {
    let empty = answers::snapshot(&[], &[], [answers::probe([], [])]);
    for stage in STAGES {
        assert!(evaluate(stage, &empty).progress.is_none(), "{}", stage.id);
    }
}

#[test]
fn zookeeper_broker_with_an_unknown_flag_only_rules_out_kraft() {
    let modes = [BrokerMode::Zookeeper, BrokerMode::Migration, BrokerMode::Kraft];
    assert_eq!(
        modes.map(|mode| KnownMode::WithUnknownFlag.is(mode)),
        [Truth::Unknown, Truth::Unknown, Truth::False]
    );
}

#[tokio::test(start_paused = true)]
async fn node_isnt_healthy_if_its_address_leads_to_another_one() {
    let mut snapshot = observe("finalized", &[], None).await;
    for node in nodes(&mut snapshot, NodeKind::Broker) {
        node.configs.result = Err(Error::new(ErrorKind::ErrorCode, "INVALID_REQUEST"));
    }
    let report = node_health(Broker(1), &snapshot);
    assert_eq!(
        (report.verdict, closing_checks(&report)),
        (Verdict::Unknown, vec!["node-has-id"])
    );
}

#[tokio::test(start_paused = true)]
async fn lost_response_of_a_controller_is_no_rejected_login() {
    let hidden = Hidden::Api(ApiKey::DescribeQuorum, Some(3003));
    let report = health(&observe("controller-3002-without-the-flag", &[], Some(hidden)).await);
    assert_eq!(report.verdict, Verdict::Unknown, "{}", report.summary);
}

#[tokio::test(start_paused = true)]
async fn node_whose_process_listens_doesnt_hang_because_its_address_refuses() {
    let mut snapshot = with_file(
        &observe("finalized", &[(3003, Fault::Down)], None).await,
        3003,
        None,
        "",
    );
    let process = NodeProcess {
        listens: Some(true),
        ..NodeProcess::default()
    };
    trial(&mut snapshot).host = Some(Host {
        process: Some(process),
        ..Host::default()
    });
    assert_eq!(ClusterView::latest(&snapshot).life(Controller(3003)), Life::SeemsToRun);
}

#[tokio::test(start_paused = true)]
async fn only_a_missing_broker_explains_its_missing_replicas() {
    let reports_replicas = async |fault| {
        let faults = [(2, Fault::UnderReplicated), (2, fault)];
        let report = health(&observe("finalized", &faults, None).await);
        report
            .problems
            .iter()
            .any(|problem| problem.id == "no-under-replicated")
    };
    assert!(!reports_replicas(Fault::Down).await);
    assert!(reports_replicas(Fault::Garbage).await);
}

#[tokio::test(start_paused = true)]
async fn stop_of_a_broker_that_only_the_question_names_is_an_assumption() {
    let mut phases = clusters().into_iter();
    let (_, cluster) = phases
        .find(|(id, _)| id == "broker-1-in-migration-mode")
        .expect("a phase");
    let cluster = happen(&[(3, Fault::Down)], &cluster);
    let hidden = Hidden::Permission(Permission::Any);
    let snapshot = snapshot(&cluster, Addresses::Bootstrap, Some(hidden)).await;
    let report = gate(STAGES[2], Some(Broker(3)), &snapshot.expect("a snapshot"));
    assert!(
        report.summary.to_string().contains("broker 3 is down"),
        "{}",
        report.summary
    );
    assert_eq!(assumptions(&report), ["assumed-stopped"]);
}

#[tokio::test(start_paused = true)]
async fn brokers_on_kraft_dont_prove_the_end_of_the_migration() {
    let mut snapshot = observe("broker-3-on-kraft", &[], Some(Hidden::Permission(Permission::Any))).await;
    snapshot.probes.iter_mut().for_each(|probe| probe.scrapes.clear());
    let has_left = LEFT_ZOOKEEPER.read(&ClusterView::latest(&snapshot), Subject::Quorum);
    assert!(has_left.is_err(), "{has_left:?}");
}

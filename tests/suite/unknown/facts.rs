//! The facts against the true state of the simulator: a fact may be unknown, but is never wrong. All answers share
//! them.

use std::collections::BTreeSet;

use kafka_protocol::messages::ApiKey;
use kraft_check::facts::course::{Leadership, Sign};
use kraft_check::facts::node::{KnownMode, Life};
use kraft_check::facts::subject::Subject;
use kraft_check::facts::truth::Truth;
use kraft_check::facts::values::BrokerMode;
use kraft_check::facts::view::ClusterView;
use kraft_check::framework::caution::When;
use kraft_check::framework::remedy::RemedyKind;
use kraft_check::probe::snapshot::{NodeId, Snapshot, Timestamp};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::status::status;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, Mode, NodeFault};
use support::random::{cases, seed};
use support::simulated::limited::{Failure, Hidden, Permission};
use support::simulated::situations::{Addresses, BROKERS, CONTROLLERS, clusters, happen, hidden_things, snapshot};

use crate::harness::gates::rollback;
use crate::unknown::hidden::{nodes, questions};

fn is_up(cluster: &Cluster, id: NodeId) -> bool {
    cluster
        .brokers
        .get(&id)
        .map_or_else(|| cluster.quorum.controllers[&id].up, |broker| broker.up)
}

/// Stops, restarts and freezes nodes. The last event can be so recent that the cluster hasn't noticed it.
fn disturb(cluster: &mut Cluster, random: &mut fastrand::Rng) -> Vec<String> {
    let event = |_| {
        let id = random.choice([BROKERS, CONTROLLERS].concat()).expect("a node");
        let name = random
            .choice(["stop", "stop", "restart", "silent", "cut"])
            .expect("an event");
        match (name, cluster.brokers.get(&id)) {
            ("stop", _) => cluster.stop(id),
            ("restart", Some(broker)) => cluster.restart_broker(id, broker.mode),
            ("restart", None) => cluster.restart_controller(id, cluster.quorum.controllers[&id].flag),
            ("silent", _) => cluster.faults.add(NodeFault {
                node: id,
                fault: Fault::Silent,
            }),
            _ => cluster.faults.add(NodeFault {
                node: id,
                fault: Fault::Cut,
            }),
        }
        let pause = random.choice([0, 2_000, 20_000]).expect("a pause");
        cluster.advance(pause);
        format!("{name} {id}, {pause} ms")
    };
    (0..3).map(event).collect()
}

fn hide(random: &mut fastrand::Rng) -> Option<Hidden> {
    let failure = random.choice([Failure::Refused, Failure::TimedOut, Failure::Silent])?;
    match random.u8(0..5) {
        0 => None,
        1 => Some(Hidden::Controllers(failure)),
        2 => random.choice(hidden_things()),
        _ => Some(Hidden::Node(random.choice([BROKERS, CONTROLLERS].concat())?, failure)),
    }
}

fn agrees(fact: Truth, truth: bool) -> bool {
    fact != Truth::from(!truth)
}

fn assert_nodes(view: &ClusterView<'_>, cluster: &Cluster, history: &str) {
    for node in nodes() {
        let is_stopped = !is_up(cluster, node.id().expect("a node"));
        assert!(
            agrees(view.life(node).is_stopped(), is_stopped),
            "{history}: {node} {:?}",
            view.life(node)
        );
    }
    for (id, broker) in &cluster.brokers {
        let truth = match broker.mode {
            Mode::Zookeeper => BrokerMode::Zookeeper,
            Mode::Migration => BrokerMode::Migration,
            Mode::Kraft => BrokerMode::Kraft,
        };
        let mode = view.mode(*id);
        assert!(
            mode.is(truth).may_be() && (mode != KnownMode::OnlyKraft || truth == BrokerMode::Kraft),
            "{history}: {id} {mode:?}"
        );
        let is_fenced = view.standing(Subject::Broker(*id)).is_fenced;
        assert!(
            !is_fenced.is_proven() || cluster.quorum.registrations().contains_key(id),
            "{history}: {id}"
        );
    }
}

/// The cluster runs on during the probes, so the leadership must be that of one moment in this time.
fn assert_leadership(view: &ClusterView<'_>, cluster: &Cluster, history: &str) {
    let mut later = cluster.clone();
    let leaders: BTreeSet<_> = (0..20)
        .map(|_| {
            let leader = later.quorum.active_id();
            later.advance(500);
            leader
        })
        .collect();
    let fits = |leader: &Option<NodeId>| match view.leadership() {
        // The winner of an election is random.
        Leadership::Leader(id, _) if leaders.len() > 1 => is_up(cluster, id),
        Leadership::Leader(id, _) => *leader == Some(id) || cluster.quorum.controllers[&id].leads.is_some(),
        other => agrees(other.has_leader(), leader.is_some()),
    };
    assert!(
        leaders.iter().any(fits),
        "{history}: {:?}, but {leaders:?}",
        view.leadership()
    );
    let is_back = cluster.quorum.znodes_deleted || cluster.quorum.state().is_none();
    assert!(is_back || !view.direction().shows(Sign::ZnodesDeleted), "{history}");
}

/// Returns how many nodes the answer calls down or starts.
fn assert_honest(report: &Report, view: &ClusterView<'_>, context: &str) -> usize {
    let starts = report
        .actions
        .iter()
        .filter(|action| action.kind == RemedyKind::Start)
        .flat_map(|it| it.nodes.clone());
    // The same id restarts a node that hangs.
    let starts = starts.filter(|node| {
        view.life(*node) != Life::Hangs
            && !report
                .problems
                .iter()
                .any(|it| it.id == "timed-out" && it.nodes.contains(node))
    });
    let outages = report
        .problems
        .iter()
        .filter(|it| it.clause.text.ends_with(" down"))
        .flat_map(|it| it.nodes.clone());
    let summary = report.summary.to_string().to_lowercase();
    let named = nodes().filter(|node| summary.contains(&format!("{node} is down")));
    let claimed: BTreeSet<Subject> = starts.chain(outages).chain(named).collect();
    for node in &claimed {
        let is_assumed = report
            .assumptions
            .iter()
            .any(|it| it.id == "assumed-stopped" && it.nodes.contains(node));
        assert!(
            is_assumed || view.life(*node).is_stopped().is_proven(),
            "{context}: {node} {:?}: {summary}",
            view.life(*node)
        );
    }
    claimed.len()
}

#[tokio::test(start_paused = true)]
async fn no_fact_is_wrong_in_random_histories() {
    let phases = clusters();
    let questions = questions();
    let mut random = fastrand::Rng::with_seed(seed());
    let mut reached = BTreeSet::new();
    let mut claims = 0;
    for _ in 0..cases(10_000) {
        let (phase, mut cluster) = random.choice(&phases).expect("a phase").clone();
        let events = disturb(&mut cluster, &mut random);
        let hidden = hide(&mut random);
        let addresses = random
            .choice([Addresses::All, Addresses::Bootstrap])
            .expect("one of two");
        let Some(snapshot) = snapshot(&cluster, addresses, hidden).await else {
            continue;
        };
        let view = ClusterView::latest(&snapshot);
        let history = format!("{phase} {events:?} {hidden:?} {addresses:?}");
        assert_nodes(&view, &cluster, &history);
        assert_leadership(&view, &cluster, &history);
        for question in random.choose_multiple(&questions, 6).into_iter().chain(&questions[..1]) {
            claims += assert_honest(
                &(question.ask)(&snapshot),
                &view,
                &format!("{history}: {}", question.command),
            );
        }
        reached.extend(
            nodes()
                .map(|node| format!("{:?}", view.life(node)))
                .chain([format!("{:?}", view.leadership())]),
        );
    }
    for fact in [
        "Stopped(Brokers)",
        "Stopped(Controllers)",
        "SeemsStopped",
        "Runs(Controllers)",
        "Hangs",
        "NoMajority(None)",
    ] {
        assert!(reached.contains(fact), "no history reaches {fact}: {reached:?}");
    }
    assert!(claims > 100, "{claims}");
}

async fn situation(phase: &str, faults: &[(NodeId, Fault)], hidden: Option<Hidden>) -> Snapshot {
    let (_, cluster) = clusters().into_iter().find(|(id, _)| id == phase).expect("a phase");
    snapshot(&happen(faults, &cluster), Addresses::All, hidden)
        .await
        .expect("a snapshot")
}

#[tokio::test(start_paused = true)]
async fn controllers_that_write_to_zookeeper_work_in_every_answer() {
    for failure in [Failure::Silent, Failure::Refused, Failure::TimedOut] {
        let snapshot = situation("metadata-copied", &[], Some(Hidden::Controllers(failure))).await;
        assert_eq!(rollback(None, &snapshot).problems[0].id, "zookeeper-is-quiet");
        for report in [status(&snapshot, None), health(&snapshot)] {
            assert!(
                report
                    .problems
                    .iter()
                    .all(|it| !it.message.contains("majority") && !it.message.contains("down")),
                "{:?}",
                report.problems
            );
            assert!(
                report.actions.iter().all(|it| it.id != "choose-direction"),
                "{failure:?}"
            );
            let mut starts = report.actions.iter().filter(|it| it.id == "start-node");
            assert!(
                starts.all(|it| failure == Failure::Silent && it.when == Some(When::Hanging)),
                "{failure:?}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn rollback_brings_back_a_broker_that_has_just_failed() {
    for fault in [Fault::Refuse, Fault::Silent] {
        let snapshot = situation("metadata-copied", &[(2, fault)], None).await;
        for report in [rollback(None, &snapshot), status(&snapshot, None)] {
            let first = &report.actions[0];
            assert_eq!(
                (report.verdict, first.id, &first.nodes[..]),
                (Verdict::NotYet, "start-node", &[Subject::Broker(2)][..])
            );
        }
    }
}

/// Its registration would trigger the metadata migration.
#[tokio::test(start_paused = true)]
async fn rollback_starts_no_broker_while_the_controllers_wait_for_it() {
    let report = rollback(
        None,
        &situation("broker-2-in-migration-mode", &[(3, Fault::Refuse)], None).await,
    );
    let actions: Vec<&str> = report.actions.iter().map(|action| action.id).collect();
    assert_eq!(
        (report.verdict, actions),
        (Verdict::NotYet, vec!["solve-problem", "accept-risk"])
    );
}

#[tokio::test(start_paused = true)]
async fn rollback_takes_a_silent_host_of_a_controller_for_stopped() {
    let report = rollback(
        None,
        &situation("controllers-removed", &[], Some(Hidden::Controllers(Failure::TimedOut))).await,
    );
    let ids: Vec<&str> = report.assumptions.iter().map(|it| it.id).collect();
    assert_eq!((report.verdict, ids), (Verdict::Complete, vec!["assumed-stopped"]));
}

#[tokio::test(start_paused = true)]
async fn every_turn_names_the_error_of_a_broker_that_only_this_host_misses() {
    for (phase, gate) in [
        ("metadata-copied", "brokers-migrated"),
        ("again-all-on-kraft", "rollback"),
    ] {
        let snapshot = situation(phase, &[(1, Fault::Cut)], None).await;
        let question = questions()
            .into_iter()
            .find(|it| it.command == format!("gate {gate} broker/2"));
        let report = (question.expect("a question").ask)(&snapshot);
        assert_eq!(
            (report.verdict, report.problems[0].id),
            (Verdict::Unknown, "connection-closed"),
            "{gate}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn open_rollback_states_that_it_takes_the_controllers_for_stopped() {
    let snapshot = situation(
        "broker-1-in-migration-mode",
        &[],
        Some(Hidden::Controllers(Failure::Refused)),
    )
    .await;
    let report = rollback(None, &snapshot);
    assert!(report.is_open_gate(), "{}", report.summary);
    let messages: Vec<&str> = report.assumptions.iter().map(|it| it.message.as_str()).collect();
    assert_eq!(
        messages,
        ["Controllers 3001, 3002 and 3003 aren't reached, and are assumed to be stopped."]
    );
}

#[tokio::test(start_paused = true)]
async fn no_majority_counts_on_a_controller_that_is_assumed_to_be_stopped() {
    let restart = questions()
        .into_iter()
        .find(|it| it.command == "gate restart controller/3001")
        .expect("a question");
    let just_stopped = (restart.ask)(&situation("broker-1-on-kraft", &[(3003, Fault::Refuse)], None).await);
    assert_eq!(
        (just_stopped.verdict, just_stopped.assumptions[0].id),
        (Verdict::NotYet, "assumed-stopped")
    );
    let behind_firewall =
        (restart.ask)(&situation("broker-1-on-kraft", &[], Some(Hidden::Node(3003, Failure::Refused))).await);
    assert_eq!(
        (behind_firewall.verdict, behind_firewall.assumptions.len()),
        (Verdict::Unknown, 0)
    );
}

#[tokio::test(start_paused = true)]
async fn problem_lists_all_its_topics() {
    let (_, cluster) = clusters()
        .into_iter()
        .find(|(id, _)| id == "finalized")
        .expect("a phase");
    let affected = cluster
        .topics
        .iter()
        .filter(|topic| topic.partitions.iter().any(|it| it.replicas[0] == 1));
    let affected: BTreeSet<&str> = affected.map(|topic| topic.name).collect();
    let report = health(&situation("finalized", &[(1, Fault::Offline)], None).await);
    let problem = report
        .problems
        .iter()
        .find(|it| it.id == "no-offline-partition")
        .expect("a problem");
    assert!(!affected.is_empty());
    assert_eq!(
        problem.topics.iter().map(|topic| &**topic).collect::<BTreeSet<_>>(),
        affected
    );
}

#[tokio::test(start_paused = true)]
async fn controller_in_the_middle_of_a_large_change_is_not_restarted() {
    let restarts = |report: &Report| report.actions.iter().any(|it| it.id == "restart-leader");
    for phase in ["metadata-copied", "broker-3-on-kraft"] {
        let stopped = situation(phase, &CONTROLLERS.map(|id| (id, Fault::DualWriteStopped)), None).await;
        assert!(restarts(&status(&stopped, None)), "{phase}");
        let mut busy = stopped.clone();
        for (time, probe) in (1..).zip(&mut busy.probes) {
            probe.zookeeper.result.as_mut().expect("znodes").last_write = Some(Timestamp(time));
        }
        assert_eq!(status(&busy, None).verdict, Verdict::Unknown, "{phase}");
        for question in questions() {
            let report = (question.ask)(&busy);
            let context = format!("{phase}: {}", question.command);
            assert!(!restarts(&report), "{context}");
            assert!(
                !report.verdict.is_yes() || (question.ask)(&stopped).verdict.is_yes(),
                "{context}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn start_in_a_rollback_names_the_check_of_the_file() {
    let report = rollback(None, &situation("metadata-copied", &[(2, Fault::Down)], None).await);
    assert!(
        report.actions[0].cautions.iter().any(|it| it.id == "check-file"),
        "{:#?}",
        report.actions
    );
}

#[tokio::test(start_paused = true)]
async fn complete_stage_states_the_stop_that_its_advice_assumes() {
    let (_, mut cluster) = clusters()
        .into_iter()
        .find(|(id, _)| id == "broker-3-on-kraft")
        .expect("a phase");
    cluster = happen(&[(3, Fault::Down), (1, Fault::Silent)], &cluster);
    cluster.faults.add(NodeFault {
        node: 2,
        fault: Fault::Cut,
    });
    cluster.advance(2_000);
    assert_all_honest(&cluster, Addresses::All, Some(Hidden::Node(3, Failure::TimedOut))).await;
}

#[tokio::test(start_paused = true)]
async fn broker_that_responds_during_its_restart_is_not_called_down() {
    let (_, mut cluster) = clusters()
        .into_iter()
        .find(|(id, _)| id == "broker-2-in-migration-mode")
        .expect("a phase");
    cluster.stop(3003);
    cluster.restart_broker(1, Mode::Migration);
    cluster.stop(3);
    assert_all_honest(&cluster, Addresses::Bootstrap, None).await;
}

async fn assert_all_honest(cluster: &Cluster, addresses: Addresses, hidden: Option<Hidden>) {
    let snapshot = snapshot(cluster, addresses, hidden).await.expect("a snapshot");
    for question in questions() {
        assert_honest(
            &(question.ask)(&snapshot),
            &ClusterView::latest(&snapshot),
            &question.command,
        );
    }
}

#[tokio::test(start_paused = true)]
async fn removed_broker_is_not_started_because_its_topics_are_hidden() {
    let (_, mut cluster) = clusters()
        .into_iter()
        .find(|(id, _)| id == "nothing-begun")
        .expect("a phase");
    cluster.stop(3);
    cluster.advance(20_000);
    let hidden = Some(Hidden::Permission(Permission::DescribeTopics));
    let snapshot = snapshot(&cluster, Addresses::Bootstrap, hidden)
        .await
        .expect("a snapshot");
    let question = questions()
        .into_iter()
        .find(|it| it.command == "gate remove-broker 3")
        .expect("a question");
    let report = (question.ask)(&snapshot);
    assert_eq!(report.verdict, Verdict::Unknown, "{}", report.summary);
    assert!(
        report.actions.iter().all(|action| action.kind != RemedyKind::Start),
        "{:?}",
        report.actions
    );
}

#[tokio::test(start_paused = true)]
async fn rollback_restarts_no_broker_for_one_lost_response() {
    let hidden = Hidden::Api(ApiKey::Metadata, Some(1));
    let snapshot = situation("broker-2-back-in-migration-mode", &[(2, Fault::Silent)], Some(hidden)).await;

    let report = rollback(None, &snapshot);
    let starts = report.actions.iter().filter(|action| action.kind == RemedyKind::Start);
    let started: Vec<Subject> = starts.flat_map(|action| action.nodes.clone()).collect();
    assert!(
        !report.verdict.is_yes() && !started.contains(&Subject::Broker(1)),
        "{:#?}",
        report.actions
    );
}

#[tokio::test(start_paused = true)]
async fn start_with_the_old_file_states_the_stop_that_it_assumes() {
    let phases = clusters();
    let (_, cluster) = phases
        .iter()
        .find(|(id, _)| id == "broker-3-in-migration-mode")
        .expect("a phase");
    let mut cluster = cluster.clone();
    cluster.stop(3);
    cluster.faults.add(NodeFault {
        node: 1,
        fault: Fault::Cut,
    });
    cluster.advance(2_000);
    let hidden = Hidden::Api(ApiKey::Metadata, None);
    let snapshot = snapshot(&cluster, Addresses::All, Some(hidden))
        .await
        .expect("a lost response");

    let questions = questions();
    let restart = questions
        .iter()
        .find(|it| it.command == "gate restart broker/1")
        .expect("a question");
    let claims = assert_honest(
        &(restart.ask)(&snapshot),
        &ClusterView::latest(&snapshot),
        "two lost brokers",
    );
    assert_eq!(claims, 2);
}

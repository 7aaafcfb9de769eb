//! `gate restart` answers only whether the node may stop, whatever the restart cures.

use std::sync::Arc;

use kraft_check::engine::gate::Arguments;
use kraft_check::facts::subject::Subject;
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::content::Item;
use kraft_check::probe::snapshot::{Error, ErrorKind, Expected, Incarnation, NodeId, Response, Snapshot, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::questions::{ask, rolling_restart};
use kraft_check::report::Verdict;
use kraft_check::simulator::{Cluster, Fault, Mode, NodeFault, SharedCluster, Version, phases};
use support::simulated::limited::{Failure, Hidden};
use support::simulated::situations::{Addresses, clusters, snapshot};
use support::simulated::{Fate, Simulated, cluster, endpoint, health_plan, two_probes};

use crate::harness::acceptance::{accepting, closing_checks};
use crate::harness::binary::run;
use crate::harness::gates::{gate, restart};
use crate::harness::worded::Worded;
use crate::simulator::rehearsed::HeldRehearsal;

const BROKERS: [NodeId; 3] = [1, 2, 3];
const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];

/// A cluster with migrated metadata, 20 s after the accident.
fn after(accident: impl Fn(&mut Cluster)) -> Snapshot {
    soon_after(accident, 20_000)
}

fn after_both(one: fn(&mut Cluster), other: fn(&mut Cluster)) -> Snapshot {
    soon_after(
        |cluster| {
            other(cluster);
            one(cluster);
        },
        20_000,
    )
}

fn soon_after(accident: impl Fn(&mut Cluster), ms: u64) -> Snapshot {
    in_phase("metadata-copied", accident, ms)
}

fn in_phase(id: &str, accident: impl Fn(&mut Cluster), ms: u64) -> Snapshot {
    let mut cluster = cluster(Version::V3_9, 3, 3, 1);
    let phases = phases(&BROKERS, &CONTROLLERS);
    let last = phases.iter().position(|phase| phase.id == id).expect("a phase");
    phases.iter().take(last + 1).for_each(|phase| phase.enter(&mut cluster));
    accident(&mut cluster);
    cluster.advance(ms);
    let network = Arc::new(ConnectionPool::new(Simulated::new(
        SharedCluster::new(cluster),
        Box::new(|| Fate::Calm),
    )));
    let plan = Plan {
        interruptions: true,
        ..health_plan(&BROKERS.into(), &CONTROLLERS.into(), false)
    };
    let expected = Expected {
        brokers: Some(BROKERS.into()),
        ..Expected::default()
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .start_paused(true)
        .build();
    runtime
        .expect("a runtime")
        .block_on(two_probes(&network, &plan, &expected))
}

/// The node runs, but refuses this host.
fn behind_firewall(id: NodeId) -> Snapshot {
    let (_, cluster) = clusters()
        .into_iter()
        .find(|(phase, _)| phase == "metadata-copied")
        .expect("a phase");
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .start_paused(true)
        .build();
    let probes = snapshot(&cluster, Addresses::All, Some(Hidden::Node(id, Failure::Refused)));
    runtime.expect("a runtime").block_on(probes).expect("a snapshot")
}

fn summary(node: Subject, snapshot: &Snapshot) -> String {
    restart(&[node], snapshot).summary.to_string()
}

#[test]
fn a_restart_is_allowed_while_its_own_problem_closes_every_other_gate() {
    let snapshot = after(|cluster| cluster.restart_broker(3, Mode::Zookeeper));
    assert_eq!(gate(STAGES[2], None, &snapshot).verdict, Verdict::Blocked);
    assert_eq!(
        summary(Subject::Broker(3), &snapshot),
        "Open: you can restart broker 3 now."
    );
}

fn stop_controllers(cluster: &mut Cluster) {
    for id in CONTROLLERS {
        cluster.stop(id);
    }
}

#[test]
fn a_broker_in_migration_mode_needs_no_controller_before_the_metadata_migration() {
    let verdict = |phase| restart(&[Subject::Broker(2)], &in_phase(phase, stop_controllers, 20_000)).verdict;
    assert_eq!(
        ["broker-2-in-migration-mode", "metadata-copied"].map(verdict),
        [Verdict::Complete, Verdict::NotYet]
    );
}

#[test]
fn the_start_of_all_controllers_mentions_a_zookeeper_that_no_broker_knows() {
    let mut snapshot = in_phase("broker-3-on-kraft", stop_controllers, 20_000);
    for probe in &mut snapshot.probes {
        probe.zookeeper = Response::default();
    }
    let advice = &status(&snapshot, None).actions[0].text();
    assert!(
        advice.contains("A controller with the migration flag exits unless ZooKeeper responds."),
        "{advice}"
    );
}

#[test]
fn zookeeper_starts_before_a_controller_that_needs_it() {
    let accident = |cluster: &mut Cluster| {
        cluster.stop(3003);
        zookeeper_down(cluster);
    };
    let snapshot = in_phase("broker-3-on-kraft", accident, 20_000);
    for report in [
        health(&snapshot),
        gate(STAGES[3], None, &snapshot),
        status(&snapshot, None),
    ] {
        let actions: Vec<&str> = report.actions.iter().map(|action| action.id).collect();
        assert_eq!(actions, ["start-zookeeper", "start-node"], "{}", report.summary);
    }
}

#[test]
fn a_broker_whose_replicas_are_needed_must_not_stop() {
    let snapshot = after(|cluster| {
        cluster.faults.add(NodeFault {
            node: 2,
            fault: Fault::UnderReplicated,
        });
    });
    assert_eq!(restart(&[Subject::Broker(2)], &snapshot).verdict, Verdict::Complete);
    let report = restart(&[Subject::Broker(3)], &snapshot);
    assert_eq!(report.verdict, Verdict::NotYet);
    assert!(
        report
            .summary
            .to_string()
            .starts_with("Not yet: broker 3 must not stop yet ("),
        "{}",
        report.summary
    );
}

#[test]
fn the_leader_must_not_stop_while_an_election_would_finalize_the_migration() {
    let snapshot = after(|cluster| cluster.restart_controller(3002, false));
    let open = |id| restart(&[Subject::Controller(id)], &snapshot).verdict == Verdict::Complete;
    assert_eq!(
        CONTROLLERS.map(open).iter().filter(|open| **open).count(),
        2,
        "all but the leader"
    );
    assert!(open(3002));
}

/// Two followers don't prove that there is no leader.
#[test]
fn a_controller_whose_response_is_missing_might_lead() {
    let mut snapshot = after(|cluster| {
        let leader = cluster.quorum.active_id().expect("a leader");
        let node = CONTROLLERS.into_iter().find(|id| *id != leader).expect("a follower");
        cluster.faults.add(NodeFault {
            node,
            fault: Fault::NotFetching,
        });
    });
    let open = |snapshot: &Snapshot| {
        let verdicts = CONTROLLERS.map(|id| restart(&[Subject::Controller(id)], snapshot).verdict);
        verdicts.iter().filter(|verdict| **verdict == Verdict::Complete).count()
    };
    assert_eq!(open(&snapshot), 1, "the one that doesn't fetch");
    for node in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
        node.cluster_check = Response::default();
        if node.quorum_info().is_some() {
            node.quorum.result = Err(Error::new(ErrorKind::TimedOut, "no answer within 5 s"));
        }
    }
    assert_eq!(open(&snapshot), 0);
}

#[test]
fn topics_that_need_every_replica_are_named() {
    let snapshot = after(|cluster| {
        let topics = Arc::make_mut(&mut cluster.topics);
        let audit = topics.iter_mut().find(|topic| topic.name == "audit").expect("a topic");
        audit.min_in_sync = audit
            .partitions
            .iter()
            .map(|partition| partition.replicas.len())
            .min()
            .expect("partitions");
        assert!(audit.min_in_sync > 2);
    });
    let report = restart(&[Subject::Broker(2)], &snapshot);
    assert_eq!(
        report.summary.to_string(),
        "Open: you can restart broker 2 now, but 1 topic will be interrupted."
    );
    assert!(
        report
            .warnings
            .iter()
            .any(|warning| warning.message.contains("can't write to audit")),
        "{report:?}"
    );
}

#[test]
fn an_unknown_node_is_no_reason_to_restart() {
    let snapshot = after(|_| {});
    assert_eq!(restart(&[Subject::Broker(7)], &snapshot).verdict, Verdict::Unknown);
}

#[test]
fn the_question_needs_a_node() {
    let cases = [
        ("gate restart -b 127.0.0.1:1", "gate restart needs a node"),
        ("gate brokers-migrated 1,2 -b 127.0.0.1:1", "name one node"),
    ];
    for (args, reason) in cases {
        let output = run(args);
        assert_eq!(output.code, 64, "{args}");
        assert!(output.error().contains(reason), "{}", output.error());
    }
}

/// The time after the accident, the accident, the node that must not stop, and why.
type Danger = (u64, fn(&mut Cluster), Subject, &'static str);

fn zookeeper_down(cluster: &mut Cluster) {
    cluster.faults.add(NodeFault {
        node: 3002,
        fault: Fault::ZookeeperDown,
    });
}

/// A controller without the migration flag is more urgent than a broker that is down, or a quorum without a leader.
#[test]
fn a_lost_flag_comes_before_other_accidents() {
    let lost_flag = |cluster: &mut Cluster| {
        cluster.faults.add(NodeFault {
            node: 3001,
            fault: Fault::FlagOff,
        });
    };
    let accidents: [fn(&mut Cluster); 3] = [
        |cluster| {
            for id in BROKERS {
                cluster.restart_broker(id, Mode::Kraft);
                cluster.advance(20_000);
            }
            cluster.stop(2);
        },
        |cluster| {
            cluster.faults.add(NodeFault {
                node: 3002,
                fault: Fault::NoLeader,
            });
        },
        |cluster| [3002, 3003].into_iter().for_each(|id| cluster.stop(id)),
    ];
    for accident in accidents {
        let snapshot = after_both(lost_flag, accident);
        let report = status(&snapshot, None);
        let first = &report.actions[0];
        assert_eq!(
            (first.id, &first.nodes[..]),
            ("restart-with-flag", &[Subject::Controller(3001)][..]),
            "{report:#?}"
        );
        assert_eq!(restart(&first.nodes, &snapshot).verdict, Verdict::Complete);
    }
}

/// Controllers that have failed don't wait for each other.
#[test]
fn a_controller_that_nobody_needs_may_stop() {
    let open = |snapshot: &Snapshot| -> Vec<NodeId> {
        let is_open = |id: &NodeId| restart(&[Subject::Controller(*id)], snapshot).verdict == Verdict::Complete;
        CONTROLLERS.into_iter().filter(is_open).collect()
    };
    let add = |cluster: &mut Cluster, node, fault| cluster.faults.add(NodeFault { node, fault });
    // A port that is closed to this host is no failure, but hides whether that controller can vote.
    let mut unreached = behind_firewall(3001);
    assert_eq!(open(&unreached), [3001]);
    unreached.expected.accepted = [Waiver::ControllerAnswers(Some(3001))].into();
    assert_eq!(open(&unreached), CONTROLLERS);
    // This controller has just stopped, so the other two are needed.
    assert_eq!(open(&after(|cluster| add(cluster, 3001, Fault::Refuse))), [3001]);
    assert_eq!(open(&after(|cluster| add(cluster, 3002, Fault::NoLeader))), CONTROLLERS);
    let without_flags = after(|cluster| {
        add(cluster, 3002, Fault::NoLeader);
        for id in [3001, 3002] {
            add(cluster, id, Fault::FlagOff);
        }
    });
    assert_eq!(open(&without_flags), [3001, 3002]);
    // Two of three elect a leader, if both keep running.
    let electing = after(|cluster| {
        cluster.stop(3003);
        add(cluster, 3001, Fault::NoLeader);
    });
    assert_eq!(open(&electing), [3003]);
}

/// A broker that nobody lists serves nobody, whatever is wrong elsewhere.
#[test]
fn brokers_that_are_down_do_not_wait_for_each_other() {
    let snapshot = after(|cluster| [2, 3].into_iter().for_each(|id| cluster.stop(id)));
    let open = BROKERS.map(|id| restart(&[Subject::Broker(id)], &snapshot).verdict == Verdict::Complete);
    assert_eq!(open, [false, true, true]);
}

/// Each reason against a restart is necessary: in these situations, no other one prevents the harm.
#[test]
fn accident_closes_the_gate_with_its_reason() {
    let cases: [Danger; 10] = [
        // The session of the stopped broker is still valid, so it counts as in sync.
        (1_000, |cluster| cluster.stop(2), Subject::Broker(3), "broker 2 is down"),
        (
            20_000,
            |cluster| {
                cluster.faults.add(NodeFault {
                    node: 2,
                    fault: Fault::UnderReplicated,
                });
            },
            Subject::Broker(3),
            "too few other in-sync replicas",
        ),
        (
            20_000,
            |cluster| cluster.stop(3002),
            Subject::Controller(3003),
            "the quorum would lose its majority",
        ),
        // The leader doesn't miss the stopped controller yet.
        (
            1_000,
            |cluster| cluster.stop(3002),
            Subject::Controller(3003),
            "the quorum would lose its majority",
        ),
        (
            60_000,
            |cluster| {
                cluster.faults.add(NodeFault {
                    node: 3001,
                    fault: Fault::Lagging,
                });
            },
            Subject::Controller(3003),
            "the quorum would lose its majority",
        ),
        (
            20_000,
            |cluster| {
                cluster.restart_broker(1, Mode::Kraft);
                cluster.advance(5_000);
                cluster.faults.add(NodeFault {
                    node: 3001,
                    fault: Fault::NoLeader,
                });
            },
            Subject::Broker(1),
            "the controllers have no leader",
        ),
        (
            1_000,
            |cluster| CONTROLLERS.into_iter().for_each(|id| cluster.stop(id)),
            Subject::Broker(1),
            "the controllers have no leader",
        ),
        (
            20_000,
            |cluster| [3001, 3002].into_iter().for_each(|id| cluster.stop(id)),
            Subject::Broker(1),
            "the controllers have no leader",
        ),
        (
            1_000,
            zookeeper_down,
            Subject::Broker(1),
            "ZooKeeper refuses connections",
        ),
        (
            1_000,
            zookeeper_down,
            Subject::Controller(3001),
            "ZooKeeper refuses connections",
        ),
    ];
    for (ms, accident, node, reason) in cases {
        let report = restart(&[node], &soon_after(accident, ms));
        assert!(
            report.verdict != Verdict::Complete && report.summary.to_string().contains(reason),
            "{reason}: {}",
            report.summary
        );
    }
}

/// Replaces `controller.quorum.voters` of one node.
fn with_voters(id: NodeId, voters: Option<&str>) -> Snapshot {
    let mut snapshot = after(|_| {});
    let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
    let configs = nodes
        .flat_map(|node| &mut node.configs.result)
        .filter(|configs| configs.id == id);
    let properties = configs.flat_map(|configs| &mut configs.properties);
    let mut replaced = 0;
    for (_, value) in properties.filter(|(name, _)| name == "controller.quorum.voters") {
        *value = voters.map(ToOwned::to_owned);
        replaced += 1;
    }
    assert!(replaced > 0, "{id} reports its voters");
    snapshot
}

#[test]
fn a_broker_that_could_not_register_again_must_not_stop() {
    let snapshot = with_voters(1, Some("3009@localhost:9093"));
    let summary = summary(Subject::Broker(1), &snapshot);
    assert!(
        summary.starts_with("Blocked: broker 1 can't find the quorum after a restart"),
        "{summary}"
    );
    let leader = snapshot.probes[0]
        .nodes
        .iter()
        .find_map(|node| Some(node.quorum_info()?.leader));
    let follower = CONTROLLERS
        .into_iter()
        .find(|id| Some(*id) != leader)
        .expect("a follower");
    let lacks_leader = with_voters(1, Some(&format!("{follower}@localhost:9093")));
    let summary = self::summary(Subject::Broker(1), &lacks_leader);
    assert!(
        summary.contains("must not stop yet (its controller.quorum.voters lacks"),
        "{summary}"
    );
    assert_eq!(restart(&[Subject::Broker(2)], &snapshot).verdict, Verdict::Complete);
}

#[test]
fn a_lost_list_of_voters_protects_the_other_controllers() {
    let snapshot = with_voters(3003, None);
    let verdicts = CONTROLLERS.map(|id| restart(&[Subject::Controller(id)], &snapshot).verdict);
    assert_eq!(verdicts, [Verdict::NotYet, Verdict::NotYet, Verdict::Complete]);
}

#[test]
fn broker_that_rejects_tickets_must_not_take_over() {
    let mut snapshot = after(|_| {});
    let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
    for node in nodes.filter(|node| node.endpoint == endpoint(2)) {
        node.metadata.result = Err(Error::new(ErrorKind::TicketRejected, "the login was rejected"));
    }
    let other = restart(&[Subject::Broker(1)], &snapshot);
    assert!(closing_checks(&other).contains(&"may-restart"), "{}", other.summary);
    let own = restart(&[Subject::Broker(2)], &snapshot);
    assert!(!closing_checks(&own).contains(&"may-restart"), "{}", own.summary);
}

#[test]
fn no_election_while_zookeeper_cant_store_the_metadata() {
    let mut snapshot = after(|_| {});
    let mut leader = None;
    let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
    for log in nodes.flat_map(|node| &mut node.log.result) {
        log.unstorable = Some(vec![Item::Topic("orders".into())]);
        leader = Some(log.leader);
    }
    for id in CONTROLLERS {
        let summary = summary(Subject::Controller(id), &snapshot);
        assert_eq!(
            summary.contains("would write nothing to ZooKeeper"),
            Some(id) == leader,
            "{summary}"
        );
    }
}

#[test]
fn no_broker_starts_before_empty_controllers_have_their_metadata_back() {
    let mut snapshot = in_phase(
        "finalized",
        |cluster| BROKERS.into_iter().for_each(|id| cluster.stop(id)),
        20_000,
    );
    let is_lost = |snapshot: &Snapshot| closing_checks(&health(snapshot)).contains(&"controllers-have-metadata");
    assert!(!is_lost(&snapshot));
    let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
    for log in nodes.flat_map(|node| &mut node.log.result) {
        log.snapshot_end = None;
        log.brokers.clear();
    }
    assert!(is_lost(&snapshot));
    assert!(!restart(&[Subject::Broker(1)], &snapshot).verdict.is_yes());
}

#[test]
fn rolling_restart_can_wait_until_a_restarted_broker_leads_again() {
    let mut snapshot = after(|cluster| cluster.restart_broker(1, Mode::Migration));
    snapshot.expected.former_processes = rolling_restart::running_processes(&after(|_| {}));
    snapshot.expected.leaders_back = true;
    let waits_for = |broker: NodeId| {
        let mut snapshot = snapshot.clone();
        let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
        for topics in nodes.flat_map(|node| &mut node.topics.result) {
            topics.led_by_others = [(broker, 1)].into();
        }
        closing_checks(&ask(&rolling_restart::GATE, &Arguments::default(), &snapshot)).contains(&"leaders-back")
    };
    assert!(waits_for(1) && !waits_for(2));
}

#[test]
fn rolling_restart_needs_the_former_processes_and_keeps_its_order() {
    let mut snapshot = after(|_| {});
    let closing = |nodes: &[Subject], snapshot: &Snapshot| {
        let arguments = Arguments {
            nodes: nodes.to_vec(),
            ..Arguments::default()
        };
        closing_checks(&ask(&rolling_restart::GATE, &arguments, snapshot))
    };
    snapshot.expected.former_processes = rolling_restart::running_processes(&snapshot);
    assert_eq!(closing(&[Subject::Broker(3)], &snapshot), ["turn-to-restart"]);
    snapshot.expected.former_processes.remove(&2);
    assert!(closing(&[], &snapshot).contains(&"start-recorded"));
}

#[test]
fn node_that_had_no_process_has_restarted_once_it_runs() {
    let mut snapshot = after(|_| {});
    snapshot.expected.former_processes = rolling_restart::running_processes(&snapshot);
    snapshot.expected.former_processes.insert(1, Incarnation::default());
    let arguments = Arguments {
        nodes: vec![Subject::Broker(1)],
        ..Arguments::default()
    };
    assert_eq!(
        ask(&rolling_restart::GATE, &arguments, &snapshot).verdict,
        Verdict::Done
    );
}

#[test]
fn zookeeper_is_needed_until_the_finalization() {
    let report = status(&in_phase("broker-3-on-kraft", zookeeper_down, 1_000), None);
    assert!(
        closing_checks(&report).contains(&"controllers-have-zookeeper"),
        "{}",
        report.summary
    );
}

#[test]
fn controller_that_a_rollback_has_stopped_must_not_start() {
    for (phase, advice) in [
        ("controllers-stopped", "choose-direction"),
        ("controllers-removed", "give-up-controllers"),
        ("broker-3-back-on-zookeeper", "solve-problem"),
    ] {
        for controllers in [1, 3] {
            let held = HeldRehearsal::at(phase, &format!("--brokers 3 --controllers {controllers}"));
            let answer = held.ask("gate restart controller/3001");
            assert_eq!(
                answer["verdict"], "unknown",
                "{phase}, {controllers}: {}",
                answer["summary"]
            );
            assert_eq!(answer["next_actions"][0]["id"], advice, "{phase}, {controllers}");
        }
    }
}

#[test]
fn broker_without_a_session_restarts_once_a_person_has_checked_its_connection() {
    let mut snapshot = after(|_| {});
    for node in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
        node.min_isr.result = Err(Error::new(ErrorKind::TimedOut, "no answer"));
    }
    let node = [Subject::Broker(1)];
    assert_eq!(closing_checks(&restart(&node, &snapshot)), ["interruptions-checked"]);
    let checked = accepting(snapshot, [Waiver::Id("broker-has-session")]);
    assert_eq!(restart(&node, &checked).verdict, Verdict::Complete);
}

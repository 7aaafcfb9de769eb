//! Questions about clusters that don't migrate: outages, new disks, and a single node.

use std::fs;
use std::sync::Arc;

use kraft_check::facts::subject::Subject;
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Error, ErrorKind, Expected, Node, NodeId, NodeKind, Quorum};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::status::status;
use kraft_check::report::action::Action;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Fault, SharedCluster, Version};
use support::simulated::{Fate, Simulated, cluster, health_plan, two_probes};

use crate::harness::gates::{restart, upgrade};
use crate::harness::worded::{Worded, conditional_commands};
use crate::simulator::rehearsed::HeldRehearsal;
use crate::verdicts::upgrade::to_kafka_4::snapshot;
use crate::wire::hostile_peers::refusing;

const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];

fn warns(report: &Report, id: &str) -> bool {
    report.warnings.iter().any(|warning| warning.id == id)
}

#[tokio::test(start_paused = true)]
async fn an_outage_is_not_taken_for_a_migration() {
    for phase in ["finalized", "kafka-4-installed", "upgrade-finalized"] {
        for down in [&[2][..], &CONTROLLERS, &[1, 2, 3]] {
            let faults: Vec<_> = down.iter().map(|id| (*id, Fault::Down)).collect();
            let report = status(&snapshot(phase, &faults).await, None);
            assert!(
                !report.summary.to_string().contains("brokers-migrated"),
                "{phase} {down:?}: {}",
                report.summary
            );
            assert!(
                !report.problems.is_empty() && !warns(&report, "combined-node"),
                "{phase} {down:?}: {report:?}"
            );
            let changes_flag = report.actions.iter().any(|action| action.config.is_some());
            assert!(!changes_flag, "{phase} {down:?}: {:?}", report.actions);
        }
    }
    let report = status(&snapshot("upgrade-finalized", &[(2, Fault::Down)]).await, None);
    assert_eq!(report.summary.to_string(), "Not healthy: broker 2 is down.");
}

/// An upgrade from Kafka 3.2 leaves the metadata log without a metadata.version.
#[tokio::test(start_paused = true)]
async fn old_metadata_version_rules_out_a_migration() {
    let mut snapshot = snapshot("finalized", &[]).await;
    for probe in &mut snapshot.probes {
        probe.scrapes.clear();
        for log in probe.nodes.iter_mut().flat_map(|node| &mut node.log.result) {
            log.states.clear();
            log.features.clear();
        }
    }
    let report = status(&snapshot, None);
    assert_eq!(
        report.summary.to_string(),
        "Healthy: this cluster runs KRaft and doesn't use ZooKeeper."
    );
}

/// After a power failure, a wait between the nodes would be in vain.
#[tokio::test(start_paused = true)]
async fn nodes_start_together_after_a_power_failure() {
    let faults = [(2, Fault::Down), (3, Fault::Down), (3003, Fault::Down)];
    let report = status(&snapshot("upgrade-finalized", &faults).await, None);
    let [start] = report.actions.as_slice() else {
        panic!("{:?}", report.actions)
    };
    assert_eq!(
        (start.id, start.nodes.len(), start.stops_nodes),
        ("start-node", 3, false)
    );
    let report = status(
        &snapshot("upgrade-finalized", &CONTROLLERS.map(|id| (id, Fault::Down))).await,
        None,
    );
    assert!(
        report.actions[0]
            .text()
            .contains("explain controllers before you format one"),
        "{:?}",
        report.actions
    );
}

/// A single node in a container often publishes only its broker port.
#[tokio::test(start_paused = true)]
async fn controller_port_of_a_running_node_can_be_hidden() {
    let mut snapshot = snapshot("upgrade-finalized", &[]).await;
    snapshot.probes.truncate(1);
    let nodes = &mut snapshot.probes[0].nodes;
    let is_node = |id| move |node: &&mut Node| NodeId::from(node.endpoint.port) == id;
    let broker = nodes.iter_mut().find(is_node(1)).expect("a broker").clone();
    let controller = nodes.iter_mut().find(is_node(3001)).expect("a controller");
    controller.api_versions.result = Err(Error::new(ErrorKind::UnknownHost, "unknown host"));
    let combined = Node {
        configured_id: Some(3001),
        endpoint: controller.endpoint.clone(),
        ..broker
    };
    nodes.push(combined);
    let report = status(&snapshot, None);
    let problem = &report.problems[0];
    assert!(
        problem.message.contains("reaches only the broker port of node 3001"),
        "{problem:?}"
    );
    assert!(
        report.actions.iter().all(|action| action.id != "start-node"),
        "{:?}",
        report.actions
    );
}

/// ZooKeeper forgets a broker that stops, but its replicas stay assigned.
#[tokio::test(start_paused = true)]
async fn stopped_broker_on_zookeeper_is_found_by_its_replicas() {
    let mut cluster = cluster(Version::V3_9, 3, 0, 1);
    cluster.stop(3);
    cluster.advance(60_000);
    let plan = health_plan(&[1, 2].into(), &[].into(), false);
    let network = Simulated::new(SharedCluster::new(cluster), Box::new(|| Fate::Calm));
    let snapshot = two_probes(&Arc::new(ConnectionPool::new(network)), &plan, &Expected::default()).await;
    for report in [status(&snapshot, None), health(&snapshot)] {
        assert_eq!(
            (report.actions[0].id, &*report.actions[0].nodes),
            ("start-node", &[Subject::Broker(3)][..])
        );
    }
    assert_eq!(restart(&[Subject::Broker(3)], &snapshot).verdict, Verdict::Complete);
    assert_eq!(restart(&[Subject::Broker(1)], &snapshot).verdict, Verdict::NotYet);
}

#[test]
fn old_clients_stay_unknown_for_the_reason_of_the_outage() {
    let held = HeldRehearsal::at("finalized", "--brokers 3 --fault 3=refuse");
    let ran = held.host.run(&[], "clients 4.4");
    assert!(
        ran.code == 3 && ran.stdout.contains("Broker 3: connection refused"),
        "{ran:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn advice_names_the_controller_in_its_command() {
    for (fault, command) in [
        (Fault::NewDisk, "gate replace-controller 3003"),
        (Fault::NotAdded, "gate add-controller 3003"),
    ] {
        let report = status(&snapshot("upgrade-finalized", &[(3003, fault)]).await, None);
        assert!(
            with_commands(&report.actions[0]).contains(command),
            "{:?}",
            report.actions
        );
    }
}

/// The address in -b or -C of this cluster, by its key in the config file.
fn address(held: &HeldRehearsal, key: &str, index: usize) -> String {
    let config = fs::read_to_string(held.host.path("work/kraft-check.toml")).expect("a config file");
    let line = config
        .lines()
        .find(|line| line.starts_with(key))
        .unwrap_or_else(|| panic!("no {key}: {config}"));
    let addresses = line
        .split(['"', '\''])
        .filter(|part| part.contains(':'))
        .flat_map(|part| part.split(','));
    let address = addresses.map(str::trim).nth(index).expect("an address");
    address.rsplit('@').next().expect("an address").to_owned()
}

#[test]
fn a_container_checks_only_its_own_node() {
    let held = HeldRehearsal::at(
        "upgrade-finalized",
        "--brokers 3 --fault 2=down --fault 3002=down --fault 3003=down",
    );
    let broker = address(&held, "bootstrap-server", 0);
    let controller = address(&held, "bootstrap-controller", 0);
    let (_socket, closed) = refusing();
    for (args, code, text) in [
        (format!("broker/1 -b {broker}"), 0, "Healthy: broker 1 responds"),
        (format!("1 -b {broker}"), 0, "Healthy: broker 1 responds"),
        (format!("broker/3 -b {broker}"), 0, "Healthy: broker 3 responds"),
        (format!("broker/1 -b 127.0.0.1:{closed}"), 3, "Can't reach any broker"),
        (
            format!("controller/3001 -C {controller}"),
            1,
            "Not healthy: controller 3001 knows no leader",
        ),
        (
            format!("broker/1 -b {broker},127.0.0.1:{closed}"),
            0,
            "Healthy: broker 1 responds",
        ),
    ] {
        let ran = held.host.run(&[], &format!("health {args} --config /dev/null"));
        assert!(
            ran.code == code && (ran.stdout.clone() + &ran.stderr).contains(text),
            "{args}: {ran:?}"
        );
    }
}

#[test]
fn plan_of_one_node_needs_its_address() {
    let mut plan = health_plan(&[1, 2].into(), &[3001].into(), true);
    let of = |plan: &Plan, kind, id| {
        plan.of_node(kind, id)
            .map(|plan| (plan.brokers.len(), plan.controllers.len()))
    };
    assert_eq!(of(&plan, Some(NodeKind::Controller), 3001), Some((0, 1)));
    plan.brokers.iter_mut().for_each(|address| address.id = None);
    assert_eq!(of(&plan, Some(NodeKind::Broker), 2), None);
    plan.brokers[1].id = Some(2);
    assert_eq!(of(&plan, Some(NodeKind::Broker), 2), Some((1, 0)));
    assert_eq!(of(&plan, Some(NodeKind::Broker), 3), Some((1, 0)));
    plan.brokers[0].id = Some(1);
    assert_eq!(of(&plan, Some(NodeKind::Broker), 3), None);
}

#[tokio::test(start_paused = true)]
async fn advice_names_what_keeps_a_kraft_node_from_starting() {
    let advice =
        async |phase, id| with_commands(&status(&snapshot(phase, &[(id, Fault::Down)]).await, None).actions[0]);
    let broker = advice("finalized", 2).await;
    assert!(
        broker.contains("first run the command below") && broker.contains(".sh format -t simulated-"),
        "{broker}"
    );
    assert!(
        broker.contains("it needs Kafka 3.9 or later for metadata.version 3.9-IV0 (21)."),
        "{broker}"
    );
    let controller = advice("broker-1-on-kraft", 3003).await;
    assert!(
        controller.ends_with("follow kraft-check gate replace-controller 3003."),
        "{controller}"
    );
    let upgrading = advice("kafka-4-installed", 2).await;
    assert!(
        upgrading.contains("format") && !upgrading.contains("metadata.version"),
        "{upgrading}"
    );
    assert_eq!(
        advice("broker-1-on-kraft", 3).await,
        "Start broker 3 before you restart another node. If a node doesn't come up, run kraft-check status \
         --server-properties FILE on its host, which quotes its error. If a broker with another id replaces it, \
         follow kraft-check gate remove-broker 3."
    );
}

#[tokio::test(start_paused = true)]
async fn no_broker_restarts_while_only_the_brokers_have_the_topics() {
    let mut snapshot = snapshot("upgrade-finalized", &[]).await;
    for node in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
        if let Ok(log) = &mut node.log.result {
            (log.brokers, log.snapshot_end) = (Vec::new(), None);
        }
        if let Ok(Quorum::Leader(quorum)) = &mut node.quorum.result {
            quorum.observers.clear();
        }
    }
    for report in [status(&snapshot, None), health(&snapshot)] {
        assert_eq!(
            (report.verdict, report.problems[0].id),
            (Verdict::Blocked, "no-lost-topics")
        );
        assert_eq!(report.actions[0].id, "restore-metadata");
    }
    let gate = restart(&[Subject::Broker(1)], &snapshot);
    assert!(
        gate.verdict == Verdict::NotYet && gate.summary.to_string().contains("lost metadata"),
        "{}",
        gate.summary
    );
}

/// New controllers have no metadata yet.
#[tokio::test(start_paused = true)]
async fn brokers_start_after_a_power_failure_before_the_migration() {
    let report = status(
        &snapshot("quorum-up", &[1, 2, 3].map(|id| (id, Fault::Down))).await,
        None,
    );
    assert_eq!(
        report.problems.iter().map(|problem| problem.id).collect::<Vec<_>>(),
        ["connection-refused"]
    );
}

#[tokio::test(start_paused = true)]
async fn the_last_step_of_an_upgrade_follows_a_soak_period() {
    let report = upgrade(None, None, &snapshot("kafka-4-installed", &[]).await);
    assert!(
        report.actions[0].loss.is_irreversible()
            && report.actions[0].text().starts_with("Once the new release has soaked"),
        "{report:?}"
    );
}

fn with_commands(action: &Action) -> String {
    [vec![action.text()], conditional_commands(action)].concat().join(" ")
}

//! A healthy cluster that never stands still, and a broker that takes long to load its groups.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask::groups;
use crate::harness::binary;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::jvm::Jvm;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::life::Life;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::polling::eventually;

const STANDING_TOPICS: usize = 200;
const PARTITIONS: usize = 10;
/// Each round asks four questions at the same time.
const ROUNDS: usize = 25;

#[test]
#[ignore = "takes ten minutes, so only a slice runs it"]
fn deleted_topics_change_no_answer() {
    let shape = Shape { brokers: 3, ..SMALLEST };
    let mut cluster = Cluster::start(&Distribution::fetch(KAFKA), shape);
    let placed = |first: usize| [1, 2, 3].into_iter().cycle().skip(first).take(3).collect::<Vec<_>>();
    let topic = |number| (format!("team-{number}"), (0..PARTITIONS).map(placed).collect(), Some(2));
    let topics: Vec<_> = (0..STANDING_TOPICS).map(topic).collect();
    cluster.lab().create_topics(&topics);
    cluster.provision_controllers();
    let mut faults = ask_in_phase(&cluster, "brokers-in-migration 1", "quorum-provisioned");
    cluster.restart_brokers(BrokerMode::Migration);
    cluster.await_dual_write();
    faults.extend(ask_in_phase(&cluster, "brokers-migrated 1", "brokers-in-migration"));
    cluster.restart_brokers(BrokerMode::Kraft);
    faults.extend(ask_in_phase(&cluster, "finalized 3001", "brokers-migrated"));
    cluster.restart_controller(3001, ControllerMode::Finalized);
    faults.extend(ask_in_phase(&cluster, "restart 1", "finalized"));
    assert_eq!(faults, [""; 0]);
}

/// Returns the answers that aren't yes. Prints how much longer a wait takes on the busy cluster.
fn ask_in_phase(cluster: &Cluster, gate: &str, stage: &str) -> Vec<String> {
    let addresses = format!("-b {} -C {}", cluster.bootstrap_servers(), cluster.controllers());
    let ask = |words: &str| {
        let began = Instant::now();
        let output = binary::output(binary::command().args(format!("{words} {addresses}").split(' ')));
        let fault = (!output.status.success()).then(|| format!("{words}: {}", String::from_utf8_lossy(&output.stdout)));
        (fault, began.elapsed())
    };
    let wait = format!("gate {gate} --any-order --wait").replace("restart 1 --any-order", "restart 1");
    let median_wait = || {
        let mut times = [(); 5].map(|()| ask(&wait).1);
        times.sort();
        times[2].as_secs_f64()
    };
    assert_eq!(ask(&format!("stage {stage} --health --wait")).0, None);
    let quiet = median_wait();
    let life = Life::begin(cluster.any_broker(), Duration::from_secs(2));
    println!(
        "{wait}: {:.2} times as long as the {quiet:.1} s of the quiet cluster",
        median_wait() / quiet
    );
    let questions = [
        wait.replace(" --wait", ""),
        "gate restart 2".to_owned(),
        format!("stage {stage} --health --wait"),
        "status --outages-only -o nagios".to_owned(),
    ];
    let mut faults = Vec::new();
    for _ in 0..ROUNDS {
        thread::scope(|scope| {
            let running = questions.each_ref().map(|words| scope.spawn(|| ask(words).0));
            faults.extend(running.into_iter().filter_map(|it| it.join().expect("no panic")));
        });
    }
    assert!(life.end() >= 5);
    faults
}

/// Without an index, each read searches the segment from its start, and the small buffer needs one for each commit.
const SLOW_LOAD: &str = "offsets.topic.num.partitions=1\noffsets.topic.replication.factor=1\noffsets.load.buffer.size=1\n\
    log.index.interval.bytes=1000000000\ngroup.coordinator.append.linger.ms=0\ngroup.initial.rebalance.delay.ms=0\n";
const COMMITS: i64 = 6_000;
/// The load keeps a core busy, so it takes several times as long beside other clusters.
const LONGEST_LOAD: Duration = Duration::from_mins(10);

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn slow_load_holds_back_the_next_restart_on_kafka_3() {
    restart_coordinator(Lab::on_zookeeper(&Distribution::fetch(KAFKA), 1, &[1, 2], SLOW_LOAD));
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn slow_load_holds_back_the_next_restart_on_kafka_4() {
    let kafka = Distribution::fetch("4.4.0");
    restart_coordinator(Lab::with_lines(&kafka, &[1, 2], &[9], Quorum::Static, |_| {
        SLOW_LOAD.to_owned()
    }));
}

fn restart_coordinator(mut lab: Lab) {
    lab.create_topics(&[("orders".to_owned(), vec![vec![1, 2]], None)]);
    assert!(lab.write("orders"));
    let id = lab.eventually(|| groups::coordinator(lab.broker(1), "shop").map_err(|error| error.to_string()));
    let commit = |lab: &Lab, offset| groups::commit_at(lab.broker(id), "shop", "orders", offset);
    for offset in (0..COMMITS).rev() {
        lab.eventually(|| commit(&lab, offset).map_err(|error| error.to_string()));
    }
    lab.stop(&[id]);
    lab.start(id);
    lab.await_brokers();
    let mut consumer = start_consumer(&lab, id);
    let gate = format!("gate restart {}", 3 - id);
    let mut refusals = BTreeMap::<String, usize>::new();
    eventually(LONGEST_LOAD, || {
        let is_served = consumer.ended().is_some();
        let answer = lab.ask(&gate);
        if ids(&answer["problems"]).contains(&"coordinators-loaded") {
            assert!(!is_served && answer["exit_code"] == 1, "{answer:#}");
            assert_is_no_outage(&lab);
        }
        for problem in ids(&answer["problems"]) {
            *refusals.entry(problem.to_owned()).or_default() += 1;
        }
        (answer["exit_code"] == 0)
            .then_some(())
            .ok_or_else(|| answer["summary"].to_string())
    });
    assert!(refusals.contains_key("coordinators-loaded"), "{refusals:?}");
    assert_eq!(
        groups::committed(lab.broker(id), "shop", "orders").map(drop).ok(),
        Some(())
    );
    assert_eq!(consumer.finish(Duration::from_mins(1)), Ok(()));
}

fn assert_is_no_outage(lab: &Lab) {
    let answer = lab.ask("status");
    if ids(&answer["problems"]).contains(&"coordinators-loaded") {
        assert_eq!(answer["impact"]["groups_can_commit"], Value::Null, "{answer:#}");
    }
    let pager = [
        "status",
        "--outages-only",
        "-o",
        "nagios",
        "-b",
        &lab.broker(1).to_string(),
    ];
    let output = binary::output(binary::command().args(pager));
    assert!(output.status.success(), "{output:?}");
}

/// It ends when it has read one record.
fn start_consumer(lab: &Lab, broker: i32) -> Jvm {
    let mut java = lab.java(broker);
    java.args(["org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server"]);
    java.arg(lab.broker(broker).to_string());
    java.args(["--topic", "orders", "--group", "shop", "--max-messages", "1"]);
    Jvm::start(java, &lab.folder().join("consumer.log"))
}

//! Starts that lose records or fail. Each test shows the harm on Kafka, and that the printed repair prevents it.

use std::fs;
use std::thread::sleep;
use std::time::Duration;

use bytes::Bytes;
use serde_json::{Value, json};

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::ask::admin::{Owner, configure};
use crate::harness::bench::{Bench, CONTROLLER, Login, TOPIC};
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::polling::require;
use crate::migration::harm::{BROKERS, RECORDS, TO_KRAFT, fill};

/// The first check of the retention comes 30 seconds after the logs are loaded.
const FIRST_CHECK: Duration = Duration::from_secs(32);

fn write_old_record(lab: &Lab, topic: &str) {
    lab.eventually(|| {
        let result = ask::produce_old(lab.broker(1), topic, Bytes::new(), Bytes::from("record"), 30);
        require(matches!(result, Ok(0)), || format!("{result:?}"))
    });
}

/// The records of the first partition that a consumer gets from its start.
fn count(lab: &Lab, topic: &str) -> usize {
    lab.eventually(|| {
        let leader = lab
            .partitions(topic)
            .iter()
            .find(|it| it.partition_index == 0)
            .map(|it| it.leader_id.0);
        match ask::values(lab.broker(leader.filter(|id| *id >= 0).ok_or("no leader")?), topic, 0) {
            Ok(values) => Ok(values.len()),
            // OFFSET_OUT_OF_RANGE
            Err(error) if error.to_string() == "Fetch error 1" => Ok(0),
            Err(error) => Err(error.to_string()),
        }
    })
}

fn on_host(lab: &Lab, question: &str, id: i32) -> String {
    format!("{question} --server-properties {}", lab.file(id).display())
}

fn until_problem(lab: &Lab, question: &str, problem: &str) -> Value {
    lab.eventually(|| {
        let answer = lab.ask(question);
        require(ids(&answer["problems"]).contains(&problem), || format!("{answer:#}")).map(|()| answer)
    })
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn retention_in_hours_survives_the_step_to_kraft_on_kafka_3_7() {
    let lab = Lab::plan_zookeeper(&Distribution::fetch("3.7.1"), 1, &BROKERS, "log.retention.hours=8760\n");
    let mut bench = Bench::new(lab, Login::None, "", "").boot();
    configure(
        bench.lab.broker(1),
        &Owner::AllBrokers,
        "message.max.bytes",
        Some("2000000"),
    )
    .expect("a setting");
    bench.migrate_metadata();
    let only_here = "on-first";
    bench.lab.create_topics(&[(only_here.to_owned(), vec![vec![1]], None)]);
    write_old_record(&bench.lab, only_here);

    bench.until_blocked_by("gate brokers-migrated 1", "retention-applied");
    let written = bench.next_file(TO_KRAFT, 1);
    let by_hand = written.replace("log.retention.ms=31536000000", "log.retention.hours=8760");
    let closed = bench.closed(TO_KRAFT, 1, &by_hand, (2, "log.retention.ms=31536000000"));
    assert_eq!(ids(&closed["problems"]), ["retention-applied"]);
    for (file, expected) in [(written, 1), (by_hand, 0)] {
        bench.restart_with(1, &file);
        sleep(FIRST_CHECK);
        assert_eq!(count(&bench.lab, only_here), expected);
    }
}

/// Holds the broker for half a minute while it takes over its partitions, as a slow disk or a stalled host would.
fn start_slowly(lab: &mut Lab) {
    const TAKEN_OVER: &str = "Log loaded for partition";
    lab.stop(&[1]);
    fs::write(lab.log(1), "").expect("an empty log");
    lab.start(1);
    while lab.log_text(1).matches(TAKEN_OVER).count() < 3 {
        assert!(lab.exit_status(1).is_none(), "{}", lab.last_log_lines(1, 20));
        sleep(Duration::from_millis(2));
    }
    lab.jvm(1).hold(true);
    sleep(FIRST_CHECK);
    lab.jvm(1).hold(false);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn dynamic_retention_needs_its_line_for_a_slow_start() {
    let mut lab = Lab::on_kraft(&Distribution::fetch(KAFKA), &[1], &[CONTROLLER], Quorum::Static);
    lab.is_verbose = true;
    configure(lab.broker(1), &Owner::AllBrokers, "log.retention.ms", Some("-1")).expect("a setting");
    let topics = Vec::from_iter((0..100).map(|number| (format!("topic{number}"), vec![vec![1]], None)));
    lab.create_topics(&topics);
    for (topic, ..) in &topics {
        write_old_record(&lab, topic);
    }
    let count_all = |lab: &Lab| topics.iter().map(|(topic, ..)| count(lab, topic)).sum::<usize>();
    let without_line = fs::read_to_string(lab.file(1)).expect("a file");

    let gate = on_host(&lab, "gate restart 1", 1);
    let closed = until_problem(&lab, &gate, "retention-applied");
    lab.configure(1, &closed["next_actions"][0]["config"]);
    lab.until(&gate, 0);
    start_slowly(&mut lab);
    assert_eq!(count_all(&lab), topics.len());

    fs::write(lab.file(1), without_line).expect("a file");
    start_slowly(&mut lab);
    let kept = count_all(&lab);
    println!("{kept} of {} records are left", topics.len());
    assert!(kept < topics.len());
}

/// Broker 2 stops first, and broker 1 has [`RECORDS`] records more when it stops.
fn stop_in_turn(lab: &mut Lab) {
    lab.await_isr(TOPIC, &BROKERS);
    lab.stop(&[2]);
    lab.await_isr(TOPIC, &[1]);
    for _ in 0..RECORDS {
        lab.eventually(|| require(lab.write(TOPIC), || "no write".to_owned()));
    }
    lab.stop(&[1]);
}

fn start_in_turn(lab: &mut Lab, ids: [i32; 2]) {
    for id in ids {
        lab.start(id);
        lab.await_brokers();
    }
    lab.await_isr(TOPIC, &BROKERS);
}

fn outdated_replica_waits(mut lab: Lab) {
    lab.create_topics(&[(TOPIC.to_owned(), vec![vec![1, 2]], None)]);
    let topic = Owner::Topic(TOPIC.to_owned());
    configure(lab.broker(3), &topic, "unclean.leader.election.enable", Some("true")).expect("a setting");
    stop_in_turn(&mut lab);
    let closed = until_problem(&lab, &on_host(&lab, "gate restart 2", 2), "no-outdated-leader");
    assert_eq!(closed["exit_code"], 1, "{closed:#}");
    let status = lab.ask("status --expect-brokers 1,2,3");
    assert_eq!(
        status["next_actions"][0]["nodes"].as_array().map(Vec::len),
        Some(1),
        "{status:#}"
    );
    lab.until(&on_host(&lab, "gate restart 1", 1), 0);
    lab.start(1);
    lab.until(&on_host(&lab, "gate restart 2", 2), 0);
    lab.start(2);
    assert_eq!(count(&lab, TOPIC), RECORDS);

    stop_in_turn(&mut lab);
    until_problem(&lab, &on_host(&lab, "gate restart 2", 2), "no-outdated-leader");
    start_in_turn(&mut lab, [2, 1]);
    assert_eq!(count(&lab, TOPIC), RECORDS, "the second half is lost");
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn outdated_replica_waits_on_zookeeper() {
    outdated_replica_waits(Lab::on_zookeeper(&Distribution::fetch(KAFKA), 1, &[1, 2, 3], ""));
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn outdated_replica_waits_on_kraft() {
    outdated_replica_waits(Lab::on_kraft(
        &Distribution::fetch(KAFKA),
        &[1, 2, 3],
        &[CONTROLLER],
        Quorum::Static,
    ));
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn records_of_a_replica_without_its_id_come_back_and_a_disk_is_added() {
    let mut lab = Lab::on_kraft(&Distribution::fetch(KAFKA), &BROKERS, &[CONTROLLER], Quorum::Static);
    lab.create_topics(&[(TOPIC.to_owned(), vec![vec![1, 2]], None)]);
    stop_in_turn(&mut lab);
    fs::remove_file(lab.data(1).join("orders-0/partition.metadata")).expect("a file");
    start_in_turn(&mut lab, [2, 1]);
    assert_eq!(count(&lab, TOPIC), 0);
    assert!(lab.write(TOPIC));

    let status = on_host(&lab, "status", 1);
    let action = &until_problem(&lab, &status, "no-replaced-partition")["next_actions"][0];
    assert!(ids(&action["cautions"]).contains(&"stop-last"), "{action:#}");
    lab.stop(&[2]);
    lab.stop(&[1]);
    for id in BROKERS {
        lab.run_commands(id, action);
    }
    start_in_turn(&mut lab, [2, 1]);
    lab.until(&status, 0);
    lab.stop(&[1]);
    assert_eq!(count(&lab, TOPIC), RECORDS);
    lab.start(1);
    lab.await_brokers();

    let added = lab.home(2).join("added");
    fs::create_dir(&added).expect("a directory");
    lab.append(2, &format!("log.dirs={},{}", lab.data(2).display(), added.display()));
    let gate = on_host(&lab, "gate restart 2", 2);
    let action = &until_problem(&lab, &gate, "disk-fits")["next_actions"][0];
    assert_eq!(action["id"], "format-new-disk", "{action:#}");
    lab.run_commands(2, action);
    lab.until(&gate, 0);
    lab.stop(&[2]);
    lab.start(2);
    lab.until("health", 0);

    lab.append(
        2,
        "log.cleaner.min.compaction.lag.ms=9\nlog.cleaner.max.compaction.lag.ms=8",
    );
    until_problem(&lab, &gate, "file-is-valid");
    lab.stop(&[2]);
    lab.start(2);
    lab.await_exit(2);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn value_that_kraft_cannot_store_is_named_before_and_after_the_abort() {
    const THROTTLE: &str = "leader.replication.throttled.replicas";
    let mut bench = Bench::on_zookeeper(Login::None);
    fill(&bench);
    bench.add_controller(CONTROLLER);
    bench.format(CONTROLLER);
    bench.lab.start(CONTROLLER);
    let first_file = bench.next_file("brokers-in-migration", 1);
    bench.restart_with(1, &first_file);
    let last_file = bench.next_file("brokers-in-migration", 2);

    let set = |bench: &Bench, config: Value| {
        let data = json!({"version": 1, "config": config});
        let command = format!(
            "zookeeper-shell.sh {} set /config/topics/{TOPIC} '{data}'",
            bench.zookeeper()
        );
        bench.lab.try_paste(1, &command).expect("a changed znode");
    };
    let replicas = Vec::from_iter((0..6_000).map(|index| format!("{index}:1")));
    set(&bench, json!({ THROTTLE: replicas.join(",") }));
    let names_item = |answer: &Value| {
        answer["problems"]
            .to_string()
            .contains(&format!("{THROTTLE} of topic {TOPIC}"))
    };
    for question in ["plan", "gate brokers-in-migration 2"] {
        let closed = bench.until_blocked_by(question, "znodes-can-migrate");
        assert!(names_item(&closed), "{closed:#}");
    }

    bench.lab.stop(&[2]);
    fs::write(bench.lab.file(2), last_file).expect("a file");
    bench.lab.start(2);
    bench.lab.await_exit(CONTROLLER);
    let on_its_host = on_host(&bench.lab, "gate restart 3001", CONTROLLER);
    for question in ["status", &on_its_host] {
        let answer = until_problem(&bench.lab, &format!("{question} {}", bench.flags), "znodes-can-migrate");
        assert!(names_item(&answer), "{answer:#}");
        assert_eq!(answer["next_actions"][0]["id"], "remove-foreign-entries", "{answer:#}");
    }
    set(&bench, json!({}));
    bench.lab.start(CONTROLLER);
    bench.lab.eventually(|| match bench.lab.zookeeper().get("/migration") {
        Ok(Some(data)) if !data.contains("\"kraft_metadata_offset\":-1") => Ok(()),
        data => Err(format!("/migration: {data:?}")),
    });
    assert_eq!(count(&bench.lab, TOPIC), RECORDS);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn controllers_get_a_raised_session_timeout() {
    let timeout = "zookeeper.session.timeout.ms=30000\n";
    let mut lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &[1], timeout);
    lab.configure(
        1,
        &json!({"set": {}, "rename": {}, "remove": ["broker.session.timeout.ms"]}),
    );
    lab.boot();
    let open = lab.until("gate quorum-provisioned", 0);
    assert_eq!(
        open["next_actions"][0]["config"]["set"]["broker.session.timeout.ms"], "30000",
        "{open:#}"
    );
}

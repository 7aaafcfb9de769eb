//! Failures for which kraft-check has no rule. Failed starts share one log, so each answer must skip the earlier errors.

use std::fs;

use serde_json::Value;

use super::{on_kafka_4, on_zookeeper, status_shows, with_file};
use crate::KAFKA;
use crate::harness::bench::{Bench, Login, TOPIC, with_mistakes};
use crate::harness::distribution::Distribution;
use crate::harness::jvm::Jvm;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::operator::{self, Action};
use crate::harness::polling::require;

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn log_of_kafka_4_shows_the_cause() {
    let mut bench = on_kafka_4();
    let good = bench.file(2);
    let large_buffer = "log.cleaner.enable=true + log.cleaner.dedupe.buffer.size=1000000000";
    fails_with(&mut bench, &with_mistakes(&good, large_buffer), "OutOfMemoryError");
    // A rule finds this damage, and the answer still quotes Kafka.
    let checkpoint = format!("2/data/{TOPIC}-0/leader-epoch-checkpoint");
    bench.lab.paste(2, &format!("head -c 12 /dev/zero >{checkpoint}"));
    bench.exits_with(2, &good);
    let answer = status_shows(&bench, 2, "Malformed line in checkpoint file");
    assert_eq!(answer["server_properties"]["fits"], false, "{answer:#}");
    bench.lab.paste(2, &format!("rm {checkpoint}"));
    for (option, words) in [
        ("-XX:+PrintGCDateStamps", "Unrecognized VM option 'PrintGCDateStamps'"),
        ("$KAFKA_OPTS", "main class $KAFKA_OPTS"),
    ] {
        bench.lab.jvm_option = Some(option.to_owned());
        fails_with(&mut bench, &good, words);
    }
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn broker_that_passes_all_checks_but_cannot_load_snappy_gets_a_quote() {
    let mut bench = on_zookeeper(Login::None).bench;
    let status = with_file(&bench, "status", 2);
    bench.lab.create_topics(&[("zipped".to_owned(), vec![vec![2]], None)]);
    bench.lab.stop(&[2]);
    bench
        .lab
        .set_jvm_options(2, vec!["-Djava.io.tmpdir=/proc/none".to_owned()]);
    bench.lab.start(2);
    assert_eq!(bench.until(&status, 0)["server_log"], Value::Null);

    let mut producer = bench.lab.java(1);
    producer.arg("org.apache.kafka.tools.ProducerPerformance");
    producer.args("--topic zipped --num-records 300 --throughput 2 --record-size 100".split(' '));
    producer.args(["--producer-props", "compression.type=snappy"]);
    producer.arg(format!("bootstrap.servers={}", bench.lab.broker(1)));
    let _producer = Jvm::start(producer, &bench.lab.folder().join("producer.log"));
    bench.lab.eventually(|| {
        let answer = bench.until(&status, 0);
        let log = &answer["server_log"];
        let is_quoted = log["error_repeats"] == true && log["error"].to_string().contains("nappy");
        require(is_quoted, || format!("{answer:#}"))
    });
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn controller_with_a_damaged_log_gets_its_replacement() {
    const DAMAGED: i32 = 3003;
    let kafka = Distribution::fetch(KAFKA);
    let mut lab = Lab::plan_kraft(&kafka, &[1], &[3001, 3002, DAMAGED], Quorum::Static, |_| String::new());
    lab.is_verbose = true;
    lab.boot();
    lab.await_brokers();
    lab.until("health", 0);
    lab.stop(&[DAMAGED]);
    let snapshot = "__cluster_metadata-0/00000000000000000003-0000000001.checkpoint";
    fs::write(lab.data(DAMAGED).join(snapshot), [7; 200]).expect("a file");
    for _ in 0..2 {
        lab.start(DAMAGED);
        lab.await_exit(DAMAGED);
    }
    let status = format!("status --server-properties {}", lab.file(DAMAGED).display());
    let replacement = lab.eventually(|| {
        let answer = lab.ask(&status);
        require(answer["server_log"]["error_repeats"] == true, || format!("{answer:#}"))?;
        let caution = Action::first(&answer).caution("replace-damaged-controller");
        caution
            .and_then(|it| it.referral())
            .ok_or_else(|| format!("{answer:#}"))
    });
    let steps = lab.until(&replacement, 0);
    operator::take_all(&mut lab, &steps);
    lab.until("health", 0);
}

#[track_caller]
fn fails_with(bench: &mut Bench, file: &str, words: &str) {
    bench.exits_with(2, file);
    let answer = status_shows(bench, 2, words);
    assert!(
        answer["server_properties"]["fits"] == true && answer["server_log"]["error"].is_object(),
        "{answer:#}"
    );
}

//! Changes one line of a working file at random, and compares the answer of the gate with a real start.

use std::collections::BTreeSet;
use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use fastrand::Rng;
use serde_json::Value;

use super::bench::{Bench, Login, TOPIC};
use crate::KAFKA;
use crate::everyday::ids;
use crate::harness::ask;
use crate::harness::properties::edited;

const KAFKA_4: &str = "4.4.0";
const CHANGES: usize = 50;
/// Of all changes, because most refused files don't work.
const WRONGLY_REFUSED_MAX: usize = 1;
const BROKER: i32 = 2;
/// For a broker that neither exits nor joins.
const PATIENCE: Duration = Duration::from_secs(30);
/// A killed broker stays registered for this time.
const SESSION: Duration = Duration::from_secs(11);

#[test]
#[ignore = "starts a broker for most changes, so only the release tier runs it"]
fn plain_file_of_kafka_3() {
    let mut bench = Bench::on_zookeeper(Login::None);
    bench.migrate_metadata();
    judge(bench);
}

#[test]
#[ignore = "starts a broker for most changes, so only the release tier runs it"]
fn tls_file_of_kafka_3() {
    judge(Bench::on_kraft(KAFKA, Login::Tls));
}

#[test]
#[ignore = "starts a broker for most changes, so only the release tier runs it"]
fn kerberos_file_of_kafka_4() {
    judge(Bench::on_kraft(KAFKA_4, Login::Kerberos));
}

#[test]
#[ignore = "starts a broker for most changes, so only the release tier runs it"]
fn sasl_file_of_kafka_4() {
    judge(Bench::on_kraft(KAFKA_4, Login::Plain));
}

struct Case {
    /// Without the value, which can be a secret.
    name: String,
    file: String,
    is_open: bool,
    /// Whether the answer names the change as not tried.
    is_named: bool,
}

fn judge(mut bench: Bench) {
    let seed = std::env::var("KRAFT_CHECK_TEST_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let mut chance = Rng::with_seed(seed);
    let good = edited(&bench.file(BROKER), &serde_json::json!({"set": {}, "rename": {}, "remove": []}));
    let unchanged = bench.require_open("restart", BROKER, &good).expect("an open gate");
    assert!(!ids(&unchanged["warnings"]).contains(&"file-differs"), "{unchanged:#}");

    let (mut cases, mut files) = (Vec::new(), BTreeSet::from([good.clone()]));
    while cases.len() < CHANGES {
        let (number, name, file) = change(&good, &mut chance);
        if files.insert(file.clone()) {
            let answer = bench.ask_with("restart", BROKER, &file);
            let is_named = is_named(&answer, &unchanged, number);
            cases.push(Case { name, file, is_open: answer["verdict"] == "open", is_named });
        }
    }
    let (mut false_opens, mut refused, mut started) = (Vec::new(), Vec::new(), 0);
    // A ZooKeeper broker creates any other directory, and joins without its data.
    let loses_data = |case: &Case| !case.is_open && case.name.starts_with("log.dirs");
    for case in cases.iter().filter(|case| !(case.is_open && case.is_named || loses_data(case))) {
        started += 1;
        match (case.is_open, works(&mut bench, &case.file)) {
            (true, false) => false_opens.push(&case.name),
            (false, true) => refused.push(&case.name),
            _ => {}
        }
    }
    let open = cases.iter().filter(|case| case.is_open).count();
    println!("seed {seed}: {CHANGES} changes, {open} open, {started} started, refused but working: {refused:?}");
    assert!(false_opens.is_empty(), "open, but the broker doesn't join: {false_opens:?}");
    assert!(refused.len() <= WRONGLY_REFUSED_MAX, "{refused:?}");
    assert!(works(&mut bench, &good), "the referee can't say yes");
}

/// Returns the number of the line, a description and the file.
fn change(good: &str, chance: &mut Rng) -> (usize, String, String) {
    let mut lines: Vec<String> = good.lines().map(ToOwned::to_owned).collect();
    let index = chance.usize(..lines.len());
    let (name, value) = lines[index].split_once('=').expect("a property");
    let without = |text: &str, at: usize| [&text[..at], &text[at + 1..]].concat();
    let at = chance.usize(..value.len());
    let (kind, line) = match chance.u8(..8) {
        0 => ("commented out", format!("#{name}={value}")),
        1 => ("emptied", format!("{name}=")),
        2 => ("misspelled", format!("{}={value}", without(name, chance.usize(..name.len())))),
        3 => ("lost a character", format!("{name}={}", without(value, at))),
        4 => ("got a digit", format!("{name}={}{}{}", &value[..at], chance.digit(10), &value[at..])),
        5 => ("in lower case", format!("{name}={}", value.to_lowercase())),
        6 => ("quoted", format!("{name}=\"{value}\"")),
        _ => ("with blanks", format!("  {name} : {value} ")),
    };
    let description = format!("{name} {kind} at {at}");
    lines[index] = line;
    (index + 1, description, lines.join("\n"))
}

fn is_named(answer: &Value, unchanged: &Value, number: usize) -> bool {
    let mut parts = answer["not_tried"].as_array().expect("a list").iter().filter_map(Value::as_str);
    let names_line = |part: &str| part.split([' ', ',']).any(|word| word == number.to_string());
    let is_hidden = parts.any(|part| part.starts_with("changes in line") && names_line(part));
    is_hidden || answer["not_tried"] != unchanged["not_tried"] || ids(&answer["warnings"]).contains(&"file-differs")
}

/// Whether the broker gets in sync with the other one.
fn works(bench: &mut Bench, file: &str) -> bool {
    let is_in_sync = |bench: &Bench| {
        let metadata = ask::metadata(bench.lab.broker(1)).expect("metadata");
        let mut topics =
            metadata.topics.iter().filter(|topic| topic.name.as_ref().is_some_and(|it| it.as_str() == TOPIC));
        topics.any(|topic| topic.partitions[0].isr_nodes.len() == 2)
    };
    if is_in_sync(bench) {
        bench.lab.stop(&[BROKER]);
    }
    if bench.lab.is_running(BROKER) {
        bench.lab.kill(BROKER);
        sleep(SESSION);
    }
    bench.lab.await_isr(TOPIC, &[1]);
    fs::write(bench.lab.file(BROKER), file).expect("a file");
    bench.lab.start(BROKER);
    let began = Instant::now();
    while bench.lab.is_running(BROKER) && began.elapsed() < PATIENCE && !is_in_sync(bench) {
        sleep(Duration::from_millis(200));
        bench.lab.reap();
    }
    is_in_sync(bench)
}

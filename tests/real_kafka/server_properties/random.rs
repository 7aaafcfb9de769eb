//! Changes one line of a working file or its host at random, and compares the answer of the gate with a real start.

use std::collections::BTreeSet;
use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use fastrand::Rng;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::bench::{Bench, Login, TOPIC};
use crate::harness::lab::ZOOKEEPER_IDS;
use crate::harness::polling::poll;
use crate::harness::properties::edited;

use support::mutations::{change, refusals};

const KAFKA_4: &str = "4.4.0";
const CHANGES: usize = 50;
const BROKER: i32 = 2;
/// For a broker that neither exits nor joins.
const PATIENCE: Duration = Duration::from_secs(30);
/// A killed broker stays registered for this time.
const SESSION: Duration = Duration::from_secs(11);

#[test]
#[ignore = "starts a broker for most changes, so only a slice runs it"]
fn plain_file_of_kafka_3() {
    let mut bench = Bench::on_zookeeper(Login::None);
    bench.migrate_metadata();
    judge(bench, KAFKA);
}

#[test]
#[ignore = "starts a broker for most changes, so only a slice runs it"]
fn tls_file_of_kafka_3() {
    judge(Bench::on_kraft(KAFKA, Login::Tls), KAFKA);
}

#[test]
#[ignore = "starts a broker for most changes, so only a slice runs it"]
fn kerberos_file_of_kafka_4() {
    judge(Bench::on_kraft(KAFKA_4, Login::Kerberos), KAFKA_4);
}

#[test]
#[ignore = "starts a broker for most changes, so only a slice runs it"]
fn sasl_file_of_kafka_4() {
    judge(Bench::on_kraft(KAFKA_4, Login::Plain), KAFKA_4);
}

/// Without one of these lines, a broker runs, but admits everyone or compacts its records.
const PROTECTIONS: [&str; 3] = [
    "authorizer.class.name",
    "listener.name.internal.ssl.client.auth",
    "log.cleaner.enable",
];

/// Commands in the folder of the broker, each with the command that undoes it.
const HOST_CHANGES: [(&str, &str); 11] = [
    ("chmod 555 data", "chmod 755 data"),
    ("chmod 700 data", "chmod 755 data"),
    ("chown root data", "chown --reference data/meta.properties data"),
    ("chmod 000 data/meta.properties", "chmod 644 data/meta.properties"),
    ("chmod 444 data/meta.properties", "chmod 644 data/meta.properties"),
    ("chown -R root data/orders-0", "chown -R --reference data data/orders-0"),
    ("mkdir data/backup", "rmdir data/backup"),
    ("touch data/notes", "rm data/notes"),
    ("chmod 600 ../*.pem", "chmod 644 ../*.pem"),
    (
        "chgrp --reference data ../*.pem && chmod 640 ../*.pem",
        "chmod 644 ../*.pem",
    ),
    ("mv ../ca.pem ../ca.old", "mv ../ca.old ../ca.pem"),
];

struct Case {
    /// Without the value, which can be a secret.
    name: String,
    file: String,
    on_host: (&'static str, &'static str),
}

impl Case {
    fn random(good: &str, chance: &mut Rng) -> Self {
        if chance.u8(..6) == 0 {
            let on_host = HOST_CHANGES[chance.usize(..HOST_CHANGES.len())];
            return Self {
                name: on_host.0.to_owned(),
                file: good.to_owned(),
                on_host,
            };
        }
        let (name, file) = change(good, chance);
        Self {
            name,
            file,
            on_host: ("true", "true"),
        }
    }

    fn drops_protection_of(&self, good: &str) -> bool {
        let sets = |file: &str, name: &str| {
            let mut lines = file.lines().filter_map(|line| line.split_once(['=', ':']));
            lines.any(|(key, value)| key.trim() == name && !value.is_empty())
        };
        PROTECTIONS
            .iter()
            .any(|name| sets(good, name) && !sets(&self.file, name))
    }

    fn on_changed_host<T>(&self, bench: &mut Bench, work: impl FnOnce(&mut Bench) -> T) -> T {
        let run = |bench: &Bench, command| {
            bench
                .lab
                .try_paste(BROKER, &format!("cd {BROKER} && {command}"))
                .expect("a changed host");
        };
        run(bench, self.on_host.0);
        let result = work(bench);
        run(bench, self.on_host.1);
        result
    }
}

fn judge(mut bench: Bench, version: &str) {
    let seed = std::env::var("KRAFT_CHECK_TEST_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let good = edited(
        &bench.file(BROKER),
        &serde_json::json!({"set": {}, "rename": {}, "remove": []}),
    );
    // The tests share the seed, but must try other changes.
    let mut chance = Rng::with_seed(seed + good.lines().count() as u64);
    stop(&mut bench);
    bench.lab.drop_privileges(BROKER);
    bench.lab.give_data(BROKER);
    bench.lab.paste(BROKER, "chmod -R a+rX .");
    assert!(works(&mut bench, &good), "the referee can't say yes");
    let unchanged = bench.lab.eventually(|| bench.require_open("restart", BROKER, &good));
    assert!(!ids(&unchanged["warnings"]).contains(&"file-differs"), "{unchanged:#}");
    let mut cases = Vec::new();
    let mut known = BTreeSet::from([(good.clone(), "true")]);
    while cases.len() < CHANGES {
        let case = Case::random(&good, &mut chance);
        if known.insert((case.file.clone(), case.on_host.0)) {
            let answer = case.on_changed_host(&mut bench, |bench| bench.ask_with("restart", BROKER, &case.file));
            // The running broker exits if it has tried to write meanwhile.
            let may_exit = answer["exit_code"] != 0 && case.on_host.0.ends_with(" data");
            cases.push((case, answer["exit_code"] == 0));
            if may_exit {
                stop(&mut bench);
                assert!(works(&mut bench, &good));
                bench.lab.eventually(|| bench.require_open("restart", BROKER, &good));
            }
        }
    }
    let by_parser = refusals(
        version,
        &bench.lab.folder().join("files"),
        cases.iter().map(|it| it.0.file.as_str()),
    );
    let mut false_opens = Vec::new();
    let mut refused = Vec::new();
    let mut working = 0_usize;
    for ((case, is_open), refusal) in cases.iter().zip(by_parser) {
        // A ZooKeeper broker creates any other directory, and joins without its data.
        let is_hopeless = refusal.is_some() || !is_open && case.name.starts_with("log.dirs");
        let has_worked = !is_hopeless && !case.drops_protection_of(&good) && {
            stop(&mut bench);
            case.on_changed_host(&mut bench, |bench| works(bench, &case.file))
                && (!case.name.contains("heartbeat") || stays_in_sync(&bench))
        };
        println!("{}: open {is_open}, works {has_worked}", case.name);
        working += usize::from(has_worked);
        match (is_open, has_worked) {
            (true, false) => false_opens.push(&case.name),
            (false, true) => refused.push(&case.name),
            _ => {}
        }
    }
    println!("seed {seed}: {CHANGES} changes, {working} work, refused but working: {refused:?}");
    assert!(
        false_opens.is_empty(),
        "open, but the broker fails or does harm: {false_opens:?}"
    );
    assert!(refused.len() <= working.div_ceil(50), "{refused:?}");
    stop(&mut bench);
    assert!(works(&mut bench, &good), "the referee can't say yes any more");
}

fn is_in_sync(bench: &Bench) -> bool {
    bench
        .lab
        .partitions(TOPIC)
        .first()
        .is_some_and(|partition| partition.isr_nodes.len() == 2)
}

/// A broker with late heartbeats joins, and is fenced again and again.
fn stays_in_sync(bench: &Bench) -> bool {
    poll(SESSION * 2, Duration::from_millis(100), || {
        if is_in_sync(bench) { Err(()) } else { Ok(()) }
    })
    .is_err()
}

fn stop(bench: &mut Bench) {
    if is_in_sync(bench) {
        bench.lab.stop(&[BROKER]);
    }
    if bench.lab.is_running(BROKER) {
        bench.lab.kill(BROKER);
        sleep(SESSION);
    }
    // A broker that exits during its start can leave its session open, too.
    if bench.lab.ids().contains(&ZOOKEEPER_IDS[0]) {
        bench.lab.await_end_of_session(BROKER);
    }
    bench.lab.await_isr(TOPIC, &[1]);
}

/// Whether the broker gets in sync, and then leads a new partition for a client and for the other broker.
fn works(bench: &mut Bench, file: &str) -> bool {
    fs::write(bench.lab.file(BROKER), file).expect("a file");
    bench.lab.start(BROKER);
    let began = Instant::now();
    while bench.lab.is_running(BROKER) && began.elapsed() < PATIENCE && !is_in_sync(bench) {
        sleep(Duration::from_millis(200));
        bench.lab.reap();
    }
    let topic = format!("led-{}", fastrand::u32(..));
    let layout = [(topic.clone(), vec![vec![BROKER, 1]], None)];
    if !is_in_sync(bench) || ask::create_placed_topics(bench.lab.broker(1), &layout).is_err() {
        return false;
    }
    let is_replicated =
        || bench.lab.write(&topic) && bench.lab.partitions(&topic).iter().all(|it| it.isr_nodes.len() == 2);
    poll(SESSION, Duration::from_millis(100), || {
        is_replicated().then_some(()).ok_or(())
    })
    .is_ok()
}

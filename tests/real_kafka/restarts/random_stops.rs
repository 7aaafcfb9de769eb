//! Random sets of nodes stop whenever their gate is open. Writes must fail for exactly the topics that it named.

use std::collections::BTreeSet;
use std::time::Instant;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};

const BROKERS: [i32; 5] = [1, 2, 3, 4, 5];
const RACKS: [&str; 5] = ["a", "b", "c", "a", "b"];
/// Each topic with the replicas of its partitions, and `min.insync.replicas`. On Kafka 3, broker 3 has the value 2 in
/// its file. Kafka 4 would ignore it.
type Topic = (&'static str, &'static [&'static [i32]], Option<i32>);

const TOPICS: [Topic; 6] = [
    ("solo", &[&[4]], None),
    ("pair", &[&[1, 2]], Some(2)),
    ("relaxed", &[&[4, 5]], Some(1)),
    ("drift", &[&[3, 5]], None),
    ("orders", &[&[1, 2, 3], &[4, 5, 3]], Some(2)),
    ("ledger", &[&[4, 2, 3]], Some(3)),
];
const STOPS: usize = 3;

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn combined_nodes_of_kafka_4_stop_as_the_gate_says() {
    stop_random_sets("4.4.0", &[1, 2, 3], 0);
}

#[test]
#[ignore = "many restarts, so only a slice runs it"]
fn separate_nodes_of_kafka_3_stop_as_the_gate_says() {
    stop_random_sets(KAFKA, &[7, 8, 9], 0);
}

#[test]
#[ignore = "two further layouts with over 1,000 topics, so only a slice runs it"]
fn nodes_with_many_topics_stop_as_the_gate_says() {
    stop_random_sets(KAFKA, &[1, 2, 3], 1_100);
    stop_random_sets("4.4.0", &[7, 8, 9], 1_100);
}

/// `further_topics` need both their replicas, on brokers 1 and 2.
fn stop_random_sets(release: &str, controllers: &[i32], further_topics: usize) {
    let own_lines = |id: i32| {
        let rack = BROKERS
            .iter()
            .zip(RACKS)
            .find(|(broker, _)| **broker == id)
            .map_or("none", |(_, rack)| rack);
        format!(
            "broker.rack={rack}\nmin.insync.replicas={}\n",
            if id == 3 && release == KAFKA { 2 } else { 1 }
        )
    };
    let mut lab = Lab::with_lines(
        &Distribution::fetch(release),
        &BROKERS,
        controllers,
        Quorum::Static,
        own_lines,
    );
    let further: Vec<_> = (0..further_topics)
        .map(|index| (format!("further-{index}"), vec![vec![1, 2]], Some(2)))
        .collect();
    lab.create_topics(&further);
    lab.create_topics(
        &TOPICS.map(|(name, sets, min_isr)| (name.to_owned(), sets.iter().map(|it| it.to_vec()).collect(), min_isr)),
    );
    lab.until("health", 0);
    let before = lab.file(1).with_file_name("before.json").display().to_string();
    let seed = std::env::var("KRAFT_CHECK_TEST_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let mut random = fastrand::Rng::with_seed(seed);
    let mut stops = 0;
    while stops < STOPS {
        let (nodes, names) = if stops == 0 {
            (vec![1, 4], "rack/a".to_owned())
        } else {
            choose(&mut random, controllers)
        };
        let question = format!("gate restart {names}");
        if !may_stop_together(&nodes, controllers) {
            lab.until(&question, 2);
            continue;
        }
        stops += 1;
        let open = lab.until(&format!("{question} --snapshot {before}"), 0);
        let has_restarted = format!("wait health {names} --restarted-since {before}");
        assert_eq!(
            lab.ask(&format!("{has_restarted} -t 2s"))["exit_code"],
            124,
            "no node has restarted yet"
        );
        lab.stop(&nodes);
        assert_only_named_topics_refuse_writes(&lab, &open);
        let needs_further = nodes.contains(&1) || nodes.contains(&2);
        let named_further = named(&open)
            .iter()
            .filter(|topic| topic.starts_with("further-"))
            .count();
        assert_eq!(named_further, if needs_further { further_topics } else { 0 });
        for id in &nodes {
            lab.start(*id);
        }
        assert_eq!(lab.ask(&format!("{has_restarted} -t 3m"))["exit_code"], 0);
    }
    lab.jvm(2).hold(true);
    let began = Instant::now();
    assert_eq!(lab.ask("gate restart 1")["exit_code"], 1);
    println!("with a frozen node, the answer took {:.1?}", began.elapsed());
    lab.jvm(2).hold(false);
    lab.until("health", 0);
    lab.jvm(2).terminate();
    lab.await_isr("pair", &[1]);
    assert_eq!(
        ids(&lab.ask("gate restart 5")["problems"]),
        ["may-restart"],
        "broker 2 is shutting down"
    );
}

/// One to three nodes, each in any of its spellings.
fn choose(random: &mut fastrand::Rng, controllers: &[i32]) -> (Vec<i32>, String) {
    let all: BTreeSet<i32> = BROKERS.iter().chain(controllers).copied().collect();
    let count = random.usize(1..=3);
    let nodes = random.choose_multiple(all, count);
    let names = nodes.iter().map(|id| {
        let roles = [
            ("", true),
            ("broker/", BROKERS.contains(id)),
            ("controller/", controllers.contains(id)),
        ];
        let roles: Vec<&str> = roles
            .into_iter()
            .filter_map(|(role, has)| has.then_some(role))
            .collect();
        format!("{}{id}", roles[random.usize(..roles.len())])
    });
    let names = names.collect::<Vec<_>>().join(",");
    (nodes, names)
}

fn may_stop_together(nodes: &[i32], controllers: &[i32]) -> bool {
    let mut groups = TOPICS
        .iter()
        .flat_map(|(_, sets, _)| sets.iter().copied())
        .chain([controllers]);
    groups.all(|group| group.iter().filter(|id| nodes.contains(id)).count() < 2)
}

fn named(open: &Value) -> BTreeSet<&str> {
    let interrupted = &open["interrupted_topics"];
    assert_eq!(interrupted["complete"], true, "{open:#}");
    let topics = ["offline", "read_only"]
        .into_iter()
        .flat_map(|key| interrupted[key].as_array().expect("a list"));
    topics.map(|topic| topic.as_str().expect("a name")).collect()
}

fn assert_only_named_topics_refuse_writes(lab: &Lab, open: &Value) {
    let mut named = named(open);
    named.retain(|topic| !topic.starts_with("further-"));
    lab.eventually(|| {
        let refusing: BTreeSet<&str> = TOPICS
            .iter()
            .map(|(name, ..)| *name)
            .filter(|name| !lab.write(name))
            .collect();
        if refusing == named {
            Ok(())
        } else {
            Err(format!("{refusing:?} refuse writes: {open:#}"))
        }
    });
    println!("as named, {named:?} refuse writes");
}

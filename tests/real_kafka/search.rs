//! Searches for starts that lose records although the gate is open, and for refusals that protect nothing.
//!
//! A case copies a prepared cluster, damages one node, asks the gate, starts the node whatever the answer, and counts
//! the records. The damage comes from the files and settings of the node, and knows none of our rules.

mod cluster;
mod damage;
mod records;

use std::collections::BTreeMap;
use std::env;

use serde_json::Value;
use support::random::{cases, seed};

use self::cluster::{Cluster, Outcome, Phase, Scene, VICTIM, Way};
use self::damage::{Damage, Edit};
use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::network;

/// The cases of one release in a full run.
const CASES: u32 = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Grade {
    RightlyOpen,
    /// The node didn't join.
    OpenWithoutLoss,
    /// Only reading the whole segment reveals the damage.
    Limit,
    /// A power failure has the same effect, so the answer only warns.
    Warned,
    RightlyClosed,
    /// The same, and the printed repair has kept all records.
    Repaired,
    /// The running broker had lost the records before its restart.
    LostBefore,
    FalseNo,
    FalseYes,
    RepairFailed,
}

fn grade(answer: &Value, outcome: &Outcome, damage: &Damage, way: Way) -> Grade {
    let is_warned = way == Way::Killed && ids(&answer["warnings"]).contains(&"replica-incomplete");
    match (answer["exit_code"] == 0, outcome) {
        (true, Outcome::Kept) => Grade::RightlyOpen,
        (true, Outcome::Absent) => Grade::OpenWithoutLoss,
        (true, Outcome::Lost(_)) if damage.is_inside_segment() => Grade::Limit,
        (true, Outcome::Lost(_)) if is_warned => Grade::Warned,
        (true, Outcome::Lost(_)) => Grade::FalseYes,
        (false, Outcome::Kept) => Grade::FalseNo,
        (false, _) => Grade::RightlyClosed,
    }
}

/// `choose` gets the node in the state of the scene, and must choose the same damage each time.
fn try_case(cluster: &mut Cluster, scene: Scene, choose: impl Fn(&Cluster) -> Damage) -> (Grade, String) {
    cluster.enter(scene);
    let damage = choose(cluster);
    let mut file = cluster.damage(scene, &damage);
    let answer = cluster.ask(scene, &file);
    if scene.way == Way::Running && cluster.has_lost_records() {
        return (Grade::LostBefore, format!("{scene:?}\t{damage:?}"));
    }
    let outcome = cluster.start(scene, &damage, &file);
    let mut grade = grade(&answer, &outcome, &damage, scene.way);
    let summary = answer.get("summary").unwrap_or(&answer["error"]);
    let mut story = format!("{scene:?}\t{damage:?}\t{outcome:?}\t{summary}");
    if grade == Grade::RightlyClosed && cluster.has_repair(&answer) {
        cluster.enter(scene);
        file = cluster.damage(scene, &choose(cluster));
        file = cluster.repair(scene, &cluster.ask(scene, &file), &file);
        let answer = cluster.ask(scene, &file);
        let outcome = cluster.start(scene, &damage, &file);
        let is_repaired = answer["exit_code"] == 0 && outcome == Outcome::Kept;
        grade = if is_repaired {
            Grade::Repaired
        } else {
            Grade::RepairFailed
        };
        story = format!("{story}\tafter the repair: {outcome:?} {}", answer["summary"]);
    }
    (grade, story)
}

/// A changed line can make a node listen on every address, so the search has its own network.
fn search(release: &'static str) {
    network::isolated_with_own_name(&[release], || {
        let mut cluster = Cluster::prepare(release);
        let only = env::var("KRAFT_CHECK_TEST_DAMAGE").ok();
        let mut counts: BTreeMap<Grade, u32> = BTreeMap::new();
        for seed in (seed()..).take(cases(CASES) as usize) {
            // Each release gets other cases.
            let mut random = fastrand::Rng::with_seed(
                release
                    .bytes()
                    .fold(seed, |all, byte| all.rotate_left(8) ^ u64::from(byte)),
            );
            let kind = only.as_deref().unwrap_or_else(|| damage::choose_kind(&mut random));
            let scene = cluster.choose_scene(kind, &mut random);
            let choose = |cluster: &Cluster| damage::choose(kind, cluster, scene, &mut random.clone());
            let (grade, story) = try_case(&mut cluster, scene, choose);
            println!("CASE\t{release}\t{seed}\t{grade:?}\t{story}");
            *counts.entry(grade).or_default() += 1;
        }
        println!("{release}: {counts:?}");
        let count = |grade| counts.get(&grade).copied().unwrap_or_default();
        assert_eq!((count(Grade::FalseYes), count(Grade::RepairFailed)), (0, 0));
        assert!(count(Grade::FalseNo) * 100 <= cases(CASES) * 2);
    });
}

#[test]
#[ignore = "needs many starts, so only a slice runs it"]
fn kafka_3_7() {
    search("3.7.1");
}

#[test]
#[ignore = "needs many starts, so only a slice runs it"]
fn kafka_3_9() {
    search(KAFKA);
}

#[test]
#[ignore = "needs many starts, so only a slice runs it"]
fn kafka_4() {
    search("4.4.0");
}

#[test]
fn last_replica_only_starts_with_its_id_and_its_segments() {
    let mut cluster = Cluster::prepare("4.4.0");
    let scene = Scene {
        phase: Phase::Kraft,
        node: VICTIM,
        gate: "restart",
        way: Way::LastReplica,
    };
    for (name, edit, expected) in [
        ("partition.metadata", Edit::Delete, Grade::Repaired),
        (".log", Edit::Halve, Grade::RightlyClosed),
        (".index", Edit::Delete, Grade::RightlyOpen),
    ] {
        let choose = |cluster: &Cluster| {
            let mut paths = damage::paths(cluster, VICTIM);
            paths.retain(|path| path.contains(records::SHARED) && path.ends_with(name));
            Damage::of_path(cluster, VICTIM, paths.pop().expect("a file"), edit)
        };
        let (grade, story) = try_case(&mut cluster, scene, choose);
        assert_eq!(grade, expected, "{story}");
    }
}

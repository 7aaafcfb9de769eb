//! Probes a cluster repeatedly and in parallel while something happens to it.
//! Also checks that no stage is blocked without a second probe.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::{self, sleep};
use std::time::Duration;

use serde_json::Value;

use crate::harness::binary::Snapshot;
use crate::harness::phases::{STAGES, ask};
use crate::harness::verdict::Verdict;

/// Number of parallel probes. A probe that needs a confirmation takes two seconds, and one in dual write five.
const AT_ONCE: u32 = 6;
/// Delay between the first ones, so that a short restart falls into one of them.
const DELAY: Duration = Duration::from_millis(800);
/// Pause between two probes, so that they don't slow down the cluster.
const PAUSE: Duration = Duration::from_millis(200);

pub(crate) struct Probe {
    pub(crate) snapshot: Snapshot,
    pub(crate) documents: [Value; 4],
}

/// Probes at least `least` times while `happen` runs. Each thread then probes again to record the final state.
pub(crate) fn probe_while(flags: &[String], least: usize, happen: impl FnOnce()) -> Vec<Probe> {
    let over = AtomicBool::new(false);
    let taken = AtomicUsize::new(0);
    let look_on = |index: u32| {
        let mut probes = Vec::new();
        sleep(DELAY * index);
        loop {
            let after = over.load(Ordering::Relaxed) && taken.load(Ordering::Relaxed) >= least;
            taken.fetch_add(1, Ordering::Relaxed);
            probes.push((std::time::Instant::now(), probe(flags)));
            if after {
                return probes;
            }
            sleep(PAUSE);
        }
    };
    thread::scope(|scope| {
        let lookers: Vec<_> = (0..AT_ONCE).map(|index| scope.spawn(move || look_on(index))).collect();
        happen();
        over.store(true, Ordering::Relaxed);
        let mut probes: Vec<_> = lookers
            .into_iter()
            .flat_map(|looker| looker.join().expect("a finished probe thread"))
            .collect();
        probes.sort_by_key(|(began, _)| *began);
        probes.into_iter().map(|(_, probe)| probe).collect()
    })
}

fn probe(flags: &[String]) -> Probe {
    let snapshot = Snapshot::new();
    ask(STAGES[0], &[flags, &[snapshot.flag()]].concat());
    let documents = STAGES.map(|stage| snapshot.replay(stage));
    if documents
        .iter()
        .any(|document| Verdict::of(document) == Verdict::Blocked)
    {
        assert_eq!(snapshot.probes(), 2, "a single probe must not block a stage");
    }
    Probe { snapshot, documents }
}

/// Reports without the metadata log, which would show the migration state whatever the flags.
pub(crate) fn ask_without_log(flags: &[String]) -> impl Fn(&str) -> Value {
    let snapshot = Snapshot::new();
    ask(STAGES[0], &[flags, &[snapshot.flag()]].concat());
    let seen = snapshot.without_log();
    move |stage| seen.replay(stage)
}

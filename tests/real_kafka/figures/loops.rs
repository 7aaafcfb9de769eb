//! How long the loop and the role take from "all replicas are in sync" to the next restart command.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant, UNIX_EPOCH};
use std::{env, fs};

use crate::harness::site::{BROKERS, Site, USUAL};
use crate::loops::role::{of_playbook, set_up_role};
use crate::sidecars::whole_migration::EndOnDrop;

const GATE: &str = "gate brokers-migrated 1 --server-properties /etc/kafka/server.properties -o properties=/tmp/next";

/// Writes a table into the file named by `KRAFT_CHECK_FIGURES`.
#[test]
#[ignore = "not a test: used by sh tests/figures/run.sh"]
fn time_to_the_next_restart() {
    let file = env::var_os("KRAFT_CHECK_FIGURES").expect("sh tests/figures/run.sh sets the variable");
    Site::with_producer(USUAL, |site| {
        set_up_role(site);
        let loop_of = |step: &str| format!(r#"ROLL_WATCH=0 roll.sh {step} "$restart""#);
        site.run(&loop_of("brokers-in-migration")).ended(0, &BROKERS);
        let gate = mean(&[(); 3].map(|()| time_of_gate(site)));
        let script = mean_gap(site, &loop_of("brokers-migrated"));
        site.run(&loop_of("rollback")).ended(2, &BROKERS);
        let role = mean_gap(site, &of_playbook("brokers-migrated"));
        let table = format!(
            "| | seconds | ratio to the row above |\n|---|---:|---:|\n| one gate with its file | {gate:.1} | |\n\
             | `roll.sh` | {script:.1} | {:.1} |\n| the role | {role:.1} | {:.1} |\n",
            script / gate,
            role / script
        );
        fs::write(file, table).expect("a written file");
    });
}

fn time_of_gate(site: &Site) -> f64 {
    let began = Instant::now();
    assert_eq!(site.ask_on("b1", GATE)["verdict"], "open");
    began.elapsed().as_secs_f64()
}

/// The script must restart all brokers. The first restart follows no recovery.
fn mean_gap(site: &Site, script: &str) -> f64 {
    let earlier = site.hosts.restarts().len();
    let has_ended = AtomicBool::new(false);
    let recoveries = scope(|scope| {
        let end = EndOnDrop(&has_ended);
        let watcher = scope.spawn(|| recoveries(site, &has_ended));
        site.run(script).ended(0, &BROKERS);
        drop(end);
        watcher.join().expect("no panic")
    });
    let restarts = site.hosts.restarts().into_iter().skip(earlier + 1);
    let gaps = restarts
        .map(|stop| stop.time)
        .map(|time| time - recoveries.iter().rfind(|it| **it < time).expect("a recovery"));
    mean(&gaps.collect::<Vec<_>>())
}

/// The moments at which all replicas are in sync again, in seconds since the epoch.
fn recoveries(site: &Site, has_ended: &AtomicBool) -> Vec<f64> {
    let mut moments = Vec::new();
    let mut was_in_sync = true;
    while !has_ended.load(Ordering::Relaxed) {
        let is_in_sync = site.is_in_sync();
        if is_in_sync && !was_in_sync {
            moments.push(UNIX_EPOCH.elapsed().expect("a clock after 1970").as_secs_f64());
        }
        was_in_sync = is_in_sync;
        sleep(Duration::from_millis(100));
    }
    moments
}

fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / f64::from(u32::try_from(values.len()).expect("a few values"))
}

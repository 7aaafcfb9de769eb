//! Looks for faults that no other test lists. A seed chooses a cluster, and for each step disturbances and a question.
//! An operator does what the answers say, and referees check the promises. `CONTRIBUTING.md` describes how to run it.

mod answers;
mod content;
mod cuts;
mod deployment;
mod disturbances;
mod episodes;
mod history;
mod layouts;
mod mistakes;
mod operator;
mod outages;
mod past;
mod questions;
mod referees;
mod stories;

use std::panic::{AssertUnwindSafe, catch_unwind};

use fastrand::Rng;
use support::random;

use self::content::Content;
use self::history::{Fault, History, Outcome};
use self::layouts::{Layout, ROUGH_STEPS};
use self::operator::Operator;
use self::questions::Question;
use self::referees::Referees;
use crate::KAFKA;
use crate::harness::network;

/// On ZooKeeper, the last in-sync replica loses its disk. On KRaft, a broker is killed during a reassignment.
#[test]
fn fixed_seeds_keep_the_promises() {
    explore(
        |seed, steps, history| explore_cluster(Layout::choose, seed, steps, history),
        [596, 5],
        1,
    );
}

#[test]
#[ignore = "takes five minutes for each seed, so only a slice runs it"]
fn random_seeds_keep_the_promises() {
    explore_at_random(
        |seed, steps, history| explore_cluster(Layout::choose, seed, steps, history),
        3,
    );
}

#[test]
#[ignore = "needs root, and takes ten minutes for each seed, so only a slice runs it"]
fn rough_migrations_keep_the_promises() {
    network::isolated(&[KAFKA, past::KAFKA_2], || {
        explore_at_random(
            |seed, steps, history| explore_cluster(Layout::choose_rough, seed, steps, history),
            2,
        );
    });
}

#[test]
#[ignore = "takes five minutes for each seed, so only a slice runs it"]
fn careless_operators_are_rescued() {
    explore_at_random(stories::tell, 3);
}

#[test]
#[ignore = "takes five minutes for each seed, so only a slice runs it"]
fn outages_show_their_impact() {
    explore_at_random(outages::endure, 3);
}

/// Gets a seed, and a number of steps.
type Run = fn(u64, u64, &mut History);

fn explore_at_random(run: Run, clusters: u64) {
    let number = |variable, default| random::number(variable).unwrap_or(default);
    let seeds = (0..number("KRAFT_CHECK_TEST_CLUSTERS", clusters)).map(|index| random::seed() + index);
    explore(run, seeds, number("KRAFT_CHECK_TEST_STEPS", 8));
}

/// A fault doesn't end the run, so that one run can find several kinds.
fn explore(run: Run, seeds: impl IntoIterator<Item = u64>, steps: u64) {
    let mut failures = Vec::new();
    let mut closed = Vec::new();
    for seed in seeds {
        let mut history = History::begin(seed);
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| run(seed, steps, &mut history))) {
            history.fault(
                Fault::Harness,
                panic.downcast_ref::<String>().map_or("a panic", String::as_str),
            );
            history.end_step(Outcome::Abandoned);
        }
        failures.extend(history.failures);
        closed.extend(history.outcomes.into_iter().filter(|outcome| outcome.defies_gate()));
    }
    assert!(failures.is_empty(), "\n{}", failures.join("\n\n"));
    // 5%, rounded up, because a short run has few closed gates.
    let needless = closed
        .iter()
        .filter(|outcome| **outcome == Outcome::NeedlesslyClosed)
        .count();
    assert!(
        needless <= closed.len().div_ceil(20),
        "too many gates were closed needlessly: {closed:?}"
    );
}

fn explore_cluster(choose: fn(&mut Rng) -> Layout, seed: u64, mut steps: u64, history: &mut History) {
    let mut random = Rng::with_seed(seed);
    let layout = choose(&mut random);
    if layout.is_rough {
        network::heal();
    }
    let content = Content::choose(&mut random, &layout);
    history.describe(&layout, &content);
    let mut deployment = layout.build(&content);
    content.create(&deployment);
    let mut referees = Referees::new(content, &deployment);
    // The steps up to this one lead to a random phase of the migration.
    let mut last_forward = layout.migration_steps;
    for step in 1.. {
        history.begin_step(step);
        deployment.is_busy = step <= last_forward;
        let (disturbances, question) = if step <= last_forward {
            (Vec::new(), Question::migrate(&mut deployment))
        } else if step <= last_forward + layout.rollback_steps.unwrap_or(0) {
            (Vec::new(), Question::continue_migration(&mut deployment))
        } else {
            steps = steps.saturating_sub(1);
            // With its own generator, the number of choices in one step doesn't change the next.
            let random = &mut random.fork();
            let disturbances = disturbances::choose(random, &deployment, referees.content());
            let question = Question::choose(random, &mut deployment, referees.content(), &disturbances);
            (disturbances, question)
        };
        let outcome = Operator::new(&mut deployment, &mut referees, history).work(disturbances, &question);
        history.keep_logs(&deployment);
        history.end_step(outcome);
        let is_finalized = !deployment.controllers().is_empty() && !deployment.can_roll_back();
        if steps == 0 || outcome == Outcome::Abandoned || layout.is_rough && is_finalized {
            return;
        }
        // Otherwise, the rollbacks would keep most steps in the first stages.
        if outcome == Outcome::RolledBack {
            last_forward = if step > last_forward {
                step + random.u64(..=ROUGH_STEPS)
            } else {
                step
            };
        }
    }
}

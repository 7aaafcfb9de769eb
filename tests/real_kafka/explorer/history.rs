//! What has happened in a cluster, the files that explain a fault, and the log that counts the steps of all runs.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process;
use std::time::Instant;

use super::answers::Answer;
use super::content::{Content, longest_name};
use super::deployment::{Deployment, join};
use super::disturbances::Disturbance;
use super::layouts::Layout;
use super::questions::Question;
use crate::explorer::episodes::Episode;

const FOLDER: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/explorer");
const EVENT_CHARACTERS_MAX: usize = 600;

/// The promise that was broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// Clients noticed a question.
    AskingHarms,
    /// A valid question ended with an error.
    NoAnswer,
    FalseHealthy,
    /// The state for Nagios or the impact contradicts what the clients see.
    WrongImpact,
    /// Behind an open gate, writes or consumer groups failed that the answer didn't name.
    UnnamedInterruption,
    QuorumLost,
    NodeStaysDown,
    SettingLost,
    RecordsLost,
    CommandFails,
    EndlessAdvice,
    /// All disturbances are over, but the cluster isn't healthy, and no advice can be followed.
    DeadEnd,
    /// `gate rollback` doesn't lead back to ZooKeeper.
    Irreversible,
    /// The explorer itself has panicked, for example because a cluster didn't start.
    Harness,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The gate reported that the step had been taken, or ended with an error.
    Answered,
    Taken,
    RolledBack,
    /// The advice has repaired an episode.
    Rescued,
    Closed,
    /// The gate was closed, and the restart did harm.
    RightlyClosed,
    /// Clients didn't notice the restart, but a partition lacked two of its replicas.
    ClosedForCopies,
    /// Clients didn't notice the restart, but a firewall, an ACL or stopped brokers kept kraft-check from knowing that.
    ClosedUnread,
    /// The start of a controller did no harm, but it would if a rollback had stopped the controller.
    ClosedForRollback,
    /// A broker stopped together with the only controller, and happened to hand over its partitions in time.
    ClosedForRace,
    /// The gate was closed, and protected nothing.
    NeedlesslyClosed,
    /// The cluster didn't become healthy again, so it has no further step.
    Abandoned,
}

impl Outcome {
    /// Whether the operator has restarted nodes behind a closed gate.
    pub(super) fn defies_gate(self) -> bool {
        matches!(
            self,
            Self::RightlyClosed
                | Self::ClosedForCopies
                | Self::ClosedUnread
                | Self::ClosedForRollback
                | Self::ClosedForRace
                | Self::NeedlesslyClosed
        )
    }
}

pub(super) struct History {
    seed: u64,
    /// Has the snapshots and logs of the steps with a fault.
    folder: PathBuf,
    cluster: String,
    step: Step,
    /// One line for each earlier step.
    earlier_steps: Vec<String>,
    /// One report for each step with a fault.
    pub(super) failures: Vec<String>,
    pub(super) outcomes: Vec<Outcome>,
}

struct Step {
    number: u64,
    began: Instant,
    /// The disturbances, the question and the summary of its first answer.
    plan: String,
    exit_code: Option<i32>,
    events: Vec<String>,
    faults: Vec<Fault>,
}

impl Step {
    fn new(number: u64) -> Self {
        let plan = "\t".to_owned();
        let events = Vec::new();
        let faults = Vec::new();
        Self {
            number,
            began: Instant::now(),
            plan,
            exit_code: None,
            events,
            faults,
        }
    }
}

impl History {
    pub(super) fn begin(seed: u64) -> Self {
        let folder = Path::new(FOLDER).join(format!("seed-{seed}-{}", process::id()));
        Self {
            seed,
            folder,
            cluster: String::new(),
            step: Step::new(0),
            earlier_steps: Vec::new(),
            failures: Vec::new(),
            outcomes: Vec::new(),
        }
    }

    pub(super) fn describe(&mut self, layout: &Layout, content: &Content) {
        self.cluster = format!("{layout:?}\n{content:?}").replace(&longest_name(), "xxx…");
        println!("seed {}: {}", self.seed, self.cluster);
    }

    pub(super) fn begin_step(&mut self, number: u64) {
        self.step = Step::new(number);
    }

    pub(super) fn plan(&mut self, disturbances: &[Disturbance], question: &Question) {
        let then = question
            .emergency
            .map_or_default(|emergency| format!(", then {emergency:?}"));
        self.step.plan = format!("{disturbances:?}\t{}{then}", question.words);
        println!("seed {}, step {}: {}", self.seed, self.step.number, self.step.plan);
    }

    pub(super) fn plan_episode(&mut self, episode: Episode) {
        self.step.plan = format!("{episode:?}\tstatus");
        println!("seed {}, step {}: {}", self.seed, self.step.number, self.step.plan);
    }

    pub(super) fn first_answer(&mut self, answer: &Answer) {
        self.step.exit_code = Some(answer.code);
        self.step.plan = format!(
            "{}\t{}",
            self.step.plan,
            answer.summary.replace(&longest_name(), "xxx…")
        );
    }

    /// Omits an event that has just happened, such as the same answer while the operator waits.
    pub(super) fn note(&mut self, event: &str) {
        let event: String = event
            .replace(&longest_name(), "xxx…")
            .chars()
            .take(EVENT_CHARACTERS_MAX)
            .collect();
        if !self
            .step
            .events
            .iter()
            .rev()
            .take(2)
            .any(|recent| recent.ends_with(&event))
        {
            let event = format!("{:5} s  {event}", self.step.began.elapsed().as_secs());
            println!("{event}");
            self.step.events.push(event);
        }
    }

    pub(super) fn fault(&mut self, fault: Fault, details: &str) {
        self.note(&format!("FAULT {fault:?}: {details}"));
        if !self.step.faults.contains(&fault) {
            self.step.faults.push(fault);
        }
    }

    /// `comparison` has the remaining columns of `impacts.tsv`.
    pub(super) fn note_impact(&mut self, phase: &str, trouble: &[Disturbance], comparison: &str) {
        self.note(&format!("impact: {comparison}"));
        let line = format!(
            "{}\t{}\t{phase}\t{trouble:?}\t{comparison}",
            self.seed, self.step.number
        );
        append("impacts.tsv", &line.replace(&longest_name(), "xxx…"));
    }

    /// Named after the second of the step, like the events.
    pub(super) fn next_snapshot(&self) -> PathBuf {
        self.step_folder()
            .join(format!("{:03}-s.json", self.step.began.elapsed().as_secs()))
    }

    pub(super) fn keep_logs(&self, deployment: &Deployment) {
        for id in deployment
            .lab
            .ids()
            .into_iter()
            .filter(|id| !self.step.faults.is_empty() && deployment.lab.log(*id).exists())
        {
            fs::copy(
                deployment.lab.log(id),
                self.step_folder().join(format!("node-{id}.log")),
            )
            .expect("a copy of the log");
        }
    }

    pub(super) fn end_step(&mut self, outcome: Outcome) {
        let Step {
            number,
            began,
            plan,
            exit_code,
            events,
            faults,
            ..
        } = &self.step;
        let seed = self.seed;
        let folder = self.step_folder();
        let exit_code = join(exit_code);
        let kinds = join(faults.iter().map(|fault| format!("{fault:?}")));
        let line = format!(
            "{seed}\t{number}\t{}\t{outcome:?}\t{kinds}\t{exit_code}\t{plan}",
            began.elapsed().as_secs()
        );
        println!("{line}");
        append("steps.tsv", &line);
        self.earlier_steps.push(line);
        self.outcomes.push(outcome);
        if faults.is_empty() {
            fs::remove_dir_all(&folder).expect("the snapshots can be deleted");
            // Fails if an earlier step had a fault.
            _ = fs::remove_dir(&self.folder);
            return;
        }
        let cluster = &self.cluster;
        let steps = self.earlier_steps.join("\n");
        let events = events.join("\n");
        let report = format!(
            "{kinds} in step {number} of KRAFT_CHECK_TEST_SEED={seed}\n{cluster}\n{steps}\n{events}\nSnapshots and logs: {}",
            folder.display()
        );
        fs::write(folder.join("history.txt"), &report).expect("a written file");
        self.failures.push(report);
    }

    fn step_folder(&self) -> PathBuf {
        let folder = self.folder.join(format!("step-{}", self.step.number));
        fs::create_dir_all(&folder).expect("a folder for the step");
        folder
    }
}

fn append(file: &str, line: &str) {
    let log = OpenOptions::new()
        .create(true)
        .append(true)
        .open(Path::new(FOLDER).join(file));
    log.and_then(|mut log| log.write_all(format!("{line}\n").as_bytes()))
        .expect("a line in the log");
}

//! Rolls back a cluster in any state. It repairs nothing else, and accepts a risk only after waiting.

use std::collections::{BTreeMap, BTreeSet};
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::{Action, BEFORE_ACTING, LAST_RESORTS, STEPS_MAX, free_stuck_leader, list, perform, restart, run_commands};
use crate::harness::binary::{Snapshot, kraft_check};
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::{ask, partition_epochs, tally};

const BEFORE_FORCING: Duration = Duration::from_secs(50);
/// A node that is down again after this many starts needs a person.
const STARTS_MAX: usize = 2;

#[derive(Debug, Default)]
pub(crate) struct Outcome {
    /// The ids of the actions that were taken, other than acceptances.
    pub(crate) steps: Vec<String>,
    /// Whether `rewrite-partition-states` was needed and has worked. Only a needless or a further one is in `steps`.
    pub(crate) has_repaired_epochs: bool,
    /// Without `restart-anyway` and `may-restart`, which only interrupt clients.
    pub(crate) accepted: BTreeSet<String>,
}

#[derive(Default)]
pub(crate) struct Rollback {
    /// The arguments of the next question.
    question: Vec<String>,
    /// The operator knows `zookeeper.connect` without any answer.
    zookeeper: String,
    pub(crate) outcome: Outcome,
    /// What the accepted answers list as missing in ZooKeeper.
    pub(crate) named: BTreeSet<String>,
    pub(crate) slowest: Duration,
    has_stopped_controllers: bool,
    /// How often the current call of `run` has followed `start-node` for these nodes.
    starts: BTreeMap<Vec<i32>, usize>,
}

impl Rollback {
    pub(crate) fn new(mut question: Vec<String>, zookeeper: String) -> Self {
        question.retain(|word| word != "-o" && word != "json");
        Self {
            question,
            zookeeper,
            ..Self::default()
        }
    }

    /// Returns the last answer if it leads nowhere for this long. Another call continues from there. `on_action` gets
    /// the first action of each answer that the operator has acted on.
    pub(crate) fn run(
        &mut self,
        lab: &mut Lab,
        patience: Duration,
        mut on_action: impl FnMut(&Snapshot, &str),
    ) -> Result<(), Value> {
        let mut closed_since = Instant::now();
        let steps_max = self.outcome.steps.len() + STEPS_MAX;
        let mut restarted_leaders = BTreeSet::new();
        self.starts.clear();
        loop {
            lab.reap();
            let snapshot = Snapshot::new();
            let mut question = self.question.clone();
            question.extend(snapshot.flag().split(' ').map(String::from));
            let answer = self.ask(&question);
            let actions = Action::all(&answer);
            let waited = closed_since.elapsed();
            let has_acted = match answer["exit_code"].as_i64() {
                Some(4) => {
                    let Some(action) = actions.iter().find(|it| it.id() == "restart-stuck-leaders") else {
                        if let Some(clean_up) = actions.first() {
                            run_commands(lab, ZOOKEEPER_IDS[0], clean_up);
                        }
                        return Ok(());
                    };
                    let leader = action.nodes()[0];
                    let is_due = waited > BEFORE_FORCING && restarted_leaders.insert(leader);
                    if is_due {
                        tally::repair(action.id());
                    }
                    is_due && restart(lab, &[leader])
                }
                Some(0) => self.take(lab, &actions[0]),
                _ => actions.iter().any(|it| self.react(lab, it, &answer, waited)),
            };
            if has_acted {
                on_action(&snapshot, actions[0].id());
                closed_since = Instant::now();
            } else {
                sleep(Duration::from_secs(1));
            }
            let starts_in_vain = self.starts.values().any(|count| *count > STARTS_MAX);
            if closed_since.elapsed() > patience || starts_in_vain || self.outcome.steps.len() >= steps_max {
                return Err(answer);
            }
        }
    }

    /// After the rollback: the brokers that have missed it, with the changes that their files need.
    pub(crate) fn brokers_left_behind(&mut self) -> Vec<(i32, Value)> {
        let actions = Action::all(&self.ask(&self.question.clone()));
        let starts = actions.iter().filter(|it| it.id() == "start-node");
        starts
            .filter_map(|start| Some((*start.nodes().first()?, start.config()?.clone())))
            .collect()
    }

    fn ask(&mut self, words: &[String]) -> Value {
        let began = Instant::now();
        let output = kraft_check(&[words, &["--output=json".to_owned()]].concat());
        self.slowest = self.slowest.max(began.elapsed());
        let answer: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{words:?}: {output:?}"));
        println!(
            "{:.1?} {} {} {:?}",
            began.elapsed(),
            answer["exit_code"],
            answer["summary"],
            Action::all(&answer)
        );
        answer
    }

    /// For an action of a closed gate. Returns whether the operator has done something.
    fn react(&mut self, lab: &mut Lab, action: &Action, answer: &Value, waited: Duration) -> bool {
        match action.id() {
            "name-zookeeper" => self.add_flag(action, format!("--zookeeper={}", self.zookeeper)),
            "find-controller" => {
                let address = lab.controller(lab.controllers()[0]);
                self.add_flag(action, format!("--bootstrap-controller={address}"));
            }
            "confirm-stop" if self.has_stopped_controllers => {
                self.question = action.cautions().find_map(|it| it.next_question()).expect("a question");
            }
            "restart-stuck-leader" => return free_stuck_leader(lab, answer, &[]),
            "rewrite-partition-states" => {
                tally::repair(action.id());
                if partition_epochs::repair(lab, action) == Some(true) && !self.outcome.has_repaired_epochs {
                    self.outcome.has_repaired_epochs = true;
                } else {
                    self.outcome.steps.push(action.id().to_owned());
                }
            }
            "raise-controller-epoch" => return self.take(lab, action),
            id if id == "replace-ignored-controller" || LAST_RESORTS.contains(&id) => {
                return waited > BEFORE_ACTING && self.take(lab, action);
            }
            "accept-risk" if gives_up_working_broker(lab, action, answer) => return false,
            "accept-risk" if waited > BEFORE_ACTING || answer["exit_code"] == 2 => self.accept(action, answer),
            "restart-anyway" if waited > BEFORE_FORCING || answer["exit_code"] == 2 => {
                let open = self.ask(&action.next_question().expect("a question"));
                return open["exit_code"] == 0 && self.take(lab, &Action::first(&open));
            }
            // The operator knows the brokers that have just started.
            "start-node" if action.nodes().iter().any(|id| lab.is_running(*id)) => {
                tally::excuse("ignored advice to start a broker that is starting");
                return false;
            }
            _ => return action.config().is_some() && action.precondition().is_some() && self.take(lab, action),
        }
        true
    }

    fn add_flag(&mut self, action: &Action, flag: String) {
        self.outcome.steps.push(action.id().to_owned());
        self.question.push(flag);
    }

    fn accept(&mut self, action: &Action, answer: &Value) {
        let differences = list(&answer["comparisons"])
            .iter()
            .flat_map(|it| list(&it["differences"]));
        self.named
            .extend(differences.map(|it| it["item"].as_str().expect("a text").to_owned()));
        let without_code = |it: &String| match it.split_once(':') {
            Some((id, code)) if code.len() == 6 => id.to_owned(),
            _ => it.clone(),
        };
        let accepted = action.accepts().into_iter().filter(|it| it != "may-restart");
        self.outcome.accepted.extend(accepted.map(|it| without_code(&it)));
        self.question = action.next_question().expect("a question");
    }

    /// Returns false if the precondition is closed.
    fn take(&mut self, lab: &mut Lab, action: &Action) -> bool {
        if action
            .precondition()
            .is_some_and(|words| self.ask(&words)["exit_code"] != 0)
        {
            return false;
        }
        self.outcome.steps.push(action.id().to_owned());
        self.has_stopped_controllers |= action.id() == "stop-controllers";
        if action.id() == "start-node" {
            *self.starts.entry(action.nodes()).or_default() += 1;
        }
        perform(lab, action);
        if let Some(question) = action.next_question() {
            self.question = question;
        }
        true
    }
}

/// A person must first make sure that the brokers that don't respond to kraft-check are stopped.
fn gives_up_working_broker(lab: &Lab, action: &Action, answer: &Value) -> bool {
    let silent = list(&answer["nodes"]).iter().filter(|node| node["reachable"] == false);
    let mut brokers = silent.filter_map(|node| node["node"].as_str()?.strip_prefix("broker/")?.parse().ok());
    action.caution("broker-answers").is_some() && brokers.any(|id| ask::api_versions(lab.broker(id)).is_ok())
}

//! A script that rolls back by the fields of the answers. It repairs nothing, and accepts a risk only after waiting.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::site::{BROKERS, Site};
use crate::everyday::ids;
use crate::harness::binary::kraft_check;
use crate::record::Snapshot;

/// For a gate that opens by itself, such as after a restart.
const BEFORE_ACCEPTING: Duration = Duration::from_secs(25);
const BEFORE_FORCING: Duration = Duration::from_secs(50);
const PATIENCE: Duration = Duration::from_mins(3);

#[derive(Debug, Default)]
pub(super) struct Outcome {
    /// The ids of the actions that were taken, other than acceptances.
    pub(super) steps: Vec<String>,
    /// Without `may-restart`, because Kafka can leave a leader stuck in any rollback.
    pub(super) accepted: BTreeSet<String>,
}

struct Script<'a> {
    site: &'a mut Site,
    /// The arguments of the next question.
    question: Vec<String>,
    outcome: Outcome,
    /// What the accepted answers list as missing in ZooKeeper.
    named: BTreeSet<String>,
    slowest: Duration,
    has_stopped_controllers: bool,
}

impl Site {
    /// Ends with a healthy ZooKeeper cluster that has every record, and every topic that no answer has named.
    pub(super) fn roll_back(&mut self) -> Outcome {
        let mut question = self.lab.command(&format!("gate rollback {}", self.flags));
        question.retain(|word| word != "-o" && word != "json");
        let (outcome, named, slowest) = Default::default();
        let mut script = Script { site: self, question, outcome, named, slowest, has_stopped_controllers: false };
        script.run();
        let Script { outcome, named, slowest, .. } = script;
        self.lab.until("health --expect-brokers 1,2", 0);
        for topic in self.finish() {
            assert!(named.contains(&format!("topic {topic}")), "{topic} is lost, but the answers name only {named:?}");
        }
        println!("{}: {outcome:?}, slowest answer {slowest:.1?}", self.name);
        outcome
    }
}

impl Script<'_> {
    fn run(&mut self) {
        let mut closed_since = Instant::now();
        loop {
            let snapshot = Snapshot::new();
            let answer =
                self.ask(&[self.question.clone(), snapshot.flag().split(' ').map(String::from).collect()].concat());
            let has_acted = match answer["exit_code"].as_i64() {
                Some(4) => match list(&answer["next_actions"]).iter().find(|it| it["id"] == "restart-stuck-leaders") {
                    Some(restart) => closed_since.elapsed() > BEFORE_FORCING && self.restart_leader(restart),
                    None => return self.run_commands(&answer["next_actions"][0]),
                },
                Some(0) => self.take(&answer["next_actions"][0]),
                _ => list(&answer["next_actions"]).iter().any(|it| self.react(it, &answer, closed_since.elapsed())),
            };
            if has_acted {
                self.record(&snapshot, ids(&answer["next_actions"])[0]);
                closed_since = Instant::now();
            } else {
                sleep(Duration::from_secs(1));
            }
            let folder = self.site.lab.folder().display();
            assert!(closed_since.elapsed() < PATIENCE && self.outcome.steps.len() < 12, "{folder}: {answer:#}");
        }
    }

    /// The last step is the same in every emergency.
    fn record(&self, snapshot: &Snapshot, action: &str) {
        if action != "leave-migration-mode" {
            self.site.recordings.keep(snapshot, &format!("{} {action}", self.site.name));
        }
    }

    fn ask(&mut self, words: &[String]) -> Value {
        let began = Instant::now();
        let output = kraft_check(&[words, &["--output=json".to_owned()]].concat());
        self.slowest = self.slowest.max(began.elapsed());
        let answer: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{words:?}: {output:?}"));
        let (problems, actions) = (ids(&answer["problems"]), ids(&answer["next_actions"]));
        println!("{:.1?} {} {} {problems:?} {actions:?}", began.elapsed(), answer["exit_code"], answer["summary"]);
        answer
    }

    /// For an action of a closed gate. Returns whether the script has done something.
    fn react(&mut self, action: &Value, answer: &Value, waited: Duration) -> bool {
        match action["id"].as_str().expect("an id") {
            "name-zookeeper" => {
                self.outcome.steps.push("name-zookeeper".to_owned());
                self.question.push(format!("--zookeeper={}", self.site.zookeeper));
            }
            "find-controller" => {
                self.outcome.steps.push("find-controller".to_owned());
                self.question
                    .push(format!("--bootstrap-controller={}", self.site.lab.controller(self.site.controllers[0])));
            }
            "confirm-stop" if self.has_stopped_controllers => {
                self.question = command(&action["cautions"][0]["refers_to"]);
            }
            "accept-risk" if waited > BEFORE_ACCEPTING || answer["exit_code"] == 2 => self.accept(action, answer),
            "restart-anyway" if waited > BEFORE_FORCING => {
                let open = self.ask(&command(&action["refers_to"]));
                return open["exit_code"] == 0 && self.take(&open["next_actions"][0]);
            }
            // The script knows the brokers that it has just started.
            "start-node" if nodes(action).iter().any(|id| self.site.lab.is_running(*id)) => return false,
            _ if !action["config"].is_null() && !action["only_if"].is_null() => return self.take(action),
            _ => return false,
        }
        true
    }

    fn accept(&mut self, action: &Value, answer: &Value) {
        let differences = list(&answer["comparisons"]).iter().flat_map(|it| list(&it["differences"]));
        self.named.extend(differences.map(|it| text(&it["item"])));
        self.outcome.accepted.extend(list(&action["refers_to"]["accept"]).iter().map(text));
        self.question = command(&action["refers_to"]);
    }

    /// Returns false if the precondition is closed.
    fn take(&mut self, action: &Value) -> bool {
        if !action["only_if"].is_null() && self.ask(&command(&action["only_if_question"]))["exit_code"] != 0 {
            return false;
        }
        self.outcome.steps.push(text(&action["id"]));
        if action["id"] == "stop-controllers" {
            self.site.lab.stop(&self.site.controllers);
            self.has_stopped_controllers = true;
        }
        if !action["config"].is_null() {
            self.restart(action);
        }
        self.run_commands(action);
        if !action["refers_to"].is_null() {
            self.question = command(&action["refers_to"]);
        }
        true
    }

    fn restart_leader(&mut self, action: &Value) -> bool {
        let leader = nodes(action)[0];
        self.site.restart(&[leader]);
        self.site.await_port(leader);
        true
    }

    fn restart(&mut self, action: &Value) {
        let mut brokers = nodes(action);
        brokers.truncate(if action["pace"] == "together" { BROKERS.len() } else { 1 });
        let must_kill = ids(&action["cautions"]).contains(&"kill-brokers");
        for id in brokers.iter().filter(|_| must_kill) {
            self.site.lab.kill(*id);
        }
        for id in &brokers {
            self.site.lab.configure(*id, &action["config"]);
        }
        self.site.restart(&brokers);
        for id in brokers {
            self.site.await_port(id);
        }
    }

    fn run_commands(&self, action: &Value) {
        for command in list(&action["commands"]) {
            self.site.lab.paste(BROKERS[0], &text(command));
        }
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> String {
    value.as_str().expect("a text").to_owned()
}

/// The arguments of a question, without the name of the program.
fn command(question: &Value) -> Vec<String> {
    list(&question["command"]).iter().skip(1).map(text).collect()
}

fn nodes(action: &Value) -> Vec<i32> {
    let id = |node: &Value| text(node).split_once('/').and_then(|(_, id)| id.parse().ok()).expect("a node");
    list(&action["nodes"]).iter().map(id).collect()
}

//! A script that rolls back by the fields of the answers. It repairs nothing, and accepts a risk only after waiting.

use std::collections::BTreeSet;
use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::site::Site;
use crate::everyday::ids;
use crate::harness::binary::kraft_check;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::polling::within;
use crate::harness::{ask, partition_epochs};
use crate::record::Snapshot;

/// For a gate that opens by itself, such as after a restart.
const BEFORE_ACCEPTING: Duration = Duration::from_secs(25);
const BEFORE_FORCING: Duration = Duration::from_secs(50);
const START: Duration = Duration::from_secs(90);
const STEPS_MAX: usize = 14;
const PATIENCE: Duration = Duration::from_mins(3);

#[derive(Debug, Default)]
pub(crate) struct Outcome {
    /// The ids of the actions that were taken, other than acceptances.
    pub(crate) steps: Vec<String>,
    /// Whether `rewrite-partition-states` was needed and has worked. Only a needless or a further one is in `steps`.
    pub(crate) has_repaired_epochs: bool,
    /// Without `may-restart`, because Kafka can leave a leader stuck in any rollback.
    pub(crate) accepted: BTreeSet<String>,
}

pub(crate) struct Script {
    /// The arguments of the next question.
    question: Vec<String>,
    /// What the operator knows without any answer: `zookeeper.connect`, and the hosts of the controllers.
    zookeeper: String,
    controllers: Vec<i32>,
    pub(crate) outcome: Outcome,
    /// What the accepted answers list as missing in ZooKeeper.
    named: BTreeSet<String>,
    slowest: Duration,
    has_stopped_controllers: bool,
}

impl Site {
    /// Ends with a healthy ZooKeeper cluster that has every record, and every topic that no answer has named.
    pub(crate) fn roll_back(&mut self) -> Outcome {
        let mut question = self.lab.command(&format!("gate rollback {}", self.flags));
        question.retain(|word| word != "-o" && word != "json");
        self.rollback_began = Instant::now();
        let mut script = Script::new(question, self.zookeeper.to_string(), self.controllers.clone());
        let result = script.run(&mut self.lab, PATIENCE, |snapshot, action| {
            // The last step is the same in every emergency.
            if action != "leave-migration-mode" {
                self.recordings.keep(snapshot, &format!("{} {action}", self.name));
            }
        });
        result.unwrap_or_else(|answer| panic!("{}: {answer:#}", self.lab.folder().display()));
        let Script {
            outcome,
            named,
            slowest,
            ..
        } = script;
        self.forget_lost_topics(&named);
        self.lab.until("health --expect-brokers 1,2", 0);
        for topic in self.finish() {
            assert!(
                named.contains(&format!("topic {topic}")),
                "{topic} is lost, but the answers name only {named:?}"
            );
        }
        println!("{}: {outcome:?}, slowest answer {slowest:.1?}", self.name);
        outcome
    }

    /// Follows the first action of `status` until the cluster is healthy. Returns the ids of the actions that it took.
    pub(crate) fn follow_status(&mut self) -> Vec<String> {
        self.follow("status")
    }

    /// Like [`Site::follow_status`], until the answer to this question is yes.
    pub(crate) fn follow(&mut self, question: &str) -> Vec<String> {
        let (mut steps, mut acted_at) = (Vec::new(), Instant::now());
        loop {
            let mut answer = self.lab.ask(&format!("{question} {}", self.flags));
            if answer["next_actions"][0]["id"] == "find-topic-id" {
                let file = self.lab.file(nodes(&answer["next_actions"][0])[0]);
                answer = self
                    .lab
                    .ask(&format!("status --server-properties {} {}", file.display(), self.flags));
                steps.push("find-topic-id".to_owned());
            }
            if answer["exit_code"] == 0 {
                return steps;
            }
            let is_going_on = acted_at.elapsed() < PATIENCE && steps.len() < STEPS_MAX;
            assert!(
                is_going_on,
                "{}: after {steps:?}: {answer:#}",
                self.lab.folder().display()
            );
            let action = &answer["next_actions"][0];
            match action["id"].as_str().expect("an id") {
                "restore-migration-znodes" | "restore-topic-ids" => run_commands(&self.lab, action),
                "restart-leader" => {
                    self.lab.await_precondition(action);
                    self.restart(&nodes(action));
                    // Until then, the answer is about the restart.
                    self.lab
                        .eventually(|| ask::quorum(self.lab.controller(nodes(action)[0])).map_err(|it| it.to_string()));
                }
                "renew-session" if acted_at.elapsed() > BEFORE_ACCEPTING => {
                    self.record_as("renew-session", "gate rollback", "broker-has-session");
                    self.lab.await_precondition(action);
                    assert!(restart(&mut self.lab, &due_nodes(action)));
                }
                "correct-topic-ids" | "restore-stray-records" => {
                    let brokers = nodes(action);
                    self.lab.stop(&brokers);
                    for id in &brokers {
                        self.lab.run_commands(*id, action);
                    }
                    assert!(restart(&mut self.lab, &brokers));
                    self.lab.await_brokers();
                }
                "recover-stray-directories" => {
                    let brokers = nodes(action);
                    self.lab.stop(&brokers);
                    for id in &brokers {
                        self.lab.run_commands(*id, action);
                    }
                    reconfigure(&mut self.lab, action);
                }
                _ => {
                    sleep(Duration::from_secs(1));
                    continue;
                }
            }
            steps.push(text(&action["id"]));
            acted_at = Instant::now();
        }
    }

    /// Restarts the nodes that the gate names, each with the file that the gate writes, until the step is done.
    pub(crate) fn take_step(&mut self, step: &str) {
        loop {
            let gate = format!("gate {step} {}", self.flags);
            let answer = self.lab.eventually(|| {
                let answer = self.lab.ask(&gate);
                if answer["exit_code"] == 0 || answer["exit_code"] == 4 {
                    Ok(answer)
                } else {
                    Err(format!("{answer:#}"))
                }
            });
            if answer["exit_code"] == 4 {
                return;
            }
            let id = node_id(&answer["next"][0]["node"]);
            let (file, next) = (self.lab.file(id), self.lab.file(id).with_extension("new"));
            self.lab.until(
                &format!(
                    "{gate} {id} --server-properties {} -o properties={}",
                    file.display(),
                    next.display()
                ),
                0,
            );
            fs::rename(next, file).expect("a written file");
            self.restart(&[id]);
        }
    }

    /// A broker that the rollback didn't restart still lists them.
    fn forget_lost_topics(&mut self, lost: &BTreeSet<String>) {
        let lists_any = |id: &i32| {
            let topics = ask::metadata(self.lab.broker(*id))
                .into_iter()
                .flat_map(|metadata| metadata.topics);
            topics
                .filter_map(|topic| topic.name)
                .any(|name| lost.contains(&format!("topic {}", name.as_str())))
        };
        let brokers: Vec<i32> = [1, 2].into_iter().filter(lists_any).collect();
        if brokers.len() == 1
            && self
                .lab
                .ask("health --expect-brokers 1,2")
                .to_string()
                .contains("forget-deleted-topics")
        {
            assert!(restart(&mut self.lab, &brokers));
        }
    }
}

impl Script {
    pub(crate) fn new(question: Vec<String>, zookeeper: String, controllers: Vec<i32>) -> Self {
        let (outcome, named, slowest) = Default::default();
        Self {
            question,
            zookeeper,
            controllers,
            outcome,
            named,
            slowest,
            has_stopped_controllers: false,
        }
    }

    /// Returns the last answer if it leads nowhere for this long. Another call continues from there. `on_action` gets
    /// the first action of each answer that the script has acted on.
    pub(crate) fn run(
        &mut self,
        lab: &mut Lab,
        patience: Duration,
        mut on_action: impl FnMut(&Snapshot, &str),
    ) -> Result<(), Value> {
        let (mut closed_since, steps_max) = (Instant::now(), self.outcome.steps.len() + STEPS_MAX);
        let mut restarted_leaders = BTreeSet::new();
        loop {
            lab.reap();
            let snapshot = Snapshot::new();
            let answer = self.ask(
                &[
                    self.question.clone(),
                    snapshot.flag().split(' ').map(String::from).collect(),
                ]
                .concat(),
            );
            let has_acted = match answer["exit_code"].as_i64() {
                Some(4) => {
                    let Some(action) = list(&answer["next_actions"])
                        .iter()
                        .find(|it| it["id"] == "restart-stuck-leaders")
                    else {
                        run_commands(lab, &answer["next_actions"][0]);
                        return Ok(());
                    };
                    let leader = nodes(action)[0];
                    closed_since.elapsed() > BEFORE_FORCING
                        && restarted_leaders.insert(leader)
                        && restart(lab, &[leader])
                }
                Some(0) => self.take(lab, &answer["next_actions"][0]),
                _ => list(&answer["next_actions"])
                    .iter()
                    .any(|it| self.react(lab, it, &answer, closed_since.elapsed())),
            };
            if has_acted {
                on_action(&snapshot, ids(&answer["next_actions"])[0]);
                closed_since = Instant::now();
            } else {
                sleep(Duration::from_secs(1));
            }
            if closed_since.elapsed() > patience || self.outcome.steps.len() >= steps_max {
                return Err(answer);
            }
        }
    }

    /// After the rollback: the brokers that have missed it, with the changes that their files need.
    pub(crate) fn brokers_left_behind(&mut self) -> Vec<(i32, Value)> {
        let done = self.ask(&self.question.clone());
        let starts = list(&done["next_actions"])
            .iter()
            .filter(|it| it["id"] == "start-node" && it["config"].is_object());
        starts.map(|start| (nodes(start)[0], start["config"].clone())).collect()
    }

    fn ask(&mut self, words: &[String]) -> Value {
        let began = Instant::now();
        let output = kraft_check(&[words, &["--output=json".to_owned()]].concat());
        self.slowest = self.slowest.max(began.elapsed());
        let answer: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{words:?}: {output:?}"));
        let (problems, actions) = (ids(&answer["problems"]), ids(&answer["next_actions"]));
        println!(
            "{:.1?} {} {} {problems:?} {actions:?}",
            began.elapsed(),
            answer["exit_code"],
            answer["summary"]
        );
        answer
    }

    /// For an action of a closed gate. Returns whether the script has done something.
    fn react(&mut self, lab: &mut Lab, action: &Value, answer: &Value, waited: Duration) -> bool {
        match action["id"].as_str().expect("an id") {
            "name-zookeeper" => {
                self.outcome.steps.push("name-zookeeper".to_owned());
                self.question.push(format!("--zookeeper={}", self.zookeeper));
            }
            "find-controller" => {
                self.outcome.steps.push("find-controller".to_owned());
                self.question.push(format!(
                    "--bootstrap-controller={}",
                    lab.controller(self.controllers[0])
                ));
            }
            // Version 0.2.0 has the flag only in the text.
            "confirm-stop" if self.has_stopped_controllers && action["cautions"].is_null() => {
                self.question.push("--controllers-stopped".to_owned());
            }
            "confirm-stop" if self.has_stopped_controllers => {
                self.question = command(&action["cautions"][0]["refers_to"]);
            }
            "rewrite-partition-states" => {
                if partition_epochs::repair(lab, &self.controllers, action) && !self.outcome.has_repaired_epochs {
                    self.outcome.has_repaired_epochs = true;
                } else {
                    self.outcome.steps.push(text(&action["id"]));
                }
            }
            "raise-controller-epoch" => return self.take(lab, action),
            "replace-ignored-controller" if waited > BEFORE_ACCEPTING => return self.take(lab, action),
            "restart-ignoring-leader" | "renew-session" | "renew-sessions-together" if waited > BEFORE_ACCEPTING => {
                return self.take(lab, action) && restart(lab, &due_nodes(action));
            }
            "accept-risk" if gives_up_working_broker(lab, action, answer) => return false,
            "accept-risk" if waited > BEFORE_ACCEPTING || answer["exit_code"] == 2 => self.accept(action, answer),
            "restart-anyway" if waited > BEFORE_FORCING => {
                let open = self.ask(&command(&action["refers_to"]));
                return open["exit_code"] == 0 && self.take(lab, &open["next_actions"][0]);
            }
            // The script knows the brokers that it has just started.
            "start-node" if nodes(action).iter().any(|id| lab.is_running(*id)) => return false,
            _ if !action["config"].is_null() && !action["only_if"].is_null() => return self.take(lab, action),
            _ => return false,
        }
        true
    }

    fn accept(&mut self, action: &Value, answer: &Value) {
        let differences = list(&answer["comparisons"])
            .iter()
            .flat_map(|it| list(&it["differences"]));
        self.named.extend(differences.map(|it| text(&it["item"])));
        self.outcome
            .accepted
            .extend(list(&action["refers_to"]["accept"]).iter().map(text));
        self.question = command(&action["refers_to"]);
    }

    /// Returns false if the precondition is closed.
    fn take(&mut self, lab: &mut Lab, action: &Value) -> bool {
        if !action["only_if"].is_null() && self.ask(&arguments(&action["only_if"]))["exit_code"] != 0 {
            return false;
        }
        self.outcome.steps.push(text(&action["id"]));
        if action["id"] == "stop-controllers" {
            lab.stop(&self.controllers);
            self.has_stopped_controllers = true;
        }
        if !action["config"].is_null() {
            reconfigure(lab, action);
        }
        run_commands(lab, action);
        if !action["refers_to"].is_null() {
            self.question = command(&action["refers_to"]);
        }
        true
    }
}

/// A person must first make sure that the brokers that don't respond to kraft-check are stopped.
fn gives_up_working_broker(lab: &Lab, action: &Value, answer: &Value) -> bool {
    let silent = list(&answer["nodes"]).iter().filter(|node| node["reachable"] == false);
    let mut brokers = silent.filter_map(|node| node["node"].as_str()?.strip_prefix("broker/")?.parse().ok());
    ids(&action["cautions"]).contains(&"broker-answers") && brokers.any(|id| ask::api_versions(lab.broker(id)).is_ok())
}

/// The next answer decides about the other nodes.
fn due_nodes(action: &Value) -> Vec<i32> {
    let mut nodes = nodes(action);
    if action["pace"] != "together" {
        nodes.truncate(1);
    }
    nodes
}

fn reconfigure(lab: &mut Lab, action: &Value) {
    let brokers = due_nodes(action);
    let must_kill = list(&action["cautions"])
        .iter()
        .any(|caution| caution["id"] == "kill-brokers");
    for id in brokers.iter().filter(|_| must_kill) {
        lab.kill(*id);
    }
    for id in &brokers {
        lab.configure(*id, &action["config"]);
    }
    restart(lab, &brokers);
}

/// Returns whether all brokers respond. The next answer deals with one that has exited.
fn restart(lab: &mut Lab, brokers: &[i32]) -> bool {
    lab.stop(brokers);
    for id in brokers {
        lab.start(*id);
    }
    let result = within(START, || {
        lab.reap();
        let silent: Vec<_> = brokers
            .iter()
            .filter(|id| ask::api_versions(lab.broker(**id)).is_err())
            .collect();
        if silent.iter().any(|id| lab.is_running(**id)) {
            Err(())
        } else {
            Ok(silent.is_empty())
        }
    });
    result == Ok(true)
}

pub(super) fn run_commands(lab: &Lab, action: &Value) {
    for command in list(&action["commands"]) {
        lab.paste(ZOOKEEPER_IDS[0], &text(command));
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> String {
    value.as_str().expect("a text").to_owned()
}

fn command(question: &Value) -> Vec<String> {
    arguments(&question["command"])
}

/// Without the name of the program.
fn arguments(command: &Value) -> Vec<String> {
    list(command).iter().skip(1).map(text).collect()
}

fn nodes(action: &Value) -> Vec<i32> {
    list(&action["nodes"]).iter().map(node_id).collect()
}

fn node_id(node: &Value) -> i32 {
    text(node)
        .split_once('/')
        .and_then(|(_, id)| id.parse().ok())
        .expect("a node")
}

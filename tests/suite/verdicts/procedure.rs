//! The loop of `docs/recipes/follow.py` on the simulator, from every phase, with a passing fault and a permanent one.
//!
//! It reaches its goal, or ends where only a person can continue: at one decision, or at a node that it can't start. It
//! never takes an action twice, and never waits for an answer that time doesn't change.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_check::cli::values::waiver;
use kraft_check::facts::subject::Subject;
use kraft_check::framework::caution::When;
use kraft_check::framework::remedy::Operation;
use kraft_check::probe::snapshot::{NodeId, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::Verdict;
use kraft_check::report::action::Action;
use kraft_check::simulator::{Cluster, Mode};
use serde_json::{Value, json};
use support::random::all_or_some;
use tokio::time::sleep;

use super::operator::Accident::{self, DiskFailed, Hung, LostFlag, OutOfSync, Stopped};
use super::operator::{World, damage_of_stop};
use crate::harness::gates::ask_for;

const FLAG: &str = "zookeeper.metadata.migration.enable";
const PAUSE: Duration = Duration::from_secs(15);
/// Four minutes, in which every passing fault of the simulator ends.
const RETRIES_MAX: usize = 16;
/// From this phase of the rehearsal on, a person has stopped the controllers, and says so.
const CONTROLLERS_STOPPED: usize = 18;
const PASSING: [Accident; 5] = [Stopped(2), Stopped(3002), Hung(2), LostFlag(2), OutOfSync(2)];
/// A stopped node is dead.
const PERMANENT: [Accident; 4] = [Stopped(3), Stopped(1), Stopped(3003), DiskFailed(3)];

#[derive(Debug, PartialEq)]
enum End {
    Goal,
    Decision,
    /// The first action is for the node with the permanent fault.
    Repair,
    Fault(String),
}

struct Operator {
    world: World,
    permanent: Option<Accident>,
    decisions: BTreeSet<String>,
    goal: Value,
    taken: BTreeSet<String>,
    log: Vec<String>,
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn subject(name: &str) -> Subject {
    match name.split_once('/') {
        Some(("controller", id)) => Subject::Controller(id.parse().expect("an id")),
        _ => Subject::Broker(name.trim_start_matches("broker/").parse().expect("an id")),
    }
}

fn id_of(node: &Value) -> NodeId {
    subject(node.as_str().expect("a node")).id().expect("an id")
}

impl Operator {
    async fn ask(&mut self, question: &Value) -> Value {
        let mut snapshot = self.world.look().await;
        let accepted = list(&question["accept"]).iter().map(|it| waiver(it.as_str()?).ok());
        snapshot.expected.accepted = accepted.collect::<Option<_>>().expect("acceptances");
        snapshot.expected.controllers_stopped = question["controllers_stopped"] == true;
        let nodes = Vec::from_iter(question["only"].as_str().map(subject));
        let report = match question["check"].as_str().expect("a check") {
            "status" => status(&snapshot, None),
            "health" => health(&snapshot),
            check if let Some(gate) = check.strip_prefix("gate:") => ask_for(gate, &nodes, None, &snapshot),
            check => evaluate(STAGES.iter().find(|it| it.id == check).expect("a stage"), &snapshot),
        };
        let answer: Value = serde_json::from_str(&render(&report, Format::Json, Style::default(), &[])).expect("JSON");
        let ids = Vec::from_iter(
            list(&answer["next_actions"])
                .iter()
                .map(|it| format!("{} {}", it["id"], it["when"])),
        );
        self.log
            .push(format!("{}: {} {ids:?}", question["check"], answer["summary"]).replace(['"', '\\'], ""));
        self.log.dedup();
        answer
    }

    fn is_allowed(&self, action: &Value, answer: &Value) -> bool {
        let is_decided = |word: &Value| word.as_str().is_some_and(|it| self.decisions.contains(it));
        match &action["when"] {
            Value::Null => action["irreversible"] == false || answer["exit_code"] == 0,
            when if when == "approved" => {
                action["refers_to"].is_object() && list(&action["refers_to"]["accept"]).iter().all(is_decided)
            }
            when => is_decided(when),
        }
    }

    async fn advance(&mut self, answer: &Value) -> Result<bool, End> {
        let mut has_acted = false;
        for action in list(&answer["next_actions"]) {
            let count = if action["one_at_a_time"] == true { 1 } else { usize::MAX };
            let nodes: Vec<NodeId> = list(&action["nodes"]).iter().take(count).map(id_of).collect();
            let (referral, key) = (&action["refers_to"], format!("{} {nodes:?}", action["id"]));
            if !self.is_allowed(action, answer) || self.taken.contains(&key) {
                continue;
            }
            if action["operation"] == "none" && list(&action["commands"]).is_empty() {
                if action["when"] == "approved" && referral["only"].is_null() {
                    self.goal = referral.clone();
                    return Ok(true);
                }
                let is_other = ["check", "only"].iter().any(|it| referral[it] != self.goal[it]);
                if referral.is_object() && is_other && list(&action["placeholders"]).is_empty() {
                    let other = self.ask(referral).await;
                    if Box::pin(self.advance(&other)).await? {
                        return Ok(true);
                    }
                }
            } else if action["only_if"].is_null() || self.ask(&action["only_if_question"]).await["exit_code"] == 0 {
                self.log.push(format!("  taking {key}"));
                self.taken.insert(key);
                has_acted = true;
                if !self.perform(action, &nodes)? {
                    return Ok(true);
                }
                if action["wait_for"].is_object() {
                    self.wait_for(&action["wait_for"]).await;
                    return Ok(true);
                }
            }
        }
        Ok(has_acted)
    }

    async fn wait_for(&mut self, question: &Value) {
        for _ in 0..3 {
            sleep(PAUSE).await;
            if self.ask(question).await["retryable"] == false {
                return;
            }
        }
    }

    /// Returns false if a host is dead.
    fn perform(&self, action: &Value, nodes: &[NodeId]) -> Result<bool, End> {
        let operation = action["operation"].as_str().expect("an operation");
        let is_dead = |id: &NodeId| self.permanent == Some(Stopped(*id));
        let may_interrupt = self.decisions.contains("may-restart") && self.permanent.is_some();
        self.world.cluster.with(|cluster| {
            for id in nodes.iter().copied().filter(|id| !is_dead(id) && operation != "none") {
                if operation == "start" && cluster.is_listening(id) {
                    continue;
                }
                let is_harmless = operation != "restart" || may_interrupt || !cluster.is_listening(id);
                if let Some(damage) = damage_of_stop(cluster, id).filter(|_| !is_harmless) {
                    return Err(End::Fault(damage));
                }
                cluster.stop(id);
                cluster.faults.clear(id);
                if ["start", "restart"].contains(&operation) {
                    start(cluster, id, &action["config"]);
                }
                if self.permanent == Some(DiskFailed(id)) {
                    DiskFailed(id).happen(cluster);
                }
            }
            if action["commands"].to_string().contains("delete /controller") {
                cluster.remove_controllers(false);
            }
            Ok(operation == "stop" || !nodes.iter().any(is_dead))
        })
    }

    async fn reach_goal(&mut self) -> Result<End, End> {
        let mut retries = 0;
        loop {
            let answer = self.ask(&self.goal.clone()).await;
            if self.advance(&answer).await? {
                retries = 0;
            } else if answer["retryable"] == true && retries < RETRIES_MAX {
                retries += 1;
                sleep(PAUSE).await;
            } else {
                return Ok(self.judge(&answer).await);
            }
        }
    }

    async fn judge(&mut self, answer: &Value) -> End {
        let actions = list(&answer["next_actions"]);
        match (answer["exit_code"].as_u64(), self.permanent) {
            (Some(4), _) => End::Goal,
            (Some(2), _) if actions.iter().all(|it| it["solves"] == actions[0]["solves"]) => End::Decision,
            (Some(1), Some(DiskFailed(_))) if actions[0]["id"] == "replace-disk" => End::Repair,
            // Nothing shows that a node is dead, or that no person replaces a disk.
            (Some(1 | 3), Some(Stopped(id) | DiskFailed(id))) => {
                let mut advice = actions.first().cloned().unwrap_or_default();
                if advice["refers_to"].is_object() && list(&advice["nodes"]).iter().all(|it| id_of(it) != id) {
                    advice = self.ask(&advice["refers_to"]).await["next_actions"][0].clone();
                }
                let is_given_up = self.goal["accept"]
                    .to_string()
                    .contains(&format!("broker-answers:{id}"));
                if list(&advice["nodes"]).iter().any(|it| id_of(it) == id) && !is_given_up {
                    End::Repair
                } else {
                    End::Fault("the loop waits in vain".to_owned())
                }
            }
            _ => End::Fault("a dead end".to_owned()),
        }
    }
}

/// Kafka reads the changed file.
fn start(cluster: &mut Cluster, id: NodeId, config: &Value) {
    let removes = |name: &str| list(&config["remove"]).contains(&name.into());
    let sets = |name: &str| config["set"][name].is_string();
    let Some(mode) = cluster.brokers.get(&id).map(|broker| broker.mode) else {
        let has_flag = cluster.quorum.controllers[&id].flag;
        return cluster.restart_controller(id, sets(FLAG) || has_flag && !removes(FLAG));
    };
    let mode = if sets("process.roles") {
        Mode::Kraft
    } else if sets(FLAG) {
        Mode::Migration
    } else if removes(FLAG) && (mode != Mode::Kraft || removes("process.roles")) {
        Mode::Zookeeper
    } else {
        mode
    };
    cluster.restart_broker(id, mode);
}

/// `phases` are positions in the rehearsal. A person confirms what is true about the faults.
fn review(gate: &str, phases: impl Iterator<Item = usize>) {
    let with_none = |faults: &[Accident]| Vec::from_iter(faults.iter().copied().map(Some).chain([None]));
    let mut cases = Vec::new();
    for phase in phases {
        for passing in with_none(&PASSING) {
            cases.extend(
                with_none(&PERMANENT)
                    .into_iter()
                    .map(|permanent| (phase, passing, permanent)),
            );
        }
    }
    let mut failures = Vec::new();
    for (phase, passing, permanent) in all_or_some(cases.iter().copied()) {
        let mut decisions = BTreeSet::from(["disk-intact", "hanging", "soaked"].map(String::from));
        if let (Some(Stopped(id)), "rollback") = (permanent, gate) {
            decisions.extend([format!("broker-answers:{id}"), "may-restart".to_owned()]);
        }
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .start_paused(true)
            .build();
        let (end, log) = runtime.expect("a runtime").block_on(async {
            let mut operator = Operator {
                world: World::new(phase, &Vec::from_iter(passing.into_iter().chain(permanent))),
                permanent,
                decisions,
                goal: json!({"check": format!("gate:{gate}"), "accept": [], "controllers_stopped": phase >= CONTROLLERS_STOPPED}),
                taken: BTreeSet::new(),
                log: Vec::new(),
            };
            (operator.reach_goal().await.unwrap_or_else(|end| end), operator.log)
        });
        if let End::Fault(fault) = end {
            let last = log[log.len().saturating_sub(5)..].join("\n    ");
            failures.push(format!(
                "phase {phase}, {passing:?}, {permanent:?}: {fault}\n    {last}"
            ));
        }
    }
    assert!(
        failures.is_empty(),
        "{} of {}:\n{}",
        failures.len(),
        cases.len(),
        failures.join("\n")
    );
}

#[test]
fn fields_lead_to_the_finalization() {
    review("finalized", 0..12);
}

#[tokio::test(start_paused = true)]
async fn rollback_that_needs_a_dead_broker_has_one_decision() {
    let mut snapshot = World::new(14, &[Stopped(3)]).look().await;
    snapshot.expected.accepted.insert(Waiver::BrokerAnswers(Some(3)));
    let blocked = ask_for("rollback", &[], None, &snapshot);
    let ([decision], [_]) = (blocked.actions.as_slice(), blocked.problems.as_slice()) else {
        panic!("{:#?} {:#?}", blocked.actions, blocked.problems)
    };
    assert_eq!(blocked.verdict, Verdict::Blocked);
    snapshot.expected.accepted = decision.refers_to.clone().expect("a question").accepted;
    assert_eq!(ask_for("rollback", &[], None, &snapshot).verdict, Verdict::Complete);

    // This also covers a broker that only restarts.
    snapshot.expected.accepted = [Waiver::BrokerAnswers(None)].into();
    assert_eq!(ask_for("rollback", &[], None, &snapshot).verdict, Verdict::NotYet);
}

#[tokio::test(start_paused = true)]
async fn rollback_doesnt_wait_for_a_broker_without_the_migration_flag() {
    let open = ask_for("rollback", &[], None, &World::new(5, &[LostFlag(2)]).look().await);
    assert_eq!(
        (open.verdict, open.actions[0].id),
        (Verdict::Complete, "stop-controllers")
    );
}

#[tokio::test(start_paused = true)]
async fn rollback_stops_a_broker_only_if_it_hangs() {
    let closed = ask_for("rollback", &[], None, &World::new(2, &[Hung(2)]).look().await);
    let Action {
        operation, when, nodes, ..
    } = &closed.actions[0];
    assert_eq!(
        (*operation, *when, nodes.as_slice()),
        (Operation::Stop, Some(When::Hanging), [Subject::Broker(2)].as_slice())
    );
}

#[test]
fn fields_lead_back_to_zookeeper() {
    review("rollback", (1..9).chain(14..22));
}

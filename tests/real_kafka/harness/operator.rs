//! Follows the advice of kraft-check on a [`Lab`], by the fields of the answers alone.
//!
//! [`perform`] knows how to carry out each action. The other functions decide which action is due, and return the
//! steps that they took.

mod action;
mod rollback;

use std::fs;
use std::net::TcpStream;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

pub(crate) use self::action::{Action, list, strings};
pub(crate) use self::rollback::{Outcome, Rollback};
use crate::harness::binary::kraft_check;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::polling::{require, within};
use crate::harness::{ask, partition_epochs, tally};

/// For an answer that leads nowhere.
pub(crate) const PATIENCE: Duration = Duration::from_mins(3);
/// For a problem that can end by itself, such as after a restart.
const BEFORE_ACTING: Duration = Duration::from_secs(25);
const START: Duration = Duration::from_secs(90);
const STEPS_MAX: usize = 14;

const REPAIRS_ON_DISK: [&str; 3] = [
    "correct-topic-ids",
    "restore-stray-records",
    "recover-stray-directories",
];
/// Restarts without a change, which are only advised if waiting doesn't help.
const LAST_RESORTS: [&str; 3] = ["renew-session", "renew-sessions-together", "restart-ignoring-leader"];

/// Doesn't check the precondition. Returns false if a node that it has started doesn't respond.
pub(crate) fn perform(lab: &mut Lab, action: &Action) -> bool {
    println!("{action:?} {}", action.config().unwrap_or(&Value::Null));
    let nodes = action.nodes();
    let host = nodes.first().copied().unwrap_or(ZOOKEEPER_IDS[0]);
    match action.id() {
        "stop-broker" | "stop-controller" => lab.stop(&nodes),
        "remove-controllers" => run_commands(lab, ZOOKEEPER_IDS[0], action),
        "stop-controllers" => {
            lab.stop(&lab.controllers());
            run_commands(lab, host, action);
        }
        "start-observer" | "format-again" | "start-new-broker" => {
            lab.lose_disk(host);
            configure(lab, host, action);
            run_commands(lab, host, action);
            lab.start(host);
        }
        // The text of the action says to repeat the command after this error.
        "add-voter" => {
            let command = &action.commands()[0];
            lab.paste(
                host,
                &format!("{command} || {{ grep -q BROKER_NOT_AVAILABLE tools.log && {command}; }}"),
            );
        }
        id if REPAIRS_ON_DISK.contains(&id) => {
            lab.stop(&nodes);
            for id in &nodes {
                run_commands(lab, *id, action);
                configure(lab, *id, action);
            }
            return restart(lab, &nodes);
        }
        _ if action.config().is_some() || action.commands().is_empty() && !nodes.is_empty() => {
            let responds = restart_due_nodes(lab, action);
            run_commands(lab, host, action);
            return responds;
        }
        _ => run_commands(lab, host, action),
    }
    true
}

fn restart_due_nodes(lab: &mut Lab, action: &Action) -> bool {
    let nodes = action.due_nodes();
    for id in nodes.iter().copied() {
        if action.caution("kill-brokers").is_some() {
            lab.kill(id);
        }
        if let Some(format) = action.caution("format-disk")
            && lab.has_empty_disk(id)
        {
            run_commands(lab, id, &format);
        }
        restore_old_format(lab, id, action);
        configure(lab, id, action);
    }
    restart(lab, &nodes)
}

pub(crate) fn restore_old_format(lab: &Lab, id: i32, action: &Action) {
    let Some(caution) = action
        .caution("restore-old-format")
        .filter(|it| it.nodes().contains(&id))
    else {
        return;
    };
    for command in caution.commands().iter().filter(|_| !lab.has_empty_disk(id)) {
        lab.paste(
            id,
            &command.replace("<each directory of log.dirs>", &lab.data(id).to_string_lossy()),
        );
    }
}

fn configure(lab: &Lab, id: i32, action: &Action) {
    if let Some(config) = action.config() {
        lab.configure(id, config);
    }
}

fn run_commands(lab: &Lab, host: i32, action: &Action) {
    for command in action.commands() {
        lab.paste(host, &command);
    }
}

/// Returns whether all nodes respond. The next answer deals with one that has exited.
pub(crate) fn restart(lab: &mut Lab, nodes: &[i32]) -> bool {
    lab.stop(nodes);
    for id in nodes {
        lab.start(*id);
    }
    let result = within(START, || {
        lab.reap();
        let silent: Vec<_> = nodes.iter().filter(|id| !responds(lab, **id)).collect();
        if silent.iter().any(|id| lab.is_running(**id)) {
            Err(())
        } else {
            Ok(silent.is_empty())
        }
    });
    result == Ok(true)
}

/// Every broker has a listener without TLS, but not every controller.
fn responds(lab: &Lab, id: i32) -> bool {
    match lab.listeners(id) {
        (Some(broker), _) => ask::api_versions(broker).is_ok(),
        (None, controller) => controller.is_some_and(|address| TcpStream::connect(address).is_ok()),
    }
}

/// Waits until the command in `only_if` succeeds. It must never ask for a person.
pub(crate) fn await_precondition(lab: &Lab, action: &Action) {
    let Some(words) = action.precondition() else { return };
    lab.eventually(|| {
        let output = kraft_check(&words);
        assert!(matches!(output.status.code(), Some(0 | 1 | 3)), "{words:?}: {output:?}");
        require(output.status.success(), || format!("{words:?}: {output:?}"))
    });
}

/// Performs the action as soon as its precondition holds.
pub(crate) fn take(lab: &mut Lab, action: &Action) {
    await_precondition(lab, action);
    assert!(perform(lab, action), "a node doesn't respond after {action:?}");
}

/// Takes the actions in their order, and returns their ids.
pub(crate) fn take_all(lab: &mut Lab, answer: &Value) -> Vec<String> {
    let actions = Action::all(answer);
    for action in &actions {
        take(lab, action);
    }
    actions.iter().map(|action| action.id().to_owned()).collect()
}

/// Waits for a gate of a healthy cluster, which must ask for nothing unusual. `None` if the step is done.
pub(crate) fn await_open(lab: &Lab, gate: &str) -> Option<Value> {
    let mut question = gate.to_owned();
    lab.eventually(|| {
        let answer = lab.ask(&question);
        match answer["exit_code"].as_i64() {
            Some(0) => return Ok(Some(answer)),
            Some(4) => return Ok(None),
            Some(1 | 3) => {}
            _ if Action::first(&answer).id() == "confirm-stop" && question == gate => {
                assert!(!lab.controllers().iter().any(|id| lab.is_running(*id)), "{answer:#}");
                question += " --controllers-stopped";
            }
            _ => assert!(repair_epochs(lab, &answer), "{answer:#}"),
        }
        Err(format!("the gate stays closed: {answer:#}"))
    })
}

/// Any dual write can need this repair. Returns whether the answer has asked for it, and fails if that was needless.
pub(crate) fn repair_epochs(lab: &Lab, answer: &Value) -> bool {
    let is_advised = answer["next_actions"][0]["id"] == "rewrite-partition-states";
    if is_advised {
        tally::repair("rewrite-partition-states");
        assert_ne!(
            partition_epochs::repair(lab, &Action::first(answer)),
            Some(false),
            "{answer:#}"
        );
    }
    is_advised
}

/// Waits for a healthy cluster after the metadata migration, which can leave a leader stuck.
pub(crate) fn await_dual_write(lab: &mut Lab, flags: &str) {
    let question = format!("stage brokers-in-migration --health{flags}");
    loop {
        let answer = lab.eventually(|| {
            let answer = lab.ask(&question);
            let is_stuck = Action::all(&answer).iter().any(|it| it.id() == "restart-stuck-leader");
            require(answer["exit_code"] == 0 || is_stuck, || format!("{answer:#}")).map(|()| answer)
        });
        if !free_stuck_leader(lab, &answer, &[]) {
            return;
        }
    }
}

/// If the answer names a stuck leader, restarts it as soon as its gate is open. A person accepts the interruption.
/// `flags` stand for the variables with which the answer was asked.
pub(crate) fn free_stuck_leader(lab: &mut Lab, answer: &Value, flags: &[String]) -> bool {
    let Some(action) = Action::all(answer)
        .into_iter()
        .find(|it| it.id() == "restart-stuck-leader")
    else {
        return false;
    };
    let mut question = [&action.precondition().expect("a gate"), flags].concat();
    lab.eventually(|| {
        let output = kraft_check(&[&question[..], &["--output=json".to_owned()]].concat());
        let gate: Value = serde_json::from_slice(&output.stdout).expect("an answer");
        let acceptance = Action::all(&gate).into_iter().find(|it| it.id() == "accept-risk");
        if let Some(accepted) = acceptance.and_then(|it| it.next_question()) {
            question = accepted;
        }
        require(output.status.success(), || format!("{gate:#}"))
    });
    tally::repair(action.id());
    assert!(restart(lab, &action.due_nodes()));
    true
}

/// Replaces the file of the node by the one that the gate writes from it. Returns the open answer.
pub(crate) fn write_file(lab: &Lab, gate: &str, id: i32) -> Value {
    let file = lab.file(id);
    let next = lab.file(id).with_extension("new");
    let question = format!(
        "{gate} {id} --server-properties {} -o properties={}",
        file.display(),
        next.display()
    );
    let answer = await_open(lab, &question).expect("a step for this node");
    // The commands of the answer can name the written file.
    fs::copy(next, file).expect("a written file");
    answer
}

/// Restarts the node that the gate names, with the file that the gate writes. `None` if the step is done.
pub(crate) fn restart_next(lab: &mut Lab, gate: &str) -> Option<i32> {
    let answer = await_open(lab, gate)?;
    let id = action::node_id(&answer["next"][0]["node"]).expect("a node");
    write_file(lab, gate, id);
    assert!(restart(lab, &[id]), "{}", lab.last_log_lines(id, 20));
    Some(id)
}

/// Repeats [`restart_next`] until the step is done, and returns the nodes in their order.
pub(crate) fn take_step(lab: &mut Lab, gate: &str) -> Vec<i32> {
    std::iter::from_fn(|| restart_next(lab, gate)).collect()
}

/// Takes the first action of each answer if it is a repair, until the answer is yes. Returns the ids of the actions.
pub(crate) fn repair(lab: &mut Lab, question: &str, flags: &str, before: impl Fn(&Lab, &Action)) -> Vec<String> {
    let mut steps = Vec::new();
    let mut acted_at = Instant::now();
    loop {
        let mut answer = lab.ask(&format!("{question} {flags}"));
        if answer["next_actions"][0]["id"] == "find-topic-id" {
            let file = lab.file(Action::first(&answer).nodes()[0]);
            answer = lab.ask(&format!("status --server-properties {} {flags}", file.display()));
            steps.push("find-topic-id".to_owned());
        }
        if answer["exit_code"] == 0 {
            return steps;
        }
        assert!(
            acted_at.elapsed() < PATIENCE && steps.len() < STEPS_MAX,
            "after {steps:?}: {answer:#}"
        );
        let action = Action::first(&answer);
        if repair_epochs(lab, &answer) || !is_due_repair(&action, acted_at.elapsed()) {
            sleep(Duration::from_secs(1));
            continue;
        }
        before(lab, &action);
        take(lab, &action);
        // Until then, the answer is about the restart.
        if action.id() == "restart-leader" {
            lab.eventually(|| ask::quorum(lab.controller(action.nodes()[0])).map_err(|error| error.to_string()));
        } else if REPAIRS_ON_DISK.contains(&action.id()) {
            lab.await_brokers();
        }
        steps.push(action.id().to_owned());
        acted_at = Instant::now();
    }
}

fn is_due_repair(action: &Action, waited: Duration) -> bool {
    match action.id() {
        "restore-migration-znodes" | "restore-topic-ids" | "restart-leader" => true,
        "renew-session" => waited > BEFORE_ACTING,
        id => REPAIRS_ON_DISK.contains(&id),
    }
}

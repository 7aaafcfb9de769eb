//! What the operator does for each entry of `next_actions`. An action that isn't known here asks for a person.

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;

use super::{GRACE, Operator, Stuck, says_wait};
use crate::explorer::answers::{Answer, BLOCKED, DENIED, OPEN};
use crate::explorer::deployment::{PATIENCE, join};
use crate::explorer::disturbances::Disturbance;
use crate::explorer::history::Fault;
use crate::explorer::layouts::KAFKA_4;
use crate::explorer::past::STRAY_DIRECTORY;
use crate::explorer::questions::Intent;
use crate::explorer::referees::OUTAGE;
use crate::harness::distribution::{Distribution, last_lines};
use crate::harness::operator::{self, Action};
use crate::harness::tally;

const INSTALLATIONS: [&str; 2] = ["upgrade-node", "install-release"];
/// Restarts that are advised if a person finds no other cause.
const LAST_RESTARTS: [&str; 5] = [
    "check-broker",
    "check-voter",
    "restart-leader",
    "renew-session",
    "restart-ignoring-leader",
];
/// The cautions that send a person to the manual.
const READINGS: [&str; 2] = ["read-lost-disk", "read-controllers"];

impl Action {
    pub(super) fn is_restart(&self) -> bool {
        let is_new_node = ["provision-controllers", "start-observer", "format-again"].contains(&self.id());
        self.config().is_some() && !is_new_node
            || INSTALLATIONS.contains(&self.id())
            || LAST_RESTARTS.contains(&self.id())
    }

    /// Advice for the case that waiting doesn't help.
    pub(super) fn is_last_resort(&self) -> bool {
        self.when() == Some("no-cause-found") || LAST_RESTARTS.contains(&self.id())
    }

    /// Advice to wait, or to start a node, that also says where to look if this doesn't help.
    pub(super) fn asks_to_check_connections(&self) -> bool {
        self.caution("check-connections").is_some()
    }

    /// For the only repair in a quorum of two, the operator prefers a short outage to the third voter that the gate
    /// advises.
    fn is_worth_an_outage(&self, gate: &Answer) -> bool {
        self.caution("follow-gate-first").is_some()
            && matches!(&gate.actions()[..], [only] if only.id() == "keep-majority")
    }

    pub(super) fn needs_no_person(&self) -> bool {
        let needs_reading = self.cautions().any(|caution| READINGS.contains(&caution.id()));
        self.id().starts_with("wait-") && self.id() != "wait-for-turn" || self.id() == "start-node" && !needs_reading
    }
}

impl Operator<'_> {
    /// Asks the precondition of the action, on the host of the node if the answer refers to it.
    fn ask_for_permission(&mut self, action: &Action) -> Option<Answer> {
        action.precondition().map(|words| {
            let name: Vec<&str> = words
                .iter()
                .map(String::as_str)
                .take_while(|it| !it.starts_with('-'))
                .collect();
            let name = format!("only if {}", name.join(" "));
            let elsewhere = self.run(&name, &words);
            let referral = elsewhere.actions().into_iter().find(|it| it.id() == "ask-on-host");
            let Some(id) = referral.and_then(|_| action.nodes().first().copied()) else {
                return elsewhere;
            };
            let file = self.deployment.lab.file(id).display().to_string();
            self.run(
                &name,
                &[words.clone(), vec!["--server-properties".to_owned(), file]].concat(),
            )
        })
    }

    /// Returns whether the operator has done something.
    pub(super) fn take(&mut self, action: &Action, answer: &Answer) -> Result<bool, Stuck> {
        let permission = self.ask_for_permission(action);
        if permission
            .as_ref()
            .is_some_and(|it| it.code != OPEN && !action.is_worth_an_outage(it))
        {
            return Ok(false);
        }
        let answers: Vec<&Answer> = permission.iter().chain([answer]).filter(|it| it.code == OPEN).collect();
        let nodes = action.nodes();
        if let Some(result) = self.take_after_episode(action) {
            return result;
        }
        match (action.id(), nodes.first().copied()) {
            // The log of the node names the wrong line.
            ("start-node", _)
                if self
                    .deployment
                    .wrong_line
                    .as_ref()
                    .is_some_and(|line| nodes.contains(&line.node)) =>
            {
                return Ok(self.call_person());
            }
            // The log of a node that has failed to start names the connection.
            ("start-node", _) if self.has_failed_start && self.trouble.iter().any(|it| it.cuts_any(&nodes)) => {
                return Ok(self.call_person());
            }
            ("move-stray-directories", Some(id)) => {
                self.stop(&[id], &answers);
                fs::remove_dir_all(self.deployment.lab.data(id).join(STRAY_DIRECTORY))
                    .expect("this broker has the stray directory");
                self.start_again(&[id])?;
            }
            ("start-node", _) => return self.start_after_zookeeper(action),
            ("start-cluster", _) => return Ok(self.start_intact(&self.deployment.nodes())),
            ("start-zookeeper", _) => return Ok(self.start_zookeeper(action.when() == Some("hanging"))),
            ("choose-direction", _)
                if self.deployment.controllers().is_empty() && action.when() == Some("rolled-back") =>
            {
                let actions = self.ask("gate rollback").actions();
                let Some(action) = actions.iter().find(|it| !it.commands().is_empty()) else {
                    return Ok(false);
                };
                self.run_commands(action)?;
            }
            ("check-quorum" | "choose-direction" | "confirm-stop", _) => {
                return Ok(!self.deployment.has_left_controllers() && self.start_intact(&self.deployment.controllers()));
            }
            ("wait-to-restart", _) if self.trouble.is_empty() && action.referral().is_some_and(|it| it == "status") => {
                let status = self.ask("status");
                self.is_referral_blocked = status.code != OPEN && !says_wait(&status);
                return Ok(false);
            }
            ("wait-for-reassignment", _) => return Ok(self.lift_throttle()),
            ("save-copies", Some(id)) if self.deployment.lost_disks.contains(&id) => {
                self.run_commands(action)?;
                let is_restore = |it: &Action| it.id() == "restore-replicas" && it.nodes() == nodes;
                self.deferred.extend(answer.actions().into_iter().filter(is_restore));
            }
            ("give-up-topics", Some(id)) if self.deployment.lost_disks.contains(&id) => {
                self.lost_topics
                    .extend(answer.topics("no-only-replica").into_iter().map(|topic| (id, topic)));
            }
            ("keep-disk" | "give-up-topics", _) => return Ok(self.start_intact(&nodes)),
            ("save-copies" | "restore-replicas", _) => return Ok(false),
            ("replace-voter", Some(id)) => return self.consult(&format!("gate replace-controller {id}")),
            ("add-controller", Some(id)) => return self.consult(&format!("gate add-controller {id}")),
            ("stop-broker" | "stop-controller", Some(id)) if self.deployment.lab.is_running(id) => {
                self.stop(&[id], &answers);
            }
            ("stop-broker" | "stop-controller", _) => return Ok(answer.code == OPEN),
            ("stop-controllers", _) => {
                self.deployment.leave_controllers();
                self.run_commands(action)?;
            }
            ("provision-controllers", Some(id)) if action.config().is_some() => {
                self.not_tried = answer.not_tried();
                self.provision(id, action)?;
            }
            ("start-observer" | "format-again", Some(id)) => self.start_with_new_disk(id, action)?,
            ("add-voter", Some(_)) => self.add_voter(action)?,
            (_, Some(id)) if action.is_restart() && self.deployment.nodes().contains(&id) => {
                return self.restart(id, action, &answers);
            }
            _ if !action.commands().is_empty() => self.run_commands(action)?,
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn start_after_zookeeper(&mut self, action: &Action) -> Result<bool, Stuck> {
        let has_flag = action.nodes().iter().any(|id| self.deployment.has_migration_flag(*id));
        if has_flag && action.caution("needs-zookeeper").is_some() {
            self.start_zookeeper(true);
        }
        self.start_as_advised(action)
    }

    /// The answers name what is interrupted. Without an open gate, nothing was promised.
    pub(super) fn stop(&mut self, nodes: &[i32], answers: &[&Answer]) {
        self.not_tried = answers.iter().flat_map(|answer| answer.not_tried()).collect();
        let before = self.referees.write(self.deployment);
        self.history.note(&format!("stop {nodes:?}"));
        self.deployment.stop(nodes);
        if answers.is_empty() {
            return;
        }
        let mut named: BTreeSet<String> = answers.iter().flat_map(|it| it.interrupted_topics()).collect();
        if !answers.iter().all(|it| it.names_all_interruptions()) {
            // What an answer can miss is the `min.insync.replicas` of a topic that it can't read.
            tally::excuse("incomplete list of interrupted topics");
            named.extend(self.referees.content().fragile_topics());
        }
        if let Some((fault, harm)) = self.referees.find_harm(self.deployment, before, &named, OUTAGE) {
            self.report_harm(fault, &harm);
        }
    }

    /// Waits for the nodes only if they can join.
    pub(super) fn start(&mut self, nodes: &[i32]) -> Result<(), String> {
        self.history.note(&format!("start {nodes:?}"));
        for id in nodes {
            self.deployment.lost_disks.remove(id);
            self.deployment.lab.start(*id);
        }
        if !self.deployment.has_controller() && nodes.iter().any(|id| self.deployment.brokers().contains(id)) {
            return Err(format!("{nodes:?} can't join, because the cluster has no controller"));
        }
        let is_hindered = self.trouble.iter().any(Disturbance::breaks_connection);
        self.deployment
            .await_ready(nodes, if is_hindered { PATIENCE / 4 } else { PATIENCE })
            .inspect_err(|_| self.has_failed_start = true)
    }

    /// After a step that an answer has allowed, the nodes must come back.
    pub(super) fn start_again(&mut self, nodes: &[i32]) -> Result<(), Stuck> {
        let Err(error) = self.start(nodes) else { return Ok(()) };
        if self.is_beyond_promise() {
            self.report_harm(Fault::NodeStaysDown, &error);
            return Ok(());
        }
        if self.deployment.has_controller() {
            return Err(self.fail(Fault::NodeStaysDown, &error));
        }
        // A node that was down before hasn't become worse.
        if !nodes
            .iter()
            .all(|id| self.trouble.iter().any(|it| it.node() == Some(*id)))
        {
            self.history.fault(Fault::NodeStaysDown, &error);
        }
        Ok(())
    }

    /// Starts those of the nodes that are stopped and still have their disks.
    pub(super) fn start_intact(&mut self, nodes: &[i32]) -> bool {
        let is_intact = |id: &i32| self.deployment.can_start(*id) && !self.deployment.lost_disks.contains(id);
        self.start_all(&nodes.iter().copied().filter(is_intact).collect::<Vec<_>>())
    }

    fn start_zookeeper(&mut self, restarts_hung: bool) -> bool {
        let servers = self.deployment.zookeeper_servers();
        let hung = servers
            .iter()
            .filter(|id| restarts_hung && self.deployment.frozen.contains(id));
        self.deployment.stop(&hung.copied().collect::<Vec<_>>());
        self.start_intact(&servers)
    }

    /// The next answer deals with a node that doesn't start.
    fn start_all(&mut self, nodes: &[i32]) -> bool {
        if !nodes.is_empty()
            && let Err(error) = self.start(nodes)
        {
            self.history.note(&error);
        }
        !nodes.is_empty()
    }

    /// The cautions say what to do first if a disk is lost.
    fn start_as_advised(&mut self, action: &Action) -> Result<bool, Stuck> {
        let mut starting = Vec::new();
        let must_keep_disk = action.caution("keep-disk").map_or_default(|caution| caution.nodes());
        let restarts_hung = action.when() == Some("hanging") || action.caution("restart-if-hanging").is_some();
        let may_lose_records = action.caution("read-lost-disk").is_some();
        let mut by_address = self.deployment.controllers();
        by_address.retain(|id| {
            action
                .addresses()
                .contains(&self.deployment.lab.controller(*id).to_string())
        });
        for id in action.nodes().into_iter().chain(by_address) {
            if restarts_hung && self.deployment.frozen.contains(&id) {
                self.deployment.stop(&[id]);
            }
            if !self.deployment.can_start(id) {
                continue;
            }
            self.configure(id, action);
            if !self.deployment.lost_disks.contains(&id) {
                starting.push(id);
            } else if must_keep_disk.contains(&id) {
                self.history
                    .note(&format!("node {id} must not start with an empty disk"));
            } else if let Some(format) = action.caution("format-disk") {
                format
                    .commands()
                    .iter()
                    .try_for_each(|command| self.paste(id, command))?;
                starting.push(id);
            } else if let Some(gate) = action
                .caution("replace-controller")
                .and_then(|caution| caution.referral())
            {
                return self.consult(&gate);
            } else if self.deployment.is_on_zookeeper(id) && !may_lose_records {
                // A KRaft node would exit, because its disk isn't formatted.
                starting.push(id);
            }
        }
        Ok(self.start_all(&starting))
    }

    /// For advice that refers to another gate.
    fn consult(&mut self, words: &str) -> Result<bool, Stuck> {
        let answer = self.ask(words);
        if answer.code == OPEN {
            return self.take_step(&answer);
        }
        let has_acted = self.follow_once(&answer, GRACE)?;
        self.is_referral_blocked = [BLOCKED, DENIED].contains(&answer.code) && !has_acted;
        Ok(has_acted)
    }

    fn lift_throttle(&mut self) -> bool {
        let index = self
            .trouble
            .iter()
            .position(|it| matches!(it, Disturbance::Reassignment { .. }));
        let Some(index) = index else {
            return false;
        };
        if !self.deployment.has_controller() {
            return false;
        }
        self.history.note("lift the throttle");
        self.trouble.remove(index).repair(self.deployment);
        true
    }

    fn restart(&mut self, id: i32, action: &Action, answers: &[&Answer]) -> Result<bool, Stuck> {
        if self.deployment.lost_disks.contains(&id) || self.deployment.vanished.contains(&id) {
            return Ok(false);
        }
        let file = self.deployment.lab.file(id);
        let present = fs::read(&file).expect("a file");
        self.configure(id, action);
        let is_step = answers
            .last()
            .is_some_and(|open| open.actions().first().is_some_and(|it| it.id() == action.id()));
        let is_allowed = !is_step || self.prepare_file(id);
        // `Deployment` reads the mode of a running node from its file.
        let next = fs::read(&file).expect("a file");
        fs::write(&file, present).expect("a written file");
        if !is_allowed {
            return Ok(false);
        }
        self.stop(&[id], answers);
        fs::write(&file, next).expect("a written file");
        if INSTALLATIONS.contains(&action.id()) {
            self.deployment.lab.install(id, &Distribution::fetch(KAFKA_4));
        }
        operator::restore_old_format(&self.deployment.lab, id, action);
        self.start_again(&[id]).map(|()| true)
    }

    /// Fills in what Kafka hides from the file of a broker, as the advice says.
    pub(super) fn configure(&mut self, id: i32, action: &Action) {
        let Some(mut config) = action.config().cloned() else {
            return;
        };
        for (name, value) in config["set"].as_object_mut().expect("properties") {
            if value.as_str().is_some_and(|value| value == "<empty directory>") {
                *value = Value::from(self.deployment.lab.data(id).display().to_string());
            } else if value.as_str().is_none_or(|value| value.starts_with('<')) {
                let known = [id]
                    .into_iter()
                    .chain(self.deployment.brokers())
                    .find_map(|id| self.deployment.property(id, name));
                *value = Value::from(known.unwrap_or_else(|| panic!("no file has {name}, which is {value}")));
            }
        }
        self.history.note(&format!("{} for node {id}", action.id()));
        self.deployment.lab.configure(id, &config);
    }

    fn provision(&mut self, id: i32, action: &Action) -> Result<(), Stuck> {
        self.deployment
            .lab
            .add_host(id, None, Some(self.deployment.planned_controllers[&id]), "");
        self.configure(id, action);
        for command in action.commands() {
            self.paste(id, &command.replace("NEW_FILE", "FILE"))?;
        }
        if !self.prepare_file(id) && self.trouble.is_empty() {
            self.history
                .fault(Fault::EndlessAdvice, "the gate refuses the file that it has printed");
        }
        self.start_again(&[id])
    }

    fn start_with_new_disk(&mut self, id: i32, action: &Action) -> Result<(), Stuck> {
        if self.deployment.lab.is_running(id) {
            self.deployment.stop(&[id]);
        }
        if action.id() == "start-observer" {
            let address = match self.intent {
                Intent::Join(joining, Some(address)) if joining == id => address,
                _ => self.deployment.lab.controller(id),
            };
            let mut others = self.deployment.controllers();
            others.retain(|other| *other != id);
            // A combined node needs the file of a combined node.
            let template = *others
                .iter()
                .max_by_key(|it| self.deployment.brokers().contains(it))
                .expect("a controller");
            let kafka = self.deployment.lab.software(template).clone();
            self.deployment.lab.copy_host(template, id, address);
            self.deployment.lab.install(id, &kafka);
        }
        self.deployment.lab.lose_disk(id);
        self.configure(id, action);
        self.run_commands(action)?;
        self.start_again(&[id])
    }

    fn add_voter(&mut self, action: &Action) -> Result<(), Stuck> {
        self.run_commands(action)?;
        let addresses = join(
            self.deployment
                .controllers()
                .into_iter()
                .map(|id| self.deployment.lab.controller(id)),
        );
        for id in self.deployment.nodes() {
            if self.deployment.property(id, "controller.quorum.voters").is_none() {
                self.deployment
                    .lab
                    .append(id, &format!("controller.quorum.bootstrap.servers={addresses}"));
            }
        }
        Ok(())
    }

    pub(super) fn run_commands(&mut self, action: &Action) -> Result<(), Stuck> {
        // The host only decides the file and the release of the tools.
        let host = action
            .nodes()
            .first()
            .copied()
            .unwrap_or_else(|| self.deployment.brokers()[0]);
        action
            .commands()
            .iter()
            .try_for_each(|command| self.paste(host, command))
    }

    /// An election can fail a command. It gets a second attempt if the next answer still prints it.
    pub(super) fn paste(&mut self, host: i32, printed: &str) -> Result<(), Stuck> {
        let mut command = printed.to_owned();
        // The administrator needs no permission on the other listener.
        if self.trouble.iter().any(|it| matches!(it, Disturbance::Denied { .. })) {
            command = command.replace("/client.properties", "/controller-client.properties");
            for (id, secured) in &self.deployment.secured_listeners {
                command = command.replace(&secured.to_string(), &self.deployment.lab.broker(*id).to_string());
            }
        }
        self.history.note(&format!("$ {command}"));
        let Err(first) = self.deployment.lab.try_paste(host, &command) else {
            return Ok(());
        };
        std::thread::sleep(GRACE / 2);
        if self.is_still_printed(printed) {
            tally::repair("second attempt at a command that is printed again");
            if self.deployment.lab.try_paste(host, &command).is_ok() {
                return Ok(());
            }
        }
        let cause: Vec<&str> = first.lines().skip(1).filter(|line| !line.starts_with('\t')).collect();
        Err(self.fail(Fault::CommandFails, &last_lines(&cause.join("\n"), 3)))
    }

    fn is_still_printed(&mut self, command: &str) -> bool {
        [self.gate.clone(), "status".to_owned()].iter().any(|question| {
            let actions = self.ask(question).actions();
            actions.iter().flat_map(Action::commands).any(|it| it == command)
        })
    }
}

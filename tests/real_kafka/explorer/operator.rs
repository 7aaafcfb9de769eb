//! An operator without judgement, who takes every step that a gate allows, and follows the advice until it ends.
//! The operator knows the state of the hosts, such as a lost disk, but nothing about replicas or the quorum.

mod actions;
mod emergency;
mod files;
mod rescue;

use std::collections::{BTreeMap, BTreeSet};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use super::answers::{Answer, BLOCKED, DENIED, DONE, NOT_YET, OPEN, TIMEOUT, UNKNOWN};
use super::deployment::{Deployment, PATIENCE};
use super::disturbances::Disturbance;
use super::history::{Fault, History, Outcome};
use super::questions::{Emergency, Intent, Question};
use super::referees::{OUTAGE, Referees};
use crate::harness::life::Life;
use crate::harness::operator::Action;
use crate::harness::tally;

/// An answer that asks for a person can be transient, so it must last this long.
const GRACE: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_secs(1);
/// Advice that is followed more often for the same nodes doesn't help.
const REPEATS_MAX: usize = 4;

/// The step can't continue. The history has the reason.
struct Stuck;

pub(super) struct Operator<'a> {
    deployment: &'a mut Deployment,
    referees: &'a mut Referees,
    history: &'a mut History,
    intent: Intent,
    /// The words of the question.
    gate: String,
    /// The node whose next file has passed the gate.
    tried: Option<i32>,
    /// What the open gate has named as not checked.
    not_tried: Vec<String>,
    has_failed_start: bool,
    rollbacks: usize,
    /// The disturbances that no person has repaired yet.
    trouble: Vec<Disturbance>,
    /// Actions for the time when all nodes are running again.
    deferred: Vec<Action>,
    /// Topics whose loss the operator has confirmed, for the removal or replacement of this node only.
    lost_topics: BTreeSet<(i32, String)>,
    /// Whether the last advice referred to a question that needs a person.
    is_referral_blocked: bool,
    /// How often the operator has done each thing.
    repeats: BTreeMap<String, usize>,
}

impl<'a> Operator<'a> {
    pub(super) fn new(deployment: &'a mut Deployment, referees: &'a mut Referees, history: &'a mut History) -> Self {
        Self {
            deployment,
            referees,
            history,
            intent: Intent::Advance,
            gate: String::new(),
            tried: None,
            not_tried: Vec::new(),
            has_failed_start: false,
            rollbacks: 0,
            trouble: Vec::new(),
            deferred: Vec::new(),
            lost_topics: BTreeSet::new(),
            is_referral_blocked: false,
            repeats: BTreeMap::new(),
        }
    }

    /// Begins and ends with a healthy cluster, unless the outcome is [`Outcome::Abandoned`].
    pub(super) fn work(mut self, disturbances: Vec<Disturbance>, question: &Question) -> Outcome {
        self.history.plan(&disturbances, question);
        self.disturb(disturbances);
        self.intent = question.intent.clone();
        let answer = self.ask_first(question);
        self.gate.clone_from(&question.words);
        let result = self
            .react(question, answer)
            .and_then(|outcome| match question.emergency {
                Some(emergency) if self.deployment.can_roll_back() => self.roll_back(emergency == Emergency::Revert),
                _ => Ok(outcome),
            });
        let result = result.and_then(|outcome| self.recover().map(|()| outcome));
        let result = result.or_else(|Stuck| self.escape());
        result.map_or(Outcome::Abandoned, |outcome| {
            self.referees.check_content(self.deployment, self.history);
            outcome
        })
    }

    /// Like [`Operator::work`], without a step: the operator only repairs the cluster.
    pub(super) fn endure(mut self, disturbances: Vec<Disturbance>) -> Outcome {
        self.history
            .plan(&disturbances, &Question::new("status", Intent::Advance));
        self.disturb(disturbances);
        self.recover().map_or(Outcome::Abandoned, |()| {
            self.referees.check_content(self.deployment, self.history);
            Outcome::Rescued
        })
    }

    fn disturb(&mut self, disturbances: Vec<Disturbance>) {
        self.referees.write(self.deployment);
        for disturbance in disturbances {
            disturbance.apply(self.deployment, self.referees);
            self.history.note(&format!("{disturbance:?}"));
            let settles = disturbance.settles();
            self.trouble.push(disturbance);
            if settles {
                let status = self.arguments("status", None);
                self.referees
                    .check_impact(self.deployment, &status, &self.trouble, self.history);
            }
        }
    }

    /// Clients must not notice the question, or those of the monitors.
    fn ask_first(&mut self, question: &Question) -> Answer {
        let stopping = self
            .trouble
            .iter()
            .find(|it| matches!(it, Disturbance::Stopping(_)))
            .and_then(Disturbance::node);
        let before =
            (stopping.is_none() && !self.has_cut_between_nodes()).then(|| self.referees.write(self.deployment));
        let monitors: Vec<Vec<String>> = question
            .monitors
            .iter()
            .map(|it| self.arguments(&it.words, it.host))
            .collect();
        let (answer, reports) = scope(|scope| {
            let monitors: Vec<_> = monitors
                .iter()
                .map(|words| scope.spawn(|| Answer::to(words, None)))
                .collect();
            let answer = self.ask(&question.words);
            (
                answer,
                monitors
                    .into_iter()
                    .map(|it| it.join().expect("no panic"))
                    .collect::<Vec<Answer>>(),
            )
        });
        self.history.first_answer(&answer);
        self.deployment.stop(stopping.as_slice());
        for (monitor, report) in question.monitors.iter().zip(&reports) {
            self.note(&monitor.words, report);
        }
        let nothing = BTreeSet::new();
        if let Some((_, harm)) = before.and_then(|it| self.referees.find_harm(self.deployment, it, &nothing, OUTAGE)) {
            self.history.fault(Fault::AskingHarms, &harm);
        }
        if reports.iter().any(|report| report.code == OPEN) && self.yardstick() == "status" {
            self.check_health();
        }
        answer
    }

    /// Kafka notices a cut late, and can add a cut-off replica to the in-sync replicas again for seconds.
    fn has_cut_between_nodes(&self) -> bool {
        self.trouble
            .iter()
            .any(|it| matches!(it, Disturbance::Cut(cut) if cut.can_hide(None)))
    }

    /// Behind a cut, "healthy" is only a fault if it is still the answer after the writes have failed.
    fn check_health(&mut self) {
        let Err(error) = self.referees.check_health(self.deployment) else {
            return;
        };
        if !self.has_cut_between_nodes() || self.ask("status").code == OPEN {
            self.history.fault(Fault::FalseHealthy, &error);
        }
    }

    fn react(&mut self, question: &Question, mut answer: Answer) -> Result<Outcome, Stuck> {
        // Without a disturbance, only a busy machine makes an answer unknown.
        while answer.code == UNKNOWN && self.trouble.is_empty() && self.may_repeat("ask") {
            answer = self.ask(&question.words);
        }
        match &question.intent {
            _ if !answer.is_verdict() => Ok(Outcome::Answered),
            Intent::Restart(nodes) if answer.code == OPEN => {
                self.stop(nodes, &[&answer]);
                self.start_again(nodes).map(|()| Outcome::Taken)
            }
            Intent::Restart(nodes) => Ok(self.defy(question, &answer, nodes)),
            Intent::Advance if question.emergency.is_some() && answer.code != OPEN => Ok(Outcome::Closed),
            Intent::Advance | Intent::Remove(_) | Intent::Join(..) => self.pass_gate(&question.words, answer),
        }
    }

    /// Restarts nodes behind a closed gate, to find out whether the gate was right.
    fn defy(&mut self, question: &Question, closed: &Answer, nodes: &[i32]) -> Outcome {
        self.history
            .note(&format!("restart {nodes:?}, although the gate is closed"));
        let mut unavoidable = self.referees.content().fragile_topics();
        unavoidable.retain(|_| nodes.len() == 1 && !question.words.contains("--without-interruption"));
        let before = self.referees.write(self.deployment);
        // No client uses the topic of a reassignment.
        let moving = self.trouble.iter().find_map(|it| match it {
            Disturbance::Reassignment { topic, .. } => Some(topic.as_str()),
            _ => None,
        });
        let takes_second_copy = self.referees.takes_second_copy(self.deployment, nodes, moving);
        // A rack whose brokers are all down looks like a mistyped name for a rack that is running.
        let is_rack_unknown = question.words.contains("rack/") && !nodes.iter().any(|id| self.deployment.is_up(*id));
        let has_no_address = self.deployment.is_deserted() && !self.deployment.layout.lists_controllers;
        let is_blind = [UNKNOWN, DENIED, TIMEOUT].contains(&closed.code)
            && (is_rack_unknown || has_no_address || self.trouble.iter().any(Disturbance::blinds));
        let is_race = self.deployment.stops_broker_with_only_voter(nodes);
        let resembles_rollback = [UNKNOWN, TIMEOUT].contains(&closed.code) && self.deployment.resembles_rollback(nodes);
        self.deployment.stop(nodes);
        let harm = self
            .referees
            .find_harm(self.deployment, before, &unavoidable, OUTAGE / 2)
            .map(|(_, harm)| harm);
        match self.start(nodes).err().or(harm) {
            Some(harm) => {
                self.history.note(&harm);
                Outcome::RightlyClosed
            }
            None if takes_second_copy => Outcome::ClosedForCopies,
            None if is_blind => Outcome::ClosedUnread,
            None if resembles_rollback => Outcome::ClosedForRollback,
            None if is_race => Outcome::ClosedForRace,
            None => Outcome::NeedlesslyClosed,
        }
    }

    /// Follows the advice of a closed gate, and then takes its step. If that fails, repairs the cluster and tries
    /// again.
    fn pass_gate(&mut self, words: &str, first: Answer) -> Result<Outcome, Stuck> {
        let mut answer = if [OPEN, DONE].contains(&first.code) {
            first
        } else {
            self.follow(words)?
        };
        loop {
            match answer.code {
                DONE => return self.finish(words, &answer).map(|()| Outcome::Answered),
                OPEN if self.take_step(&answer)? => return self.finish(words, &answer).map(|()| Outcome::Taken),
                _ if self.trouble.is_empty() => return Ok(Outcome::Closed),
                _ => self.recover()?,
            }
            answer = self.follow(words)?;
        }
    }

    /// Takes the actions of an open gate in their order, but only one restart of a rolling restart. Returns false if a
    /// disturbance keeps a precondition closed.
    fn take_step(&mut self, open: &Answer) -> Result<bool, Stuck> {
        for action in open.actions() {
            let began = Instant::now();
            while !self.take(&action, open)? {
                if !self.trouble.is_empty() && began.elapsed() > 3 * GRACE {
                    return Ok(false);
                }
                if began.elapsed() > PATIENCE || action.precondition().is_none() {
                    return Err(self.fail(Fault::EndlessAdvice, &format!("can't take the step {action:?}")));
                }
                sleep(POLL);
            }
            if action.is_restart() {
                break;
            }
        }
        Ok(true)
    }

    /// Removes the addresses of the nodes that have left for good.
    fn finish(&mut self, words: &str, answer: &Answer) -> Result<(), Stuck> {
        let leaving = match self.intent {
            Intent::Remove(id) => vec![id],
            Intent::Advance if self.deployment.is_rolling_back && answer.code == DONE => self.deployment.controllers(),
            _ => return Ok(()),
        };
        for id in &leaving {
            self.deployment.remove(*id);
        }
        self.trouble
            .retain(|it| it.node().is_none_or(|id| !leaving.contains(&id)));
        if self.intent == Intent::Advance {
            self.deployment.end_rollback();
        } else if answer.code == OPEN && self.trouble.is_empty() {
            let last = self.follow_until(words, &[DONE])?;
            if last.code != DONE {
                return Err(self.fail(Fault::EndlessAdvice, &format!("after all steps, {}", last.summary)));
            }
        }
        Ok(())
    }

    /// The question that must pass between two steps. `status` can't pass while the controllers are stopped on purpose,
    /// or while only some of them have the migration flag.
    fn yardstick(&self) -> &'static str {
        let flags: Vec<bool> = self
            .deployment
            .controllers()
            .into_iter()
            .map(|id| self.deployment.has_migration_flag(id))
            .collect();
        if self.deployment.has_left_controllers() {
            "gate rollback"
        } else if flags.contains(&true) && flags.contains(&false) {
            "gate finalized"
        } else {
            "status"
        }
    }

    /// Follows the advice until the cluster is healthy. A person repairs one disturbance whenever the advice needs one.
    fn recover(&mut self) -> Result<(), Stuck> {
        loop {
            let words = self.yardstick();
            let answer = self.follow(words)?;
            let has_passed = [OPEN, DONE].contains(&answer.code);
            if has_passed && words == "status" {
                self.check_health();
            }
            if has_passed && !self.deferred.is_empty() {
                for action in std::mem::take(&mut self.deferred) {
                    self.run_commands(&action)?;
                }
            } else if self.deployment.is_deserted() && self.start_intact(&self.deployment.nodes()) {
                self.history
                    .note("no broker was left to ask, so a person has started the nodes");
            } else if !self.call_person() {
                self.trouble.clear();
                if has_passed {
                    return Ok(());
                }
                return Err(self.fail(
                    Fault::DeadEnd,
                    &format!("a person has nothing left to repair: {}", answer.summary),
                ));
            }
        }
    }

    /// Returns false if nothing is left to repair.
    fn call_person(&mut self) -> bool {
        let repairable = (0..self.trouble.len()).filter(|index| self.trouble[*index].needs_person(self.deployment));
        let Some(index) = repairable.min_by_key(|index| self.trouble[*index].is_setting()) else {
            return false;
        };
        let disturbance = self.trouble.remove(index);
        if disturbance.is_setting() && !self.deployment.has_controller() {
            self.start_intact(&self.deployment.controllers());
        }
        self.history.note(&format!("a person repairs {disturbance:?}"));
        disturbance.repair(self.deployment);
        true
    }

    fn follow(&mut self, words: &str) -> Result<Answer, Stuck> {
        self.follow_until(words, &[OPEN, DONE])
    }

    /// Returns the answer that has one of these exit codes, or that asks for a person.
    fn follow_until(&mut self, words: &str, codes: &[i32]) -> Result<Answer, Stuck> {
        let mut idle_since = Instant::now();
        loop {
            let answer = self.ask(words);
            if codes.contains(&answer.code) || !answer.is_verdict() {
                return Ok(answer);
            }
            if answer.code != OPEN && self.follow_once(&answer, idle_since.elapsed())? {
                idle_since = Instant::now();
                continue;
            }
            let awaits_repair = self.trouble.iter().any(Disturbance::breaks_connection)
                && answer.actions().iter().any(Action::asks_to_check_connections);
            let says_wait = !std::mem::take(&mut self.is_referral_blocked) && !awaits_repair && says_wait(&answer);
            // With a disturbance, a gate can wait for a repair that only `status` names.
            let is_excused = if words == self.yardstick() {
                !says_wait
                    && (self.deployment.is_deserted() || self.trouble.iter().any(|it| it.needs_person(self.deployment)))
            } else {
                self.trouble.iter().any(|it| it.explains(&answer, self.deployment))
            };
            let limit = if is_excused || answer.code == BLOCKED {
                GRACE
            } else {
                PATIENCE
            };
            match idle_since.elapsed() {
                idle if idle < limit => sleep(POLL),
                _ if is_excused => {
                    tally::excuse("closed gate during a disturbance");
                    return Ok(answer);
                }
                _ if !says_wait => return Ok(answer),
                idle => {
                    let advice = answer.actions();
                    return Err(self.fail(Fault::EndlessAdvice, &format!("no change in {idle:.0?}: {advice:?}")));
                }
            }
        }
    }

    /// Takes the first action that is possible. Returns false if there is none.
    fn follow_once(&mut self, answer: &Answer, idle: Duration) -> Result<bool, Stuck> {
        for action in answer.actions() {
            let may_wait = answer.code != BLOCKED && idle < PATIENCE / 3;
            if action.is_last_resort() && may_wait || !self.take(&action, answer)? {
                continue;
            }
            if !self.may_repeat(&format!("{} {:?} {:?}", action.id(), action.nodes(), action.commands())) {
                return Err(self.fail(Fault::EndlessAdvice, &format!("{REPEATS_MAX} times: {action:?}")));
            }
            return Ok(true);
        }
        Ok(false)
    }

    fn may_repeat(&mut self, what: &str) -> bool {
        let repeats = self.repeats.entry(what.to_owned()).or_default();
        *repeats += 1;
        *repeats < REPEATS_MAX
    }

    fn arguments(&self, words: &str, host: Option<i32>) -> Vec<String> {
        let flags = host.map_or_else(|| self.deployment.flags(), |id| self.deployment.local_flags(id));
        let timeout = if words.contains("--timeout") {
            ""
        } else {
            " --timeout=90s"
        };
        let takes_disk = words.starts_with("gate remove-") || words.starts_with("gate replace-");
        let node = if takes_disk {
            words.split([' ', '@']).nth(2).and_then(|word| word.parse().ok())
        } else {
            None
        };
        let lost = self
            .lost_topics
            .iter()
            .filter(|(id, _)| node == Some(*id))
            .map(|(_, topic)| format!("--ignore-topic={topic}"));
        format!("{words}{timeout} {flags}")
            .split(' ')
            .map(String::from)
            .chain(lost)
            .collect()
    }

    fn ask(&mut self, words: &str) -> Answer {
        self.run(words, &self.arguments(words, None))
    }

    fn run(&mut self, name: &str, arguments: &[String]) -> Answer {
        self.deployment.lab.reap();
        let deployment = &self.deployment;
        let is_busy = deployment.is_busy && deployment.brokers().into_iter().all(|id| deployment.is_ready(id));
        let life = is_busy.then(|| {
            Life::begin(
                deployment.lab.broker(deployment.brokers()[0]),
                Duration::from_millis(300),
            )
        });
        let answer = Answer::to(arguments, Some(&self.history.next_snapshot()));
        life.map(Life::end);
        self.note(name, &answer);
        answer
    }

    fn note(&mut self, name: &str, answer: &Answer) {
        let advice: Vec<String> = answer.actions().iter().map(|action| action.id().to_owned()).collect();
        self.history
            .note(&format!("{name}: {} {} {advice:?}", answer.code, answer.summary));
        if !answer.is_verdict() {
            self.history.fault(Fault::NoAnswer, &answer.summary);
        }
    }

    fn fail(&mut self, fault: Fault, details: &str) -> Stuck {
        self.history.fault(fault, details);
        Stuck
    }
}

/// Whether the answer claims that time, or a step that the operator has tried, changes it.
fn says_wait(answer: &Answer) -> bool {
    let actions = answer.actions();
    [NOT_YET, UNKNOWN].contains(&answer.code) && !actions.is_empty() && actions.iter().all(Action::needs_no_person)
}

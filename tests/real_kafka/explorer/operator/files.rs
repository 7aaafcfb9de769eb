//! The next file of a node, which can have a mistake. Only some operators let the gate try it.

use super::Operator;
use crate::explorer::answers::{Answer, DONE, OPEN, UNKNOWN};
use crate::explorer::disturbances::Disturbance;
use crate::explorer::history::Fault;
use crate::explorer::layouts::SUPER_USER;
use crate::explorer::questions::Intent;
use crate::harness::tally;

impl Operator<'_> {
    /// The file already has the changes of the step. Returns false if the gate refuses even the right file.
    pub(super) fn prepare_file(&mut self, id: i32) -> bool {
        let mistake = self.trouble.iter().find_map(|it| {
            if let Disturbance::WrongFile(it) = it {
                Some(*it)
            } else {
                None
            }
        });
        if let Some(mistake) = mistake
            && self.deployment.wrong_line.is_none()
        {
            self.deployment.wrong_line = mistake.make(self.deployment, id);
            self.history.note(&format!("{:?}", self.deployment.wrong_line));
        }
        if !self.deployment.layout.tries_files || self.intent != Intent::Advance || self.try_file(id) {
            return true;
        }
        let Some(line) = self.deployment.wrong_line.take() else {
            return false;
        };
        line.correct(self.deployment);
        self.trouble.retain(|it| !it.is_wrong_file());
        self.try_file(id)
    }

    fn try_file(&mut self, id: i32) -> bool {
        let words = format!(
            "{} {id} --server-properties={}",
            self.gate,
            self.deployment.lab.file(id).display()
        );
        let mut answer = self.ask_on_host(id, &words);
        if !answer.is_verdict() && answer.summary.contains("--server-properties") {
            self.history.note("this release can't try a file");
            return true;
        }
        self.note(&format!("{} {id} with its file", self.gate), &answer);
        if let Some(acceptance) = acceptance_of_known_users(&answer) {
            tally::repair("the super users of an overwritten file were accepted");
            answer = self.ask_on_host(id, &format!("{words} --accept={acceptance}"));
            self.note(&format!("the same with {acceptance}"), &answer);
        }
        let is_open = [OPEN, DONE].contains(&answer.code);
        self.tried = is_open.then_some(id);
        is_open
    }

    fn ask_on_host(&mut self, id: i32, words: &str) -> Answer {
        Answer::on_host(id, &self.arguments(words, None), Some(&self.history.next_snapshot()))
    }

    /// Harm is only excused if the open gate has named its very cause as not checked.
    pub(super) fn is_beyond_promise(&self) -> bool {
        let names = |words: &str| self.not_tried.iter().any(|part| part.contains(words));
        self.trouble.iter().any(|disturbance| match disturbance {
            Disturbance::Cut(cut) => cut.can_hide(self.tried) && names("connections"),
            Disturbance::WrongFile(_) => {
                self.deployment.wrong_line.is_some() && self.tried.is_none() && names("the next file")
            }
            _ => false,
        })
    }

    pub(super) fn report_harm(&mut self, fault: Fault, harm: &str) {
        if self.is_beyond_promise() {
            self.history
                .note(&format!("the gate didn't try what has caused this: {harm}"));
        } else {
            self.history.fault(fault, harm);
        }
    }
}

/// The operator edits in place, so the gate lists the super users. Any other user than the right one stays a refusal.
fn acceptance_of_known_users(answer: &Answer) -> Option<String> {
    let doubt = format!("super.users gives all rights to {SUPER_USER}, and Kafka hides its former value");
    let is_that_doubt = answer.code == UNKNOWN && answer.summary.contains(&doubt);
    answer.printed_acceptance().filter(|_| is_that_doubt)
}

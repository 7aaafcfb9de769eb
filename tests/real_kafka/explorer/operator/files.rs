//! The next file of a node, which can have a mistake. Only some operators let the gate try it.

use super::Operator;
use crate::explorer::answers::{Answer, DONE, OPEN};
use crate::explorer::disturbances::Disturbance;
use crate::explorer::history::Fault;
use crate::explorer::questions::Intent;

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
        let answer = Answer::on_host(id, &self.arguments(&words, None), Some(&self.history.next_snapshot()));
        if !answer.is_verdict() && answer.summary.contains("--server-properties") {
            self.history.note("this release can't try a file");
            return true;
        }
        self.note(&format!("{} {id} with its file", self.gate), &answer);
        let is_open = [OPEN, DONE].contains(&answer.code);
        self.tried = is_open.then_some(id);
        is_open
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

//! The operator arrives after an episode, and knows nothing about it. No person helps.

use super::{Operator, Stuck};
use crate::explorer::episodes::Episode;
use crate::explorer::history::{Fault, Outcome};
use crate::harness::operator::Action;

impl Operator<'_> {
    /// `topic` is a name that the cluster doesn't have yet.
    pub(in crate::explorer) fn rescue(mut self, episode: Episode, topic: String) -> Outcome {
        self.history.plan_episode(episode);
        self.referees.write(self.deployment);
        let topic = episode.happen(self.deployment, topic);
        let answer = self.ask("status");
        self.history.first_answer(&answer);
        let result = self.recover();
        if let Some(topic) = topic.filter(|topic| {
            self.deployment.lab.partitions(topic).is_empty()
                || result.is_ok() && self.deployment.lab.records(topic) == 0
        }) {
            self.history
                .fault(Fault::RecordsLost, &format!("the topic {topic} is gone"));
        }
        if result.is_err()
            || self
                .deployment
                .wrong_line
                .take()
                .is_some_and(|line| line.exists(self.deployment))
        {
            self.history
                .fault(Fault::DeadEnd, "the advice hasn't repaired the mistake");
            return Outcome::Abandoned;
        }
        self.referees.check_content(self.deployment, self.history);
        Outcome::Rescued
    }

    /// `None` if the action needs no other treatment than after a disturbance.
    pub(super) fn take_after_episode(&mut self, action: &Action) -> Option<Result<bool, Stuck>> {
        if !self.trouble.is_empty() {
            return None;
        }
        if let (Some(_), [first, others @ ..]) = (action.caution("stop-after-failure"), action.commands().as_slice()) {
            let host = self.deployment.brokers()[0];
            self.history.note(&format!("$ {first}"));
            // The caution says to ask again. Advice that never works ends at the limit for repetitions.
            if self.deployment.lab.try_paste(host, first).is_err() {
                return Some(Ok(true));
            }
            return Some(
                others
                    .iter()
                    .try_for_each(|command| self.paste(host, command))
                    .map(|()| true),
            );
        }
        if action.id() == "give-up-controllers" && self.deployment.can_roll_back() {
            return Some(self.roll_back(false).map(|_| true));
        }
        self.check_files(action).map(Ok)
    }

    /// Returns whether a file was repaired. `None` unless the action sends the operator to the host of a node.
    pub(super) fn check_files(&mut self, action: &Action) -> Option<bool> {
        self.deployment
            .wrong_line
            .as_ref()
            .filter(|line| line.exists(self.deployment))?;
        let hosts = match action.caution("check-file") {
            Some(caution) => [caution.nodes(), action.nodes()].concat(),
            None if action.id() == "register-broker" => action.nodes(),
            None if action.id() == "check-broker" && action.referral().is_some() => {
                return action
                    .nodes()
                    .into_iter()
                    .any(|id| self.repair_file(id))
                    .then_some(true);
            }
            None => return None,
        };
        Some(hosts.into_iter().any(|id| self.repair_file(id)))
    }

    /// Returns whether `status` has found a flaw in the file of this node.
    fn repair_file(&mut self, id: i32) -> bool {
        let answer = self.ask(&format!(
            "status --server-properties={}",
            self.deployment.lab.file(id).display()
        ));
        let Some(repair) = answer.actions().into_iter().next() else {
            return false;
        };
        if !answer.refuses_file() {
            return false;
        }
        self.deployment.stop(&[id]);
        self.configure(id, &repair);
        // The next answer deals with a node that doesn't start.
        _ = self.start(&[id]);
        true
    }
}

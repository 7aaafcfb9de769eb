//! The operator gives up the migration, and rolls back without repairing anything first.

use std::fs;
use std::time::Duration;

use super::{Operator, Stuck};
use crate::explorer::history::{Fault, Outcome};
use crate::harness::operator::Rollback;

/// Longer than the rollback waits before it accepts a risk.
const PATIENCE: Duration = Duration::from_secs(75);

impl Operator<'_> {
    /// After a fault, the cluster is in a state that nobody has foreseen. The rollback must work there too.
    pub(super) fn escape(&mut self) -> Result<Outcome, Stuck> {
        if self.rollbacks > 0 || !self.deployment.layout.is_rough || !self.deployment.can_roll_back() {
            return Err(Stuck);
        }
        let outcome = self.roll_back(false)?;
        self.recover().map(|()| outcome)
    }

    /// A person only repairs what a cluster without controllers needs too, and only if the rollback can't continue.
    pub(super) fn roll_back(&mut self, reverts_files: bool) -> Result<Outcome, Stuck> {
        self.rollbacks += 1;
        let controllers = self.deployment.controllers();
        if reverts_files {
            self.revert_files();
        }
        let mut rollback = Rollback::new(
            self.arguments("gate rollback", None),
            self.deployment.zookeeper_connect(),
        );
        let mut repairs = self.trouble.clone();
        repairs.retain(|it| !it.involves_any(&controllers) && !it.is_wrong_file());
        while rollback
            .run(&mut self.deployment.lab, PATIENCE, |_, action| {
                self.history.note(action);
            })
            .is_err()
        {
            let answer = self.ask("gate rollback");
            if self.may_repeat("check-file") && answer.actions().iter().any(|it| self.check_files(it) == Some(true)) {
                continue;
            }
            repairs.retain(|it| it.needs_person(self.deployment));
            let Some(disturbance) = repairs.pop() else {
                return Err(self.fail(
                    Fault::Irreversible,
                    &format!("after {:?}: {}", rollback.outcome, answer.summary),
                ));
            };
            self.history.note(&format!("a person repairs {disturbance:?}"));
            disturbance.repair(self.deployment);
        }
        self.history.note(&format!("{:?}", rollback.outcome));
        // `status` advises their start.
        for (id, config) in rollback.brokers_left_behind() {
            self.history.note(&format!("broker {id} gets the file of the rollback"));
            self.deployment.stop(&[id]);
            self.deployment.lab.configure(id, &config);
        }
        for id in controllers {
            self.deployment.remove(id);
        }
        self.deployment.end_rollback();
        Ok(Outcome::RolledBack)
    }

    /// The natural rollback of a configuration management, which knows nothing about the znodes.
    fn revert_files(&mut self) {
        self.history
            .note("revert the files of the brokers, and stop the controllers");
        for (id, file) in self.deployment.first_files.clone() {
            self.deployment.stop(&[id]);
            fs::write(self.deployment.lab.file(id), file).expect("a written file");
            self.deployment.lab.start(id);
        }
        self.deployment.stop(&self.deployment.controllers());
    }
}

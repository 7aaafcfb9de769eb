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
        if self.rollbacks > 0 || !self.site.layout.is_rough || !self.site.can_roll_back() {
            return Err(Stuck);
        }
        let outcome = self.roll_back(false)?;
        self.recover().map(|()| outcome)
    }

    /// A person only repairs what a cluster without controllers needs too, and only if the rollback can't continue.
    pub(super) fn roll_back(&mut self, reverts_files: bool) -> Result<Outcome, Stuck> {
        self.rollbacks += 1;
        let controllers = self.site.controllers();
        if reverts_files {
            self.revert_files();
        }
        let mut rollback = Rollback::new(self.arguments("gate rollback", None), self.site.zookeeper_connect());
        let mut repairs = self.trouble.clone();
        repairs.retain(|it| !it.involves_any(&controllers) && !it.is_wrong_file());
        while rollback
            .run(&mut self.site.lab, PATIENCE, |_, action| self.history.note(action))
            .is_err()
        {
            let answer = self.ask("gate rollback");
            if self.may_repeat("check-file") && answer.actions().iter().any(|it| self.check_files(it) == Some(true)) {
                continue;
            }
            repairs.retain(|it| it.needs_person(self.site));
            let Some(disturbance) = repairs.pop() else {
                return Err(self.fail(
                    Fault::Irreversible,
                    &format!("after {:?}: {}", rollback.outcome, answer.summary),
                ));
            };
            self.history.note(&format!("a person repairs {disturbance:?}"));
            disturbance.repair(self.site);
        }
        self.history.note(&format!("{:?}", rollback.outcome));
        // `status` advises their start.
        for (id, config) in rollback.brokers_left_behind() {
            self.history.note(&format!("broker {id} gets the file of the rollback"));
            self.site.stop(&[id]);
            self.site.lab.configure(id, &config);
        }
        for id in controllers {
            self.site.remove(id);
        }
        self.site.end_rollback();
        Ok(Outcome::RolledBack)
    }

    /// The natural rollback of a configuration management, which knows nothing about the znodes.
    fn revert_files(&mut self) {
        self.history
            .note("revert the files of the brokers, and stop the controllers");
        for (id, file) in self.site.first_files.clone() {
            self.site.stop(&[id]);
            fs::write(self.site.lab.file(id), file).expect("a written file");
            self.site.lab.start(id);
        }
        self.site.stop(&self.site.controllers());
    }
}

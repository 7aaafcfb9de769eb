//! Lets the operator work on a [`TwoBrokers`], and checks what is left afterward.

use std::collections::BTreeSet;
use std::time::Instant;

use crate::harness::ask;
use crate::harness::operator::{self, Outcome, PATIENCE, Rollback};
use crate::harness::two_brokers::{self, TwoBrokers};

impl TwoBrokers {
    /// Ends with a healthy ZooKeeper cluster that has every record, and every topic that no answer has named.
    pub(crate) fn roll_back(&mut self) -> Outcome {
        let question = self.lab.command(&format!("gate rollback {}", self.flags));
        self.rollback_began = Instant::now();
        let mut rollback = Rollback::new(question, self.zookeeper.to_string());
        let result = rollback.run(&mut self.lab, PATIENCE, |snapshot, action| {
            // The last step is the same in every emergency.
            if action != "leave-migration-mode" {
                self.recordings.keep(snapshot, &format!("{} {action}", self.name));
            }
        });
        result.unwrap_or_else(|answer| panic!("{}: {answer:#}", self.lab.folder().display()));
        let Rollback {
            outcome,
            named,
            slowest,
            ..
        } = rollback;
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

    /// Like [`TwoBrokers::follow_status`], until the answer to this question is yes.
    pub(crate) fn follow(&mut self, question: &str) -> Vec<String> {
        operator::repair(&mut self.lab, question, &self.flags, |lab, action| {
            if action.id() == "renew-session" {
                let (_, snapshot) =
                    two_brokers::await_problem(lab, &format!("gate rollback {}", self.flags), "broker-has-session");
                self.recordings.keep(&snapshot, &format!("{} renew-session", self.name));
            }
        })
    }

    pub(crate) fn take_step(&mut self, step: &str) {
        operator::take_step(&mut self.lab, &format!("gate {step} {}", self.flags));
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
            assert!(operator::restart(&mut self.lab, &brokers));
        }
    }
}

//! A second operator, who arrives after the mistake, and only asks `status`.

use std::fs;
use std::net::SocketAddr;
use std::time::Duration;

use serde_json::Value;

use crate::harness::ask;
use crate::harness::bench::{Bench, with_mistakes};
use crate::harness::lab::Lab;
use crate::harness::operator::{self, Action, list};
use crate::harness::polling::within;

/// For Kafka to notice a node that has failed.
const UNTIL_NAMED: Duration = Duration::from_secs(45);
/// A node that doesn't listen by then has exited, or hangs.
const START: Duration = Duration::from_secs(20);
const REPAIRS_MAX: usize = 6;

pub(super) struct Rescuer {
    pub(super) bench: Bench,
    pub(super) zookeeper: SocketAddr,
    /// A wrong diagnosis doesn't end the test, so that one run shows all of them.
    failures: Vec<String>,
}

struct Diagnosis {
    first_line: String,
    answer: Value,
    /// The node whose file `status` has asked for.
    file_of: Option<i32>,
}

impl Rescuer {
    pub(super) fn new(bench: Bench) -> Self {
        Self {
            zookeeper: bench.zookeeper().parse().expect("one server"),
            bench,
            failures: Vec::new(),
        }
    }

    pub(super) fn finish(self) {
        assert!(self.failures.is_empty(), "{}", self.failures.join("\n"));
    }

    /// Each mistake has the words that the first line must contain. The fields of the answers must repair it.
    pub(super) fn repairs(&mut self, id: i32, good: &str, mistakes: &[(&str, &str)]) {
        for (mistake, words) in mistakes {
            self.start_with(id, &with_mistakes(good, mistake));
            self.names(mistake, words);
            if let Err(reason) = self.follow() {
                self.failures.push(format!("{mistake}: {reason}"));
                self.restore(id, good);
            }
        }
    }

    /// For mistakes whose repair needs a decision or a value that no node reports.
    pub(super) fn explains(&mut self, id: i32, good: &str, mistakes: &[(&str, &str)]) {
        for (mistake, words) in mistakes {
            self.start_with(id, &with_mistakes(good, mistake));
            self.names(mistake, words);
        }
        self.restore(id, good);
    }

    pub(super) fn restore(&mut self, id: i32, good: &str) {
        self.start_with(id, good);
        self.heals();
    }

    #[track_caller]
    pub(super) fn heals(&mut self) {
        self.follow()
            .unwrap_or_else(|reason| panic!("{reason}\n{:#?}", self.failures));
    }

    /// Returns when the node listens, has exited, or hangs.
    pub(super) fn start_with(&mut self, id: i32, file: &str) {
        self.stop(id);
        let lab = &mut self.bench.lab;
        fs::write(lab.file(id), file).expect("a file");
        lab.start(id);
        _ = within(START, || {
            lab.reap();
            if lab.is_running(id) && !listens(lab, id) {
                Err(())
            } else {
                Ok(())
            }
        });
    }

    pub(super) fn stop(&mut self, id: i32) {
        let lab = &mut self.bench.lab;
        if listens(lab, id) {
            lab.stop(&[id]);
        } else {
            lab.kill(id);
        }
        lab.await_end_of_session(id);
    }

    /// Prints a row for the table of all mistakes.
    pub(super) fn names(&mut self, mistake: &str, words: &str) -> Value {
        let result = within(UNTIL_NAMED, || {
            let it = self.diagnose();
            if it.answer["exit_code"] != 0 && it.first_line.contains(words) {
                Ok(it)
            } else {
                Err(it)
            }
        });
        if let Err(it) = &result {
            self.failures
                .push(format!("{mistake}: no {words:?} in {}", it.first_line));
        }
        let (Ok(it) | Err(it)) = result;
        println!(
            "| {mistake} | {} | {} |",
            if it.file_of.is_some() { "file" } else { "status" },
            it.first_line
        );
        it.answer
    }

    /// Tries the file of a node only if the first action says so.
    fn diagnose(&self) -> Diagnosis {
        let status = self.ask(None);
        let action = Action::from(&status.answer["next_actions"][0]);
        let Some(caution) = action.caution("check-file") else {
            return status;
        };
        let hosts = [caution.nodes(), action.nodes()].concat();
        hosts
            .into_iter()
            .map(|id| self.ask(Some(id)))
            .find(|it| it.answer["server_properties"]["fits"] == false)
            .unwrap_or(status)
    }

    fn ask(&self, file_of: Option<i32>) -> Diagnosis {
        let lab = &self.bench.lab;
        let mut words = "status".to_owned();
        words.extend(file_of.map(|id| format!(" --server-properties {}", lab.file(id).display())));
        let page = lab.folder().join("status.txt");
        let answer = self.bench.ask(&format!("{words} -o human={}", page.display()));
        let text = fs::read_to_string(page).expect("the text");
        print!("{text}");
        Diagnosis {
            first_line: text.lines().next().unwrap_or_default().to_owned(),
            answer,
            file_of,
        }
    }

    /// Takes the first action of each answer, until the cluster is healthy.
    fn follow(&mut self) -> Result<(), String> {
        for _ in 0..REPAIRS_MAX {
            let is_healthy = within(2 * UNTIL_NAMED, || {
                let it = self.diagnose();
                if it.answer["exit_code"] == 0 {
                    return Ok(true);
                }
                let action = &it.answer["next_actions"][0];
                if self.take(action) {
                    Ok(false)
                } else {
                    Err(format!("stuck at {} {}", it.first_line, action["text"]))
                }
            })?;
            if is_healthy {
                return Ok(());
            }
        }
        Err(format!("not healthy after {REPAIRS_MAX} repairs"))
    }

    /// Returns whether the fields had something to do.
    fn take(&mut self, action: &Value) -> bool {
        let Some(id) = Action::from(action).nodes().first().copied() else {
            self.bench.lab.run_commands(2, action);
            return !list(&action["commands"]).is_empty();
        };
        let mut config = action["config"].clone();
        let of_peer = self.bench.file(2);
        if let Some(values) = config["set"].as_object_mut() {
            // The answer says to copy a hidden value from another node.
            for (name, value) in values.iter_mut().filter(|(_, value)| value.is_null()) {
                let Some(copy) = of_peer
                    .lines()
                    .rev()
                    .find_map(|line| line.strip_prefix(&format!("{name}=")))
                else {
                    return false;
                };
                *value = copy.into();
            }
            if values.is_empty() && list(&action["config"]["remove"]).is_empty() {
                return false;
            }
            operator::await_precondition(&self.bench.lab, &Action::from(action));
            self.start_with(id, &self.bench.edited(id, &config));
            return true;
        }
        self.bench.lab.reap();
        let is_due = action["id"] == "start-node" && !self.bench.lab.is_running(id);
        if is_due {
            self.start_with(id, &self.bench.file(id));
        }
        is_due
    }
}

fn listens(lab: &Lab, id: i32) -> bool {
    let (broker, controller) = lab.listeners(id);
    broker
        .or(controller)
        .is_some_and(|address| ask::api_versions(address).is_ok())
}

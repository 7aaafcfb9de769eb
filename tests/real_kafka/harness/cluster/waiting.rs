//! Waits with a deadline, and fails early if a node exits.

use std::time::Duration;

use super::Cluster;
use crate::harness::polling::poll;

const PATIENCE: Duration = Duration::from_mins(2);
const POLL: Duration = Duration::from_millis(50);

impl Cluster {
    /// Panics with the last log lines of every node on a timeout.
    pub(super) fn wait_for<T>(&mut self, goal: &str, attempt: impl Fn(&Self) -> Result<T, String>) -> T {
        self.attempt(PATIENCE, goal, attempt).unwrap_or_else(|missing| {
            let nodes = self.nodes.values();
            let ends = nodes.map(|node| format!("{}:\n{}", node.name(), self.lab.last_log_lines(node.id, 5)));
            let ends: Vec<_> = ends.collect();
            panic!("no {goal} in {PATIENCE:?}: {missing}\n{}", ends.join("\n\n"));
        })
    }

    /// Returns the last error on a timeout. Panics if a node has exited.
    pub(super) fn attempt<T>(
        &mut self,
        limit: Duration,
        goal: &str,
        attempt: impl Fn(&Self) -> Result<T, String>,
    ) -> Result<T, String> {
        poll(limit, POLL, || attempt(self).inspect_err(|_| self.all_alive(goal)))
    }

    fn all_alive(&mut self, goal: &str) {
        for node in self.nodes.values() {
            if let Some(exit) = self.lab.exit_status(node.id) {
                let name = node.name();
                let words = self.lab.last_log_lines(node.id, 25);
                panic!("{name} exited ({exit}) while waiting for {goal}; last log lines:\n{words}");
            }
        }
    }
}

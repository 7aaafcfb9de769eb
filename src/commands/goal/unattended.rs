//! The flags with which a loop or a template asks a gate, because no person reads the answer.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use crate::cli::args::unattended_flags::UnattendedFlags;
use crate::cli::config::{self, CliError};
use crate::cli::usage::Usage;
use crate::engine::addendum::Addendum;
use crate::probe::snapshot::{Depth, Expected, NodeId, Snapshot};
use crate::questions::other_restarts;
use crate::questions::since::{NODES_CHANGED, other_cluster};

#[derive(Debug, Clone, Default)]
pub(super) struct Unattended {
    any_order: bool,
    is_strict: bool,
    is_repeated_on_hosts: bool,
    installed_as: Option<String>,
    /// The snapshot in `--alone-since`.
    previous: Option<Arc<Snapshot>>,
    own_restarts: BTreeSet<NodeId>,
}

impl Unattended {
    pub(super) fn read(flags: &UnattendedFlags) -> Result<Self, CliError> {
        let previous = match &flags.alone_since {
            Some(file) => Some(Arc::new(config::recording("--alone-since", file, Depth::Stage)?)),
            None => None,
        };
        Ok(Self {
            any_order: flags.any_order,
            is_strict: flags.strict,
            is_repeated_on_hosts: flags.repeated_on_hosts,
            installed_as: flags.installed_as.as_deref().map(without_links),
            previous,
            own_restarts: flags.own_restarts.clone().unwrap_or_default(),
        })
    }

    pub(super) fn declare(&self, expected: &mut Expected) {
        expected.any_order = self.any_order;
        if self.any_order {
            // The config file can have `at-once` for other automation.
            expected.at_once = None;
        }
        expected.is_strict = self.is_strict;
        expected.is_repeated_on_hosts = self.is_repeated_on_hosts;
        expected.installed_as.clone_from(&self.installed_as);
        expected.own_restarts.clone_from(&self.own_restarts);
    }

    /// Adds the restarts by others to what the other flags contribute to the answer.
    pub(super) fn add_to(&self, mut addendum: Addendum, current: &Snapshot) -> Result<Addendum, CliError> {
        let Some(previous) = &self.previous else {
            return Ok(addendum);
        };
        if let Some(id) = other_cluster(previous, current) {
            return Err(Usage::invalid("alone-since", format!("this is a snapshot of another cluster, {id}")).into());
        }
        if !self.own_restarts.is_empty() {
            // The first answer of the loop had the changes of `--since`. Now that warning would list its own restarts.
            addendum.warnings.retain(|warning| warning.id != NODES_CHANGED.id);
        }
        Ok(other_restarts::addendum(previous, current).and(addendum))
    }
}

/// A template can name a file that doesn't exist yet. Such a path remains unchanged.
fn without_links(path: &Path) -> String {
    let real = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    real.display().to_string()
}

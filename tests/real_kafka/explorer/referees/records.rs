//! No acknowledged record is lost, unless a disturbance destroyed its last copy.

use std::fs;
use std::path::Path;

use super::clients::{Records, leaders};
use crate::explorer::deployment::Deployment;
use crate::harness::ask;

/// The records aren't compressed, so a search in the segments finds them.
pub(super) fn forget_without_copy(acknowledged: &mut Records, deployment: &Deployment) {
    for ((topic, index), records) in acknowledged {
        let directories = deployment
            .brokers()
            .into_iter()
            .map(|id| deployment.lab.data(id).join(format!("{topic}-{index}")));
        let segments: Vec<u8> = directories.flat_map(|directory| segments(&directory)).collect();
        records.retain(|record| segments.windows(record.len()).any(|bytes| bytes == record));
    }
}

fn segments(directory: &Path) -> Vec<u8> {
    let files = fs::read_dir(directory)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    let segments = files.filter(|file| file.extension().is_some_and(|extension| extension == "log"));
    segments.flat_map(|file| fs::read(file).unwrap_or_default()).collect()
}

/// Reads every partition from its beginning.
pub(super) fn compare(acknowledged: &Records, deployment: &Deployment) -> Result<(), String> {
    let leaders = leaders(deployment, &acknowledged.keys().cloned().collect(), 0);
    for (partition @ (topic, index), records) in acknowledged {
        let leader = leaders
            .get(partition)
            .ok_or_else(|| format!("{topic}-{index} has no leader"))?;
        let stored = ask::values(*leader, topic, *index).map_err(|error| format!("{topic}-{index}: {error}"))?;
        let lost = records.iter().filter(|record| !stored.contains(record)).count();
        if lost > 0 {
            return Err(format!(
                "{lost} of {} records are missing in {topic}-{index}",
                records.len()
            ));
        }
    }
    Ok(())
}

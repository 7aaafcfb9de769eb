//! The loop, the role and the templates take a cluster on real hosts through each step, with the commands of the manual.

mod accidents;
mod at_once;
mod failed_starts;
mod init_scripts;
mod manual;
mod monitor;
mod program;
mod protocol;
pub(crate) mod role;
mod serial;
mod services;
mod shared_hosts;
mod stuck_leader;
mod templates;
mod whole_road;

use crate::harness::site::{BROKERS, Site};

const LEADER_LAST: [i32; 3] = [3001, 3003, 3002];

/// `take` gets each stage, with the nodes that must restart for it.
fn migrate(site: &Site, mut take: impl FnMut(&str, &[i32])) {
    for (stage, nodes) in [
        ("brokers-in-migration", BROKERS),
        ("brokers-migrated", BROKERS),
        ("finalized", LEADER_LAST),
    ] {
        if stage == "finalized" {
            site.put_leader_in_the_middle();
        }
        take(stage, &nodes);
        site.until(&format!("stage {stage} --health"), 0);
    }
}

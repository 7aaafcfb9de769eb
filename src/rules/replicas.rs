//! Rules about partitions and their replicas: leaders, in-sync replicas, placement and disks.

pub mod disks;
mod followers;
pub mod in_sync;
pub mod last_copy;
pub mod leaders;
pub(crate) mod lost_disk;
pub(crate) mod outdated;
pub mod placement;
pub mod reassignments;
pub mod rescue;
pub mod stray_directories;
pub mod stray_records;
pub mod stuck_leader;
pub mod throttles;

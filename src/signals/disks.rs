//! The free space of the brokers' log directories, which they report from Kafka 3.3 on (KIP-827).

use std::fmt;

use crate::facts::view::ClusterView;
use crate::probe::snapshot::{Disk, NodeId};

/// A number of bytes, printed with a decimal unit.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Size(pub(crate) u64);

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let units = [(1_000_000_000_000, "TB"), (1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB")];
        let (factor, unit) = units.into_iter().find(|(factor, _)| self.0 >= *factor).unwrap_or((1, "bytes"));
        match (self.0 / factor, self.0 % factor * 10 / factor) {
            (whole @ ..10, tenths @ 1..) => write!(f, "{whole}.{tenths} {unit}"),
            (whole, _) => write!(f, "{whole} {unit}"),
        }
    }
}

/// A few segments of Kafka's default size.
const RESERVE_BYTES: u64 = 5_000_000_000;

/// With less free space, a disk is almost full: 5 GB, but at least 2% and at most 10% of the disk. A fixed 10% would
/// be reached on many laptops and CI machines, whose disks Kafka shares with other data.
pub(crate) fn reserve(disk: &Disk) -> u64 {
    RESERVE_BYTES.clamp(disk.total / 50, disk.total / 10)
}

pub(crate) fn almost_full<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = (NodeId, &'a Disk)> {
    let brokers = view.index.brokers.iter().flat_map(|(id, nodes)| nodes.iter().map(|node| (*id, *node)));
    let disks =
        brokers.flat_map(|(id, node)| node.log_dirs.result.iter().flat_map(|it| &it.disks).map(move |it| (id, it)));
    disks.filter(|(_, disk)| disk.usable < reserve(disk))
}

/// For example `1.8 MB of 40 MB free in /data`.
pub(crate) fn free_space(Disk { path, total, usable }: &Disk) -> String {
    format!("{} of {} free in {path}", Size(*usable), Size(*total))
}

//! The rules for a file that are also run outside their checks, and what for.

use crate::rules::server_file::{
    FindFlaws, access, cluster, disks, gains, host, keystores, logins, mode, plug_ins, records, validity,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Use {
    /// The rule only needs the lines of the file, so it can judge a repair. The number is the rank of its check's group.
    Repair(usize),
    /// Its doubts can also be listed on another host than that of the node.
    AnyHost,
    /// The running node can rebut its objections.
    Control,
}

/// The number of ranks in [`Use::Repair`].
pub(super) const RANKS: usize = 5;

const RULES: [(FindFlaws, &[Use]); 12] = [
    (mode::flaws, &[Use::Repair(0), Use::AnyHost]),
    (validity::flaws, &[Use::Repair(1), Use::AnyHost, Use::Control]),
    (cluster::flaws, &[Use::Repair(2), Use::AnyHost, Use::Control]),
    (disks::dropped_directories, &[Use::Repair(2)]),
    (keystores::missing_stores, &[Use::Repair(2)]),
    (keystores::listener_flaws, &[Use::Control]),
    (host::refused, &[Use::Control]),
    (logins::flaws, &[Use::Repair(3), Use::AnyHost]),
    (records::flaws, &[Use::Repair(4)]),
    (gains::flaws, &[Use::Repair(4)]),
    (plug_ins::flaws, &[Use::AnyHost]),
    (access::flaws, &[Use::Repair(4)]),
];

pub(crate) fn rules(purpose: Use) -> impl Iterator<Item = FindFlaws> {
    RULES
        .into_iter()
        .filter(move |(_, uses)| uses.contains(&purpose))
        .map(|(find, _)| find)
}

//! The way to a newer release of Kafka.

use crate::migration::evaluate::upgrade::upgrade;
use crate::migration::gates::{Answer, Question};
use crate::migration::stages::check::Subjects;
use crate::migration::stages::upgrade_to_3_9::UPGRADE_TO_3_9;
use crate::probe::snapshot::Depth;

pub static UPGRADE: Question = Question {
    only: Some(Subjects::Nodes),
    depth: Depth::Upgrade,
    ..Question::new(
        &crate::migration::stages::upgrade::UPGRADE,
        Answer::Release(|to, only, snapshot| {
            let gate = if to.minor() < (4, 0) { &UPGRADE_TO_3_9 } else { &crate::migration::stages::upgrade::UPGRADE };
            upgrade(gate, Some(to), only, snapshot)
        }),
    )
};

/// The last step, which can't be undone.
pub static FINALIZE_UPGRADE: Question = Question {
    depth: Depth::Upgrade,
    ..Question::new(
        &crate::migration::stages::upgrade::FINALIZE_UPGRADE,
        Answer::Cluster(|only, snapshot| {
            upgrade(&crate::migration::stages::upgrade::FINALIZE_UPGRADE, None, only, snapshot)
        }),
    )
};

//! The way to a newer release of Kafka.

use crate::checks::Subjects;
use crate::probe::snapshot::Depth;
use crate::questions::upgrade::old_clients::upgrade;
use crate::questions::upgrade::to_kafka_3_9::UPGRADE_TO_3_9;
use crate::questions::{Answer, Question};

pub static UPGRADE: Question = Question {
    only: Some(Subjects::Nodes),
    depth: Depth::Upgrade,
    ..Question::new(
        &crate::questions::upgrade::to_kafka_4::UPGRADE,
        Answer::Release(|to, only, snapshot| {
            let gate =
                if to.minor() < (4, 0) { &UPGRADE_TO_3_9 } else { &crate::questions::upgrade::to_kafka_4::UPGRADE };
            upgrade(gate, Some(to), only, snapshot)
        }),
    )
};

/// The last step, which can't be undone.
pub static FINALIZE_UPGRADE: Question = Question {
    depth: Depth::Upgrade,
    ..Question::new(
        &crate::questions::upgrade::to_kafka_4::FINALIZE_UPGRADE,
        Answer::Cluster(|only, snapshot| {
            upgrade(&crate::questions::upgrade::to_kafka_4::FINALIZE_UPGRADE, None, only, snapshot)
        }),
    )
};

//! What an operator does without asking a gate. A second operator then arrives with only `status`.

use std::ops::RangeInclusive;

use fastrand::Rng;

use crate::explorer::content;
use crate::explorer::deployment::{Deployment, PATIENCE};
use crate::explorer::mistakes::Mistake;
use crate::harness::ask;
use crate::harness::lab::ZOOKEEPER_IDS;
use crate::harness::polling::require;
use crate::harness::zookeeper::ZooKeeper;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Episode {
    /// The brokers restart while the dual write is stalled. Nothing seems wrong until the rollback, some steps later.
    ForgottenStall,
    /// A rollback ends after the deletion of `/controller`, and the team decides to migrate after all.
    HalfDoneRollback,
    /// A node restarts with this mistake.
    Blunder(Mistake),
    /// ZooKeeper gets its data from before the first controller.
    RestoredZookeeper,
    /// One broker returns from KRaft, and the migration then continues.
    ChangeOfMind,
}

const ALL: [Episode; 10] = [
    Episode::ForgottenStall,
    Episode::HalfDoneRollback,
    Episode::Blunder(Mistake::MissingAuthorizer),
    Episode::RestoredZookeeper,
    Episode::ChangeOfMind,
    Episode::Blunder(Mistake::OldProtocol),
    Episode::Blunder(Mistake::OtherVoters),
    Episode::Blunder(Mistake::MissingListenerName),
    Episode::Blunder(Mistake::OtherChroot),
    Episode::Blunder(Mistake::OtherProtocol),
];

impl Episode {
    /// The last digit of the seed chooses the first episode, so ten seeds in a row have all of them.
    pub(super) fn story(seed: u64, random: &mut Rng) -> impl Iterator<Item = Self> + use<> {
        let mut random = random.fork();
        [ALL[(seed % 10) as usize]]
            .into_iter()
            .chain(std::iter::repeat_with(move || ALL[random.usize(..ALL.len())]))
    }

    /// How many restarts of the three brokers come first. Three complete the metadata migration, and six begin the soak
    /// period.
    pub(super) fn restarts(self) -> RangeInclusive<usize> {
        match self {
            Self::ForgottenStall => 6..=6,
            Self::HalfDoneRollback => 3..=3,
            Self::RestoredZookeeper | Self::Blunder(Mistake::MissingAuthorizer) => 3..=6,
            Self::ChangeOfMind => 4..=6,
            Self::Blunder(_) => 1..=5,
        }
    }

    /// Returns a new topic that must survive.
    pub(super) fn happen(self, deployment: &mut Deployment, name: String) -> Option<String> {
        match self {
            Self::ForgottenStall => stall(deployment),
            Self::HalfDoneRollback => {
                deployment.stop(&deployment.controllers());
                assert!(zookeeper(deployment).delete("/controller").expect("ZooKeeper responds"));
                return Some(create_topic(deployment, name));
            }
            Self::Blunder(mistake) => blunder(deployment, mistake),
            Self::RestoredZookeeper => {
                let topic = create_topic(deployment, name);
                deployment.stop(&ZOOKEEPER_IDS[..1]);
                deployment.lab.paste(
                    ZOOKEEPER_IDS[0],
                    &format!("cd {} && rm -r data && cp -r backup data", ZOOKEEPER_IDS[0]),
                );
                deployment.lab.start(ZOOKEEPER_IDS[0]);
                return Some(topic);
            }
            Self::ChangeOfMind => {}
        }
        None
    }
}

/// ZooKeeper can be copied while it runs.
pub(super) fn back_up_zookeeper(deployment: &Deployment) {
    deployment.lab.paste(
        ZOOKEEPER_IDS[0],
        &format!("cd {} && rm -rf backup && cp -r data backup", ZOOKEEPER_IDS[0]),
    );
}

fn zookeeper(deployment: &Deployment) -> ZooKeeper {
    ZooKeeper {
        server: deployment.zookeeper_connect().parse().expect("one server"),
        limit: PATIENCE,
    }
}

fn create_topic(deployment: &Deployment, name: String) -> String {
    content::create_topics(deployment, &[(name.clone(), vec![deployment.brokers()], None)]);
    deployment
        .lab
        .eventually(|| require(deployment.lab.write(&name), || format!("{name} refuses records")));
    name
}

/// The next active controller writes all changes of a partition at once, so the version of its znode falls behind.
fn stall(deployment: &mut Deployment) {
    deployment.stop(&ZOOKEEPER_IDS[..1]);
    for id in deployment.brokers() {
        deployment.stop(&[id]);
        deployment.lab.start(id);
        deployment
            .await_ready(&[id], PATIENCE)
            .expect("a KRaft broker needs no ZooKeeper");
        deployment.lab.eventually(|| {
            let metadata = ask::metadata(deployment.lab.broker(id)).map_err(|error| error.to_string())?;
            require(
                ask::partitions(&metadata).all(|it| it.isr_nodes.len() == it.replica_nodes.len()),
                || "a replica lags".to_owned(),
            )
        });
    }
    for id in deployment.controllers() {
        deployment.lab.kill(id);
    }
    for id in [vec![ZOOKEEPER_IDS[0]], deployment.controllers()].concat() {
        deployment.lab.start(id);
    }
    deployment
        .await_ready(&deployment.controllers(), PATIENCE)
        .expect("controllers");
}

fn blunder(deployment: &mut Deployment, mistake: Mistake) {
    let nodes = if mistake == Mistake::MissingAuthorizer {
        deployment.controllers()
    } else {
        deployment.brokers()
    };
    let node = nodes
        .into_iter()
        .rfind(|id| deployment.has_migration_flag(*id))
        .expect("a node with the migration flag");
    deployment.stop(&[node]);
    deployment.wrong_line = mistake.make(deployment, node);
    deployment.lab.start(node);
    // The node can exit or hang.
    _ = deployment.await_ready(&[node], PATIENCE / 8);
}

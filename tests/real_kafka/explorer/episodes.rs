//! What an operator does without asking a gate. A second operator then arrives with only `status`.

use std::ops::RangeInclusive;

use fastrand::Rng;

use crate::explorer::content;
use crate::explorer::mistakes::Mistake;
use crate::explorer::site::{PATIENCE, Site};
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
    pub(super) fn happen(self, site: &mut Site, name: String) -> Option<String> {
        match self {
            Self::ForgottenStall => stall(site),
            Self::HalfDoneRollback => {
                site.stop(&site.controllers());
                assert!(zookeeper(site).delete("/controller").expect("ZooKeeper responds"));
                return Some(create_topic(site, name));
            }
            Self::Blunder(mistake) => blunder(site, mistake),
            Self::RestoredZookeeper => {
                let topic = create_topic(site, name);
                site.stop(&ZOOKEEPER_IDS[..1]);
                site.lab.paste(
                    ZOOKEEPER_IDS[0],
                    &format!("cd {} && rm -r data && cp -r backup data", ZOOKEEPER_IDS[0]),
                );
                site.lab.start(ZOOKEEPER_IDS[0]);
                return Some(topic);
            }
            Self::ChangeOfMind => {}
        }
        None
    }
}

/// ZooKeeper can be copied while it runs.
pub(super) fn back_up_zookeeper(site: &Site) {
    site.lab.paste(
        ZOOKEEPER_IDS[0],
        &format!("cd {} && rm -rf backup && cp -r data backup", ZOOKEEPER_IDS[0]),
    );
}

fn zookeeper(site: &Site) -> ZooKeeper {
    ZooKeeper {
        server: site.zookeeper_connect().parse().expect("one server"),
        limit: PATIENCE,
    }
}

fn create_topic(site: &Site, name: String) -> String {
    content::create_topics(site, &[(name.clone(), vec![site.brokers()], None)]);
    site.lab
        .eventually(|| require(site.lab.write(&name), || format!("{name} refuses records")));
    name
}

/// The next active controller writes all changes of a partition at once, so the version of its znode falls behind.
fn stall(site: &mut Site) {
    site.stop(&ZOOKEEPER_IDS[..1]);
    for id in site.brokers() {
        site.stop(&[id]);
        site.lab.start(id);
        site.await_ready(&[id], PATIENCE)
            .expect("a KRaft broker needs no ZooKeeper");
        site.lab.eventually(|| {
            let metadata = ask::metadata(site.lab.broker(id)).map_err(|error| error.to_string())?;
            require(
                ask::partitions(&metadata).all(|it| it.isr_nodes.len() == it.replica_nodes.len()),
                || "a replica lags".to_owned(),
            )
        });
    }
    for id in site.controllers() {
        site.lab.kill(id);
    }
    for id in [vec![ZOOKEEPER_IDS[0]], site.controllers()].concat() {
        site.lab.start(id);
    }
    site.await_ready(&site.controllers(), PATIENCE).expect("controllers");
}

fn blunder(site: &mut Site, mistake: Mistake) {
    let nodes = if mistake == Mistake::MissingAuthorizer {
        site.controllers()
    } else {
        site.brokers()
    };
    let node = nodes
        .into_iter()
        .rfind(|id| site.has_migration_flag(*id))
        .expect("a node with the migration flag");
    site.stop(&[node]);
    site.wrong_line = mistake.make(site, node);
    site.lab.start(node);
    // The node can exit or hang.
    _ = site.await_ready(&[node], PATIENCE / 8);
}

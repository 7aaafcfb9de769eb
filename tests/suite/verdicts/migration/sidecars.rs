//! `scripts/sidecar.sh` as a model, on every broker of a simulated cluster. The scripts are delayed, crash at any
//! point, and run twice on a node. They never take two brokers with a common partition down at once, and always
//! finish.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use kraft_check::facts::subject::Subject;
use kraft_check::framework::step::Stage;
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Depth, Expected, NodeId, Snapshot};
use kraft_check::questions::migration::gates::needs_health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::Verdict;
use kraft_check::simulator::topics::{Partition, Topic};
use kraft_check::simulator::{Mode, SharedCluster, Version};
use support::random::number;
use support::simulated::{Fate, Simulated, cluster, gate_plan, probe_at, two_probes};
use tokio::task::LocalSet;
use tokio::time::{Instant, sleep};

use crate::harness::gates::gate;
use crate::verdicts::migration::histories::try_random;

/// Rolling restarts in a full run. A slice does ten times as many.
const ROLLS: u32 = 1_000;
/// Each migration has two rolling restarts.
const ROLLS_PER_MIGRATION: u32 = 2;
/// The longest pause between two runs. With shorter ones, the test mostly waits for other nodes.
const PAUSE_MS: u64 = 200_000;
/// In simulated time. Without delays and crashes, a migration takes some minutes.
const PATIENCE: Duration = Duration::from_hours(12);

#[derive(Clone, Copy)]
struct Fleet {
    brokers: NodeId,
    scripts_per_broker: usize,
    at_once: Option<usize>,
}

struct World {
    fleet: Fleet,
    cluster: SharedCluster,
    network: Arc<ConnectionPool>,
    plan: Plan,
    expected: Expected,
    /// The lock files, and the modes in the properties files.
    locked: RefCell<BTreeSet<NodeId>>,
    files: RefCell<BTreeMap<NodeId, Mode>>,
    random: RefCell<fastrand::Rng>,
    /// In percent, for each step of a script.
    crashes: u8,
    has_ended: Cell<bool>,
    /// After a broker has crashed or a topic was created, an earlier answer can be outdated.
    is_disturbed: Cell<bool>,
    /// Whether a gate has opened while another broker was down.
    has_overlapped: Cell<bool>,
}

/// Ends a run of the script.
struct Crash;

impl World {
    fn new(fleet: Fleet, seed: u64) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let versions: Vec<Version> = Version::ALL
            .into_iter()
            .filter(|version| *version >= Version::V3_7)
            .collect();
        let version = versions[random.usize(0..versions.len())];
        let mut cluster = cluster(version, fleet.brokers, 3, random.u64(..));
        for (id, broker) in &mut cluster.brokers {
            broker.rack = Some(format!("rack-{}", id % 3));
        }
        cluster.start_controllers();
        let cluster = SharedCluster::new(cluster);
        let network = Simulated::new(cluster.clone(), Box::new(|| Fate::Calm));
        let brokers = (1..=fleet.brokers).collect();
        let controllers = (3001..=3003).collect();
        Self {
            fleet,
            cluster,
            network: Arc::new(ConnectionPool::new(network)),
            plan: gate_plan(&brokers, &controllers, false),
            files: RefCell::new(brokers.iter().map(|id| (*id, Mode::Zookeeper)).collect()),
            expected: Expected {
                brokers: Some(brokers),
                at_once: fleet.at_once,
                ..Expected::default()
            },
            locked: RefCell::default(),
            crashes: [0, 1, 10][random.usize(0..3)],
            random: RefCell::new(random),
            has_ended: Cell::new(false),
            is_disturbed: Cell::new(false),
            has_overlapped: Cell::new(false),
        }
    }

    /// One run of the script after the other.
    async fn sidecar(self: Rc<Self>, id: NodeId) {
        while !self.has_ended.get() {
            if self.locked.borrow_mut().insert(id) {
                // The kernel releases the lock of a process that has crashed.
                let _ = self.run(id).await;
                self.locked.borrow_mut().remove(&id);
            }
            self.delay(PAUSE_MS).await;
        }
    }

    async fn run(&self, id: NodeId) -> Result<(), Crash> {
        if !self.cluster.with(|cluster| cluster.brokers[&id].up) {
            self.start(id);
        }
        for (stage, mode) in [(STAGES[1], Mode::Migration), (STAGES[2], Mode::Kraft)] {
            match self.ask(stage, id).await {
                Verdict::Done => continue,
                Verdict::Complete => {
                    self.assert_may_stop(id);
                    self.has_overlapped
                        .set(self.has_overlapped.get() || !self.others_down(id).is_empty());
                }
                _ => return Ok(()),
            }
            self.step().await?;
            self.files.borrow_mut().insert(id, mode);
            self.step().await?;
            self.stop(id);
            self.step().await?;
            self.start(id);
            // The script waits for the broker, and keeps the lock.
            self.step().await?;
        }
        Ok(())
    }

    /// As `kraft-check gate STAGE broker/ID`.
    async fn ask(&self, stage: &'static Stage, id: NodeId) -> Verdict {
        let node = Subject::Broker(id);
        let cheap = Plan {
            depth: Depth::Stage,
            ..self.plan.clone()
        };
        let probes = vec![probe_at(&self.network, &cheap).await];
        let expected = self.expected.clone();
        let mut snapshot = Snapshot {
            depth: Depth::Stage,
            expected,
            metric_names: Vec::new(),
            probes,
        };
        if needs_health(stage, node, &snapshot) {
            snapshot = two_probes(&self.network, &self.plan, &self.expected).await;
        }
        gate(stage, Some(node), &snapshot).verdict
    }

    /// Takes some time, sometimes very long, and can be the last one.
    async fn step(&self) -> Result<(), Crash> {
        let longest = if self.random.borrow_mut().u8(0..10) == 0 {
            600_000
        } else {
            5_000
        };
        self.delay(longest).await;
        let crashes = self.random.borrow_mut().u8(0..100) < self.crashes;
        if crashes { Err(Crash) } else { Ok(()) }
    }

    async fn delay(&self, longest_ms: u64) {
        let ms = self.random.borrow_mut().u64(0..longest_ms);
        sleep(Duration::from_millis(ms)).await;
    }

    /// A broker crashes, and later a topic gets replicas on any two brokers.
    async fn disturb(self: Rc<Self>) {
        let any_broker = || self.random.borrow_mut().i32(1..=self.fleet.brokers);
        self.delay(1_000_000).await;
        self.is_disturbed.set(true);
        self.cluster.with(|cluster| cluster.stop(any_broker()));
        self.delay(1_000_000).await;
        let replicas = Vec::from_iter(BTreeSet::from([any_broker(), any_broker()]));
        let partition = Partition {
            leader: Some(replicas[0]),
            in_sync: replicas.clone(),
            replicas,
            ..Partition::default()
        };
        self.cluster.with(|cluster| {
            Arc::make_mut(&mut cluster.topics).push(Topic {
                name: "late",
                min_in_sync: 1,
                partitions: vec![partition],
            });
        });
    }

    fn others_down(&self, id: NodeId) -> Vec<NodeId> {
        self.cluster.with(|cluster| {
            cluster
                .brokers
                .iter()
                .filter(|(other, it)| **other != id && !it.up)
                .map(|(id, _)| *id)
                .collect()
        })
    }

    fn assert_may_stop(&self, id: NodeId) {
        let down = self.others_down(id);
        let shares_partition = self.cluster.with(|cluster| {
            let mut replicas = cluster
                .topics
                .iter()
                .flat_map(|topic| &topic.partitions)
                .map(|it| &it.replicas);
            replicas.any(|replicas| replicas.contains(&id) && down.iter().any(|other| replicas.contains(other)))
        });
        let has_room = down.len() < self.fleet.at_once.unwrap_or(1);
        assert!(
            has_room && !shares_partition,
            "broker {id} may stop while {down:?} are down"
        );
    }

    fn stop(&self, id: NodeId) {
        if !self.is_disturbed.get() {
            self.assert_may_stop(id);
        }
        self.cluster.with(|cluster| cluster.stop(id));
    }

    fn start(&self, id: NodeId) {
        let mode = self.files.borrow()[&id];
        self.cluster.with(|cluster| cluster.restart_broker(id, mode));
    }

    fn is_migrated(&self) -> bool {
        self.cluster.with(|cluster| {
            (1..=self.fleet.brokers).all(|id| cluster.brokers[&id].mode == Mode::Kraft && cluster.is_listening(id))
        })
    }
}

/// Returns whether a gate has opened while another broker was down.
fn run(fleet: Fleet, seed: u64) -> bool {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .start_paused(true)
        .build();
    LocalSet::new().block_on(&runtime.expect("a runtime"), async {
        let world = Rc::new(World::new(fleet, seed));
        if fleet.at_once.is_some() && seed.is_multiple_of(2) {
            tokio::task::spawn_local(Rc::clone(&world).disturb());
        }
        // All scripts start at the same time, while no broker is registered yet.
        for id in (0..fleet.scripts_per_broker).flat_map(|_| 1..=fleet.brokers) {
            tokio::task::spawn_local(Rc::clone(&world).sidecar(id));
        }
        let began = Instant::now();
        while !world.is_migrated() {
            assert!(
                began.elapsed() < PATIENCE,
                "seed {seed}: the scripts don't finish: {:?}",
                world.files
            );
            sleep(Duration::from_secs(5)).await;
        }
        world.has_ended.set(true);
        world.has_overlapped.get()
    })
}

/// Returns the number of migrations in which restarts have overlapped.
fn migrate(fleet: Fleet) -> u32 {
    let overlaps = AtomicU32::new(0);
    let count = |seed| _ = overlaps.fetch_add(run(fleet, seed).into(), Ordering::Relaxed);
    match number("KRAFT_CHECK_ROLL") {
        Some(seed) => count(seed),
        None => try_random(ROLLS / ROLLS_PER_MIGRATION, count),
    }
    overlaps.into_inner()
}

#[test]
fn sidecars_restart_one_broker_at_a_time_and_finish() {
    assert_eq!(
        migrate(Fleet {
            brokers: 3,
            scripts_per_broker: 2,
            at_once: None
        }),
        0
    );
}

#[test]
fn sidecars_restart_only_brokers_without_a_common_partition_together() {
    let overlaps = migrate(Fleet {
        brokers: 6,
        scripts_per_broker: 1,
        at_once: Some(3),
    });
    println!("restarts overlapped in {overlaps} migrations");
    assert!(overlaps > 0, "no gate opened while another broker was down");
}

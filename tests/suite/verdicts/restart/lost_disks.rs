//! Brokers stop, and their disks come back in any state. No open gate and no start by `sidecar.sh` may delete a record that
//! another disk still has. `tests/real_kafka/health/replaced_disks.rs` shows the same on real Kafka.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use kraft_check::engine::addendum::Addendum;
use kraft_check::facts::subject::Subject::{self, Broker};
use kraft_check::kafka::server_properties::Obstacle;
use kraft_check::probe::snapshot::trial::{Directory, DirectoryContent, DiskUsage, Host, NodeProcess};
use kraft_check::probe::snapshot::{NodeId, NodeKind, Snapshot, Waiver};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::{status, status_with_file};
use kraft_check::render::{Format, Style, render};
use kraft_check::report::{Report, UnattendedStart, Verdict};
use kraft_check::simulator::topics::Partition;
use kraft_check::simulator::{Cluster, Mode};
use support::answers::printed_acceptances;
use support::simulated::situations::{BROKERS, CONTROLLERS, clusters};

use crate::harness::acceptance::{accepting, assert_needs_acceptance};
use crate::harness::gates::{gate, restart, rollback};
use crate::harness::next_file::trial;
use crate::harness::worded::{Worded, conditional_commands};
use crate::verdicts::migration::histories::try_random;
use crate::verdicts::restart::step_by_start::{in_phase, observe};
use crate::verdicts::upgrade::to_kafka_4::nodes;
use support::simulated::hosts::{meta_properties, on_host, partitions, subject};

/// Outages in a full run.
const OUTAGES: u32 = 6_000;
/// After this time, the cluster has noticed a stop or a start.
const SETTLE_MS: u64 = 20_000;
/// The partition that a half-copied disk lacks.
const UNCOPIED: &str = "orders-0";

type Ask<'a> = &'a dyn Fn(&Snapshot) -> Report;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Disk {
    Whole,
    Empty,
    /// Empty, but with a `meta.properties`.
    Formatted,
    WithoutPartition,
    WithoutMeta,
    OfOtherCluster,
}

#[derive(Clone)]
pub(super) struct World {
    /// The files of the nodes are those of this cluster.
    healthy: Cluster,
    cluster: Cluster,
    /// The disks of the stopped brokers.
    disks: BTreeMap<NodeId, Disk>,
    /// The partitions whose records each broker has.
    records: BTreeSet<(String, NodeId)>,
}

impl World {
    fn new(mut healthy: Cluster) -> Self {
        healthy.advance(SETTLE_MS);
        let replicas = |(name, it): (String, Partition)| it.replicas.into_iter().map(move |id| (name.clone(), id));
        Self {
            records: partitions(&healthy).into_iter().flat_map(replicas).collect(),
            cluster: healthy.clone(),
            healthy,
            disks: BTreeMap::new(),
        }
    }

    fn stop(&mut self, id: NodeId, disk: Disk) {
        self.cluster.stop(id);
        self.disks.insert(id, disk);
        self.records.retain(|(name, broker)| match disk {
            _ if *broker != id => true,
            Disk::Whole | Disk::WithoutMeta => true,
            Disk::WithoutPartition => name != UNCOPIED,
            Disk::Empty | Disk::Formatted | Disk::OfOtherCluster => false,
        });
    }

    /// The followers copy their leader, also if it has nothing. Returns the partitions whose records they delete.
    fn settle(&mut self) -> Vec<String> {
        self.cluster.advance(SETTLE_MS);
        let mut deleted = Vec::new();
        for (name, partition) in partitions(&self.cluster) {
            let is_running =
                |id: &NodeId| self.cluster.brokers[id].up && self.cluster.brokers[id].metadata_cache.is_some();
            let Some(leader) = partition.leader.filter(is_running) else {
                continue;
            };
            if self.records.contains(&(name.clone(), leader)) {
                let followers = partition.in_sync.iter().copied().filter(is_running);
                self.records.extend(followers.map(|id| (name.clone(), id)));
            } else if self.records.iter().any(|(other, _)| *other == name) {
                deleted.push(name);
            }
        }
        deleted
    }

    fn start(&mut self, id: NodeId) {
        match self.healthy.brokers.get(&id) {
            Some(broker) => self.cluster.restart_broker(id, broker.mode),
            None => self
                .cluster
                .restart_controller(id, self.healthy.quorum.controllers[&id].flag),
        }
        self.disks.remove(&id);
    }

    fn stopped_controllers(&self) -> Vec<NodeId> {
        let is_down = |id: &NodeId| self.healthy.is_listening(*id) && !self.cluster.is_listening(*id);
        CONTROLLERS.into_iter().filter(is_down).collect()
    }

    /// What the start of this broker deletes, at the latest when the controllers are back.
    fn deleted_by_start(&self, id: NodeId) -> Vec<String> {
        if self.disks[&id] == Disk::OfOtherCluster {
            // Kafka exits.
            return Vec::new();
        }
        let mut world = self.clone();
        for node in self.stopped_controllers().into_iter().chain([id]) {
            world.start(node);
        }
        world.settle()
    }

    /// What kraft-check finds on the host of this node. `of_file` runs with its next file.
    fn on_host(&self, snapshot: &Snapshot, id: NodeId, of_file: &Cluster) -> Snapshot {
        let mut snapshot = on_host(snapshot.clone(), id, of_file, &self.cluster);
        let disk = self.disks.get(&id).copied().unwrap_or(Disk::Whole);
        let is_blank = matches!(disk, Disk::Empty | Disk::Formatted);
        let host = trial(&mut snapshot).host.as_mut().expect("a host");
        host.directories = vec![Directory {
            path: "/var/lib/kafka".to_owned(),
            content: match disk {
                Disk::Empty | Disk::WithoutMeta => DirectoryContent::WithoutMeta,
                Disk::OfOtherCluster => meta_properties(id, "another-cluster"),
                _ => meta_properties(id, &self.cluster.cluster_id),
            },
            usage: DiskUsage {
                has_data: !is_blank,
                lacks_checkpoint: is_blank,
                ..DiskUsage::default()
            },
        }];
        let own = self.records.iter().filter(|(_, broker)| *broker == id);
        host.degraded_partitions = own.map(|(name, _)| name.clone()).collect();
        host.lost_partitions = BTreeSet::from_iter((disk == Disk::WithoutPartition).then(|| UNCOPIED.to_owned()));
        snapshot
    }

    pub(super) async fn with_own_file(&self, id: NodeId) -> Snapshot {
        self.on_host(&observe(&self.cluster).await, id, &self.healthy)
    }

    /// The questions that say yes to the start of this broker.
    fn open_gates(&self, snapshot: &Snapshot, id: NodeId, at_once: Option<usize>) -> Vec<String> {
        let mut snapshot = accepting(snapshot.clone(), [Waiver::Id("process-ended")]);
        snapshot.expected.at_once = at_once;
        snapshot.expected.any_order = at_once.is_none();
        let node = Some(Broker(id));
        let gates: [(Mode, Ask<'_>); 4] = [
            (self.healthy.brokers[&id].mode, &|it| restart(&[Broker(id)], it)),
            (Mode::Migration, &|it| gate(STAGES[1], node, it)),
            (Mode::Kraft, &|it| gate(STAGES[2], node, it)),
            (Mode::Migration, &|it| rollback(node, it)),
        ];
        let mut open = Vec::new();
        for (mode, ask) in gates {
            let mut of_file = self.healthy.clone();
            of_file.restart_broker(id, mode);
            let answers = [ask(&snapshot), ask(&self.on_host(&snapshot, id, &of_file))];
            let answers = answers.into_iter().filter(|it| it.verdict == Verdict::Complete);
            open.extend(answers.map(|it| format!("{:?}: {}", it.question, it.summary)));
        }
        open
    }

    /// The script of a controller whose file finalizes the migration first asks the gate of that step.
    fn may_continue_finalizing(&self, id: NodeId, snapshot: &Snapshot) -> bool {
        self.healthy.quorum.controllers.get(&id).is_some_and(|it| !it.flag)
            && gate(STAGES[3], Some(subject(id)), snapshot).verdict == Verdict::Complete
    }

    /// Runs the scripts of all stopped nodes, until none of them starts its node. Returns the reasons of the others.
    async fn run_sidecars(&mut self, random: &mut fastrand::Rng) -> Vec<String> {
        let mut down: Vec<NodeId> = self.disks.keys().copied().chain(self.stopped_controllers()).collect();
        random.shuffle(&mut down);
        let mut refusals = Vec::new();
        while refusals.len() < 2 * down.len() {
            let id = down.remove(0);
            let snapshot = self.with_own_file(id).await;
            let answer = restart(&[subject(id)], &snapshot);
            let may_start = self.may_continue_finalizing(id, &snapshot)
                || answer.unattended_start == Some(UnattendedStart::Allowed);
            if may_start && self.disks.get(&id) != Some(&Disk::OfOtherCluster) {
                println!("{id} starts: {}", answer.summary);
                self.start(id);
                refusals.clear();
            } else {
                down.push(id);
                refusals.push(format!("{id}: {:?} {}", answer.unattended_start, answer.summary));
            }
            assert_eq!(self.settle(), [""; 0], "after the script of node {id}");
        }
        refusals
    }
}

/// Gives `orders` two replicas for each partition, so that the third broker still has metadata if both are down.
fn with_two_replicas(mut cluster: Cluster) -> Cluster {
    let topics = Arc::make_mut(&mut cluster.topics).iter_mut();
    for partition in topics
        .filter(|it| it.name == "orders")
        .flat_map(|it| &mut it.partitions)
    {
        partition.replicas.truncate(2);
        partition.in_sync.clone_from(&partition.replicas);
        partition.leader = partition.replicas.first().copied();
    }
    cluster
}

/// Returns whether the start of some broker would have deleted records.
async fn try_outage(phases: &[(String, Cluster)], seed: u64) -> bool {
    let mut random = fastrand::Rng::with_seed(seed);
    let (phase, cluster) = random.choice(phases).expect("a phase");
    let mut world = World::new(with_two_replicas(cluster.clone()));
    let mut brokers = BROKERS.to_vec();
    random.shuffle(&mut brokers);
    brokers.truncate(random.usize(1..=BROKERS.len()));
    let are_disks_whole = random.u8(..4) == 0;
    let mut history = format!("seed {seed}, {phase}");
    for id in brokers.iter().copied() {
        let others = [
            Disk::Empty,
            Disk::Formatted,
            Disk::WithoutPartition,
            Disk::WithoutMeta,
            Disk::OfOtherCluster,
        ];
        let is_whole = are_disks_whole || random.u8(..3) == 0;
        let disk = random.choice(others).filter(|_| !is_whole).unwrap_or(Disk::Whole);
        world.stop(id, disk);
        history = format!("{history}, {id} stops and is {disk:?}");
        if random.bool() {
            world.settle();
            history += " for a while";
        }
    }
    if brokers.len() == BROKERS.len() && random.bool() {
        for id in CONTROLLERS {
            world.cluster.stop(id);
        }
        history += ", the controllers stop";
    }
    world.settle();
    if brokers.len() > 1 && world.disks[&brokers[0]] == Disk::Whole && random.bool() {
        world.start(brokers[0]);
        world.settle();
        history += ", the first one returns";
    }
    println!("{history}");

    let snapshot = observe(&world.cluster).await;
    let mut harmful: Vec<NodeId> = world.disks.keys().copied().collect();
    harmful.retain(|id| !world.deleted_by_start(*id).is_empty());
    for id in harmful.iter().copied() {
        let open = world.open_gates(&snapshot, id, random.bool().then_some(BROKERS.len()));
        assert_eq!(open, [""; 0], "{history}: broker {id}");
    }
    let refusals = world.run_sidecars(&mut random).await;
    // The scripts are on hold during a rollback, which has removed the controllers.
    let has_flag = cluster.brokers.values().any(|it| it.mode == Mode::Migration);
    let must_return = are_disks_whole && (!has_flag || cluster.is_listening(CONTROLLERS[0]));
    assert!(!must_return || refusals.is_empty(), "{history}: {refusals:#?}");
    !harmful.is_empty()
}

#[test]
fn no_start_deletes_a_record_and_whole_disks_come_back() {
    let mut phases = clusters();
    // Without a controller, these clusters need a person in any case.
    phases.retain(|(_, cluster)| BROKERS.iter().all(|id| cluster.is_listening(*id)) && has_leaders(cluster));
    let dangers = AtomicU32::new(0);
    try_random(OUTAGES, |seed| {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().start_paused(true).build().expect("a runtime");
        let is_dangerous = runtime.block_on(try_outage(&phases, seed));
        dangers.fetch_add(is_dangerous.into(), Ordering::Relaxed);
    });
    assert!(dangers.into_inner() >= 5, "too few outages could lose a record");
}

/// Whether the cluster elects another leader if a broker stops.
fn has_leaders(cluster: &Cluster) -> bool {
    let mut world = World::new(cluster.clone());
    world.stop(1, Disk::Whole);
    world.settle();
    partitions(&world.cluster).iter().all(|(_, it)| it.leader != Some(1))
}

/// Only broker 2 has the latest records of `orders-0`, and comes back with this disk. Broker 1 has an older copy.
pub(super) fn after_double_failure(phase: &str, disk: Disk) -> World {
    let mut cluster = in_phase(phase);
    for partition in Arc::make_mut(&mut cluster.topics)
        .iter_mut()
        .flat_map(|it| &mut it.partitions)
    {
        (partition.replicas, partition.in_sync, partition.leader) = (vec![1, 2], vec![1, 2], Some(1));
    }
    let mut world = World::new(cluster);
    for (id, disk) in [(1, Disk::Whole), (2, disk)] {
        world.stop(id, disk);
        world.settle();
    }
    world.start(1);
    world.settle();
    world
}

pub(super) fn after_single_failure(phase: &str, id: NodeId, disk: Disk) -> World {
    let mut world = World::new(in_phase(phase));
    world.stop(id, disk);
    world.settle();
    world
}

pub(super) fn action_ids(report: &Report) -> Vec<&'static str> {
    report.actions.iter().map(|action| action.id).collect()
}

pub(crate) fn text(report: &Report) -> String {
    render(report, Format::Human, Style::default(), &[])
}

/// The answers of `gate restart` and of `status` on the host of this node.
async fn answers_on_host(world: &World, node: Subject) -> [Report; 2] {
    let snapshot = world.with_own_file(node.id().expect("a node")).await;
    let status = status_with_file(&snapshot, Some(node), None, Addendum::default());
    println!("{}", text(&status));
    [restart(&[node], &snapshot), status]
}

#[tokio::test(start_paused = true)]
async fn last_in_sync_replica_needs_its_host_or_an_acceptance() {
    for phase in ["nothing-begun", "broker-3-on-kraft"] {
        let world = after_double_failure(phase, Disk::Whole);
        let ask = |snapshot: &Snapshot| restart(&[Broker(2)], snapshot);
        let elsewhere = observe(&world.cluster).await;
        assert_needs_acceptance(ask, &elsewhere, Verdict::Unknown, Waiver::Id("last-replica-on-disk"));
        assert_eq!(action_ids(&ask(&elsewhere)), ["ask-on-host", "accept-risk"]);
        assert_eq!(ask(&world.with_own_file(2).await).verdict, Verdict::Complete);
    }
}

#[tokio::test(start_paused = true)]
async fn acceptance_of_one_empty_disk_covers_no_other_broker() {
    let with_empty_disk = async |id| {
        after_single_failure("nothing-begun", id, Disk::Empty)
            .with_own_file(id)
            .await
    };
    let printed = printed_acceptances(&restart(&[Broker(1)], &with_empty_disk(1).await));
    assert!(!printed.is_empty());
    let other = restart(&[Broker(2)], &accepting(with_empty_disk(2).await, printed));
    assert!(
        other.verdict == Verdict::Blocked && other.accepted.is_empty(),
        "{}",
        other.summary
    );
}

#[tokio::test(start_paused = true)]
async fn disk_that_is_unread_or_in_use_proves_no_last_replica() {
    let changes: [fn(&mut Host); 2] = [
        |host| host.directories[0].content = DirectoryContent::Obstacle(Obstacle::NotTried("no permission".into())),
        |host| host.process = Some(NodeProcess::default()),
    ];
    for change in changes {
        let mut snapshot = after_double_failure("nothing-begun", Disk::Whole)
            .with_own_file(2)
            .await;
        change(trial(&mut snapshot).host.as_mut().expect("a host"));
        let answer = restart(&[Broker(2)], &snapshot);
        assert!(!answer.verdict.is_yes(), "{}", answer.summary);
        assert_ne!(answer.unattended_start, Some(UnattendedStart::Allowed));
    }
}

#[tokio::test(start_paused = true)]
async fn lost_last_replica_gets_an_election_instead_of_a_format() {
    for phase in ["nothing-begun", "broker-3-on-kraft"] {
        for disk in [Disk::Empty, Disk::Formatted, Disk::WithoutPartition] {
            for answer in answers_on_host(&after_double_failure(phase, disk), Broker(2)).await {
                assert_eq!(answer.verdict, Verdict::Blocked, "{phase}, {disk:?}");
                assert_eq!(action_ids(&answer), ["correct-directories", "save-copies"]);
                assert!(!text(&answer).contains("format") && printed_acceptances(&answer).is_empty());
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn empty_disk_of_a_kraft_broker_gets_its_format_on_the_host() {
    let world = after_single_failure("broker-3-on-kraft", 2, Disk::Empty);
    for answer in answers_on_host(&world, Broker(2)).await {
        assert!(conditional_commands(&answer.actions[0])[0].starts_with("kafka-storage.sh format"));
        assert!(text(&answer).contains("kafka-storage.sh") && text(&answer).contains("After the format"));
    }
    assert!(!text(&status(&observe(&world.cluster).await, None)).contains("format"));
    let formatted = after_single_failure("broker-3-on-kraft", 2, Disk::Formatted);
    assert_eq!(
        answers_on_host(&formatted, Broker(2)).await[0].verdict,
        Verdict::Complete
    );
}

#[tokio::test(start_paused = true)]
async fn empty_disk_of_a_zookeeper_broker_starts_with_the_printed_acceptance() {
    let snapshot = after_single_failure("metadata-copied", 2, Disk::Empty)
        .with_own_file(2)
        .await;
    let closed = restart(&[Broker(2)], &snapshot);
    assert!(closed.verdict == Verdict::Blocked && !text(&closed).contains("kafka-storage.sh"));
    let open = restart(&[Broker(2)], &accepting(snapshot, printed_acceptances(&closed)));
    assert_eq!(open.verdict, Verdict::Complete, "{}", open.summary);
}

#[tokio::test(start_paused = true)]
async fn missing_meta_properties_is_written_again_in_the_format_of_the_node() {
    for (phase, id, lines) in [
        ("nothing-begun", 2, "version=0 broker.id=2 cluster.id="),
        ("broker-3-on-kraft", 2, "version=0 broker.id=2 cluster.id="),
        ("finalized", 2, "version=1 node.id=2 cluster.id="),
        ("broker-3-on-kraft", 3001, "version=1 node.id=3001 cluster.id="),
    ] {
        for answer in answers_on_host(&after_single_failure(phase, id, Disk::WithoutMeta), subject(id)).await {
            assert_eq!(action_ids(&answer), ["restore-meta-properties"], "{phase}");
            assert!(
                answer.actions[0].command_lines()[0].contains(lines),
                "{}",
                text(&answer)
            );
        }
    }
}

/// A dynamic quorum knows a voter by the id of its directory, and the controllers know the directories of a broker.
#[tokio::test(start_paused = true)]
async fn missing_meta_properties_keeps_the_id_of_its_directory() {
    const ID: &str = "AAAAAAAAAAEAAAAAAAAAAQ";
    const OTHER: &str = "AAAAAAAAAAIAAAAAAAAAAg";
    let command = |id, snapshot: &Snapshot| {
        let answer = restart(&[subject(id)], snapshot);
        let restores = action_ids(&answer) == ["restore-meta-properties"];
        restores.then(|| answer.actions[0].command_lines().concat())
    };
    let of_failure = async |id| {
        let world = after_single_failure("upgrade-finalized", id, Disk::WithoutMeta);
        world.with_own_file(id).await
    };

    let mut voter = of_failure(3001).await;
    assert_eq!(command(3001, &voter), None, "nothing shows that this is the log");
    let host = trial(&mut voter).host.as_mut().expect("a host");
    host.directories[0].usage.metadata_bytes = Some(1_000);
    assert!(command(3001, &voter).is_some_and(|it| it.contains("directory.id=")));

    for (registered, is_known) in [(&[ID][..], true), (&[ID, OTHER], false)] {
        let mut broker = of_failure(2).await;
        let logs = nodes(&mut broker, NodeKind::Controller).flat_map(|node| &mut node.log.result);
        for registration in logs.flat_map(|log| &mut log.brokers).filter(|it| it.id == 2) {
            registration.log_dirs = registered.iter().map(|it| (*it).to_owned()).collect();
        }
        let command = command(2, &broker).expect("a repair");
        assert_eq!(command.contains(&format!("directory.id={ID}")), is_known, "{command}");
    }
}

#[tokio::test(start_paused = true)]
async fn script_starts_no_broker_with_a_doubt_about_its_disk() {
    let mut snapshot = after_single_failure("metadata-copied", 3, Disk::Whole)
        .with_own_file(3)
        .await;
    let directories = &mut trial(&mut snapshot).host.as_mut().expect("a host").directories;
    directories.push(Directory {
        path: "/unmounted".to_owned(),
        content: DirectoryContent::WithoutMeta,
        usage: DiskUsage::default(),
    });
    let answer = restart(&[Broker(3)], &snapshot);
    assert_eq!(
        (answer.verdict, answer.unattended_start),
        (Verdict::Unknown, Some(UnattendedStart::Refused))
    );
}

#[tokio::test(start_paused = true)]
async fn only_replica_on_a_half_copied_disk_needs_an_acceptance() {
    let mut cluster = in_phase("nothing-begun");
    for partition in Arc::make_mut(&mut cluster.topics)
        .iter_mut()
        .flat_map(|it| &mut it.partitions)
    {
        (partition.replicas, partition.in_sync, partition.leader) = (vec![2], vec![2], Some(2));
    }
    let mut world = World::new(cluster);
    world.stop(2, Disk::WithoutPartition);
    world.settle();
    let snapshot = world.with_own_file(2).await;
    let closed = restart(&[Broker(2)], &snapshot);
    assert!(closed.verdict == Verdict::Blocked && text(&closed).contains(UNCOPIED));
    let open = restart(&[Broker(2)], &accepting(snapshot, printed_acceptances(&closed)));
    assert_eq!(open.verdict, Verdict::Complete, "{}", open.summary);
}

/// The answer only names three partitions, but its acceptance must not cover a fourth one that is found later.
#[tokio::test(start_paused = true)]
async fn acceptance_of_lost_records_covers_only_these_partitions() {
    let mut cluster = in_phase("nothing-begun");
    for topic in Arc::make_mut(&mut cluster.topics) {
        for partition in &mut topic.partitions {
            (partition.replicas, partition.in_sync, partition.leader) = (vec![2], vec![2], Some(2));
        }
    }
    let mut world = World::new(cluster);
    world.stop(2, Disk::Whole);
    world.settle();
    let snapshot = world.with_own_file(2).await;
    let names: Vec<String> = partitions(&world.cluster).into_iter().map(|(name, _)| name).collect();
    let acceptance_without = |kept: usize| {
        let mut snapshot = snapshot.clone();
        let mut lost: BTreeSet<String> = names.iter().cloned().collect();
        lost.remove(&names[names.len() - kept]);
        trial(&mut snapshot).host.as_mut().expect("a host").lost_partitions = lost;
        printed_acceptances(&restart(&[Broker(2)], &snapshot))
    };
    assert_ne!(acceptance_without(1), acceptance_without(2));
}

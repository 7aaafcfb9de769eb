//! What the damage on a disk means for its node. `tests/real_kafka/search.rs` has found these cases on real Kafka.

use std::path::Path;
use std::sync::Arc;

use kraft_check::engine::addendum::Addendum;
use kraft_check::facts::subject::Subject::{Broker, Controller};
use kraft_check::probe::snapshot::trial::{Damage, DamagedPath, Directory, DirectoryContent, DiskUsage, Host, Stray};
use kraft_check::probe::snapshot::{NodeId, Snapshot};
use kraft_check::questions::migration::status::status_with_file;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault};
use support::answers::printed_acceptances;
use support::simulated::hosts::on_host;
use support::simulated::situations::{CONTROLLERS, happen};

use crate::harness::acceptance::accepting;
use crate::harness::gates::restart;
use crate::harness::next_file::trial;
use crate::verdicts::restart::lost_disks::{Disk, action_ids, after_double_failure, after_single_failure, text};
use crate::verdicts::restart::step_by_start::{in_phase, observe};

const ZOOKEEPER: &str = "nothing-begun";
const DUAL_WRITE: &str = "metadata-copied";
const KRAFT: &str = "finalized";
const REPLICA: &str = "/var/lib/kafka/orders-0";
const METADATA_LOG: &str = "/var/lib/kafka/__cluster_metadata-0";
const TOPIC_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";

fn host(snapshot: &mut Snapshot) -> &mut Host {
    trial(snapshot).host.as_mut().expect("a host")
}

fn damaged(mut snapshot: Snapshot, path: &str, damage: Damage) -> Snapshot {
    host(&mut snapshot).damaged.push(DamagedPath {
        topic_id: Some(TOPIC_ID.to_owned()),
        ..DamagedPath::new(Path::new(path), damage)
    });
    snapshot
}

async fn last_replica(phase: &str) -> Snapshot {
    after_double_failure(phase, Disk::Whole).with_own_file(2).await
}

async fn follower(phase: &str) -> Snapshot {
    after_single_failure(phase, 2, Disk::Whole).with_own_file(2).await
}

async fn on_own_host(before: &Cluster, stopped: &[NodeId], id: NodeId) -> Snapshot {
    let now = happen(&Vec::from_iter(stopped.iter().map(|id| (*id, Fault::Down))), before);
    on_host(observe(&now).await, id, before, &now)
}

fn with_single_replicas(phase: &str) -> Cluster {
    let mut cluster = in_phase(phase);
    let topics = Arc::make_mut(&mut cluster.topics).iter_mut();
    for partition in topics
        .filter(|it| it.name == "orders")
        .flat_map(|it| &mut it.partitions)
    {
        (partition.replicas, partition.in_sync, partition.leader) = (vec![2], vec![2], Some(2));
    }
    cluster
}

fn ask(snapshot: &Snapshot) -> Report {
    restart(&[Broker(2)], snapshot)
}

#[track_caller]
fn assert_blocked(answer: &Report, words: &str) {
    assert!(
        answer.verdict == Verdict::Blocked && text(answer).contains(words),
        "{words}: {}",
        text(answer)
    );
}

#[track_caller]
fn assert_open(answer: &Report, warning: Option<&str>) {
    let found = answer.warnings.iter().find(|it| it.id == "replica-incomplete");
    let is_right = found.is_some() == warning.is_some() && text(answer).contains(warning.unwrap_or_default());
    assert!(answer.verdict == Verdict::Complete && is_right, "{}", text(answer));
}

#[tokio::test(start_paused = true)]
async fn last_replica_needs_all_that_it_had_flushed() {
    for phase in [ZOOKEEPER, KRAFT] {
        for damage in [Damage::Shortened, Damage::Gap] {
            let snapshot = damaged(last_replica(phase).await, REPLICA, damage);
            let closed = ask(&snapshot);
            assert_blocked(&closed, "lacks records of orders-0, whose last in-sync replica");
            assert_open(&ask(&accepting(snapshot, printed_acceptances(&closed))), None);
        }
        let after_power_failure = damaged(last_replica(phase).await, REPLICA, Damage::UnflushedTail);
        assert_open(&ask(&after_power_failure), Some("power failure: orders-0"));

        // The directory exists, but has no record.
        let mut emptied = last_replica(phase).await;
        host(&mut emptied).lost_partitions.insert("orders-0".to_owned());
        let closed = ask(&emptied);
        assert_blocked(&closed, "lacks records of orders-0, whose last in-sync replica");
        assert!(printed_acceptances(&closed).is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn follower_fetches_its_end_but_never_fills_a_gap() {
    for damage in [Damage::Shortened, Damage::UnflushedTail] {
        assert_open(&ask(&damaged(follower(KRAFT).await, REPLICA, damage)), None);
    }
    let mut gap = damaged(follower(KRAFT).await, REPLICA, Damage::Gap);
    assert_blocked(&ask(&gap), "copies it from the leader");
    host(&mut gap).damaged[0].is_unassigned = true;
    assert_open(&ask(&gap), None);
}

#[tokio::test(start_paused = true)]
async fn assignment_says_which_only_replicas_the_disk_must_have() {
    let before = with_single_replicas(KRAFT);
    let mut snapshot = on_own_host(&before, &[2], 2).await;
    assert_open(&ask(&snapshot), None);
    host(&mut snapshot).degraded_partitions.remove("orders-1");
    assert_blocked(
        &ask(&snapshot),
        "lacks records of orders-1, of which no other broker has a copy",
    );

    let running = damaged(on_own_host(&before, &[], 2).await, REPLICA, Damage::Gap);
    assert_blocked(&ask(&running), "copy its records with a consumer");
}

#[tokio::test(start_paused = true)]
async fn replica_without_its_id_gets_the_command_that_writes_it() {
    let running = |phase| async move { on_own_host(&in_phase(phase), &[], 2).await };
    for snapshot in [last_replica(KRAFT).await, running(KRAFT).await] {
        for damage in [Damage::MissingId, Damage::MalformedId] {
            let closed = ask(&damaged(snapshot.clone(), REPLICA, damage));
            assert_blocked(&closed, &format!("{TOPIC_ID} {REPLICA}"));
            assert_eq!(action_ids(&closed)[0], "write-topic-ids");
        }
    }
    let without_id = |snapshot| ask(&damaged(snapshot, REPLICA, Damage::MissingId));
    assert_open(&without_id(last_replica(ZOOKEEPER).await), None);
    assert_open(&without_id(follower(KRAFT).await), Some("copies them again: orders-0"));
    assert_open(&without_id(follower(DUAL_WRITE).await), None);
    let mut former_replica = damaged(follower(DUAL_WRITE).await, REPLICA, Damage::MissingId);
    host(&mut former_replica).damaged[0].is_unassigned = true;
    assert_blocked(&ask(&former_replica), "partition.metadata is missing");
    let malformed = damaged(follower(DUAL_WRITE).await, REPLICA, Damage::MalformedId);
    assert_blocked(&ask(&malformed), "copies it from the leader");

    let mut unknown_id = damaged(last_replica(KRAFT).await, REPLICA, Damage::MissingId);
    host(&mut unknown_id).damaged[0].topic_id = None;
    assert_blocked(&ask(&unknown_id), "Ask again while another broker runs");
}

#[tokio::test(start_paused = true)]
async fn file_that_ends_the_broker_or_wasnt_read_closes_the_gate() {
    let file = "/var/lib/kafka/replication-offset-checkpoint";
    let with = async |path, damage| ask(&damaged(follower(KRAFT).await, path, damage));
    assert_blocked(&with(file, Damage::Malformed).await, "Kafka writes a new one");
    assert_blocked(&with(REPLICA, Damage::Duplicate).await, "Keep the complete copy");
    assert_eq!(with(REPLICA, Damage::NotRead).await.verdict, Verdict::Unknown);
}

#[tokio::test(start_paused = true)]
async fn end_of_the_metadata_log_needs_another_controller() {
    let id = CONTROLLERS[0];
    let with = async |stopped: &[NodeId], damage| {
        let snapshot = on_own_host(&in_phase(KRAFT), stopped, id).await;
        restart(&[Controller(id)], &damaged(snapshot, METADATA_LOG, damage))
    };
    assert_open(&with(&[id], Damage::Shortened).await, None);
    assert_blocked(&with(&[id], Damage::Gap).await, "fetches the metadata");
    assert_blocked(
        &with(&CONTROLLERS, Damage::Shortened).await,
        "restore the whole directory",
    );
    assert_open(
        &ask(&damaged(follower(KRAFT).await, METADATA_LOG, Damage::Shortened)),
        None,
    );
}

#[tokio::test(start_paused = true)]
async fn records_that_were_set_aside_without_an_id_get_their_commands() {
    let mut snapshot = on_own_host(&in_phase(KRAFT), &[], 2).await;
    host(&mut snapshot).strays.push(Stray {
        path: format!("{REPLICA}.{}-stray", "0".repeat(32)),
        topic: "orders".into(),
        id: None,
        id_of_successor: Some(TOPIC_ID.to_owned()),
    });
    let answer = status_with_file(&snapshot, Some(Broker(2)), None, Addendum::default());
    assert_eq!(action_ids(&answer)[0], "restore-stray-records");
    assert!(text(&answer).contains("stop it after the others"), "{}", text(&answer));
}

#[tokio::test(start_paused = true)]
async fn additional_disk_of_a_running_broker_gets_its_format_command() {
    let mut snapshot = on_own_host(&in_phase(KRAFT), &[], 2).await;
    let file = kraft_check::simulator::settings::file(&in_phase(KRAFT), 2).expect("a file");
    let next = file.replace("log.dirs=/var/lib/kafka", "log.dirs=/var/lib/kafka,/mnt/new");
    let mut of_host = host(&mut snapshot).clone();
    of_host.directories.push(Directory {
        path: "/mnt/new".to_owned(),
        content: DirectoryContent::WithoutMeta,
        usage: DiskUsage::default(),
    });
    snapshot = crate::harness::next_file::with_file(&snapshot, 2, Some(&file), &next);
    trial(&mut snapshot).host = Some(of_host);
    let closed = ask(&snapshot);
    assert_blocked(&closed, "--ignore-formatted");
    assert_eq!(action_ids(&closed), ["format-new-disk"]);

    // A directory that the broker uses is never formatted.
    host(&mut snapshot).directories[0].content = DirectoryContent::WithoutMeta;
    assert!(!text(&ask(&snapshot)).contains("kafka-storage.sh"));
}

//! Tests for the metadata log of simulated controllers: access, content, leader changes and snapshots.

use kafka_protocol::messages::{FetchRequest, FetchSnapshotRequest};
use kraft_check::kafka::protocol;
use kraft_check::kafka::protocol::{
    ApiRequest, Batch, CLIENT_ID, FetchBody, FetchPartitionBody, FetchSnapshotBody, RawRequest, Record, SnapshotId,
    batch_size,
};
use kraft_check::probe::snapshot::NodeId;
use kraft_check::simulator::{Cluster, Fault, MigrationState, Mode, NodeFault, Version, answer};
use support::simulated::cluster;

/// An old epoch. The error response to a fetch in it names the current leader.
const ANY: i32 = 0;

fn send_request<A: ApiRequest>(cluster: &mut Cluster, id: NodeId, request: &A, version: i16) -> bytes::Bytes {
    let frame = protocol::encode(request, version, 1, CLIENT_ID).expect("a request");
    let asked = RawRequest::read(frame.slice(4..)).expect("a request");
    answer(cluster, id, &asked).expect("an answer").slice(4..)
}

fn read_fetch(frame: &bytes::Bytes, version: i16) -> FetchBody {
    protocol::read_response::<FetchRequest, _>(frame, version, 1, |reader, _| protocol::fetch::fetch(reader, frame))
        .expect("an answer")
}

fn fetch_in(cluster: &mut Cluster, id: NodeId, version: i16, (offset, last, epoch): (i64, i32, i32)) -> FetchBody {
    let frame = send_request(cluster, id, &protocol::fetch_request(offset, last, epoch), version);
    read_fetch(&frame, version)
}

fn fetch(cluster: &mut Cluster, id: NodeId, from: (i64, i32, i32)) -> FetchPartitionBody {
    fetch_in(cluster, id, 15, from).partition.expect("the log")
}

fn fetch_snapshot(
    cluster: &mut Cluster,
    id: NodeId,
    of: SnapshotId,
    epoch: i32,
    from: i64,
    most: i32,
) -> FetchSnapshotBody {
    let request: FetchSnapshotRequest = protocol::fetch_snapshot_request(of, epoch, from, most);
    let frame = send_request(cluster, id, &request, 0);
    let read = |reader: &mut protocol::Reader<'_>, _| protocol::fetch::fetch_snapshot(reader, &frame);
    protocol::read_response::<FetchSnapshotRequest, _>(&frame, 0, 1, read).expect("an answer")
}

/// Decodes all complete batches. Also returns the number of remaining bytes.
fn records(mut bytes: &[u8]) -> (Vec<(i64, Record)>, usize) {
    let mut all = Vec::new();
    while let Some(size) = batch_size(bytes).expect("a size") {
        let Some((whole, left)) = bytes.split_at_checked(size) else {
            break;
        };
        let batch = Batch::read(whole).expect("a batch");
        for raw in batch.records() {
            let raw = raw.expect("a record");
            all.push((raw.offset, Record::read(&batch, &raw).expect("a known record type")));
        }
        bytes = left;
    }
    (all, bytes.len())
}

fn log(cluster: &mut Cluster) -> Vec<(i64, Record)> {
    let (leader, epoch) = leader(cluster);
    let said = fetch(cluster, leader, (0, 0, epoch));
    let (all, left) = records(&said.records);
    assert_eq!((said.error_code, said.snapshot, left), (protocol::NO_ERROR, None, 0));
    let offsets: Vec<i64> = all.iter().map(|(offset, _)| *offset).collect();
    assert_eq!(
        offsets,
        (0..said.high_watermark).collect::<Vec<_>>(),
        "expected all committed offsets without gaps"
    );
    all
}

fn leader(cluster: &Cluster) -> (NodeId, i32) {
    (cluster.quorum.active_id().expect("a leader"), cluster.quorum.epoch)
}

fn without_snapshots(version: Version) -> Cluster {
    let mut cluster = cluster(version, 3, 3, 1);
    cluster.quorum.snapshot_every = i64::MAX;
    cluster
}

fn migrate(cluster: &mut Cluster) {
    cluster.start_controllers();
    cluster.advance(5_000);
    cluster.restart_brokers(Mode::Migration);
    cluster.advance(5_000);
    assert_eq!(cluster.quorum.state(), Some(MigrationState::Migration));
}

fn states(log: &[(i64, Record)]) -> Vec<i8> {
    let states = log.iter().filter_map(|(_, record)| match record {
        Record::ZkMigrationState(state) => Some(*state),
        _ => None,
    });
    states.collect()
}

#[test]
fn simulated_log_records_the_migration_on_every_release() {
    for version in Version::ALL {
        let mut cluster = without_snapshots(version);
        migrate(&mut cluster);
        for id in [1, 2, 3] {
            cluster.restart_broker(id, Mode::Kraft);
            cluster.advance(5_000);
        }
        let registered = |log: &[(i64, Record)], on_zookeeper| {
            let is = |record: &Record| matches!(record, Record::RegisterBroker(it) if it.is_migrating_zk_broker == on_zookeeper);
            log.iter().filter(|(_, record)| is(record)).count()
        };
        let all = log(&mut cluster);
        assert_eq!((registered(&all, true), registered(&all, false)), (3, 3), "{version}");
        let controllers: Vec<NodeId> = cluster.quorum.controllers.keys().copied().collect();
        for id in controllers {
            cluster.restart_controller(id, false);
            cluster.advance(5_000);
        }
        let all = log(&mut cluster);
        assert_eq!(states(&all), [2, 1, 3], "{version}");
        let elections = all
            .iter()
            .filter(|(_, it)| matches!(it, Record::LeaderChange { .. }))
            .count();
        assert_eq!(i32::try_from(elections), Ok(cluster.quorum.epoch), "{version}");
        let copied = all
            .iter()
            .position(|(_, it)| *it == Record::ZkMigrationState(1))
            .expect("copied");
        let transactions = all.iter().filter(|(_, it)| *it == Record::BeginTransaction).count();
        if version >= Version::V3_6 {
            assert_eq!(transactions, 2, "{version}: bootstrap and metadata migration");
            assert_eq!(all[copied + 1].1, Record::EndTransaction, "{version}");
            assert_eq!(
                all[0].1,
                Record::LeaderChange {
                    leader: all_elected(&all)[0]
                },
                "{version}"
            );
        } else {
            assert_eq!(transactions, 0, "{version}");
            assert!(
                matches!(all[0].1, Record::FeatureLevel { .. }),
                "{version}: {:?}",
                all[0]
            );
        }
        let registrations = all
            .iter()
            .filter(|(_, it)| matches!(it, Record::RegisterController(_)))
            .count();
        assert_eq!(registrations, if version >= Version::V3_7 { 6 } else { 0 }, "{version}");
    }
}

fn all_elected(log: &[(i64, Record)]) -> Vec<NodeId> {
    let elected = log.iter().filter_map(|(_, record)| match record {
        Record::LeaderChange { leader } => Some(*leader),
        _ => None,
    });
    elected.collect()
}

#[test]
fn broker_is_fenced_after_its_session_and_unfenced_on_return() {
    let mut cluster = without_snapshots(Version::V3_9);
    migrate(&mut cluster);
    let fenced = |cluster: &mut Cluster| {
        let mut fenced = None;
        for (_, record) in log(cluster) {
            match record {
                Record::RegisterBroker(it) if it.id == 2 => fenced = Some(it.fenced),
                Record::BrokerRegistrationChange(it) if it.id == 2 => fenced = it.fenced.or(fenced),
                _ => {}
            }
        }
        fenced
    };
    assert_eq!(fenced(&mut cluster), Some(false));
    cluster.stop(2);
    cluster.advance(1_000);
    assert_eq!(fenced(&mut cluster), Some(false), "its session has not expired");
    cluster.advance(5_000);
    assert_eq!(fenced(&mut cluster), Some(true));
    cluster.restart_broker(2, Mode::Migration);
    cluster.advance(2_000);
    assert_eq!(fenced(&mut cluster), Some(false));
}

#[test]
fn only_the_leader_serves_fetch_in_its_current_epoch() {
    let mut cluster = without_snapshots(Version::V3_9);
    migrate(&mut cluster);
    let (leader, epoch) = leader(&cluster);
    let standby = *cluster
        .quorum
        .controllers
        .keys()
        .find(|id| **id != leader)
        .expect("another");
    for (id, asked_in, code) in [
        (leader, ANY, protocol::FENCED_LEADER_EPOCH),
        (leader, epoch + 1, protocol::UNKNOWN_LEADER_EPOCH),
        (standby, ANY, protocol::FENCED_LEADER_EPOCH),
        (standby, epoch, protocol::NOT_LEADER_OR_FOLLOWER),
        (leader, -1, protocol::INVALID_REQUEST),
    ] {
        for version in [15, 17] {
            let said = fetch_in(&mut cluster, id, version, (0, 0, asked_in));
            let log = said.partition.expect("the log");
            assert_eq!(
                (log.error_code, log.high_watermark, log.records.len()),
                (code, -1, 0),
                "{id} in {asked_in}"
            );
            assert_eq!(log.leader, Some(protocol::Leader { id: leader, epoch }));
        }
    }
    let beyond = fetch(&mut cluster, leader, (1_000_000, epoch, epoch));
    let end = cluster.quorum.active().expect("a leader").log_end;
    assert_eq!(beyond.diverging, Some(SnapshotId { end_offset: end, epoch }));
    // Brokers don't serve the metadata log.
    assert_eq!(fetch(&mut cluster, 1, (0, 0, epoch)).error_code, 100);
    // No controller leads.
    cluster.stop(leader);
    let said = fetch(&mut cluster, standby, (0, 0, ANY));
    assert_eq!(
        (said.error_code, said.leader),
        (protocol::FENCED_LEADER_EPOCH, Some(protocol::Leader { id: -1, epoch }))
    );
}

#[test]
fn log_continues_after_a_leader_election() {
    let mut cluster = without_snapshots(Version::V3_9);
    migrate(&mut cluster);
    let before = log(&mut cluster);
    let (first, old) = leader(&cluster);
    cluster.stop(first);
    cluster.advance(5_000);
    let (second, epoch) = leader(&cluster);
    assert!(second != first && epoch > old);
    let next = i64::try_from(before.len()).expect("few");
    assert_eq!(
        fetch(&mut cluster, second, (next, old, old)).error_code,
        protocol::FENCED_LEADER_EPOCH
    );
    let said = fetch(&mut cluster, second, (next, old, epoch));
    assert_eq!((said.error_code, said.diverging), (protocol::NO_ERROR, None));
    let (after, _) = records(&said.records);
    assert_eq!(after[0], (next, Record::LeaderChange { leader: second }));
    // An offset after the old leader's last record diverges.
    let said = fetch(&mut cluster, second, (next + 3, old, epoch));
    assert_eq!(
        said.diverging,
        Some(SnapshotId {
            end_offset: next,
            epoch: old
        })
    );
}

#[test]
fn isolated_leader_serves_its_old_log() {
    let mut cluster = without_snapshots(Version::V3_9);
    migrate(&mut cluster);
    let (first, old) = leader(&cluster);
    let before = fetch(&mut cluster, first, (0, 0, old));
    cluster.quorum.controllers.get_mut(&first).expect("the leader").isolated = true;
    cluster.advance(5_000);
    let (second, epoch) = leader(&cluster);
    assert!(second != first && epoch > old);
    let stale = fetch(&mut cluster, first, (0, 0, old));
    assert_eq!(
        (stale.error_code, stale.leader),
        (protocol::NO_ERROR, Some(protocol::Leader { id: first, epoch: old }))
    );
    assert_eq!(
        (stale.high_watermark, stale.records),
        (before.high_watermark, before.records)
    );
    assert!(fetch(&mut cluster, second, (0, 0, epoch)).high_watermark > stale.high_watermark);
}

/// A real quorum never has two leaders in one epoch. The second one is simulated without a majority.
#[test]
fn false_leader_has_no_high_watermark() {
    let mut cluster = without_snapshots(Version::V3_9);
    migrate(&mut cluster);
    let (leader, epoch) = leader(&cluster);
    let other = *cluster
        .quorum
        .controllers
        .keys()
        .find(|id| **id != leader)
        .expect("another");
    cluster.faults.add(NodeFault {
        node: other,
        fault: Fault::TwoLeaders,
    });
    let said = fetch(&mut cluster, other, (0, 0, epoch));
    assert_eq!((said.error_code, said.high_watermark), (protocol::NO_ERROR, -1));
}

#[test]
fn snapshot_contains_the_state_before_its_end_offset() {
    for version in Version::ALL {
        let mut cluster = cluster(version, 3, 3, 1);
        cluster.quorum.snapshot_every = 20;
        migrate(&mut cluster);
        let (leader, epoch) = leader(&cluster);
        let first = fetch(&mut cluster, leader, (0, 0, epoch));
        if version < Version::V3_6 {
            assert!(
                first.snapshot.is_none() && !first.records.is_empty(),
                "{version}: the log starts at offset 0"
            );
            continue;
        }
        let id = first.snapshot.expect("a snapshot");
        assert!(first.records.is_empty());
        // Read the snapshot in parts of 100 bytes.
        let mut bytes = Vec::new();
        loop {
            let from = i64::try_from(bytes.len()).expect("few");
            let part = fetch_snapshot(&mut cluster, leader, id, epoch, from, 100)
                .partition
                .expect("a part");
            assert_eq!((part.snapshot, part.position), (id, from));
            bytes.extend_from_slice(&part.bytes);
            if i64::try_from(bytes.len()) == Ok(part.size) {
                break;
            }
        }
        let (all, left) = records(&bytes);
        assert_eq!(left, 0);
        let at = |place: usize| &all[place].1;
        assert!(matches!(at(0), Record::SnapshotHeader { .. }) && *at(all.len() - 1) == Record::SnapshotFooter);
        assert!(matches!(at(1), Record::FeatureLevel { .. }) && matches!(at(2), Record::ZkMigrationState(1)));
        let brokers = all
            .iter()
            .filter(|(_, it)| matches!(it, Record::RegisterBroker(it) if !it.fenced))
            .count();
        assert_eq!(brokers, 3, "{version}: {all:?}");
        // The log continues after the snapshot.
        let said = fetch(&mut cluster, leader, (id.end_offset, id.epoch, epoch));
        assert_eq!(
            (said.error_code, said.snapshot, said.diverging),
            (protocol::NO_ERROR, None, None)
        );
        // All of these errors have the same code.
        let other = SnapshotId {
            end_offset: id.end_offset + 1,
            epoch: id.epoch,
        };
        for (of, in_epoch, from) in [
            (other, epoch, 0),
            (id, epoch - 1, 0),
            (id, epoch, 1 << 40),
            (id, epoch, -1),
        ] {
            let said = fetch_snapshot(&mut cluster, leader, of, in_epoch, from, 100);
            assert_eq!(
                said,
                FetchSnapshotBody {
                    error_code: protocol::UNKNOWN_SERVER_ERROR,
                    partition: None
                }
            );
        }
    }
}

#[test]
fn controllers_write_snapshots_at_different_offsets() {
    let mut cluster = cluster(Version::V3_9, 3, 3, 1);
    cluster.quorum.snapshot_every = 20;
    migrate(&mut cluster);
    let mut ends: Vec<_> = cluster
        .quorum
        .controllers
        .values()
        .map(|it| it.snapshot.expect("one").end_offset)
        .collect();
    ends.sort_unstable();
    ends.dedup();
    assert!(ends.len() > 1, "{ends:?}");
}

#[test]
fn fetch_responses_are_limited_to_whole_batches() {
    let mut cluster = without_snapshots(Version::V3_9);
    migrate(&mut cluster);
    let all = log(&mut cluster);
    let (leader, epoch) = leader(&cluster);
    for most in [1, 100, 500, 2_000] {
        cluster.quorum.fetch_max = most;
        let mut next = 0;
        let mut last = 0;
        let mut read = Vec::new();
        while next < i64::try_from(all.len()).expect("few") {
            let said = fetch(&mut cluster, leader, (next, last, epoch));
            let whole = batch_size(&said.records).expect("a size").expect("a batch");
            assert!(said.records.len() <= most.max(whole), "{most}");
            let (part, _) = records(&said.records);
            // Whole batches are returned, so the first records may precede the requested offset.
            read.extend(part.into_iter().filter(|(offset, _)| *offset >= next));
            next = read.last().map_or(0, |(offset, _)| offset + 1);
            last = epoch;
        }
        assert_eq!(read, all, "at most {most} bytes per fetch");
    }
}

#[test]
fn kept_metadata_log_survives_a_rollback() {
    let mut cluster = without_snapshots(Version::V3_9);
    migrate(&mut cluster);
    cluster.restart_brokers(Mode::Zookeeper);
    cluster.remove_controllers(true);
    cluster.advance(5_000);
    cluster.start_controllers();
    cluster.advance(5_000);
    assert!(cluster.quorum.stale);
    let kept = log(&mut cluster);
    assert_eq!(states(&kept), [2, 1]);
    let mut fenced = std::collections::BTreeMap::new();
    for (_, record) in &kept {
        match record {
            Record::RegisterBroker(it) => fenced.insert(it.id, it.fenced),
            Record::BrokerRegistrationChange(it) => it.fenced.and_then(|is| fenced.insert(it.id, is)),
            _ => None,
        };
    }
    assert_eq!(
        fenced.into_iter().collect::<Vec<_>>(),
        [(1, true), (2, true), (3, true)],
        "all brokers are fenced"
    );
    cluster.remove_controllers(false);
    cluster.start_controllers();
    cluster.advance(5_000);
    assert_eq!(states(&log(&mut cluster)), [2], "the log starts again");
}

#[test]
fn fetch_with_a_wrong_cluster_or_topic_id_is_rejected() {
    let mut cluster = without_snapshots(Version::V3_9);
    migrate(&mut cluster);
    let (leader, epoch) = leader(&cluster);
    let mut ask = |request: &FetchRequest| {
        let frame = send_request(&mut cluster, leader, request, 15);
        read_fetch(&frame, 15)
    };
    let own = protocol::fetch_request(0, 0, epoch);
    let mut named = own.clone();
    named.cluster_id = Some("another".to_owned().into());
    assert_eq!(ask(&named).error_code, protocol::INCONSISTENT_CLUSTER_ID);
    let mut other = own.clone();
    other.topics[0].topic_id = uuid::Uuid::nil();
    assert_eq!(ask(&other).error_code, protocol::INVALID_REQUEST);
    assert_eq!(ask(&own).error_code, protocol::NO_ERROR);
}

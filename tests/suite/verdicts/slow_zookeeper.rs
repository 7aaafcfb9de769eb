//! Time proves nothing on a large cluster: neither a controller that compares ZooKeeper, nor our own deadline.

use kraft_check::probe::snapshot::{Error, ErrorKind, Quorum, Snapshot, Timestamp};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Report, Verdict};

use crate::harness::gates::{gate, rollback};
use crate::harness::worded::Worded;
use crate::verdicts::content::{SOAK, contents, snapshot};
use crate::verdicts::migration::gates;

/// The leader has claimed ZooKeeper this many seconds ago, and has written nothing since.
async fn silent(seconds: u64, topics: u32, is_new_leader: bool) -> Snapshot {
    let mut snapshot = gates::snapshot("metadata-copied").await;
    let claimed = Timestamp(snapshot.probes[0].zookeeper.at.0 - seconds * 1_000);
    for (growth, probe) in [100, 110].into_iter().zip(&mut snapshot.probes) {
        let znodes = probe.zookeeper.result.as_mut().expect("znodes");
        let migration = znodes.migration.as_mut().expect("/migration");
        migration.record_epoch = migration.controller_epoch.map(|epoch| epoch - i32::from(is_new_leader));
        (migration.offset, znodes.last_write) = (Some(50), Some(claimed));
        for node in &mut probe.nodes {
            if let Ok(log) = &mut node.log.result {
                log.topics = Some(topics);
                log.high_watermark += growth;
                log.states.iter_mut().for_each(|state| state.offset = Some(2));
            }
            if let Ok(Quorum::Leader(quorum)) = &mut node.quorum.result {
                quorum.high_watermark += growth;
                let replicas = quorum.voters.iter_mut().chain(&mut quorum.observers);
                replicas.for_each(|it| it.log_end_offset += growth);
            }
        }
    }
    snapshot
}

#[tokio::test(start_paused = true)]
async fn comparison_gets_a_time_that_grows_with_the_content() {
    for (seconds, topics, is_new_leader, verdict) in [
        (400, 5_000, true, Verdict::NotYet),
        (400, 50, true, Verdict::Blocked),
        (4_000, 5_000, true, Verdict::Blocked),
        (400, 5_000, false, Verdict::Blocked),
    ] {
        let snapshot = silent(seconds, topics, is_new_leader).await;
        for answer in [
            evaluate(STAGES[1], &snapshot),
            health(&snapshot),
            gate(STAGES[2], None, &snapshot),
        ] {
            assert_eq!(answer.verdict, verdict, "{seconds}, {topics}: {}", answer.summary);
            let restarts = answer.actions.iter().any(|it| it.stops_nodes);
            assert_eq!(restarts, verdict == Verdict::Blocked, "{:?}", answer.actions);
        }
        assert!(!rollback(None, &snapshot).verdict.is_yes());
    }
}

#[tokio::test(start_paused = true)]
async fn own_deadline_is_only_acceptable_after_the_wait_of_a_rollback() {
    let offers = |answer: &Report| answer.actions.iter().any(|it| it.text().contains("--accept"));
    for waits in [false, true] {
        let [mut on_both, mut on_kraft] = [
            snapshot("broker-1-on-kraft", |_| ()).await,
            snapshot(SOAK, |_| ()).await,
        ];
        for snapshot in [&mut on_both, &mut on_kraft] {
            snapshot.expected.waits = waits;
            contents(snapshot).for_each(|it| it.zookeeper.result = Err(Error::new(ErrorKind::OutOfTime, "ended")));
        }
        let (forward, back) = (gate(STAGES[2], None, &on_both), rollback(None, &on_kraft));
        assert_eq!((offers(&forward), offers(&back)), (false, waits));
        for answer in [forward, back] {
            assert_eq!(
                (answer.verdict, answer.problems[0].id),
                (Verdict::Unknown, "out-of-time")
            );
        }
    }
}

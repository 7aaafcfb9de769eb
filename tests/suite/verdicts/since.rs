//! Comparisons with an earlier recording, and the pause before the migration is finalized.

use std::time::Duration;

use kraft_check::engine::addendum::Addendum;
use kraft_check::engine::gate::Arguments;
use kraft_check::framework::tool_command::{Tool, ToolCommand};
use kraft_check::probe::snapshot::log::MetadataLog;
use kraft_check::probe::snapshot::{Error, ErrorKind, Node, Quorum, Snapshot, Timestamp, Waiver};
use kraft_check::questions::ask_with;
use kraft_check::questions::migration::gates::FINALIZED;
use kraft_check::questions::migration::soak::SoakPeriod;
use kraft_check::questions::migration::status::status_with;
use kraft_check::questions::since::changes;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::Mode;
use support::answers::printed_acceptances;

use crate::harness::acceptance::assert_needs_acceptance;
use crate::harness::worded::Worded;
use crate::verdicts::migration::gates::snapshot;
use crate::verdicts::restart::step_by_start::{in_phase, observe};

const HOUR_MS: u64 = 3_600_000;
const THREE_DAYS: Duration = Duration::from_hours(72);

/// All brokers run KRaft, recorded this many hours ago.
async fn recorded(hours: u64) -> Snapshot {
    let mut recorded = snapshot("broker-3-on-kraft").await;
    for probe in &mut recorded.probes {
        probe.ended = Timestamp(probe.ended.0 - hours * HOUR_MS);
    }
    recorded
}

fn finalize(addendum: Addendum, current: &Snapshot) -> Report {
    ask_with(&FINALIZED, &Arguments::default(), addendum, current)
}

fn renewal() -> ToolCommand {
    ToolCommand::local(Tool::KraftCheck)
}

fn soak(current: &Snapshot, recorded: &Snapshot, required: Duration) -> Result<Report, String> {
    Ok(finalize(
        SoakPeriod::since(recorded, required)?.addendum(current, &renewal())?,
        current,
    ))
}

#[tokio::test(start_paused = true)]
async fn the_gate_opens_after_the_pause() {
    let current = snapshot("broker-3-on-kraft").await;
    let soaked = soak(&current, &recorded(73).await, THREE_DAYS).expect("the right recording");
    assert_eq!(soaked.verdict_word(), "open");
    assert!(
        soaked.actions[0]
            .text()
            .starts_with("Finalize the migration, which can't be undone:")
    );
    let young = soak(&current, &recorded(21).await, THREE_DAYS).expect("the right recording");
    assert_eq!(
        (young.verdict_word(), young.findings[0].id, young.problems[0].id),
        ("not_yet", "soak-period", "soak-period")
    );
    assert_eq!(
        young.actions.iter().map(|action| action.id).collect::<Vec<_>>(),
        ["wait-for-soak-period"]
    );
    assert!(young.interrupted.is_none(), "nothing may stop");
    assert!(
        young.summary.to_string().contains("20 hours") && young.summary.to_string().contains("3 days"),
        "{}",
        young.summary
    );
    assert!(young.summary.to_string().contains("Opens on 20"), "{}", young.summary);

    let too_early = snapshot("broker-2-on-kraft").await;
    assert!(
        soak(&current, &too_early, THREE_DAYS)
            .expect_err("an earlier phase")
            .contains("brokers-migrated")
    );
    let mut elsewhere = SoakPeriod::since(&recorded(73).await, THREE_DAYS).expect("a proof");
    "other".clone_into(&mut elsewhere.cluster_id);
    assert!(
        elsewhere
            .addendum(&current, &renewal())
            .expect_err("another cluster")
            .contains("another cluster")
    );
}

#[tokio::test(start_paused = true)]
async fn snapshot_from_before_a_rollback_blocks() {
    let mut cluster = in_phase("broker-3-on-kraft");
    let proof = observe(&cluster).await;
    for mode in [Mode::Migration, Mode::Kraft] {
        cluster.restart_broker(1, mode);
        cluster.advance(20_000);
    }
    let answer = soak(&observe(&cluster).await, &proof, THREE_DAYS).expect("the right cluster");
    assert_eq!(
        (answer.verdict_word(), &answer.actions[0].commands),
        ("blocked", &vec![renewal()])
    );
}

/// Controllers take a snapshot of their log every hour, so this is how a soak period usually ends.
#[tokio::test(start_paused = true)]
async fn zookeeper_shows_a_return_that_the_metadata_log_has_forgotten() {
    for (modes, verdict) in [
        (&[Mode::Kraft][..], "open"),
        (&[Mode::Migration, Mode::Kraft], "blocked"),
    ] {
        let mut cluster = in_phase("broker-3-on-kraft");
        let proof = observe(&cluster).await;
        for mode in modes {
            cluster.restart_broker(1, *mode);
            cluster.advance(20_000);
        }
        cluster.advance(120_000);
        let current = observe(&cluster).await;
        let [then, now] = [&proof, &current].map(|it| logs(&mut it.clone()).next().expect("a log").snapshot_end);
        assert!(now > then, "the log has no new snapshot");
        let answer = soak(&current, &proof, Duration::ZERO).expect("the right cluster");
        assert_eq!(answer.verdict_word(), verdict, "{}", answer.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn soak_period_that_a_rollback_might_have_ended_needs_an_acceptance() {
    let mut proof = recorded(73).await;
    let mut current = snapshot("broker-3-on-kraft").await;
    for probe in proof.probes.iter_mut().chain(&mut current.probes) {
        probe.zookeeper.result = Err(Error::new(ErrorKind::ConnectTimedOut, "no connection within 5 s"));
    }
    logs(&mut current).for_each(|log| log.snapshot_end = Some(log.high_watermark));
    let ask = |current: &Snapshot| soak(current, &proof, THREE_DAYS).expect("the right cluster");
    assert_needs_acceptance(ask, &current, Verdict::Unknown, Waiver::Id("soak-attempt-not-checked"));
}

fn since(recorded: &Snapshot, current: &Snapshot) -> Report {
    status_with(current, None, changes(recorded, current))
}

fn logs(snapshot: &mut Snapshot) -> impl Iterator<Item = &mut Box<MetadataLog>> {
    snapshot
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.nodes)
        .flat_map(|node| &mut node.log.result)
}

#[tokio::test(start_paused = true)]
async fn changed_nodes_are_named() {
    let recorded = recorded(20).await;
    assert_eq!(since(&recorded, &recorded).warnings, []);
    let mut current = snapshot("broker-3-on-kraft").await;
    for log in logs(&mut current) {
        log.brokers = recorded
            .probes
            .iter()
            .flat_map(|probe| &probe.nodes)
            .find_map(|node| Some(node.log.result.as_ref().ok()?.brokers.clone()))
            .expect("registrations");
        log.brokers[0].incarnation = "restarted".to_owned();
        log.brokers[1].log_dirs = vec!["formatted".to_owned()];
        log.brokers[2].id = 4;
        log.controllers[0].incarnation = Some("restarted".to_owned());
    }
    let note = since(&recorded, &current).warnings.pop().expect("changes").message;
    for change in [
        "broker 1 and controller 3001 restarted",
        "broker 2 replaced",
        "broker 3 removed",
        "broker 4 added",
        "20 hours",
    ] {
        assert!(note.contains(change), "{change}: {note}");
    }
}

#[tokio::test(start_paused = true)]
async fn missing_topics_are_lost_only_if_the_metadata_log_has_begun_again() {
    let mut recorded = recorded(20).await;
    let current = snapshot("broker-3-on-kraft").await;
    let change = |recorded: &mut Snapshot, change: fn(&mut Node)| {
        recorded
            .probes
            .iter_mut()
            .flat_map(|probe| &mut probe.nodes)
            .for_each(change);
    };
    change(&mut recorded, |node| {
        node.topics.result.iter_mut().for_each(|topics| topics.topics += 2);
    });
    assert_eq!(
        since(&recorded, &current).verdict_word(),
        "ok",
        "somebody has deleted them"
    );
    change(&mut recorded, |node| node.quorum.result.iter_mut().for_each(lengthen));
    for report in [
        since(&recorded, &current),
        finalize(changes(&recorded, &current), &current),
    ] {
        assert_eq!(
            (report.verdict_word(), report.actions[0].id),
            ("blocked", "restore-metadata")
        );
        assert!(
            report.summary.to_string().ends_with("that are missing: 2."),
            "{}",
            report.summary
        );
    }
    change(&mut recorded, |node| {
        node.topics.result.iter_mut().for_each(|topics| topics.topics -= 2);
    });
    let report = since(&recorded, &current);
    assert_eq!((report.verdict_word(), report.warnings[0].id), ("ok", "metadata-lost"));
    let ask = |current: &Snapshot| finalize(changes(&recorded, current), current);
    assert_needs_acceptance(ask, &current, Verdict::Blocked, Waiver::Id("metadata-lost"));
    let closed = ask(&current);
    assert_eq!(closed.problems[0].message, report.warnings[0].message);
    assert_eq!(printed_acceptances(&closed), [Waiver::Id("metadata-lost")].into());
}

fn lengthen(quorum: &mut Quorum) {
    if let Quorum::Leader(info) = quorum {
        info.epoch += 5;
    }
}

#[tokio::test(start_paused = true)]
async fn steps_of_the_migration_are_no_changes_of_the_nodes() {
    let current = snapshot("metadata-copied").await;
    for phase in ["nothing-begun", "quorum-up"] {
        let report = status_with(&current, None, changes(&snapshot(phase).await, &current));
        assert!(report.warnings.is_empty(), "{phase}: {:?}", report.warnings);
    }
}

//! A retention only counts if the release applies it from the start on.

use kraft_check::facts::subject::Subject::Broker;
use kraft_check::kafka::dynamic_settings::DynamicSetting;
use kraft_check::kafka::model::STATIC_BROKER_CONFIG;
use kraft_check::probe::snapshot::{NodeKind, Snapshot, Waiver};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, Mode, Version, phases};
use support::simulated::cluster;
use support::simulated::hosts::{Start, on_host_with};
use support::simulated::situations::{BROKERS, CONTROLLERS, happen};

use crate::harness::acceptance::{assert_needs_acceptance, closing_checks};
use crate::harness::gates::{gate, restart};
use crate::harness::next_file::trial;
use crate::verdicts::restart::step_by_start::{in_phase, observe};
use crate::verdicts::upgrade::to_kafka_4::{nodes, set};

const YEAR: &str = "log.retention.hours=8760";
const YEAR_IN_MS: &str = "log.retention.ms=31536000000";
const LARGER_MESSAGES: &str = "message.max.bytes=2000000";
const FOREVER: &str = "log.retention.ms=-1";

fn of_release(version: Version, phase: &str) -> Cluster {
    let mut cluster = cluster(version, 3, 3, 1);
    for next in phases(&BROKERS, &CONTROLLERS) {
        next.enter(&mut cluster);
        if next.id == phase {
            break;
        }
    }
    cluster
}

/// All brokers have `line` in their files, and the dynamic setting.
async fn observe_with(cluster: &Cluster, line: &str, dynamic: &str) -> Snapshot {
    let mut snapshot = observe(cluster).await;
    if let Some((name, value)) = line.split_once('=') {
        for broker in nodes(&mut snapshot, NodeKind::Broker).filter(|it| it.configs.result.is_ok()) {
            // Kafka reports this name with the source of the other units.
            set(broker, "log.retention.ms", "", STATIC_BROKER_CONFIG);
            set(broker, name, value, STATIC_BROKER_CONFIG);
        }
    }
    let setting = dynamic.split_once('=').map(|(name, value)| DynamicSetting {
        name: name.to_owned(),
        value: value.to_owned(),
        applied: Some(value.to_owned()),
        cluster_default: Some(value.to_owned()),
        ..DynamicSetting::default()
    });
    for configs in nodes(&mut snapshot, NodeKind::Broker).flat_map(|node| &mut node.configs.result) {
        configs.dynamic.extend(setting.clone());
    }
    snapshot
}

fn lines(report: &Report) -> Vec<String> {
    let config = report.actions[0].config.as_ref().expect("a configuration");
    let set = config.set.iter().filter(|(name, _)| name.starts_with("log."));
    set.map(|(name, value)| format!("{name}={}", value.as_deref().expect("a value")))
        .collect()
}

#[tokio::test(start_paused = true)]
async fn start_in_kraft_mode_needs_the_retention_in_a_line_that_this_release_applies() {
    let old = |phase| of_release(Version::V3_7, phase);
    for (before, line, dynamic, needed) in [
        (old("metadata-copied"), YEAR, LARGER_MESSAGES, Some(YEAR_IN_MS)),
        (old("finalized"), YEAR, LARGER_MESSAGES, Some(YEAR_IN_MS)),
        (
            old("finalized"),
            "log.retention.hours=-1",
            LARGER_MESSAGES,
            Some(FOREVER),
        ),
        (old("finalized"), YEAR_IN_MS, LARGER_MESSAGES, None),
        (old("finalized"), "log.retention.hours=24", LARGER_MESSAGES, None),
        (old("finalized"), YEAR, "max.connections=100", None),
        (old("finalized"), YEAR, "", None),
        (in_phase("finalized"), YEAR, LARGER_MESSAGES, None),
        (in_phase("metadata-copied"), "", FOREVER, Some(FOREVER)),
        (in_phase("finalized"), YEAR, FOREVER, Some(FOREVER)),
        (
            in_phase("finalized"),
            "",
            "log.cleanup.policy=compact",
            Some("log.cleanup.policy=compact"),
        ),
        (in_phase("finalized"), YEAR, "log.retention.ms=1000", None),
    ] {
        let stopped = happen(&[(1, Fault::Down)], &before);
        let file = Start::Broker(Mode::Kraft).file(&before, 1);
        let is_step = before.brokers[&1].mode != Mode::Kraft;
        for (now, has_file) in [(&before, false), (&before, true), (&stopped, true)] {
            let ask = async |lines: &str| {
                let mut snapshot = observe_with(now, line, dynamic).await;
                snapshot.expected.any_order = true;
                if has_file {
                    snapshot = on_host_with(snapshot, 1, &format!("{file}{line}\n{lines}\n"), now);
                    // Only this rule is to judge the retention.
                    trial(&mut snapshot).former = Some(trial(&mut snapshot).settings.clone());
                }
                if is_step {
                    gate(STAGES[2], Some(Broker(1)), &snapshot)
                } else {
                    restart(&[Broker(1)], &snapshot)
                }
            };
            let answer = ask("").await;
            let case = format!("{line}, {dynamic}, file: {has_file}: {}", answer.summary);
            let is_closed = closing_checks(&answer).contains(&"retention-applied");
            assert_eq!(
                (is_closed, answer.verdict.is_yes()),
                (needed.is_some(), needed.is_none()),
                "{case}"
            );
            if let Some(needed) = needed {
                assert_eq!(lines(&answer), [needed], "{case}");
                assert_eq!(ask(needed).await.verdict.is_yes(), has_file, "{case}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_start_in_kraft_mode_needs_the_line_or_an_acceptance() {
    let ask = |snapshot: &Snapshot| restart(&[Broker(1)], snapshot);
    let on_zookeeper = observe_with(&in_phase("metadata-copied"), "", FOREVER).await;
    assert_eq!(ask(&on_zookeeper).verdict, Verdict::Complete);
    let on_kraft = observe_with(&in_phase("finalized"), "", FOREVER).await;
    assert_needs_acceptance(ask, &on_kraft, Verdict::Blocked, Waiver::Id("retention-applied"));
}

#[tokio::test(start_paused = true)]
async fn step_to_kraft_writes_milliseconds_before_kafka_3_9() {
    for (version, expected) in [(Version::V3_7, Some(YEAR_IN_MS)), (Version::V3_9, None)] {
        let snapshot = observe_with(&of_release(version, "metadata-copied"), YEAR, "").await;
        let open = gate(STAGES[2], None, &snapshot);
        assert_eq!(lines(&open), Vec::from_iter(expected), "{}", open.summary);
        let removed = &open.actions[0].config.as_ref().expect("a configuration").remove;
        assert_eq!(removed.contains(&"log.retention.hours"), expected.is_some());
    }
}

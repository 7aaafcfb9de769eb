//! What clients lose, compared with the true state of the simulator, and the alerts that follow from it.

use kraft_check::framework::severity::Severity;
use kraft_check::probe::snapshot::{NodeId, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::status::status;
use kraft_check::report::Report;
use kraft_check::report::exit::{BLOCKED, COMPLETE, NOT_YET, UNKNOWN, for_plugin};
use kraft_check::rules::impact::Impact;
use kraft_check::simulator::{Cluster, Fault};
use serde_json::json;
use support::random::all_or_some;
use support::recordings::snapshots;
use support::simulated::limited::{Hidden, Permission};
use support::simulated::situations::{Addresses, clusters, happen, hidden_things, snapshot};

use crate::harness::binary::run;
use crate::harness::host::Host;
use crate::simulator::rehearsed::HeldRehearsal;

const PHASES: [&str; 4] = ["nothing-begun", "metadata-copied", "broker-1-on-kraft", "finalized"];
const TWO_DOWN: &str = "--brokers 3 --fault 2=down --fault 3=down";
const CAUSE_AND_IMPACT: &str = "rokers 2 and 3 are down, so 3 partitions refuse writes (payments).";

fn with_stopped(phase: &str, nodes: &[NodeId]) -> Cluster {
    let (_, cluster) = clusters().into_iter().find(|(id, _)| id == phase).expect("a phase");
    let faults: Vec<_> = nodes.iter().map(|id| (*id, Fault::Down)).collect();
    happen(&faults, &cluster)
}

/// The true numbers of partitions that are offline, and that refuse writes.
fn losses(cluster: &Cluster) -> (usize, usize) {
    let mut offline = 0;
    let mut read_only = 0;
    for topic in cluster.topics.iter() {
        for partition in &topic.partitions {
            if partition.leader.is_none() {
                offline += 1;
            } else if partition.in_sync.len() < topic.min_in_sync {
                read_only += 1;
            }
        }
    }
    (offline, read_only)
}

fn pager(snapshot: &Snapshot) -> Report {
    Report {
        alerts_only_outages: true,
        ..status(snapshot, None)
    }
}

#[tokio::test(start_paused = true)]
async fn impact_has_the_true_counts() {
    for phase in PHASES {
        for (stopped, state) in [(&[2][..], &NOT_YET), (&[2, 3], &BLOCKED)] {
            let cluster = with_stopped(phase, stopped);
            let snapshot = snapshot(&cluster, Addresses::All, None).await.expect("a snapshot");
            for report in [status(&snapshot, None), health(&snapshot)] {
                let impact = report.impact.as_ref().expect("an impact");
                assert_eq!(
                    ((impact.offline.count, impact.read_only.count), impact.gap),
                    (losses(&cluster), None),
                    "{phase}: {}",
                    report.summary
                );
                assert_eq!(for_plugin(&report), state, "{phase}: {}", report.summary);
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn hidden_outage_is_never_ok_or_a_warning() {
    for phase in PHASES {
        let cluster = with_stopped(phase, &[2, 3]);
        assert_ne!(losses(&cluster), (0, 0));
        for hidden in all_or_some(hidden_things()) {
            let Some(less) = snapshot(&cluster, Addresses::All, Some(hidden)).await else {
                continue;
            };
            for report in [status(&less, None), health(&less), pager(&less)] {
                let state = for_plugin(&report);
                assert!(
                    state.nagios_code() >= BLOCKED.nagios_code(),
                    "{phase}, hidden {hidden}: {}",
                    report.summary
                );
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn pager_ignores_a_restart_also_without_powerful_permissions() {
    let denied = [Permission::ClusterAction, Permission::AlterCluster].map(|it| Some(Hidden::Permission(it)));
    for phase in PHASES {
        for stopped in [&[][..], &[2], &[3001]] {
            let cluster = with_stopped(phase, stopped);
            for hidden in [None].into_iter().chain(denied) {
                let Some(snapshot) = snapshot(&cluster, Addresses::All, hidden).await else {
                    continue;
                };
                let report = pager(&snapshot);
                assert_eq!(
                    for_plugin(&report),
                    &COMPLETE,
                    "{phase}, {stopped:?} stopped, hidden {hidden:?}: {}",
                    report.summary
                );
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn hidden_topics_make_the_impact_unknown() {
    let hidden = Some(Hidden::Permission(Permission::DescribeTopics));
    let cluster = with_stopped("finalized", &[2, 3]);
    let report = pager(&snapshot(&cluster, Addresses::All, hidden).await.expect("a snapshot"));
    let impact = report.impact.as_ref().expect("an impact");
    assert!(impact.gap.is_some() && !impact.affects_clients(), "{impact:?}");
    assert_eq!(for_plugin(&report), &UNKNOWN);
}

#[tokio::test(start_paused = true)]
async fn lost_quorum_is_critical() {
    for phase in ["metadata-copied", "finalized"] {
        let cluster = with_stopped(phase, &[3002, 3003]);
        let snapshot = snapshot(&cluster, Addresses::All, None).await.expect("a snapshot");
        for report in [status(&snapshot, None), health(&snapshot), pager(&snapshot)] {
            let impact = report.impact.as_ref().expect("an impact");
            assert!(impact.has_controller.is_ruled_out(), "{phase}: {impact:?}");
            assert_eq!(for_plugin(&report), &BLOCKED, "{phase}: {}", report.summary);
        }
    }
}

/// The released rules for Prometheus only know the severity of problems.
#[test]
fn every_recorded_loss_has_a_critical_problem() {
    let mut outages = 0;
    for (name, snapshot) in snapshots() {
        let report = status(snapshot, None);
        if report.impact.as_ref().is_some_and(Impact::affects_clients) {
            outages += 1;
            let is_critical = report.problems.iter().any(|it| it.urgency() == Severity::Critical);
            assert!(is_critical && !report.verdict.is_yes(), "{name}: {}", report.summary);
        }
    }
    assert!(outages >= 5, "only {outages} outages");
}

#[test]
fn every_report_on_health_leads_with_cause_and_impact() {
    let held = HeldRehearsal::at("broker-1-on-kraft", TWO_DOWN);
    for command in ["status", "health", "stage brokers-in-migration --health"] {
        let human = held.host.run(&[], command);
        let plugin = held.host.run(&[], &format!("{command} -o nagios"));
        assert_eq!((human.code, plugin.code), (1, 2), "{human:?} {plugin:?}");
        for output in [&human, &plugin] {
            let first = output.stdout.lines().next().expect("a line");
            assert!(first.contains(CAUSE_AND_IMPACT), "{command}: {first}");
        }
        assert!(plugin.stdout.contains(" offline=0 read_only=3 "), "{plugin:?}");
        let document = held.ask(command);
        let summary = document["summary"].as_str().expect("a summary");
        assert!(summary.contains(CAUSE_AND_IMPACT), "{command}: {summary}");
        assert_eq!(
            document["impact"],
            json!({
                "clients_affected": true,
                "offline": { "partitions": 0, "topics": [] },
                "read_only": { "partitions": 3, "topics": ["payments"] },
                "groups_can_commit": true,
                "has_controller": true,
                "unknown": null,
            })
        );
    }
    let metrics = held.host.run(&[], "status -o prometheus").stdout;
    for sample in ["severity=\"critical\"} 2\n", "state=\"read_only\"} 3\n"] {
        assert!(metrics.contains(sample), "{metrics}");
    }
    assert!(held.ask("gate restart 1")["impact"].is_null());
}

#[test]
fn ignored_topic_is_no_outage() {
    let held = HeldRehearsal::at("finalized", TWO_DOWN);
    let plugin = held.host.run(&[], "status --ignore-topic payments -o nagios");
    assert!(
        plugin.code == 1 && plugin.stdout.contains(" read_only=0 "),
        "{plugin:?}"
    );
}

#[test]
fn fleet_is_critical_for_an_outage() {
    let held = HeldRehearsal::at("finalized", TWO_DOWN);
    let config = std::fs::read_to_string(held.host.path("work/kraft-check.toml")).expect("a config file");
    let host = Host::with(&format!("[clusters.a]\n{config}\n[clusters.b]\n{config}"));
    let human = host.run(&[], "status --all");
    let plugin = host.run(&[], "status --all -o nagios");
    assert_eq!((human.code, plugin.code), (1, 2), "{human:?} {plugin:?}");
    assert_eq!(human.stdout.matches(CAUSE_AND_IMPACT).count(), 2, "{human:?}");
    let first = plugin.stdout.lines().next().expect("a line");
    assert!(first.contains(CAUSE_AND_IMPACT), "{first}");
}

#[test]
fn outages_only_needs_the_format_of_nagios() {
    let refused = run("status -b 127.0.0.1:1 --outages-only");
    assert!(
        refused.code == 64 && refused.stderr.contains("--outages-only needs -o nagios"),
        "{refused:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn partition_with_one_failed_replica_isnt_offline_without_a_controller() {
    let cluster = with_stopped("finalized", &[3001, 3002, 3003]);
    let cluster = happen(&[(2, Fault::Silent)], &cluster);
    let report = health(&snapshot(&cluster, Addresses::All, None).await.expect("a snapshot"));
    let impact = report.impact.expect("an impact");
    assert!(impact.offline.count == 0 && impact.read_only.count > 0, "{impact:?}");
}

//! The rollback to ZooKeeper, on simulated clusters.

use kraft_check::facts::subject::Subject;
use kraft_check::kafka::ErrorKind;
use kraft_check::probe::snapshot::{Error, MigrationZnode, NodeKind, Probe, Response, Timestamp};
use kraft_check::questions::migration::stages::quorum_provisioned::QUORUM_PROVISIONED;
use kraft_check::report::Report;

use crate::harness::gates::{gate, rollback};
use crate::harness::worded::Worded;
use crate::verdicts::migration::gates::{matches_schema, snapshot};

/// A phase of the rehearsal, its verdict, the next action, and the verdicts of brokers 1 to 3.
const WAY_BACK: [(&str, &str, Option<&str>, [&str; 3]); 12] = [
    ("nothing-begun", "done", Some("remove-controllers"), ["done"; 3]),
    (
        "broker-2-in-migration-mode",
        "open",
        Some("stop-controllers"),
        ["not_yet", "not_yet", "done"],
    ),
    (
        "broker-3-in-migration-mode",
        "open",
        Some("stop-controllers"),
        ["not_yet"; 3],
    ),
    (
        "broker-1-on-kraft",
        "open",
        Some("return-to-migration-mode"),
        ["open", "not_yet", "not_yet"],
    ),
    (
        "finalized",
        "blocked",
        Some("stay-on-kraft"),
        ["blocked", "blocked", "blocked"],
    ),
    (
        "again-all-on-kraft",
        "open",
        Some("return-to-migration-mode"),
        ["open", "not_yet", "not_yet"],
    ),
    (
        "broker-1-back-in-migration-mode",
        "open",
        Some("return-to-migration-mode"),
        ["not_yet", "open", "not_yet"],
    ),
    (
        "broker-3-back-in-migration-mode",
        "open",
        Some("stop-controllers"),
        ["not_yet"; 3],
    ),
    ("controllers-stopped", "blocked", Some("confirm-stop"), ["not_yet"; 3]),
    (
        "controllers-removed",
        "open",
        Some("leave-migration-mode"),
        ["open", "not_yet", "not_yet"],
    ),
    (
        "broker-1-back-on-zookeeper",
        "open",
        Some("leave-migration-mode"),
        ["done", "open", "not_yet"],
    ),
    (
        "broker-3-back-on-zookeeper",
        "done",
        Some("remove-controllers"),
        ["done"; 3],
    ),
];

#[tokio::test(start_paused = true)]
async fn each_step_opens_after_the_previous_one() {
    for (phase, verdict, action, of_brokers) in WAY_BACK {
        let snapshot = snapshot(phase).await;
        let report = rollback(None, &snapshot);
        assert_eq!(
            report.verdict_word(),
            verdict,
            "{phase}: {}\n{:#?}",
            report.summary,
            report.problems
        );
        assert_eq!(next(&report), action, "{phase}");
        matches_schema(&report, "rollback");
        let brokers = [1, 2, 3].map(|id| rollback(Some(Subject::Broker(id)), &snapshot));
        assert_eq!(
            brokers.each_ref().map(Report::verdict_word),
            of_brokers,
            "{phase}: {}",
            brokers[0].summary
        );
    }
}

fn next(report: &Report) -> Option<&'static str> {
    report.actions.first().map(|action| action.id)
}

#[tokio::test(start_paused = true)]
async fn znodes_are_deleted_only_if_every_controller_is_stopped() {
    let mut stopped = snapshot("controllers-stopped").await;
    // Controllers that have failed look the same, so a person confirms that they were stopped.
    for action in rollback(None, &stopped).actions {
        assert!(action.commands.is_empty(), "{}", action.id);
        assert_eq!(
            action.loss.is_irreversible(),
            action.id == "accept-risk",
            "{}",
            action.id
        );
    }
    stopped.expected.controllers_stopped = true;
    let report = rollback(None, &stopped);
    assert!(report.actions[0].loss.is_irreversible());
    assert_eq!(
        (report.verdict_word(), next(&report)),
        ("open", Some("delete-znodes")),
        "{:#?}",
        report.problems
    );

    let changed = |change: fn(&mut Probe)| {
        let mut snapshot = stopped.clone();
        change(snapshot.probes.last_mut().expect("a probe"));
        let report = rollback(None, &snapshot);
        assert_ne!(next(&report), Some("delete-znodes"));
        report.verdict_word()
    };
    let writing = changed(|probe| {
        probe.zookeeper.result.as_mut().expect("znodes").migration = Some(MigrationZnode {
            offset: Some(1_000_000),
            controller_epoch: None,
            record_epoch: None,
        });
    });
    let too_soon = changed(|probe| probe.began = Timestamp(probe.began.0 - 4_000));
    assert_eq!([writing, too_soon], ["not_yet", "unknown"]);

    // Only a person knows whether the host of a silent controller is off.
    let probe = stopped.probes.last_mut().expect("a probe");
    let controller = probe
        .nodes
        .iter_mut()
        .find(|node| node.node_kind == NodeKind::Controller);
    let error = Error::new(ErrorKind::ConnectTimedOut, "no connection within 5 s");
    controller.expect("a controller").api_versions = Response {
        result: Err(error),
        ..Default::default()
    };
    let confirmed = rollback(None, &stopped);
    assert_eq!(next(&confirmed), Some("delete-znodes"));
    assert!(
        confirmed
            .warnings
            .iter()
            .any(|warning| warning.message.contains("could still be running"))
    );
    stopped.expected.controllers_stopped = false;
    assert_eq!(rollback(None, &stopped).verdict_word(), "blocked");
}

/// The last controller epoch in ZooKeeper, and whether it must be raised first. The simulated quorum has epoch 1.
#[tokio::test(start_paused = true)]
async fn zookeeper_gets_a_controller_that_can_change_every_partition() {
    let mut before = snapshot("broker-3-back-in-migration-mode").await;
    let mut after = snapshot("controllers-stopped").await;
    after.expected.controllers_stopped = true;
    for (snapshot, action) in [(&mut before, "stop-controllers"), (&mut after, "delete-znodes")] {
        for (epoch, raised) in [(7, Some("set /controller_epoch 340")), (1_000, None)] {
            for probe in &mut snapshot.probes {
                let znodes = probe.zookeeper.result.as_mut().expect("znodes");
                znodes.controller_epoch = Some(epoch);
                znodes.migration.as_mut().expect("/migration").controller_epoch = Some(300);
                for configs in probe.nodes.iter_mut().flat_map(|node| &mut node.configs.result) {
                    configs
                        .properties
                        .retain(|(name, _)| !name.starts_with("zookeeper.connect"));
                    configs.properties.push((
                        "zookeeper.connect".to_owned(),
                        Some("zookeeper.example:2181/kafka".to_owned()),
                    ));
                }
            }
            let report = rollback(None, snapshot);
            assert_eq!(next(&report), Some(action), "{}", report.summary);
            let commands = raised.into_iter().chain(["delete /controller", "delete /migration"]);
            let commands: Vec<_> = commands
                .map(|it| format!("zookeeper-shell.sh zookeeper.example:2181/kafka {it}"))
                .collect();
            assert_eq!(report.actions[0].command_lines(), commands);
        }
    }
}

/// A rollback before the metadata migration has no step 3, so `/migration` remains.
#[tokio::test(start_paused = true)]
async fn a_migration_can_begin_again_after_an_early_rollback() {
    let mut snapshot = snapshot("broker-3-back-on-zookeeper").await;
    assert_eq!(
        rollback(None, &snapshot).actions[0].commands,
        [] as [kraft_check::framework::tool_command::ToolCommand; 0]
    );
    for znodes in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.zookeeper.result) {
        znodes.migration = Some(MigrationZnode {
            offset: Some(-1),
            controller_epoch: None,
            record_epoch: None,
        });
    }
    let advice = &gate(&QUORUM_PROVISIONED, None, &snapshot).actions[0].text();
    assert!(
        advice.contains("delete /migration with the command of kraft-check gate rollback"),
        "{advice}"
    );
    let done = rollback(None, &snapshot);
    assert_eq!((done.verdict_word(), next(&done)), ("done", Some("remove-controllers")));
    assert!(
        matches!(&*done.actions[0].command_lines(), [only] if only.ends_with(" delete /migration")),
        "{:?}",
        done.actions
    );
}

#[tokio::test(start_paused = true)]
async fn without_zookeeper_the_next_step_is_unknown() {
    let mut snapshot = snapshot("controllers-stopped").await;
    for probe in &mut snapshot.probes {
        let error = Error::new(ErrorKind::Refused, "zk:2181: connection refused");
        probe.zookeeper = Response {
            result: Err(error),
            ..Default::default()
        };
    }
    let report = rollback(None, &snapshot);
    assert_eq!(
        (report.verdict_word(), next(&report)),
        ("unknown", Some("solve-problem")),
        "{}",
        report.summary
    );
    assert!(report.problems[0].message.contains("zk:2181"), "{:#?}", report.problems);
}

#[tokio::test(start_paused = true)]
async fn controllers_are_stopped_only_if_zookeeper_has_every_change() {
    let mut snapshot = snapshot("broker-3-back-in-migration-mode").await;
    for znodes in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.zookeeper.result) {
        znodes.migration = Some(MigrationZnode {
            offset: Some(1),
            controller_epoch: None,
            record_epoch: None,
        });
    }
    let report = rollback(None, &snapshot);
    assert_eq!(
        (report.verdict_word(), next(&report)),
        ("not_yet", Some("wait-for-zookeeper")),
        "{}",
        report.summary
    );
}

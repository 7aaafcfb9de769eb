//! ZooKeeper and the controllers disagree about the migration, in recordings of
//! `tests/real_kafka/rollback/takeovers.rs`.

use kraft_check::facts::subject::Subject;
use kraft_check::framework::caution::When;
use kraft_check::probe::snapshot::{
    ControllerZnode, Error, ErrorKind, FormerZookeeper, MigrationZnode, Snapshot, Waiver,
};
use kraft_check::questions::every_waiver;
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::report::Report;

use super::emergencies::{recording, risks, steps};
use crate::harness::acceptance::{accepting, with_code, without_later_data};
use crate::harness::gates::{gate, restart, rollback};
use crate::harness::worded::Worded;

const CONTROLLER: Subject = Subject::Controller(3001);

fn forward(snapshot: &Snapshot) -> [Report; 5] {
    let [migrated, finalized] = [STAGES[2], STAGES[3]].map(|stage| gate(stage, None, snapshot));
    [
        status(snapshot, None),
        health(snapshot),
        migrated,
        finalized,
        restart(&[CONTROLLER], snapshot),
    ]
}

fn set_migration(snapshot: &mut Snapshot, migration: Option<MigrationZnode>) {
    snapshot
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.zookeeper.result)
        .for_each(|it| it.migration = migration);
}

#[test]
fn no_answer_starts_or_restarts_controllers_after_a_takeover() {
    for name in ["half-done-status", "started-again-status", "obeyed-status"] {
        for report in forward(&recording(name)) {
            assert_eq!(
                (report.verdict_word(), steps(&report)),
                ("blocked", vec!["give-up-controllers"]),
                "{name}"
            );
        }
    }
}

#[test]
fn stopped_controllers_may_only_start_if_zookeeper_shows_that_they_are_current() {
    let start_after = |edit: fn(&mut Snapshot)| {
        let mut snapshot = recording("half-done-status");
        edit(&mut snapshot);
        let actions = status(&snapshot, None).actions;
        let start = actions
            .iter()
            .flat_map(|action| &action.cautions)
            .find(|caution| caution.id == "start-controllers");
        start.and_then(|caution| caution.when)
    };
    assert_eq!(start_after(|_| ()), None);
    assert_eq!(start_after(|snapshot| set_migration(snapshot, None)), None);
    let not_migrated = |snapshot: &mut _| {
        set_migration(
            snapshot,
            Some(MigrationZnode {
                offset: Some(-1),
                controller_epoch: None,
                record_epoch: None,
            }),
        );
    };
    assert_eq!(start_after(not_migrated), Some(When::Otherwise));
    let behind_firewall = |snapshot: &mut Snapshot| {
        for probe in &mut snapshot.probes {
            probe.zookeeper.result = Err(Error::new(ErrorKind::ConnectTimedOut, "no connection"));
        }
    };
    assert_eq!(start_after(behind_firewall), Some(When::ControllersCurrent));
}

#[test]
fn restored_zookeeper_is_refilled_whatever_is_accepted() {
    for (name, paths) in [
        (
            "restored-gate-rollback",
            &["/controller", "/controller_epoch", "/migration"][..],
        ),
        (
            "replaced-gate-rollback",
            &[
                "/controller",
                "/cluster",
                "/cluster/id",
                "/controller_epoch",
                "/migration",
            ],
        ),
    ] {
        let snapshot = accepting(recording(name), every_waiver());
        for report in [status(&snapshot, None), rollback(None, &snapshot)] {
            assert_eq!(
                (report.verdict_word(), report.problems[0].id),
                ("blocked", "zookeeper-knows-migration"),
                "{name}"
            );
            assert_eq!(steps(&report), ["restore-migration-znodes"], "{name}");
            let written: Vec<&str> = report.actions[0]
                .commands
                .iter()
                .map(|it| it.arguments[1].as_str())
                .collect();
            assert_eq!(written, paths);
        }
    }
}

#[test]
fn empty_zookeeper_at_a_given_address_is_not_written_to() {
    let mut snapshot = recording("replaced-gate-rollback");
    for znodes in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.zookeeper.result) {
        (znodes.given_address, znodes.migration) = (Some("zk:2181/typo".to_owned()), None);
    }
    assert!(!steps(&status(&snapshot, None)).contains(&"restore-migration-znodes"));
}

#[test]
fn printed_loss_closes_the_rollback_although_a_broker_is_the_controller() {
    let snapshot = recording("obeyed-gate-rollback");
    let report = rollback(None, &snapshot);
    assert_eq!(report.comparisons[0].differences[0].item, "topic late");
    assert_eq!(
        (report.verdict_word(), risks(&report)),
        (
            "blocked",
            [with_code(Waiver::Id("zookeeper-has-content"), &report)].into()
        )
    );
    assert_eq!(
        rollback(None, &accepting(without_later_data(snapshot), risks(&report))).verdict_word(),
        "open"
    );
}

#[test]
fn controllers_keep_running_while_a_broker_has_no_session() {
    let mut snapshot = accepting(recording("replaced-renew-session"), every_waiver());
    let report = rollback(None, &snapshot);
    assert_eq!(
        (report.verdict_word(), report.problems[0].id),
        ("not_yet", "broker-has-session")
    );
    assert!(report.actions[0].precondition().is_some(), "{:#?}", report.actions);

    for znodes in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.zookeeper.result) {
        znodes.controller = Some(ControllerZnode { id: 1, kraft_epoch: -1 });
    }
    assert!(
        rollback(None, &snapshot)
            .problems
            .iter()
            .all(|problem| problem.id != "broker-has-session")
    );
}

#[test]
fn skipped_migration_blocks_every_answer_and_prints_the_recovery() {
    let snapshot = &recording("skipped-status");
    let broker = Subject::Broker(1);
    let reports = [
        status(snapshot, None),
        health(snapshot),
        evaluate(STAGES[3], snapshot),
        rollback(None, snapshot),
    ];
    for report in reports.into_iter().chain([restart(&[broker], snapshot)]) {
        assert_eq!(
            (report.verdict_word(), steps(&report)),
            ("blocked", vec!["recover-stray-directories"])
        );
        assert_eq!(report.actions[0].nodes, [broker, Subject::Broker(2)]);
    }
}

#[test]
fn zookeeper_of_a_migrated_or_another_cluster_blocks_nothing() {
    let edits: [fn(&mut FormerZookeeper); 3] = [
        |former| former.shared_topics = 1,
        |former| former.znodes.cluster_id = Some("other".to_owned()),
        |former| former.own_topics.clear(),
    ];
    for edit in edits {
        let mut snapshot = recording("skipped-status");
        snapshot
            .probes
            .iter_mut()
            .flat_map(|probe| &mut probe.former_zookeeper.result)
            .for_each(edit);
        assert_eq!(evaluate(STAGES[3], &snapshot).verdict_word(), "complete");
    }
}

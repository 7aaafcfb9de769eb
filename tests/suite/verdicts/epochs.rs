//! The counters by which brokers reject a controller, in recordings of `tests/real_kafka/rollback/epochs.rs`.

use kraft_check::facts::subject::Subject;
use kraft_check::probe::snapshot::content::OutdatedState;
use kraft_check::probe::snapshot::{Snapshot, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::status::status;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::Report;

use super::emergencies::{recording, risks, steps};
use crate::harness::acceptance::{accepting, without_later_data};
use crate::harness::gates::{restart, rollback};
use crate::harness::worded::Worded;
use crate::verdicts::migration::gates::matches_schema;

const AFTER_STALL: &str = "stall-rewrite-partition-states";

fn states(snapshot: &mut Snapshot) -> impl Iterator<Item = &mut Vec<OutdatedState>> {
    snapshot
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.content)
        .flat_map(|content| &mut content.outdated_states)
}

fn shell_input(report: &Report) -> String {
    render(report, Format::ZookeeperShell, Style::default(), &[])
}

#[test]
fn old_epochs_block_the_stop_of_the_controllers_until_a_person_accepts_them() {
    let snapshot = recording(AFTER_STALL);
    let report = rollback(None, &snapshot);
    assert_eq!(
        (report.verdict_word(), report.problems[0].id),
        ("blocked", "zookeeper-has-epochs")
    );
    assert_eq!(steps(&report), ["rewrite-partition-states", "accept-risk"]);
    assert_eq!(risks(&report), [Waiver::Id("zookeeper-has-epochs")].into());
    matches_schema(&report, "rollback");
    let advice = report.actions[0].text();
    let writes = shell_input(&report).lines().count();
    assert!(
        advice.contains(&format!("makes {writes} write")) && advice.contains("is harmless"),
        "{advice}"
    );
    let [command] = &report.actions[0].command_lines()[..] else {
        panic!("{:#?}", report.actions)
    };
    assert!(command.starts_with(
        "(kraft-check gate rollback --timeout=10m --output=zookeeper-shell || true) | zookeeper-shell.sh 127."
    ));

    let open = rollback(
        None,
        &accepting(without_later_data(snapshot), [Waiver::Id("zookeeper-has-epochs")]),
    );
    assert_eq!(
        (open.verdict_word(), steps(&open), shell_input(&open)),
        ("open", vec!["stop-controllers"], String::new())
    );
}

#[test]
fn repair_writes_the_current_state_once_for_each_missing_version() {
    let input_for = |name: &str, version, epoch| {
        let mut snapshot = recording(AFTER_STALL);
        for states in states(&mut snapshot) {
            states.truncate(1);
            let OutdatedState {
                topic,
                index,
                zookeeper,
                kraft,
            } = &mut states[0];
            (
                *topic,
                *index,
                zookeeper.controller_epoch,
                zookeeper.state.partition_epoch,
            ) = (name.into(), 3, 7, version);
            (kraft.leader, kraft.isr, kraft.leader_epoch, kraft.partition_epoch) = (2, [2, 1].into(), 9, epoch);
        }
        shell_input(&rollback(None, &snapshot))
    };
    let line = |version| {
        let data = r#"{"controller_epoch":7,"isr":[2,1],"leader":2,"leader_epoch":9,"version":1}"#;
        format!("set -v {version} /brokers/topics/orders/partitions/3/state {data}\n")
    };
    assert_eq!(input_for("orders", 30, 33), [30, 31, 32].map(line).concat());
    // Only the leader epoch or the replicas are old.
    assert_eq!(input_for("orders", 35, 33), line(35));
    assert_eq!(input_for("orders", 0, i32::MAX).lines().count(), 500_000);
    assert_eq!(input_for("orders\ndeleteall /brokers", 30, 33), "");
}

#[test]
fn partition_that_changes_between_the_probes_is_unknown_and_not_rewritten() {
    let mut snapshot = recording(AFTER_STALL);
    states(&mut snapshot)
        .take(1)
        .flatten()
        .for_each(|state| state.kraft.partition_epoch -= 1);
    let report = rollback(None, &snapshot);
    assert_eq!(
        (report.verdict_word(), shell_input(&report)),
        ("unknown", String::new())
    );
}

#[test]
fn states_are_never_rewritten_next_to_a_broker_that_is_the_controller() {
    let mut snapshot = recording(AFTER_STALL);
    for znodes in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.zookeeper.result) {
        let controller = znodes.controller.as_mut().expect("/controller");
        (controller.id, controller.kraft_epoch) = (1, -1);
    }
    assert_eq!(shell_input(&rollback(None, &snapshot)), "");
}

#[test]
fn low_controller_epoch_blocks_until_a_controller_is_elected_with_a_higher_one() {
    let broker = Subject::Broker(1);
    for (name, count) in [("low-epoch-gate-rollback-1", 2), ("low-epoch-status", 1)] {
        let snapshot = &recording(name);
        for report in [
            status(snapshot, None),
            health(snapshot),
            restart(&[broker], snapshot),
            rollback(None, snapshot),
        ] {
            assert_eq!(
                (report.verdict_word(), report.problems[0].id),
                ("blocked", "controller-epoch-fits"),
                "{name}"
            );
            let commands = report.actions[0].command_lines();
            assert!(
                commands.len() == count && commands[count - 1].ends_with(" delete /controller"),
                "{commands:?}"
            );
        }
    }
}

#[test]
fn leader_that_ignores_the_controller_is_the_cause_if_both_probes_show_it() {
    let mut snapshot = recording("ignored-restart-ignoring-leader");
    for report in [health(&snapshot), rollback(None, &snapshot)] {
        assert_eq!(
            report.problems[0].id, "leader-obeys-controller",
            "{:#?}",
            report.problems
        );
        assert!(
            steps(&report).contains(&"restart-ignoring-leader"),
            "{:?}",
            steps(&report)
        );
    }
    snapshot.probes[0]
        .nodes
        .iter_mut()
        .flat_map(|node| &mut node.refused_epochs.result)
        .for_each(Vec::clear);
    assert!(
        health(&snapshot)
            .problems
            .iter()
            .all(|problem| problem.id != "leader-obeys-controller")
    );
}

#[test]
fn controller_that_the_brokers_ignore_closes_the_last_step() {
    let report = rollback(None, &recording("stale-gate-rollback"));
    assert_eq!(
        (report.verdict_word(), report.problems[0].id),
        ("not_yet", "controller-is-obeyed")
    );
    assert_eq!(steps(&report), ["replace-ignored-controller"]);
}

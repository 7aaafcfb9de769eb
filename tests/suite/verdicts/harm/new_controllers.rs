//! A new controller gives nobody a right, isn't started twice, and may come after the brokers.

use kraft_check::probe::snapshot::trial::{NodeProcess, Trait, Trial};
use kraft_check::probe::snapshot::{NodeKind, OpenListener, Snapshot};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::Report;
use kraft_check::simulator::Mode;
use support::simulated::hosts::on_host;

use super::next_file::ACCESS;
use crate::harness::acceptance::closing_checks;
use crate::harness::gates::gate;
use crate::harness::next_file::{trial, with_file};
use crate::verdicts::migration::gates::snapshot;
use crate::verdicts::migration::refusals::{FLAG, QUORUM};
use crate::verdicts::restart::step_by_start::{in_phase, observe};
use crate::verdicts::upgrade::to_kafka_4::{nodes, set};

/// `ConfigSource` of a line in the file.
const IN_FILE: i8 = 4;

fn ask(snapshot: &Snapshot) -> Report {
    gate(STAGES[0], None, snapshot)
}

#[tokio::test(start_paused = true)]
async fn file_gives_no_user_more_rights_than_the_brokers_do() {
    let mut cluster = snapshot("nothing-begun").await;
    let of_brokers = "kafka.security.authorizer.AclAuthorizer";
    nodes(&mut cluster, NodeKind::Broker).for_each(|node| set(node, "authorizer.class.name", of_brokers, IN_FILE));
    let file = format!(
        "process.roles=controller\nnode.id=3001\nlisteners=CONTROLLER://c1:9093\n{QUORUM}{FLAG}zookeeper.connect=zk:2181\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n"
    );
    let gains = |strangers_may_alter, edit: fn(&mut Trial)| {
        let mut snapshot = with_file(&cluster, 3001, None, &file);
        let (name, may_alter) = ("OPEN".to_owned(), Ok(strangers_may_alter));
        snapshot.probes.last_mut().expect("a probe").open_listener = Some(OpenListener { name, may_alter });
        trial(&mut snapshot).super_users = ["User:ANONYMOUS".to_owned()].into();
        edit(trial(&mut snapshot));
        closing_checks(&ask(&snapshot)).contains(&ACCESS)
    };
    assert!(gains(false, |_| ()));
    assert!(!gains(true, |_| ()));
    assert!(gains(true, |trial| {
        trial.super_users.insert("User:check".to_owned());
        trial.privileges.weak_user = Some("User:check".to_owned());
    }));
    assert!(!gains(false, |trial| trial.super_users.clear()));
    assert!(gains(false, |trial| {
        trial.super_users.clear();
        trial.traits.insert(Trait::AllowsEveryone);
    }));
}

#[tokio::test(start_paused = true)]
async fn controller_that_is_starting_keeps_its_gate_closed() {
    let cluster = in_phase("nothing-begun");
    let mut snapshot = on_host(
        observe(&cluster).await,
        3001,
        &in_phase("quorum-up"),
        &in_phase("quorum-up"),
    );
    trial(&mut snapshot).is_running = false;
    let mut closes = |process| {
        trial(&mut snapshot).host.as_mut().expect("a host").process = process;
        closing_checks(&ask(&snapshot)).contains(&"process-settled")
    };
    assert!(!closes(None));
    assert!(closes(Some(NodeProcess {
        listens: Some(false),
        ..NodeProcess::default()
    })));
}

#[tokio::test(start_paused = true)]
async fn only_a_controller_without_a_log_may_follow_the_brokers() {
    let mut cluster = in_phase("nothing-begun");
    cluster.restart_brokers(Mode::Migration);
    cluster.advance(20_000);
    let mut snapshot = on_host(
        observe(&cluster).await,
        3001,
        &in_phase("quorum-up"),
        &in_phase("quorum-up"),
    );
    for probe in &mut snapshot.probes {
        probe.zookeeper.result.as_mut().expect("znodes").migration = None;
    }
    let file = trial(&mut snapshot);
    file.is_running = false;
    file.host.as_mut().expect("a host").process = None;
    let is_due = |snapshot: &Snapshot| ask(snapshot).findings.iter().any(|it| it.id == "no-migration-znode");
    assert!(is_due(&snapshot));
    trial(&mut snapshot).host.as_mut().expect("a host").directories[0]
        .usage
        .metadata_bytes = Some(100);
    assert!(!is_due(&snapshot) && !ask(&snapshot).verdict.is_yes());
}

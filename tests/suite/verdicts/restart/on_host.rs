//! What only the host of a node shows closes the gate, until a person accepts that very finding.

use kraft_check::engine::addendum::Addendum;
use kraft_check::facts::subject::Subject::{Broker, Controller};
use kraft_check::kafka::model::DYNAMIC_BROKER_CONFIG;
use kraft_check::kafka::server_properties::Obstacle;
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::snapshot::trial::{
    Attempt, DirectoryContent, FilePurpose, Host, Link, Neighbour, NodeProcess, Outcome, OwnListener, Peer,
    RestartEffect, RestartTarget, Service, Stray, UnreadableFile,
};
use kraft_check::probe::snapshot::{NodeKind, Snapshot, Waiver};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status_with_file;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Fault, Mode};
use support::simulated::endpoint;

use crate::harness::acceptance::{accepting, assert_needs_acceptance, closing_checks, with_code};
use crate::harness::gates::{gate, restart, rollback};
use crate::harness::next_file::{trial, with_file};
use crate::verdicts::migration::gates::snapshot;
use crate::verdicts::migration::refusals::{FLAG, OF_BROKER, QUORUM, host};
use crate::verdicts::restart::step_by_start::{in_phase, observe};
use crate::verdicts::upgrade::to_kafka_4::{self, nodes, problems, set};
use support::simulated::hosts;

const INSTALLED: &str = "/etc/kafka/server.properties";

/// Broker 1 runs on ZooKeeper, and its next file has these further lines.
async fn on_host(lines: &str, edit: impl FnOnce(&mut Host)) -> Snapshot {
    let cluster = snapshot("nothing-begun").await;
    let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), &format!("{OF_BROKER}{lines}"));
    let mut host = Host {
        files_changed: [("PLAINTEXT".to_owned(), true)].into(),
        ..host(&cluster, 1)
    };
    edit(&mut host);
    trial(&mut snapshot).host = Some(host);
    snapshot
}

fn ask(snapshot: &Snapshot) -> Report {
    restart(&[Broker(1)], snapshot)
}

fn only_for_java() -> Obstacle {
    Obstacle::NotTried("only Java can open it".to_owned())
}

#[tokio::test(start_paused = true)]
async fn each_doubt_about_the_host_has_its_own_acceptance() {
    type Edit = fn(&mut Host);
    let cases: [(Waiver, Edit); 4] = [
        (Waiver::Id("disk-fits"), |host| {
            host.former_directories.clear();
            host.directories[0].content = DirectoryContent::Obstacle(only_for_java());
        }),
        (Waiver::Id("file-readable"), |host| {
            host.user = Some("kafka".to_owned());
            host.unreadable_file = Some(UnreadableFile {
                obstacle: INSTALLED.to_owned(),
                purpose: FilePurpose::Unknown,
            });
        }),
        (Waiver::Id("listeners-open"), |host| {
            host.listeners.push(OwnListener {
                name: "PLAINTEXT".to_owned(),
                obstacle: Some(only_for_java()),
                expiry: None,
                certificate_error: None,
                principal_error: None,
            });
        }),
        (Waiver::Id("node-login-works"), |host| {
            host.attempts.push(Attempt {
                user: None,
                subject: None,
                peer: Peer::Broker(2),
                endpoint: endpoint(2),
                outcome: Outcome::Obstacle(only_for_java()),
            });
        }),
    ];
    assert_eq!(ask(&on_host("", |_| ()).await).verdict, Verdict::Complete);
    for (waiver, edit) in cases {
        let mut snapshot = on_host("", edit).await;
        // The running node would rebut the doubt about its own directory.
        trial(&mut snapshot).is_running = waiver != Waiver::Id("disk-fits");
        assert_needs_acceptance(ask, &snapshot, Verdict::Unknown, waiver);
    }
}

#[tokio::test(start_paused = true)]
async fn new_class_needs_an_acceptance() {
    let reporter = on_host("metric.reporters=example.Reporter", |_| ()).await;
    assert_needs_acceptance(ask, &reporter, Verdict::Unknown, Waiver::Id("plug-ins-load"));
    let authorizer = on_host("authorizer.class.name=kafka.security.authorizer.AclAuthorizer", |_| ()).await;
    assert_needs_acceptance(ask, &authorizer, Verdict::Blocked, Waiver::Id("clients-keep-access"));
}

#[tokio::test(start_paused = true)]
async fn secret_that_kafka_hides_needs_an_acceptance() {
    let mut cluster = snapshot("nothing-begun").await;
    for broker in nodes(&mut cluster, NodeKind::Broker) {
        set(broker, "listener.name.ssl.ssl.key.password", "", DYNAMIC_BROKER_CONFIG);
    }
    let file = format!(
        "process.roles=controller\nnode.id=3001\nlisteners=CONTROLLER://c1:9093\nzookeeper.connect=zk:2181\n\
         default.replication.factor=3\nmin.insync.replicas=2\npassword.encoder.secret=hushhush\n{FLAG}{QUORUM}"
    );
    let mut snapshot = with_file(&cluster, 3001, Some(OF_BROKER), &file);
    trial(&mut snapshot).is_running = false;
    trial(&mut snapshot).host = Some(Host::default());
    let ask = |snapshot: &Snapshot| gate(STAGES[0], Some(Controller(3001)), snapshot);
    assert_needs_acceptance(ask, &snapshot, Verdict::Unknown, Waiver::Id("file-fits-cluster"));
}

#[tokio::test(start_paused = true)]
async fn strict_gate_refuses_a_change_that_the_step_doesnt_need() {
    let mut snapshot = on_host("num.io.threads=16", |_| ()).await;
    assert_eq!(ask(&snapshot).verdict, Verdict::Complete);
    snapshot.expected.is_strict = true;
    assert_needs_acceptance(ask, &snapshot, Verdict::Blocked, Waiver::Id("only-changes-of-step"));
}

#[tokio::test(start_paused = true)]
async fn file_that_the_process_doesnt_use_is_refused() {
    let started_with = async |file: Option<&str>| {
        let process = NodeProcess {
            file: file.map(str::to_owned),
            ..NodeProcess::default()
        };
        let mut snapshot = on_host("", |host| host.process = Some(process)).await;
        snapshot.expected.installed_as = Some(INSTALLED.to_owned());
        snapshot
    };
    assert_eq!(ask(&started_with(Some(INSTALLED)).await).verdict, Verdict::Complete);
    let other = started_with(Some("/opt/kafka/server.properties")).await;
    assert_needs_acceptance(ask, &other, Verdict::Blocked, Waiver::Id("file-in-use"));
    assert_needs_acceptance(
        ask,
        &started_with(None).await,
        Verdict::Unknown,
        Waiver::Id("file-in-use"),
    );
}

async fn with_restart_command(target: RestartTarget, link: Option<Link>) -> Snapshot {
    let neighbour = |link| Neighbour {
        pid: 7,
        file: None,
        link,
    };
    let neighbours = link.map(neighbour).into_iter().collect();
    on_host("", |host| host.restart = Some(RestartEffect { target, neighbours })).await
}

fn own_service() -> RestartTarget {
    RestartTarget::Own(Service {
        name: "kafka.service".to_owned(),
        stop_limit: None,
        stop_returns_early: false,
    })
}

#[tokio::test(start_paused = true)]
async fn restart_command_must_not_stop_another_server() {
    let alone = with_restart_command(own_service(), None).await;
    assert_eq!(ask(&alone).verdict, Verdict::Complete);
    for (link, verdict) in [
        (Link::SameService("kafka.service".to_owned()), Verdict::Blocked),
        (Link::DependentService("zookeeper.service".to_owned()), Verdict::Blocked),
        (Link::ProcessName("kafka-server-stop.sh".to_owned()), Verdict::Blocked),
        (Link::UnknownReach("/etc/init.d/kafka".to_owned()), Verdict::Unknown),
    ] {
        let snapshot = with_restart_command(own_service(), Some(link)).await;
        assert_needs_acceptance(ask, &snapshot, verdict, Waiver::Id("restart-stops-one-node"));
    }
}

#[tokio::test(start_paused = true)]
async fn restart_command_must_reach_the_node() {
    let other_service = || RestartTarget::Other {
        unit: "zookeeper.service".to_owned(),
        service_of_node: Some("kafka.service".to_owned()),
    };
    for target in [other_service(), RestartTarget::Missing("kafak.service".to_owned())] {
        let snapshot = with_restart_command(target, None).await;
        assert_needs_acceptance(ask, &snapshot, Verdict::Blocked, Waiver::Id("restart-reaches-node"));
    }

    let link = Link::SameService("zookeeper.service".to_owned());
    let stops_zookeeper = with_restart_command(other_service(), Some(link)).await;
    assert_eq!(closing_checks(&ask(&stops_zookeeper)), ["restart-reaches-node"]);
    let confirmed = accepting(stops_zookeeper, [Waiver::Id("restart-reaches-node")]);
    assert_eq!(closing_checks(&ask(&confirmed)), ["restart-stops-one-node"]);
}

#[tokio::test(start_paused = true)]
async fn status_only_reports_a_stray_directory_whose_topic_has_a_new_id() {
    let with_successor = async |id: Option<&str>| {
        let stray = Stray {
            path: "/var/lib/kafka/orders-0.0123-stray".to_owned(),
            topic: "orders".into(),
            id: Some("former".to_owned()),
            id_of_successor: id.map(str::to_owned),
        };
        on_host("", |host| host.strays.push(stray)).await
    };
    let ask = |snapshot: &Snapshot| status_with_file(snapshot, Some(Broker(1)), None, Addendum::default());
    for harmless in [None, Some("former")] {
        assert_eq!(problems(&ask(&with_successor(harmless).await)), [""; 0]);
    }
    let replaced = with_successor(Some("present")).await;
    let report = ask(&replaced);
    assert_eq!(problems(&report), ["no-replaced-partition"]);
    assert_eq!(report.actions[0].id, "restore-stray-records");
    assert_eq!(report.actions[0].nodes, [1, 2, 3].map(Broker));
    let accepted = accepting(replaced, [with_code(Waiver::Id("no-replaced-partition"), &report)]);
    assert_eq!(problems(&ask(&accepted)), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn value_that_only_java_can_check_needs_an_acceptance() {
    let cluster = snapshot("nothing-begun").await;
    let running = format!("{OF_BROKER}listener.security.protocol.map=PLAINTEXT:SSL\nssl.keystore.location=/store\n");
    let mut snapshot = with_file(&cluster, 1, Some(&running), &format!("{running}ssl.protocol=SSLv3"));
    trial(&mut snapshot).host = Some(host(&cluster, 1));
    assert_needs_acceptance(ask, &snapshot, Verdict::Unknown, Waiver::Id("file-is-valid"));
}

#[tokio::test(start_paused = true)]
async fn directory_is_only_dropped_if_a_person_moves_its_data() {
    let cluster = snapshot("nothing-begun").await;
    let next = OF_BROKER.replace("/var/lib/kafka", "/data");
    let moved = with_file(&cluster, 1, Some(OF_BROKER), &next);
    assert_eq!(ask(&moved).verdict, Verdict::Blocked);
    assert_eq!(
        ask(&accepting(moved, [Waiver::Id("directories-moved")])).verdict,
        Verdict::Complete
    );
}

#[tokio::test(start_paused = true)]
async fn disk_of_another_cluster_blocks_the_start() {
    let snapshot = on_host("", |host| {
        if let DirectoryContent::Meta(meta) = &mut host.directories[0].content {
            meta.cluster_id = Some("b3RoZXItY2x1c3Rlci1pZA".to_owned());
        }
    });
    let report = ask(&accepting(snapshot.await, [Waiver::Id("disk-fits")]));
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["disk-fits"])
    );
}

#[tokio::test(start_paused = true)]
async fn firewall_in_front_of_the_controllers_closes_the_gate() {
    let cluster = snapshot("quorum-up").await;
    let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), &format!("{OF_BROKER}{QUORUM}{FLAG}"));
    let attempt = Attempt {
        user: None,
        subject: None,
        peer: Peer::Controller(Some(3001)),
        endpoint: endpoint(3001),
        outcome: Outcome::Failed(Error::new(ErrorKind::TimedOut, "no answer")),
    };
    trial(&mut snapshot).host = Some(Host {
        attempts: vec![attempt],
        ..host(&cluster, 1)
    });
    let report = gate(STAGES[1], Some(Broker(1)), &snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::NotYet, vec!["node-reaches-peers"])
    );
}

#[tokio::test(start_paused = true)]
async fn process_that_is_starting_only_restarts_once_a_person_says_that_it_hangs() {
    let cluster = to_kafka_4::snapshot("nothing-begun", &[(1, Fault::Down)]).await;
    let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), OF_BROKER);
    let process = NodeProcess {
        listens: Some(false),
        ..NodeProcess::default()
    };
    trial(&mut snapshot).is_running = false;
    trial(&mut snapshot).host = Some(Host {
        process: Some(process),
        ..host(&cluster, 1)
    });
    assert_needs_acceptance(ask, &snapshot, Verdict::NotYet, Waiver::Id("process-settled"));
}

/// The file is written for the voters that the controllers report.
#[tokio::test(start_paused = true)]
async fn file_is_only_checked_once_the_earlier_stage_is_complete() {
    let file = format!("{OF_BROKER}{QUORUM}{FLAG}num.io.threads=0");
    for (phase, is_checked) in [("nothing-begun", false), ("quorum-up", true)] {
        let cluster = to_kafka_4::snapshot(phase, &[(2, Fault::UnderReplicated)]).await;
        let report = gate(
            STAGES[1],
            Some(Broker(1)),
            &with_file(&cluster, 1, Some(OF_BROKER), &file),
        );
        assert_eq!(
            closing_checks(&report).contains(&"file-is-valid"),
            is_checked,
            "{phase}"
        );
    }
}

/// Otherwise, the process might wait for controllers that have failed.
#[tokio::test(start_paused = true)]
async fn rollback_only_waits_for_a_process_that_has_the_file_of_its_step() {
    let mut cluster = in_phase("broker-1-on-kraft");
    let mut of_file = cluster.clone();
    of_file.restart_broker(1, Mode::Migration);
    cluster.stop(1);
    cluster.advance(20_000);
    let stopped = hosts::on_host(observe(&cluster).await, 1, &of_file, &cluster);
    let starting = |has_next_file| {
        let mut snapshot = stopped.clone();
        trial(&mut snapshot).host.as_mut().expect("a host").process = Some(NodeProcess {
            listens: Some(false),
            has_next_file,
            ..NodeProcess::default()
        });
        snapshot
    };
    let ask = |snapshot: &Snapshot| rollback(Some(Broker(1)), snapshot);
    assert_eq!(ask(&starting(false)).verdict, Verdict::Complete);
    assert_needs_acceptance(ask, &starting(true), Verdict::NotYet, Waiver::Id("process-settled"));
}

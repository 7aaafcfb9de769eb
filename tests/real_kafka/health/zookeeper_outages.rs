//! Brokers serve their clients while ZooKeeper is away. No command may change that, and none may call it healthy.

use std::{fs, thread};

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::binary::kraft_check;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::ports::drop_connections;

const RUNS: usize = 20;
const BROKERS: [i32; 2] = [1, 2];
const ONE_NODE: &str = "health broker/1";
const COMMANDS: [&str; 12] = [
    "status",
    "health",
    ONE_NODE,
    "doctor",
    "stage quorum-provisioned --health",
    "gate quorum-provisioned",
    "gate restart broker/2",
    "gate remove-broker 2",
    "gate upgrade 3.9",
    "gate upgrade 4.4",
    "gate rollback",
    "wait gate restart broker/1 -t 8s",
];

#[test]
#[ignore = "takes three minutes, so only a slice runs it"]
fn asking_never_blocks_a_broker_without_zookeeper() {
    let mut lab = Lab::on_zookeeper(&Distribution::fetch(KAFKA), 3, &BROKERS, "");
    lab.create_topics(&[("pair".to_owned(), vec![vec![1, 2], vec![2, 1]], Some(2))]);
    let open = lab.until("gate restart broker/2", 0);
    assert_eq!(
        open["summary"],
        "Open: you can restart broker 2 now, but 1 topic will be interrupted."
    );

    // One frozen server doesn't hide the majority.
    lab.jvm(ZOOKEEPER_IDS[0]).hold(true);
    lab.until("health", 0);

    println!("without a majority");
    lab.jvm(ZOOKEEPER_IDS[1]).hold(true);
    for question in ["health", "gate restart broker/2"] {
        assert_eq!(ids(&lab.until(question, 3)["problems"]), ["zookeeper-failed"]);
    }
    ask_everything(&lab, "");

    println!("frozen");
    lab.jvm(ZOOKEEPER_IDS[2]).hold(true);
    assert_eq!(lab.ask("gate restart broker/2")["exit_code"], 3);
    ask_everything(&lab, "");
    // By now, the queues of the servers are full, so the kernel drops connections.
    for question in ["health", "gate restart broker/2"] {
        let answer = lab.ask(question);
        assert_eq!(ids(&answer["problems"]), ["zookeeper-failed"]);
        assert!(
            answer["summary"].to_string().contains("from the host of a Kafka node"),
            "{answer:#}"
        );
    }

    println!("down");
    for id in ZOOKEEPER_IDS {
        lab.kill(id);
    }
    assert_eq!(ids(&lab.until("health", 1)["problems"]), ["zookeeper-runs"]);
    ask_everything(&lab, "");

    println!("down, and unreachable from this host");
    let firewall = lab.ports.take_local();
    let _dropping = drop_connections(firewall);
    ask_everything(&lab, &format!(" --zookeeper {firewall}"));
}

/// Runs of the same command overlap, as on the hosts of a fleet.
fn ask_everything(lab: &Lab, flags: &str) {
    for round in COMMANDS.chunks(4) {
        thread::scope(|scope| {
            for command in round.iter().flat_map(|command| [command; RUNS]) {
                let words = match *command {
                    ONE_NODE => format!("{ONE_NODE} -b {}", lab.broker(1))
                        .split(' ')
                        .map(String::from)
                        .collect(),
                    _ => lab.command(&format!("{command}{flags}")),
                };
                scope.spawn(move || {
                    let output = kraft_check(&words);
                    let is_answer = match output.status.code() {
                        // The cluster has no controllers, so some questions need their address.
                        Some(64) => String::from_utf8_lossy(&output.stdout).contains(r#""id":"add-flag""#),
                        code => matches!(code, Some(0..=4 | 124)),
                    };
                    assert!(is_answer, "{words:?}: {output:?}");
                });
            }
        });
    }
    for id in BROKERS {
        let threads = lab.jvm(id).threads();
        assert_eq!(
            threads.matches("\"data-plane-kafka-request-handler-").count(),
            8,
            "{threads}"
        );
        assert_eq!(
            threads.matches("KafkaApis.handleDescribeConfigsRequest").count(),
            0,
            "blocked on broker {id}"
        );
    }
    assert!(lab.write("pair"), "clients can write");
}

/// A broker that was down keeps the directory of a topic that was moved and deleted meanwhile (KAFKA-7362).
#[test]
fn leftover_directory_is_no_missing_permission() {
    let acls = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nsuper.users=User:ANONYMOUS\n";
    let mut lab = Lab::on_zookeeper(&Distribution::fetch(KAFKA), 1, &[1], acls);
    lab.create_topics(&[("kept".to_owned(), vec![vec![1]], None)]);
    lab.stop(&[1]);
    fs::create_dir(lab.data(1).join("deleted-0")).expect("the directory of a deleted topic");
    lab.start(1);
    lab.await_brokers();
    lab.await_isr("kept", &[1]);
    assert!(
        lab.data(1).join("deleted-0/00000000000000000000.log").exists(),
        "the broker has loaded it"
    );
    for question in ["health", "status", "gate restart broker/1"] {
        let answer = lab.ask(question);
        assert_eq!(answer["exit_code"], 0, "{answer:#}");
    }
}

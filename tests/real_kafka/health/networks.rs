//! Firewalls, tunnels and DNS: the answer names the real cause, and doesn't take the view of one host for the
//! cluster's.

use std::net::{SocketAddr, UdpSocket};
use std::thread::{self, sleep};
use std::time::Duration;

use hickory_resolver::proto::op::Message;
use hickory_resolver::proto::rr::rdata::A;
use hickory_resolver::proto::rr::{RData, Record, RecordType};
use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::binary::kraft_check;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::network::{ASKER, Filter, cut, heal, isolated, name_hosts, replace_etc, switch_off};
use crate::harness::polling::{require, within};
use crate::harness::ports::relay;
use crate::harness::two_brokers::{CONTROLLER, CONTROLLERS, TwoBrokers};

const BROKERS: [i32; 3] = [1, 2, 3];
const ZOOKEEPER: i32 = ZOOKEEPER_IDS[0];
/// Debian gives the own name of a host such an address.
const HOSTS: &str = "127.0.1.1 b1\n127.0.1.2 b2\n127.0.1.3 b3";
const PATIENCE: Duration = Duration::from_secs(45);

/// Collects the wrong answers, so that one cluster shows all of them.
#[derive(Default)]
struct Answers {
    wrong: Vec<String>,
}

impl Answers {
    /// Each text must be in the summary, the first problem or the warnings. A text that begins with `!` must be
    /// nowhere.
    fn expect(&mut self, words: &str, code: i32, texts: &[&str]) {
        let result = within(PATIENCE, || {
            let output = kraft_check(&format!("{words} -o json").split(' ').collect::<Vec<_>>());
            let answer: Value = serde_json::from_slice(&output.stdout).expect("a document");
            require(answer["next_actions"].is_array(), || format!("{words}: {answer}"))?;
            let summary = &answer["summary"];
            let actions = ids(&answer["next_actions"]);
            let main = format!("{summary} {} {actions:?} {}", answer["problems"][0], answer["warnings"]);
            let has = |text: &&str| {
                text.strip_prefix('!')
                    .map_or(main.contains(text), |it| !answer.to_string().contains(it))
            };
            let line = format!("{words}: {} {main}", answer["exit_code"]);
            if answer["exit_code"] == code && texts.iter().all(has) {
                Ok(line)
            } else {
                Err(line)
            }
        });
        match result {
            Ok(line) => println!("{line}"),
            Err(line) => self.wrong.push(format!("expected {code} and {texts:?} of {line}")),
        }
    }

    fn finish(self) {
        assert!(self.wrong.is_empty(), "\n{}", self.wrong.join("\n\n"));
    }
}

/// Three ZooKeeper brokers that advertise names, and have another listener between them.
fn named_cluster() -> Lab {
    let mut lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, "");
    name_hosts(HOSTS, lab.folder());
    for id in BROKERS {
        let port = lab.broker(id).port();
        let inner = format!("INTERNAL://b{id}:{}", lab.ports.take_local().port());
        let lines = format!(
            "listeners=PLAINTEXT://:{port},{inner}\nadvertised.listeners=PLAINTEXT://b{id}:{port},{inner}\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT\ninter.broker.listener.name=INTERNAL\n\
             controller.socket.timeout.ms=5000"
        );
        lab.append(id, &lines);
    }
    lab.boot();
    lab.await_brokers();
    lab.create_topics(&[(
        "orders".to_owned(),
        vec![vec![1, 2, 3], vec![2, 3, 1], vec![3, 1, 2]],
        None,
    )]);
    lab
}

fn advertised(lab: &Lab, id: i32) -> String {
    format!("b{id}:{}", lab.broker(id).port())
}

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn wrong_addresses_get_their_cause() {
    isolated(&[KAFKA], || {
        let mut lab = named_cluster();
        let mut answers = Answers::default();
        let [one, two, three]: [SocketAddr; 3] = BROKERS.map(|_| lab.ports.take_local());
        let _tunnels = [
            relay(one, lab.broker(1)),
            relay(two, lab.broker(2)),
            relay(three, lab.broker(3)),
        ];
        // A load balancer.
        answers.expect(&format!("health -b {one}"), 0, &["!address-without-id"]);
        answers.expect(&format!("gate restart 2 -b 1@{one},2@{two},3@{three}"), 0, &[]);
        for question in ["health", "gate restart 3"] {
            let swapped = format!("{question} -b 2@{one},1@{two},3@{three}");
            answers.expect(
                &swapped,
                3,
                &["the address of node 1 leads to node 2", "its own tunnel"],
            );
        }

        // The port mapping of containers.
        let example = format!("-b 1@{one}");
        cut(ASKER, BROKERS.map(|id| lab.broker(id).port()), Filter::Refuse);
        answers.expect(&format!("health -b {one}"), 3, &[&example, "! down", "!start-node"]);
        heal();

        // One tunnel, and names that are only known behind it.
        name_hosts("", lab.folder());
        replace_etc("nsswitch.conf", "hosts: files\n", lab.folder());
        for question in ["status", "gate restart 2"] {
            answers.expect(
                &format!("{question} -b {one}"),
                3,
                &["can't be reached", &advertised(&lab, 1), "! down"],
            );
        }
        answers.expect(
            "gate restart 3 -b nowhere:9092",
            3,
            &["nowhere:9092", "!--expect-brokers"],
        );
        name_hosts(HOSTS, lab.folder());

        let inner = lab.ports_of(1).into_iter().max().expect("a port");
        lab.stop(&[1]);
        answers.expect(
            &format!("health -b {} --expect-brokers 1-3 --findings", advertised(&lab, 2)),
            1,
            &["is down", "!1 is running"],
        );
        lab.append(
            1,
            &format!(
                "advertised.listeners=PLAINTEXT://{},INTERNAL://localhost:{inner}",
                advertised(&lab, 1)
            ),
        );
        lab.start(1);
        let cause = format!("Broker 1 advertises an address that other hosts can't reach (localhost:{inner})");
        answers.expect(
            &format!("health -b {}", advertised(&lab, 2)),
            1,
            &[&cause, "!brokers 2 and 3"],
        );
        answers.finish();
    });
}

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn firewalls_and_dns_of_a_zookeeper_cluster() {
    isolated(&[KAFKA], || {
        let lab = named_cluster();
        let mut answers = Answers::default();
        let brokers = format!("-b {}", advertised(&lab, 1));
        let port = lab.broker(1).port();
        let zookeeper = lab.ports_of(ZOOKEEPER).pop_first().expect("a port");
        answers.expect(&format!("health {brokers} --zookeeper 127.0.0.1:{zookeeper},"), 0, &[]);

        cut(ASKER, [zookeeper], Filter::DropNew);
        answers.expect(
            &format!("gate restart 3 {brokers}"),
            3,
            &["from the host of a Kafka node"],
        );
        let patient = format!("health {brokers} --zookeeper 127.0.0.1:{zookeeper} --request-timeout 6s");
        answers.expect(&patient, 3, &["within 6 s"]);
        heal();

        cut(ASKER, lab.ports_of(3), Filter::Drop);
        answers.expect(
            &format!("gate restart 2 {brokers}"),
            3,
            &[&advertised(&lab, 3), "can't be reached", "!start-node"],
        );
        heal();

        name_hosts(&format!("{HOSTS}\n127.0.0.2 kafka\n127.0.2.1 kafka"), lab.folder());
        switch_off("127.0.0.2");
        answers.expect(&format!("health -b kafka:{port}"), 0, &[]);

        serve_dns(Duration::from_millis(1_200));
        replace_etc("nsswitch.conf", "hosts: files dns\n", lab.folder());
        replace_etc("resolv.conf", "nameserver 127.0.0.1\n", lab.folder());
        answers.expect(&format!("health {brokers} --zookeeper zk.test:{zookeeper}"), 0, &[]);
        answers.expect(
            &format!("health -b kafka.test:{port} --request-timeout 1s"),
            3,
            &["no answer from DNS within 1 s"],
        );

        let controller = ask::metadata(lab.broker(1)).expect("metadata").controller_id.0;
        let stale = controller % 3 + 1;
        let stopping = (controller + 1) % 3 + 1;
        cut(controller, lab.ports_of(stale), Filter::Drop);
        ask::create_placed_topics(
            lab.broker(controller),
            &[("late".to_owned(), vec![vec![controller]], None)],
        )
        .expect("a topic");
        let cause = format!("Broker {stale} has old metadata");
        for question in ["health".to_owned(), format!("gate restart {stopping}")] {
            answers.expect(
                &format!("{question} {brokers}"),
                1,
                &[&cause, &format!("must reach b{stale}:")],
            );
        }
        heal();
        answers.expect(&format!("gate restart {stopping} {brokers}"), 0, &[]);
        answers.finish();
    });
}

/// Resolves every name to 127.0.0.1.
fn serve_dns(delay: Duration) {
    let socket = UdpSocket::bind("127.0.0.1:53").expect("the port of DNS");
    thread::spawn(move || {
        let mut bytes = [0; 512];
        while let Ok((length, client)) = socket.recv_from(&mut bytes) {
            let mut message = Message::from_vec(&bytes[..length]).expect("a query").into_response();
            message.metadata.recursion_available = true;
            let query = message.queries[0].clone();
            if query.query_type() == RecordType::A {
                message.add_answer(Record::from_rdata(
                    query.name().clone(),
                    0,
                    RData::A(A::new(127, 0, 0, 1)),
                ));
            }
            let socket = socket.try_clone().expect("a socket");
            thread::spawn(move || {
                sleep(delay);
                socket.send_to(&message.to_vec().expect("a response"), client)
            });
        }
    });
}

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn cuts_around_the_controllers() {
    isolated(&[KAFKA], || {
        let mut cluster = TwoBrokers::in_dual_write("networks", &CONTROLLERS);
        let mut answers = Answers::default();
        cluster.move_to_kraft(&[1]);
        let lab = &cluster.lab;
        let flags = format!("-b {},{} --expect-brokers 1,2", lab.broker(1), lab.broker(2));
        let mut expect = |words: &str, code, texts: &[&str]| answers.expect(&format!("{words} {flags}"), code, texts);
        let of_controllers = CONTROLLERS.map(|id| lab.controller(id).port());

        // Only this host is refused.
        let [_, follower, _] = recover(lab);
        cut(
            ASKER,
            [lab.broker(1).port(), lab.controller(follower).port()],
            Filter::Refuse,
        );
        expect("health", 3, &["can't be reached", "!start-node"]);
        expect("gate restart 2", 3, &["can't be reached", "! is down"]);

        // In one direction, from a follower to the other controllers.
        let [_, follower, other] = recover(lab);
        cut(follower, of_controllers, Filter::Drop);
        expect("health", 1, &[&format!("ontroller {follower}"), "! is down"]);
        expect(&format!("gate restart {other}"), 1, &["majority"]);

        recover(lab);
        cut(1, of_controllers, Filter::Drop);
        expect("health", 1, &["roker 1", "!roker 1 is down"]);
        expect("gate restart 2", 1, &[]);

        // The only ZooKeeper broker misses a new topic.
        let [leader, ..] = recover(lab);
        cut(leader, lab.ports_of(2), Filter::Drop);
        lab.create_topics(&[("late".to_owned(), vec![vec![1]], None)]);
        expect("gate restart 1", 1, &["Broker 2 has old metadata"]);

        let [leader, ..] = recover(lab);
        cut(leader, lab.ports_of(ZOOKEEPER), Filter::Drop);
        expect("health", 2, &["dual-write-active"]);
        expect("gate restart 1", 2, &["dual-write-active"]);
        answers.finish();
    });
}

/// Returns the controllers of the healthy cluster, with the leader first.
fn recover(lab: &Lab) -> [i32; 3] {
    heal();
    lab.until("health --wait --stable-for 5s --timeout 60s", 0);
    let mut controllers = CONTROLLERS;
    lab.eventually(|| {
        controllers.rotate_left(1);
        require(ask::quorum(lab.controller(controllers[0])).is_ok(), || {
            "no leader".to_owned()
        })
    });
    controllers
}

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn rollback_ends_although_the_controller_has_lost_a_broker() {
    isolated(&[KAFKA], || {
        let mut cluster = TwoBrokers::in_dual_write("lost-broker", &[CONTROLLER]);
        cluster.move_to_kraft(&[1]);
        cut(CONTROLLER, cluster.lab.ports_of(2), Filter::Refuse);
        ask::create_placed_topics(cluster.lab.broker(1), &[("missed".to_owned(), vec![vec![1]], None)])
            .expect("a topic");
        cluster.until("gate rollback", "controllers-work");

        assert_eq!(
            cluster.roll_back().steps[..3],
            ["stop-controllers", "return-together", "delete-znodes"]
        );
    });
}

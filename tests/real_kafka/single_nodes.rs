//! Nodes with properties files of their own, as new users start them.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{self, Command};
use std::{env, fs, thread};

use crate::KAFKA;
use crate::harness::binary::kraft_check;
use crate::harness::distribution::Distribution;
use crate::harness::jvm::Jvm;
use crate::harness::ports::Ports;
use crate::harness::tools::LIMIT;

/// The folder of one node, which is deleted after a test that passes.
struct Host(PathBuf);

impl Host {
    fn formatted(kafka: &Distribution, id: i32, port: SocketAddr, properties: &str) -> Self {
        let host = Self(env::temp_dir().join(format!("kraft-check-{}-port-{}", process::id(), port.port())));
        fs::create_dir(&host.0).expect("a new folder");
        let common = format!(
            "node.id={id}\nlog.dirs={}/data\ncontroller.listener.names=CONTROLLER\n",
            host.0.display()
        );
        fs::write(host.0.join("server.properties"), common + properties).expect("a written file");
        // Only the JVM knows this name, as in the network of a container.
        fs::write(host.0.join("hosts"), "127.0.0.1 localhost broker.invalid\n").expect("a written file");
        let format = [
            "kafka.tools.StorageTool",
            "format",
            "-t",
            "MkU3OEVBNTcwNTJENDM2Qg",
            "-c",
            "server.properties",
        ];
        host.run(kafka, &format).finish(LIMIT).expect("a formatted directory");
        host
    }

    fn start(&self, kafka: &Distribution) -> Jvm {
        self.run(kafka, &["kafka.Kafka", "server.properties"])
    }

    fn run(&self, kafka: &Distribution, words: &[&str]) -> Jvm {
        let mut java: Command = kafka.java(256);
        java.current_dir(&self.0)
            .args(["-Djdk.net.hosts.file=hosts", "-cp"])
            .arg(kafka.class_path())
            .args(words);
        Jvm::start(java, &self.0.join("server.log"))
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        if !thread::panicking() {
            fs::remove_dir_all(&self.0).expect("the folder can be deleted");
        }
    }
}

fn expect(code: i32, words: &str) -> String {
    let output = kraft_check(&words.split(' ').map(String::from).collect::<Vec<_>>());
    assert_eq!(output.status.code(), Some(code), "{words}: {output:?}");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    println!("{words}\n{text}");
    text
}

/// The listeners of most public Compose files: only the container network resolves the name of the controller.
#[test]
fn combined_node_in_a_container_gets_an_answer_that_helps() {
    let (kafka, mut ports) = (Distribution::fetch("4.4.0"), Ports::claim());
    let [inside, controller, outside] = [(); 3].map(|()| ports.take_local());
    let properties = format!(
        "process.roles=broker,controller\n\
         listeners=INSIDE://{inside},CONTROLLER://{controller},OUTSIDE://{outside}\n\
         advertised.listeners=INSIDE://broker.invalid:{},OUTSIDE://{outside}\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT\n\
         controller.quorum.voters=1@broker.invalid:{}\n\
         inter.broker.listener.name=INSIDE\n",
        inside.port(),
        controller.port()
    );
    let host = Host::formatted(&kafka, 1, outside, &properties);
    let _node = host.start(&kafka);
    expect(0, &format!("wait health --only broker/1 -b {outside} -t 2m"));

    let status = expect(3, &format!("status -b {outside}"));
    let lines: Vec<&str> = status.lines().collect();
    assert!(
        lines[0].starts_with("This host reaches only the broker port of node 1"),
        "{status}"
    );
    assert!(lines[1].contains("in a container of the same network"), "{status}");
    assert!(!status.contains("Stage") && !status.contains("migration"), "{status}");

    let published = expect(0, &format!("status -b {outside} -C 1@{controller}"));
    assert!(
        published.starts_with("Healthy: this cluster runs KRaft") && !published.contains("migration"),
        "{published}"
    );
}

/// With the migration flag, this controller would exit (KAFKA-20839).
#[test]
#[ignore = "needs a further release, so only the release tier runs it"]
fn cluster_from_kafka_3_2_is_not_taken_for_a_migration() {
    let (old, new, mut ports) = (Distribution::fetch("3.2.3"), Distribution::fetch(KAFKA), Ports::claim());
    let [broker, controller] = [(); 2].map(|()| ports.take_local());
    let quorum = format!(
        "controller.quorum.voters=3001@{controller}\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n"
    );
    let hosts = [
        (3001, controller, "controller", "CONTROLLER"),
        (1, broker, "broker", "PLAINTEXT"),
    ];
    let hosts = hosts.map(|(id, address, role, listener)| {
        Host::formatted(
            &old,
            id,
            address,
            &format!("{quorum}process.roles={role}\nlisteners={listener}://{address}\n"),
        )
    });
    let start = |kafka| {
        let nodes = hosts.each_ref().map(|host| host.start(kafka));
        expect(0, &format!("wait health --only broker/1 -b {broker} -t 2m"));
        nodes
    };
    start(&old).into_iter().rev().for_each(Jvm::stop);
    let _nodes = start(&new);
    let addresses = format!("-b {broker} -C 3001@{controller}");
    let status = expect(0, &format!("status {addresses}"));
    assert!(
        status.starts_with("Healthy: this cluster runs KRaft") && !status.contains("migration flag"),
        "{status}"
    );
    let upgrade = expect(2, &format!("gate upgrade --to 4.4 {addresses}"));
    assert!(upgrade.contains("upgrade --metadata 3.9"), "{upgrade}");
}

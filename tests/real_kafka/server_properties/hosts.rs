//! The gate tries the host as the node will use it, and no line of the file switches that off. These tests need root.

use std::fs;
use std::net::TcpListener;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::bench::{Bench, CONTROLLER, Login, TOPIC};
use crate::harness::lab::OTHER_USER;
use crate::harness::properties::edited;

use serde_json::Value;

const PROVIDERS: &str = "config.providers=env,file\n\
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
    config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider";

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn host_of_kafka_3() {
    try_host(KAFKA);
}

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn host_of_kafka_4() {
    try_host("4.4.0");
}

fn try_host(version: &str) {
    let mut bench = Bench::on_kraft(version, Login::Tls);
    let good = bench.file(2);
    bench.lab.stop(&[2]);
    bench.lab.drop_privileges(2);
    bench.lab.give_data(2);
    bench.restart_with(2, &good);
    bench.until("health", 0);
    references(&bench, &good);
    bench.closed(
        "restart",
        2,
        &format!("{good}\nsocket.send.buffer.bytes=-102400"),
        (2, "Kafka doesn't check"),
    );

    bench.lab.paste(2, "chmod 600 node1.pem");
    bench.closed("restart", 2, &good, (2, "can't read"));
    bench.exits_with(2, &good);
    bench.closed("restart", 2, &good, (2, "can't read"));
    bench.lab.paste(2, "chmod 644 node1.pem");

    bench.until("health", 1);
    let other_process = TcpListener::bind(bench.lab.broker(2)).expect("the port of the stopped broker");
    bench.closed(
        "restart --request-timeout 1s",
        2,
        &good,
        (2, "another process uses port"),
    );
    drop(other_process);

    let data = bench.lab.data(2).display().to_string();
    bench.lab.paste(
        2,
        "mkdir 2/data2 && cp 2/data/meta.properties 2/data2 && ln -s data 2/link",
    );
    bench.closed(
        "restart",
        2,
        &format!("{good}\nlog.dirs={data},{}", data.replace("data", "link")),
        (2, "same directory"),
    );
    let reordered = format!("{good}\nlog.dirs={data}2,{data}");
    let denied = bench.closed("restart", 2, &reordered, (2, "can't use"));
    bench.lab.paste(2, chown_of(&denied));
    let copied = format!("{good}\nlog.dirs={data},{data}2");
    bench.closed("restart", 2, &copied, (2, "directory.id"));
    bench.exits_with(2, &copied);
    bench.lab.paste(2, "sed -i /directory.id/d 2/data2/meta.properties");
    let misplaced = bench.closed("restart", 2, &reordered, (2, "metadata.log.dir must be"));
    bench.exits_with(2, &reordered);
    let repaired = edited(&reordered, &misplaced["next_actions"][0]["config"]);
    bench.lab.eventually(|| bench.require_open("restart", 2, &repaired));
    bench.restart_with(2, &repaired);
}

fn references(bench: &Bench, good: &str) {
    let unresolved = format!("{good}\n{PROVIDERS}\nadvertised.listeners=PLAINTEXT://${{env:POD}}:9092");
    bench.closed("restart", 2, &unresolved, (2, "POD isn't set"));
    bench.closed(
        "restart --accept file-is-valid",
        2,
        &format!("{unresolved}\nnode.id=7"),
        (2, "node.id must be 2"),
    );
    bench.closed(
        "restart --accept file-is-valid",
        2,
        &format!("{unresolved}\nlog.dirs=/nowhere"),
        (2, "log.dirs must be"),
    );
    // Only the process of the node has this variable.
    bench
        .require_open("restart", 2, &format!("{good}\n{PROVIDERS}\nbroker.rack=${{env:PATH}}"))
        .expect("an open gate");
    let secrets = bench.lab.folder().join("secrets");
    let with_secret = format!(
        "{good}\n{PROVIDERS}\nssl.key.password=${{file:{}:key}}",
        secrets.display()
    );
    bench.closed("restart", 2, &with_secret, (2, "can't read"));
    fs::write(secrets, "other=hushhush").expect("a file");
    bench.closed("restart", 2, &with_secret, (2, "has no property"));
}

fn chown_of(answer: &Value) -> &str {
    let text = answer["next_actions"][0]["text"].as_str().expect("text");
    text.split_once("Run ")
        .and_then(|(_, rest)| rest.split_once(" as root"))
        .expect("a command")
        .0
}

#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn stopped_broker_never_starts_empty() {
    let mut bench = Bench::on_zookeeper(Login::None);
    assert!(bench.lab.write(TOPIC));
    let good = bench.file(2).replace("://127.0.0.1:", "://:");
    bench.lab.stop(&[2]);
    bench.lab.await_brokers();
    for directory in ["/nowhere", "./data"] {
        bench.closed("restart", 2, &format!("{good}\nlog.dirs={directory}"), (2, "log.dirs"));
    }
    let named = format!("restart -b {},2@{}", bench.lab.broker(1), bench.lab.broker(2));
    bench.lab.forget(2);
    bench.closed(
        &named,
        2,
        &format!("{good}\nlog.dirs=/nowhere"),
        (2, "isn't the data of this node"),
    );
    bench.closed(
        &named,
        2,
        &format!("{good}\nlog.dirs={},/nowhere", bench.lab.data(2).display()),
        (2, "misspelled"),
    );
    bench.require_open("restart", 2, &good).expect("an open gate");
}

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn new_controller_gets_its_file_and_needs_its_own_disk() {
    const GATE: &str = "quorum-provisioned";
    let mut bench = Bench::on_zookeeper(Login::None);
    bench.add_controller(CONTROLLER);
    let path = bench.lab.file(CONTROLLER);
    let data = bench.lab.data(CONTROLLER);
    let write = format!("gate {GATE} {CONTROLLER} -o properties={}", path.display());
    bench.until(&write, 0);
    assert!(
        bench
            .file(CONTROLLER)
            .contains("log.dirs=/var/lib/kafka/controller-3001")
    );
    let sample = bench.lab.folder().join("sample.properties");
    let lines =
        "process.roles=controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:9093\nlisteners=CONTROLLER://:9093";
    fs::write(&sample, format!("{lines}\nlog.dirs={}", data.display())).expect("a file");
    let written = bench.until(&format!("{write} --server-properties {}", sample.display()), 0);
    let format = &written["next_actions"][0];
    let file = bench.file(CONTROLLER);
    bench.lab.run_commands(CONTROLLER, format);
    assert!(ids(&bench.ask_with(GATE, CONTROLLER, &file)["warnings"]).contains(&"directory-of-root"));
    let port_of_broker = file.replace(
        &bench.lab.controller(CONTROLLER).to_string(),
        &bench.lab.broker(1).to_string(),
    );
    bench.closed(GATE, CONTROLLER, &port_of_broker, (2, "another process uses port"));

    bench.lab.drop_privileges(CONTROLLER);
    bench.lab.paste(CONTROLLER, &format!("chown {OTHER_USER} {CONTROLLER}"));
    let of_root = bench.closed(GATE, CONTROLLER, &file, (2, "belongs to root"));
    bench.exits_with(CONTROLLER, &file);
    bench.lab.paste(CONTROLLER, chown_of(&of_root));
    bench.require_open(GATE, CONTROLLER, &file).expect("an open gate");
    bench.lab.start(CONTROLLER);
    bench.until("gate brokers-in-migration 1", 0);

    bench.lab.stop(&[CONTROLLER]);
    bench.lab.paste(
        1,
        &format!("zookeeper-shell.sh {} delete /migration", bench.zookeeper()),
    );
    bench.closed(GATE, CONTROLLER, &file, (2, "earlier attempt"));
    bench.lab.lose_disk(CONTROLLER);
    bench.lab.run_commands(CONTROLLER, format);
    bench.lab.give_data(CONTROLLER);
    bench.require_open(GATE, CONTROLLER, &file).expect("an open gate");
}

//! Nodes with properties files of their own, as new users start them.

use std::fs;

use crate::KAFKA;
use crate::harness::binary::kraft_check;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{CLUSTER_ID, Lab};

fn add_formatted_node(lab: &mut Lab, id: i32, properties: &str) {
    let file = format!(
        "node.id={id}\nlog.dirs={}\ncontroller.listener.names=CONTROLLER\n{properties}",
        lab.data(id).display()
    );
    lab.add_host(id, None, None, &file);
    lab.format(CLUSTER_ID, &[(id, Vec::new())]);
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
    let mut lab = Lab::new(&Distribution::fetch("4.4.0"));
    let [inside, controller, outside] = [(); 3].map(|()| lab.ports.take_local());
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
    add_formatted_node(&mut lab, 1, &properties);
    // Only the JVM knows this name, as in the network of a container.
    fs::write(lab.home(1).join("hosts"), "127.0.0.1 localhost broker.invalid\n").expect("a written file");
    lab.set_jvm_options(1, vec!["-Djdk.net.hosts.file=hosts".to_owned()]);
    lab.start(1);
    expect(0, &format!("wait health broker/1 -b {outside} -t 2m"));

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
#[ignore = "needs a further release, so only a slice runs it"]
fn cluster_from_kafka_3_2_is_not_taken_for_a_migration() {
    let mut lab = Lab::new(&Distribution::fetch("3.2.3"));
    let [broker, controller] = [(); 2].map(|()| lab.ports.take_local());
    let quorum = format!(
        "controller.quorum.voters=3001@{controller}\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n"
    );
    let hosts = [
        (3001, controller, "controller", "CONTROLLER"),
        (1, broker, "broker", "PLAINTEXT"),
    ];
    for (id, address, role, listener) in hosts {
        add_formatted_node(
            &mut lab,
            id,
            &format!("{quorum}process.roles={role}\nlisteners={listener}://{address}\n"),
        );
    }
    let until_healthy = format!("wait health broker/1 -b {broker} -t 2m");
    lab.boot();
    expect(0, &until_healthy);
    for id in [1, 3001] {
        lab.stop(&[id]);
        lab.install(id, &Distribution::fetch(KAFKA));
    }
    lab.boot();
    expect(0, &until_healthy);
    let addresses = format!("-b {broker} -C 3001@{controller}");
    let status = expect(0, &format!("status {addresses}"));
    assert!(
        status.starts_with("Healthy: this cluster runs KRaft") && !status.contains("migration flag"),
        "{status}"
    );
    let upgrade = expect(2, &format!("gate upgrade 4.4 {addresses}"));
    assert!(upgrade.contains("upgrade --metadata 3.9"), "{upgrade}");
}

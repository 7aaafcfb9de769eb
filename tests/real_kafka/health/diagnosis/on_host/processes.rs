//! A broker with a slow disk has a process, but no open port. A named pipe stands for that disk.

use std::fs;

use serde_json::Value;

use super::{on_kafka_4, on_zookeeper, shows, status_shows, with_file};
use crate::harness::answers::ids;
use crate::harness::bench::{Bench, Login, TOPIC};

const HOLDS: &str = "ago, holds its log directory but doesn't listen";

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn zookeeper_broker_gets_time_to_start_and_to_stop() {
    let mut bench = on_zookeeper(Login::None).bench;
    slow_recovery(&mut bench);
    frozen_shutdown(&mut bench);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn kraft_broker_gets_time_to_start_and_to_stop() {
    let mut bench = on_kafka_4();
    slow_recovery(&mut bench);
    frozen_shutdown(&mut bench);
}

#[track_caller]
fn assert_waits(answer: &Value) {
    let actions = ids(&answer["next_actions"]);
    assert_eq!(
        (&answer["exit_code"], actions[0]),
        (&1.into(), "wait-for-process"),
        "{answer:#}"
    );
    assert!(
        !actions.contains(&"start-node") && !ids(&answer["assumptions"]).contains(&"assumed-stopped"),
        "{answer:#}"
    );
}

/// Returns the URLs of a Prometheus exporter and of Jolokia.
fn start_with_metrics(bench: &mut Bench) -> [String; 2] {
    let lab = &mut bench.lab;
    let [exporter, jolokia] = [(); 2].map(|()| lab.ports.take_local().port());
    let [rules, options] = ["rules.yml", "options"].map(|name| lab.folder().join(name));
    let beans = "whitelistObjectNames: ['kafka.server:type=KafkaServer,*', 'kafka.log:type=LogManager,*']";
    fs::write(&rules, beans).expect("a file");
    let agents = format!(
        "-javaagent:{}=127.0.0.1:{exporter}:{} -javaagent:{}=host=127.0.0.1,port={jolokia},discoveryEnabled=false",
        lab.software(2).agent("jmx_prometheus_javaagent-0.20.0.jar").display(),
        rules.display(),
        lab.software(2).agent("jolokia-agent-jvm-2.1.1-javaagent.jar").display(),
    );
    fs::write(&options, agents).expect("a file");
    lab.jvm_option = Some(format!("@{}", options.display()));
    lab.start(2);
    lab.jvm_option = None;
    [
        format!("http://{{host}}:{exporter}/metrics"),
        format!("http://{{host}}:{jolokia}/jolokia"),
    ]
}

fn slow_recovery(bench: &mut Bench) {
    assert!(bench.lab.write(TOPIC));
    bench.lab.kill(2);
    bench.lab.await_brokers();
    // The lock file of a killed process proves nothing.
    assert_eq!(ids(&status_shows(bench, 2, "is down")["next_actions"]), ["start-node"]);
    let file = format!("2/data/{TOPIC}-0/leader-epoch-checkpoint");
    bench
        .lab
        .paste(2, &format!("mv {file} saved && mkfifo pipe && ln pipe {file}"));
    for url in start_with_metrics(bench) {
        for question in ["status", "gate restart 2"] {
            let question = format!("{question} --broker-metrics {url}");
            assert_waits(&shows(bench, &question, "with 1 log left to recover"));
        }
    }
    assert_waits(&status_shows(bench, 2, HOLDS));
    assert_waits(&shows(bench, &with_file(bench, "gate restart 2", 2), HOLDS));
    bench
        .lab
        .paste(2, &format!("rm {file} && cp saved {file} && cat saved >pipe"));
    assert_eq!(
        bench.until(&with_file(bench, "status", 2), 0)["server_log"],
        Value::Null
    );
}

fn frozen_shutdown(bench: &mut Bench) {
    bench.lab.paste(2, "mkfifo 2/data/.kafka_cleanshutdown");
    bench.lab.jvm(2).terminate();
    bench.lab.await_isr(TOPIC, &[1]);
    status_shows(bench, 2, "SIGTERM");
    assert_waits(&status_shows(bench, 2, HOLDS));
    let gate = with_file(bench, "gate restart 2", 2);
    assert_waits(&shows(bench, &gate, HOLDS));
    bench.until(&format!("{gate} --accept process-settled"), 0);

    // Without any other node, nothing misses the broker.
    bench.lab.kill(1);
    let alone = bench.ask(&with_file(bench, "status", 2));
    assert_eq!(
        ids(&alone["next_actions"]).last(),
        Some(&"wait-for-process"),
        "{alone:#}"
    );
}

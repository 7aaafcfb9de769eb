//! Failures under systemd, read with the pipe of the manual. They share one journal, so each answer must skip the
//! earlier ones.

use std::time::Duration;

use support::programs::example;

use crate::KAFKA;
use crate::harness::binary;
use crate::harness::distribution::Distribution;
use crate::harness::exporter::Flavour;
use crate::harness::polling::{eventually, require};
use crate::harness::site::{ONE_CONTROLLER, Site};

const HOST: &str = "b3";
const START: &str = "kafka-server-start.sh /etc/kafka/server.properties";
/// What `kafka-run-class.sh` does with `LOG_DIR`.
const WITH_LOG_DIR: &str = "mkdir -p /opt/logs; export KAFKA_OPTS=-Xlog:gc*:file=/opt/logs/gc.log";

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn journal_shows_the_cause_of_each_failure() {
    // From release 1.0 on, the exporter exits by itself, so Java has no verdict.
    let exporter = Distribution::fetch(KAFKA).agent(Flavour::Plain.agent());
    Site::with_client(ONE_CONTROLLER, |site, _| {
        site.hosts.as_root(HOST, "systemctl kill --signal=KILL kafka");
        shows(site, &["status=9/KILL"]);

        site.hosts.write(HOST, "/etc/kafka/exporter.yml", "rules: []\n");
        let on_port_of_sshd = format!("-javaagent:{}=22:/etc/kafka/exporter.yml", exporter.display());
        let command = |line: &str| format!("ExecStart=\nExecStart={line}");
        for (lines, causes) in [
            (
                command("sh -c 'exec /opt/jdk/bin/java'"),
                &["/opt/jdk/bin/java: not found"][..],
            ),
            (command("/opt/kafka/start.sh"), &["/opt/kafka/start.sh: No such file"]),
            (
                format!("Environment=KAFKA_OPTS={on_port_of_sshd}\nAmbientCapabilities=CAP_NET_BIND_SERVICE"),
                &["Address already in use", "processing of -javaagent failed"],
            ),
            (
                "ExecStartPre=ls /data/kafka".to_owned(),
                &["cannot access '/data/kafka'", "Control process exited"],
            ),
            (
                command(&format!("sh -c '{WITH_LOG_DIR}; exec {START}'")),
                &["cannot create directory", "Permission denied"],
            ),
            (
                "Environment=KAFKA_OPTS=-XX:+Old".to_owned(),
                &["Unrecognized VM option 'Old'"],
            ),
            (
                command(&format!("{START} --override num.io.threads=many")),
                &["num.io.threads"],
            ),
            (
                "EnvironmentFile=/etc/default/kafka".to_owned(),
                &["Failed to load environment files"],
            ),
            (
                command("sh -c 'echo No license; exit 1'\nRestart=on-failure"),
                &["repeated too quickly", "No license"],
            ),
        ] {
            site.hosts
                .amend_service(HOST, "kafka", &format!("[Service]\n{lines}\n"));
            site.hosts
                .as_root(HOST, "systemctl reset-failed; systemctl start kafka || true");
            shows(site, causes);
        }
    });
}

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn log_of_a_stopped_node_is_found_through_its_unit() {
    Site::with_client(ONE_CONTROLLER, |site, _| {
        site.hosts.write(HOST, "/etc/kafka/variables", "LOG_DIR=/srv/logs\n");
        let unit = format!(
            "[Service]\nEnvironmentFile=/etc/kafka/variables\nStandardOutput=file:/srv/logs/server.log\n\
             ExecStart=\nExecStart={START} --override num.io.threads=many\n"
        );
        site.hosts.amend_service(HOST, "kafka", &unit);
        site.hosts
            .as_root(HOST, "mkdir -p /srv/logs; systemctl restart kafka || true");
        let command = "kraft-check status --server-properties /etc/kafka/server.properties";
        eventually(Duration::from_mins(1), || {
            let output = binary::output(&mut site.hosts.shell("root", HOST, command));
            let text = String::from_utf8(output.stdout).expect("text");
            let is_quoted = text.contains("/srv/logs/server.log") && text.contains("num.io.threads");
            require(is_quoted, || text)
        });
    });
}

/// Waits until the answer has an error, and quotes all these texts.
fn shows(site: &Site, causes: &[&str]) {
    let heading = "`docker logs` or `kubectl logs`:";
    let command = example("docs/troubleshooting.md", heading, "sh");
    let text = eventually(Duration::from_mins(1), || {
        let output = binary::output(&mut site.hosts.shell("root", HOST, &command));
        let text = String::from_utf8(output.stdout).expect("text");
        let (_, log) = text.split_once("\nLog: ").unwrap_or_default();
        let (log, _) = log.split_once("\nNext: ").unwrap_or_default();
        let is_shown = log.contains("has this error") && causes.iter().all(|cause| log.contains(cause));
        require(is_shown, || format!("{causes:?} in {text}")).map(|()| log.to_owned())
    });
    println!("{text}");
    assert!(!text.contains("A later start"));
}

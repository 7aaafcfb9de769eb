//! Compares kraft-check's reading of variables with that of Compose, and runs the commands that convert YAML.

use std::fs;
use std::process::Command;

use kraft_check::kafka::client_properties::java_properties::{Properties, parse};
use kraft_check::kafka::server_properties::ServerProperties;
use kraft_check::kafka::server_properties::edit::Edit;
use kraft_check::kafka::server_properties::image::Image;
use serde_json::Value;
use support::programs::{docker_compose, example};

use crate::recorded::Recorded;

const SERVICES: &str = r#"
x-shared: &shared
  KAFKA_CFG_MIN_INSYNC_REPLICAS: ${REPLICAS:-2}
services:
  kafka-1:
    image: bitnami/kafka:3.9
    environment:
      <<: *shared
      KAFKA_CFG_BROKER_ID: 1 # the first
      KAFKA_CFG_BROKER_RACK:
      KAFKA_CFG_ZOOKEEPER_CONNECT: zk:2181/k$$x
      KAFKA_CFG_SASL_JAAS_CONFIG: |
        Module required \
        password="it's #1";
"#;

/// Compose needs neither Docker's command line nor its engine. A shell function stands in for `kubectl exec POD --`.
fn shell(folder: &Recorded, script: &str) -> String {
    let programs = r#"docker() { shift; "$COMPOSE" "$@"; }
        kubectl() { [ "$1" = exec ] || { printf %s "${5#*=}" | sed 's,{.spec.containers.0..image},confluentinc/cp-kafka:7.7.2,'; return; }
            shift 3; env -i HOME=/ CLUSTER_ID=id 'KAFKA_BROKER_RACK="$a" # b' "$@"; }"#;
    let mut shell = Command::new("sh");
    shell
        .args(["-ec", &format!("{programs}\n{script}")])
        .env("COMPOSE", docker_compose())
        .current_dir(folder.file(""));
    let ran = folder.run(shell);
    assert_eq!(ran.code, 0, "{ran:?}");
    ran.stdout
}

/// The command that kraft-check prints for this YAML, and the one in the manual.
fn conversions(folder: &Recorded, yaml: &str, heading: &str) -> [String; 2] {
    fs::write(folder.file("compose.yaml"), yaml).expect("a file");
    let mut gate = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
    gate.args("gate restart 1 -b 127.0.0.1:1 --server-properties compose.yaml".split(' '))
        .current_dir(folder.file(""));
    let ran = folder.run(gate);
    let (_, command) = ran.stderr.split_once("this command writes: ").expect("a command");
    [command.to_owned(), example("docs/containers.md", heading, "sh")]
}

/// The settings that an image makes from the variables that Compose finds in this file.
fn read_by_compose(folder: &Recorded, file: &ServerProperties) -> Properties {
    fs::write(folder.file("next.env"), file.bytes()).expect("a file");
    fs::write(
        folder.file("next.yaml"),
        "services: {k: {image: k, env_file: next.env}}",
    )
    .expect("a file");
    let config: Value =
        serde_json::from_str(&shell(folder, "docker compose -f next.yaml config --format json")).expect("JSON");
    let mut properties = Properties::new();
    for (variable, value) in config["services"]["k"]["environment"].as_object().expect("variables") {
        let name = variable.replace("KAFKA_CFG_", "").to_lowercase().replace('_', ".");
        let value = value.as_str().expect("text").trim().replace("$$", "$");
        properties.extend(parse(&format!("{name}={value}")).expect("a property"));
    }
    properties
}

#[test]
fn service_becomes_a_file_that_compose_and_kraft_check_read_alike() {
    let folder = Recorded::absent();
    let expected = "broker.id=1\nmin.insync.replicas=2\nzookeeper.connect=zk:2181/k$x\n\
        sasl.jaas.config=Module required password=\"it's #1\";";
    for command in conversions(&folder, SERVICES, "## Compose") {
        shell(&folder, &command.replace("SERVICE", "kafka-1"));
        let file = ServerProperties::read(&folder.file("kafka-1.env")).expect("a file");
        let container = file.container().expect("variables");
        assert!(
            container.image == Image::Bitnami && container.ambiguities.is_empty(),
            "{container:?}"
        );
        assert_eq!(Ok(file.properties()), parse(expected));
        assert_eq!(file.properties(), read_by_compose(&folder, &file));
    }
}

#[test]
fn pod_becomes_a_file_with_literal_values() {
    let folder = Recorded::absent();
    for command in conversions(&folder, "apiVersion: v1\nkind: Pod\n", "## Kubernetes") {
        shell(&folder, &command);
        let file = ServerProperties::read(&folder.file("POD.env")).expect("a file");
        assert_eq!(Ok(file.properties()), parse("cluster.id=id\nbroker.rack=\"$a\" # b"));
        assert_eq!(file.container().and_then(|it| it.release), Some((3, 7)));
    }
}

#[test]
fn compose_agrees_about_every_form_and_every_written_value() {
    let text = r#"# kraft-check reader: compose
# kraft-check image: bitnami
export KAFKA_CFG_A=1
KAFKA_CFG_B = 2 # two
KAFKA_CFG_C: x#y
KAFKA_CFG_D='$a \' \\ "' # quoted
KAFKA_CFG_E="\$a $$b \" \\\\ \t."
KAFKA_CFG_F=RULE:^(.*)$/$1/ a="b"
KAFKA_CFG_G='one \
  two'
"#;
    let values = [
        "/k$x",
        "${x}$$",
        "a #b",
        "\"a\"",
        "'a",
        "a\\",
        "\\$a",
        "a\nb",
        "Z\u{fc}rich",
    ];
    let edits: Vec<Edit> = (0..)
        .zip(values)
        .map(|(number, value)| Edit::Set {
            name: format!("new.{number}"),
            value: value.to_owned(),
        })
        .collect();
    let file = ServerProperties::parse(text.into())
        .and_then(|it| it.edited(&edits))
        .expect("a file");
    let read = read_by_compose(&Recorded::absent(), &file);
    assert_eq!(read, file.properties());
    for (number, value) in (0..).zip(values) {
        assert_eq!(read[&format!("new.{number}")], value);
    }
}

//! Files of environment variables: how their lines are read and written, and what the images refuse.

use std::fs;

use kraft_check::kafka::server_properties::ServerProperties;
use kraft_check::kafka::server_properties::edit::Edit;
use proptest::prelude::*;
use support::random::all_or_some;

use crate::harness::host::Host;
use crate::harness::schema;
use crate::simulator::rehearsed::HeldRehearsal;

/// Five lines, so a line that a test adds is line 6.
const BROKER: &str = "# kraft-check image: confluentinc/cp-kafka:7.9.0\nKAFKA_BROKER_ID=1\nKAFKA_LOG_DIRS=/nowhere\n\
    KAFKA_ZOOKEEPER_CONNECT=127.0.0.1:1\nKAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:9092\n";

/// The simulated brokers report a log directory that no file of a test names.
const RESTART: &str = "restart 1 --accept directories-moved";

fn for_bitnami(file: &str) -> String {
    file.replace("confluentinc/cp-", "bitnami/")
        .replace("KAFKA_", "KAFKA_CFG_")
}

fn without(file: &str, variable: &str) -> String {
    file.split_inclusive('\n')
        .filter(|line| !line.contains(variable))
        .collect()
}

#[track_caller]
fn assert_answer(held: &HeldRehearsal, gate: &str, file: &str, code: i32, words: &str) {
    held.host.write("work/old", file);
    let ran = held.host.run(&[], &format!("gate {gate} --server-properties old"));
    assert!(ran.code == code && ran.stdout.contains(words), "{file}\n{ran:#?}");
    assert!(!ran.stdout.contains("hushhush"), "{ran:#?}");
}

#[track_caller]
fn next_file(held: &HeldRehearsal, gate: &str, file: &str, words: &str) -> String {
    assert_answer(held, &format!("{gate} -o properties=new"), file, 0, words);
    fs::read_to_string(held.host.path("work/new")).expect("a file")
}

#[test]
fn unknown_image_and_continued_comment_are_doubts() {
    let held = HeldRehearsal::at("nothing-begun", "");
    assert_answer(&held, RESTART, BROKER, 0, "Open");
    let unknown = BROKER.replace("confluentinc/cp-", "wurstmeister/");
    assert_answer(&held, RESTART, &unknown, 2, "whose scripts kraft-check doesn't know");
    let skipped = format!("{BROKER}# old \\\nKAFKA_NUM_IO_THREADS=4\n");
    assert_answer(&held, RESTART, &skipped, 2, "follows a comment");
}

/// With quadratic time, this test would take minutes.
#[test]
fn lines_that_only_systemd_continues_are_read_once() {
    let held = HeldRehearsal::at("nothing-begun", "");
    let line = format!("A=\"a\" #{}\\\n", "x".repeat(80));
    assert_answer(
        &held,
        RESTART,
        &format!("{BROKER}{}", line.repeat(9_900)),
        2,
        "line 6 has quotes",
    );
}

#[test]
fn yaml_gets_the_command_that_converts_it() {
    let host = Host::new();
    for (yaml, command) in [
        (
            "services:\n  k:\n    environment:\n      KAFKA_BROKER_ID: 1\n",
            "docker compose -f k.yml config",
        ),
        (
            "---\r\nservices: # all\r\n  k:\r\n    environment:\r\n    - KAFKA_BROKER_ID=1\r\n",
            "docker compose",
        ),
        (
            "k:\n  image: kafka\n  environment:\n    KAFKA_OPTS: -Da=b\n",
            "docker compose",
        ),
        ("apiVersion: apps/v1\nkind: StatefulSet\n", "kubectl exec"),
    ] {
        host.write("work/k.yml", yaml);
        let ran = host.run(&[], "gate restart 1 -b 127.0.0.1:1 --server-properties k.yml");
        assert!(ran.code == 78 && ran.stderr.contains(command), "{ran:?}");
    }
}

#[test]
fn line_that_the_readers_disagree_about_is_unknown_until_the_file_names_one() {
    let held = HeldRehearsal::at("nothing-begun", "");
    // The exit codes are for Docker, Compose and systemd.
    let lines = [
        (
            "KAFKA_NUM_IO_THREADS=${N:-2}",
            "line 6: KAFKA_NUM_IO_THREADS has a $",
            [2, 2, 2],
        ),
        (
            "KAFKA_NUM_IO_THREADS=2 # two",
            "has a comment, which Compose removes",
            [2, 0, 2],
        ),
        ("KAFKA_BROKER_ID=\"1\"", "line 6: KAFKA_BROKER_ID has quotes", [2, 0, 0]),
        ("export KAFKA_NUM_PARTITIONS=1", "begins with export", [2, 0, 2]),
        ("KAFKA_NUM_PARTITIONS =1", "has a blank before =", [2, 0, 0]),
        ("KAFKA_NUM_PARTITIONS: 1", "has a colon", [2, 0, 2]),
        ("KAFKA_BROKER_RACK=a\\\nb", "systemd joins the next line", [2, 2, 0]),
        ("KAFKA_BROKER_RACK=a\\b", "has a backslash", [0, 0, 0]),
        ("hushhush\";", "line 6 isn't NAME=VALUE", [2, 2, 2]),
    ];
    for (line, words, codes) in all_or_some(lines) {
        let file = format!("{BROKER}{line}\n");
        assert_answer(&held, RESTART, &file, 2, words);
        assert_answer(
            &held,
            &format!("{RESTART} --accept file-is-valid"),
            &file,
            0,
            "Confluent's image",
        );
        for (reader, code) in ["docker", "compose", "systemd"].into_iter().zip(codes) {
            let file = format!("{file}# kraft-check reader: {reader}");
            assert_answer(&held, RESTART, &file, code, if code == 0 { "Open" } else { "line 6" });
        }
    }
    let exported = format!("{BROKER}export KAFKA_PROCESS_ROLES=broker");
    assert_answer(&held, RESTART, &exported, 2, "remove  KAFKA_PROCESS_ROLES");
    assert_answer(
        &held,
        RESTART,
        &exported,
        2,
        "line 6: KAFKA_PROCESS_ROLES begins with export",
    );
}

#[test]
fn placeholder_in_any_line_can_be_accepted() {
    let held = HeldRehearsal::at("nothing-begun", "");
    for (variable, _) in BROKER.lines().filter_map(|line| line.split_once('=')) {
        let file = format!("{BROKER}{variable}=${{X}}\n# kraft-check reader: compose");
        assert_answer(&held, RESTART, &file, 2, &format!("{variable} has a placeholder"));
        assert_answer(&held, &format!("{RESTART} --accept file-is-valid"), &file, 0, "Open");
    }
}

#[test]
fn brokers_follow_the_rules_of_their_image() {
    let held = HeldRehearsal::at("nothing-begun", "");
    let bitnami = for_bitnami(BROKER);
    for (file, code, words) in [
        (
            format!("KAFKA_BROKER_ID=2\n{bitnami}"),
            2,
            "line 1: KAFKA_BROKER_ID must be 1 instead of 2",
        ),
        (
            format!("{bitnami}KAFKA_PROCESS_ROLES=broker"),
            2,
            "KAFKA_PROCESS_ROLES must be removed",
        ),
        (
            format!("{bitnami}BROKER_ID_COMMAND=hostname"),
            2,
            "line 6 has a command",
        ),
        (without(&bitnami, "ADVERTISED"), 0, "Bitnami's image"),
        (
            without(BROKER, "ADVERTISED"),
            2,
            "KAFKA_ADVERTISED_LISTENERS is missing",
        ),
        (
            format!("{BROKER}KAFKA_PORT=tcp://kafka:9092"),
            2,
            "KAFKA_PORT must be removed",
        ),
        (
            BROKER.replace("PLAINTEXT", "SSL"),
            2,
            "KAFKA_SSL_KEYSTORE_FILENAME is missing",
        ),
        (
            BROKER.replace("PLAINTEXT", "SASL_PLAINTEXT"),
            2,
            "KAFKA_OPTS is missing",
        ),
        (
            BROKER.replace("confluentinc", "apache"),
            2,
            "can't run a ZooKeeper broker",
        ),
        // A simulated node doesn't report its file.
        (without(BROKER, "image"), 2, "--accept directories-moved,file-fits-step"),
    ] {
        assert_answer(&held, RESTART, &file, code, words);
    }
}

#[test]
fn rollback_of_a_kraft_broker_needs_the_name_of_its_image() {
    const GATE: &str = "rollback 1 --accept directories-moved,file-fits-step -o properties=new";
    let held = HeldRehearsal::at("metadata-copied", "--brokers 3");
    let in_quorum = format!(
        "{BROKER}KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER\n\
         KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         KAFKA_CONTROLLER_QUORUM_VOTERS=3001@c1:9093,3002@c2:9093,3003@c3:9093\n"
    );
    let file = next_file(
        &held,
        "brokers-migrated 1 --accept directories-moved",
        &in_quorum,
        "Open",
    );

    let held = HeldRehearsal::at("again-all-on-kraft", "--brokers 3");
    assert_answer(&held, GATE, &file, 0, "Open");
    let unnamed = without(&file, "image");
    assert_answer(&held, GATE, &unnamed, 2, "might have Apache's image");
    assert_answer(&held, &format!("{GATE} --accept file-is-valid"), &unnamed, 0, "Open");
}

#[test]
fn controller_gets_the_version_for_the_format_and_nothing_that_its_image_refuses() {
    const GATE: &str = "quorum-provisioned 3001";
    let held = HeldRehearsal::at("nothing-begun", "--kafka 3.7");
    let file = next_file(
        &held,
        GATE,
        "# kraft-check image: apache\nKAFKA_LOG_DIRS=/nowhere\n",
        "+ CLUSTER_ID=",
    );
    assert!(file.contains("\nKAFKA_INTER_BROKER_PROTOCOL_VERSION=3.7"), "{file}");
    assert_answer(&held, GATE, &file, 0, "Not checked: the volume, keystores");
    let answer = held.ask(&format!(
        "gate {GATE} --server-properties old -o properties=new --snapshot s.json"
    ));
    schema::holds(&answer);
    assert_eq!(
        held.ask("gate quorum-provisioned --from s.json")["server_properties"]["image"],
        "apache"
    );
    let with_tag =
        |tag| without(&file, "PROTOCOL_VERSION").replace("image: apache", &format!("image: apache/kafka:{tag}"));
    assert_answer(&held, GATE, &with_tag("3.7.2"), 0, "Open");
    for (file, words) in [
        (with_tag("3.9.1"), "Blocked"),
        (
            without(&file, "PROTOCOL_VERSION"),
            "KAFKA_INTER_BROKER_PROTOCOL_VERSION must be 3.7",
        ),
        (
            format!("{file}KAFKA_ADVERTISED_LISTENERS=CONTROLLER://127.0.0.1:9093"),
            "KAFKA_ADVERTISED_LISTENERS must be removed",
        ),
        (
            without(&file, "VOTERS") + "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=127.0.0.1:1",
            "KAFKA_CONTROLLER_QUORUM_VOTERS is missing",
        ),
    ] {
        assert_answer(&held, GATE, &file, 2, words);
    }
}

fn edited(file: &str, name: &str) -> Result<String, String> {
    let edits = [
        Edit::Rename {
            from: "broker.id",
            to: "node.id",
        },
        Edit::Set {
            name: name.to_owned(),
            value: "x".to_owned(),
        },
    ];
    let file = ServerProperties::parse(file.into())?.edited(&edits)?;
    Ok(String::from_utf8_lossy(file.bytes()).into_owned())
}

#[test]
fn edit_replaces_continued_lines_and_keeps_a_renamed_placeholder() {
    assert_eq!(
        edited(
            "export KAFKA_BROKER_ID=${ID} # id\nKAFKA_LOG_DIRS=/a,\\\n/b\nA=1",
            "log.dirs"
        )
        .as_deref(),
        Ok("export KAFKA_NODE_ID=${ID} # id\nKAFKA_LOG_DIRS=x\nA=1")
    );
}

#[test]
fn bitnami_has_its_own_names() {
    let file = "KAFKA_BROKER_ID='1'\r\nKAFKA_CFG_BROKER_ID=2\r\nKAFKA_CFG_LOG_DIRS=/data\r\n";
    let with = |line| {
        Ok(format!(
            "KAFKA_CFG_NODE_ID='1'\r\nKAFKA_CFG_LOG_DIRS=/data\r\n{line}=x\r\n"
        ))
    };
    assert_eq!(edited(file, "cluster.id"), with("KAFKA_KRAFT_CLUSTER_ID"));
    assert_eq!(
        edited(file, "listener.name.sasl_ssl.a"),
        with("KAFKA_CFG_LISTENER_NAME_SASL_SSL_A")
    );
    assert!(edited(file, "listener.name.kraft_controller.a").is_err_and(|it| it.contains("no variable")));
}

#[test]
fn value_from_the_environment_of_docker_is_refused() {
    assert!(edited("KAFKA_BROKER_ID=1\nKAFKA_LOG_DIRS\n", "a.b").is_err_and(|it| it.starts_with("line 2")));
}

proptest! {
    /// `tests/consumers/containers.rs` compares the reading with Compose itself.
    #[test]
    fn written_value_survives_its_reader(
        reader in "docker|compose|systemd",
        value in r#"([an$\\#'"{}`=\x{fc}]|a #|a\na){0,8}"#,
    ) {
        let file = ServerProperties::parse(format!("{BROKER}# kraft-check reader: {reader}").into()).expect("a file");
        let mut expected = file.properties();
        expected.insert("log.dirs".to_owned(), value.clone());
        let next = file.edited(&[Edit::Set { name: "log.dirs".to_owned(), value }]).expect("a file");
        prop_assert_eq!(next.properties(), expected);
        prop_assert!(next.container().expect("variables").ambiguities.is_empty());
    }
}

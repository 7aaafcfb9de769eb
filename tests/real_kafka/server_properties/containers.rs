//! A migration in which every file has variables. The translation of Apache's image decides what they mean.

use std::fs;

use crate::harness::answers::ids;
use crate::harness::bench::{Bench, CONTROLLER, Login};

use kraft_check::kafka::server_properties::ServerProperties;

/// Like the start of a container. Returns the `server.properties`, and formats the disk of a KRaft node.
fn translate(bench: &Bench, id: i32, variables: &str) -> String {
    let folder = bench.lab.folder().join(format!("{id}/image"));
    fs::create_dir_all(&folder).expect("a folder");
    let kafka = bench.lab.software(id);
    let mut java = kafka.java(256);
    java.envs(variables.lines().filter_map(|line| line.split_once('=')))
        .current_dir(&folder);
    java.arg("-cp").arg(kafka.class_path()).args([
        "kafka.docker.KafkaDockerWrapper",
        "setup",
        "-D",
        "none",
        "-M",
        "none",
        "-F",
        ".",
    ]);
    let output = java.output().expect("java starts");
    // The format comes after the translation, and refuses a disk that has data.
    assert!(bench.lab.data(id).join("meta.properties").exists(), "{output:?}");
    fs::read_to_string(folder.join("server.properties")).expect("a translation")
}

/// Returns the next variables.
fn take_step(bench: &Bench, gate: &str, id: i32, variables: &str) -> String {
    let [present, next] = ["present", "next"].map(|name| bench.lab.folder().join(name));
    fs::write(&present, variables).expect("a file");
    let files = format!(
        "--server-properties {} -o properties={}",
        present.display(),
        next.display()
    );
    let answer = bench.until(&format!("gate {gate} {id} {files}"), 0);
    assert!(!ids(&answer["warnings"]).contains(&"file-differs"), "{answer:#}");
    fs::read_to_string(next).expect("the next file")
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn variables_take_a_cluster_to_kraft() {
    let mut bench = Bench::on_zookeeper(Login::None);
    bench.add_controller(CONTROLLER);
    let first = format!(
        "KAFKA_LOG_DIRS={}\nKAFKA_HEAP_OPTS=-Xmx1g\n",
        bench.lab.data(CONTROLLER).display()
    );
    let controller = take_step(&bench, "quorum-provisioned", CONTROLLER, &first);
    bench.closed(
        "quorum-provisioned",
        CONTROLLER,
        &controller.replace("CLUSTER_ID=", "CLUSTER_ID=x"),
        (2, "CLUSTER_ID"),
    );
    bench.restart_with(CONTROLLER, &translate(&bench, CONTROLLER, &controller));

    let mut brokers = [1, 2].map(|id| {
        let variable =
            |(name, value): (&str, &str)| format!("KAFKA_{}={value}\n", name.to_uppercase().replace('.', "_"));
        let variables: String = bench
            .file(id)
            .lines()
            .filter_map(|line| line.split_once('='))
            .map(variable)
            .collect();
        // A stray variable for Bitnami's image, and escapes in a name and in a value.
        (
            id,
            variables
                + "# kraft-check reader: docker\nKAFKA_CFG_NUM_PARTITIONS=1\n\
                KAFKA_LISTENER_NAME_A__B_C___D_NOTE=x\nKAFKA_BROKER_RACK=r\\u0031\n",
        )
    });
    for (id, variables) in &brokers {
        let file = translate(&bench, *id, variables);
        let read = |text: &str| ServerProperties::parse(text.into()).expect("a file").properties();
        assert_eq!(read(variables), read(&file));
        bench.restart_with(*id, &file);
    }
    for gate in ["brokers-in-migration", "brokers-migrated"] {
        for (id, variables) in &mut brokers {
            *variables = take_step(&bench, gate, *id, variables);
            assert_eq!(variables.contains("\nCLUSTER_ID="), gate == "brokers-migrated");
            bench.restart_with(*id, &translate(&bench, *id, variables));
        }
    }
    let last = take_step(&bench, "finalized", CONTROLLER, &controller);
    bench.restart_with(CONTROLLER, &translate(&bench, CONTROLLER, &last));
    bench.until("stage finalized --health", 0);
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn controller_for_bitnami_only_enables_the_mechanism_of_the_brokers() {
    let mut bench = Bench::on_zookeeper(Login::Plain);
    bench.add_controller(CONTROLLER);
    let first = "# kraft-check image: bitnami\nKAFKA_INTER_BROKER_PASSWORD_FILE=/secret\n";
    let file = take_step(&bench, "quorum-provisioned", CONTROLLER, first);
    assert!(file.contains("\nKAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN\n"), "{file}");
}

//! The four scripts of `scripts/` work under bash, and with nothing but `BusyBox`. Only the hosts of the nodes have
//! `flock`. All other tests run the scripts under `sh`.

use support::programs::on_path;
use support::project;

use crate::shell::HeldSimulation;

const ONLY_BUSYBOX: &str = r#"
    mkdir tools of_node
    "$(command -v busybox)" --install -s tools
    ln -sf "$(command -v kraft-check)" tools
    rm -f tools/flock
    ln -s "$(command -v flock)" of_node
    PATH=$PWD/tools
    export shell=sh
"#;

const MIGRATION: &str = r#"
    export ROLL_WATCH=0
    export KAFKA_RESTART='kraft-check rehearse --restart "$NODE" --server-properties "nodes/${NODE#*/}.properties"'
    export on_node="env PATH=$PATH:$PWD/of_node $shell"
    restart='$on_node "$scripts/restart-node.sh" "$STEP" "$NODE" "nodes/${NODE#*/}.properties" $FLAGS'
    $shell "$scripts/roll.sh" brokers-migrated "$restart"
    $shell "$scripts/check-file.sh" brokers-migrated broker/1 nodes/1.properties
    touch nodes/FINALIZE nodes/3001.properties.tried
    echo '[ $1 = status ] || NODE=3001 sh -c "$KAFKA_RESTART"' >service
    $on_node "$scripts/sidecar.sh" controller/3001 nodes/3001.properties 'sh service' --soak 0
    kraft-check stage finalized --wait
"#;

/// Returns the exit code, and both outputs.
fn run(setup: &str, script: &str) -> (Option<i32>, String) {
    on_path("busybox");
    let held = HeldSimulation::with_flags("metadata-copied", &["--controllers", "1", "--files", "nodes"]);
    // People also call them through these links.
    let scripts = project("scripts");
    let ran = held.run(&format!(
        "set -e; exec 2>&1; export scripts='{}'\n{setup}\n{script}",
        scripts.display()
    ));
    (ran.status.code(), String::from_utf8_lossy(&ran.stdout).into_owned())
}

#[test]
fn scripts_migrate_under_bash_and_busybox() {
    for setup in ["export shell=bash", ONLY_BUSYBOX] {
        let (code, output) = run(setup, MIGRATION);
        assert!(
            code == Some(0) && output.contains("Restarts in this run: 2."),
            "{setup}\n{output}"
        );
    }
}

#[test]
fn second_loop_stops_on_a_host_without_flock() {
    let script = r#"
        export ROLL_WATCH=0
        sh "$scripts/roll.sh" brokers-migrated 'touch restarting; until [ -e refused ]; do sleep 1; done; false' >first &
        until [ -e restarting ]; do kill -0 $!; sleep 1; done
        trap 'touch refused; wait' EXIT
        ROLL_STATE=other sh "$scripts/roll.sh" brokers-migrated false
    "#;
    let (code, output) = run(ONLY_BUSYBOX, script);
    assert!(code == Some(2) && output.contains("another loop"), "{output}");
}

#[test]
fn scripts_have_help_and_name_a_missing_tool() {
    for (script, arguments, tool) in [
        ("roll.sh", "restart true", "mkfifo"),
        ("restart-node.sh", "restart 1 nodes/1.properties", "systemctl"),
        ("check-file.sh", "zookeeper 1 nodes/1.properties", "kraft-check"),
        ("sidecar.sh", "broker/1 nodes/1.properties true", "flock"),
    ] {
        let command = format!("sh \"$scripts/{script}\"");
        let (code, output) = run(
            ONLY_BUSYBOX,
            &format!("rm -f tools/{tool}; {command} --help; {command} {arguments}"),
        );
        assert_eq!(code, Some(69), "{output}");
        assert!(output.starts_with(&format!("Usage: {script} ")), "{output}");
        assert!(
            output.ends_with(&format!("{script} needs {tool}, which isn't in PATH.\n")),
            "{output}"
        );
    }
}

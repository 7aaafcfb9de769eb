//! The four scripts of `scripts/` work under bash, and with nothing but `BusyBox` and `flock`. All other tests
//! run them under `sh`.

use support::programs::on_path;
use support::project;

use crate::shell::HeldSimulation;

const ONLY_BUSYBOX: &str = r#"
    mkdir tools
    "$(command -v busybox)" --install -s tools
    ln -sf "$(command -v flock)" "$(command -v kraft-check)" tools
    PATH=$PWD/tools
    export shell=sh
"#;

const MIGRATION: &str = r#"
    export ROLL_WATCH=0
    export KAFKA_RESTART='kraft-check rehearse --restart "$NODE" --server-properties "nodes/${NODE#*/}.properties"'
    restart='$shell "$recipes/restart-node.sh" "$STEP" "$NODE" "nodes/${NODE#*/}.properties" $FLAGS'
    $shell "$recipes/roll.sh" brokers-migrated "$restart"
    $shell "$recipes/check-file.sh" brokers-migrated broker/1 nodes/1.properties
    touch nodes/FINALIZE nodes/3001.properties.tried
    echo '[ $1 = status ] || NODE=3001 sh -c "$KAFKA_RESTART"' >service
    $shell "$recipes/sidecar.sh" controller/3001 nodes/3001.properties 'sh service'
    kraft-check stage finalized --wait
"#;

/// Returns the exit code, and both outputs.
fn run(setup: &str, script: &str) -> (Option<i32>, String) {
    on_path("busybox");
    let held = HeldSimulation::with_flags("metadata-copied", &["--controllers", "1", "--files", "nodes"]);
    // People also call them through these links.
    let recipes = project("docs/recipes");
    let ran = held.run(&format!(
        "set -e; exec 2>&1; export recipes='{}'\n{setup}\n{script}",
        recipes.display()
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
fn scripts_have_help_and_name_a_missing_tool() {
    for (script, arguments, tool) in [
        ("roll.sh", "restart true", "flock"),
        ("restart-node.sh", "restart 1 nodes/1.properties", "systemctl"),
        ("check-file.sh", "zookeeper 1 nodes/1.properties", "kraft-check"),
        ("sidecar.sh", "broker/1 nodes/1.properties true", "flock"),
    ] {
        let command = format!("sh \"$recipes/{script}\"");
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

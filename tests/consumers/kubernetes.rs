//! Validates `docs/recipes/kubernetes.yml` against the schema of Kubernetes, and its exit codes and flags against ours.

use std::process::Command;

use kraft_check::report::exit::EXITS;
use serde_json::Value;
use support::programs::ansible;
use support::project;

use crate::recorded::Recorded;

const RECIPE: &str = "docs/recipes/kubernetes.yml";

/// YAML as JSON, by the Python in which the validator is installed.
fn recipe() -> Value {
    let mut python = Command::new(ansible("python"));
    python.args([
        "-c",
        "import json, sys, yaml; print(json.dumps(yaml.safe_load(open(sys.argv[1]))))",
    ]);
    let ran = Recorded::absent().run({
        python.arg(project(RECIPE));
        python
    });
    serde_json::from_str(&ran.stdout).unwrap_or_else(|error| panic!("{error}: {ran:?}"))
}

#[test]
fn kubernetes_job_matches_the_schema() {
    let mut validate = Command::new(ansible("kubernetes-validate"));
    validate.arg("--strict").arg(project(RECIPE));
    let ran = Recorded::absent().run(validate);
    assert_eq!(ran.code, 0, "{ran:?}");
}

#[test]
fn kubernetes_job_retries_only_retryable_exit_codes() {
    let codes = &recipe()["spec"]["podFailurePolicy"]["rules"][1]["onExitCodes"];
    let retried: Vec<u8> = EXITS
        .iter()
        .filter(|exit| exit.code == 0 || exit.retryable)
        .map(|exit| exit.code)
        .collect();
    assert_eq!(
        (&codes["operator"], &codes["values"]),
        (&"NotIn".into(), &retried.into())
    );
}

#[test]
fn kraft_check_accepts_the_arguments_of_the_job() {
    let args = &recipe()["spec"]["template"]["spec"]["containers"][0]["args"];
    let args = args
        .as_array()
        .expect("arguments")
        .iter()
        .map(|arg| arg.as_str().expect("text"));
    let mut command = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
    // `config` only checks the values. The file exists only in the container.
    command.arg("config").args(
        args.skip_while(|arg| *arg != "--timeout")
            .filter(|arg| *arg != "--command-config" && !arg.starts_with('/')),
    );
    let ran = Recorded::absent().run(command);
    assert_eq!(ran.code, 0, "{ran:?}");
}

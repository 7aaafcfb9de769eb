//! Runs `kraft-check wait … && NEXT` from `docs/recipes` against a simulated cluster.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread::sleep;
use std::time::{Duration, Instant};

use support::programs::example;

const KRAFT_CHECK: &str = env!("CARGO_BIN_EXE_kraft-check");

/// A simulated cluster that stays in one phase.
pub(crate) struct HeldSimulation {
    pub(crate) folder: PathBuf,
    rehearsal: Child,
}

impl HeldSimulation {
    pub(crate) fn at(phase: &str) -> Self {
        Self::with_faults(phase, &[])
    }

    pub(crate) fn with_faults(phase: &str, faults: &[&str]) -> Self {
        let flags: Vec<&str> = faults.iter().flat_map(|fault| ["--fault", fault]).collect();
        Self::with_flags(phase, &flags)
    }

    pub(crate) fn with_flags(phase: &str, flags: &[&str]) -> Self {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let folder = std::env::temp_dir().join(format!("kraft-check-held-{number}-{}", std::process::id()));
        fs::create_dir_all(&folder).expect("a folder");
        let rehearsal = Command::new(KRAFT_CHECK)
            .args(["rehearse", "--brokers", "2", "--hold", phase])
            .args(flags)
            .current_dir(&folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("the binary starts");
        let began = Instant::now();
        while !folder.join("kraft-check.toml").exists() {
            assert!(
                began.elapsed() < Duration::from_mins(1),
                "the rehearsal never reached {phase}"
            );
            sleep(Duration::from_millis(20));
        }
        Self { folder, rehearsal }
    }

    /// The port of broker 1 on 127.0.0.1.
    pub(crate) fn port(&self) -> String {
        let config = fs::read_to_string(self.folder.join("kraft-check.toml")).expect("a config file");
        let config: toml::Table = config.parse().expect("TOML");
        let address = config["bootstrap-server"][0].as_str().expect("an address");
        address.strip_prefix("127.0.0.1:").expect("a local address").to_owned()
    }

    /// Runs in the folder that contains `kraft-check.toml`.
    pub(crate) fn run(&self, line: &str) -> Output {
        let own = Path::new(KRAFT_CHECK).parent().expect("a folder").display();
        let path = format!("{own}:{}", std::env::var("PATH").unwrap_or_default());
        Command::new("sh")
            .args(["-c", line])
            .env("PATH", path)
            .current_dir(&self.folder)
            .output()
            .expect("sh starts")
    }
}

impl Drop for HeldSimulation {
    fn drop(&mut self) {
        let _ = self.rehearsal.kill();
        let _ = self.rehearsal.wait();
        let _ = fs::remove_dir_all(&self.folder);
    }
}

#[test]
fn next_command_runs_after_a_successful_wait() {
    let held = HeldSimulation::at("broker-2-on-kraft");
    let ran = held.run("kraft-check wait brokers-migrated --health --interval 100ms -q && echo next");
    assert_eq!(
        (ran.status.code(), String::from_utf8_lossy(&ran.stdout).as_ref()),
        (Some(0), "next\n"),
        "{ran:?}"
    );
}

#[test]
fn next_command_does_not_run_after_a_failed_wait() {
    let held = HeldSimulation::at("metadata-copied");
    for (arguments, code) in [
        ("brokers-migrated --health --timeout 2s", 124),
        ("brokers-migrated --no-progress 1s", 124),
        ("brokers-migratd", 64),
        ("finalized --interval soon", 64),
        ("finalized --config no-such-file.toml", 78),
    ] {
        let ran = held.run(&format!(
            "kraft-check wait {arguments} --samples 2 --interval 100ms && echo next"
        ));
        let said = String::from_utf8_lossy(&ran.stdout);
        assert_eq!(ran.status.code(), Some(code), "{arguments}: {said}");
        assert!(!said.contains("next\n"), "{arguments}: {said}");
    }
}

#[test]
fn readme_script_continues_only_after_the_stage() {
    for (phase, code) in [("broker-2-on-kraft", 0), ("broker-1-on-kraft", 124)] {
        let held = HeldSimulation::at(phase);
        let script = example("README.md", "## Automation", "sh");
        let script = script.replace("b1:9092", &format!("127.0.0.1:{}", held.port()));
        let timeout = if code == 0 { "1m" } else { "2s" };
        let script = script.replace("./next-step", "echo next").replace("30m", timeout);
        // Without the config file, the address in the script is all that kraft-check knows.
        let ran = held.run(&format!(
            "export KRAFT_CHECK_CONFIG=/dev/null KRAFT_CHECK_INTERVAL=100ms\n{script}"
        ));
        let stdout = String::from_utf8_lossy(&ran.stdout);
        assert_eq!(
            (ran.status.code(), stdout.ends_with("next\n")),
            (Some(code), code == 0),
            "{ran:?}"
        );
    }
}

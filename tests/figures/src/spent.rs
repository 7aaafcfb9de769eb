//! Measures wall time, CPU time and peak memory of a child process, as reported by the kernel.
//! Peak memory includes the time before exec, so this program must stay small.

use std::env;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use wait4::Wait4;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Spent {
    pub(crate) wall_ms: f64,
    pub(crate) cpu_ms: f64,
    pub(crate) peak_mb: f64,
}

/// Medians over several runs.
#[derive(Debug, Clone)]
pub(crate) struct Summary {
    pub(crate) wall_ms: f64,
    pub(crate) cpu_ms: f64,
    pub(crate) peak_mb: f64,
}

impl Summary {
    pub(crate) fn of(runs: &[Spent]) -> Self {
        Self {
            wall_ms: median(runs.iter().map(|run| run.wall_ms)),
            cpu_ms: median(runs.iter().map(|run| run.cpu_ms)),
            peak_mb: median(runs.iter().map(|run| run.peak_mb)),
        }
    }
}

/// The median of the ratios per round, which cancels noise that affects both.
pub(crate) fn ratio(runs: &[Spent], baseline: &[Spent], of: fn(&Spent) -> f64) -> f64 {
    median(runs.iter().zip(baseline).map(|(run, baseline)| of(run) / of(baseline)))
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// Inherits only PATH from the environment.
pub(crate) fn program(path: &Path, folder: &Path) -> Command {
    let mut command = Command::new(path);
    command
        .env_clear()
        .env("PATH", env::var_os("PATH").unwrap_or_default())
        .env("HOME", folder)
        .current_dir(folder);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command
}

/// Panics unless the exit code is 0.
pub(crate) fn run(command: Command) -> Spent {
    measure(command, &[0], |_| ())
}

/// Panics if the command ends with an error instead of a verdict.
pub(crate) fn run_with_verdict(command: Command) -> Spent {
    measure(command, &[0, 1, 2, 3, 4], |_| ())
}

pub(crate) fn printed(mut command: Command) -> String {
    String::from_utf8(command.stdout(Stdio::piped()).output().expect("an answer").stdout).expect("text")
}

/// Sends one line to a server, and ends its input after the result. The figures include its child processes.
pub(crate) fn run_with_request(mut command: Command, request: &str) -> Spent {
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    measure(command, &[0], |child| {
        let mut input = child.stdin.take().expect("its standard input");
        writeln!(input, "{request}").expect("the server reads");
        let mut response = String::new();
        let mut output = BufReader::new(child.stdout.as_mut().expect("its standard output"));
        output.read_line(&mut response).expect("a response");
        assert!(response.contains("\"verdict\""), "{response}");
    })
}

fn measure(mut command: Command, codes: &[i32], talk: impl FnOnce(&mut Child)) -> Spent {
    let began = Instant::now();
    let mut child = command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    talk(&mut child);
    let ended = child.wait4().expect("a child can be waited for");
    let wall = began.elapsed();
    let is_expected = ended.status.code().is_some_and(|code| codes.contains(&code));
    assert!(is_expected, "{command:?}: {}", ended.status);
    let ms = 1e3;
    Spent {
        wall_ms: wall.as_secs_f64() * ms,
        cpu_ms: (ended.rusage.utime + ended.rusage.stime).as_secs_f64() * ms,
        #[expect(clippy::cast_precision_loss, reason = "memory is far below 2^52 bytes")]
        peak_mb: ended.rusage.maxrss as f64 / 1e6,
    }
}

pub(crate) struct Server(Child);

impl Server {
    /// Waits until the server prints `ready`.
    pub(crate) fn start(mut command: Command) -> Self {
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::inherit());
        let mut child = command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}"));
        let result = BufReader::new(child.stdout.take().expect("its standard output"))
            .lines()
            .next();
        assert!(
            result.is_some_and(|line| line.is_ok_and(|line| line == "ready")),
            "{command:?} is not ready"
        );
        Self(child)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The server exits when its standard input closes.
        drop(self.0.stdin.take());
        let _ = self.0.wait();
    }
}

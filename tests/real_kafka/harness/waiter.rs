//! Runs `kraft-check wait` next to a cluster and collects its events.

use std::io::{BufRead, BufReader};
use std::process::{Child, ChildStdout, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use serde_json::Value;
use support::secrets;

use crate::harness::verdict::Verdict;
use crate::harness::{binary, jvm};

/// Maximum time between two events. A probe takes at most 30 seconds.
const PATIENCE: Duration = Duration::from_mins(1);

/// Dropping the value kills the process, which also covers panics.
pub(crate) struct Waiter {
    goal: String,
    child: Child,
    coming: Receiver<ReceivedDocument>,
    /// Returns the time at which standard output was closed.
    listener: Option<JoinHandle<Instant>>,
    received: Vec<ReceivedDocument>,
}

struct ReceivedDocument {
    at: Instant,
    document: Value,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Probe {
    pub(crate) began: Instant,
    pub(crate) ended: Instant,
    pub(crate) verdict: Verdict,
    /// How long the stage had been complete.
    pub(crate) stable: Duration,
}

pub(crate) struct WaitResult {
    pub(crate) goal: String,
    pub(crate) began: Instant,
    pub(crate) ended: Instant,
    pub(crate) exit: ExitStatus,
    pub(crate) probes: Vec<Probe>,
    /// All documents except the report.
    pub(crate) events: Vec<Value>,
    pub(crate) report: Value,
}

impl Waiter {
    pub(crate) fn begin(goal: &str, flags: &[String], more: &[&str]) -> Self {
        let mut tool = binary::command();
        tool.args(["wait", goal, "-o", "jsonl"])
            .args(flags)
            .args(more)
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        let mut child = jvm::launch(tool).expect("the binary starts");
        let stdout = child.stdout.take().expect("its standard output");
        let (ear, coming) = mpsc::channel();
        let listener = Some(thread::spawn(move || listen(stdout, &ear)));
        Self {
            goal: goal.to_owned(),
            child,
            coming,
            listener,
            received: Vec::new(),
        }
    }

    /// Waits for the next probe.
    pub(crate) fn await_next_probe(&mut self) -> Probe {
        let known = probes(&self.received).len();
        loop {
            if let Some(probe) = probes(&self.received).get(known) {
                return *probe;
            }
            assert!(self.receive(), "{} is over: {:#}", self.goal, self.last());
        }
    }

    /// Waits for the first probe that began after `moment`.
    pub(crate) fn await_probe_begun_after(&mut self, moment: Instant) -> Probe {
        loop {
            if let Some(probe) = probes(&self.received).into_iter().find(|probe| probe.began >= moment) {
                return probe;
            }
            assert!(self.receive(), "{} is over: {:#}", self.goal, self.last());
        }
    }

    pub(crate) fn hold(&self, held: bool) {
        jvm::signal(&self.child, if held { "STOP" } else { "CONT" });
    }

    pub(crate) fn terminate(&self) {
        jvm::signal(&self.child, "TERM");
    }

    /// Waits for the process to exit. Only the last line is a report.
    pub(crate) fn over(mut self) -> WaitResult {
        while self.receive() {}
        let ended = self
            .listener
            .take()
            .expect("the listener thread")
            .join()
            .expect("every line is a document");
        let exit = self.child.wait().expect("a child can be waited for");
        let probes = probes(&self.received);
        let began = self.received.first().expect("a first line").at;
        let mut events: Vec<Value> = self.received.drain(..).map(|said| said.document).collect();
        let report = events.pop().expect("a last line");
        assert_eq!(report["kind"], "report", "{}: {report:#}", self.goal);
        assert!(
            events.iter().all(|event| event["kind"] == "event"),
            "{}: {events:?}",
            self.goal
        );
        WaitResult {
            goal: self.goal.clone(),
            began,
            ended,
            exit,
            probes,
            events,
            report,
        }
    }

    /// Returns false at the end of the output.
    fn receive(&mut self) -> bool {
        match self.coming.recv_timeout(PATIENCE) {
            Ok(said) => self.received.push(said),
            Err(RecvTimeoutError::Disconnected) => return false,
            Err(RecvTimeoutError::Timeout) => {
                panic!("the wait for {} has printed nothing since {:#}", self.goal, self.last())
            }
        }
        true
    }

    fn last(&self) -> Value {
        self.received.last().map_or(Value::Null, |said| said.document.clone())
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        // Fails only if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl WaitResult {
    pub(crate) fn named(&self, name: &str) -> Vec<&Value> {
        self.events.iter().filter(|event| event["event"] == name).collect()
    }

    /// A setting in the first event.
    pub(crate) fn rule(&self, name: &str) -> u64 {
        self.events[0]["rules"][name]
            .as_u64()
            .unwrap_or_else(|| panic!("no {name}: {:#}", self.events[0]))
    }

    /// A summary of the verdicts in one line.
    pub(crate) fn summary(&self) -> String {
        let same = self.probes.chunk_by(|one, other| one.verdict == other.verdict);
        let runs: Vec<_> = same
            .map(|run| format!("{} {}", run.len(), run[0].verdict.word()))
            .collect();
        let longest = self.probes.iter().map(Probe::took).max().unwrap_or_default();
        format!(
            "{} looks of {:.2} s at most: {}",
            self.probes.len(),
            longest.as_secs_f64(),
            runs.join(", ")
        )
    }
}

impl Probe {
    pub(crate) fn took(&self) -> Duration {
        self.ended.saturating_duration_since(self.began)
    }
}

fn listen(stdout: ChildStdout, ear: &Sender<ReceivedDocument>) -> Instant {
    for line in BufReader::new(stdout).lines() {
        let line = line.expect("text");
        secrets::search("standard output", line.as_bytes());
        let document = serde_json::from_str(&line).unwrap_or_else(|error| panic!("{error}: {line}"));
        // The test may have stopped listening.
        let _ = ear.send(ReceivedDocument {
            at: Instant::now(),
            document,
        });
    }
    Instant::now()
}

/// Each probe begins after the pause that the previous event announced, unless the process was suspended.
fn probes(heard: &[ReceivedDocument]) -> Vec<Probe> {
    let millis = |document: &Value, key: &str| document[key].as_u64().map(Duration::from_millis);
    let mut probes = Vec::new();
    let mut began = heard.first().map(|said| said.at);
    for ReceivedDocument { at, document } in heard.iter().filter(|said| said.document["event"] == "sample") {
        probes.push(Probe {
            began: began.expect("the start time of the probe"),
            ended: *at,
            verdict: Verdict::of(document),
            stable: millis(document, "stable_ms").expect("a time"),
        });
        began = millis(document, "next_probe_ms").map(|pause| *at + pause);
    }
    probes
}

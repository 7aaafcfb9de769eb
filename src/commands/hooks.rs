//! Runs the operator's hooks without a shell, and passes each event as JSON on standard input.
//! Hooks run in parallel with probes, so a slow hook never delays a probe.

use std::collections::BTreeSet;
use std::io;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use crate::questions::wait::event::{HookResult, Trigger};

/// Timeout of each hook.
pub const LIMIT: Duration = Duration::from_secs(10);

/// The hooks of a wait. Dropping the runtime kills those that are still running.
#[derive(Debug)]
pub struct Hooks {
    calls: Vec<(Trigger, watch::Sender<String>)>,
    results: mpsc::Receiver<(Trigger, HookResult)>,
}

impl Hooks {
    /// Hooks inherit the environment without `secret_variables`.
    pub fn new(commands: &[(Trigger, Vec<String>)], secret_variables: &BTreeSet<String>) -> Self {
        let (sender, receiver) = mpsc::channel(1);
        let calls = commands.iter().map(|(trigger, argv)| {
            let (event_sender, event_receiver) = watch::channel(String::new());
            tokio::spawn(serve(
                *trigger,
                argv.clone(),
                secret_variables.clone(),
                event_receiver,
                sender.clone(),
            ));
            (*trigger, event_sender)
        });
        Self {
            calls: calls.collect(),
            results: receiver,
        }
    }

    /// Runs the hooks with a matching trigger.
    /// While a hook is running, only the newest event is kept for its next run.
    pub fn call(&self, is_triggered: impl Fn(Trigger) -> bool, event: &str) {
        for (_, event_sender) in self.calls.iter().filter(|(trigger, _)| is_triggered(*trigger)) {
            event_sender.send_replace(event.to_owned());
        }
    }

    /// Returns the next result, or None if the hooks are closed and all of them have finished.
    pub async fn next(&mut self) -> Option<(Trigger, HookResult)> {
        self.results.recv().await
    }

    /// Accepts no more events. Pending events are still processed.
    pub fn close(&mut self) {
        self.calls.clear();
    }
}

async fn serve(
    trigger: Trigger,
    argv: Vec<String>,
    secret_variables: BTreeSet<String>,
    mut events: watch::Receiver<String>,
    results: mpsc::Sender<(Trigger, HookResult)>,
) {
    while events.changed().await.is_ok() {
        let event = events.borrow_and_update().clone();
        if results
            .send((trigger, run(&argv, &secret_variables, &event).await))
            .await
            .is_err()
        {
            return;
        }
    }
}

async fn run(argv: &[String], secret_variables: &BTreeSet<String>, event: &str) -> HookResult {
    let mut group = match start(argv, secret_variables) {
        Ok(group) => group,
        Err(error) => return HookResult::NotStarted(error.to_string()),
    };
    match timeout(LIMIT, group.finish(event)).await {
        Ok(Ok(status)) => status.code().map_or(HookResult::Killed, HookResult::Code),
        Ok(Err(_)) => HookResult::Killed,
        Err(_) => HookResult::TimedOut,
    }
}

/// Starts the program in a new process group.
/// Its standard output is redirected to standard error, because ours only contains the document.
fn start(argv: &[String], secret_variables: &BTreeSet<String>) -> io::Result<Group> {
    let (program, arguments) = argv.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let mut command = Command::new(program);
    command
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(io::stderr())
        .process_group(0)
        .kill_on_drop(true);
    for variable in secret_variables {
        command.env_remove(variable);
    }
    Ok(Group { head: command.spawn()? })
}

/// Process group of a hook. Dropping it kills the group if the program is still running.
struct Group {
    head: Child,
}

impl Group {
    async fn finish(&mut self, event: &str) -> io::Result<ExitStatus> {
        if let Some(mut stdin) = self.head.stdin.take() {
            // A hook can ignore its input.
            let _ = stdin.write_all(event.as_bytes()).await;
        }
        self.head.wait().await
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // `id` returns None after the process has been reaped, so the group id can't belong to another process.
        let pid = self
            .head
            .id()
            .and_then(|id| i32::try_from(id).ok())
            .and_then(Pid::from_raw);
        if let Some(pid) = pid {
            // The group might have exited already.
            let _ = kill_process_group(pid, Signal::KILL);
        }
    }
}

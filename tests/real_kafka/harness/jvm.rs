//! A child process, usually a JVM, that never outlives the test process.

use std::ffi::OsStr;
use std::fs::{self, OpenOptions};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::OnceLock;
use std::sync::mpsc::{self, Sender};
use std::time::{Duration, SystemTime};
use std::{io, thread};

use support::programs::java_17;

use crate::harness::polling::poll;

const PATIENCE: Duration = Duration::from_secs(40);
const POLL: Duration = Duration::from_millis(20);

/// Dropping the value kills the process, which also covers panics.
pub(crate) struct Jvm {
    child: Child,
    started: SystemTime,
}

impl Jvm {
    /// Appends the output to the file `log`.
    pub(crate) fn start(mut java: Command, log: &Path) -> Self {
        let file = OpenOptions::new().create(true).append(true).open(log);
        let file = file.unwrap_or_else(|error| panic!("cannot open {}: {error}", log.display()));
        let both = file.try_clone().expect("a second handle of the log");
        java.stdout(file).stderr(both);
        let started = SystemTime::now();
        let child = launch(java).expect("java starts");
        Self { child, started }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    pub(crate) fn started(&self) -> SystemTime {
        self.started
    }

    /// None while the process is running.
    pub(crate) fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child can be waited for")
    }

    pub(crate) fn terminate(&self) {
        signal(&self.child, "TERM");
    }

    /// Suspends or resumes the process. Its sockets stay open, and the kernel still accepts connections.
    pub(crate) fn hold(&self, held: bool) {
        signal(&self.child, if held { "STOP" } else { "CONT" });
    }

    /// Every further write to a file fails, as on a full disk. The JVM ignores SIGXFSZ, so it gets an `IOException`.
    pub(crate) fn forbid_writes(&self) {
        // Linux only lets a process with the same group change the limits, and a firewall gives each node its own
        // group.
        let group = fs::metadata(format!("/proc/{}", self.child.id()))
            .expect("a running process")
            .gid();
        let output = Command::new("prlimit")
            .gid(group)
            .args(["--fsize=0", "--pid", &self.child.id().to_string()])
            .output();
        assert!(
            output.as_ref().is_ok_and(|output| output.status.success()),
            "prlimit: {output:?}"
        );
    }

    /// The stacks of all threads.
    pub(crate) fn threads(&self) -> String {
        let output = Command::new("jstack")
            .arg(self.child.id().to_string())
            .output()
            .expect("jstack starts");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Waits for the process to exit, and kills it after a timeout.
    pub(crate) fn stop(mut self) {
        self.terminate();
        self.end_within(PATIENCE);
    }

    pub(crate) fn kill(&mut self) {
        // Fails only if the process has already exited.
        let _ = self.child.kill();
    }

    /// Waits for the process to exit, and returns an error unless it succeeds in time.
    pub(crate) fn finish(mut self, limit: Duration) -> Result<(), String> {
        match self.end_within(limit) {
            Some(exit) if exit.success() => Ok(()),
            Some(exit) => Err(exit.to_string()),
            None => Err(format!("still running after {limit:?}")),
        }
    }

    fn end_within(&mut self, limit: Duration) -> Option<ExitStatus> {
        poll(limit, POLL, || self.ended().ok_or(())).ok()
    }
}

impl Drop for Jvm {
    fn drop(&mut self) {
        self.kill();
        let _ = self.child.wait();
    }
}

/// The child must not have been reaped, because its pid could then belong to another process.
pub(crate) fn signal(process: &Child, name: &str) {
    // The standard library can only send SIGKILL, but every shell has `kill`.
    Command::new("sh")
        .args(["-c", "kill -\"$2\" \"$1\"", "sh"])
        .arg(process.id().to_string())
        .arg(name)
        .output()
        .expect("sh starts");
}

pub(crate) fn java(heap_mib: u32) -> Command {
    let mut java = mortal(java_17("java"));
    java.arg(format!("-Xmx{heap_mib}m")).args([
        "-Xms64m",
        "-XX:TieredStopAtLevel=1",
        "-XX:+UseSerialGC",
        "-Xshare:auto",
        "-Djava.net.preferIPv4Stack=true",
        "-Djava.awt.headless=true",
    ]);
    java
}

/// A command that dies with the test process. Start it with [`launch`].
///
/// `setpriv` asks the kernel to kill it when the parent dies, then becomes the program and keeps its pid. The separate
/// process group keeps Ctrl-C from reaching the child before the test process.
pub(crate) fn mortal(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("setpriv");
    command
        .args(["--pdeathsig", "KILL"])
        .arg(program)
        .stdin(Stdio::null())
        .process_group(0);
    command
}

/// Starts a command from a thread that lives as long as the test process.
///
/// The kernel kills the child when the *thread* that started it ends. The thread of a test can end too early.
pub(crate) fn launch(command: Command) -> io::Result<Child> {
    type Order = (Command, Sender<io::Result<Child>>);
    static LAUNCHER: OnceLock<Sender<Order>> = OnceLock::new();
    let launcher = LAUNCHER.get_or_init(|| {
        let (launcher, orders) = mpsc::channel::<Order>();
        thread::spawn(move || {
            for (mut command, answer) in orders {
                let _ = answer.send(command.spawn());
            }
        });
        launcher
    });
    let (answer, child) = mpsc::channel();
    launcher.send((command, answer)).expect("a running launcher thread");
    child.recv().expect("a response from the launcher thread")
}

//! A cgroup below that of the test, which a systemd can take for the root of its own tree.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{self, Command};
use std::time::Duration;

use crate::harness::jvm;
use crate::harness::polling::poll;

const PATIENCE: Duration = Duration::from_mins(1);

/// Dropping the value kills its processes.
pub(super) struct Cgroup(PathBuf);

impl Cgroup {
    pub(super) fn create(name: &str) -> Self {
        let mounts = fs::read_to_string("/proc/self/mounts").expect("the mounts");
        let mount = mounts.lines().find(|line| line.split(' ').nth(2) == Some("cgroup2"));
        let root = mount.and_then(|line| line.split(' ').nth(1)).expect("cgroup v2");
        let groups = fs::read_to_string("/proc/self/cgroup").expect("the cgroups");
        let own = groups.lines().find_map(|line| line.strip_prefix("0::/"));
        let path = Path::new(root)
            .join(own.expect("cgroup v2"))
            .join(format!("kraft-check-{}-{name}", process::id()));
        fs::create_dir_all(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        Self(path)
    }

    /// The program joins the cgroup before it starts.
    pub(super) fn command(&self, program: &str) -> Command {
        let mut shell = jvm::mortal("sh");
        shell.args(["-c", r#"echo $$ >"$0" && exec "$@""#]);
        shell.arg(self.0.join("cgroup.procs")).arg(program);
        shell
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        // Linux has this file since 5.14. Before that, the end of systemd ends its processes.
        let _ = fs::write(self.0.join("cgroup.kill"), "1");
        if let Err(error) = poll(PATIENCE, Duration::from_millis(50), || remove_tree(&self.0)) {
            eprintln!("{} remains: {error}", self.0.display());
        }
    }
}

/// The files of a cgroup can't be deleted, and go with their directory.
fn remove_tree(path: &Path) -> io::Result<()> {
    for entry in fs::read_dir(path)? {
        let child = entry?.path();
        if child.is_dir() {
            remove_tree(&child)?;
        }
    }
    fs::remove_dir(path)
}

//! The processes of Kafka and ZooKeeper on this host.

use std::fs;
use std::path::Path;

use procfs_core::process::Status;
use procfs_core::{FromRead, ProcessCGroups};

use crate::probe::trial::process::{arguments_of_kafka, words};

const ZOOKEEPER_CLASSES: [&str; 2] = [".QuorumPeerMain", ".ZooKeeperServerMain"];

pub(super) struct Server {
    pub(super) pid: u32,
    pub(super) command_line: String,
    /// The properties file of a Kafka node.
    pub(super) file: Option<String>,
    pub(super) user: String,
    /// The paths in the hierarchies that systemd manages.
    pub(super) cgroups: Vec<String>,
    pub(super) is_in_container: bool,
}

impl Server {
    pub(super) fn with_pid(pid: u32) -> Option<Self> {
        Self::read(pid, &words(&Path::new("/proc").join(format!("{pid}/cmdline")))?)
    }

    pub(super) fn all_except(own: Option<u32>) -> Vec<Self> {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let mut servers = Vec::new();
        for entry in entries {
            let pid = entry.file_name().to_str().and_then(|name| name.parse().ok());
            let Some(pid) = pid.filter(|pid| Some(*pid) != own) else {
                continue;
            };
            let arguments = words(&entry.path().join("cmdline")).unwrap_or_default();
            if is_server(&arguments) {
                servers.extend(Self::read(pid, &arguments));
            }
        }
        servers
    }

    fn read(pid: u32, arguments: &[String]) -> Option<Self> {
        let status = Status::from_file(format!("/proc/{pid}/status")).ok()?;
        let mut cgroups = ProcessCGroups::from_file(format!("/proc/{pid}/cgroup")).ok()?.0;
        cgroups.retain(|it| it.controllers.is_empty() || it.controllers == ["name=systemd"]);
        Some(Self {
            pid,
            command_line: arguments.join(" "),
            file: arguments_of_kafka(arguments).next().cloned(),
            user: status.ruid.to_string(),
            cgroups: cgroups.into_iter().map(|it| it.pathname).collect(),
            // The process has one pid for each namespace. Linux before 4.1 doesn't list them.
            is_in_container: status.nspid.is_some_and(|pids| pids.len() > 1) || has_other_pid_namespace(pid),
        })
    }

    /// `None` for a process that a person has started.
    pub(super) fn service(&self) -> Option<String> {
        let mut parts = self.cgroups.iter().flat_map(|path| path.rsplit('/'));
        let service = parts.find(|part| part.ends_with(".service"))?;
        (!service.starts_with("user@")).then(|| service.to_owned())
    }
}

fn has_other_pid_namespace(pid: u32) -> bool {
    let namespace = |process: &str| fs::read_link(format!("/proc/{process}/ns/pid")).ok();
    let both = namespace(&pid.to_string()).zip(namespace("self"));
    both.is_some_and(|(of_server, own)| of_server != own)
}

/// A start script can have the name of the class among its arguments, too.
fn is_server(arguments: &[String]) -> bool {
    let is_java = arguments.first().is_some_and(|program| program.ends_with("java"));
    let is_zookeeper = |word: &String| ZOOKEEPER_CLASSES.iter().any(|class| word.ends_with(class));
    is_java && (arguments_of_kafka(arguments).next().is_some() || arguments.iter().any(is_zookeeper))
}

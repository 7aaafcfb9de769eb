//! The units that systemd has loaded, from `systemctl show`.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use tokio::process::Command;
use tokio::time::timeout;

use super::servers::Server;

/// The properties of a unit that list the units which stop with it.
const DEPENDENTS: [&str; 5] = ["RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf", "PropagatesStopTo"];
const COMMANDS: [&str; 3] = ["ExecStop", "ExecStopPost", "ExecStartPre"];
const DETAILS: [&str; 7] = [
    "Id",
    "LoadState",
    "ControlGroup",
    "MainPID",
    "User",
    "TimeoutStopUSec",
    "KillMode",
];
const STARTED: &str = "ExecMainStartTimestampMonotonic";
const START: [&str; 6] = [
    STARTED,
    "Environment",
    "EnvironmentFiles",
    "ExecStart",
    "Group",
    "SupplementaryGroups",
];
const TIMEOUT: Duration = Duration::from_secs(5);
const DEPTH_MAX: usize = 8;

pub(crate) struct Unit {
    pub(super) name: String,
    /// Whether the restart command names the unit. Otherwise, it only depends on such a unit.
    pub(super) is_named: bool,
    properties: String,
}

pub(super) struct UnitCommand<'a> {
    pub(super) line: &'a str,
    pub(super) runs_as_root: bool,
    /// Whether it is `ExecStop` of a unit that the restart command names.
    pub(super) stops_named_unit: bool,
}

/// The named units, and then all that stop with them. Empty if systemd doesn't respond.
pub(super) async fn units_stopped_with(names: &[String]) -> Vec<Unit> {
    let mut units: Vec<Unit> = Vec::new();
    let mut wanted = names.to_vec();
    for depth in 0..DEPTH_MAX {
        if wanted.is_empty() {
            break;
        }
        let known = units.len();
        let output = show(&wanted).await.unwrap_or_default();
        units.extend(output.split("\n\n").filter_map(|block| Unit::parse(block, depth == 0)));
        let dependents = units.iter().skip(known).flat_map(Unit::dependents);
        wanted = dependents.map(ToOwned::to_owned).collect();
        wanted.retain(|name| units.iter().all(|unit| unit.name != *name));
    }
    units
}

pub(crate) async fn unit(name: &str) -> Option<Unit> {
    Unit::parse(&show(&[name.to_owned()]).await?, true)
}

async fn show(names: &[String]) -> Option<String> {
    let properties = [&DETAILS[..], &DEPENDENTS, &COMMANDS, &START].concat().join(",");
    let mut systemctl = Command::new("systemctl");
    systemctl.args(["show", "--property", &properties, "--"]).args(names);
    systemctl.stdin(Stdio::null()).kill_on_drop(true);
    let output = timeout(TIMEOUT, systemctl.output()).await.ok()?.ok()?;
    Some(String::from_utf8_lossy(&output.stdout).into_owned())
}

impl Unit {
    fn parse(properties: &str, is_named: bool) -> Option<Self> {
        Some(Self {
            name: values(properties, "Id").next()?.to_owned(),
            is_named,
            properties: properties.to_owned(),
        })
    }

    fn value(&self, name: &'static str) -> &str {
        values(&self.properties, name).next().unwrap_or_default()
    }

    fn dependents(&self) -> impl Iterator<Item = &str> {
        let lists = DEPENDENTS.into_iter().map(|name| self.value(name));
        lists.flat_map(str::split_whitespace)
    }

    pub(crate) fn user(&self) -> &str {
        self.value("User")
    }

    pub(crate) fn adds_groups(&self) -> bool {
        !["", self.user()].contains(&self.value("Group")) || !self.value("SupplementaryGroups").is_empty()
    }

    /// The variables of `Environment=`. Old versions print a value with blanks without quotes, so a word that isn't an
    /// assignment continues the one before it.
    pub(crate) fn variables(&self) -> BTreeMap<String, String> {
        let mut variables: Vec<(String, String)> = Vec::new();
        for word in shlex::split(self.value("Environment")).unwrap_or_default() {
            match (
                word.split_once('=').filter(|_| !word.starts_with('-')),
                variables.last_mut(),
            ) {
                (Some((name, value)), _) => variables.push((name.to_owned(), value.to_owned())),
                (None, Some((_, value))) => value.extend([" ", &word]),
                (None, None) => {}
            }
        }
        variables.into_iter().collect()
    }

    /// The seconds from the boot to the last start. `None` if there was none since the boot.
    pub(crate) fn started(&self) -> Option<u64> {
        let microseconds: u64 = self.value(STARTED).parse().ok()?;
        (microseconds > 0).then_some(microseconds / 1_000_000)
    }

    pub(crate) fn start_command(&self) -> &str {
        self.value("ExecStart")
    }

    /// systemd prints each as `/etc/default/kafka (ignore_errors=no)`, in old versions under a name in singular.
    pub(crate) fn environment_files(&self) -> impl Iterator<Item = &str> {
        let lines = ["EnvironmentFiles", "EnvironmentFile"]
            .into_iter()
            .flat_map(|name| values(&self.properties, name));
        lines.filter_map(|line| Some(line.rsplit_once(" (")?.0))
    }

    pub(super) fn is_missing(&self) -> bool {
        self.value("LoadState") == "not-found"
    }

    /// `su` can move the main process of a service to the cgroup of a session.
    pub(super) fn holds(&self, server: &Server) -> bool {
        let cgroup = self.value("ControlGroup");
        let is_inside = !cgroup.is_empty() && server.cgroups.iter().any(|path| Path::new(path).starts_with(cgroup));
        is_inside || self.value("MainPID").parse() == Ok(server.pid)
    }

    pub(super) fn stop_limit(&self, server: &Server) -> Option<String> {
        let limit = self.value("TimeoutStopUSec");
        (self.kills(server) && !matches!(limit, "" | "0" | "infinity")).then(|| limit.to_owned())
    }

    /// The unit of an init script has no main process, so its stop ends with that of the script.
    pub(super) fn stop_returns_early(&self, server: &Server) -> bool {
        self.value("MainPID") == "0" || !self.kills(server)
    }

    /// systemd only waits for the processes that it would kill (systemd.kill(5)).
    fn kills(&self, server: &Server) -> bool {
        match self.value("KillMode") {
            "none" => false,
            "process" => self.value("MainPID").parse() == Ok(server.pid),
            _ => true,
        }
    }

    /// systemd prints a command as `{ path=/bin/a ; argv[]=/bin/a b ; ignore_errors=no ; … }`.
    pub(super) fn commands_of_restart(&self) -> impl Iterator<Item = UnitCommand<'_>> {
        let runs_as_root = matches!(self.value("User"), "" | "root" | "0");
        let commands = COMMANDS
            .into_iter()
            .flat_map(|name| values(&self.properties, name).map(move |it| (name, it)));
        commands.filter_map(move |(name, command)| {
            let (_, rest) = command.split_once(" ; argv[]=")?;
            let (line, _) = rest.rsplit_once(" ; ignore_errors=")?;
            Some(UnitCommand {
                line,
                runs_as_root,
                stops_named_unit: self.is_named && name == "ExecStop",
            })
        })
    }
}

fn values<'a>(properties: &'a str, name: &'static str) -> impl Iterator<Item = &'a str> {
    let lines = properties.lines();
    lines.filter_map(move |line| line.strip_prefix(name)?.strip_prefix('='))
}

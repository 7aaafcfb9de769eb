//! Finds out which processes a restart command would stop, without running it.
//!
//! A command stops a process in three ways: through the cgroup of a unit that it names, through a unit that depends on
//! such a unit, or through a program that selects processes by their name, as `kafka-server-stop.sh` does.
//! Any other script might do that, too.

pub(super) mod command;
mod servers;
pub(super) mod systemd;

use self::command::{links, named_units};
use self::servers::Server;
use self::systemd::Unit;
use super::process::Process;
use crate::probe::snapshot::trial::{Link, Neighbour, RestartEffect, RestartTarget, Service, Trial};

/// Adds nothing on another host than that of the node.
pub async fn add_effect(command: &str, trial: &mut Trial) {
    if trial.host.is_none() {
        return;
    }
    let effect = effect_of(command, trial).await;
    if let Some(host) = &mut trial.host {
        host.restart = Some(effect);
    }
}

async fn effect_of(command: &str, trial: &Trial) -> RestartEffect {
    let pid = trial.process().and_then(|process| process.pid);
    let is_stopped = !trial.is_running && trial.process().is_none();
    let names = named_units(command);
    let units = systemd::units_stopped_with(&names.units).await;
    let own = pid.and_then(Server::with_pid);

    let missing = units.iter().find(|unit| unit.is_missing() && names.needs_units);
    let target = match (missing, &own) {
        (Some(unit), _) => RestartTarget::Missing(unit.name.clone()),
        (None, Some(own)) => target_among(&units, own),
        (None, None) => RestartTarget::Unknown,
    };
    // Otherwise, any Kafka process could be the node itself.
    let mut others = if own.is_some() || is_stopped {
        Server::all_except(pid)
    } else {
        Vec::new()
    };
    others.retain(|server| !is_node_itself(server, trial));
    let to_neighbour = |server: Server| {
        Some(Neighbour {
            link: link_to(&server, command, &units, own.as_ref())?,
            pid: server.pid,
            file: server.file,
        })
    };
    RestartEffect {
        target,
        neighbours: others.into_iter().filter_map(to_neighbour).collect(),
    }
}

/// A node that starts or stops has a process, but no lock that would lead to it.
fn is_node_itself(server: &Server, trial: &Trial) -> bool {
    let both = Process::with_pid(server.pid).zip(trial.host.as_ref());
    both.is_some_and(|(process, host)| process.uses_any(&host.directories))
}

fn target_among(units: &[Unit], own: &Server) -> RestartTarget {
    if let Some(unit) = units.iter().find(|unit| unit.holds(own)) {
        return RestartTarget::Own(Service {
            name: unit.name.clone(),
            stop_limit: unit.stop_limit(own),
            stop_returns_early: unit.stop_returns_early(own),
        });
    }
    match units.iter().find(|unit| !unit.is_missing()) {
        // A service can stop a container through its engine.
        Some(unit) if !own.is_in_container => RestartTarget::Other {
            unit: unit.name.clone(),
            service_of_node: own.service(),
        },
        _ => RestartTarget::Unknown,
    }
}

fn link_to(server: &Server, command: &str, units: &[Unit], own: Option<&Server>) -> Option<Link> {
    if let Some(unit) = units.iter().find(|unit| unit.holds(server)) {
        let is_shared = own.is_some_and(|own| unit.holds(own));
        return Some(if unit.is_named || is_shared {
            Link::SameService(unit.name.clone())
        } else {
            Link::DependentService(unit.name.clone())
        });
    }
    let is_of_same_user = own.is_none_or(|own| own.user == server.user);
    let has_unit = units.iter().any(|unit| !unit.is_missing());
    let mut found: Vec<Link> = links(command, server, has_unit).collect();
    let of_units = units.iter().flat_map(Unit::commands_of_restart);
    for it in of_units.filter(|it| it.runs_as_root || is_of_same_user) {
        found.extend(links(it.line, server, true).filter(|link| link.is_certain() || it.stops_named_unit));
    }
    found.into_iter().min_by_key(|link| !link.is_certain())
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::Read as _;
    use std::os::unix::process::CommandExt as _;
    use std::process::{Command, Stdio};

    use super::*;
    use crate::probe::snapshot::trial::Host;
    use crate::probe::trial::disks;

    /// A node that responds, but whose process is hidden, could be that other server itself.
    #[tokio::test]
    async fn command_for_a_stopped_node_can_stop_another_server() {
        let mut other = Command::new("sh")
            .arg0("java")
            .args(["-c", "read line", "kafka.Kafka", "other.properties"])
            .stdin(Stdio::piped())
            .spawn()
            .unwrap();
        for is_running in [false, true] {
            let trial = Trial {
                is_running,
                ..Trial::default()
            };
            let effect = effect_of("kafka-server-stop.sh", &trial).await;
            let is_found = effect.neighbours.iter().any(|it| it.pid == other.id());
            assert_eq!(is_found, !is_running);
        }
        other.wait().unwrap();
    }

    #[tokio::test]
    async fn process_without_a_lock_is_the_node_whose_directory_it_names() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["own", "other"] {
            let directory = folder.path().join(name);
            fs::create_dir(&directory).unwrap();
            let line = format!("log.dirs={}\n", directory.display());
            fs::write(directory.with_extension("properties"), line).unwrap();
        }
        let trial = Trial {
            host: Some(Host {
                directories: disks::identify(&[folder.path().join("own").to_str().unwrap()]),
                ..Host::default()
            }),
            ..Trial::default()
        };
        for (arguments, open_file, is_neighbour) in [
            ("own.properties", "server.log", false),
            ("other.properties --override log.dirs=own", "server.log", false),
            ("other.properties", "own/.lock", false),
            ("other.properties", "server.log", true),
            ("own.properties --override log.dirs=other", "server.log", true),
            ("own.properties", "other/.lock", true),
            ("missing.properties", "server.log", true),
        ] {
            let mut server = Command::new("sh")
                .arg0("java")
                .args(["-c", "echo started >&2; read line", "kafka.Kafka"])
                .args(arguments.split(' '))
                .current_dir(folder.path())
                .stdin(Stdio::piped())
                .stdout(File::create(folder.path().join(open_file)).unwrap())
                .stderr(Stdio::piped())
                .spawn()
                .unwrap();
            server.stderr.as_mut().unwrap().read_exact(&mut [0]).unwrap();
            let effect = effect_of("kafka-server-stop.sh", &trial).await;
            server.wait().unwrap();
            let is_found = effect.neighbours.iter().any(|it| it.pid == server.id());
            assert_eq!(is_found, is_neighbour, "{arguments}, with {open_file}");
        }
    }
}

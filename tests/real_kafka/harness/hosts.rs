//! Hosts with Debian's systemd, journald, sshd and sudo, separate users, Kafka's scripts and the files of our package.
//!
//! Each host has its own network, processes, cgroup, `/etc`, `/usr`, `/var` and `/tmp`, so no user, key, service or
//! rule for sudo reaches the machine. The users are `sre` and `deputy`, who can log in on every host, `kafka` and
//! `nagios`. All hosts share `/srv/share`. Needs root, inside [`network::isolated`].

mod cgroup;

use std::fmt::Write as _;
use std::net::{Ipv4Addr, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;
use std::{fs, thread};

use support::programs::{cache_folder, java_17};
use support::project;

use crate::harness::distribution::Distribution;
use crate::harness::hosts::cgroup::Cgroup;
use crate::harness::jvm::{self, Jvm};
use crate::harness::lab::new_folder;
use crate::harness::polling::{eventually, require};
use crate::harness::{binary, network, tools};

const PATIENCE: Duration = Duration::from_mins(1);
const PATH: &str = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// Options of `unshare` and `nsenter`.
const NAMESPACES: [&str; 5] = ["--net", "--mount", "--uts", "--ipc", "--cgroup"];
/// The address of the test for the hosts.
pub(crate) const BRIDGE: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 254);
pub(crate) const UNITS: &str = "/etc/systemd/system";
const SERVERS: [(&str, &str); 2] = [
    ("kafka-server-start.sh", "kafka.Kafka"),
    (
        "zookeeper-server-start.sh",
        "org.apache.zookeeper.server.quorum.QuorumPeerMain",
    ),
];
const LOGGING: &str = "\
log4j.rootLogger=WARN, stdout
log4j.appender.stdout=org.apache.log4j.ConsoleAppender
log4j.appender.stdout.layout=org.apache.log4j.PatternLayout
log4j.appender.stdout.layout.ConversionPattern=[%d] %p %m (%c)%n
";

struct Host {
    /// The first name is that of the host, and the others also lead to it.
    names: Vec<String>,
    address: Ipv4Addr,
    /// `unshare`, whose end kills every process of the host.
    parent: Jvm,
    _cgroup: Cgroup,
}

/// The end of the process of a service.
#[derive(Debug)]
pub(crate) struct Stop {
    pub(crate) node: String,
    /// In seconds since the epoch.
    pub(crate) time: f64,
    /// Whether systemd starts the service again in the same job.
    pub(crate) is_restart: bool,
}

pub(crate) struct Hosts {
    folder: PathBuf,
    running: Vec<Host>,
}

impl Hosts {
    /// Each item has all names of one host.
    pub(crate) fn boot(names: &[Vec<String>], kafka: &Distribution) -> Self {
        assert!(network::is_isolated(), "the bridge would change this machine");
        let packages = cache_folder().join("hosts");
        assert!(
            packages.join("usr/bin/systemctl").exists(),
            "systemd is missing; install it with: sh tests/install.sh full"
        );
        let mut hosts = Self {
            folder: new_folder(),
            running: Vec::new(),
        };
        let addresses: Vec<(&Vec<String>, Ipv4Addr)> =
            names.iter().zip((1..).map(|it| Ipv4Addr::new(10, 77, 0, it))).collect();
        hosts.build_image(&addresses, kafka);
        for (names, address) in addresses {
            let name = &names[0];
            let cgroup = Cgroup::create(name);
            let mut unshare = cgroup.command("unshare");
            unshare.args(NAMESPACES).args(["--pid", "--mount-proc", "--kill-child"]);
            unshare.arg("sh").arg(script("boot.sh"));
            unshare.arg(&hosts.folder).arg(name).arg(&packages);
            hosts.running.push(Host {
                names: names.clone(),
                address,
                parent: Jvm::start(unshare, &hosts.boot_log(name)),
                _cgroup: cgroup,
            });
        }
        for host in &hosts.running {
            hosts.connect(host);
        }
        hosts
    }

    fn host(&self, name: &str) -> &Host {
        let mut hosts = self.running.iter();
        hosts
            .find(|host| host.names.iter().any(|it| it == name))
            .expect("a host")
    }

    fn build_image(&self, addresses: &[(&Vec<String>, Ipv4Addr)], kafka: &Distribution) {
        let mut lines = "127.0.0.1 localhost\n".to_owned();
        for (names, address) in addresses {
            let _ = writeln!(lines, "{address} {}", names.join(" "));
        }
        self.add_to_image("etc/hosts", &lines, 0o644);
        self.add_to_image("etc/log4j.properties", LOGGING, 0o644);
        for (name, class) in tools::scripts(kafka).into_iter().chain(SERVERS) {
            self.add_to_image(&format!("usr/local/bin/{name}"), &start_script(kafka, class), 0o755);
        }
        succeed(
            Command::new("sh")
                .arg(script("image.sh"))
                .arg(&self.folder)
                .arg(binary::path()),
        );
    }

    /// Replaces the scripts of Kafka on this host, as a package does. A running node keeps its release.
    pub(crate) fn install(&self, host: &str, kafka: &Distribution) {
        for (name, class) in tools::scripts(kafka).into_iter().chain(SERVERS) {
            let path = format!("/usr/local/bin/{name}");
            self.write(host, &path, &start_script(kafka, class));
            self.as_root(host, &format!("chmod 755 {path}"));
        }
    }

    fn add_to_image(&self, path: &str, text: &str, mode: u32) {
        let file = self.folder.join("image").join(path);
        fs::create_dir_all(file.parent().expect("a folder")).expect("a folder");
        fs::write(&file, text).expect("a written file");
        fs::set_permissions(file, fs::Permissions::from_mode(mode)).expect("a mode");
    }

    fn connect(&self, host: &Host) {
        let Host { address, parent, .. } = host;
        let name = &host.names[0];
        // Until the boot has mounted its own /run, a command would reach the systemd of this machine.
        let own_journal = self.folder.join(name).join("journal");
        eventually(PATIENCE, || {
            let has_journal = fs::read_dir(&own_journal).is_ok_and(|mut files| files.next().is_some());
            require(has_journal, || {
                let log = fs::read_to_string(self.boot_log(name)).unwrap_or_default();
                format!("{name} doesn't boot: {log}")
            })
        });
        let cable = format!(
            "link add to-{name} master hosts up type veth peer name eth0 netns {}",
            parent.pid()
        );
        succeed(Command::new("ip").args(cable.split(' ')));
        self.as_root(
            name,
            &format!("ip address add {address}/24 dev eth0; ip link set eth0 up; ip link set lo up"),
        );
        eventually(PATIENCE, || {
            TcpStream::connect((*address, 22)).map_err(|error| format!("{name}: {error}"))
        });
    }

    fn boot_log(&self, name: &str) -> PathBuf {
        self.folder.join(format!("{name}.log"))
    }

    pub(crate) fn address(&self, name: &str) -> Ipv4Addr {
        self.host(name).address
    }

    /// The path of a file in `/srv/share` for the test.
    pub(crate) fn shared(&self, name: &str) -> PathBuf {
        self.folder.join("share").join(name)
    }

    /// The path of `/var/lib/kafka` for the test.
    pub(crate) fn data(&self, name: &str) -> PathBuf {
        self.folder.join(&self.host(name).names[0]).join("data")
    }

    /// A shell of this user, in their home directory. Like on a terminal, it has its own process group.
    pub(crate) fn shell(&self, user: &str, name: &str, script: &str) -> Command {
        let pid = self.host(name).parent.pid();
        let path = format!("PATH={PATH}:{}", cache_folder().join("python/bin").display());
        let mut shell = jvm::mortal("nsenter");
        shell.args(["--target", &pid.to_string()]).args(NAMESPACES);
        shell.arg(format!("--pid=/proc/{pid}/ns/pid_for_children"));
        shell.args([
            "setsid",
            "setpriv",
            "--reuid",
            user,
            "--regid",
            user,
            "--init-groups",
            "--reset-env",
        ]);
        shell.args(["env", "--default-signal", "LC_ALL=C.UTF-8", &path]);
        // The home of root can be that of the machine.
        let directory = if user == "root" { "/tmp" } else { "" };
        shell.args(["sh", "-c", &format!("umask 022; cd {directory}\n{script}")]);
        shell
    }

    /// Every command must succeed. Returns standard output.
    pub(crate) fn as_root(&self, name: &str, script: &str) -> String {
        succeed(&mut self.shell("root", name, &format!("set -e\n{script}")))
    }

    pub(crate) fn write(&self, name: &str, path: &str, text: &str) {
        let text = shlex::try_quote(text).expect("text");
        self.as_root(name, &format!("printf %s {text} >{path}"));
    }

    /// Installs a service of the user `kafka` on the host with the name of the node.
    pub(crate) fn add_service(&self, node: &str, service: &str, command: &str) {
        // A script in the unit itself would be one whose reach kraft-check can't know.
        let unit = format!(
            "[Service]\nUser=kafka\nExecStart={command}\nSuccessExitStatus=143\n\
             ExecStop=+systemctl start note-{service}@stop.service\n\
             ExecStopPost=+systemctl start note-{service}@${{SERVICE_RESULT}}.service\n"
        );
        let observer = format!(
            "[Unit]\nStartLimitIntervalSec=0\n\
             [Service]\nType=oneshot\nKillMode=process\nExecStart=note-stop {node} {service}.service %i\n"
        );
        self.write(node, &format!("{UNITS}/{service}.service"), &unit);
        self.write(node, &format!("{UNITS}/note-{service}@.service"), &observer);
        self.as_root(node, "systemctl daemon-reload");
    }

    /// Adds lines to a unit, instead of those that an earlier call has added.
    pub(crate) fn amend_service(&self, name: &str, service: &str, lines: &str) {
        let directory = format!("{UNITS}/{service}.service.d");
        self.as_root(name, &format!("mkdir -p {directory}"));
        self.write(name, &format!("{directory}/test.conf"), lines);
        self.as_root(name, "systemctl daemon-reload");
    }

    /// Each stop of a service so far.
    pub(crate) fn stops(&self) -> Vec<Stop> {
        let notes = fs::read_to_string(self.shared("stops")).expect("the notes");
        let read = |line: &str| match line.split(' ').collect::<Vec<_>>()[..] {
            [node, time, job] => Stop {
                node: node.to_owned(),
                time: time.parse().expect("a time"),
                is_restart: job == "restart",
            },
            _ => panic!("{line}"),
        };
        notes.lines().map(read).collect()
    }

    pub(crate) fn restarts(&self) -> Vec<Stop> {
        self.stops().into_iter().filter(|stop| stop.is_restart).collect()
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        self.running.clear();
        if thread::panicking() {
            eprintln!(
                "the journals of the hosts are kept, for journalctl -D: {}",
                self.folder.display()
            );
        } else {
            // The kernel needs a moment to end the processes.
            eventually(PATIENCE, || {
                fs::remove_dir_all(&self.folder).map_err(|error| error.to_string())
            });
        }
    }
}

fn script(name: &str) -> PathBuf {
    project("tests/real_kafka/harness/hosts").join(name)
}

/// Stands for one of the scripts in Kafka's `bin`, which Maven doesn't have.
fn start_script(kafka: &Distribution, class: &str) -> String {
    let command = kafka.java(256);
    let java = java_17("java");
    let options = command.get_args().skip_while(|word| *word != java).skip(1);
    let options = shlex::try_join(options.map(|word| word.to_str().expect("text"))).expect("plain words");
    // Java fails on the cgroups of the machine, whose mounts it finds but can't enter.
    let options = options + " -XX:-UseContainerSupport";
    format!(
        "#!/bin/sh\nexec {} {options} $KAFKA_OPTS -Dlog4j.configuration=file:/etc/log4j.properties -cp '{}' {class} \"$@\"\n",
        java.display(),
        kafka.class_path().display()
    )
}

fn succeed(command: &mut Command) -> String {
    let output = command.output().expect("the program starts");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("text")
}

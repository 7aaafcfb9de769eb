//! A network namespace for one test, with a firewall and host names. Needs root, iproute2 and nftables.
//! All nodes listen on loopback addresses. The firewall knows the sender of a packet by the group of its process.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::{env, fs, thread};

use crate::harness::distribution::{Distribution, need};
use crate::harness::jvm;
use crate::harness::lab::new_folder;

/// Stands for the host of kraft-check, where the id of a node is expected.
pub(crate) const ASKER: i32 = 0;
/// Has the namespace of the parent process.
const OUTER_NAMESPACE: &str = "KRAFT_CHECK_TEST_OUTER_NAMESPACE";
const FIRST_GROUP: u32 = 50_000;

/// Runs the calling test again, in a new process with its own network. Nothing can be downloaded there, so `releases`
/// lists those that the test needs.
pub(crate) fn isolated(releases: &[&str], test: impl FnOnce()) {
    if is_isolated() {
        run("ip", &["link", "set", "lo", "up"]);
        return test();
    }
    need(&["ip", "nft", "unshare"], "sh tests/install.sh networks");
    for release in releases {
        Distribution::fetch(release);
    }
    let name = thread::current()
        .name()
        .filter(|name| name.contains("::"))
        .expect("the name of the test")
        .to_owned();
    let mut command = jvm::mortal("unshare");
    command
        .args(["--net", "--mount"])
        .arg(env::current_exe().expect("the test program"));
    command
        .args([&name, "--exact", "--include-ignored", "--nocapture"])
        .env(OUTER_NAMESPACE, namespace());
    let status = jvm::launch(command)
        .and_then(|mut child| child.wait())
        .expect("unshare starts");
    assert!(
        status.success(),
        "the test has failed in its network namespace, which needs root: see the output above"
    );
}

/// The same, for nodes that listen on every address. The name of this machine then leads to 127.0.0.1.
pub(crate) fn isolated_with_own_name(releases: &[&str], test: impl FnOnce()) {
    isolated(releases, || {
        let folder = new_folder();
        name_hosts("", &folder);
        test();
        fs::remove_dir_all(folder).expect("a removed folder");
    });
}

pub(crate) fn is_isolated() -> bool {
    env::var(OUTER_NAMESPACE).is_ok_and(|outer| outer != namespace())
}

fn namespace() -> String {
    fs::read_link("/proc/self/ns/net")
        .expect("a network namespace")
        .display()
        .to_string()
}

/// The firewall treats the process like this node.
pub(crate) fn run_on(host: i32, command: &mut Command) {
    if is_isolated() {
        command.gid(group(host));
    }
}

fn group(host: i32) -> u32 {
    FIRST_GROUP + host.unsigned_abs()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Filter {
    Drop,
    /// Open connections keep working, as after a change of a stateful firewall.
    DropNew,
    Refuse,
}

/// Affects the connections that this host opens to these ports, until [`heal`].
pub(crate) fn cut(from: i32, ports: impl IntoIterator<Item = u16>, filter: Filter) {
    let action = match filter {
        Filter::Drop => "drop",
        Filter::DropNew => "tcp flags & (syn | ack) == syn drop",
        Filter::Refuse => "reject with tcp reset",
    };
    for port in ports {
        add_rule(&format!("meta skgid {} tcp dport {port} {action}", group(from)));
    }
}

/// The connections of this host to a port lead to another port, until [`heal`].
pub(crate) fn redirect(from: i32, port: u16, to: u16) {
    let chain = "add table ip relays; add chain ip relays out { type nat hook output priority -100; }";
    run(
        "nft",
        &[&format!(
            "{chain}; add rule ip relays out meta skgid {} tcp dport {port} redirect to :{to}",
            group(from)
        )],
    );
}

pub(crate) fn switch_off(address: &str) {
    add_rule(&format!("ip daddr {address} drop"));
}

pub(crate) fn heal() {
    run("nft", &["flush ruleset"]);
}

fn add_rule(rule: &str) {
    let chain = "add table inet faults; add chain inet faults out { type filter hook output priority 0; }";
    run("nft", &[&format!("{chain}; add rule inet faults out {rule}")]);
}

/// Replaces a file in `/etc`, for this test only.
pub(crate) fn replace_etc(name: &str, text: &str, folder: &Path) {
    let file = folder.join(name);
    let is_mounted = file.exists();
    fs::write(&file, text).expect("a written file");
    if !is_mounted {
        run(
            "mount",
            &["--bind", &file.display().to_string(), &format!("/etc/{name}")],
        );
    }
}

/// Adds to the names of this machine, which Java needs.
pub(crate) fn name_hosts(lines: &str, folder: &Path) {
    let own = fs::read_to_string("/proc/sys/kernel/hostname").expect("a host name");
    replace_etc(
        "hosts",
        &format!("127.0.0.1 localhost {}\n{lines}\n", own.trim()),
        folder,
    );
}

fn run(program: &str, arguments: &[&str]) {
    assert!(is_isolated(), "{program} would change this machine");
    let output = Command::new(program)
        .args(arguments)
        .output()
        .expect("the program starts");
    assert!(output.status.success(), "{program} {arguments:?}: {output:?}");
}

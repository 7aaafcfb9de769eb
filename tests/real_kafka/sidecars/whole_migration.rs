//! `scripts/sidecar.sh` on every node of a real cluster, all started at the same time, with everything that people
//! and machines do meanwhile.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use crate::KAFKA;
use crate::harness::answers::printed_acceptance;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::ZOOKEEPER;
use crate::harness::phases::{ask, run, whole, without};
use crate::harness::{binary, tools};

const RECORDS: u32 = 1_000;
/// For the whole migration.
const PATIENCE: Duration = Duration::from_mins(20);
/// Between two runs for one node. In production, a minute is enough.
const PAUSE: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(50);
/// `nobody` on most systems.
const OTHER_USER: u32 = 65_534;

/// Passes each command to the test, which owns the processes of the cluster.
const SERVICE: &str = "\
#!/bin/sh
cd \"$(dirname \"$0\")\"
[ \"$1\" = status ] || {
    echo \"$1\" >command.new && mv command.new command && while test -e command; do sleep 0.1; done
}
test -e running
";

#[test]
#[ignore = "takes three minutes, so only a slice runs it"]
fn sidecars_finish_the_migration_on_every_node() {
    let kafka = Distribution::fetch(KAFKA);
    let shape = Shape {
        brokers: 3,
        controllers: 3,
        topics: true,
        authorizer: true,
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&kafka, shape);
    tools::produce(&kafka, &cluster, "orders", RECORDS);
    cluster.provision_controllers();
    let nodes: Vec<(i32, PathBuf)> = nodes(&cluster);
    prepare(&nodes);
    for (_, folder) in &nodes {
        fs::write(folder.join("HOLD"), "").expect("a mark");
    }
    let owners_before = owners(&nodes);
    let mut flags = without(&whole(&cluster), "--metrics");
    flags.extend(["--accept".to_owned(), acceptance_of_rights(&cluster)]);
    let has_ended = AtomicBool::new(false);
    let reasons = Mutex::new(BTreeSet::new());
    scope(|scope| {
        for (id, folder) in &nodes {
            let flags = &flags;
            let has_ended = &has_ended;
            let reasons = &reasons;
            scope.spawn(move || {
                while !has_ended.load(Ordering::Relaxed) {
                    // Somebody has copied the line of broker 1 to every host.
                    let copied = sidecar(1, folder, flags);
                    assert!(*id == 1 || copied.status.code() == Some(78), "node {id}: {copied:?}");
                    let own = sidecar(*id, folder, flags);
                    for output in [copied, own] {
                        let text = String::from_utf8_lossy(&output.stdout).into_owned();
                        assert!(
                            matches!(output.status.code(), Some(0..=3 | 78 | 124)),
                            "node {id}: {output:?}"
                        );
                        assert!(!text.is_empty(), "node {id} stopped without a reason: {output:?}");
                        reasons
                            .lock()
                            .expect("no panic")
                            .extend(text.lines().map(ToOwned::to_owned));
                    }
                    sleep(PAUSE);
                }
            });
        }
        let end = EndOnDrop(&has_ended);
        let restarts = serve(&mut cluster, &nodes, &reasons);
        drop(end);
        assert_eq!(
            restarts,
            [1, 1, 2, 2, 3, 3, 3001, 3002, 3003],
            "each broker twice, each controller once"
        );
    });
    let reasons = reasons.into_inner().expect("no panic");
    println!("{reasons:#?}");
    for part in [
        "HOLD exists",
        "isn't the file of this node",
        "Kafka doesn't start",
        "is down",
        "create ",
        "Done. ",
    ] {
        assert!(
            reasons.iter().any(|reason| reason.contains(part)),
            "no run has printed: {part}"
        );
    }
    assert_eq!(
        owners(&nodes),
        owners_before,
        "the properties files have another owner, mode or place"
    );
    assert_eq!(tools::consume(&kafka, &cluster, "orders", RECORDS), RECORDS);
}

/// [`prepare`] has replaced the files of the last start, so nothing shows that they give the same rights.
fn acceptance_of_rights(cluster: &Cluster) -> String {
    let file = cluster.lab().file(3001).display().to_string();
    cluster.lab().eventually(|| {
        let answer = run(
            &["gate", "restart", "3001", "--server-properties", &file],
            &whole(cluster),
        );
        let acceptance = printed_acceptance(&answer).filter(|it| it.starts_with("file-adds-no-access:"));
        acceptance.ok_or_else(|| format!("{answer:#}"))
    })
}

/// A panic must end the threads, too.
pub(crate) struct EndOnDrop<'a>(pub(crate) &'a AtomicBool);

impl Drop for EndOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Writes a script for each node that starts and restarts it. The properties files have spaces, which Kafka accepts.
/// They belong to another user, and Kafka's folder only has a link.
pub(crate) fn prepare(nodes: &[(i32, PathBuf)]) {
    for (_, folder) in nodes {
        let link = folder.join("server.properties");
        let file = folder.join("linked.properties");
        let properties = fs::read_to_string(&link).expect("the node has been started");
        let spaced: Vec<String> = properties
            .lines()
            .map(|line| line.replacen('=', " = ", 1) + "\n")
            .collect();
        fs::remove_file(&link).expect("a file");
        fs::write(&file, spaced.concat()).expect("a file");
        symlink(&file, &link).expect("a link");
        fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).expect("a mode");
        // Only root can do this. The other tests of owners and modes don't depend on it.
        let _ = chown(&file, Some(OTHER_USER), Some(OTHER_USER));
        fs::write(folder.join("service"), SERVICE).expect("a script");
        fs::set_permissions(folder.join("service"), fs::Permissions::from_mode(0o755)).expect("a program");
        fs::write(folder.join("running"), "").expect("a mark");
    }
}

/// The target, owner, group and mode of each properties file.
pub(crate) fn owners(nodes: &[(i32, PathBuf)]) -> Vec<(PathBuf, u32, u32, u32)> {
    let owner = |(_, folder): &(i32, PathBuf)| {
        let target = fs::read_link(folder.join("server.properties")).expect("a link");
        let metadata = fs::metadata(&target).expect("a file");
        (target, metadata.uid(), metadata.gid(), metadata.mode())
    };
    nodes.iter().map(owner).collect()
}

/// Ids and folders, brokers first.
pub(crate) fn nodes(cluster: &Cluster) -> Vec<(i32, PathBuf)> {
    let ids = cluster.broker_ids().chain(cluster.controller_ids());
    ids.map(|id| (id, cluster.lab().home(id))).collect()
}

pub(crate) fn sidecar(id: i32, folder: &Path, flags: &[String]) -> Output {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts/sidecar.sh");
    let kind = if id < 3001 { "broker" } else { "controller" };
    let mut sh = Command::new("sh");
    sh.arg(script)
        .arg(format!("{kind}/{id}"))
        .args([folder.join("server.properties"), folder.join("service")])
        // All nodes run on this machine, and the service is a script.
        .args(["--accept", "restart-stops-one-node"])
        .args(flags)
        .env(binary::SOAK, "0")
        .env(
            "PATH",
            format!(
                "{}:{}",
                binary::folder().display(),
                std::env::var("PATH").unwrap_or_default()
            ),
        );
    binary::output(&mut sh)
}

/// Starts and restarts nodes as the scripts demand, until the migration is finalized. Returns the restarted nodes.
fn serve(cluster: &mut Cluster, nodes: &[(i32, PathBuf)], reasons: &Mutex<BTreeSet<String>>) -> Vec<i32> {
    let deadline = Instant::now() + PATIENCE;
    // While a person holds the migration, nothing happens.
    assert_quiet(nodes);
    for (_, folder) in nodes {
        fs::remove_file(folder.join("HOLD")).expect("the mark");
    }
    let mut restarts = Vec::new();
    let mut may_finalize = false;
    loop {
        assert!(
            Instant::now() < deadline,
            "restarted so far: {restarts:?}\n{:#}",
            run(&["status"], &whole(cluster))
        );
        for (id, folder) in nodes {
            let Some(demanded) = command(folder) else { continue };
            let is_down = |folder: &Path| command(folder).is_some() || !folder.join("running").exists();
            let down: Vec<i32> = nodes
                .iter()
                .filter(|(_, folder)| is_down(folder))
                .map(|(id, _)| *id)
                .collect();
            assert_eq!(down, [*id], "two nodes would be down at the same time");
            let _ = fs::remove_file(folder.join("running"));
            let is_restart = demanded.trim() == "restart";
            if is_restart {
                restarts.push(*id);
            }
            if is_restart && restarts.len() == 1 {
                // The broker doesn't start. The scripts wait until a person has started it.
                cluster.stop(*id);
                fs::remove_file(folder.join("command")).expect("the command");
                assert_quiet(nodes);
            }
            cluster.restart_edited(*id, str::to_owned);
            fs::write(folder.join("running"), "").expect("a mark");
            let _ = fs::remove_file(folder.join("command"));
            if is_restart && restarts.len() == 4 {
                // A power failure of another broker. Its script starts it without asking.
                let (other, folder) = &nodes[usize::from(*id == 1)];
                cluster.kill(*other);
                fs::remove_file(folder.join("running")).expect("the mark");
            }
            if is_restart && restarts.len() == 5 {
                cluster.stop(ZOOKEEPER);
                sleep(PAUSE * 6);
                cluster.start_again(ZOOKEEPER);
            }
        }
        let asks_for_mark = || {
            reasons
                .lock()
                .expect("no panic")
                .iter()
                .any(|reason| reason.contains("create "))
        };
        if restarts.len() == 6
            && !may_finalize
            && asks_for_mark()
            && ask("brokers-migrated", &whole(cluster))["exit_code"] == 0
        {
            // Nobody has allowed the last step.
            assert_quiet(nodes);
            for (_, folder) in nodes {
                fs::write(folder.join("FINALIZE"), "").expect("a mark");
            }
            may_finalize = true;
        }
        if restarts.len() == 9 && ask("finalized", &whole(cluster))["exit_code"] == 0 {
            restarts.sort_unstable();
            return restarts;
        }
        sleep(POLL);
    }
}

/// Asserts that no script starts or restarts a node.
fn assert_quiet(nodes: &[(i32, PathBuf)]) {
    sleep(PAUSE * 6);
    let acting: Vec<i32> = nodes
        .iter()
        .filter(|(_, folder)| command(folder).is_some())
        .map(|(id, _)| *id)
        .collect();
    assert!(acting.is_empty(), "{acting:?} would be restarted");
}

/// The command that a script requests for its node.
pub(crate) fn command(folder: &Path) -> Option<String> {
    fs::read_to_string(folder.join("command")).ok()
}

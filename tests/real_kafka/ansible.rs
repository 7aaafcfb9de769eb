//! `docs/recipes/roll.yml` with real Ansible, on a real cluster.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use support::programs::ansible;
use support::project;

use crate::KAFKA;
use crate::harness::binary;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::sidecar::{command, nodes, owners, prepare};
use crate::verdicts::{ask, whole, without};

const POLL: Duration = Duration::from_millis(50);

#[test]
#[ignore = "a further migration, so only the release tier runs it"]
fn playbook_migrates_to_kraft_and_stops_if_a_broker_stays_down() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 2,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.provision_controllers();
    let nodes = nodes(&cluster);
    prepare(&nodes);
    install_collection(&cluster);
    let (brokers, controllers) = nodes.split_at(2);
    let owners_before = owners(&nodes);

    let wrong_file = [(1, nodes[1].1.clone())];
    assert_eq!(
        play(&mut cluster, &wrong_file, "brokers-in-migration", None),
        (false, Vec::new()),
        "the properties file belongs to broker 2"
    );
    preview_shows_every_host_and_changes_none(&cluster, brokers);
    assert_eq!(
        play(&mut cluster, brokers, "brokers-in-migration", None),
        (true, vec![1, 2])
    );
    assert_eq!(
        play(&mut cluster, brokers, "brokers-migrated", Some(1)),
        (false, vec![1]),
        "broker 2 must not be restarted"
    );
    cluster.start_again(1);
    assert_eq!(
        play(&mut cluster, brokers, "brokers-migrated", None),
        (true, vec![2]),
        "broker 1 already runs KRaft"
    );
    assert_eq!(play(&mut cluster, controllers, "finalized", None), (true, vec![3001]));
    assert_eq!(ask("finalized", &whole(&cluster))["exit_code"], 0);
    assert_eq!(
        owners(&nodes),
        owners_before,
        "the properties files have another owner, mode or place"
    );

    crate::harness::ask::create_placed_topics(cluster.endpoint(1), &[("solo".to_owned(), vec![vec![2]], None)])
        .expect("a topic");
    cluster.await_topics(&[("solo", 1)]);
    assert_eq!(
        play_with(&mut cluster, &brokers[1..], "restart", None, true),
        (false, Vec::new()),
        "solo needs broker 2"
    );
    assert_eq!(play(&mut cluster, brokers, "restart", None), (true, vec![1, 2]));
    let log = output(&cluster);
    assert!(
        log.contains("While broker 2 is down, clients can't read or write solo"),
        "{log}"
    );
}

fn preview_shows_every_host_and_changes_none(cluster: &Cluster, nodes: &[(i32, PathBuf)]) {
    let files = || {
        nodes
            .iter()
            .map(|(_, it)| fs::read(it.join("server.properties")).expect("a file"))
            .collect::<Vec<_>>()
    };
    let before = files();
    for is_on_host in [true, false] {
        let variables = serde_json::json!({ "kraft_stage": "brokers-in-migration", "kraft_try_on_host": is_on_host });
        let status = playbook(cluster, nodes, &variables)
            .args(["--check", "--diff"])
            .status()
            .expect("a status");
        let log = output(cluster);
        let previews = log.matches(r#""name": "zookeeper.metadata.migration.enable""#).count();
        assert!(status.success() && previews == nodes.len(), "{log}");
    }
    assert!(files() == before && nodes.iter().all(|(_, folder)| command(folder).is_none()));
}

/// Returns whether the playbook succeeded, and the nodes that it restarted. `dead` never comes back.
fn play(cluster: &mut Cluster, nodes: &[(i32, PathBuf)], stage: &str, dead: Option<i32>) -> (bool, Vec<i32>) {
    play_with(cluster, nodes, stage, dead, false)
}

fn play_with(
    cluster: &mut Cluster,
    nodes: &[(i32, PathBuf)],
    stage: &str,
    dead: Option<i32>,
    without_interruption: bool,
) -> (bool, Vec<i32>) {
    let variables = serde_json::json!({
        "kraft_stage": stage,
        "kraft_without_interruption": without_interruption,
        "kraft_timeout": if dead.is_some() { "15s" } else { "2m" },
    });
    let mut playbook = start_playbook(cluster, nodes, &variables);
    let mut restarted = Vec::new();
    let status = loop {
        if let Some(status) = playbook.try_wait().expect("a child can be waited for") {
            break status;
        }
        for (id, folder) in nodes.iter().filter(|(_, folder)| command(folder).is_some()) {
            restarted.push(*id);
            if dead == Some(*id) {
                cluster.stop(*id);
            } else {
                cluster.restart_edited(*id, str::to_owned);
            }
            fs::remove_file(folder.join("command")).expect("the command");
        }
        sleep(POLL);
    };
    println!("{}", output(cluster));
    (status.success(), restarted)
}

pub(crate) fn install_collection(cluster: &Cluster) {
    let collections = cluster.folder().join("ansible_collections/kraft_check");
    fs::create_dir_all(&collections).expect("a folder");
    std::os::unix::fs::symlink(project("packaging/ansible"), collections.join("migration")).expect("a link");
}

pub(crate) fn start_playbook(cluster: &Cluster, nodes: &[(i32, PathBuf)], variables: &serde_json::Value) -> Child {
    playbook(cluster, nodes, variables)
        .spawn()
        .expect("ansible-playbook starts")
}

fn playbook(cluster: &Cluster, nodes: &[(i32, PathBuf)], variables: &serde_json::Value) -> Command {
    let inventory = cluster.folder().join("inventory.json");
    fs::write(&inventory, hosts(nodes)).expect("the inventory");
    let defaults = serde_json::json!({
        "kraft_args": without(&whole(cluster), "--metrics"),
        "kraft_check_executable": binary::path(),
        "kraft_delay": 1,
        "kraft_soak": "0",
        "kraft_stable_for": "1s",
        "ansible_become": false,
        "ansible_python_interpreter": ansible("python"),
    });
    let mut playbook = Command::new(ansible("ansible-playbook"));
    playbook
        .arg("-i")
        .arg(&inventory)
        .arg(project("docs/recipes/roll.yml"))
        .args(["-e", &defaults.to_string(), "-e", &variables.to_string()])
        .env("ANSIBLE_COLLECTIONS_PATH", cluster.folder())
        .env("LC_ALL", "C.UTF-8")
        .stdout(fs::File::create(cluster.folder().join("ansible.log")).expect("a log"))
        .stderr(Stdio::inherit());
    playbook
}

/// The output of the last play.
pub(crate) fn output(cluster: &Cluster) -> String {
    let log = fs::read_to_string(cluster.folder().join("ansible.log")).unwrap_or_default();
    support::secrets::search("the output of Ansible", log.as_bytes());
    log
}

fn hosts(nodes: &[(i32, PathBuf)]) -> String {
    let host = |(id, folder): &(i32, PathBuf)| {
        let kind = if *id < 3001 { "broker" } else { "controller" };
        let path = |name: &str| Path::new(folder).join(name).display().to_string();
        let variables = serde_json::json!({
            "ansible_connection": "local",
            "kraft_node": format!("{kind}/{id}"),
            "kraft_properties": path("server.properties"),
            "kraft_restart": format!("{} restart", path("service")),
        });
        (format!("{kind}-{id}"), variables)
    };
    let hosts: serde_json::Map<_, _> = nodes.iter().map(host).collect();
    let group = if nodes[0].0 < 3001 {
        "kafka_brokers"
    } else {
        "kafka_controllers"
    };
    serde_json::json!({ group: { "hosts": hosts } }).to_string()
}

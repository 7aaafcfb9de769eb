//! Starts `docs/recipes/roll.yml` with local connections, so that the test can act as the service manager of each node.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use support::programs::ansible;
use support::project;

use crate::harness::binary;
use crate::harness::cluster::Cluster;
use crate::verdicts::{whole, without};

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

//! Measures what `--server-properties` adds to a gate, when the host of the node connects to every other node.

use std::fs;
use std::process::Stdio;

use crate::spent::{Spent, Summary, ratio, run};
use crate::{CONFIG, Places};

pub(crate) fn table(places: &Places, brokers: u16, repetitions: usize) -> String {
    let _cluster = places.start_cluster(brokers, None);
    run(places.command("wait health"));
    let plain = || places.command("gate restart 2");
    let file = write_host(places);
    // The simulated broker reports another log directory than the one on this host.
    let question = format!("gate restart 2 --server-properties {file} --accept directories-moved");
    let with_file = || places.command(&question);
    let printed = printed(with_file());
    assert!(
        printed.contains("Open: ") && !printed.contains("Not checked: the disks"),
        "{printed}"
    );

    let (tried, asked): (Vec<Spent>, Vec<Spent>) = (0..repetitions).map(|_| (run(with_file()), run(plain()))).unzip();
    let ratio = ratio(&tried, &asked, |spent| spent.wall_ms);
    let [without, with] = [&asked, &tried].map(|runs| Summary::of(runs).wall_ms);
    format!(
        "| brokers | wall ms without the file | wall ms with the file | ratio |\n|---:|---:|---:|---:|\n\
         | {brokers} | {without:.0} | {with:.0} | {ratio:.2} |\n"
    )
}

fn printed(mut command: std::process::Command) -> String {
    String::from_utf8(command.stdout(Stdio::piped()).output().expect("an answer").stdout).expect("text")
}

/// Writes the log directory and the file of broker 2, and returns the path of the file.
fn write_host(places: &Places) -> String {
    let status = printed(places.command("status"));
    let cluster_id = status
        .lines()
        .find_map(|line| line.strip_prefix("Cluster ")?.split(',').next())
        .expect("an id");
    let config = fs::read_to_string(places.scratch.join(CONFIG)).expect("the config file");
    let controllers = config
        .lines()
        .find_map(|line| line.strip_prefix("bootstrap-controller = "))
        .expect("a list");
    let voters = controllers.replace(['[', ']', '"', ' '], "");
    let directory = places.scratch.display();
    let file = places.scratch.join("server.properties");
    let meta = format!("version=1\nnode.id=2\ncluster.id={cluster_id}\n");
    fs::write(places.scratch.join("meta.properties"), meta).expect("a file");
    let properties = format!(
        "process.roles=broker\nnode.id=2\nlog.dirs={directory}\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.voters={voters}\n"
    );
    fs::write(&file, properties).expect("a file");
    file.display().to_string()
}

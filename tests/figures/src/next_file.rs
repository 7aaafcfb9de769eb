//! Measures what `--server-properties` adds to a gate, when the host of the node connects to every other node.

use std::fs;
use std::process::Command;

use kraft_check::kafka::protocol::uuid;
use kraft_check::simulator::content::topic_id;

use crate::spent::{Spent, Summary, printed, ratio, run};
use crate::{CONFIG, Places, Shape, Topics};

pub(crate) fn table(places: &Places, brokers: u16, repetitions: usize) -> String {
    let _cluster = places.start_cluster(brokers, None);
    run(places.command("wait health"));
    let plain = || places.command("gate restart 2");
    let file = write_host(places, 2);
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

/// The gate of a stopped broker with a replica of each partition, whose files don't belong to root.
pub(crate) fn disk_table(places: &Places, topics: u32) -> String {
    let _cluster = places.start(Shape {
        has_stopped_rack: true,
        ..Shape::of(3, Topics::Migrated(topics))
    });
    let file = write_host(places, 3);
    let disk = places.scratch.join("disk-3");
    for topic in (0..topics).map(|number| format!("team.service.events-{number}")) {
        let metadata = format!("version: 0\ntopic_id: {}\n", uuid(topic_id(&topic)));
        for directory in (0..10).map(|index| disk.join(format!("{topic}-{index}"))) {
            fs::create_dir(&directory).expect("a directory");
            fs::write(directory.join("partition.metadata"), &metadata).expect("a file");
            fs::write(directory.join("leader-epoch-checkpoint"), "0\n0\n").expect("a file");
            for extension in ["log", "index", "timeindex"] {
                fs::write(directory.join(format!("{:020}.{extension}", 0)), "").expect("a file");
            }
        }
    }
    for name in ["replication-offset-checkpoint", "recovery-point-offset-checkpoint"] {
        fs::write(disk.join(name), "0\n0\n").expect("a file");
    }
    let give = format!(
        "chmod a+x {} && chown -R nobody {}",
        places.scratch.display(),
        disk.display()
    );
    assert!(
        Command::new("sh")
            .args(["-c", &give])
            .status()
            .is_ok_and(|it| it.success()),
        "this needs root"
    );
    let runs = [(); 3].map(|()| run(places.command(&format!("gate restart 3 --server-properties {file}"))));
    fs::remove_dir_all(disk).expect("a removed disk");
    let Summary { wall_ms, cpu_ms, .. } = Summary::of(&runs);
    format!(
        "| partition directories | wall ms | CPU ms |\n|---:|---:|---:|\n| {} | {wall_ms:.0} | {cpu_ms:.0} |\n",
        topics * 10
    )
}

/// Writes the log directory and the file of a broker, and returns the path of the file.
fn write_host(places: &Places, id: i32) -> String {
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
    let disk = places.scratch.join(format!("disk-{id}"));
    fs::create_dir_all(&disk).expect("a directory");
    let directory = disk.display();
    let file = places.scratch.join("server.properties");
    let meta = format!("version=1\nnode.id={id}\ncluster.id={cluster_id}\n");
    fs::write(disk.join("meta.properties"), meta).expect("a file");
    let properties = format!(
        "process.roles=broker\nnode.id={id}\nlog.dirs={directory}\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.voters={voters}\n"
    );
    fs::write(&file, properties).expect("a file");
    file.display().to_string()
}

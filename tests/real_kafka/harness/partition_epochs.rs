//! Judges the action `rewrite-partition-states` without kraft-check. Any dual write can need it, because a controller
//! that writes two changes of a partition at once raises the version of the znode only by one.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use crate::harness::distribution::Distribution;
use crate::harness::lab::new_folder;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::operator::Action;
use crate::harness::tools;
use crate::harness::zookeeper::ZooKeeper;

/// Runs the commands of the action. Returns whether ZooKeeper was behind before them, and isn't after them, or `None`
/// if the test can't read that.
pub(crate) fn repair(lab: &Lab, action: &Action) -> Option<bool> {
    let is_behind = || is_zookeeper_behind(lab, *lab.controllers().iter().find(|id| lab.is_running(**id))?);
    let before = is_behind();
    for command in action.commands() {
        lab.paste(ZOOKEEPER_IDS[0], &command);
    }
    let after = is_behind();
    println!("ZooKeeper is behind: {before:?} before the repair, {after:?} after it");
    Some(before? && !after?)
}

/// `None` if a side can't be read. That includes a ZooKeeper with several servers or a chroot.
fn is_zookeeper_behind(lab: &Lab, controller: i32) -> Option<bool> {
    let file = fs::read_to_string(lab.file(controller)).ok()?;
    let server = file
        .lines()
        .find_map(|line| line.strip_prefix("zookeeper.connect="))?
        .parse()
        .ok()?;
    is_behind_log(server, "", lab.software(controller), &lab.data(controller))
}

/// `data` is the directory of a controller.
pub(crate) fn is_behind_log(server: SocketAddr, chroot: &str, kafka: &Distribution, data: &Path) -> Option<bool> {
    let zookeeper = ZooKeeper {
        server,
        limit: Duration::from_secs(10),
    };
    for (path, epoch) in epochs_by_znode(kafka, data)? {
        if zookeeper
            .version(&format!("{chroot}{path}"))
            .ok()?
            .is_some_and(|version| i64::from(version) < epoch)
        {
            return Some(true);
        }
    }
    Some(false)
}

/// From the first segment of the metadata log.
fn epochs_by_znode(kafka: &Distribution, data: &Path) -> Option<BTreeMap<String, i64>> {
    let segment = "00000000000000000000.log";
    // The decoder's output goes next to the file, and must stay out of the node's directory.
    let folder = new_folder();
    fs::copy(data.join("__cluster_metadata-0").join(segment), folder.join(segment)).ok()?;
    let records = tools::dump(kafka, &folder.join(segment));
    fs::remove_dir_all(folder).expect("the folder can be deleted");

    let mut names = BTreeMap::new();
    let mut epochs = BTreeMap::new();
    for (_, payload) in records.lines().filter_map(|line| line.split_once("payload: ")) {
        let record: Value = serde_json::from_str(payload).ok()?;
        let data = &record["data"];
        let topic_id = data["topicId"].to_string();
        let path = names
            .get(&topic_id)
            .map(|it| format!("/brokers/topics/{it}/partitions/{}/state", data["partitionId"]));
        match record["type"].as_str()? {
            "TOPIC_RECORD" => {
                names.insert(topic_id, data["name"].as_str()?.to_owned());
            }
            "PARTITION_RECORD" => {
                epochs.insert(path?, data["partitionEpoch"].as_i64()?);
            }
            "PARTITION_CHANGE_RECORD" => *epochs.get_mut(&path?)? += 1,
            _ => {}
        }
    }
    Some(epochs)
}

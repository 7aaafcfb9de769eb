//! The faults that make ZooKeeper and KRaft differ, as a tool with `--zookeeper` does after the metadata migration.

use std::sync::Arc;

use serde_json::json;

use crate::simulator::{Cluster, Fault, content};

const TOPIC: &str = "orders";
const RETENTION: &str = "retention.ms";
const UNLIMITED: &str = "-1";
const ONE_HOUR: &str = "3600000";

impl Cluster {
    /// A new active controller would remove the differences, but a fault lasts.
    pub(crate) fn diverge(&mut self) {
        if !self.is_kraft_controlled() {
            return;
        }
        let has = |fault| self.faults.any(fault).is_some();
        let settings = format!("/config/topics/{TOPIC}");
        let retention = |value| json!({ "version": 1, "config": { RETENTION: value } });
        let mut znodes = Vec::new();
        if has(Fault::LongRetentionInZookeeper) {
            znodes.push((settings.clone(), retention(UNLIMITED)));
        }
        if has(Fault::ShortRetentionInZookeeper) {
            znodes.push((settings, retention(ONE_HOUR)));
        }
        if has(Fault::AclInZookeeper) {
            let acl = json!({ "principal": "User:app", "host": "*", "operation": "Read", "permissionType": "Allow" });
            znodes.push((
                format!("/kafka-acl/Topic/{TOPIC}"),
                json!({ "version": 1, "acls": [acl] }),
            ));
        }
        if has(Fault::ShortRetentionInKraft) {
            let record = content::setting(TOPIC, RETENTION, ONE_HOUR);
            if !self.quorum.log.contains(&record) {
                self.quorum.commit(vec![record]);
            }
        }
        for (path, data) in znodes {
            Arc::make_mut(&mut self.znodes).insert(path, data.to_string());
        }
    }
}

//! What was found out about the next `server.properties` of one node. It contains no secrets.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::kafka::model::ReportedSetting;
use crate::kafka::response::Response;
use crate::kafka::security::expiry::Expiry;
use crate::kafka::server_properties::Meta;
use crate::kafka::server_properties::edit::Difference;
use crate::kafka::server_properties::logins::Obstacle;
use crate::kafka::server_properties::settings::Settings;
use crate::kafka::{Endpoint, Error, NodeId};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Trial {
    pub id: NodeId,
    /// The file with which the node will start.
    pub path: String,
    pub settings: Settings,
    /// What `-o properties` has changed. `None` without that output.
    pub changes: Option<Vec<Difference>>,
    /// The properties that either file has. If the node doesn't run, they are from a broker, which knows their types.
    pub reported: Response<Vec<ReportedSetting>>,
    pub is_running: bool,
    /// The listeners that take a login from the JAAS file in `KAFKA_OPTS`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub in_jaas_file: BTreeSet<String>,
    /// `None` on another host than that of the node.
    pub host: Option<Host>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Host {
    pub directories: Vec<Directory>,
    /// Those of the running node.
    pub former_directories: Vec<Directory>,
    pub listeners: Vec<OwnListener>,
    pub attempts: Vec<Attempt>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Directory {
    pub path: String,
    pub content: DirectoryContent,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DirectoryContent {
    Missing,
    WithoutMeta,
    Meta(Meta),
    Obstacle(Obstacle),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OwnListener {
    pub name: String,
    pub obstacle: Option<Obstacle>,
    /// Of its certificate.
    pub expiry: Option<Expiry>,
}

/// One connection that the node will need.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Attempt {
    pub peer: Peer,
    pub endpoint: Endpoint,
    pub outcome: Outcome,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Peer {
    Broker(NodeId),
    /// `controller.quorum.bootstrap.servers` has no ids.
    Controller(Option<NodeId>),
    Zookeeper,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Works,
    Failed(Error),
    /// The peer was reached, but the file has no usable login.
    Obstacle(Obstacle),
}

impl Trial {
    pub fn reported(&self, name: &str) -> Option<&ReportedSetting> {
        self.reported.result.iter().flatten().find(|setting| setting.name == name)
    }
}

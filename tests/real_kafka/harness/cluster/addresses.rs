//! Addresses, ids and files of the nodes in a cluster.

use std::fs;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use super::Cluster;
use crate::harness::exporter;
use crate::harness::node::{Node, ZOOKEEPER};
use crate::harness::security::ExtraListeners;
use crate::harness::security::certificates::Certificates;
use crate::harness::security::clients::Client;
use crate::harness::security::zookeeper::{Access, jaas, tls};
use crate::harness::zookeeper::ZooKeeper;

impl Cluster {
    pub(crate) fn broker_ids(&self) -> RangeInclusive<i32> {
        1..=self.shape.brokers
    }

    pub(crate) fn controller_ids(&self) -> RangeInclusive<i32> {
        let first = self.shape.first_controller;
        first..=first + self.shape.controllers - 1
    }

    /// In the format of `bootstrap.servers`.
    pub(crate) fn bootstrap_servers(&self) -> String {
        self.list(self.broker_ids(), |node| node.address.to_string())
    }

    /// Whether no node is stopped.
    pub(crate) fn is_running(&self) -> bool {
        self.running().count() == self.nodes.len()
    }

    /// The last running broker, or the last broker if none is running.
    pub(crate) fn any_broker(&self) -> SocketAddr {
        let last = self.running().rfind(|node| node.is_broker());
        last.map_or_else(|| self.endpoint(*self.broker_ids().end()), Node::harness_address)
    }

    /// In the format `ID@HOST:PORT`.
    pub(crate) fn brokers_by_id(&self) -> String {
        self.list(self.broker_ids(), |node| format!("{}@{}", node.id, node.address))
    }

    /// In the format of `controller.quorum.voters`.
    pub(crate) fn controllers(&self) -> String {
        self.list(self.controller_ids(), |node| format!("{}@{}", node.id, node.address))
    }

    /// Listeners that require a client certificate, in the format of `bootstrap.servers`.
    pub(crate) fn brokers_by_certificate(&self) -> String {
        self.list(self.broker_ids(), |node| node.second_listener.to_string())
    }

    /// Listeners that require a client certificate, in the format `ID@HOST:PORT`.
    pub(crate) fn controllers_by_certificate(&self) -> String {
        self.list(self.controller_ids(), |node| {
            format!("{}@{}", node.id, node.second_listener)
        })
    }

    pub(crate) fn doors(&self, id: i32) -> ExtraListeners {
        self.nodes[&id].doors.expect("a secured cluster")
    }

    /// The address that the other nodes use.
    pub(crate) fn own_address(&self, id: i32) -> SocketAddr {
        self.nodes[&id].address
    }

    pub(crate) fn certificates(&self) -> &Certificates {
        self.neighbours.certificates.as_ref().expect("a secured cluster")
    }

    /// Metrics endpoints of all controllers, in the format `3001=URL,3002=URL`.
    pub(crate) fn scrapes(&self) -> String {
        self.list(self.controller_ids(), |node| {
            format!("{}={}", node.id, self.scrape(node.id))
        })
    }

    /// The PLAINTEXT address that the test harness uses.
    pub(crate) fn endpoint(&self, id: i32) -> SocketAddr {
        self.nodes[&id].harness_address()
    }

    /// The purpose depends on the role, see `Node::second_listener`.
    pub(crate) fn second_endpoint(&self, id: i32) -> SocketAddr {
        self.nodes[&id].second_listener
    }

    /// The properties file of a node.
    pub(crate) fn configuration(&self, id: i32) -> PathBuf {
        self.nodes[&id].configuration()
    }

    pub(crate) fn scrape(&self, id: i32) -> String {
        format!("http://{}/metrics", self.nodes[&id].exporter)
    }

    /// None if the metrics endpoint doesn't respond.
    pub(crate) fn page_text(&self, id: i32) -> Option<String> {
        exporter::scrape(self.nodes[&id].exporter).ok()
    }

    /// None if the metrics endpoint doesn't respond or lacks the gauge.
    pub(crate) fn gauge(&self, id: i32, name: &str) -> Option<f64> {
        exporter::gauge(&self.page_text(id)?, name)
    }

    pub(crate) fn zookeeper(&self) -> ZooKeeper {
        ZooKeeper {
            server: self.endpoint(ZOOKEEPER),
            limit: Duration::from_secs(5),
        }
    }

    /// The option of a JVM that logs in to ZooKeeper.
    pub(crate) fn zookeeper_login(&self) -> Option<String> {
        (self.shape.zookeeper == Access::Login).then(|| jaas(self.folder()))
    }

    /// What kraft-check needs to read a secured ZooKeeper.
    pub(crate) fn client_flags(&self) -> Vec<String> {
        if self.shape.zookeeper != Access::Certificate {
            return Vec::new();
        }
        let file = Client::of("PLAINTEXT")
            .adding(&tls(self.certificates()))
            .write_file(self.folder(), "zookeeper");
        vec!["--command-config".to_owned(), file.display().to_string()]
    }

    pub(crate) fn metadata_log(&self, id: i32) -> (PathBuf, Option<PathBuf>) {
        let folder = self.nodes[&id].folder.join("data").join("__cluster_metadata-0");
        let newest = |extension: &str| {
            let files = fs::read_dir(&folder)
                .expect("the log's folder")
                .map(|entry| entry.expect("an entry").path());
            // File names start with the zero-padded offset. A running node never writes the snapshot at offset 0.
            let of_nodes =
                |path: &PathBuf| extension == "log" || !path.ends_with("00000000000000000000-0000000000.checkpoint");
            files
                .filter(|path| path.extension().is_some_and(|found| found == extension))
                .filter(of_nodes)
                .max()
        };
        (newest("log").expect("a segment"), newest("checkpoint"))
    }

    fn list(&self, ids: RangeInclusive<i32>, entry: impl Fn(&Node) -> String) -> String {
        let entries: Vec<_> = ids.map(|id| entry(&self.nodes[&id])).collect();
        entries.join(",")
    }
}

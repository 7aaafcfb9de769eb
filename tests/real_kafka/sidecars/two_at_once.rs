//! Six brokers in three racks migrate with `--at-once 2` under load, while a topic is created.
//! Every topic has three replicas and needs two, so no answer names a topic, and no write may fail.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use kafka_protocol::messages::MetadataResponse;

use crate::KAFKA;
use crate::harness::ask;
use crate::harness::client::Client;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::phases::{run, whole};
use crate::migration::new_brokers::await_success;
use crate::sidecars::whole_migration::{EndOnDrop, command, nodes, prepare, sidecar};

const BROKERS: usize = 6;
pub(crate) const AT_ONCE: usize = 2;
const PARTITIONS: i32 = 12;
/// For the whole migration.
const PATIENCE: Duration = Duration::from_mins(15);
/// A stopped broker stays down this long, so that a second side-car asks in the meantime.
const DOWNTIME: Duration = Duration::from_secs(5);
/// Between two runs of a side-car.
const PAUSE: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(50);

#[test]
#[ignore = "takes three minutes, so only a slice runs it"]
fn sidecars_migrate_two_brokers_at_once() {
    migrate_under_load(|hosts| {
        let config = hosts.cluster.folder().join("config.toml");
        let brokers = hosts.cluster.bootstrap_servers();
        let controllers = hosts.cluster.controllers();
        let text = format!(
            "bootstrap-server = '{brokers}'\nbootstrap-controller = '{controllers}'\n\
             expect-brokers = '1-{BROKERS}'\nat-once = {AT_ONCE}\n"
        );
        fs::write(&config, text).expect("a config file");
        let flags = ["--config".to_owned(), config.display().to_string()];
        let nodes = hosts.nodes.clone();
        let has_ended = AtomicBool::new(false);
        fs::write(nodes[BROKERS].1.join("FINALIZE"), "").expect("a mark");
        scope(|scope| {
            let _end = EndOnDrop(&has_ended);
            let _release = ReleaseOnDrop(&nodes);
            for (id, folder) in &nodes {
                let flags = &flags;
                let has_ended = &has_ended;
                scope.spawn(move || {
                    let mut previous = Vec::new();
                    while !has_ended.load(Ordering::Relaxed) {
                        let output = sidecar(*id, folder, flags);
                        if output.stdout != previous {
                            print!("{}", String::from_utf8_lossy(&output.stdout));
                        }
                        assert!(
                            matches!(output.status.code(), Some(0..=3 | 124)),
                            "node {id}: {output:?}"
                        );
                        previous = output.stdout;
                        sleep(PAUSE);
                    }
                });
            }
            hosts.serve_until(|| {
                nodes
                    .iter()
                    .all(|(_, folder)| folder.join("linked.properties.done").exists())
            });
        });
        for (id, folder) in &nodes {
            let output = sidecar(*id, folder, &["--no-such-flag".to_owned()]);
            assert!(
                output.status.success(),
                "a side-car that is done must not run kraft-check: {output:?}"
            );
        }
    });
}

fn migrate_under_load(migrate: impl FnOnce(&mut Hosts<'_>)) {
    let shape = Shape {
        brokers: 6,
        racks: &["a", "b", "c"],
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&Distribution::fetch(KAFKA), shape);
    let controller = ask::metadata(cluster.endpoint(1)).expect("metadata").controller_id.0;
    ask::create_topic_with(cluster.endpoint(controller), "orders", PARTITIONS, 3, Some(2)).expect("a topic");
    cluster.await_topics(&[("orders", PARTITIONS)]);
    cluster.provision_controllers();
    let nodes = nodes(&cluster);
    prepare(&nodes);
    let brokers: Vec<_> = cluster.broker_ids().map(|id| cluster.endpoint(id)).collect();
    let client = Client::start(&brokers, &[("orders", PARTITIONS), ("late", PARTITIONS)]);
    let mut hosts = Hosts {
        cluster: &mut cluster,
        client: &client,
        nodes,
        began: Instant::now(),
        stopped: BTreeMap::new(),
        restarts: Vec::new(),
        pairs: Vec::new(),
    };
    migrate(&mut hosts);
    let Hosts {
        mut restarts,
        pairs,
        began,
        ..
    } = hosts;
    println!(
        "{:.0?}: restarts {restarts:?}, down together {pairs:?}",
        began.elapsed()
    );
    restarts.sort_unstable();
    assert_eq!(
        restarts,
        [1, 1, 2, 2, 3, 3, 4, 4, 5, 5, 6, 6, 3001],
        "each broker twice, the controller once"
    );
    assert!(!pairs.is_empty(), "two brokers were never down together");
    await_success(&cluster, &["stage", "finalized", "--health"]);
    client.assert_undisturbed(began);
}

pub(crate) fn assert_may_be_down(down: &[i32], metadata: &MetadataResponse) {
    assert!(down.len() <= AT_ONCE, "too many nodes are down: {down:?}");
    for partition in ask::partitions(metadata) {
        let replicas = ask::ids(&partition.replica_nodes);
        assert!(
            down.iter().filter(|id| replicas.contains(id)).count() < 2,
            "{down:?} share {partition:?}"
        );
    }
}

/// Plays the service manager of every host.
struct Hosts<'a> {
    cluster: &'a mut Cluster,
    client: &'a Client,
    nodes: Vec<(i32, PathBuf)>,
    began: Instant,
    /// The nodes that are down, and since when.
    stopped: BTreeMap<i32, Instant>,
    restarts: Vec<i32>,
    /// Brokers that were down together.
    pairs: Vec<Vec<i32>>,
}

impl Hosts<'_> {
    fn serve_until(&mut self, mut is_finished: impl FnMut() -> bool) {
        while !is_finished() {
            assert!(
                self.began.elapsed() < PATIENCE,
                "{:#}",
                run(&["status"], &whole(self.cluster))
            );
            assert_eq!(
                self.client.take_refusals(),
                [],
                "after the restarts {:?}",
                self.restarts
            );
            let requests = self.nodes.iter().filter(|(_, folder)| command(folder).is_some());
            let requests: Vec<(i32, PathBuf)> = requests.cloned().collect();
            for (id, _) in &requests {
                if !self.stopped.contains_key(id) {
                    self.stop(*id);
                }
            }
            for (id, folder) in &requests {
                if self.stopped[id].elapsed() > DOWNTIME {
                    self.start(*id);
                    fs::remove_file(folder.join("command")).expect("the command");
                }
            }
            sleep(POLL);
        }
    }

    fn stop(&mut self, id: i32) {
        let down: Vec<i32> = self.stopped.keys().copied().chain([id]).collect();
        println!("{:.0?}: node {id} stops, down: {down:?}", self.began.elapsed());
        let metadata = self.metadata();
        assert_may_be_down(&down, &metadata);
        self.cluster.stop(id);
        self.stopped.insert(id, Instant::now());
        self.restarts.push(id);
        if down.len() == AT_ONCE {
            if self.pairs.is_empty() {
                // The ZooKeeper controller only uses running brokers, so the brokers of another rack now share
                // partitions.
                let controller = self.cluster.endpoint(metadata.controller_id.0);
                ask::create_topic_with(controller, "late", PARTITIONS, 3, Some(2)).expect("a topic");
            }
            self.pairs.push(down);
        }
    }

    fn start(&mut self, id: i32) {
        self.cluster.begin_restart_edited(id, str::to_owned);
        self.stopped.remove(&id);
        let starts_metadata_migration = self.restarts.len() == BROKERS && self.stopped.is_empty();
        if starts_metadata_migration && self.cluster.free_stuck_leaders() {
            println!(
                "no gate allowed this restart, so these failures don't count: {:?}",
                self.client.take_refusals()
            );
        }
    }

    fn metadata(&self) -> MetadataResponse {
        let answers = self
            .cluster
            .broker_ids()
            .filter_map(|id| ask::metadata(self.cluster.endpoint(id)).ok());
        answers
            .max_by_key(|metadata| metadata.topics.len())
            .expect("a running broker")
    }
}

/// After a panic, the scripts must not wait for a restart forever.
struct ReleaseOnDrop<'a>(&'a [(i32, PathBuf)]);

impl Drop for ReleaseOnDrop<'_> {
    fn drop(&mut self) {
        for (_, folder) in self.0.iter().filter(|_| std::thread::panicking()) {
            let _ = fs::write(folder.join("service"), "#!/bin/sh\nexit 1\n");
            let _ = fs::remove_file(folder.join("command"));
        }
    }
}

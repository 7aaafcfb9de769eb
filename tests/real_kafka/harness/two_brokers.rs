//! A cluster of two brokers with clients, and what people do to it, without asking a gate.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::SocketAddr;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::binary::Snapshot;
use crate::harness::client::Client;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::operator::await_dual_write;
use crate::harness::polling::require;
use crate::harness::ports::relay;
use crate::harness::record::Recordings;

pub(crate) const BROKERS: [i32; 2] = [1, 2];
pub(crate) const CONTROLLER: i32 = 3001;
pub(crate) const CONTROLLERS: [i32; 3] = [CONTROLLER, 3002, 3003];

pub(crate) const TOPIC: &str = "orders";
const FLAG: &str = "zookeeper.metadata.migration.enable";
const OF_BROKERS: &str = "offsets.topic.replication.factor=2\noffsets.topic.num.partitions=1\n\
    default.replication.factor=2\ncontrolled.shutdown.retry.backoff.ms=500\n";
const OF_QUORUM: &str = "controller.listener.names=CONTROLLER\n\
    listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n";

pub(crate) struct TwoBrokers {
    pub(crate) lab: Lab,
    pub(crate) name: &'static str,
    pub(crate) recordings: Recordings,
    pub(crate) zookeeper: SocketAddr,
    /// What every question gets in addition to the addresses of the brokers.
    pub(crate) flags: String,
    /// The hosts of the controllers.
    pub(crate) controllers: Vec<i32>,
    voters: String,
    original_files: BTreeMap<i32, String>,
    topics: BTreeSet<String>,
    client: Option<Client>,
    pub(crate) rollback_began: Instant,
    /// Known after [`TwoBrokers::finish`]: for how long a partition refused writes since the rollback began.
    pub(crate) longest_refusal: Duration,
}

impl TwoBrokers {
    pub(crate) fn on_zookeeper(name: &'static str) -> Self {
        Self::of_release(name, KAFKA, "")
    }

    /// `extra` are further lines for the brokers.
    pub(crate) fn of_release(name: &'static str, version: &'static str, extra: &str) -> Self {
        let lab = start_brokers(version, &version[..3], extra);
        let original_files = BTreeMap::from(BROKERS.map(|id| (id, fs::read_to_string(lab.file(id)).expect("a file"))));
        let connect = original_files[&1]
            .lines()
            .find_map(|line| line.strip_prefix("zookeeper.connect="));
        Self {
            name,
            recordings: Recordings {
                version,
                series: "emergencies",
            },
            zookeeper: connect.expect("an address").parse().expect("one server"),
            flags: "--expect-brokers 1,2".to_owned(),
            controllers: Vec::new(),
            voters: String::new(),
            original_files,
            topics: BTreeSet::from([TOPIC.to_owned()]),
            client: Some(Client::with_group(&BROKERS.map(|id| lab.broker(id)), TOPIC, 2)),
            rollback_began: Instant::now(),
            longest_refusal: Duration::ZERO,
            lab,
        }
    }

    pub(crate) fn in_dual_write(name: &'static str, controllers: &[i32]) -> Self {
        let mut cluster = Self::on_zookeeper(name);
        cluster.provision(controllers, "");
        cluster.enter_migration_mode();
        await_dual_write(&mut cluster.lab, "");
        cluster
    }

    /// `extra` are further lines for the controllers.
    pub(crate) fn provision(&mut self, ids: &[i32], extra: &str) {
        self.start_controllers(&ids.iter().map(|id| (*id, *id)).collect::<Vec<_>>(), extra);
    }

    /// No broker knows the controller yet, so the questions get its address.
    pub(crate) fn provision_for_gates(&mut self) {
        self.provision(&[CONTROLLER], "");
        self.flags = format!("{} -C {}", self.flags, self.voters);
    }

    /// The only controller gets this node id.
    pub(crate) fn provision_as(&mut self, node_id: i32) {
        self.start_controllers(&[(CONTROLLER, node_id)], "");
    }

    /// Each controller has a host and a node id.
    fn start_controllers(&mut self, controllers: &[(i32, i32)], extra: &str) {
        let addresses: Vec<SocketAddr> = controllers.iter().map(|_| self.lab.ports.take_local()).collect();
        let voters = controllers
            .iter()
            .zip(&addresses)
            .map(|((_, id), address)| format!("{id}@{address}"));
        self.voters = voters.collect::<Vec<_>>().join(",");
        let cluster_id = ask::metadata(self.lab.broker(1))
            .expect("metadata")
            .cluster_id
            .expect("an id");
        for ((host, id), address) in controllers.iter().zip(addresses) {
            let file = format!(
                "process.roles=controller\nnode.id={id}\nlog.dirs={}\nlisteners=CONTROLLER://{address}\n\
                 controller.quorum.voters={}\n{OF_QUORUM}inter.broker.listener.name=PLAINTEXT\n\
                 default.replication.factor=2\nauto.leader.rebalance.enable=false\nbroker.session.timeout.ms=6000\n\
                 zookeeper.connect={}\n{FLAG}=true\n{extra}\n",
                self.lab.data(*host).display(),
                self.voters,
                self.zookeeper
            );
            self.lab.add_host(*host, None, Some(address), &file);
            self.lab.paste(
                *host,
                &format!("kafka-storage.sh format --cluster-id={cluster_id} -c FILE"),
            );
            self.lab.start(*host);
            self.controllers.push(*host);
        }
    }

    /// Waits only until the brokers respond, because the metadata migration can break the cluster.
    pub(crate) fn enter_migration_mode(&mut self) {
        let has_leader = |id: &i32| ask::quorum(self.lab.controller(*id)).is_ok();
        self.lab
            .eventually(|| require(self.controllers.iter().any(has_leader), || "no leader".to_owned()));
        for id in BROKERS {
            self.await_replicas();
            self.edit_for_migration(id);
            self.restart(&[id]);
            self.await_port(id);
        }
    }

    pub(crate) fn edit_for_migration(&self, id: i32) {
        self.lab.append(
            id,
            &format!("{FLAG}=true\ncontroller.quorum.voters={}\n{OF_QUORUM}", self.voters),
        );
    }

    pub(crate) fn await_replicas(&self) {
        self.lab.eventually(|| {
            let partitions = [TOPIC, "__consumer_offsets"]
                .map(|topic| self.lab.partitions(topic))
                .concat();
            let in_sync = partitions.iter().filter(|it| it.isr_nodes.len() == BROKERS.len());
            require(in_sync.count() == 3, || format!("{partitions:?}"))
        });
    }

    pub(crate) fn await_migration(&self) {
        self.lab.eventually(|| match self.lab.zookeeper().get("/migration") {
            Ok(Some(data)) if !data.contains("\"kraft_metadata_offset\":-1") => Ok(()),
            data => Err(format!("/migration: {data:?}")),
        });
    }

    pub(crate) fn move_to_kraft(&mut self, ids: &[i32]) {
        for id in ids {
            self.lab.stop(&[*id]);
            self.edit_for_kraft(*id);
            self.lab.start(*id);
            self.await_port(*id);
            self.lab.until(&format!("health {}", self.flags), 0);
        }
    }

    pub(crate) fn edit_for_kraft(&self, id: i32) {
        let remove = [FLAG, "zookeeper.connect", "inter.broker.protocol.version"];
        let change = json!({"set": {"process.roles": "broker"}, "rename": {"broker.id": "node.id"}, "remove": remove});
        self.lab.configure(id, &change);
    }

    pub(crate) fn remove_lines(&self, id: i32, names: &[&str]) {
        self.lab
            .configure(id, &json!({"set": {}, "rename": {}, "remove": names}));
    }

    /// Restarts the brokers with the files from before the migration.
    pub(crate) fn revert_files(&mut self) {
        for id in BROKERS {
            fs::write(self.lab.file(id), &self.original_files[&id]).expect("a written file");
            self.restart(&[id]);
            self.await_port(id);
        }
    }

    /// The brokers will reach the only controller through the returned relay, and kraft-check without it.
    pub(crate) fn relay_controller(&mut self) -> impl Sized + use<> {
        let own = self.lab.controller(CONTROLLER);
        let of_relay = self.lab.ports.take_local();
        self.voters = format!("{CONTROLLER}@{of_relay}");
        self.lab
            .append(CONTROLLER, &format!("controller.quorum.voters={}", self.voters));
        self.restart(&[CONTROLLER]);
        self.flags = format!("{} -C {CONTROLLER}@{own}", self.flags);
        relay(of_relay, own)
    }

    pub(crate) fn restart(&mut self, ids: &[i32]) {
        self.lab.stop(ids);
        for id in ids {
            self.lab.start(*id);
        }
    }

    pub(crate) fn await_port(&self, id: i32) {
        self.lab
            .eventually(|| ask::api_versions(self.lab.broker(id)).map_err(|error| error.to_string()));
    }

    pub(crate) fn create_topic(&mut self, name: &str) {
        self.lab.create_topics(&[(name.to_owned(), vec![vec![1, 2]], None)]);
        self.topics.insert(name.to_owned());
    }

    pub(crate) fn delete_znode(&self, path: &str) {
        assert!(
            self.lab.zookeeper().delete(path).expect("ZooKeeper responds"),
            "no {path}"
        );
    }

    pub(crate) fn read_znode(&self, path: &str) -> Option<String> {
        self.lab.zookeeper().get(path).expect("ZooKeeper responds")
    }

    /// Runs a shell command in the folder of the ZooKeeper server, while that is stopped.
    pub(crate) fn on_stopped_zookeeper(&mut self, command: &str) {
        let id = ZOOKEEPER_IDS[0];
        self.lab.stop(&[id]);
        let status = Command::new("sh")
            .args(["-ec", command])
            .current_dir(self.lab.folder().join(id.to_string()))
            .status();
        assert!(status.is_ok_and(|status| status.success()), "{command}");
        self.lab.start(id);
        self.lab
            .eventually(|| self.lab.zookeeper().get("/").map_err(|error| error.to_string()));
    }

    /// A broker that finds the entry of an older session in `/brokers/ids` never tries to register again.
    pub(crate) fn await_expired_sessions(&self) {
        // Each read is a session, and too many of them would let the brokers in.
        sleep(Duration::from_secs(15));
        for id in BROKERS {
            self.lab.eventually(|| {
                require(self.read_znode(&format!("/brokers/ids/{id}")).is_none(), || {
                    format!("{id} is registered")
                })
            });
        }
    }

    /// Each session is two transactions. ZooKeeper refuses a client that has seen more of them than it has itself.
    pub(crate) fn advance_zookeeper(&self, sessions: usize) {
        for _ in 0..sessions {
            self.read_znode("/");
        }
    }

    pub(crate) fn await_deletion_in_zookeeper(&self, topic: &str) {
        let is_deleted = || {
            self.lab
                .zookeeper()
                .get(&format!("/brokers/topics/{topic}"))
                .is_ok_and(|data| data.is_none())
        };
        self.lab
            .eventually(|| require(is_deleted(), || format!("ZooKeeper still has {topic}")));
    }

    pub(crate) fn log(&self, id: i32) -> String {
        fs::read_to_string(self.lab.log(id)).expect("a log")
    }

    /// Asks until the answer has this problem, and records the situation.
    pub(crate) fn until(&self, question: &str, problem: &str) -> Value {
        let (answer, snapshot) = await_problem(&self.lab, &format!("{question} {}", self.flags), problem);
        self.recordings.keep(&snapshot, &format!("{} {question}", self.name));
        answer
    }

    /// Stops the clients, and checks that the cluster has kept their records. Returns the topics that are gone.
    pub(crate) fn finish(&mut self) -> BTreeSet<String> {
        let client = self.client.take().expect("a running client");
        client.assert_kept();
        self.longest_refusal = client.longest_gap(self.rollback_began);
        self.topics
            .iter()
            .filter(|topic| self.lab.partitions(topic).is_empty())
            .cloned()
            .collect()
    }
}

/// Starts ZooKeeper and both brokers with this `inter.broker.protocol.version`, and creates [`TOPIC`].
pub(crate) fn start_brokers(version: &'static str, protocol: &str, extra: &str) -> Lab {
    let lines = format!("{OF_BROKERS}inter.broker.protocol.version={protocol}\n{extra}\n");
    let lab = Lab::on_zookeeper(&Distribution::fetch(version), 1, &BROKERS, &lines);
    lab.create_topics(&[(TOPIC.to_owned(), vec![vec![1, 2], vec![2, 1]], None)]);
    lab
}

pub(crate) fn await_problem(lab: &Lab, question: &str, problem: &str) -> (Value, Snapshot) {
    let snapshot = Snapshot::new();
    let answer = lab.eventually(|| {
        let answer = lab.ask(&format!("{question} {}", snapshot.flag()));
        require(ids(&answer["problems"]).contains(&problem), || format!("{answer:#}")).map(|()| answer)
    });
    (answer, snapshot)
}

//! Migrates a cluster in which every node, also ZooKeeper, requires a login with Kerberos.

use std::collections::BTreeMap;
use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::KAFKA;
use crate::harness::distribution::Distribution;
use crate::harness::lab::Lab;
use crate::harness::node::ZOOKEEPER;
use crate::harness::operator::{self, Action};
use crate::harness::polling::eventually;
use crate::harness::security::kdc::{Kdc, MODULE};

const PATIENCE: Duration = Duration::from_mins(1);
const BROKER: i32 = 1;
const CONTROLLER: i32 = 3001;

struct Cluster {
    kdc: Kdc,
    lab: Lab,
    addresses: BTreeMap<i32, SocketAddr>,
}

#[test]
fn cluster_that_only_knows_kerberos_is_migrated_by_its_advice() {
    let mut cluster = Cluster::new();
    cluster.start(ZOOKEEPER);
    cluster.start(BROKER);
    let keytab = cluster.client("keytab");
    let cache = cluster.client("cache");
    cluster.await_open("quorum-provisioned", &keytab);
    cluster.format_controller();
    let tried = cluster.await_open(
        &format!("quorum-provisioned 3001 {}", cluster.file_flag(CONTROLLER)),
        &keytab,
    );
    assert_eq!(tried.nodes(), [CONTROLLER]);
    cluster.start(CONTROLLER);
    for client in [&keytab, &cache] {
        cluster.assert_accepted_by_kafkas_own_tool(client);
        cluster.assert_yes("doctor", client);
    }
    for stage in ["brokers-in-migration", "brokers-migrated", "finalized"] {
        if stage == "brokers-migrated" {
            assert_eq!(cluster.await_open("rollback", &cache).id(), "stop-controllers");
            let log = cluster.lab.log_text(ZOOKEEPER);
            assert!(
                log.contains("authenticationID=probe@LAB.TEST"),
                "kraft-check hasn't logged in to ZooKeeper"
            );
        }
        let gate = cluster.question(&format!("gate {stage}"), &keytab);
        operator::restart_next(&mut cluster.lab, &gate).expect("a restart");
        cluster.assert_yes(&format!("wait {stage} --timeout 60s"), &cache);
    }
}

impl Cluster {
    fn new() -> Self {
        let mut lab = Lab::new(&Distribution::fetch(KAFKA));
        let principals = ["probe", "kafka/localhost", "zookeeper/localhost"];
        let kdc = Kdc::start(&lab.folder().join("kdc"), lab.ports.take_local(), &principals);
        lab.jvm_option = Some(kdc.jvm_option());
        lab.is_verbose = true;
        let addresses = [ZOOKEEPER, BROKER, CONTROLLER]
            .map(|id| (id, lab.ports.take_local()))
            .into();
        let mut cluster = Self { kdc, lab, addresses };
        let jaas = format!(
            "Server {{ {} }};\nClient {{ {} }};\n",
            cluster.service("zookeeper/localhost"),
            cluster.service("kafka/localhost")
        );
        let login = format!(
            "-Djava.security.auth.login.config={}",
            cluster.write("jaas.conf", &jaas).display()
        );
        for (id, file) in [
            (ZOOKEEPER, cluster.zookeeper_properties()),
            (BROKER, cluster.broker_properties()),
            (CONTROLLER, cluster.controller_properties()),
        ] {
            let address = cluster.addresses[&id];
            cluster.lab.add_host(
                id,
                (id == BROKER).then_some(address),
                (id == CONTROLLER).then_some(address),
                &file,
            );
            cluster.lab.set_jvm_options(id, vec![login.clone()]);
        }
        cluster
    }

    fn write(&self, name: &str, text: &str) -> PathBuf {
        let file = self.lab.folder().join(name);
        fs::write(&file, text).expect("a written file");
        file
    }

    fn port(&self, id: i32) -> u16 {
        self.addresses[&id].port()
    }

    /// The login of a node.
    fn service(&self, principal: &str) -> String {
        let keytab = self.kdc.keytab(principal);
        let keytab = keytab.display();
        format!("{MODULE} useKeyTab=true storeKey=true keyTab=\"{keytab}\" principal=\"{principal}@LAB.TEST\";")
    }

    fn zookeeper_properties(&self) -> String {
        format!(
            "dataDir={}\nclientPort={}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n\
             authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n\
             enforce.auth.enabled=true\nenforce.auth.schemes=sasl\n",
            self.lab.data(ZOOKEEPER).display(),
            self.port(ZOOKEEPER)
        )
    }

    /// What all nodes of Kafka have in common.
    fn kafka_properties(&self, id: i32) -> String {
        let login = self.service("kafka/localhost");
        format!(
            "log.dirs={}\n\
             listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n\
             inter.broker.listener.name=SASL_PLAINTEXT\n\
             sasl.enabled.mechanisms=GSSAPI\nsasl.kerberos.service.name=kafka\n\
             sasl.mechanism.inter.broker.protocol=GSSAPI\nsasl.mechanism.controller.protocol=GSSAPI\n\
             listener.name.sasl_plaintext.gssapi.sasl.jaas.config={login}\n\
             listener.name.controller.gssapi.sasl.jaas.config={login}\n\
             zookeeper.connect=localhost:{}\noffsets.topic.replication.factor=1\n\
             log.cleaner.dedupe.buffer.size=2097152\n",
            self.lab.data(id).display(),
            self.port(ZOOKEEPER)
        )
    }

    fn broker_properties(&self) -> String {
        let port = self.port(BROKER);
        self.kafka_properties(BROKER)
            + &format!("broker.id=1\nlisteners=SASL_PLAINTEXT://localhost:{port}\ninter.broker.protocol.version=3.9\n")
    }

    fn controller_properties(&self) -> String {
        let port = self.port(CONTROLLER);
        self.kafka_properties(CONTROLLER)
            + &format!(
                "process.roles=controller\nnode.id={CONTROLLER}\nlisteners=CONTROLLER://localhost:{port}\n\
                 controller.listener.names=CONTROLLER\ncontroller.quorum.voters={CONTROLLER}@localhost:{port}\n\
                 zookeeper.metadata.migration.enable=true\n"
            )
    }

    /// Returns when the node listens.
    fn start(&mut self, id: i32) {
        self.lab.start(id);
        eventually(PATIENCE, || {
            assert_eq!(self.lab.exit_status(id), None, "{}", self.lab.log_text(id));
            TcpStream::connect(self.addresses[&id]).map_err(|error| format!("node {id}: {error}"))
        });
    }

    fn format_controller(&self) {
        let meta = fs::read_to_string(self.lab.data(BROKER).join("meta.properties")).expect("the broker has started");
        let cluster_id = meta
            .lines()
            .find_map(|line| line.strip_prefix("cluster.id="))
            .expect("a cluster id");
        self.lab.format(cluster_id, &[(CONTROLLER, Vec::new())]);
    }

    fn file_flag(&self, id: i32) -> String {
        format!("--server-properties {}", self.lab.file(id).display())
    }

    /// The same file for Kafka's tools and for kraft-check.
    fn client(&self, kind: &str) -> PathBuf {
        let options = if kind == "keytab" {
            let keytab = self.kdc.keytab("probe");
            format!(
                "useKeyTab=true storeKey=true keyTab=\"{}\" principal=\"probe@LAB.TEST\"",
                keytab.display()
            )
        } else {
            format!(
                "useTicketCache=true ticketCache=\"{}\"",
                self.kdc.ticket_cache().display()
            )
        };
        let text = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\nsasl.jaas.config={MODULE} {options};\n"
        );
        self.write(&format!("{kind}.properties"), &text)
    }

    fn assert_accepted_by_kafkas_own_tool(&self, client: &Path) {
        let mut java = self.lab.java(BROKER);
        java.args(["kafka.admin.BrokerApiVersionsCommand", "--bootstrap-server"]);
        java.arg(format!("localhost:{}", self.port(BROKER)))
            .arg("--command-config")
            .arg(client);
        let output = java.output().expect("java starts");
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(
            output.status.success() && text.contains("Metadata(3)"),
            "{}: {output:?}",
            client.display()
        );
    }

    fn question(&self, words: &str, client: &Path) -> String {
        format!(
            "{words} --expect-brokers 1 -b localhost:{} -C {CONTROLLER}@localhost:{} --command-config {}",
            self.port(BROKER),
            self.port(CONTROLLER),
            client.display()
        )
    }

    fn assert_yes(&self, words: &str, client: &Path) {
        let answer = self.lab.ask(&self.question(words, client));
        assert_eq!(answer["exit_code"], 0, "{answer:#}");
    }

    /// Returns the next action when the gate is open.
    fn await_open(&self, gate: &str, client: &Path) -> Action {
        let question = self.question(&format!("gate {gate}"), client);
        Action::first(&operator::await_open(&self.lab, &question).expect("a step"))
    }
}

//! The kinds of clusters, and how each is set up.

use std::fmt::Write as _;
use std::fs;

use fastrand::Rng;

use super::content::Content;
use super::deployment::{self, Deployment};
use super::past::{FIRST_GENERATED_ID, Past};
use crate::KAFKA;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::security::certificates::{Certificates, Form, STORE};
use crate::harness::security::clients::Client;
use crate::harness::security::password;

pub(super) const KAFKA_4: &str = "4.4.0";
/// The user of kraft-check in a cluster with ACLs.
pub(super) const USER: &str = "probe";
/// The user of the referees and the nodes.
pub(super) const SUPER_USER: &str = "User:ANONYMOUS";
/// Up to the last restart of a rough migration's three brokers.
pub(super) const ROUGH_STEPS: u64 = 6;
const RACKS: [&str; 3] = ["a", "b", "c"];

/// Nodes must survive a busy machine, and a first consumer group must not take long.
const COMMON: &str = "broker.session.timeout.ms=9000\nbroker.heartbeat.interval.ms=1000\n\
    initial.broker.registration.timeout.ms=180000\ncontrolled.shutdown.retry.backoff.ms=500\n\
    offsets.topic.num.partitions=3\n";

/// Kafka must notice a firewall soon.
const ROUGH: &str = "replica.lag.time.max.ms=10000\ncontroller.socket.timeout.ms=10000";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// The controllers are those of the migration.
    Zookeeper {
        servers: usize,
    },
    Kraft {
        release: &'static str,
        is_dynamic: bool,
    },
}

#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a separate choice")]
pub(super) struct Layout {
    pub(super) origin: Origin,
    pub(super) brokers: Vec<i32>,
    /// An id in both lists is a combined node.
    pub(super) controllers: Vec<i32>,
    /// The steps of the migration that come before the first disturbance.
    pub(super) migration_steps: u64,
    /// The same for the rollback that follows them. Without a rollback, the migration continues.
    pub(super) rollback_steps: Option<u64>,
    /// Whether questions have `-C`, even if the brokers know the controllers.
    pub(super) lists_controllers: bool,
    pub(super) racks: bool,
    pub(super) acls: bool,
    pub(super) tls: bool,
    pub(super) past: Past,
    /// Whether the migration meets firewalls, wrong files and emergencies. This needs a network namespace.
    pub(super) is_rough: bool,
    /// Whether the operator passes the next file of a node to the gate.
    pub(super) tries_files: bool,
}

impl Layout {
    pub(super) fn choose(random: &mut Rng) -> Self {
        let brokers: Vec<i32> = (1..=random.i32(3..=4)).collect();
        let separate = |count: i32| (11..11 + count).collect::<Vec<i32>>();
        let release = if random.bool() { KAFKA } else { KAFKA_4 };
        let kraft = Origin::Kraft {
            release,
            is_dynamic: random.bool(),
        };
        let zookeeper = Origin::Zookeeper {
            servers: if random.u8(..4) == 0 { 3 } else { 1 },
        };
        let few = if random.bool() { 1 } else { 3 };
        // The controllers start, each broker restarts twice, and then each controller.
        let before_finalizing = 1 + 2 * brokers.len() as u64;
        let (origin, controllers, migration_steps, rollback_steps) = match random.u8(..12) {
            0..2 => (zookeeper, separate(few), 0, None),
            2..4 => (zookeeper, separate(few), random.u64(1..=before_finalizing + 1), None),
            4 => (
                zookeeper,
                separate(few),
                random.u64(2..=before_finalizing),
                Some(random.u64(..4)),
            ),
            5..9 => (kraft, vec![1, 2, 3], 0, None),
            9..11 => (kraft, separate(few), 0, None),
            _ => (kraft, separate(5), 0, None),
        };
        Self {
            origin,
            brokers,
            controllers,
            migration_steps,
            rollback_steps,
            lists_controllers: random.bool(),
            racks: random.u8(..3) == 0,
            acls: random.u8(..4) == 0,
            tls: random.u8(..4) == 0,
            past: Past::default(),
            is_rough: false,
            tries_files: false,
        }
    }

    /// An old cluster on its way to KRaft.
    pub(super) fn choose_rough(random: &mut Rng) -> Self {
        let first = if random.u8(..3) == 0 { FIRST_GENERATED_ID } else { 1 };
        Self {
            origin: Origin::Zookeeper { servers: 1 },
            brokers: (first..first + 3).collect(),
            controllers: if random.u8(..3) == 0 {
                vec![11, 12, 13]
            } else {
                vec![11]
            },
            migration_steps: random.u64(..=ROUGH_STEPS),
            rollback_steps: None,
            past: Past::choose(random),
            is_rough: true,
            tries_files: random.bool(),
            ..Self::choose(random)
        }
    }

    /// A cluster with ACLs, whose migration meets episodes.
    pub(super) fn choose_careless(random: &mut Rng) -> Self {
        Self {
            brokers: vec![1, 2, 3],
            acls: true,
            past: Past::default(),
            is_rough: false,
            ..Self::choose_rough(random)
        }
    }

    pub(super) fn release(&self) -> &'static str {
        match self.origin {
            Origin::Zookeeper { .. } => KAFKA,
            Origin::Kraft { release, .. } => release,
        }
    }

    pub(super) fn rack(&self, broker: i32) -> Option<&'static str> {
        if !self.racks {
            return None;
        }
        let index = self.brokers.iter().position(|id| *id == broker)?;
        Some(RACKS[index % RACKS.len()])
    }

    /// Returns when the brokers list each other.
    pub(super) fn build(&self, content: &Content) -> Deployment {
        let kafka = Distribution::fetch(self.release());
        let mut lab = match self.origin {
            Origin::Zookeeper { servers } => Lab::plan_zookeeper(&kafka, servers, &self.brokers, ""),
            Origin::Kraft { is_dynamic, .. } => {
                let quorum = if is_dynamic { Quorum::Dynamic } else { Quorum::Static };
                Lab::plan_kraft(&kafka, &self.brokers, &self.controllers, quorum, |_| String::new())
            }
        };
        lab.is_verbose = true;
        let certificates = self.tls.then(|| Certificates::make(lab.folder().join("certificates")));
        let mut deployment = Deployment::new(lab, self.clone());
        for id in deployment.nodes() {
            deployment
                .lab
                .append(id, &format!("{COMMON}{}{}", self.authorizer(), content.lines(id)));
            if let Some(rack) = self.rack(id) {
                deployment.lab.append(id, &format!("broker.rack={rack}"));
            }
        }
        if self.acls || self.tls {
            self.add_secured_listeners(&mut deployment, certificates.as_ref());
        }
        for id in deployment.brokers().into_iter().filter(|_| self.is_rough) {
            deployment.lab.append(id, ROUGH);
        }
        self.past.before_start(&mut deployment);
        deployment.first_files = self
            .brokers
            .iter()
            .map(|id| (*id, fs::read_to_string(deployment.lab.file(*id)).expect("a file")))
            .collect();
        deployment.lab.boot();
        let nodes = deployment.nodes();
        // If the first leader of a dynamic quorum is replaced at once, a broker that has followed it truncates its log
        // and forgets the voters (observed on 4.4.0). It exits after initial.broker.registration.timeout.ms, and then
        // starts.
        deployment
            .await_ready(&nodes, 3 * deployment::PATIENCE)
            .unwrap_or_else(|error| panic!("no cluster: {error}"));
        deployment.lab.await_brokers();
        deployment
    }

    fn authorizer(&self) -> String {
        let class = match self.origin {
            _ if !self.acls => return String::new(),
            Origin::Zookeeper { .. } => "kafka.security.authorizer.AclAuthorizer",
            Origin::Kraft { .. } => "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        };
        format!("authorizer.class.name={class}\nsuper.users={SUPER_USER}\n")
    }

    /// Only kraft-check uses these listeners. The controllers have none.
    fn add_secured_listeners(&self, deployment: &mut Deployment, certificates: Option<&Certificates>) {
        let protocol = match (self.acls, self.tls) {
            (true, true) => "SASL_SSL",
            (true, false) => "SASL_PLAINTEXT",
            (false, _) => "SSL",
        };
        let mut lines = String::new();
        let mut client = Client::of(protocol);
        if self.acls {
            let _ = writeln!(
                lines,
                "listener.name.secured.sasl.enabled.mechanisms=PLAIN\nlistener.name.secured.plain.sasl.jaas.config=\
                 org.apache.kafka.common.security.plain.PlainLoginModule required user_{USER}=\"{}\";",
                password(USER)
            );
            client = client.by_password("PLAIN", USER);
        }
        if let Some(certificates) = certificates {
            let store = certificates.keys("node", Form::Pkcs12);
            let _ = writeln!(
                lines,
                "ssl.keystore.type=PKCS12\nssl.keystore.location={}\nssl.keystore.password={STORE}",
                store.display()
            );
            client = client.trusting(certificates, Form::Pem);
        }
        for id in deployment.brokers() {
            let address = deployment.lab.ports.take_local();
            let listeners = deployment.property(id, "listeners").expect("listeners");
            let map = deployment
                .property(id, "listener.security.protocol.map")
                .unwrap_or("PLAINTEXT:PLAINTEXT".to_owned());
            let own = format!(
                "listeners={listeners},SECURED://{address}\nlistener.security.protocol.map={map},SECURED:{protocol}"
            );
            deployment.lab.append(id, &format!("{lines}{own}"));
            deployment.secured_listeners.insert(id, address);
        }
        let write = |client: &Client, name| client.write_file(deployment.lab.folder(), name).display().to_string();
        deployment.login = format!(
            " --command-config {} --controller-command-config {}",
            write(&client, "client"),
            write(&Client::of("PLAINTEXT"), "controller-client")
        );
    }
}

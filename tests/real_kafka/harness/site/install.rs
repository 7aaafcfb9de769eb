//! Sets up the cluster of a [`Site`] as its owner would: files of root that Kafka may read, and a service on each host.

use std::fmt::Write as _;
use std::fs;

use support::programs::example;

use super::{OPERATOR, PLAIN_PORT, Site, file, host, partitions_on};
use crate::harness::ask;
use crate::harness::polling::{eventually, require};

pub(crate) const CHROOT: &str = "/kafka/production";

pub(crate) const SMALL: &str = "\
num.io.threads=8
num.network.threads=2
log.cleaner.enable=false
log.index.size.max.bytes=4096
auto.create.topics.enable=false
auto.leader.rebalance.enable=false
broker.heartbeat.interval.ms=500
log.retention.hours=72
";

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const TRUST: &str = "ssl.truststore.type=PEM\nssl.truststore.location=/srv/share/certificate.pem\n";

/// An independent referee: it notes each other node that doesn't listen when a restart begins. A file `hold` delays
/// the restart.
const BEFORE_RESTART: &str = r#"
for address in $(cat /srv/share/nodes); do
    (: </dev/tcp/$address) || echo "$1 restarts while $address is down" >>/srv/share/overlaps
done
while [ -e /srv/share/hold ]; do sleep 0.1; done
"#;

impl Site {
    pub(super) fn install(&self) {
        self.install_brokers();
        self.start_controllers();
    }

    pub(crate) fn install_brokers(&self) {
        fs::write(self.hosts.shared("before-restart"), BEFORE_RESTART).expect("a script");
        if self.layout.is_secured {
            self.make_certificate();
        }
        let rule = example("docs/loop.md", "## Setup", "text");
        for name in self.layout.names() {
            self.hosts.write(&name, "/etc/sudoers.d/kraft-check", &rule);
            self.configure_kraft_check(&name);
        }
        for number in 1..=self.layout.zookeepers {
            self.start_zookeeper(number);
        }
        for id in self.layout.brokers {
            self.start_broker(*id);
        }
        self.create_topic();
    }

    fn make_certificate(&self) {
        let names: Vec<String> = self.layout.names().iter().map(|name| format!("DNS:{name}")).collect();
        let script = format!(
            "cd /srv/share
             openssl req -x509 -newkey rsa:2048 -nodes -days 400 -subj /CN=node -addext subjectAltName={} \
                 -keyout key.pem -out certificate.pem
             cat key.pem certificate.pem >node.pem",
            names.join(",")
        );
        self.hosts.as_root(OPERATOR, &script);
    }

    fn configure_kraft_check(&self, name: &str) {
        let mut config = format!(
            "[clusters.production]\nbootstrap-server = 'b1:9092,b2:9092,b3:9092'\nbootstrap-controller = '{}'\n\
             expect-brokers = '1-{}'\n",
            self.voters(),
            self.layout.last_broker()
        );
        if self.layout.is_secured {
            config += "command-config = '/etc/kraft-check/client.properties'\n";
            let client = format!(
                "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n{TRUST}\
                 sasl.jaas.config={PLAIN} username=\"check\" password=\"check-hushhush\";\n"
            );
            self.hosts.write(name, "/etc/kraft-check/client.properties", &client);
        }
        self.hosts.write(name, "/etc/kraft-check/config.toml", &config);
    }

    pub(crate) fn voters(&self) -> String {
        let voters = self
            .layout
            .controllers
            .iter()
            .map(|id| format!("{id}@{}:9093", host(*id)));
        voters.collect::<Vec<_>>().join(",")
    }

    pub(crate) fn zookeeper_connect(&self) -> String {
        let servers = (1..=self.layout.zookeepers).map(|number| format!("zk{number}:2181"));
        servers.collect::<Vec<_>>().join(",") + CHROOT
    }

    fn start_zookeeper(&self, number: u8) {
        let mut text = "dataDir=/var/lib/kafka/zookeeper\nclientPort=2181\ntickTime=1000\ninitLimit=30\nsyncLimit=10\n\
                        admin.enableServer=false\n"
            .to_owned();
        if self.layout.zookeepers > 1 {
            for other in 1..=self.layout.zookeepers {
                let _ = writeln!(text, "server.{other}=zk{other}:2888:3888");
            }
        }
        let name = format!("zk{number}");
        self.hosts.write(&name, "/etc/kafka/zookeeper.properties", &text);
        let command = "zookeeper-server-start.sh /etc/kafka/zookeeper.properties";
        self.hosts.add_service(&name, "zookeeper", command);
        let start = format!(
            "install -d -o kafka /var/lib/kafka/zookeeper
             echo {number} >/var/lib/kafka/zookeeper/myid
             systemctl start zookeeper"
        );
        self.hosts.as_root(&name, &start);
    }

    /// The tests write their records through a second listener, which needs no login.
    fn start_broker(&self, id: i32) {
        let protocol = if self.layout.is_secured {
            "SASL_SSL"
        } else {
            "PLAINTEXT"
        };
        let mut text = format!(
            "broker.id={id}\nlog.dirs=/var/lib/kafka/data\n{SMALL}inter.broker.listener.name={protocol}\n\
             zookeeper.connect={}\nzookeeper.connection.timeout.ms=90000\nbroker.rack=rack-{}\n",
            self.zookeeper_connect(),
            id % 3
        );
        if self.layout.is_secured {
            let _ = write!(
                text,
                "listeners=SASL_SSL://b{id}:9092,PLAINTEXT://b{id}:{PLAIN_PORT}\n\
                 authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n{}",
                security()
            );
        } else {
            let _ = writeln!(text, "listeners=PLAINTEXT://b{id}:9092");
        }
        self.hosts.write(&host(id), file(id), &text);
        if id == 2 {
            let link = "mv /etc/kafka/server.properties /srv; ln -s /srv/server.properties /etc/kafka";
            self.hosts.as_root(&host(id), link);
        }
        self.start_kafka(id);
    }

    fn start_kafka(&self, id: i32) {
        let command = format!("kafka-server-start.sh {}", file(id));
        self.hosts.add_service(&host(id), self.layout.service(id), &command);
        let protect = format!("chown root:kafka {0}; chmod 640 {0}", file(id));
        self.hosts.as_root(&host(id), &protect);
        self.systemctl("start", id);
    }

    fn create_topic(&self) {
        self.until("health", 0);
        if self.layout.is_secured {
            let allow = "kafka-acls.sh --bootstrap-server b1:9092 --command-config /etc/kraft-check/client.properties \
                         --add --allow-principal User:ANONYMOUS --operation All --topic orders";
            self.hosts.as_root(OPERATOR, allow);
        }
        let topics = [("orders".to_owned(), partitions_on(self.layout.brokers), Some(2))];
        let controller = ask::metadata(self.broker(1)).expect("metadata").controller_id.0;
        ask::create_placed_topics(self.broker(controller), &topics).expect("a topic");
        eventually(super::PATIENCE, || {
            require(self.is_in_sync(), || "the topic isn't ready".to_owned())
        });
    }

    /// Gives the controllers empty disks, and the files and format commands of the first gate.
    pub(crate) fn start_controllers(&self) {
        let directory = format!("/var/lib/kafka/{}", self.layout.directory_of_controller());
        // A busy machine must not move the leader.
        let mut lines = format!("log.dirs={directory}\ncontroller.quorum.fetch.timeout.ms=8000\n");
        if self.layout.is_secured {
            lines += &security();
        }
        for id in self.layout.controllers.iter().copied() {
            let name = host(id);
            self.hosts.write(&name, "/tmp/lines", &lines);
            self.hosts.as_root(&name, &format!("rm -rf {directory}"));
            let gate = format!(
                "gate quorum-provisioned {id} --server-properties /tmp/lines -o properties={}",
                file(id)
            );
            let answer = self.until_on(&name, &gate, 0);
            self.run_commands(&name, &answer["next_actions"][0]);
            self.hosts.as_root(&name, &format!("chown -R kafka:kafka {directory}"));
        }
        for id in self.layout.controllers {
            self.start_kafka(*id);
        }
        self.expect_running(&self.layout.nodes());
        self.until("stage quorum-provisioned --health", 0);
    }
}

/// The lines that brokers and controllers share. No gate can write a keystore or a login.
fn security() -> String {
    let users = "user_node=\"node-hushhush\" user_check=\"check-hushhush\"";
    let login = format!("{PLAIN} username=\"node\" password=\"node-hushhush\" {users};");
    format!(
        "{TRUST}ssl.keystore.type=PEM\nssl.keystore.location=/srv/share/node.pem\n\
         super.users=User:node;User:check\nsasl.enabled.mechanisms=PLAIN\n\
         sasl.mechanism.inter.broker.protocol=PLAIN\nsasl.mechanism.controller.protocol=PLAIN\n\
         listener.name.sasl_ssl.plain.sasl.jaas.config={login}\n\
         listener.name.controller.plain.sasl.jaas.config={login}\n"
    )
}

//! A cluster whose brokers have every setting that the controllers take over, and what its users observe.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::harness::cluster::Cluster;
use support::programs::java_17;

use crate::harness::distribution::Distribution;
use crate::harness::lab::PLUG_INS;
use crate::harness::node::Node;
use crate::harness::polling::eventually;
use crate::harness::security::certificates::STORE;
use crate::harness::security::clients::Client;
use crate::harness::security::password;
use crate::harness::{ask, tools};

/// Kafka reports only that these are set.
const HIDDEN: [(&str, &str); 5] = [
    ("allow.everyone.if.no.acl.found", "true"),
    ("delegation.token.secret.key", "token-hushhush"),
    ("super.users", "User:ANONYMOUS"),
    ("zookeeper.ssl.keystore.password", STORE),
    ("zookeeper.ssl.truststore.password", STORE),
];
/// The authorizer and `default.replication.factor` are those of every cluster with ACLs.
const SETTINGS: &str = "\
delegation.token.secret.key=token-hushhush
super.users=User:ANONYMOUS
num.partitions=6
min.insync.replicas=2
delete.topic.enable=false
create.topic.policy.class.name=TestPolicy
alter.config.policy.class.name=TestPolicy
client.quota.callback.class=TestPolicy
delegation.token.max.lifetime.ms=86400000
delegation.token.expiry.time.ms=43200000
delegation.token.expiry.check.interval.ms=1800000
unclean.leader.election.enable=true
auto.leader.rebalance.enable=false
leader.imbalance.check.interval.seconds=77
broker.session.timeout.ms=9500
principal.builder.class=org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder
controller.quota.window.num=12
controller.quota.window.size.seconds=2
sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.outside.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
";

/// The second listener requires a login.
pub(crate) fn of_broker(node: &Node) -> String {
    let listeners = format!("PLAINTEXT://{},OUTSIDE://{}", node.address, node.second_listener);
    format!(
        "listeners={listeners}\n\
         advertised.listeners={listeners}\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTSIDE:SASL_PLAINTEXT\n\
         inter.broker.listener.name=PLAINTEXT\n{SETTINGS}"
    )
}

pub(crate) fn compile_policy(kafka: &Distribution, cluster: &Path) {
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/real_kafka/harness/TestPolicy.java");
    let mut compiler = Command::new(java_17("javac"));
    compiler
        .arg("-cp")
        .arg(kafka.class_path())
        .arg("-d")
        .arg(cluster.join(PLUG_INS))
        .arg(source);
    let output = compiler.output().expect("javac starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Creates a user with a quota, and a setting for all brokers.
pub(crate) fn prepare(kafka: &Distribution, cluster: &Cluster) {
    let login = format!("SCRAM-SHA-256=[iterations=4096,password={}]", password("nobody"));
    for words in [
        [
            "--entity-type",
            "users",
            "--entity-name",
            "nobody",
            "--add-config",
            &login,
        ],
        [
            "--entity-type",
            "users",
            "--entity-name",
            "nobody",
            "--add-config",
            "consumer_byte_rate=12345678",
        ],
        [
            "--entity-type",
            "brokers",
            "--entity-default",
            "--alter",
            "--add-config",
            "message.max.bytes=1234567",
        ],
    ] {
        let servers = cluster.bootstrap_servers();
        let words = [&["--bootstrap-server", &servers, "--alter"], &words[..]].concat();
        let output = tools::output(kafka, cluster, "kafka.admin.ConfigCommand", &words);
        assert!(output.contains("Completed updating"), "{words:?}: {output}");
    }
}

/// The file of a new controller, as `gate quorum-provisioned` prints it. A person looks up what Kafka hides.
pub(crate) fn printed_file(actions: &Value, id: i32, data: &Path) -> String {
    let node = format!("controller/{id}");
    let actions = actions.as_array().expect("a list");
    let action = actions
        .iter()
        .find(|action| action["nodes"][0] == *node)
        .expect("a file for each controller");
    println!("{action:#}");
    let value = |name: &str, value: &Value| match value.as_str().expect("a value") {
        "<empty directory>" => data.display().to_string(),
        hidden if hidden.starts_with('<') => {
            let known = HIDDEN.iter().find(|(other, _)| *other == name);
            known
                .unwrap_or_else(|| panic!("{name} isn't hidden: {hidden}"))
                .1
                .to_owned()
        }
        value => value.to_owned(),
    };
    let properties = action["config"]["set"].as_object().expect("properties");
    let lines: Vec<String> = properties
        .iter()
        .map(|(name, text)| format!("{name}={}", value(name, text)))
        .collect();
    lines.join("\n")
}

/// What a user without any ACL observes. `when` makes the names of new topics unique.
pub(crate) fn observe(kafka: &Distribution, cluster: &Cluster, when: &str) -> BTreeMap<&'static str, String> {
    let client = Client::of("SASL_PLAINTEXT").by_password("SCRAM-SHA-256", "nobody");
    let client = client.write_file(cluster.folder(), "nobody");
    let server = cluster.second_endpoint(1).to_string();
    let topic = format!("plain-{when}");
    let forbidden = format!("forbidden-{when}");
    let run = |class: &str, words: &[&str]| {
        let login = [
            "--bootstrap-server",
            &server,
            "--command-config",
            client.to_str().expect("a plain path"),
        ];
        tools::output(kafka, cluster, class, &[&login, words].concat())
    };
    let topics = |words: &[&str]| run("org.apache.kafka.tools.TopicCommand", words);
    let configs = |words: &[&str]| run("kafka.admin.ConfigCommand", words);
    let token = ["--create", "--max-life-time-period", "-1"];
    let of_topic = ["--entity-type", "topics", "--entity-name", topic.as_str()];
    let created = topics(&["--create", "--topic", &topic]);
    BTreeMap::from([
        ("create", has(&created, "Created topic")),
        ("partitions and replicas", shape(cluster, &topic)),
        (
            "create a forbidden topic",
            has(&topics(&["--create", "--topic", &forbidden]), "this name is forbidden"),
        ),
        (
            "delete",
            has(&topics(&["--delete", "--topic", &topic]), "deletion is disabled"),
        ),
        (
            "forbidden value",
            has(
                &configs(&[&["--alter", "--add-config", "retention.ms=666"], &of_topic[..]].concat()),
                "this value is forbidden",
            ),
        ),
        (
            "delegation token",
            has(
                &run("org.apache.kafka.tools.DelegationTokenCommand", &token),
                "User:nobody",
            ),
        ),
        ("quota", configs(&["--describe", "--entity-type", "users"])),
        (
            "setting for all brokers",
            configs(&["--describe", "--entity-type", "brokers", "--entity-default"]),
        ),
    ])
}

/// Numbers of partitions and replicas. Brokers learn of a new topic a moment after its creation.
fn shape(cluster: &Cluster, topic: &str) -> String {
    eventually(tools::LIMIT, || {
        let metadata = ask::metadata(cluster.any_broker()).expect("metadata");
        let found = metadata
            .topics
            .iter()
            .find(|it| it.name.as_ref().is_some_and(|name| name.as_str() == topic));
        let found = found.ok_or_else(|| format!("no topic {topic}"))?;
        Ok(format!(
            "{} and {}",
            found.partitions.len(),
            found.partitions[0].replica_nodes.len()
        ))
    })
}

fn has(output: &str, text: &str) -> String {
    // The whole output explains a failed comparison.
    if output.contains(text) {
        text.to_owned()
    } else {
        output.to_owned()
    }
}

//! Runs Kafka's own command-line tools.

use std::fmt::Write as _;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::harness::binary;
use crate::harness::cluster::Cluster;
use crate::harness::distribution::Distribution;
use crate::harness::jvm::{Jvm, mortal};
use crate::harness::lab::PLUG_INS;

pub(crate) const LIMIT: Duration = Duration::from_mins(1);

pub(crate) struct Move<'a> {
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    pub(crate) replicas: Vec<i32>,
}

impl Move<'_> {
    pub(crate) fn begin(&self, kafka: &Distribution, cluster: &Cluster, bytes_per_second: u32) {
        self.reassign(
            kafka,
            cluster,
            &["--execute", "--throttle", &bytes_per_second.to_string()],
        );
    }

    pub(crate) fn cancel(&self, kafka: &Distribution, cluster: &Cluster) {
        self.reassign(kafka, cluster, &["--cancel"]);
    }

    fn reassign(&self, kafka: &Distribution, cluster: &Cluster, words: &[&str]) {
        let Self {
            topic,
            partition,
            replicas,
        } = self;
        let replicas = replicas.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
        let file = cluster.folder().join("move.json");
        let text = format!(
            "{{\"version\":1,\"partitions\":[{{\"topic\":\"{topic}\",\"partition\":{partition},\"replicas\":[{replicas}]}}]}}"
        );
        fs::write(&file, text).expect("a written file");
        let file = file.to_str().expect("a plain path");
        let servers = cluster.bootstrap_servers();
        let own = ["--bootstrap-server", &servers, "--reassignment-json-file", file];
        let class = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";
        let tool = start(kafka, cluster, class, &[&own[..], words].concat());
        tool.finish(LIMIT)
            .unwrap_or_else(|error| panic!("{words:?}: {error}\n{}", log(cluster)));
    }
}

pub(crate) fn produce(kafka: &Distribution, cluster: &Cluster, topic: &str, records: u32) {
    let producer = load(kafka, cluster, topic, records, -1);
    producer
        .finish(LIMIT)
        .unwrap_or_else(|error| panic!("{error}\n{}", log(cluster)));
}

/// Reads a topic from the beginning, and returns the number of records. Stops after this many.
pub(crate) fn consume(kafka: &Distribution, cluster: &Cluster, topic: &str, most: u32) -> u32 {
    let servers = cluster.bootstrap_servers();
    let most = most.to_string();
    let words = [
        "--bootstrap-server",
        &servers,
        "--topic",
        topic,
        "--messages",
        &most,
        "--hide-header",
    ];
    // The first consumer waits until Kafka has created __consumer_offsets, which can exceed the default of 10 seconds.
    let words = [&words[..], &["--timeout", "30000"]].concat();
    let consumer = start(kafka, cluster, "org.apache.kafka.tools.ConsumerPerformance", &words);
    consumer
        .finish(LIMIT)
        .unwrap_or_else(|error| panic!("{error}\n{}", log(cluster)));
    let log = log(cluster);
    // Start, end, megabytes, megabytes per second, records, and others.
    let figures = log
        .lines()
        .rev()
        .map(|line| line.split(", ").collect::<Vec<_>>())
        .find(|line| line.len() > 5);
    figures
        .and_then(|figures| figures[4].parse().ok())
        .unwrap_or_else(|| panic!("no consumer statistics: {log}"))
}

/// Starts a producer with records of 1 kB, which writes each of them once. `a_second` is the rate, and −1 means
/// unlimited.
pub(crate) fn load(kafka: &Distribution, cluster: &Cluster, topic: &str, records: u32, a_second: i32) -> Jvm {
    let mut words = String::new();
    let _ = write!(
        words,
        "--topic {topic} --num-records {records} --throughput {a_second} --record-size 1000"
    );
    let _ = write!(
        words,
        " --producer-props acks=all enable.idempotence=true bootstrap.servers={}",
        cluster.bootstrap_servers()
    );
    let words: Vec<&str> = words.split(' ').collect();
    start(kafka, cluster, "org.apache.kafka.tools.ProducerPerformance", &words)
}

/// Decodes a metadata log file with Kafka's own tool, one record per line.
pub(crate) fn dump(kafka: &Distribution, file: &Path) -> String {
    let mut java = kafka.java(128);
    java.arg("-cp")
        .arg(kafka.class_path())
        .args([kafka.decoder(), "--cluster-metadata-decoder", "--files"])
        .arg(file);
    let said = file.with_added_extension("dump");
    Jvm::start(java, &said)
        .finish(LIMIT)
        .unwrap_or_else(|error| panic!("{}: {error}", said.display()));
    let said = fs::read_to_string(said).expect("the output of Kafka's decoder");
    said.lines()
        .filter(|line| line.starts_with("| "))
        .fold(String::new(), |records, line| records + line + "\n")
}

/// Runs a `kafka-acls.sh` command that `doctor` printed, with the client properties of an admin.
pub(crate) fn grants(kafka: &Distribution, cluster: &Cluster, line: &str, admin: &Path) {
    let words = shlex::split(line).expect("a valid shell command");
    assert_eq!(words[0], "kafka-acls.sh");
    let admin = admin.to_str().expect("a plain path");
    let words: Vec<&str> = words[1..]
        .iter()
        .map(|word| if word == "admin.properties" { admin } else { word })
        .collect();
    let tool = start(kafka, cluster, "kafka.admin.AclCommand", &words);
    tool.finish(LIMIT)
        .unwrap_or_else(|error| panic!("{line}: {error}\n{}", log(cluster)));
}

/// Kafka's scripts, and the classes that they start.
pub(crate) fn scripts(kafka: &Distribution) -> [(&'static str, &'static str); 10] {
    let (acls, configs) = if kafka.minor() == "4.4" {
        (
            "org.apache.kafka.tools.AclCommand",
            "org.apache.kafka.tools.ConfigCommand",
        )
    } else {
        ("kafka.admin.AclCommand", "kafka.admin.ConfigCommand")
    };
    [
        ("kafka-acls.sh", acls),
        ("kafka-cluster.sh", "org.apache.kafka.tools.ClusterTool"),
        ("kafka-configs.sh", configs),
        ("kafka-features.sh", "org.apache.kafka.tools.FeatureCommand"),
        (
            "kafka-leader-election.sh",
            "org.apache.kafka.tools.LeaderElectionCommand",
        ),
        (
            "kafka-metadata-quorum.sh",
            "org.apache.kafka.tools.MetadataQuorumCommand",
        ),
        (
            "kafka-reassign-partitions.sh",
            "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
        ),
        ("kafka-storage.sh", "kafka.tools.StorageTool"),
        ("kafka-topics.sh", "org.apache.kafka.tools.TopicCommand"),
        (
            "zookeeper-shell.sh",
            "org.apache.zookeeper.ZooKeeperMainWithTlsSupportForKafka -server",
        ),
    ]
}

/// Pastes a command that kraft-check printed into a shell.
pub(crate) fn run(kafka: &Distribution, cluster: &Cluster, line: &str) {
    run_in(kafka, cluster.folder(), &cluster.lab().with_zookeeper_login(line));
}

pub(crate) fn run_in(kafka: &Distribution, folder: &Path, line: &str) {
    try_in(kafka, folder, line, LIMIT).unwrap_or_else(|error| panic!("{error}"));
}

/// The error has the output of the command.
pub(crate) fn try_in(kafka: &Distribution, folder: &Path, line: &str, limit: Duration) -> Result<(), String> {
    let function = |(script, class): (&str, &str)| {
        let java = tool(kafka, folder, class);
        let words = [java.get_program()]
            .into_iter()
            .chain(java.get_args())
            .map(|word| word.to_str().expect("text"));
        format!(
            "{script}() {{ {} \"$@\"; }}\n",
            shlex::try_join(words).expect("plain words")
        )
    };
    let binary = shlex::try_quote(binary::path().to_str().expect("text"))
        .expect("a plain path")
        .into_owned();
    let functions = scripts(kafka).map(function).concat() + &format!("kraft-check() {{ env -i {binary} \"$@\"; }}\n");
    let mut bash = mortal("bash");
    bash.current_dir(folder)
        .args(["-o", "pipefail", "-c", &(functions + line)]);
    let log = folder.join("tools.log");
    let output = || fs::read_to_string(&log).unwrap_or_default();
    let before = output().len();
    let result = Jvm::start(bash, &log).finish(limit);
    result.map_err(|error| format!("{line}: {error}\n{}", output().get(before..).unwrap_or_default()))
}

/// Connects to a broker with Kafka's own client and this `client.properties`.
pub(crate) fn list_api_versions(kafka: &Distribution, cluster: &Cluster, server: SocketAddr, client: &Path) -> Jvm {
    let client = client.to_str().expect("a plain path");
    let words = ["--bootstrap-server", &server.to_string(), "--command-config", client];
    start(kafka, cluster, "kafka.admin.BrokerApiVersionsCommand", &words)
}

/// Returns the id and the HMAC of the token.
pub(crate) fn delegation_token(
    kafka: &Distribution,
    cluster: &Cluster,
    server: SocketAddr,
    client: &Path,
) -> (String, String) {
    let client = client.to_str().expect("a plain path");
    let words = [
        "--create",
        "--max-life-time-period",
        "-1",
        "--command-config",
        client,
        "--bootstrap-server",
    ];
    let server = server.to_string();
    let tool = start(
        kafka,
        cluster,
        "org.apache.kafka.tools.DelegationTokenCommand",
        &[&words[..], &[server.as_str()]].concat(),
    );
    tool.finish(LIMIT)
        .unwrap_or_else(|error| panic!("{error}\n{}", log(cluster)));
    let log = log(cluster);
    let token = log
        .lines()
        .rev()
        .find(|line| line.contains("User:"))
        .unwrap_or_else(|| panic!("no token: {log}"));
    let mut words = token.split_ascii_whitespace().map(ToOwned::to_owned);
    (words.next().expect("an id"), words.next().expect("an HMAC"))
}

/// Returns the output of a tool, which may fail.
pub(crate) fn output(kafka: &Distribution, cluster: &Cluster, class: &str, words: &[&str]) -> String {
    let before = log(cluster).len();
    // The output tells why it failed.
    let _ = start(kafka, cluster, class, words).finish(LIMIT);
    log(cluster).split_off(before)
}

fn start(kafka: &Distribution, cluster: &Cluster, class: &str, words: &[&str]) -> Jvm {
    let mut java = tool(kafka, cluster.folder(), class);
    java.args(words);
    Jvm::start(java, &cluster.folder().join("tools.log"))
}

fn tool(kafka: &Distribution, folder: &Path, class: &str) -> Command {
    let mut java = kafka.java(128);
    // The policy of the nodes, if they have one.
    let classes = format!("{}:{}", kafka.class_path().display(), folder.join(PLUG_INS).display());
    java.arg("-cp").arg(classes).args(class.split(' '));
    java
}

pub(crate) fn log(cluster: &Cluster) -> String {
    fs::read_to_string(cluster.folder().join("tools.log")).unwrap_or_default()
}

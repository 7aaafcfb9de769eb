//! The Prometheus JMX exporter of every Kafka node, in the configurations that operators use.
//! The parser for its output is independent of the code under test.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

const LIMIT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flavour {
    /// Agent 0.20.0 with the rule `.*`. The bean name is a label, and the labels end with a comma.
    Plain,
    /// Agent 1.0.1 with the rule `.*` and lower-case family names.
    Lowercase,
    /// Agent 0.20.0 with one family per bean, like the exporter's own example for Kafka.
    FamilyPerBean,
    /// Like `Plain`, but with every bean, which makes a response of one megabyte.
    Ungated,
    /// One family per bean in the original spelling, with the attribute as suffix.
    ValueSuffix,
    /// One family per bean, without the bean type: `kafka_controller_ZkMigrationState`.
    Short,
    /// Like `Short`, in lower case.
    ShortLowercase,
    /// Names chosen by hand: `kafka_controller_zk_migration_state`.
    Snake,
    /// Agent 1.0.1 with the names of `FamilyPerBean` and without a metric type.
    Untyped,
    /// The state has the custom name `migration_phase{what="state"}`. All other names keep the original spelling.
    Renamed,
    /// Like `FamilyPerBean`, without the state.
    WithoutState,
    /// The rules of cp-ansible for beans with labels.
    CpAnsible,
    /// The rules of Strimzi until August 2026 for counters with labels, which `kafka-2_0_0.yml` of the exporter has,
    /// too.
    Strimzi,
}

impl Flavour {
    /// The defaults, assigned to the nodes in turn.
    pub(crate) const USUAL: &'static [Self] = &[Self::Plain, Self::Lowercase, Self::FamilyPerBean];

    /// The two release lines differ in configuration and output.
    pub(crate) fn agent(self) -> &'static str {
        match self {
            Self::Lowercase | Self::Untyped | Self::Strimzi => "jmx_prometheus_javaagent-1.0.1.jar",
            _ => "jmx_prometheus_javaagent-0.20.0.jar",
        }
    }

    pub(crate) fn configuration(self) -> String {
        let beans = if matches!(self, Self::Lowercase | Self::Untyped) {
            "includeObjectNames"
        } else {
            "whitelistObjectNames"
        };
        let few = format!(
            "{beans}:\n\
             - \"kafka.controller:*\"\n\
             - \"kafka.server:type=ReplicaManager,*\"\n\
             - \"kafka.server:type=raft-metrics\"\n\
             - \"kafka.server:type=broker-metadata-metrics\"\n"
        );
        let lowercase = "lowercaseOutputName: true\n";
        match self {
            Self::Ungated => EVERYTHING.to_owned(),
            Self::Plain => few + EVERYTHING,
            Self::Lowercase => few + lowercase + EVERYTHING,
            Self::FamilyPerBean => few + lowercase + "rules:\n" + &rule(ANY, "kafka_$1_$2_$3") + "  type: GAUGE\n",
            Self::Untyped => few + lowercase + "rules:\n" + &rule(ANY, "kafka_$1_$2_$3"),
            Self::ValueSuffix => few + "rules:\n" + &rule(ANY, "kafka_$1_$2_$3_Value"),
            Self::Short => few + "rules:\n" + &rule(ANY, "kafka_$1_$3"),
            Self::ShortLowercase => few + lowercase + "rules:\n" + &rule(ANY, "kafka_$1_$3"),
            Self::Snake => few + "rules:\n" + &SNAKE.map(|(bean, name)| rule(&of_controller(bean), name)).concat(),
            Self::Renamed => {
                let state = rule(&of_controller("ZkMigrationState"), "migration_phase");
                few + "rules:\n" + &state + "  labels:\n    what: state\n" + &rule(ANY, "kafka_$1_$2_$3")
            }
            Self::WithoutState => {
                let but_the_state = "kafka.(\\w+)<type=(.+), name=((?!ZkMigrationState).+)><>Value";
                few + lowercase + "rules:\n" + &rule(but_the_state, "kafka_$1_$2_$3")
            }
            Self::CpAnsible => {
                let rule = rule(&with_two_labels("(.+)"), "kafka_$1_$2_$3") + TWO_LABELS;
                format!("{lowercase}lowercaseOutputLabelNames: true\nrules:\n{rule}")
            }
            Self::Strimzi => {
                let rule = rule(&with_two_labels("(.+)PerSec\\w*"), "kafka_$1_$2_$3_total") + "  type: COUNTER\n";
                format!("{lowercase}rules:\n{rule}{TWO_LABELS}")
            }
        }
    }
}

const EVERYTHING: &str = "rules:\n- pattern: \".*\"\n";

const ANY: &str = "kafka.(\\w+)<type=(.+), name=(.+)><>Value";

const TWO_LABELS: &str = "  labels:\n    \"$4\": \"$5\"\n    \"$6\": \"$7\"\n";

fn with_two_labels(name: &str) -> String {
    format!("kafka.(\\w+)<type=(.+), name={name}, (.+)=(.+), (.+)=(.+)><>Count")
}

const SNAKE: [(&str, &str); 3] = [
    ("ZkMigrationState", "kafka_controller_zk_migration_state"),
    ("MigratingZkBrokerCount", "kafka_controller_migrating_zk_broker_count"),
    ("ActiveControllerCount", "kafka_controller_active_controller_count"),
];

fn of_controller(bean: &str) -> String {
    format!("kafka.controller<type=KafkaController, name={bean}><>Value")
}

fn rule(pattern: &str, name: &str) -> String {
    format!("- pattern: {pattern}\n  name: {name}\n")
}

pub(crate) fn scrape(exporter: SocketAddr) -> io::Result<String> {
    let mut stream = TcpStream::connect_timeout(&exporter, LIMIT)?;
    stream.set_read_timeout(Some(LIMIT))?;
    stream.set_write_timeout(Some(LIMIT))?;
    // With HTTP/1.0 the server closes the connection and doesn't use chunked encoding.
    write!(
        stream,
        "GET /metrics HTTP/1.0\r\nHost: {exporter}\r\nAccept: text/plain\r\n\r\n"
    )?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    match answer.split_once("\r\n\r\n") {
        Some((head, body)) if head.lines().next().is_some_and(|line| line.contains(" 200")) => Ok(body.to_owned()),
        _ => Err(io::Error::other(format!("not a metrics response: {answer:.80?}"))),
    }
}

/// Finds a controller gauge such as `ZkMigrationState`, whatever the flavour.
pub(crate) fn gauge(scrape: &str, name: &str) -> Option<f64> {
    let wanted = name.to_lowercase();
    let mut values = scrape.lines().filter_map(|line| {
        let (series, value) = line.rsplit_once(' ')?;
        let series = series.to_lowercase().replace('_', "");
        let series = series.strip_prefix("kafkacontroller").or_else(|| {
            // The only gauge with a custom name, see `Flavour::Renamed`.
            series
                .starts_with("migrationphase{what=\"state\"")
                .then_some("zkmigrationstate")
        })?;
        let series = series.strip_prefix("kafkacontroller").unwrap_or(series);
        let labelled = series.contains(&format!("name=\"{wanted}\""));
        let named = series.strip_suffix("value").unwrap_or(series) == wanted;
        (labelled || named).then(|| value.parse().ok())?
    });
    values.next()
}

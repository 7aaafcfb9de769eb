//! Files of environment variables, which a container image translates to `server.properties`. The sources are
//! `KafkaDockerWrapper.scala`, `configure` of confluentinc/kafka-images, and `libkafka.sh` of bitnami/containers.

use super::settings::{ADVERTISED_LISTENERS, CLUSTER_ID, FROM_IMAGE, LISTENERS, LOG_DIRS, Listener, items};
use super::{Entry, ServerProperties, physical_lines, without_end};
use crate::kafka::client_properties::java_properties::{latin1, parse};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Image {
    /// Confluent's image has the same names.
    Apache,
    Bitnami,
}

/// After `KAFKA_`, these names configure the JVM or its logging. So does every name that ends in `_OPTS`.
const OF_JVM: [&str; 5] = [
    "VERSION",
    "LOG4J_ROOT_LOGLEVEL",
    "LOG4J_LOGGERS",
    "TOOLS_LOG4J_LOGLEVEL",
    "JMX_HOSTNAME",
];
/// Bitnami's image also takes these without `CFG_`.
const ALIASES: [&str; 8] = [
    "ADVERTISED_LISTENERS",
    "BROKER_ID",
    "INTER_BROKER_LISTENER_NAME",
    "LISTENERS",
    "LISTENER_SECURITY_PROTOCOL_MAP",
    "LOG_DIRS",
    "NODE_ID",
    "ZOOKEEPER_CONNECT",
];
/// The only setting with capital letters.
const SOCKET: &str = "zookeeper.clientCnxnSocket";
/// Bitnami's image begins with Kafka's sample file.
const OF_SAMPLE: [&str; 6] = [
    "num.",
    "socket.",
    "log.retention.",
    "log.segment.",
    "offsets.topic.",
    "transaction.state.",
];

impl Image {
    /// `None` for a properties file.
    pub(super) fn of(bytes: &[u8]) -> Option<Self> {
        let text = latin1(bytes);
        let names: Vec<&str> = text.lines().filter_map(assignment).map(|(name, _)| name).collect();
        if names.iter().any(|name| super::is_needed(name.trim())) {
            None
        } else if names.iter().any(|name| name.starts_with("KAFKA_CFG_")) {
            Some(Self::Bitnami)
        } else {
            names
                .iter()
                .any(|name| name.starts_with("KAFKA_"))
                .then_some(Self::Apache)
        }
    }

    fn special_names(self) -> [(&'static str, &'static str); 2] {
        match self {
            Self::Apache => [
                ("CLUSTER_ID", CLUSTER_ID),
                ("KAFKA_ZOOKEEPER_CLIENT_CNXN_SOCKET", SOCKET),
            ],
            Self::Bitnami => [
                ("KAFKA_KRAFT_CLUSTER_ID", CLUSTER_ID),
                ("KAFKA_CFG_ZOOKEEPER_CLIENTCNXNSOCKET", SOCKET),
            ],
        }
    }

    /// `None` if the variable doesn't become a setting.
    fn setting(self, variable: &str) -> Option<String> {
        if let Some((_, name)) = self.special_names().into_iter().find(|(known, _)| *known == variable) {
            return Some(name.to_owned());
        }
        let rest = variable.strip_prefix("KAFKA_")?;
        let dotted = |name: &str| name.to_ascii_lowercase().replace('_', ".");
        let name = match self {
            Self::Apache if OF_JVM.contains(&rest) || rest.ends_with("_OPTS") => return None,
            Self::Apache => dotted(rest).replace("...", "-").replace("..", "_"),
            Self::Bitnami => {
                let name = dotted(rest.strip_prefix("CFG_").or(ALIASES.contains(&rest).then_some(rest))?);
                name.replace("sasl.ssl", "sasl_ssl")
                    .replace("sasl.plaintext", "sasl_plaintext")
            }
        };
        // `KAFKA_CLUSTER_ID` formats no disk.
        (name != CLUSTER_ID).then_some(name)
    }

    pub(super) fn variable(self, name: &str) -> Result<String, String> {
        let special = self.special_names().into_iter().find(|(_, known)| *known == name);
        let variable = match (special, self) {
            (Some((variable, _)), _) => variable.to_owned(),
            (None, Self::Apache) => format!("KAFKA_{}", name.replace('_', "__").replace('-', "___")),
            (None, Self::Bitnami) => format!("KAFKA_CFG_{}", name.replace('-', "_")),
        };
        let variable = variable.replace('.', "_").to_ascii_uppercase();
        let is_word = variable.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let is_same = is_word && self.setting(&variable).is_some_and(|setting| setting == name);
        is_same
            .then_some(variable)
            .ok_or_else(|| format!("the image has no variable for {name}, so mount a server.properties"))
    }

    /// The image copies each value into a properties file, so a backslash begins an escape.
    pub(super) fn entries(self, bytes: &[u8]) -> Result<Vec<Entry>, String> {
        let mut entries = Vec::new();
        for (number, mut span) in (1..).zip(physical_lines(bytes)) {
            if span.start == 0 && bytes.starts_with(BYTE_ORDER_MARK) {
                span.start = BYTE_ORDER_MARK.len();
            }
            let line = latin1(without_end(bytes.get(span.clone()).unwrap_or_default()));
            let Some((variable, value)) = assignment(&line) else {
                match self.setting(line.trim()) {
                    Some(_) => return Err(format!("line {number} has no value. Write each variable as NAME=VALUE")),
                    None => continue,
                }
            };
            let Some(name) = self.setting(variable.trim_end()) else {
                continue;
            };
            let quoted = ['"', '\'']
                .into_iter()
                .find_map(|it| value.trim().strip_prefix(it)?.strip_suffix(it));
            let parsed =
                parse(&format!("name={}", quoted.unwrap_or(value))).map_err(|it| format!("line {number}: {it}"))?;
            entries.extend(
                parsed
                    .into_values()
                    .map(|raw| Entry::new(name.clone(), &raw, number, span.clone())),
            );
        }
        Ok(entries)
    }
}

/// Docker ignores a byte order mark at the start of the file.
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

fn assignment(line: &str) -> Option<(&str, &str)> {
    line.trim_start().split_once('=')
}

impl ServerProperties {
    /// The configuration of a container that has no variables yet.
    pub fn of_container() -> Self {
        Self {
            image: Some(Image::Apache),
            ..Self::default()
        }
    }

    pub(crate) fn is_of_container(&self) -> bool {
        self.image.is_some()
    }

    /// What the image sets if no variable does.
    pub(super) fn defaults_of_image(&self) -> Vec<Entry> {
        let Some(image) = self.image else { return Vec::new() };
        let directory = if image == Image::Bitnami {
            "/bitnami/kafka/data"
        } else {
            "/var/lib/kafka/data"
        };
        let listeners = self
            .entry(ADVERTISED_LISTENERS)
            .filter(|_| image == Image::Apache)
            .map(|advertised| {
                let listeners = items(&advertised.value).into_iter().filter_map(Listener::parse);
                listeners
                    .map(|it| format!("{}://0.0.0.0:{}", it.name, it.port))
                    .collect::<Vec<_>>()
                    .join(",")
            });
        let defaults = [(LOG_DIRS, Some(directory)), (LISTENERS, listeners.as_deref())].into_iter();
        let due = defaults.filter(|(name, _)| self.entry(name).is_none());
        due.filter_map(|(name, value)| Some(Entry::new(name.to_owned(), value?, FROM_IMAGE, 0..0)))
            .collect()
    }

    /// Whether a script of the image can derive this setting from other variables and files.
    pub(crate) fn may_come_from_image(&self, name: &str) -> bool {
        match self.image {
            None => false,
            Some(Image::Apache) => name.starts_with("ssl.") && self.entry("ssl.keystore.filename").is_some(),
            Some(Image::Bitnami) => {
                name.contains("ssl.") || name.contains("sasl.") || OF_SAMPLE.iter().any(|it| name.starts_with(it))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kafka::server_properties::edit::Edit;

    fn edited(file: &str, name: &str) -> Result<String, String> {
        let edits = [
            Edit::Rename {
                from: "broker.id",
                to: "node.id",
            },
            Edit::Set {
                name: name.to_owned(),
                value: "x".to_owned(),
            },
        ];
        Ok(latin1(ServerProperties::parse(file.into())?.edited(&edits)?.bytes()))
    }

    #[test]
    fn bitnami_has_its_own_names() {
        let file = "KAFKA_BROKER_ID='1'\r\nKAFKA_CFG_LOG_DIRS=/data\r\n";
        let with = |line| {
            Ok(format!(
                "KAFKA_CFG_NODE_ID=1\r\nKAFKA_CFG_LOG_DIRS=/data\r\n{line}=x\r\n"
            ))
        };
        assert_eq!(edited(file, CLUSTER_ID), with("KAFKA_KRAFT_CLUSTER_ID"));
        assert_eq!(
            edited(file, "listener.name.sasl_ssl.a"),
            with("KAFKA_CFG_LISTENER_NAME_SASL_SSL_A")
        );
        assert!(edited(file, "listener.name.kraft_controller.a").is_err_and(|it| it.contains("no variable")));
    }

    #[test]
    fn value_from_the_environment_of_docker_is_refused() {
        assert!(edited("KAFKA_BROKER_ID=1\nKAFKA_LOG_DIRS\n", "a.b").is_err_and(|it| it.starts_with("line 2")));
    }
}

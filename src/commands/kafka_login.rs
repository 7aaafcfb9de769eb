//! Adds the client properties to the printed commands for Kafka's own tools, so that they also run with a login.

use std::path::Path;

use crate::kafka::client_properties::resolve_path;
use crate::kafka::shell;
use crate::report::action::Action;
use crate::report::settings::{PROPERTY, Setting, Settings, Value};

const OPTION: &str = "--command-config";
/// The tools that got [`OPTION`] only with Kafka 4.2 (KIP-1147), and their former options.
const FORMER_OPTIONS: [(&str, &str); 2] =
    [("kafka-cluster.sh", "--config"), ("kafka-leader-election.sh", "--admin.config")];
/// Stands for a file that doesn't exist yet, because `-X` has a part of the login.
const PLACEHOLDER: &str = "admin.properties";

pub(super) fn add_login(actions: &mut [Action], kafka_versions: &[String], settings: &Settings) {
    let has_overrides = overrides_login(settings);
    let file = |key: &str| match value(settings, key) {
        _ if has_overrides => Some(PLACEHOLDER.to_owned()),
        Some(Value::Text(file)) => Some(shell::quote(&resolve_path(Path::new(file)).display().to_string())),
        _ => None,
    };
    let brokers = file("command-config");
    let controllers = file("controller-command-config").or_else(|| brokers.clone());
    let is_recent = !kafka_versions.is_empty() && kafka_versions.iter().all(|it| has_one_option(it));
    for action in actions {
        for command in &mut action.commands {
            for (address, file) in [("--bootstrap-server ", &brokers), ("--bootstrap-controller ", &controllers)] {
                if let Some(file) = file {
                    *command = with_file(command, address, file, is_recent);
                }
            }
        }
        if has_overrides && action.commands.iter().any(|command| command.contains(PLACEHOLDER)) {
            action.text.extend([" Write your client properties into ", PLACEHOLDER, ", including those of -X."]);
        }
    }
}

fn value<'a>(settings: &'a Settings, key: &str) -> Option<&'a Value> {
    settings.all.iter().find(|setting: &&Setting| setting.key == key)?.value.as_ref()
}

/// Kafka's tools read these properties only from a file.
fn overrides_login(settings: &Settings) -> bool {
    let is_login = |line: &String| ["security.", "sasl.", "ssl."].iter().any(|prefix| line.starts_with(prefix));
    matches!(value(settings, PROPERTY), Some(Value::List(lines)) if lines.iter().any(is_login))
}

/// `release` is such as `4.2`, or `4.1 or 4.2`.
fn has_one_option(release: &str) -> bool {
    let mut numbers = release.split(['.', ' ']).map(|number| number.parse::<u32>().ok());
    (numbers.next().flatten(), numbers.next().flatten()) >= (Some(4), Some(2))
}

/// The option follows the address, because some tools accept it only before their subcommand.
fn with_file(command: &str, address: &str, file: &str, is_recent: bool) -> String {
    let Some((before, rest)) = command.split_once(address) else { return command.to_owned() };
    let former = FORMER_OPTIONS.iter().find(|(tool, _)| before.contains(tool)).map(|(_, option)| *option);
    if command.split(' ').any(|word| word == OPTION || Some(word) == former) {
        return command.to_owned();
    }
    let option = former.filter(|_| !is_recent).unwrap_or(OPTION);
    let (server, after) = rest.split_at(rest.find(' ').unwrap_or(rest.len()));
    format!("{before}{address}{server} {option} {file}{after}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_tool_gets_the_option_of_its_release() {
        for (tool, release, option) in [
            ("kafka-configs.sh", "3.9", "--command-config"),
            ("kafka-cluster.sh unregister", "4.1 or 4.2", "--config"),
            ("kafka-cluster.sh unregister", "4.2", "--command-config"),
            ("kafka-leader-election.sh", "3.9", "--admin.config"),
            ("kafka-leader-election.sh", "5.0", "--command-config"),
        ] {
            let add =
                |command: &str| with_file(command, "--bootstrap-server ", "c.properties", has_one_option(release));
            let command = add(&format!("{tool} --bootstrap-server b1:9092 --id 1"));
            assert_eq!(command, format!("{tool} --bootstrap-server b1:9092 {option} c.properties --id 1"));
            assert_eq!(add(&command), command);
        }
    }
}

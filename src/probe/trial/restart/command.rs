//! What a command line says about the units and the processes that it stops. No script is read.

use super::servers::Server;
use crate::probe::snapshot::trial::Link;

const STOPPING_VERBS: [&str; 5] = ["restart", "try-restart", "condrestart", "reload-or-restart", "stop"];
/// With these options, `systemctl` talks to another systemd.
const OTHER_MANAGER: [&str; 5] = ["--user", "-H", "--host", "-M", "--machine"];
/// Apache's script, and Confluent's. Both signal every Kafka process on the host.
const STOP_SCRIPTS: [&str; 2] = ["kafka-server-stop.sh", "kafka-server-stop"];
/// KIP-979 has added these options to the script, which ignores them before Kafka 3.7.
const SELECTORS: [&str; 2] = ["--process-role", "--node-id"];
/// They run the program that follows.
const WRAPPERS: [&str; 5] = ["sudo", "env", "sh", "bash", "timeout"];
/// They signal no process, or only those of the service or the container that they name.
const NARROW_PROGRAMS: [&str; 9] = [
    "systemctl",
    "supervisorctl",
    "docker",
    "podman",
    "kraft-check",
    "echo",
    "rm",
    "sleep",
    "true",
];

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct NamedUnits {
    pub(crate) units: Vec<String>,
    /// `systemctl` fails without the unit, while `service` also runs a script in `/etc/init.d`.
    pub(super) needs_units: bool,
}

pub(crate) fn named_units(command: &str) -> NamedUnits {
    let mut named = NamedUnits::default();
    for words in simple_commands(command) {
        let mut words = words
            .iter()
            .copied()
            .skip_while(|word| *word == "sudo" || word.starts_with('-'));
        let program = words.next().map(file_name);
        let (options, operands): (Vec<&str>, Vec<&str>) = words.partition(|word| word.starts_with('-'));
        let is_elsewhere = options
            .iter()
            .any(|it| OTHER_MANAGER.iter().any(|other| it.starts_with(other)));
        let units = match (program, operands.as_slice()) {
            (Some("systemctl"), [verb, units @ ..]) if STOPPING_VERBS.contains(verb) && !is_elsewhere => {
                named.needs_units = true;
                units
            }
            (Some("service"), [unit, verb, ..]) if STOPPING_VERBS.contains(verb) => std::slice::from_ref(unit),
            _ => continue,
        };
        let plain = units.iter().take_while(|word| is_unit_name(word));
        named.units.extend(plain.map(|word| (*word).to_owned()));
    }
    named
}

/// The commands of this line that would or might signal the server. With `has_unit`, `service` stands for `systemctl`.
pub(super) fn links<'a>(line: &'a str, server: &'a Server, has_unit: bool) -> impl Iterator<Item = Link> + 'a {
    simple_commands(line).filter_map(move |words| {
        // A digit begins the time limit of `timeout`, or the rest of `2>&1`.
        let is_prefix = |word: &&str| {
            WRAPPERS.contains(&file_name(word)) || word.starts_with(|c: char| c == '-' || c.is_ascii_digit())
        };
        let words: Vec<&str> = words.into_iter().skip_while(is_prefix).collect();
        let (program, arguments) = words.split_first()?;
        let is_selector = |name: &&str| matches!(*name, "pkill" | "killall") || STOP_SCRIPTS.contains(name);
        let name = words.iter().copied().map(file_name).find(is_selector);
        match signals(name.unwrap_or(file_name(program)), arguments, server, has_unit) {
            Some(true) => name.map(|name| Link::ProcessName(name.to_owned())),
            Some(false) => None,
            None => Some(Link::UnknownReach((*program).to_owned())),
        }
    })
}

/// `None` if the command line doesn't show whether the program signals this server.
fn signals(program: &str, arguments: &[&str], server: &Server, has_unit: bool) -> Option<bool> {
    let pattern = arguments.last().copied().unwrap_or_default().replace('\\', "");
    let is_plain = !pattern.contains(['*', '[', '(', '^', '$', '+', '?']);
    let is_selective = arguments
        .iter()
        .any(|word| SELECTORS.iter().any(|it| word.starts_with(it)));
    match program {
        "pkill" if arguments.contains(&"-f") => is_plain.then(|| server.command_line.contains(&pattern)),
        "pkill" | "killall" => is_plain.then_some(pattern == "java"),
        "kill" => matches!(pattern.as_str(), "$MAINPID" | "${MAINPID}").then_some(false),
        "service" => has_unit.then_some(false),
        _ if STOP_SCRIPTS.contains(&program) && server.file.is_none() => Some(false),
        _ if STOP_SCRIPTS.contains(&program) => (!is_selective).then_some(true),
        _ => NARROW_PROGRAMS.contains(&program).then_some(false),
    }
}

/// The words of each command, without quotes.
fn simple_commands(line: &str) -> impl Iterator<Item = Vec<&str>> {
    line.split([';', '&', '|', '\n']).map(|command| {
        let words = command.split_whitespace();
        words.map(|word| word.trim_matches(['"', '\''])).collect()
    })
}

fn file_name(word: &str) -> &str {
    word.rsplit_once('/').map_or(word, |(_, name)| name)
}

fn is_unit_name(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:@".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_local_stop_names_units() {
        for (command, units) in [
            ("systemctl restart kafka", "kafka"),
            (
                "sudo -n /bin/systemctl --no-block restart 'kafka@1.service' b",
                "kafka@1.service b",
            ),
            (
                "systemctl daemon-reload && systemctl stop kafka >/dev/null; systemctl start a",
                "kafka",
            ),
            ("service kafka restart", "kafka"),
            ("systemctl --user restart kafka", ""),
            ("systemctl restart $UNIT", ""),
            ("ssh b1 systemctl restart kafka", ""),
            ("docker restart kafka", ""),
            ("", ""),
        ] {
            assert_eq!(named_units(command).units.join(" "), units, "{command}");
        }
    }

    #[test]
    fn command_reaches_another_node_unless_its_line_shows_otherwise() {
        let controller = Server {
            pid: 1,
            command_line: "java kafka.Kafka /etc/controller.properties".to_owned(),
            file: Some("/etc/controller.properties".to_owned()),
            user: "1000".to_owned(),
            cgroups: Vec::new(),
            is_in_container: false,
        };
        for (line, expected) in [
            ("/opt/kafka/bin/kafka-server-stop.sh", "kafka-server-stop.sh"),
            (
                "/bin/sh -c 'kafka-server-stop /etc/server.properties'",
                "kafka-server-stop",
            ),
            (
                "su kafka -c /opt/kafka/bin/kafka-server-stop.sh",
                "kafka-server-stop.sh",
            ),
            ("/usr/bin/pkill -f kafka\\.Kafka", "pkill"),
            ("killall -w java", "killall"),
            ("/etc/init.d/kafka stop", "/etc/init.d/kafka?"),
            ("service kafka restart", "service?"),
            ("ps ax | xargs kill -9", "ps? xargs?"),
            ("kafka-server-stop.sh --node-id=1", "kafka-server-stop.sh?"),
            ("pkill -f 'kafka.*Kafka'", "pkill?"),
            ("pkill -f server.properties", ""),
            ("/bin/kill -TERM $MAINPID", ""),
            ("sudo -n timeout 60 docker restart kafka >/dev/null 2>&1 && sleep 1", ""),
        ] {
            let found = links(line, &controller, false).map(|link| match link {
                Link::ProcessName(program) => program,
                Link::UnknownReach(program) => program + "?",
                other => panic!("{other:?}"),
            });
            assert_eq!(found.collect::<Vec<_>>().join(" "), expected, "{line}");
        }
        let zookeeper = Server {
            file: None,
            ..controller
        };
        assert_eq!(links("kafka-server-stop.sh", &zookeeper, false).count(), 0);
        assert_eq!(links("service kafka restart", &zookeeper, true).count(), 0);
    }
}

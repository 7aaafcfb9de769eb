//! What a command line says about the units and the processes that it stops. Whatever is unclear is left out.

use std::fs;

use super::servers::Server;

const STOPPING_VERBS: [&str; 5] = ["restart", "try-restart", "condrestart", "reload-or-restart", "stop"];
/// With these options, `systemctl` talks to another systemd.
const OTHER_MANAGER: [&str; 5] = ["--user", "-H", "--host", "-M", "--machine"];
/// Apache's script, and Confluent's. Both signal every Kafka process on the host.
const STOP_SCRIPTS: [&str; 2] = ["kafka-server-stop.sh", "kafka-server-stop"];
/// KIP-979 has added these options to the script.
const SELECTORS: [&str; 2] = ["--process-role", "--node-id"];
const SCRIPT_BYTES_MAX: u64 = 65_536;

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct NamedUnits {
    pub(super) units: Vec<String>,
    /// `systemctl` fails without the unit, while `service` also runs a script in `/etc/init.d`.
    pub(super) needs_units: bool,
}

pub(super) fn named_units(command: &str) -> NamedUnits {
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

/// The program that would signal this server because of its name. It can also be in a script that the line calls.
pub(super) fn program_that_selects(line: &str, server: &Server) -> Option<String> {
    let commands = simple_commands(line);
    if let Some(program) = commands.iter().find_map(|words| selector_among(words, server)) {
        return Some(program.to_owned());
    }
    // An init script also has branches for a restart of other servers, so only Kafka's script counts there.
    let mut paths = commands.iter().flatten().filter(|word| is_other_script(word));
    paths.find_map(|path| {
        let script = fs::read_to_string(path).ok()?;
        let commands = simple_commands(&script);
        let mut programs = commands.iter().filter_map(|words| selector_among(words, server));
        let program = programs.find(|program| STOP_SCRIPTS.contains(program))?;
        Some(format!("{program} in {path}"))
    })
}

fn selector_among<'a>(words: &[&'a str], server: &Server) -> Option<&'a str> {
    let is_selective = words.iter().any(|word| SELECTORS.iter().any(|it| word.starts_with(it)));
    let pattern = words.last()?.replace('\\', "");
    words.iter().copied().map(file_name).find(|program| match *program {
        "pkill" if words.contains(&"-f") => server.command_line.contains(&pattern),
        "pkill" | "killall" => pattern == "java",
        _ => STOP_SCRIPTS.contains(program) && !is_selective && server.file.is_some(),
    })
}

fn is_other_script(word: &str) -> bool {
    let is_small_file = || fs::metadata(word).is_ok_and(|file| file.is_file() && file.len() <= SCRIPT_BYTES_MAX);
    word.starts_with('/') && !STOP_SCRIPTS.contains(&file_name(word)) && is_small_file()
}

/// The words of each command, without quotes and comments.
fn simple_commands(text: &str) -> Vec<Vec<&str>> {
    let code = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    code.flat_map(|line| line.split([';', '&', '|']))
        .map(|command| {
            command
                .split_whitespace()
                .map(|word| word.trim_matches(['"', '\'']))
                .collect()
        })
        .collect()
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
    fn name_of_a_process_selects_every_node_unless_the_line_narrows_it() {
        let controller = Server {
            pid: 1,
            command_line: "java kafka.Kafka /etc/controller.properties".to_owned(),
            file: Some("/etc/controller.properties".to_owned()),
            user: "1000".to_owned(),
            cgroups: Vec::new(),
            is_in_container: false,
        };
        for (line, program) in [
            ("/opt/kafka/bin/kafka-server-stop.sh", Some("kafka-server-stop.sh")),
            (
                "/bin/sh -c 'kafka-server-stop /etc/server.properties'",
                Some("kafka-server-stop"),
            ),
            ("/usr/bin/pkill -f kafka\\.Kafka", Some("pkill")),
            ("killall -w java", Some("killall")),
            ("kafka-server-stop.sh --node-id=1", None),
            ("pkill -f server.properties", None),
            ("/bin/kill -TERM $MAINPID", None),
        ] {
            assert_eq!(program_that_selects(line, &controller).as_deref(), program, "{line}");
        }
    }
}

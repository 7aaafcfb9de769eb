//! Hosts and ids from an edited snapshot stay one word of a printed command, and so do IPv6 addresses.

use std::fs;

use serde_json::Value;

use crate::simulator::rehearsed::HeldRehearsal;

/// All entries of `commands`, at any depth.
fn commands(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(values) => values.iter().flat_map(commands).collect(),
        Value::Object(fields) => {
            let own = fields
                .get("commands")
                .and_then(Value::as_array)
                .into_iter()
                .flatten()
                .filter_map(Value::as_str);
            own.chain(fields.values().flat_map(commands)).collect()
        }
        _ => Vec::new(),
    }
}

#[test]
fn words_from_a_snapshot_are_quoted() {
    const HOST: &str = "\"host\":\"127.0.0.1\"";
    const DIRECTORY: &str = "AAALugAAAAAAAAAAAAAAAA";
    for (phase, faults, question, flag, edits) in [
        ("finalized", "--fault 1=old-clients", "clients 4.4", "server", vec![]),
        ("upgrade-finalized", "", "gate remove-broker 2", "server", vec![]),
        (
            "upgrade-finalized",
            "",
            "gate replace-controller 3002",
            "controller",
            vec![(DIRECTORY, "a;true", "-id 3002 '--controller-directory-id=a;true'")],
        ),
    ] {
        let held = HeldRehearsal::at(phase, &format!("--brokers 4 {faults}"));
        held.ask(&format!("{question} --snapshot saved.json"));
        let saved = fs::read_to_string(held.host.path("work/saved.json")).expect("a snapshot");
        let hosts = [
            (HOST, "\"host\":\"n$(true) x\"", format!("{flag} 'n$(true) x:")),
            (HOST, "\"host\":\"::1\"", format!("{flag} '[::1]:")),
        ];
        let edits = edits
            .into_iter()
            .map(|(old, new, quoted): (_, _, &str)| (old, new, quoted.to_owned()));
        for (old, new, quoted) in hosts.into_iter().chain(edits) {
            held.host.write("work/edited.json", saved.replace(old, new));
            let document = held.ask(&format!("{question} --from edited.json"));
            let (option, _) = quoted.split_once('\'').expect("a quote");
            let mut commands = commands(&document);
            commands.retain(|command| command.contains(option));
            assert!(!commands.is_empty(), "{question}: {document:#}");
            assert!(
                commands.iter().all(|command| command.contains(&quoted)),
                "{question}: {commands:#?}"
            );
        }
    }
}

//! kraft-check runs as root, and Kafka as another user. These tests need root.

use serde_json::Value;

use super::{on_zookeeper, shows, status_shows, with_file};
use crate::harness::bench::{Bench, CONTROLLER, Login, TOPIC};
use crate::harness::lab::OTHER_USER;

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn files_of_root_close_the_gate_and_are_named() {
    let mut bench = on_zookeeper(Login::None).bench;
    segments_of_root(&mut bench);
    properties_of_root(&mut bench);
    controller_that_root_has_set_up(&mut bench);
}

fn run_printed_chown(bench: &Bench, answer: &Value) {
    let text = answer["next_actions"][0]["text"].as_str().expect("a text");
    let words = text.split(' ').skip_while(|word| *word != "chown").take(4);
    bench.lab.paste(2, &words.collect::<Vec<_>>().join(" "));
}

fn segments_of_root(bench: &mut Bench) {
    let file = bench.file(2);
    let gate = with_file(bench, "gate restart 2", 2);
    bench.until(&gate, 0);
    bench.lab.give_data(2);
    bench.lab.paste(2, &format!("chown root 2/data/{TOPIC}-0/*"));
    shows(bench, &gate, "runs as root now");
    let status = bench.until(&with_file(bench, "status", 2), 0);
    assert_eq!(status["server_properties"]["fits"], Value::Null);
    assert!(
        status["not_tried"].to_string().contains("runs as root now"),
        "{status:#}"
    );

    bench.lab.drop_privileges(2);
    bench.exits_with(2, &file);
    assert_eq!(shows(bench, &gate, "can't use")["exit_code"], 2);
    run_printed_chown(bench, &status_shows(bench, 2, "can't use"));
    bench.restart_with(2, &file);
}

fn properties_of_root(bench: &mut Bench) {
    let file = bench.file(2);
    let gate = with_file(bench, "gate restart 2", 2);
    bench.lab.paste(2, "install -m 600 FILE .source.properties");
    let draft = bench.lab.folder().join(".source.properties");
    let with_draft = format!("gate restart 2 --server-properties {}", draft.display());
    bench.until(&with_draft, 0);
    bench.lab.paste(2, "chmod 640 FILE");
    assert_eq!(shows(bench, &gate, "can't read")["exit_code"], 2);
    bench.exits_with(2, &file);
    for words in ["can't read", "AccessDeniedException"] {
        status_shows(bench, 2, words);
    }
    bench.until(&with_draft, 0);
    bench.lab.paste(2, "chmod 644 FILE");
    bench.restart_with(2, &file);
}

fn controller_that_root_has_set_up(bench: &mut Bench) {
    bench.add_controller(CONTROLLER);
    bench.lab.drop_privileges(CONTROLLER);
    bench.lab.paste(CONTROLLER, "grep log.dirs FILE >sample");
    let sample = bench.lab.folder().join("sample");
    let path = bench.lab.file(CONTROLLER);
    let gate = format!("gate quorum-provisioned {CONTROLLER}");
    let write = format!(
        "{gate} --server-properties {} -o properties={}",
        sample.display(),
        path.display()
    );
    let written = bench.until(&write, 0);
    bench.lab.run_commands(CONTROLLER, &written["next_actions"][0]);
    let file = bench.file(CONTROLLER);
    let gate = with_file(bench, &gate, CONTROLLER);
    bench.exits_with(CONTROLLER, &file);
    status_shows(bench, CONTROLLER, "belongs to root");
    run_printed_chown(bench, &written);

    bench.lab.paste(CONTROLLER, "chmod 640 FILE");
    shows(bench, &gate, "can't read");
    bench.exits_with(CONTROLLER, &file);
    status_shows(bench, CONTROLLER, "can't read");
    bench.lab.paste(CONTROLLER, &format!("chgrp {OTHER_USER} FILE"));
    bench.until(&gate, 0);
    bench.lab.start(CONTROLLER);
    bench.until("stage quorum-provisioned", 0);
}

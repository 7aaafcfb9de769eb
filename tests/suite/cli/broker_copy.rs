//! The file of a new controller from the copy of a broker's file.

use std::fs;

use kraft_check::kafka::client_properties::java_properties::{Properties, parse};

use crate::harness::binary::RunOutput;
use crate::simulator::rehearsed::HeldRehearsal;

/// Returns the answer, and the file that it has written. The controller runs on another host.
pub(crate) fn derive(lines: &str) -> (RunOutput, Option<Properties>) {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 2 --files nodes");
    let of_broker = fs::read_to_string(held.host.path("work/nodes/1.properties")).expect("a file");
    held.host.write("work/copy", format!("{of_broker}\n{lines}\n"));
    let gate = "gate quorum-provisioned 3001 -C 3001@192.0.2.1:9093 --expect-controllers 3001";
    let ran = held.host.run(
        &[],
        &format!("{gate} --config kraft-check.toml --server-properties copy -o properties=new -v"),
    );
    assert!(!ran.stdout.contains("hushhush"), "{ran:?}");
    let written = fs::read_to_string(held.host.path("work/new")).ok();
    (ran, written.map(|text| parse(&text).expect("properties")))
}

#[test]
fn controller_gets_its_own_directory_unless_the_operator_has_chosen_one() {
    for (copied, expected) in [("/var/lib/kafka", "/var/lib/kafka/controller-3001"), ("/fast", "/fast")] {
        let (ran, written) = derive(&format!("log.dirs={copied}"));
        let written = written.unwrap_or_else(|| panic!("{ran:?}"));
        assert_eq!(written["log.dirs"], expected);
        assert!(!written.contains_key("broker.id"));
    }
}

#[test]
fn controller_keeps_the_super_users_and_gets_the_stores_of_the_brokers() {
    let (ran, written) = derive(
        "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nsuper.users=User:admin;User:ANONYMOUS\n\
         listener.name.plaintext.ssl.key.password=hushhush\nlistener.name.plaintext.max.connections=9",
    );
    let written = written.unwrap_or_else(|| panic!("{ran:?}"));
    assert_eq!(written["super.users"], "User:admin;User:ANONYMOUS");
    assert!(written["authorizer.class.name"].ends_with("StandardAuthorizer"));
    assert_eq!(written["listener.name.controller.ssl.key.password"], "hushhush");
    assert!(!written.contains_key("listener.name.controller.max.connections"));
}

#[test]
fn flaw_has_its_line_in_the_copy() {
    let (ran, written) = derive("num.io.threads=many");
    assert!(written.is_none());
    let held = HeldRehearsal::at("nothing-begun", "--brokers 2 --files nodes");
    let of_broker = fs::read_to_string(held.host.path("work/nodes/1.properties")).expect("a file");
    let number = format!("{of_broker}\n").lines().count() + 1;
    assert!(
        ran.stdout.contains(&format!("line {number}: num.io.threads")),
        "{ran:?}"
    );
}

//! Where the former values of a node come from, and how the answer restores them.

use std::fs;

use kraft_check::facts::subject::Subject::Controller;
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::snapshot::trial::Trait;
use kraft_check::probe::snapshot::{NodeKind, Snapshot, recording};
use kraft_check::report::{Report, Verdict, exit};
use kraft_check::simulator::Fault;
use serde_json::{Value, json};
use support::answers::printed_acceptances;

use crate::harness::acceptance::closing_checks;
use crate::harness::gates::restart;
use crate::harness::next_file::{trial, with_file};
use crate::simulator::rehearsed::HeldRehearsal;
use crate::verdicts::harm::next_file::{ACCESS, AUTHORIZER, RECORDS, ask, assert_closed_by, changed, settings};
use crate::verdicts::migration::gates::snapshot;
use crate::verdicts::migration::refusals::{FLAG, OF_BROKER, QUORUM, host};
use crate::verdicts::upgrade::to_kafka_4::{self, nodes, set};

/// `ConfigSource` of a line in the file.
const IN_FILE: i8 = 4;

/// The lines that the first action sets, and those that it removes.
fn repair(report: &Report) -> Value {
    let config = json!(report.actions[0].config);
    json!([config["set"], config["remove"]])
}

#[tokio::test(start_paused = true)]
async fn repair_brings_back_the_retention_that_applied() {
    let (hours, minutes, ms) = ("log.retention.hours", "log.retention.minutes", "log.retention.ms");
    for (before, after, words, due) in [
        (
            "",
            "log.retention.minutes=5",
            "log.retention.minutes=5 replaces the default log.retention.hours=168",
            json!([{}, [minutes]]),
        ),
        (
            "",
            "log.retention.hours=5",
            "log.retention.hours=5 replaces the default",
            json!([{}, [hours]]),
        ),
        (
            "log.retention.minutes=600",
            "log.retention.ms=5\nlog.retention.minutes=9\nlog.retention.hours=9",
            "log.retention.ms=5 replaces log.retention.minutes=600",
            json!([{minutes: "600"}, [ms]]),
        ),
    ] {
        let closed = ask(&changed(before, after).await);
        assert!(closed.summary.to_string().contains(words), "{}", closed.summary);
        assert_eq!(repair(&closed), due, "{after}");
    }
}

#[tokio::test(start_paused = true)]
async fn repair_brings_back_the_authorizer_of_the_mode() {
    let on_zookeeper = ask(&changed(AUTHORIZER, "").await);
    let class = "kafka.security.authorizer.AclAuthorizer";
    assert_eq!(repair(&on_zookeeper), json!([{"authorizer.class.name": class}, []]));

    let class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let next = format!("{OF_BROKER}{QUORUM}process.roles=broker\n").replace("zookeeper.connect=zk:2181\n", "");
    let running = format!("{next}authorizer.class.name={class}");
    let on_kraft = ask(&with_file(&snapshot("finalized").await, 1, Some(&running), &next));
    assert_eq!(repair(&on_kraft), json!([{"authorizer.class.name": class}, []]));
}

#[tokio::test(start_paused = true)]
async fn new_rights_are_named_and_removed() {
    let mut open = changed(AUTHORIZER, &format!("{AUTHORIZER}allow.everyone.if.no.acl.found=true")).await;
    trial(&mut open).traits = [Trait::AllowsEveryone].into();
    assert_eq!(repair(&ask(&open)), json!([{}, ["allow.everyone.if.no.acl.found"]]));

    // The code of the acceptance follows from the text, so no user may be left out.
    let mut privileged = changed(AUTHORIZER, &format!("{AUTHORIZER}super.users=hidden")).await;
    let users = ('a'..='m').map(|name| format!("User:{name}"));
    trial(&mut privileged).super_users = users.clone().collect();
    let summary = ask(&privileged).summary.to_string();
    assert!(users.into_iter().all(|user| summary.contains(&user)), "{summary}");
}

#[tokio::test(start_paused = true)]
async fn value_that_only_the_node_resolves_is_a_doubt_unless_its_line_stays() {
    let mut snapshot = changed("log.retention.hours=24", "log.retention.hours=24").await;
    let lines = trial(&mut snapshot).settings.lines.iter().cloned().map(|mut line| {
        line.value = line.value.filter(|_| line.name != "log.retention.hours");
        line
    });
    trial(&mut snapshot).settings.lines = lines.collect::<Vec<_>>().into_iter().collect();
    assert_closed_by(RECORDS, Verdict::Unknown, &snapshot);
    trial(&mut snapshot).since_start.get_or_insert_default();
    assert_eq!(ask(&snapshot).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn running_node_without_former_values_is_a_doubt() {
    let mut snapshot = changed("", "").await;
    trial(&mut snapshot).reported.result = Err(Error::new(ErrorKind::TimedOut, "no answer"));
    let closed = ask(&snapshot);
    assert_eq!(
        (closed.verdict, closing_checks(&closed)),
        (Verdict::Unknown, vec![RECORDS, ACCESS])
    );
    trial(&mut snapshot).former = Some(settings(OF_BROKER));
    assert_eq!(ask(&snapshot).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn stopped_broker_without_former_values_starts_and_says_so() {
    let is_mentioned = |snapshot: &Snapshot| {
        let open = ask(snapshot);
        assert_eq!(open.verdict, Verdict::Complete, "{}", open.summary);
        let mut parts = open.reach.not_tried.iter();
        parts.any(|it| it.contains("deletes records or widens access"))
    };
    let cluster = to_kafka_4::snapshot("nothing-begun", &[(1, Fault::Down)]).await;
    let mut stopped = with_file(&cluster, 1, None, OF_BROKER);
    trial(&mut stopped).host = Some(host(&cluster, 1));
    assert!(is_mentioned(&stopped));
    trial(&mut stopped).former = Some(settings(OF_BROKER));
    assert!(!is_mentioned(&stopped) && !is_mentioned(&changed("", "").await));
}

#[tokio::test(start_paused = true)]
async fn one_doubt_names_the_users_whose_rights_no_node_has_shown() {
    let lines = format!("{AUTHORIZER}super.users=hidden\nallow.everyone.if.no.acl.found=true\n");
    let mut snapshot = changed(&lines, &lines).await;
    trial(&mut snapshot).super_users = ["User:admin", "User:b1", "User:b2"].map(str::to_owned).into();
    trial(&mut snapshot).traits = [Trait::AllowsEveryone].into();
    let mut shown_to = |users: &[&str], allows_everyone| {
        let privileges = &mut trial(&mut snapshot).privileges;
        privileges.super_users = users.iter().copied().map(str::to_owned).collect();
        privileges.allows_everyone = allows_everyone;
        ask(&snapshot)
    };
    let [first, second] = ["User:b1", "User:b2"].map(|own| shown_to(&["User:admin", own], false));
    let summary = first.summary.to_string();
    assert!(
        summary.contains("rights to User:b2, allow.everyone.if.no.acl.found is true"),
        "{summary}"
    );
    assert_eq!(printed_acceptances(&first).len(), 1);
    assert_eq!(printed_acceptances(&first), printed_acceptances(&second));
    let all = ["User:admin", "User:b1", "User:b2"];
    assert_eq!(
        [false, true].map(|it| shown_to(&all, it).verdict),
        [Verdict::Unknown, Verdict::Complete]
    );
}

#[tokio::test(start_paused = true)]
async fn stopped_broker_has_the_same_doubt_unless_its_file_is_older_than_its_start() {
    let cluster = to_kafka_4::snapshot("nothing-begun", &[(1, Fault::Down)]).await;
    let file = format!("{OF_BROKER}{AUTHORIZER}super.users=hidden\n");
    let mut stopped = with_file(&cluster, 1, Some(&file), &file);
    let own = trial(&mut stopped);
    (own.is_running, own.former, own.host) = (false, Some(settings(&file)), Some(host(&cluster, 1)));
    own.super_users = ["User:admin".to_owned()].into();
    assert_closed_by(ACCESS, Verdict::Unknown, &stopped);
    assert_eq!(exit::for_report(&ask(&stopped)).code, 2);
    trial(&mut stopped).traits = [Trait::OlderThanStart].into();
    assert_eq!(ask(&stopped).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn doubt_returns_2_unless_a_retry_can_settle_it() {
    let lines = format!("{AUTHORIZER}super.users=hidden\n");
    let mut snapshot = changed(&lines, &lines).await;
    trial(&mut snapshot).super_users = ["User:admin".to_owned()].into();
    let codes = |snapshot: &Snapshot| [exit::for_report, exit::for_plugin].map(|of| of(&ask(snapshot)).code);
    assert_eq!(codes(&snapshot), [2, 3]);
    trial(&mut snapshot).privileges.error = Some(Error::new(ErrorKind::TimedOut, "no answer"));
    assert_eq!(codes(&snapshot), [3, 3]);
}

/// A controller needs only a few lines of the brokers, and has listeners of its own.
#[tokio::test(start_paused = true)]
async fn stopped_controller_is_compared_with_the_brokers() {
    let mut cluster = to_kafka_4::snapshot("metadata-copied", &[(3001, Fault::Down)]).await;
    for broker in nodes(&mut cluster, NodeKind::Broker) {
        set(broker, "delete.topic.enable", "false", IN_FILE);
    }
    let closing = |line: &str| {
        let file = format!(
            "process.roles=controller\nnode.id=3001\nlisteners=CONTROLLER://c1:9093\nzookeeper.connect=zk:2181\n\
             default.replication.factor=3\nmin.insync.replicas=2\n{FLAG}{QUORUM}{line}"
        );
        let answer = restart(&[Controller(3001)], &with_file(&cluster, 3001, None, &file));
        let mut closing = closing_checks(&answer);
        closing.retain(|id| [RECORDS, ACCESS].contains(id));
        closing
    };
    assert_eq!(closing("delete.topic.enable=true"), [ACCESS]);
    assert_eq!(closing("delete.topic.enable=false"), [""; 0]);
    assert_eq!(
        closing("delete.topic.enable=false\nunclean.leader.election.enable=true"),
        [RECORDS]
    );
}

/// The other tests fill in what the probe has read.
#[test]
fn probe_takes_the_former_values_of_a_stopped_broker_from_a_running_one() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 3 --fault 3=down");
    let trial_of = |id: i32| {
        let file = format!("{OF_BROKER}super.users=User:app\nallow.everyone.if.no.acl.found=true");
        held.host.write("work/next.properties", file);
        held.ask(&format!(
            "gate restart {id} --server-properties next.properties --snapshot s.json"
        ));
        let snapshot = fs::read_to_string(held.host.path("work/s.json")).expect("a snapshot");
        let snapshot = recording::read(&snapshot).expect("a snapshot");
        snapshot.probes.last().and_then(|it| it.trial.clone()).expect("a trial")
    };
    let (stopped, running) = (trial_of(3), trial_of(1));
    assert!(stopped.former.is_some() && running.former.is_none());
    assert!(running.traits.contains(&Trait::AllowsEveryone));
    assert_eq!(running.super_users, ["User:app".to_owned()].into());
}

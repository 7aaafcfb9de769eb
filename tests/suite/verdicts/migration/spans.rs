//! What a gate would have prevented, `status` names afterward.

use kraft_check::kafka::model::{DYNAMIC_BROKER_CONFIG, STATIC_BROKER_CONFIG};
use kraft_check::kafka::server_properties::settings::{AUTHORIZER, PROTOCOL_MAP, STANDARD_AUTHORIZER, VOTERS};
use kraft_check::probe::snapshot::{NodeId, Quorum, Snapshot, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::report::{Report, Verdict};

use crate::harness::acceptance::assert_needs_acceptance;
use crate::harness::gates::gate;
use crate::simulator::rehearsed::HeldRehearsal;
use crate::verdicts::migration::gates::snapshot;
use crate::verdicts::upgrade::to_kafka_4::set;

fn configure(snapshot: &mut Snapshot, ids: &[NodeId], (name, value): (&str, &str), source: i8) {
    for node in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
        if node
            .configs
            .result
            .as_ref()
            .is_ok_and(|configs| ids.contains(&configs.id))
        {
            set(node, name, value, source);
        }
    }
}

fn voters(snapshot: &Snapshot) -> &str {
    let mut configs = snapshot.probes[0].nodes.iter().flat_map(|node| &node.configs.result);
    configs.find_map(|it| it.value(VOTERS)).expect("voters")
}

fn cause(report: &Report) -> Option<&str> {
    report.problems.first().map(|problem| problem.id)
}

#[tokio::test(start_paused = true)]
async fn controller_without_the_authorizer_is_damage_once_it_has_the_metadata() {
    for (phase, is_damage) in [("quorum-up", false), ("broker-3-on-kraft", true), ("finalized", true)] {
        let mut cluster = snapshot(phase).await;
        configure(
            &mut cluster,
            &[1, 2, 3, 3001, 3002],
            (AUTHORIZER, STANDARD_AUTHORIZER),
            STATIC_BROKER_CONFIG,
        );
        assert_eq!(
            cause(&status(&cluster, None)),
            Some("controller-has-authorizer"),
            "{phase}"
        );
        assert_eq!(
            cause(&health(&cluster)),
            is_damage.then_some("controller-has-authorizer"),
            "{phase}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn difference_that_can_be_intended_is_a_warning_for_health() {
    let mut cluster = snapshot("broker-3-on-kraft").await;
    configure(
        &mut cluster,
        &[1, 2, 3001, 3002, 3003],
        (AUTHORIZER, STANDARD_AUTHORIZER),
        STATIC_BROKER_CONFIG,
    );
    assert_eq!(cause(&status(&cluster, None)), Some("brokers-have-authorizer"));
    let report = health(&cluster);
    assert_eq!(report.verdict, Verdict::Complete);
    assert!(
        report
            .warnings
            .iter()
            .any(|warning| warning.id == "brokers-have-authorizer")
    );
}

#[tokio::test(start_paused = true)]
async fn broker_that_has_lost_its_authorizer_closes_the_gate_of_the_next_one() {
    let mut cluster = snapshot("broker-1-on-kraft").await;
    let authorizers = [
        (&[2, 3][..], "kafka.security.authorizer.AclAuthorizer"),
        (&[3001, 3002, 3003], STANDARD_AUTHORIZER),
    ];
    for (nodes, class) in authorizers {
        configure(&mut cluster, nodes, (AUTHORIZER, class), STATIC_BROKER_CONFIG);
    }
    let ask = |cluster: &Snapshot| gate(STAGES[2], None, cluster);
    assert_needs_acceptance(ask, &cluster, Verdict::Blocked, Waiver::Id("brokers-have-authorizer"));
}

#[tokio::test(start_paused = true)]
async fn controllers_only_need_the_secret_for_dynamic_passwords() {
    let mut cluster = snapshot("quorum-up").await;
    configure(
        &mut cluster,
        &[1],
        ("password.encoder.secret", ""),
        STATIC_BROKER_CONFIG,
    );
    assert_eq!(cause(&status(&cluster, None)), None);
    configure(
        &mut cluster,
        &[1],
        ("listener.name.secured.ssl.key.password", ""),
        DYNAMIC_BROKER_CONFIG,
    );
    let configs = cluster
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.nodes)
        .flat_map(|node| &mut node.configs.result);
    for (_, value) in configs
        .flat_map(|it| &mut it.properties)
        .filter(|(name, _)| name.contains("password"))
    {
        *value = None;
    }
    for report in [status(&cluster, None), gate(STAGES[1], None, &cluster)] {
        assert_eq!(cause(&report), Some("controller-has-secret"));
    }
}

#[tokio::test(start_paused = true)]
async fn wrong_id_in_the_voters_of_a_broker_is_the_fault_of_that_broker() {
    let mut cluster = snapshot("broker-1-in-migration-mode").await;
    let voters = voters(&cluster).replace("3001@", "3009@");
    configure(&mut cluster, &[1], (VOTERS, &voters), STATIC_BROKER_CONFIG);
    assert_eq!(cause(&status(&cluster, None)), Some("broker-has-voters"));
}

fn age_fetches(snapshot: &mut Snapshot, millis: i64) {
    for node in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
        if let Ok(Quorum::Leader(info)) = &mut node.quorum.result {
            for fetch in info.observers.iter_mut().flat_map(|observer| &mut observer.last_fetch) {
                *fetch -= millis;
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn registration_of_an_earlier_process_does_not_count() {
    let mut cluster = snapshot("broker-1-in-migration-mode").await;
    age_fetches(&mut cluster, 3_000);
    assert_eq!(cause(&status(&cluster, None)), None, "a pause is no failure");
    age_fetches(&mut cluster, 8_000);
    for report in [
        status(&cluster, None),
        health(&cluster),
        gate(STAGES[1], None, &cluster),
    ] {
        assert_eq!(cause(&report), Some("broker-registered"));
    }
}

#[tokio::test(start_paused = true)]
async fn other_protocol_or_address_is_the_cause_once_the_broker_stops_fetching() {
    let joined = snapshot("broker-1-in-migration-mode").await;
    let moved = voters(&joined).replacen('@', "@other.", 2);
    for (setting, id) in [
        (
            (PROTOCOL_MAP, "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"),
            "broker-has-controller-protocol",
        ),
        ((VOTERS, moved.as_str()), "broker-has-voters"),
    ] {
        let mut cluster = joined.clone();
        configure(&mut cluster, &[1], setting, STATIC_BROKER_CONFIG);
        assert_eq!(cause(&status(&cluster, None)), None, "a proxy can make it work");
        age_fetches(&mut cluster, 3_000);
        for report in [status(&cluster, None), gate(STAGES[1], None, &cluster)] {
            assert_eq!(cause(&report), Some(id));
        }
    }
}

#[test]
fn file_of_a_node_that_exits_names_the_cause() {
    let held = HeldRehearsal::at("broker-1-on-kraft", "--brokers 3 --files nodes --fault 1=down");
    assert_eq!(held.ask("status")["next_actions"][0]["cautions"][0]["id"], "check-file");
    let path = held.host.path("work/nodes/1.properties");
    let file = std::fs::read_to_string(&path).expect("a file");
    std::fs::write(path, file + "\nnum.io.threads=0\n").expect("a file");
    let answer = held.ask("status --server-properties nodes/1.properties");
    assert!(
        answer["exit_code"] == 2 && answer["problems"][0]["id"] == "file-is-valid",
        "{answer:#}"
    );
}

#[test]
fn heartbeat_interval_leaves_time_to_register() {
    let held = HeldRehearsal::at("broker-1-on-kraft", "--brokers 3 --files nodes");
    let path = held.host.path("work/nodes/1.properties");
    let file = std::fs::read_to_string(&path).expect("a file");
    for (interval, code) in [("00", 2), ("-1", 2), ("5", 2), ("500", 0)] {
        std::fs::write(&path, format!("{file}\nbroker.heartbeat.interval.ms={interval}\n")).expect("a file");
        let answer = held.ask("gate restart 1 --server-properties nodes/1.properties");
        assert_eq!(answer["exit_code"], code, "{interval}: {answer:#}");
    }
}

#[test]
fn status_says_the_state_of_the_metadata() {
    for (phase, fault, state) in [
        ("quorum-up", "", "not_migrated"),
        ("metadata-copied", "", "dual_write_works"),
        ("broker-2-on-kraft", "--fault 3001=zookeeper-down", "dual_write_unknown"),
        ("finalized", "", "finalized"),
    ] {
        assert_eq!(
            HeldRehearsal::at(phase, format!("--brokers 2 {fault}").trim()).ask("status")["metadata_state"],
            state
        );
    }
}

#[test]
fn health_confirms_the_dual_write() {
    for (phase, end) in [
        ("metadata-copied", "the dual write works."),
        ("finalized", "every partition is in sync."),
    ] {
        let answer = HeldRehearsal::at(phase, "--brokers 2").ask("health");
        assert!(
            answer["summary"].as_str().is_some_and(|summary| summary.ends_with(end)),
            "{answer:#}"
        );
    }
}

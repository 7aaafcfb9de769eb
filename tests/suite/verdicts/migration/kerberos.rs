//! The logins of a cluster with Kerberos. `tests/real_kafka/security/first_attempt` has them with a real KDC.

use kraft_check::facts::subject::Subject::Broker;
use kraft_check::kafka::model::STATIC_BROKER_CONFIG;
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::snapshot::trial::{Attempt, Host, Outcome, OwnListener, Peer, Trait};
use kraft_check::probe::snapshot::{NodeKind, Response, Snapshot};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::plan::{Times, plan};
use kraft_check::render::{Format, Style, render};
use kraft_check::report::{Report, Verdict};

use super::gates::snapshot;
use super::refusals::{FLAG, OF_BROKER, QUORUM, host};
use crate::cli::broker_copy::derive;
use crate::harness::gates::{gate, restart};
use crate::harness::next_file::{trial, with_file};
use crate::verdicts::upgrade::to_kafka_4::{nodes, set};

fn text(report: &Report) -> String {
    render(report, Format::Human, Style::default(), &[])
}

fn rejected() -> Error {
    Error::new(ErrorKind::TicketRejected, "the login was rejected")
}

/// The gate of broker 1 for migration mode, with these results on its host.
fn ask_with(cluster: &Snapshot, attempts: &[(Peer, Outcome)], principal_error: Option<Error>) -> Report {
    let mut snapshot = with_file(cluster, 1, Some(OF_BROKER), &format!("{OF_BROKER}{QUORUM}{FLAG}"));
    let attempt = |(peer, outcome): &(Peer, Outcome)| Attempt {
        user: None,
        subject: None,
        peer: *peer,
        endpoint: cluster.probes[0].nodes[0].endpoint.clone(),
        outcome: outcome.clone(),
    };
    let listener = OwnListener {
        name: "PLAINTEXT".to_owned(),
        obstacle: None,
        expiry: None,
        certificate_error: None,
        principal_error,
    };
    trial(&mut snapshot).traits.insert(Trait::ZookeeperLogin);
    trial(&mut snapshot).host = Some(Host {
        attempts: attempts.iter().map(attempt).collect(),
        listeners: vec![listener],
        files_changed: [("PLAINTEXT".to_owned(), true)].into(),
        ..host(cluster, 1)
    });
    gate(STAGES[1], Some(Broker(1)), &snapshot)
}

#[tokio::test(start_paused = true)]
async fn ticket_printed_file_and_copy_have_the_same_mechanism() {
    for (of_brokers, expected) in [
        ("GSSAPI", "GSSAPI"),
        ("OAUTHBEARER", "OAUTHBEARER"),
        ("PLAIN", "PLAIN"),
        ("SCRAM-SHA-256", "PLAIN"),
        ("SCRAM-SHA-512", "PLAIN"),
    ] {
        let mut cluster = snapshot("nothing-begun").await;
        let lines = [
            ("listener.security.protocol.map", "PLAINTEXT:SASL_SSL"),
            ("sasl.enabled.mechanisms", of_brokers),
            ("sasl.mechanism.inter.broker.protocol", of_brokers),
        ];
        for node in nodes(&mut cluster, NodeKind::Broker) {
            for (name, value) in lines {
                set(node, name, value, STATIC_BROKER_CONFIG);
            }
        }
        // The simulated brokers have no SASL, so the copy only has it for the controllers.
        let copy = format!(
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL\n\
             sasl.mechanism.inter.broker.protocol={of_brokers}"
        );
        for printed in [
            render(
                &plan(&cluster, Times::default()),
                Format::Markdown,
                Style::default(),
                &[],
            ),
            text(&gate(STAGES[0], None, &cluster)),
            derive(&copy).0.stdout,
        ] {
            let chosen = printed.split("sasl.mechanism.controller.protocol=").skip(1);
            let chosen: Vec<&str> = chosen.filter_map(|rest| rest.lines().next()).collect();
            assert!(
                !chosen.is_empty() && chosen.iter().all(|it| *it == expected),
                "{of_brokers}: {printed}"
            );
            assert!(
                expected == "PLAIN" || !printed.contains("PlainLoginModule"),
                "{printed}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn principal_of_another_host_blocks_only_with_proof() {
    let cluster = snapshot("quorum-up").await;
    let ask = |kind| ask_with(&cluster, &[], Some(Error::new(kind, "another principal"))).verdict;
    assert_eq!(ask(ErrorKind::TicketRejected), Verdict::Blocked);
    assert_eq!(ask(ErrorKind::NotTried), Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn answer_names_a_login_at_zookeeper_that_was_not_tried() {
    let cluster = snapshot("quorum-up").await;
    let is_named =
        |outcome| text(&ask_with(&cluster, &[(Peer::Zookeeper, outcome)], None)).contains("whether ZooKeeper accepts");
    assert!(is_named(Outcome::Works) && !is_named(Outcome::LoggedIn));
}

#[tokio::test(start_paused = true)]
async fn peer_that_alone_rejects_the_ticket_is_blamed() {
    let cluster = snapshot("quorum-up").await;
    let blames_peer = |other: Outcome| {
        let attempts = [
            (Peer::Controller(Some(3001)), Outcome::Failed(rejected())),
            (Peer::Controller(Some(3002)), other),
        ];
        let report = ask_with(&cluster, &attempts, None);
        assert_eq!(report.verdict, Verdict::Blocked);
        text(&report).contains("repair the node that rejects")
    };
    assert!(blames_peer(Outcome::Works) && !blames_peer(Outcome::Failed(rejected())));
}

#[tokio::test(start_paused = true)]
async fn broker_that_rejects_logins_may_restart_but_must_not_take_over() {
    let mut cluster = snapshot("finalized").await;
    for node in nodes(&mut cluster, NodeKind::Broker) {
        set(node, "authorizer.class.name", "an.Authorizer", STATIC_BROKER_CONFIG);
        if node.endpoint.port == 2 {
            node.metadata.result = Err(rejected());
            (node.topics, node.log_dirs) = (Response::default(), Response::default());
        }
    }
    for probe in &mut cluster.probes {
        probe.scrapes.clear();
    }
    let verdicts = [1, 2].map(|id| restart(&[Broker(id)], &cluster));
    assert_eq!(
        verdicts.each_ref().map(|it| it.verdict),
        [Verdict::Unknown, Verdict::Complete],
        "{}",
        text(&verdicts[1])
    );
}

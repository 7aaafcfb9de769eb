//! The SASL logins between brokers and controllers, and a broker that gets no metadata without them.

use kraft_check::facts::subject::Subject::{Broker, Controller};
use kraft_check::probe::snapshot::{Mechanisms, Node, NodeKind, Snapshot, Topics, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Report, Verdict};
use serde_json::{Value, json};
use support::answers::{probe_response, silent};

use super::gates::snapshot as in_phase;
use crate::harness::gates::{gate, restart};
use crate::harness::next_file::with_file;

const MECHANISM: &str = "sasl.mechanism.controller.protocol";
const AT_BROKERS: &str = "listener.name.plaintext.plain.sasl.jaas.config";
const AT_CONTROLLERS: &str = "listener.name.controller.plain.sasl.jaas.config";
const COMMON: &str = "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL\n\
    sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\nzookeeper.connect=zk:2181\n\
    log.dirs=/var/lib/kafka\nssl.keystore.location=/store\nssl.keystore.password=hushhush\n";
const QUORUM: &str = "zookeeper.metadata.migration.enable=true\ncontroller.listener.names=CONTROLLER\n\
    controller.quorum.voters=3001@c1:9093,3002@c2:9093,3003@c3:9093\nsasl.mechanism.controller.protocol=PLAIN\n";

fn nodes(snapshot: &mut Snapshot, kind: NodeKind) -> impl Iterator<Item = &mut Node> {
    snapshot
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.nodes)
        .filter(move |node| node.node_kind == kind)
}

fn set(node: &mut Node, name: &str, value: &str) {
    let configs = node.configs.result.as_mut().expect("a configuration");
    configs.properties.insert(0, (name.to_owned(), Some(value.to_owned())));
    configs
        .sources
        .insert(0, kraft_check::kafka::model::STATIC_BROKER_CONFIG);
}

/// All nodes require `SASL_SSL`, and enable SCRAM next to the PLAIN that they use.
pub(super) async fn with_sasl(phase: &str) -> Snapshot {
    let mut snapshot = in_phase(phase).await;
    for (kind, listener) in [(NodeKind::Broker, "PLAINTEXT"), (NodeKind::Controller, "CONTROLLER")] {
        for node in nodes(&mut snapshot, kind).filter(|node| node.configs.result.is_ok()) {
            set(
                node,
                "listener.security.protocol.map",
                "PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL",
            );
            set(node, "sasl.mechanism.inter.broker.protocol", "PLAIN");
            if kind == NodeKind::Controller {
                set(node, MECHANISM, "PLAIN");
            }
            let enabled = vec!["SCRAM-SHA-512".to_owned(), "PLAIN".to_owned()];
            node.mechanisms = probe_response(Ok(Mechanisms {
                listener: listener.to_owned(),
                enabled,
            }));
        }
    }
    snapshot
}

fn login(name: &str) -> String {
    format!("{name}=PlainLoginModule required username=node password=hushhush;\n")
}

fn enter_migration(snapshot: &Snapshot) -> Report {
    gate(STAGES[1], Some(Broker(1)), snapshot)
}

/// The verdict, the problems and the lines of the first action.
fn answer(report: &Report) -> (Verdict, Vec<&str>, Value) {
    let lines = report
        .actions
        .first()
        .and_then(|action| action.config.as_ref())
        .map(|config| json!(config.set));
    (
        report.verdict,
        report.problems.iter().map(|problem| problem.id).collect(),
        lines.unwrap_or_default(),
    )
}

#[tokio::test(start_paused = true)]
async fn step_sets_the_mechanism_of_the_other_nodes_unless_the_broker_has_chosen_one() {
    let of_controller = answer(&gate(STAGES[0], None, &with_sasl("nothing-begun").await)).2;
    assert_eq!(of_controller["sasl.mechanism.inter.broker.protocol"], "PLAIN");
    assert_eq!(
        of_controller["listener.name.plaintext.sasl.enabled.mechanisms"],
        "PLAIN"
    );

    let mut snapshot = with_sasl("quorum-up").await;
    assert_eq!(answer(&enter_migration(&snapshot)).2[MECHANISM], "PLAIN");
    nodes(&mut snapshot, NodeKind::Broker).for_each(|node| set(node, MECHANISM, "SCRAM-SHA-512"));
    let (verdict, _, lines) = answer(&enter_migration(&snapshot));
    assert_eq!((verdict, lines.get(MECHANISM)), (Verdict::Complete, None));
}

#[tokio::test(start_paused = true)]
async fn broker_with_a_line_for_each_login_needs_one_for_the_controllers() {
    let mut snapshot = with_sasl("quorum-up").await;
    snapshot.expected.accepted.insert(Waiver::Id("node-has-logins"));
    let running = format!("broker.id=1\n{COMMON}{}", login(AT_BROKERS));
    let ask = |lines: &str| enter_migration(&with_file(&snapshot, 1, Some(&running), &format!("{running}{lines}")));

    let with_default = ask(&QUORUM.replace(MECHANISM, "#"));
    assert_eq!(
        answer(&with_default),
        (
            Verdict::Blocked,
            vec!["file-fits-cluster"],
            json!({MECHANISM: "PLAIN", AT_CONTROLLERS: null})
        )
    );
    assert_eq!(
        answer(&ask(QUORUM)),
        (Verdict::Blocked, vec!["node-has-logins"], json!({AT_CONTROLLERS: null}))
    );
    assert_eq!(
        ask(&format!("{QUORUM}{}", login(AT_CONTROLLERS))).verdict,
        Verdict::Complete
    );

    let dropped = restart(
        &[Broker(1)],
        &with_file(&snapshot, 1, Some(&running), &format!("broker.id=1\n{COMMON}")),
    );
    assert_eq!(
        answer(&dropped),
        (Verdict::Blocked, vec!["node-has-logins"], json!({AT_BROKERS: null}))
    );
}

#[tokio::test(start_paused = true)]
async fn empty_mechanism_isnt_the_default() {
    let running = format!("broker.id=1\n{COMMON}");
    let next = format!("{running}\nsasl.enabled.mechanisms=PLAIN,GSSAPI\nsasl.mechanism.inter.broker.protocol=");
    let report = restart(
        &[Broker(1)],
        &with_file(&with_sasl("quorum-up").await, 1, Some(&running), &next),
    );
    assert!(
        report.summary.to_string().contains("an empty value"),
        "{}",
        report.summary
    );
}

#[tokio::test(start_paused = true)]
async fn class_isnt_a_list() {
    let running = format!("broker.id=1\n{COMMON}\nauthorizer.class.name=kafka.security.authorizer.AclAuthorizer");
    for end in [",", "\nprincipal.builder.class="] {
        let next = with_file(
            &with_sasl("quorum-up").await,
            1,
            Some(&running),
            &format!("{running}{end}"),
        );
        let summary = restart(&[Broker(1)], &next).summary.to_string();
        assert!(summary.contains("must be one name"), "{summary}");
    }
}

#[tokio::test(start_paused = true)]
async fn jaas_file_of_a_running_broker_only_proves_the_logins_that_it_uses() {
    let snapshot = with_sasl("quorum-up").await;
    let running = format!("broker.id=1\n{COMMON}");
    for reported in [Some(running.as_str()), None] {
        let unchanged = with_file(&snapshot, 1, reported, &running);
        assert_eq!(restart(&[Broker(1)], &unchanged).verdict, Verdict::Complete);
    }
    let mut next = with_file(&snapshot, 1, Some(&running), &format!("{running}{QUORUM}"));
    let expected = (
        Verdict::Unknown,
        vec!["jaas-file-unread"],
        json!({AT_CONTROLLERS: null}),
    );
    assert_eq!(answer(&enter_migration(&next)), expected);

    let mut with_section = next.clone();
    let trial = with_section
        .probes
        .last_mut()
        .and_then(|probe| probe.trial.as_mut())
        .expect("a trial");
    trial.in_jaas_file.insert("CONTROLLER".to_owned());
    next.expected.accepted.insert(Waiver::Id("node-has-logins"));
    for report in [enter_migration(&with_section), enter_migration(&next)] {
        assert_eq!(report.verdict, Verdict::Complete);
        let remarks = format!("{:?} {:?}", report.reach.background, report.warnings);
        assert!(remarks.contains("JAAS file"), "{remarks}");
    }
}

#[tokio::test(start_paused = true)]
async fn controller_needs_a_login_at_the_brokers_also_if_it_runs_without_one() {
    let bare = format!(
        "process.roles=controller\nnode.id=3001\nlisteners=CONTROLLER://c1:9093\n\
        default.replication.factor=3\nmin.insync.replicas=2\n{COMMON}{QUORUM}"
    );
    let file = format!("{bare}{}", login(AT_CONTROLLERS));
    for (phase, running) in [("nothing-begun", None), ("quorum-up", Some(file.as_str()))] {
        let snapshot = with_sasl(phase).await;
        let ask = |next: &str| {
            gate(
                STAGES[0],
                Some(Controller(3001)),
                &with_file(&snapshot, 3001, running, next),
            )
        };
        assert_eq!(
            answer(&ask(&file)),
            (Verdict::Blocked, vec!["node-has-logins"], json!({AT_BROKERS: null}))
        );
        assert!(ask(&format!("{file}{}", login(AT_BROKERS))).verdict.is_yes(), "{phase}");
        assert_eq!(
            ask(&bare).verdict,
            if running.is_some() {
                Verdict::Blocked
            } else {
                Verdict::Unknown
            }
        );
    }
}

#[tokio::test(start_paused = true)]
async fn running_controller_needs_a_mechanism_that_the_brokers_enable() {
    for phase in ["quorum-up", "metadata-copied"] {
        let mut snapshot = with_sasl(phase).await;
        let mut choose = |mechanism: &str| {
            for node in nodes(&mut snapshot, NodeKind::Controller) {
                set(node, "sasl.mechanism.inter.broker.protocol", mechanism);
            }
            health(&snapshot)
        };
        assert_eq!(choose("SCRAM-SHA-512").verdict, Verdict::Complete, "{phase}");
        let report = choose("GSSAPI");
        let (verdict, problems, lines) = answer(&report);
        assert_eq!(
            (verdict, problems),
            (Verdict::NotYet, vec!["controller-has-mechanism"]),
            "{phase}"
        );
        assert_eq!(lines["sasl.mechanism.inter.broker.protocol"], "PLAIN");
        nodes(&mut snapshot, NodeKind::Broker).for_each(|node| node.mechanisms = silent());
        assert_eq!(health(&snapshot).verdict, Verdict::Unknown, "{phase}");
    }
}

#[tokio::test(start_paused = true)]
async fn broker_without_topics_is_only_healthy_if_the_metadata_log_has_none() {
    for phase in ["metadata-copied", "finalized"] {
        let mut snapshot = in_phase(phase).await;
        for node in nodes(&mut snapshot, NodeKind::Broker).filter(|node| node.topics.result.is_ok()) {
            node.topics = probe_response(Ok(Topics::default()));
        }
        let report = health(&snapshot);
        assert_eq!(
            (report.verdict, answer(&report).1),
            (Verdict::NotYet, vec!["broker-lists-topics"]),
            "{phase}"
        );

        // The first topic was created between the probes.
        for log in snapshot.probes[0]
            .nodes
            .iter_mut()
            .flat_map(|node| &mut node.log.result)
        {
            log.topics = Some(0);
        }
        assert_eq!(health(&snapshot).verdict, Verdict::Complete, "{phase}");
    }
}

//! `doctor` reports each passed or failed hop, and the permission that fixes a denied request.

use std::collections::BTreeSet;
use std::sync::Arc;

use kraft_check::kafka::security::Security;
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::{Depth, Error, ErrorKind, Node, NodeKind, Quorum, Snapshot};
use kraft_check::questions::doctor::examine;
use kraft_check::questions::doctor::permissions::PERMISSIONS;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::diagnosis::{Diagnosis, HopStatus, NodeDiagnosis};
use kraft_check::report::exit;
use serde_json::Value;
use support::recordings::snapshots;

use crate::harness::binary::run;
use crate::harness::host::Host;
use crate::harness::schema;
use crate::simulator::rehearsed::HeldRehearsal;
use crate::wire::connect::trusting;

fn examined(snapshot: &Snapshot) -> Diagnosis {
    examine(snapshot, &ClientSecurity::default())
}

fn healthy() -> impl Iterator<Item = (String, Snapshot)> {
    snapshots()
        .iter()
        .filter(|(_, snapshot)| snapshot.depth == Depth::Health)
        .cloned()
}

/// Returns the failed hops, each as `subject hop id`.
fn failed(diagnosis: &Diagnosis) -> Vec<String> {
    let of_node = |node: &NodeDiagnosis| {
        let whom = node
            .subject
            .map_or_else(|| "nobody".to_owned(), |subject| subject.to_string());
        let hops = node.hops.iter().filter(|hop| hop.outcome == HopStatus::Failed);
        hops.map(|hop| format!("{whom}: {}: {}", hop.name, hop.error_kind.map_or("", ErrorKind::id)))
            .collect::<Vec<_>>()
    };
    diagnosis.nodes.iter().flat_map(of_node).collect()
}

#[test]
fn diagnosis_of_every_recording_renders_in_both_formats() {
    for (name, snapshot) in snapshots() {
        let diagnosis = examined(snapshot);
        let command = ["doctor".to_owned()];
        let exit = exit::for_diagnosis(&diagnosis);
        let text = render(&diagnosis, Format::Json, Style::default(), &command);
        let document: Value = serde_json::from_str(&text).expect("one document");
        schema::holds(&document);
        assert_eq!(document["exit_code"], exit.code, "{name}");
        let style = Style {
            width: Some(80),
            ..Style::default()
        };
        let lines = render(&diagnosis, Format::Human, style, &command);
        assert_eq!(lines.lines().next(), document["summary"].as_str(), "{name}");
        let long = lines
            .lines()
            .find(|line| line.chars().count() > 80 && !line.starts_with("        kafka-acls.sh "));
        assert_eq!(long, None, "{name}");
    }
}

#[test]
fn doctor_passes_if_all_nodes_respond_even_if_unhealthy() {
    let mut passed = 0;
    for (name, snapshot) in healthy() {
        let diagnosis = examined(&snapshot);
        let all_answer = snapshot.probes.iter().flat_map(|probe| &probe.nodes).all(|node| {
            node.api_versions.result.is_ok()
                && !node
                    .reassignments
                    .result
                    .as_ref()
                    .is_err_and(|it| it.kind != ErrorKind::NotAsked)
        });
        if all_answer && failed(&diagnosis).is_empty() {
            assert_eq!(exit::for_diagnosis(&diagnosis).code, 0, "{name}");
            passed += 1;
        }
    }
    assert!(passed >= 5, "{passed} recordings pass");
}

/// Diagnoses a recording in which `deny` has denied one response.
fn denied(deny: impl Fn(&mut Node) -> bool) -> Diagnosis {
    let (_, mut snapshot) = healthy()
        .find(|(name, _)| name.contains("all-brokers-on-kraft"))
        .expect("a recording on KRaft");
    let probe = snapshot.probes.last_mut().expect("a look");
    assert!(
        probe.nodes.iter_mut().any(deny),
        "at least one node returned this response"
    );
    examined(&snapshot)
}

fn denial<T>() -> Result<T, Error> {
    Err(Error::new(ErrorKind::Denied, "it is denied"))
}

#[test]
fn missing_permission_is_reported_with_its_kafka_acls_command() {
    type Deny = fn(&mut Node) -> bool;
    let cases: [(&str, Deny); 3] = [
        ("--operation Describe --cluster", |node| {
            let asked = node.quorum.result.is_ok();
            if asked {
                node.quorum.result = denial();
            }
            asked
        }),
        ("--operation Describe --topic '*'", |node| {
            let asked = node.topics.result.is_ok();
            if asked {
                node.topics.result = denial();
            }
            asked
        }),
        ("--operation Describe --cluster", |node| {
            let asked = node.reassignments.result.is_ok();
            if asked {
                node.reassignments.result = denial();
            }
            asked
        }),
    ];
    for (words, deny) in cases {
        let diagnosis = denied(deny);
        let grants = diagnosis.grants();
        assert!(grants.len() == 1 && grants[0].ends_with(words), "{grants:?}");
        assert!(grants[0].contains("--allow-principal User:NAME "), "{grants:?}");
        assert_eq!(exit::for_diagnosis(&diagnosis).code, 77);
    }
}

#[test]
fn log_permission_is_required_only_without_metrics() {
    let examined_without = |scrapes: bool| {
        let (_, mut snapshot) = healthy()
            .find(|(name, _)| name.contains("all-brokers-on-kraft"))
            .expect("a recording on KRaft");
        for probe in &mut snapshot.probes {
            if !scrapes {
                probe.scrapes.clear();
            }
            let leads = |node: &&mut Node| {
                node.node_kind == NodeKind::Controller && matches!(node.quorum.result, Ok(Quorum::Leader(_)))
            };
            probe.nodes.iter_mut().find(leads).expect("a leader").log.result = denial();
        }
        examined(&snapshot)
    };
    let told = examined_without(true);
    assert_eq!((exit::for_diagnosis(&told).code, told.grants()), (0, Vec::new()));
    assert_eq!(told.hops().filter(|hop| hop.outcome == HopStatus::NotNeeded).count(), 1);
    let untold = examined_without(false);
    assert_eq!(exit::for_diagnosis(&untold).code, 77);
    assert!(
        untold.grants()[0].ends_with("--operation ClusterAction --cluster"),
        "{:?}",
        untold.grants()
    );
}

#[test]
fn hidden_topics_are_reported_as_a_missing_permission() {
    for name in ["every-topic-hidden", "one-topic-hidden"] {
        let (_, snapshot) = healthy()
            .find(|(recording, _)| recording.ends_with(name))
            .expect("a recording");
        let diagnosis = examined(&snapshot);
        assert_eq!(
            failed(&diagnosis).first().map(String::as_str),
            Some("broker 1: Describe on all topics: not-shown")
        );
        let grants = diagnosis.grants();
        assert!(
            grants.len() == 1 && grants[0].ends_with("--operation Describe --topic '*'"),
            "{grants:?}"
        );
        assert_eq!(exit::for_diagnosis(&diagnosis).code, 3);
    }
}

#[test]
fn doctor_reports_the_first_failed_hop() {
    let cases = [
        (ErrorKind::UnknownHost, "dns", &["tcp", "api-versions"][..]),
        (ErrorKind::Refused, "tcp", &["api-versions"]),
        (ErrorKind::ConnectTimedOut, "tcp", &["api-versions"]),
        (ErrorKind::TlsExpected, "tls", &["api-versions"]),
        (ErrorKind::TlsUnknownIssuer, "tls", &["api-versions"]),
        (ErrorKind::TimedOut, "api-versions", &[]),
    ];
    for (why, hop, behind) in cases {
        let (_, mut snapshot) = healthy().next().expect("a recording");
        let node = &mut snapshot.probes.last_mut().expect("a look").nodes[0];
        node.api_versions.result = Err(Error::new(why, "not reached"));
        let diagnosis = examined(&snapshot);
        let node = diagnosis
            .nodes
            .iter()
            .find(|node| node.hops.iter().any(|hop| hop.error_kind == Some(why)));
        let node = node.expect("the diagnosis contains the node");
        let named: Vec<(&str, HopStatus)> = node.hops.iter().map(|hop| (hop.name.as_str(), hop.outcome)).collect();
        assert!(named.contains(&(hop, HopStatus::Failed)), "{named:?}");
        for behind in behind {
            assert!(named.contains(&(behind, HopStatus::NotTried)), "{named:?}");
        }
    }
}

#[test]
fn a_timeout_before_the_certificate_fails_the_tls_hop() {
    let brokers = Security {
        tls: Some(Arc::new(trusting(Vec::new()))),
        ..Security::default()
    };
    let (_, mut snapshot) = healthy().next().expect("a recording");
    let node = &mut snapshot.probes.last_mut().expect("a probe").nodes[0];
    node.api_versions.result = Err(Error::new(ErrorKind::TimedOut, "no TLS handshake within 5 s"));
    let failed = failed(&examine(
        &snapshot,
        &ClientSecurity {
            brokers,
            ..ClientSecurity::default()
        },
    ));
    assert!(failed[0].ends_with(" tls: timed-out"), "{failed:?}");
}

#[test]
fn permissions_table_lists_every_restricted_api() {
    let apis: BTreeSet<&str> = PERMISSIONS.iter().flat_map(|right| right.apis).copied().collect();
    let whole = [
        "DescribeCluster",
        "DescribeConfigs",
        "DescribeLogDirs",
        "DescribeQuorum",
        "Fetch",
        "FetchSnapshot",
        "ListPartitionReassignments",
        "Metadata",
    ];
    assert_eq!(apis, BTreeSet::from(whole));
}

#[test]
fn doctor_checks_a_simulated_cluster_over_tcp() {
    let held = HeldRehearsal::at("broker-1-on-kraft", "--fault 2=silent --fault 3001=page-without-metric");
    let document = held.ask("doctor --request-timeout 1");
    assert_eq!(
        (&document["exit_code"], document["summary"].as_str()),
        (&3.into(), Some("2 of 8 nodes can't be queried."))
    );
    let failed = |document: &Value| {
        let nodes = document["nodes"].as_array().expect("nodes").clone();
        let hops = nodes
            .iter()
            .flat_map(|node| node["hops"].as_array().expect("hops").clone());
        hops.filter(|hop| hop["outcome"] == "failed")
            .map(|hop| hop["id"].clone())
            .collect::<Vec<_>>()
    };
    assert_eq!(failed(&document), ["timed-out", "page-without-metric"]);
    let human = held.host.run(&[], "doctor --request-timeout 1").stdout;
    let lines: Vec<&str> = human.lines().collect();
    assert_eq!(
        lines
            .iter()
            .filter(|line| line.starts_with("  ") && line.ends_with(": ok"))
            .count(),
        6,
        "{human}"
    );
    assert!(
        lines.iter().any(|line| line.starts_with("  broker 2 (127.0.0.1:")),
        "{human}"
    );
    assert_eq!(
        lines.iter().filter(|line| line.starts_with("Next: ")).count(),
        1,
        "{human}"
    );
    let healthy = HeldRehearsal::at("metadata-copied", "");
    let document = healthy.ask("doctor");
    assert_eq!(
        (document["exit_code"].as_i64(), failed(&document)),
        (Some(0), Vec::new())
    );
    assert_eq!(document["grants"].as_array().map(Vec::len), Some(0));
}

#[test]
fn broker_that_closes_the_connection_after_its_first_response_fails() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 3 --fault 2=closes-after-first");
    let document = held.ask("doctor");
    assert_eq!(
        (document["exit_code"].as_i64(), document["summary"].as_str()),
        (Some(3), Some("1 of 6 nodes can't be queried."))
    );
    assert!(
        document["nodes"]
            .to_string()
            .contains(r#""hop":"metadata","id":"connection-closed""#),
        "{document:#}"
    );
}

#[test]
fn doctor_rejects_the_from_flag() {
    let ran = run("doctor --from nothing.json");
    assert_ne!(ran.code, 0);
}

#[test]
fn answer_names_the_cluster_only_if_there_are_several() {
    for (others, expected) in [("", false), ("[clusters.b]\n", true)] {
        let host = Host::with(&format!("[clusters.a]\nbootstrap-server = '127.0.0.1:1'\n{others}"));
        let ran = host.run(&[], "doctor --cluster a");
        assert_eq!(ran.stdout.starts_with("a: "), expected, "{ran:?}");
    }
}

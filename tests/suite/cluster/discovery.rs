//! Reports list the discovered nodes, including unreachable ones.

use kraft_check::probe::snapshot::{DiscoveredVia, Node};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::Report;
use serde_json::{Value, json};
use support::answers::{ON_KRAFT, broker, leader, lists, probe, scrape, silent, snapshot, standby};

use crate::harness::schema;

const VERBOSE: Style = Style {
    findings: false,
    every_finding: false,
    times: true,
    coloured: false,
    one_line: false,
    width: None,
};

fn found(node: Node, from: DiscoveredVia) -> Node {
    Node {
        found: Some(from),
        ..node
    }
}

fn report() -> Report {
    let listed = [(1, 1), (2, 2)];
    let mut nodes = vec![
        Node {
            metadata: lists(&listed),
            ..broker(1, ON_KRAFT, false)
        },
        found(
            Node {
                configured_id: None,
                metadata: lists(&listed),
                ..broker(2, ON_KRAFT, false)
            },
            DiscoveredVia::Metadata,
        ),
        found(
            leader(3001, &[(3002, Some(400)), (3003, Some(60_000))]),
            DiscoveredVia::Configuration,
        ),
        found(standby(3002), DiscoveredVia::Configuration),
        found(standby(3003), DiscoveredVia::Log),
    ];
    nodes[4].api_versions = silent();
    nodes[0]
        .api_versions
        .result
        .as_mut()
        .expect("broker 1 responds")
        .features
        .epoch = Some(7);
    evaluate(STAGES[2], &snapshot(&[], &[], [probe(nodes, [scrape(3001, 1.0)])]))
}

#[test]
fn json_report_lists_every_node_with_its_mode_and_role() {
    let text = render(&report(), Format::Json, Style::default(), &[]);
    let document: Value = serde_json::from_str(&text).expect("one document");
    schema::holds(&document);
    let nodes = document["nodes"].as_array().expect("nodes").iter();
    let found: Vec<Value> = nodes
        .map(|it| json!([it["node"], it["endpoint"], it["reachable"], it["mode"], it["role"]]))
        .collect();
    let expected = [
        json!(["broker/1", "node.example:1", true, "kraft", null]),
        json!(["broker/2", "node.example:2", true, "kraft", null]),
        json!(["controller/3001", "node.example:3001", true, null, "leader"]),
        json!(["controller/3002", "node.example:3002", true, null, "voter"]),
        json!(["controller/3003", "node.example:3003", false, null, "voter"]),
    ];
    assert_eq!(found, expected);
}

#[test]
fn a_verbose_report_lists_the_nodes_and_how_far_brokers_lag() {
    let text = render(&report(), Format::Human, VERBOSE, &[]);
    let nodes = [
        "  broker 1          KRaft    3.9   node.example:1",
        "  broker 2          KRaft    3.9   node.example:2",
        "  controller 3001   leader   3.9   node.example:3001",
        "  controller 3002   voter    3.9   node.example:3002",
        "  controller 3003   hangs          node.example:3003",
    ];
    assert!(text.contains(&nodes.join("\n")), "{text}");
    assert!(
        text.contains("  broker 1 has to apply 1 more metadata record\n"),
        "{text}"
    );
    let brief = render(&report(), Format::Human, Style::default(), &[]);
    assert!(
        !brief.contains("controller 3002") && !brief.contains("metadata record"),
        "{brief}"
    );
}

#[test]
fn large_clusters_are_summarized() {
    let mut nodes = vec![leader(3001, &[])];
    nodes.extend((1..=1_000).map(|id| found(broker(id, ON_KRAFT, false), DiscoveredVia::Metadata)));
    let report = evaluate(STAGES[2], &snapshot(&[], &[], [probe(nodes, [])]));
    assert_eq!(report.nodes.len(), 1_001);
    let text = render(&report, Format::Human, VERBOSE, &[]);
    assert!(
        text.contains("\n  KRaft         brokers 1-1000\n  controllers   3001 (leader)\n"),
        "{text}"
    );
}

//! Every MCP result is small, and keeps the problems and the actions of the complete report.

use serde_json::{Value, json};
use support::random::is_exhaustive;

use crate::cli::mcp::serve;
use crate::simulator::rehearsed::HeldRehearsal;

const PHASES: [&str; 5] = [
    "nothing-begun",
    "quorum-up",
    "metadata-copied",
    "finalized",
    "again-all-on-kraft",
];
const FAULTS: [&str; 9] = [
    "1=down",
    "2=down",
    "3=under-replicated",
    "2=offline",
    "1=reassigning",
    "3=fenced",
    "3001=dual-write-stopped",
    "3002=settings-missing",
    "3003=refuse",
];
/// The parameter `check`, its node, and the same question for the command line.
const QUESTIONS: [(&str, Option<u32>, &str); 8] = [
    ("status", None, "status"),
    ("health", None, "health"),
    ("plan", None, "plan"),
    ("gate:restart", Some(2), "gate restart 2"),
    ("gate:quorum-provisioned", None, "gate quorum-provisioned"),
    ("gate:brokers-migrated", None, "gate brokers-migrated"),
    ("gate:rollback", None, "gate rollback"),
    ("brokers-migrated", None, "stage brokers-migrated"),
];

/// Also reads `broker/1-3,7`.
fn nodes(entry: &Value) -> Vec<String> {
    let mut nodes = Vec::new();
    for name in entry["nodes"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
    {
        let Some((kind, ranges)) = name.split_once('/') else {
            nodes.push(name.to_owned());
            continue;
        };
        for range in ranges.split(',') {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let [first, last] = [first, last].map(|id| id.parse::<u32>().expect("an id"));
            nodes.extend((first..=last).map(|id| format!("{kind}/{id}")));
        }
    }
    nodes
}

/// Neighbouring entries of one kind count as one, with the configuration of the first and the nodes of all.
fn meaning(document: &Value) -> Vec<Value> {
    let kind = |entry: &Value| json!(["id", "when", "pace", "irreversible", "deletes_data"].map(|key| &entry[key]));
    let mut meaning = vec![document["verdict"].clone()];
    for list in ["problems", "warnings", "next_actions"] {
        let entries = document[list].as_array().map_or(&[][..], Vec::as_slice);
        for group in entries.chunk_by(|one, other| list == "next_actions" && kind(one) == kind(other)) {
            let nodes: Vec<String> = group.iter().flat_map(nodes).collect();
            meaning.push(json!([list, kind(&group[0]), group[0]["config"], nodes]));
        }
    }
    meaning
}

/// Each case has up to three faults. All answers come from one snapshot, so they can't differ by chance.
fn compare(brokers: u32, count: usize, more_faults: &str) {
    let sets = (0_u32..1 << FAULTS.len()).filter(|set| set.count_ones() <= 3);
    let mut sets: Vec<u32> = sets.collect();
    fastrand::Rng::with_seed(brokers.into()).shuffle(&mut sets);
    for (index, set) in sets.into_iter().take(count).enumerate() {
        let phase = PHASES[(index + brokers as usize) % PHASES.len()];
        let faults = FAULTS.iter().enumerate().filter(|(bit, _)| set & 1 << bit != 0);
        let faults: Vec<String> = faults.map(|(_, fault)| format!("--fault {fault}")).collect();
        let flags = format!("--brokers {brokers} {} {more_faults}", faults.join(" "));
        let held = HeldRehearsal::at(phase, &flags);
        let mut server = serve(&held);
        let file = server.host.path("work/now.json");
        held.host.run(&[], &format!("status --snapshot {}", file.display()));
        for (check, node, command) in QUESTIONS {
            let whole = held.ask(&format!("{command} --from {}", file.display()));
            for (details, complete_lists) in [(false, false), (true, true)] {
                let arguments = json!({ "check": check, "node": node, "from": "now.json", "details": details, "complete_lists": complete_lists });
                let result = server.call("kraft_check", &arguments);
                let case = format!("{phase}, {brokers} brokers, {faults:?}: {arguments}");
                assert!(result.to_string().len() < 50_000, "{case}");
                assert_eq!(
                    meaning(&result["structuredContent"]),
                    meaning(&whole),
                    "{case}: {}",
                    result["content"]
                );
            }
        }
        server.end();
    }
}

#[test]
fn mcp_results_keep_the_meaning_of_small_clusters() {
    compare(3, 5, "");
    compare(50, 2, "");
}

/// A third of the brokers is down. The full tier has 1,000 brokers.
#[test]
#[ignore = "needs 1,000 ports"]
fn mcp_results_keep_the_meaning_of_large_clusters() {
    let brokers = if is_exhaustive() { 1000 } else { 200 };
    let rack = (4..brokers).step_by(3).map(|id| format!("--fault {id}=down"));
    compare(brokers, 1, &rack.collect::<Vec<_>>().join(" "));
}

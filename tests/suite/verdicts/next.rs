//! A node in `next` may restart according to its own gate, in every simulated phase and situation.

use kraft_check::engine::gate::{Arguments, Parameter};
use kraft_check::questions::{GATES, ask, restart, rolling_restart};
use kraft_check::report::Verdict;
use support::random::all_or_some;
use support::simulated::situations::{Addresses, SITUATIONS, clusters, happen, snapshot};

#[tokio::test(start_paused = true)]
async fn next_node_has_an_open_gate() {
    let clusters = clusters();
    let mut named = 0;
    let healthy = clusters.iter().map(|(name, cluster)| (name.clone(), cluster.clone()));
    let broken = SITUATIONS.iter().filter_map(|(phase, faults)| {
        let (_, cluster) = clusters.iter().find(|(name, _)| name == phase)?;
        Some((format!("{phase} {faults:?}"), happen(faults, cluster)))
    });
    for (name, cluster) in healthy.chain(all_or_some(broken)) {
        let mut snapshot = snapshot(&cluster, Addresses::All, None).await.expect("a snapshot");
        snapshot.expected.former_processes = rolling_restart::running_processes(&snapshot);
        let rolling = GATES
            .iter()
            .filter(|gate| matches!(gate.parameter, Parameter::Turn(_) | Parameter::Release));
        for (gate, own_gate) in rolling
            .map(|gate| (*gate, *gate))
            .chain([(&rolling_restart::GATE, &restart::GATE)])
        {
            for (needs_next, at_once) in [(false, None), (true, None), (true, Some(2))] {
                (snapshot.expected.needs_next, snapshot.expected.at_once) = (needs_next, at_once);
                let to = if gate.parameter == Parameter::Release {
                    "4.4".parse().ok()
                } else {
                    None
                };
                let report = ask(
                    gate,
                    &Arguments {
                        to,
                        ..Arguments::default()
                    },
                    &snapshot,
                );
                let context = format!("{name}, {}, {at_once:?}: {}", gate.id, report.summary);
                assert!(report.is_open_gate() || report.next.is_empty(), "{context}");
                assert!(
                    !(needs_next && report.is_open_gate() && report.next.is_empty()),
                    "{context}"
                );
                for node in report.next {
                    let own = ask(
                        own_gate,
                        &Arguments {
                            nodes: vec![node],
                            to,
                            member: None,
                        },
                        &snapshot,
                    );
                    assert_eq!(own.verdict, Verdict::Complete, "{context} {}", own.summary);
                    named += 1;
                }
            }
        }
    }
    assert!(named > 80, "only {named} nodes");
}

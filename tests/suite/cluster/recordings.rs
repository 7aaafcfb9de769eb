//! The size of a saved snapshot.

use kraft_check::probe::snapshot::recording::{read, write};
use support::answers::{broker_at, probe, snapshot};

#[test]
fn a_recording_grows_with_the_number_of_brokers_not_with_its_square() {
    let written = |count: u16| {
        let brokers: Vec<_> = (1..=count).map(|id| (id.into(), 9_000 + id)).collect();
        let mut nodes: Vec<_> = (1..=count).map(|id| broker_at(9_000 + id, &brokers)).collect();
        // The list of a broker that has just started is empty.
        nodes.insert(5, broker_at(8_000, &[]));
        let snapshot = snapshot(&[], &[], [probe(nodes, [])]);
        let text = write(&snapshot);
        let again = read(&text).expect("a recording");
        assert_eq!(
            format!("{:?}", again.probes[0].nodes),
            format!("{:?}", snapshot.probes[0].nodes)
        );
        text.len()
    };
    let few = written(50);
    let many = written(500);
    assert!(many < 12 * few, "{few} and {many} bytes");
}

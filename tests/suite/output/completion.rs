//! `stage -v` and the Markdown report begin with what was inspected.

use crate::harness::binary::run;

/// The rows of the table, with single spaces.
fn table(arguments: &str) -> Vec<String> {
    let output = run(&format!("rehearse {arguments} -v")).stdout;
    let rows = output.split("\n\n").nth(1).expect("a table").lines();
    rows.map(|row| row.split_whitespace().collect::<Vec<_>>().join(" "))
        .collect()
}

#[test]
fn equal_nodes_share_a_row() {
    let rows = table("--brokers 30 --hold broker-20-in-migration-mode stage brokers-in-migration");
    assert_eq!(
        rows[..3],
        [
            "nodes inspected expected observed",
            "brokers 1-20 ApiVersions.zkMigrationReady true true",
            "brokers 21-30 ApiVersions.zkMigrationReady true false",
        ]
    );
}

#[test]
fn node_that_was_not_read_has_no_value() {
    let rows = table("--brokers 3 --hold broker-2-in-migration-mode --fault 1=down stage brokers-in-migration");
    let row = rows.iter().find(|row| row.starts_with("broker 1 ")).expect("a row");
    assert!(row.contains("unknown"), "{rows:#?}");
}

#[test]
fn markdown_of_every_stage_has_the_table() {
    for (phase, stage, field) in [
        ("quorum-up", "quorum-provisioned", "DescribeQuorum"),
        ("metadata-copied", "brokers-in-migration", "zkMigrationReady"),
        ("broker-3-on-kraft", "brokers-migrated", "zkMigrationReady"),
        ("finalized", "finalized", "ZkMigrationState"),
    ] {
        let report = run(&format!(
            "rehearse --brokers 3 --hold {phase} stage {stage} -o markdown"
        ))
        .stdout;
        let first = report
            .split("\n\n")
            .find(|part| part.starts_with('|'))
            .expect("a table");
        assert!(first.contains("| observed |") && first.contains(field), "{report}");
    }
}

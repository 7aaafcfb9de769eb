//! Tests for questions about a single node, as used in a rolling restart, and for `status`.

use kraft_check::facts::subject::Subject;
use kraft_check::questions::migration::complete::{Options, evaluate, evaluate_with};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::exit::for_report;
use kraft_check::report::{Finding, FindingStatus, Report, Verdict};
use kraft_check::rules::guards::GUARDS;
use serde_json::Value;
use support::random::sample;
use support::recordings::snapshots;

use crate::harness::binary::run;

const NODES: [Subject; 6] = [
    Subject::Broker(1),
    Subject::Broker(2),
    Subject::Broker(9),
    Subject::Controller(3001),
    Subject::Controller(3002),
    Subject::Controller(9),
];

fn comparable_findings(
    findings: &[Finding],
    counts: impl Fn(&Finding) -> bool,
) -> Vec<(&'static str, Subject, FindingStatus)> {
    // Findings about a missing response are only reported if everything else is complete.
    let is_doubt = |finding: &&Finding| finding.message().starts_with("Can't complete the safety check");
    let findings = findings.iter().filter(|finding| counts(finding) && !is_doubt(finding));
    findings.map(|it| (it.id, it.subject, it.status)).collect()
}

#[test]
fn only_flag_evaluates_node_checks_and_all_guards() {
    let is_guard = |finding: &Finding| GUARDS.iter().any(|guard| guard.id == finding.id);
    let mut complete_nodes_of_unfinished_stages = 0;
    for (name, snapshot) in sample(snapshots()) {
        for stage in STAGES {
            let whole = evaluate(stage, snapshot);
            for node in NODES {
                let alone = evaluate_with(
                    stage,
                    Options {
                        only: Some(node),
                        with_health: false,
                    },
                    snapshot,
                );
                let of_stage = |finding: &Finding| stage.checks.iter().any(|check| check.id == finding.id);
                let of_node = |finding: &Finding| finding.subject == node && of_stage(finding) || is_guard(finding);
                let expected = comparable_findings(&whole.findings, of_node);
                let known = whole
                    .findings
                    .iter()
                    .any(|finding| finding.subject == node && !is_guard(finding));
                if known {
                    // A node that fails a check also gets the cause, which can be about the whole cluster.
                    let has_failed = alone.findings.iter().any(|it| it.subject == node && fails(it));
                    let is_cause = |finding: &Finding| has_failed && !of_node(finding) && fails(finding);
                    assert_eq!(
                        comparable_findings(&alone.findings, |finding| !is_cause(finding)),
                        expected,
                        "{node} in {} of {name}",
                        stage.id
                    );
                } else {
                    assert_ne!(
                        alone.verdict,
                        Verdict::Complete,
                        "unknown node {node} is complete in {} of {name}",
                        stage.id
                    );
                }
                let finished = alone.verdict == Verdict::Complete;
                assert!(!finished || !alone.findings.iter().any(fails));
                complete_nodes_of_unfinished_stages += usize::from(finished && whole.verdict == Verdict::NotYet);
            }
        }
    }
    assert!(
        complete_nodes_of_unfinished_stages > 0,
        "no node is complete before its stage"
    );
}

fn fails(finding: &Finding) -> bool {
    matches!(
        finding.status,
        FindingStatus::Blocked | FindingStatus::NotYet | FindingStatus::Unknown
    )
}

fn ask(command: &str, phase: &str) -> (i32, Value) {
    let root = env!("CARGO_MANIFEST_DIR");
    let ran = run(&format!(
        "{command} --from {root}/protocol-fixtures/3.9.2/{phase}.json -o json"
    ));
    (ran.code, ran.json())
}

#[test]
fn rolling_restart_proceeds_node_by_node() {
    let roll = |node: &str| {
        ask(
            &format!("stage brokers-migrated {node}"),
            "forward/09-one-broker-on-kraft",
        )
    };
    let (code, done) = roll("broker/1");
    assert_eq!(
        (code, done["verdict"].as_str(), done["only"].as_str()),
        (0, Some("complete"), Some("broker/1"))
    );
    assert_eq!(roll("broker/2").0, 1);
    assert_eq!(roll("1").1["only"], "broker/1", "broker id without the node type");
    assert_eq!((roll("2").0, roll("7").0), (1, 3));
    assert_eq!(roll("broker/7").0, 3, "unknown broker");
    let lost = ask(
        "stage brokers-in-migration broker/1",
        "lost-flags/02-a-standby-without-its-flag",
    );
    assert_eq!(lost.0, 2, "a failed safety check blocks every node");
    let controller = ask(
        "stage finalized controller/3001",
        "forward/12-one-controller-without-the-flag",
    );
    assert_eq!(controller.0, 0);
}

#[test]
fn invalid_only_flag_is_rejected() {
    for (only, words) in [
        ("broker", "is not a node"),
        ("broker/x", "is not a node"),
        ("broker/-1", "is not a node"),
        ("observer/7", "is not a node"),
        ("broker/1", "quorum-provisioned has no checks for brokers"),
    ] {
        let ran = run(&format!("stage quorum-provisioned {only} -b h:1"));
        assert_eq!(ran.code, 64, "{only}");
        assert!(ran.error().contains(words), "{only}: {}", ran.error());
    }
}

#[test]
fn status_shows_the_stage_and_whether_there_is_a_problem() {
    for (phase, code, verdict, stage, summary) in [
        ("forward/01-pure-zookeeper", 0, "ok", None, "Migration not started: "),
        (
            "forward/02-controllers-up",
            0,
            "ok",
            Some("quorum-provisioned"),
            "Stage 1 of 4, ",
        ),
        (
            "forward/03-one-broker-flagged",
            0,
            "ok",
            Some("brokers-in-migration"),
            "Stage 2 of 4, ",
        ),
        (
            "forward/09-one-broker-on-kraft",
            0,
            "ok",
            Some("brokers-migrated"),
            "Stage 3 of 4, ",
        ),
        (
            "forward/11-a-kraft-broker-stopped",
            1,
            "problem",
            Some("brokers-migrated"),
            "Stage 3 of 4, ",
        ),
        (
            "forward/13-finalized",
            0,
            "ok",
            Some("finalized"),
            "Stage 4 of 4, finalized, is complete: ",
        ),
        (
            "born-in-kraft/01-born-in-kraft",
            0,
            "ok",
            Some("finalized"),
            "This cluster runs KRaft",
        ),
        (
            "lost-flags/06-finalized-by-accident",
            2,
            "blocked",
            Some("finalized"),
            "Blocked: ",
        ),
    ] {
        let (found, document) = ask("status", phase);
        assert_eq!((found, document["verdict"].as_str()), (code, Some(verdict)), "{phase}");
        assert_eq!(
            (document["kind"].as_str(), document["stage"]["id"].as_str()),
            (Some("report"), stage),
            "{phase}"
        );
        assert_eq!(document["stages"].as_array().map(Vec::len), Some(4));
        assert!(
            document["summary"]
                .as_str()
                .is_some_and(|text| text.starts_with(summary)),
            "{phase}: {document}"
        );
    }
}

#[test]
fn status_advises_the_next_migration_step() {
    let next = |phase| {
        let document = ask("status", phase).1;
        document["next_actions"]
            .as_array()
            .expect("a list")
            .iter()
            .map(|it| it["id"].clone())
            .collect::<Vec<_>>()
    };
    assert_eq!(next("forward/02-controllers-up"), ["restart-in-migration-mode"]);
    assert_eq!(next("forward/05-all-in-migration-mode"), ["restart-in-kraft-mode"]);
    assert_eq!(next("forward/10-all-brokers-on-kraft"), ["finalize"]);
    assert_eq!(next("forward/11-a-kraft-broker-stopped"), ["start-node"]);
    assert_eq!(next("forward/13-finalized"), ["stop-zookeeper"]);
}

#[test]
fn single_node_report_has_a_regular_exit_code() {
    let (_, snapshot) = &snapshots()[0];
    let report: Report = evaluate_with(
        STAGES[1],
        Options {
            only: Some(Subject::Broker(1)),
            with_health: false,
        },
        snapshot,
    );
    assert_eq!(report.only, Some(Subject::Broker(1)));
    assert!(for_report(&report).code <= 3);
}

//! What holds for the advice of every question about every recording.

use kraft_check::facts::subject::Subject;
use kraft_check::framework::bearing::Bearing;
use kraft_check::framework::caution::When;
use kraft_check::framework::tool_command::Tool;
use kraft_check::probe::snapshot::Snapshot;
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::health::node::node_health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::render::advice::{Wording, fix_text};
use kraft_check::report::action::Action;
use kraft_check::report::{FindingStatus, Report};
use kraft_check::simulator::Fault;
use support::random::all_or_some;
use support::recordings::snapshots;
use support::simulated::situations::{Addresses, clusters, snapshot};

use crate::harness::binary::run;
use crate::harness::gates::{gate, restart};
use crate::unknown::hidden::{Question, questions};
use crate::verdicts::upgrade::to_kafka_4::snapshot as in_phase;

fn assert_sound(report: &Report, context: &str) {
    if !report.verdict.is_yes() {
        let has_failure = report
            .findings
            .iter()
            .any(|finding| finding.status < FindingStatus::Skipped);
        assert!(has_failure, "{context}: no failing finding for {}", report.summary);
        assert!(
            !report.problems.is_empty(),
            "{context}: no problem for {}",
            report.summary
        );
        assert!(
            !report.actions.is_empty(),
            "{context}: no next step for {}",
            report.summary
        );
    }
    for caution in report.actions.iter().flat_map(Action::all_cautions) {
        assert!(
            !report.is_open_gate() || caution.bearing != Bearing::Repair,
            "{context}: {} is a repair",
            caution.id
        );
    }
    let texts = report.actions.iter().map(|action| Wording::of(report).text(action));
    for text in texts.chain(report.problems.iter().map(|problem| fix_text(problem, report))) {
        let hides_command = [".sh -", ".sh $", ".sh format"]
            .iter()
            .any(|start| text.contains(start));
        let has_gap = ["{", "  ", " ,", " . "].iter().any(|gap| text.contains(gap)) || text.ends_with(" .");
        assert!(!hides_command && !has_gap, "{context}: {text}");
    }
}

fn ask_all(name: &str, snapshot: &Snapshot, questions: &[Question]) -> usize {
    let of_nodes = [Subject::Broker(1), Subject::Controller(3001)].map(|node| ("health", node_health(node, snapshot)));
    let reports = questions
        .iter()
        .map(|question| (question.command.as_str(), (question.ask)(snapshot)));
    let mut refusals = 0;
    for (command, report) in reports.chain(of_nodes) {
        assert_sound(&report, &format!("{name}: {command}"));
        refusals += usize::from(!report.verdict.is_yes());
    }
    refusals
}

#[test]
fn every_refusal_of_a_recording_has_a_finding_a_problem_and_a_next_step() {
    let questions = questions();
    let refusals: usize = all_or_some(snapshots())
        .map(|(name, snapshot)| ask_all(name, snapshot, &questions))
        .sum();
    assert!(refusals > 1000, "only {refusals} refusals");
}

#[tokio::test(start_paused = true)]
async fn every_refusal_of_a_simulation_has_a_finding_a_problem_and_a_next_step() {
    let questions = questions();
    for (name, cluster) in all_or_some(clusters()) {
        let snapshot = snapshot(&cluster, Addresses::All, None).await.expect("a snapshot");
        assert!(ask_all(&name, &snapshot, &questions) > 0, "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn controllers_that_no_broker_hears_come_before_their_symptoms() {
    let faults = [
        (1, Fault::ControllerIdStuck),
        (2, Fault::ControllerIdStuck),
        (2, Fault::UnderReplicated),
    ];
    let snapshot = &in_phase("metadata-copied", &faults).await;
    let restart = restart(&[Subject::Broker(1)], snapshot);
    for report in [
        status(snapshot, None),
        health(snapshot),
        gate(STAGES[2], None, snapshot),
        restart,
    ] {
        let first = report.problems.first().map(|problem| problem.id);
        assert_eq!(first, Some("broker-follows-quorum"), "{}", report.summary);
        let action = &report.actions[0];
        assert!(
            action.only_if.is_some() && action.nodes == [Subject::Broker(2)],
            "only broker 2 may stop: {action:?}"
        );
        assert!(action.solves.contains(&"broker-follows-quorum"), "{action:?}");
        assert!(
            action.cautions.iter().any(|caution| caution.id == "reach-brokers"),
            "{action:?}"
        );
    }
}

/// An unclean election loses records if the disk still has them.
#[tokio::test(start_paused = true)]
async fn steps_for_a_lost_disk_have_their_condition() {
    let report = status(&in_phase("finalized", &[(2, Fault::Offline)]).await, None);
    let elects = |action: &&Action| {
        action
            .commands
            .iter()
            .any(|command| command.tool == Tool::LeaderElection)
    };
    let election = report.actions.iter().find(elects).expect("an election");
    assert_eq!(election.when, Some(When::DiskLost));
}

#[test]
fn nagios_names_the_question_that_prints_the_configuration() {
    for (rehearsal, question) in [
        ("--hold upgrade-finalized", "stage quorum-dynamic"),
        (
            "--hold quorum-up --fault 3001=settings-missing",
            "gate brokers-in-migration",
        ),
    ] {
        let ask = |format| run(&format!("rehearse {rehearsal} {question} -o {format}"));
        let text = ask("nagios").stdout;
        assert!(
            text.contains(&format!(" from kraft-check {question}")) && !text.contains("below"),
            "{text}"
        );
        assert!(
            ask("json").json()["next_actions"][0]["config"].is_object(),
            "{question}"
        );
    }
}

#[test]
fn action_with_at_once_is_the_next_round() {
    let answer = run("rehearse --hold metadata-copied --brokers 9 gate brokers-migrated --at-once 2 -o json").json();
    let action = &answer["next_actions"][0];
    assert_eq!(action["nodes"], answer["rounds"][0]);
    let is_round = action["nodes"].as_array().is_some_and(|nodes| nodes.len() > 1);
    assert_eq!(action["pace"], if is_round { "together" } else { "in_turn" });
    assert_eq!(action["only_if_question"]["at_once"], 2);
    assert!(!action["text"].to_string().contains("at a time"), "{action}");
}

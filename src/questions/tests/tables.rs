//! Scripts depend on stage ids, finding ids and exit codes, so these are pinned here.

use std::collections::BTreeSet;

use crate::framework::cause::Cause;
use crate::framework::question::QuestionKind;
use crate::questions::migration::stages::STAGES;
use crate::questions::{GATES, every_check, every_notice, every_stage, rolling_restart};
use crate::report::exit::EXITS;
use crate::rules::guards::GUARDS;
use crate::rules::health::health_checks;
use crate::rules::lasting::lasting_checks;
use crate::rules::prelude::*;
use crate::rules::restarts::permission::MAY_RESTART;
use crate::text::template::{Details, fill, uses};

#[test]
fn stage_ids_are_pinned() {
    let ids: Vec<&str> = STAGES.iter().map(|stage| stage.id).collect();
    assert_eq!(
        ids,
        [
            "quorum-provisioned",
            "brokers-in-migration",
            "brokers-migrated",
            "finalized"
        ]
    );
}

#[test]
fn exit_codes_are_pinned() {
    let codes: Vec<(u8, &str, bool)> = EXITS
        .iter()
        .map(|exit| (exit.code, exit.name, exit.retryable))
        .collect();
    assert_eq!(
        codes,
        [
            (0, "complete", false),
            (1, "not yet", true),
            (2, "blocked", false),
            (3, "unknown", true),
            (4, "done", false),
            (64, "usage", false),
            (70, "internal", false),
            (74, "output", false),
            (77, "denied", false),
            (78, "config", false),
            (124, "timeout", true),
        ]
    );
}

#[test]
fn finding_ids_are_pinned() {
    let ids: BTreeSet<&str> = STAGES
        .iter()
        .flat_map(|stage| stage.checks)
        .map(|check| check.id)
        .collect();
    let pinned = [
        "broker-addresses-known",
        "broker-flag-off",
        "broker-follows-quorum",
        "broker-in-migration",
        "broker-lists-others",
        "broker-of-cluster",
        "broker-registered",
        "broker-runs-kraft",
        "broker-set-complete",
        "comparison-done",
        "controller-addresses-known",
        "controller-answers",
        "controller-flag-off",
        "controller-flag-on",
        "controller-votes",
        "dual-write-active",
        "every-broker-found",
        "metadata-copied",
        "migration-finalized",
        "no-registration-left",
        "no-unexpected-broker",
        "no-unexpected-voter",
        "quorum-can-migrate",
        "quorum-has-leader",
        "quorum-whole",
        "same-cluster",
        "voter-caught-up",
        "voter-has-disk",
        "zookeeper-knows-migration",
    ];
    assert_eq!(ids.into_iter().collect::<Vec<_>>(), pinned);
    let guards: Vec<&str> = GUARDS.iter().map(|guard| guard.id).collect();
    let pinned = [
        "finalized-over-zookeeper",
        "controllers-outdated",
        "broker-lost-migration-flag",
        "voter-without-flag",
        "migration-skipped",
        "quorum-without-migration",
        "two-leaders",
        "other-cluster",
        "separate-quorums",
        "zookeeper-beside-kafka-4",
        "kafka-4-before-the-end",
        "controller-has-broker-id",
    ];
    assert_eq!(guards, pinned);
}

/// A text of the tables, with the id that it belongs to.
type Text = (&'static str, &'static str);

fn checks() -> impl Iterator<Item = &'static Check> {
    every_check().into_iter().chain(GUARDS)
}

fn causes() -> impl Iterator<Item = (&'static str, &'static Cause)> {
    checks().flat_map(|check| check.causes.iter().map(|cause| (check.id, cause)))
}

/// Texts that the program completes, so they have no final period.
fn clauses() -> Vec<Text> {
    let of_check = |check: &'static Check| {
        let condition = check.when.map(|when| when.text);
        [check.passed, check.failed, check.unknown, check.predicate]
            .into_iter()
            .chain(condition)
            .map(|text| (check.id, text))
    };
    let mut clauses: Vec<Text> = checks().flat_map(of_check).collect();
    clauses.extend(causes().flat_map(|(id, cause)| [(id, cause.text), (id, cause.identified_by)]));
    clauses.extend(every_stage().map(|stage| (stage.id, stage.complete_when)));
    clauses
}

fn sentences() -> Vec<Text> {
    let of_check = |check: &'static Check| {
        let manual_steps = check.manual_steps.iter().map(|step| step.shows);
        [check.because, check.remedy.advice]
            .into_iter()
            .chain(check.never)
            .chain(manual_steps)
            .map(|text| (check.id, text))
    };
    let mut sentences: Vec<Text> = checks().flat_map(of_check).collect();
    sentences.extend(
        every_notice()
            .iter()
            .flat_map(|notice| [(notice.id, notice.meaning), (notice.id, notice.advice)]),
    );
    sentences.extend(causes().filter_map(|(_, cause)| {
        cause
            .driver_condition
            .map(|clause| (clause.remedy.id, clause.remedy.advice))
    }));
    sentences
}

#[test]
fn every_check_and_guard_is_documented() {
    for (id, text) in clauses() {
        assert!(!text.is_empty() && !text.ends_with('.'), "{id}: {text:?}");
    }
    for (id, text) in sentences() {
        let has_capital = text.starts_with(char::is_uppercase) || text.starts_with("kraft-check");
        assert!(
            (text.ends_with('.') || text.ends_with(".{pace}")) && has_capital,
            "{id}: {text:?}"
        );
    }
    for check in checks() {
        assert!(!check.manual_steps.is_empty(), "{}", check.id);
        // The summary has no label for such a sentence.
        assert!(check.unknown.starts_with("can't "), "{}", check.id);
        assert!(
            check.never.is_none_or(|never| never.starts_with("Don't ")),
            "{}",
            check.id
        );
    }
}

#[test]
fn texts_have_plain_words_and_an_upper_bound() {
    const FORBIDDEN: [&str; 9] = [
        "seen", "told", "declared", "demanded", "beyond", "the copy", "nobody", "see that", "the flag",
    ];
    // A placeholder becomes the name of a node, or a list of eight names.
    let filled = |text: &str| {
        let nodes = "controllers 3001, 3002, 3003, 3004, 3005, 3006, 3007, 3008 and 99 more";
        text.replace("{nodes}", nodes)
            .replace("{controllers}", nodes)
            .replace("{node}", "controller 3001")
    };
    for (id, text) in clauses().into_iter().chain(sentences()) {
        let words = format!(" {} ", text.to_lowercase().replace([',', '.', ':'], " "));
        let forbidden = FORBIDDEN.iter().find(|word| words.contains(&format!(" {word} ")));
        assert_eq!(forbidden, None, "{id}: {text}");
        assert!(filled(text).len() <= 512, "{id}: {text}");
    }
}

#[test]
fn placeholders_are_known() {
    let require = |(id, text): Text, known: &[&str]| {
        fill(text, Details::Keep, |name, _| {
            assert!(known.contains(&name), "{id}: {text}");
        });
    };
    for text in clauses() {
        require(text, &["node", "no_node", "value", "examples"]);
    }
    let names = ["nodes", "controllers", "leader", "them", "question"];
    let places = ["config", "settings", "command", "commands"];
    let orders = ["restart", "in_turn", "pace", "pace_in_sync"];
    for text in sentences() {
        require(text, &[&names[..], &places, &orders].concat());
    }
    for check in checks().filter(|check| check.scope.is_singleton()) {
        let Check {
            passed,
            failed,
            unknown,
            ..
        } = check;
        let texts = if check.is_guard() {
            vec![failed]
        } else {
            vec![passed, failed, unknown]
        };
        assert!(texts.iter().all(|text| !text.contains("{node}")), "{}", check.id);
        let finds_nodes = matches!(check.remedy.on, Targets::Brokers(_));
        assert!(finds_nodes || !check.remedy.advice.contains("{nodes}"), "{}", check.id);
    }
}

fn remedies() -> Vec<&'static Remedy> {
    let of_checks = checks().flat_map(|check| {
        [&check.remedy]
            .into_iter()
            .chain(check.alternative.iter().map(|it| &it.remedy))
    });
    let of_driver = causes().filter_map(|(_, cause)| Some(&cause.driver_condition.as_ref()?.remedy));
    let with_alternatives =
        |remedy: &'static Remedy| [remedy].into_iter().chain(remedy.unless.iter().map(|it| &it.remedy));
    of_checks.chain(of_driver).flat_map(with_alternatives).collect()
}

#[test]
fn what_advice_says_is_also_in_its_fields() {
    for remedy in remedies() {
        let Remedy { id, advice, .. } = remedy;
        let has_any = |names: &[&str]| names.iter().any(|name| uses(advice, name));
        assert!(
            !has_any(&["restart", "in_turn", "pace", "pace_in_sync"]) || remedy.pace != Pace::Any,
            "{id}"
        );
        assert!(!has_any(&["config", "settings"]) || remedy.config.is_some(), "{id}");
        assert!(!has_any(&["command", "commands"]) || remedy.commands.is_some(), "{id}");
        assert_eq!(has_any(&["question"]), remedy.refers_to.is_some(), "{id}");
        let is_conditional = ["If ", "Only if ", "When ", "Once the "]
            .iter()
            .any(|word| advice.starts_with(word));
        assert!(!is_conditional || remedy.when.is_some(), "{id}");
        assert!(!advice.contains("below"), "{id}");
        let operations: &[Operation] = match advice.split_once(' ') {
            Some(("Restart", _)) if remedy.config.is_some() => &[Operation::Restart, Operation::Install],
            Some(("Start", rest)) if rest.starts_with("{nodes}") => &[Operation::Start, Operation::Restart],
            Some(("Stop", rest)) if rest.starts_with('{') => &[Operation::Stop, Operation::Install, Operation::Erase],
            _ => continue,
        };
        assert!(operations.contains(&remedy.operation), "{id}");
    }
}

#[test]
fn advice_refers_to_gates_that_exist() {
    for question in remedies()
        .into_iter()
        .filter_map(|remedy| Some((remedy.refers_to?)(None)))
    {
        match question.kind {
            QuestionKind::Gate(name) => assert!(GATES.iter().any(|gate| gate.name() == name), "{name}"),
            QuestionKind::Stage(id) => assert!(every_stage().any(|stage| stage.id == id), "{id}"),
            QuestionKind::Status | QuestionKind::Health | QuestionKind::Plan => {}
        }
    }
}

#[test]
fn advice_names_its_risk() {
    for Check { id, remedy, .. } in checks().filter(|check| check.remedy.loss == Loss::Data) {
        assert!(
            remedy.advice.contains("{controllers}") && remedy.advice.contains("lost"),
            "{id}"
        );
    }
    for check in health_checks() {
        assert!(check.severity().is_some(), "{}", check.id);
    }
}

#[test]
fn check_and_guard_ids_are_unique() {
    for stage in STAGES {
        let mut seen = BTreeSet::new();
        for id in stage
            .checks
            .iter()
            .map(|check| check.id)
            .chain(GUARDS.iter().map(|guard| guard.id))
        {
            assert!(seen.insert(id), "{id} twice in {}", stage.id);
            assert!(
                id.chars()
                    .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-'),
                "{id}"
            );
        }
    }
}

#[test]
fn every_check_is_evaluated_throughout_its_span() {
    let lists = |checks: &mut dyn Iterator<Item = &'static Check>, id| {
        checks.map(|check| check.id).collect::<BTreeSet<_>>().contains(id)
    };
    let forgotten = every_check().into_iter().filter(|check| match check.span {
        Span::Always => !lists(&mut health_checks(), check.id),
        Span::SinceStage => !lists(&mut STAGES.iter().flat_map(|stage| stage.checks), check.id),
        Span::Between(..) => !lists(&mut lasting_checks(), check.id),
        Span::Only(_) => lists(&mut lasting_checks().chain(health_checks()), check.id),
    });
    assert_eq!(forgotten.map(|check| check.id).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn every_step_that_stops_a_node_has_stop_checks() {
    let steps = GATES.iter().flat_map(|gate| gate.steps.all());
    for step in steps.copied().chain(rolling_restart::GATE.steps.all().iter().copied()) {
        let stops_node = step.turn.is_some() || step.checks.iter().any(|check| check.id == MAY_RESTART.id);
        assert_eq!(!step.stop_checks.is_empty(), stops_node, "{}", step.text);
    }
}

//! Every id in a report has an explanation, and the generated documents match the tables.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;

use kraft_check::engine::advice::stage_order::EARLIER_STAGE_FIRST;
use kraft_check::probe::snapshot::{Depth, ErrorKind, Waiver};
use kraft_check::questions::doctor::permissions::{PERMISSIONS, Permission};
use kraft_check::questions::migration::slow_stage::SLOW_STAGE;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::{GATES, every_check, every_notice, every_stage};
use kraft_check::render::explain::output::{Stages, Topics};
use kraft_check::render::explain::{Kind, find, topics};
use kraft_check::render::{Document, Format, Style, render};
use kraft_check::report::exit::EXITS;
use kraft_check::report::warning::SettingsWarning;
use kraft_check::rules::guards::GUARDS;

use crate::harness::acceptance::OF_RELEASES;
use crate::harness::binary::run;
use crate::reviewed::hold;
use crate::reviewed::recorded::{recorded, recorded_accidents};

fn defined() -> BTreeSet<&'static str> {
    let checks = || STAGES.iter().flat_map(|stage| stage.checks);
    let mut ids: BTreeSet<&str> = STAGES.iter().map(|stage| stage.id).collect();
    for check in every_check().into_iter().chain(GUARDS) {
        ids.extend([check.id, check.remedy.id]);
        ids.extend(check.alternative.map(|cheaper| cheaper.remedy.id));
    }
    ids.extend(
        checks()
            .flat_map(|check| check.causes)
            .filter_map(|cause| Some(cause.driver_condition?.remedy.id)),
    );
    ids.extend(ErrorKind::all().map(ErrorKind::id));
    ids.extend(every_notice().iter().map(|notice| notice.id));
    ids.extend(SettingsWarning::all().map(SettingsWarning::id));
    ids.extend(EXITS.map(|exit| exit.name));
    ids.extend([EARLIER_STAGE_FIRST, SLOW_STAGE]);
    ids.extend([
        "choose-direction",
        "provision-controllers",
        "stop-zookeeper",
        "solve-problem",
        "ask-status",
        "add-flag",
    ]);
    ids
}

#[test]
fn every_id_that_can_be_reported_is_explained_once() {
    let mut kinds: BTreeMap<&str, Kind> = BTreeMap::new();
    for topic in topics() {
        assert!(
            kinds.insert(topic.id, topic.topic).is_none(),
            "{} is explained twice",
            topic.id
        );
        assert!(!topic.brief.is_empty(), "{}", topic.id);
    }
    for id in defined() {
        assert!(kinds.contains_key(id), "{id} is not explained");
        assert_eq!(find(id).expect("a topic").id, id);
    }
}

#[test]
fn every_id_in_the_reports_of_every_recording_is_explained() {
    let defined = defined();
    let probes = recorded_accidents().iter().flat_map(|accident| &accident.reports);
    for reports in recorded().iter().map(|it| &it.reports).chain(probes) {
        for report in reports {
            let findings = report.findings.iter().map(|finding| finding.id);
            let notes = report
                .problems
                .iter()
                .map(|problem| problem.id)
                .chain(report.warnings.iter().map(|note| note.id));
            let actions = report.actions.iter().flat_map(|action| [action.id, action.explain]);
            for id in findings.chain(notes).chain(actions) {
                assert!(defined.contains(id), "{id} is missing in the list of defined ids");
            }
        }
    }
}

/// No recording has the rare actions, so this test reads the source.
#[test]
fn every_action_and_waiver_is_explained() {
    let mut folders = vec![PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/src"))];
    let known: BTreeSet<&str> = topics().iter().map(|topic| topic.id).collect();
    let mut count = 0;
    while let Some(path) = folders.pop() {
        folders.extend(
            fs::read_dir(&path)
                .into_iter()
                .flatten()
                .map(|entry| entry.expect("a file").path()),
        );
        let source = fs::read_to_string(&path).unwrap_or_default();
        for rest in source.split("Remedy::new(").skip(1) {
            let Some(id) = rest
                .trim_start()
                .strip_prefix('"')
                .and_then(|rest| rest.split('"').next())
            else {
                continue;
            };
            assert!(known.contains(id), "{}: {id}", path.display());
            count += 1;
        }
    }
    assert!(count > 100, "{count}");
    assert!(
        OF_RELEASES
            .into_iter()
            .chain([Waiver::Id("dynamic-settings-kept")])
            .all(|waiver| known.contains(waiver.id()))
    );
}

#[test]
fn one_page_of_each_kind_is_reviewed() {
    let mut kinds = BTreeSet::from([Kind::Guide.heading()]);
    let pages = topics().into_iter().filter(|topic| kinds.insert(topic.topic.heading()));
    let pages = pages.map(|topic| format!("$ kraft-check explain {}\n{}", topic.id, topic.human(Style::default())));
    let index = Topics(topics()).human(Style::default());
    hold(
        "explain-pages.txt",
        &[index].into_iter().chain(pages).collect::<Vec<_>>().join("\n\n"),
    );
}

#[test]
fn no_two_ids_are_explained_in_the_same_words() {
    let mut met = BTreeMap::new();
    for topic in topics() {
        if let Some(other) = met.insert(topic.brief.clone(), topic.id) {
            panic!("{other} and {}: {}", topic.id, topic.brief);
        }
    }
}

#[test]
fn every_problem_has_commands_and_a_fix() {
    for topic in topics() {
        let id = topic.id;
        if matches!(
            topic.topic,
            Kind::Check | Kind::SafetyCheck | Kind::Condition | Kind::Action
        ) {
            assert!(
                !topic.manual_steps.is_empty() || id == EARLIER_STAGE_FIRST,
                "{id} has no command"
            );
            assert!(topic.documentation.is_some(), "{id} has no link");
        }
        let is_overview = matches!(topic.topic, Kind::Guide | Kind::Stage | Kind::Health | Kind::Gate);
        assert_eq!(topic.fix.is_empty(), is_overview, "{id}");
        for command in topic.manual_steps.iter().map(|step| step.command) {
            for (at, _) in command.match_indices('$') {
                let name = command[at + 1..]
                    .split(|c: char| !c.is_ascii_uppercase())
                    .next()
                    .expect("a name");
                assert!(
                    topic.variables.iter().any(|variable| variable.id == name),
                    "{id}: ${name}"
                );
            }
        }
    }
}

#[test]
fn texts_are_sentences_without_placeholders() {
    // Guides are longer texts.
    for topic in topics().iter().filter(|topic| topic.topic != Kind::Guide) {
        let causes = topic
            .causes
            .iter()
            .flat_map(|cause| [&cause.text, &cause.identified_by]);
        let texts = [&topic.brief]
            .into_iter()
            .chain(&topic.meaning)
            .chain(&topic.fix)
            .chain(&topic.never)
            .chain(causes);
        for text in texts {
            assert!(
                text.ends_with('.') && text.len() > 1 && !text.contains(['{', '}']),
                "{}: {text}",
                topic.id
            );
        }
        for phrase in [
            "stop the cluster",
            "start the cluster,",
            "removal of the cluster",
            " 0 writes",
        ] {
            assert!(!topic.fix.concat().contains(phrase), "{}: {phrase}", topic.id);
        }
    }
}

#[test]
fn topics_are_found_regardless_of_case_and_separators() {
    let name = |code| EXITS.iter().find(|exit| exit.code == code).expect("an exit code").name;
    let names = [
        ("not_yet", "not yet"),
        ("not-yet", "not yet"),
        ("Not yet", "not yet"),
        ("1", "not yet"),
        ("77", name(77)),
        ("FINALIZED", "finalized"),
        ("restart", "gate:restart"),
        ("gate finalized", "gate:finalized"),
        (" exit-codes ", "exit-codes"),
    ];
    for (word, id) in names {
        assert_eq!(find(word).map(|topic| topic.id).ok(), Some(id), "{word}");
    }
    let nearest = |word| find(word).expect_err("no topic");
    assert_eq!(nearest("brokers-migrate")[0], "brokers-migrated");
    assert_eq!(nearest("finalised")[0], "finalized");
    assert_eq!(nearest("").len(), 3);
    assert_eq!(nearest(&"x".repeat(10_000)).len(), 3);
}

#[test]
fn lines_have_at_most_eighty_columns() {
    let explained = topics().into_iter().map(|topic| Box::new(topic) as Box<dyn Document>);
    let lists: [Box<dyn Document>; 2] = [Box::new(Stages), Box::new(Topics(topics()))];
    for document in lists.into_iter().chain(explained) {
        let text = render(&*document, Format::Human, Style::default(), &[]);
        for line in text.lines() {
            assert!(line.chars().count() <= 80 || line.starts_with("  https://"), "{line}");
            assert_eq!(line, line.trim_end());
        }
    }
}

#[test]
fn explain_agents_is_short_and_names_every_stage() {
    let text = run("explain agents").stdout;
    assert!(text.starts_with("## ") && text.len() <= 2048, "{} bytes", text.len());
    for stage in STAGES {
        assert!(text.contains(stage.id), "{}", stage.id);
    }
}

#[test]
fn explain_documents_have_the_common_json_fields() {
    let expected = [
        ("explain", "topics", &["topics"][..]),
        (
            "explain metadata-copied",
            "explanation",
            &[
                "id",
                "topic",
                "brief",
                "meaning",
                "check",
                "variables",
                "fix",
                "never",
                "causes",
                "source",
                "documentation",
                "see",
            ],
        ),
        ("explain exit-codes", "explanation", &["id", "never", "source", "see"]),
    ];
    for (args, kind, keys) in expected {
        let document = run(&format!("{args} -o json")).json();
        assert_eq!(
            (&document["kind"], &document["exit_code"]),
            (&kind.into(), &0.into()),
            "{args}"
        );
        assert_eq!(
            document["command"],
            serde_json::json!(args.split(' ').collect::<Vec<_>>()),
            "{args}"
        );
        for key in ["schema_version", "tool", "retryable"].iter().chain(keys) {
            assert!(document.get(key).is_some(), "{args}: {key}");
        }
    }
    let document = run("explain metadata-copied -o json").json();
    assert_eq!(document["topic"], "check");
    assert_eq!(document["causes"].as_array().map(Vec::len), Some(14));
    assert!(
        document["check"][0]["run"]
            .as_str()
            .is_some_and(|run| run.starts_with("curl -s $PAGE"))
    );
}

#[test]
fn generated_documents_are_current() {
    hold("../../docs/stages.md", &stages_document());
    hold("../../docs/exit-codes.md", &exit_codes_document());
    hold("../../docs/security.md", &security_document());
}

const GENERATED: &str = "<!-- Generated from src by KRAFT_CHECK_UPDATE=1 cargo test --test suite explained -->\n";
const GENERATED_END: &str = "<!-- End of the generated part -->\n";

fn stages_document() -> String {
    let mut text = format!(
        "# Stages and gates\n\n{GENERATED}\n`kraft-check explain ID` lists the checks of a stage or gate, and describes how to fix each problem. \
         [Verify each step](verify.md) shows how\nto check the stages with Kafka's own tools.\n"
    );
    text.push_str("\nThe first four stages are those of the migration. The fifth is optional, and lets you add and remove controllers.\n");
    text.push_str("\n| stage | complete when |\n|---|---|\n");
    for stage in every_stage() {
        let _ = writeln!(text, "| `{}` | {} |", stage.id, stage.complete_when);
    }
    text.push_str("\n## Gates\n\n| gate | open if you can |\n|---|---|\n");
    for gate in GATES {
        let _ = writeln!(text, "| `{}` | {} |", gate.usage(), gate.purpose());
    }
    text.push_str(
        "\n## Safety checks\n\nThese dangerous situations block every stage, and every gate except `restart`. A second probe confirms them.\n\n",
    );
    text.push_str("| safety check | danger |\n|---|---|\n");
    for topic in topics().iter().filter(|topic| topic.topic == Kind::SafetyCheck) {
        let _ = writeln!(text, "| `{}` | {} |", topic.id, topic.brief);
    }
    text
}

/// The page with a new section between its two markers.
fn security_document() -> String {
    let page = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/security.md")).expect("a page");
    let (start, rest) = page.split_once(GENERATED).expect("the first marker");
    let (_, end) = rest.split_once(GENERATED_END).expect("the second marker");
    [start, GENERATED, &permissions_section(), GENERATED_END, end].concat()
}

fn permissions_section() -> String {
    const HEALTH: &str = "for `status`, `gate`, `health`, `doctor` and `--health`";
    let name = |right: &Permission| format!("{} on {}", right.operation, right.resource.words());
    let mut text = "\n| permission | needed | shows |\n|---|---|---|\n".to_owned();
    for right in &PERMISSIONS {
        let needed = match (right.depth, right.when) {
            (Depth::Health, "always") => HEALTH.to_owned(),
            (Depth::Health, when) => format!("{HEALTH}, {when}"),
            (_, when) => when.to_owned(),
        };
        let _ = writeln!(text, "| {} | {needed} | {} |", name(right), right.shows);
    }
    text.push_str("\nIf a permission is missing:\n\n");
    for right in &PERMISSIONS {
        let _ = writeln!(text, "- **{}:** {}.", name(right), right.without);
    }
    let (changing, reading): (Vec<_>, Vec<_>) = PERMISSIONS
        .iter()
        .partition(|right| ["Alter", "ClusterAction"].contains(&right.operation));
    for (introduction, rights) in [
        ("This command grants the permissions that only allow reading", reading),
        (
            "These permissions also allow changes, so grant them only if you need them",
            changing,
        ),
    ] {
        let operations: BTreeSet<String> = rights
            .iter()
            .map(|right| format!("--operation {}", right.operation))
            .collect();
        let resources: BTreeSet<&str> = rights.iter().map(|right| right.resource.flag()).collect();
        // The command grants each operation on each resource.
        assert_eq!(rights.len(), operations.len() * resources.len());
        let flags: Vec<&str> = operations.iter().map(String::as_str).chain(resources).collect();
        let _ = writeln!(
            text,
            "\n{introduction}:\n\n```sh\nkafka-acls.sh --bootstrap-server $BROKER --command-config admin.properties --add \\\n  \
             --allow-principal User:probe {}\n```",
            flags.join(" ")
        );
    }
    text.push('\n');
    text
}

fn exit_codes_document() -> String {
    let mut text = format!("# Exit codes\n\n{GENERATED}\n");
    text.push_str("| code | name | retry | meaning | what to do |\n|---:|---|---|---|---|\n");
    for exit in EXITS {
        let retry = if exit.retryable { "yes" } else { "no" };
        let fix = find(exit.name).expect("a topic").fix.join(" ");
        let _ = writeln!(
            text,
            "| {} | {} | {retry} | {} | {fix} |",
            exit.code, exit.name, exit.when
        );
    }
    text.push_str(
        "\nSIGHUP, SIGINT and SIGTERM end kraft-check, which a shell reports as 129, 130 and 143. `wait` prints a last report \
         first.\n",
    );
    text
}

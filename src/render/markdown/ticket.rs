//! `plan` as a change ticket. Its first page is for a change board, and the rest for those who take the steps.

mod watch;

use crate::framework::question::Question;
use crate::questions::migration::next_step::MOVE_ALERTS;
use crate::questions::migration::soak::USUAL_PROOF;
use crate::render::advice::Wording;
use crate::render::layout::{counted, format_duration};
use crate::render::markdown::{Page, actions};
use crate::render::roadmap::{USUAL_SOAK, interruptions, nodes, point_of_no_return, rollback, total, way_back};
use crate::report::Report;
use crate::report::action::Action;
use crate::report::roadmap::{PlannedStep, Roadmap};
use crate::text::shell;

const BEFORE: &str = "before.json";
const CHECK_FILE: [&str; 3] = ["--server-properties", "NEW_FILE", "--wait"];
const WRITE_FILE: [&str; 5] = ["--server-properties", "FILE", "-o", "properties=NEW_FILE", "--wait"];

pub(super) fn write(page: &mut Page, roadmap: &Roadmap, report: &Report) {
    let wording = Wording::of(report).with_background(false);
    let name = report.cluster_name.as_ref().or(report.cluster_id.as_ref());
    page.title(&name.map_or_else(
        || "Migration to KRaft".to_owned(),
        |name| format!("Migration of {name} to KRaft"),
    ));
    page.paragraph(&report.summary.answer());
    if report.faults().next().is_some() {
        page.heading(2, "Obstacles");
        page.tasks(
            report
                .faults()
                .map(|problem| (format!("Repair: {}", problem.message), Some(problem.id.to_owned()))),
        );
        actions::write(page, &report.actions, wording);
    }
    // Without its permissions, kraft-check would plan for a cluster that it hasn't seen.
    if report.access_denied {
        return;
    }
    if !roadmap.steps.is_empty() {
        impact(page, roadmap);
        points_of_no_return(page, roadmap);
        watch::when_to_abort(page);
        back_out(page, roadmap);
        watch::expected_alerts(page);
        preparation(page, roadmap, wording);
        steps(page, roadmap, wording);
        verification(page, wording);
        steps_of_back_out(page, roadmap, wording);
    }
    if !roadmap.clean_up.is_empty() {
        page.heading(2, "Follow-up");
        page.tasks(roadmap.clean_up.iter().map(|task| ((*task).to_owned(), None)));
    }
}

fn impact(page: &mut Page, roadmap: &Roadmap) {
    page.heading(2, "Impact");
    page.paragraph(
        "The metadata of the cluster moves from ZooKeeper to KRaft controllers. The records stay \
         on the brokers. During each restart of a broker, its clients switch to other brokers.",
    );
    let row = |step: &PlannedStep| {
        [
            format!("{}. {}", step.number, step.title),
            nodes(&step.nodes),
            step.restarts.to_string(),
            step.rounds.to_string(),
            interruptions(step, usize::MAX).unwrap_or_else(|| "none".to_owned()),
            rollback(step),
        ]
    };
    page.table(
        [
            "step",
            "nodes",
            "restarts",
            "rounds",
            "interrupted topics",
            "back-out after this step",
        ],
        roadmap.steps.iter().map(row),
    );
    page.paragraph(&total(roadmap));
    if roadmap.duration().is_none() {
        page.paragraph(
            "The duration depends on how long a restart takes. With --restart-time, the plan calculates it.",
        );
    }
}

fn points_of_no_return(page: &mut Page, roadmap: &Roadmap) {
    if roadmap.points_of_no_return().next().is_some() {
        page.heading(2, "Point of no return");
    }
    for step in roadmap.points_of_no_return() {
        page.paragraph(&format!(
            "After the first restart of step {}, the cluster can't {}. Before it, there is a soak period of {}.",
            step.number,
            way_back(step),
            soak_period(roadmap)
        ));
    }
}

fn soak_period(roadmap: &Roadmap) -> String {
    let hours = || format!("{}h", USUAL_SOAK.as_secs() / 3_600);
    roadmap
        .soak
        .map_or_else(hours, |soak| format_duration(soak).replace(' ', ""))
}

fn preparation(page: &mut Page, roadmap: &Roadmap, wording: Wording<'_>) {
    page.heading(2, "Preparation");
    let mut tasks = vec![
        ask(
            "Save the topics, settings, ACLs and quotas for a later comparison:",
            &Question::status(),
            &["--snapshot", BEFORE],
            wording,
        ),
        (
            "Install kraft-check on every host, and keep a copy of each properties file.".to_owned(),
            None,
        ),
        (
            "With ACLs, grant kraft-check Describe and DescribeConfigs on the cluster and all topics, and ClusterAction. Until \
             the metadata is migrated, it must be a super user of the controllers. This prints the commands:".to_owned(),
            Some("kraft-check doctor".to_owned()),
        ),
    ];
    if roadmap.connections.is_empty() {
        return page.tasks(tasks);
    }
    tasks.extend([MOVE_ALERTS, "Allow these connections and logins:"].map(|task| (task.to_owned(), None)));
    page.tasks(tasks);
    let or_unknown = |value: &Option<String>| value.clone().unwrap_or_else(|| "unknown".to_owned());
    let rows = roadmap.connections.iter().map(|it| {
        [
            it.from.to_owned(),
            it.to.to_owned(),
            or_unknown(&it.address),
            or_unknown(&it.protocol),
            it.permission.unwrap_or_default().to_owned(),
        ]
    });
    page.table(["from", "to", "address", "protocol", "permission"], rows);
}

fn steps(page: &mut Page, roadmap: &Roadmap, wording: Wording<'_>) {
    page.heading(2, "Steps");
    page.paragraph(
        "Take one node after the other, as docs/migration.md describes. The gate writes NEW_FILE, which replaces FILE before \
         the restart. Continue only after exit code 0. After 4, skip the node.",
    );
    page.paragraph("Or let roll.sh take all nodes through a step. Setup in docs/loop.md defines the variable restart.");
    let period = soak_period(roadmap);
    let after_soak = ["--since", USUAL_PROOF, "--soak", &period];
    for step in &roadmap.steps {
        let is_final = step.rollback_restarts.is_none();
        let needs_soak = is_final && !step.is_upgrade() && !roadmap.back_out.is_empty();
        if is_final && step.is_upgrade() {
            page.heading(3, "Soak period of the upgrade");
            let task = format!(
                "Let the brokers run for {period}, while you can still {}.",
                way_back(step)
            );
            page.tasks([(task, None)]);
        }
        if needs_soak {
            page.heading(3, "Soak period");
            page.tasks([
                ask(
                    "Record its start:",
                    &Question::status(),
                    &["--snapshot", USUAL_PROOF],
                    wording,
                ),
                ask(
                    &format!("Let the cluster run for {period}, while you can still back out. Then confirm that:"),
                    &of_cluster(&step.before),
                    &after_soak,
                    wording,
                ),
            ]);
        }
        page.heading(3, &format!("Step {}: {}", step.number, step.title));
        if is_final {
            page.paragraph(&point_of_no_return(step));
        }
        write_step(page, step, if needs_soak { &after_soak } else { &[] }, wording);
    }
}

fn write_step(page: &mut Page, step: &PlannedStep, flags: &[&str], wording: Wording<'_>) {
    // The routine below has the gate, with all its flags.
    let without_gate = |action: &Action| Action {
        only_if: None,
        ..action.clone()
    };
    actions::write(page, &Vec::from_iter(step.actions.iter().map(without_gate)), wording);
    if !step.schedule.is_empty() {
        page.table(
            ["round", "nodes"],
            (1_usize..)
                .zip(&step.schedule)
                .map(|(number, round)| [number.to_string(), nodes(round)]),
        );
    }
    let routine = if step.restarts == 0 {
        vec![ask(
            "On the host of each node, before its start:",
            &step.before,
            &["--server-properties", "NEW_FILE"],
            wording,
        )]
    } else {
        // No gate writes a line that ends the way back to the old release, unless a broker already has it.
        let (task, file) = if step.is_upgrade() && step.rollback_restarts.is_none() {
            (
                "On the host of each node, put that line into a copy of its file. Before its restart:",
                &CHECK_FILE[..],
            )
        } else {
            ("On the host of each node, before its restart:", &WRITE_FILE[..])
        };
        vec![
            ask(task, &step.before, &[flags, file].concat(), wording),
            ask("After its restart:", &step.after, &["--wait"], wording),
        ]
    };
    page.list("- ", routine);
    if step.restarts > 0 && !step.is_upgrade() {
        loop_of(page, &of_cluster(&step.before), flags, wording);
    }
    page.tasks([ask(
        "After the last node, wait until Kafka has completed the step:",
        &of_cluster(&step.after),
        &["--wait"],
        wording,
    )]);
}

fn loop_of(page: &mut Page, gate: &Question, flags: &[&str], wording: Wording<'_>) {
    let mut words = wording.tools.ask(gate);
    words.extend(flags.iter().map(ToString::to_string));
    let [_program, _gate, step, flags @ ..] = words.as_slice() else {
        return;
    };
    let command = format!("roll.sh {step} \"$restart\" {}", shell::command(flags));
    let command = command.trim_end();
    page.list(
        "- ",
        vec![(
            "Or for all nodes, first with --dry-run:".to_owned(),
            Some(command.to_owned()),
        )],
    );
}

fn verification(page: &mut Page, wording: Wording<'_>) {
    page.heading(2, "Verification");
    page.tasks([
        ask(
            "The migration is finalized, and the cluster is healthy:",
            &Question::stage("finalized"),
            &["--health"],
            wording,
        ),
        ask(
            "Read which topics, settings, ACLs and quotas have changed:",
            &Question::status(),
            &["--since", BEFORE],
            wording,
        ),
        ("The applications can write and read.".to_owned(), None),
    ]);
}

fn back_out(page: &mut Page, roadmap: &Roadmap) {
    page.heading(2, "Back-out");
    if roadmap.back_out.is_empty() {
        return page.paragraph("The cluster can't go back to ZooKeeper any more.");
    }
    page.paragraph("The cluster can go back to ZooKeeper until the last step begins, also if it isn't healthy.");
    page.paragraph(&cost_of_back_out(roadmap));
}

fn steps_of_back_out(page: &mut Page, roadmap: &Roadmap, wording: Wording<'_>) {
    if roadmap.back_out.is_empty() {
        return;
    }
    page.heading(2, "Steps of the back-out");
    page.paragraph(
        "These are the steps from the soak period. Earlier, fewer are needed. Take the step that the gate prints. \
         roll.sh takes steps 1 and 4, and a person steps 2 and 3.",
    );
    let gate = Question::gate("rollback");
    page.list(
        "- ",
        vec![
            ask(
                "Before each step and each restart, this must return 0. At the end, it returns 4:",
                &gate,
                &["--wait"],
                wording,
            ),
            ask(
                "On the host of a broker, this writes and checks its file:",
                &gate.about_any("NODE"),
                &WRITE_FILE,
                wording,
            ),
        ],
    );
    for (number, step) in (1..).zip(&roadmap.back_out) {
        page.heading(3, &format!("Back-out step {number}"));
        actions::write(page, step, wording);
    }
}

fn cost_of_back_out(roadmap: &Roadmap) -> String {
    let restarts = roadmap.back_out_restarts;
    let time = u32::try_from(restarts).ok().zip(roadmap.restart_time);
    let time = time.and_then(|(count, each)| each.checked_mul(count));
    let time = time.map(|time| format!(", which take {} one at a time", format_duration(time)));
    format!(
        "From the soak period, a back-out needs {}{}. In the middle, a person stops the controllers and deletes two \
            znodes. Meanwhile, no partition gets a new leader.",
        counted(restarts, "broker restart"),
        time.unwrap_or_default()
    )
}

fn of_cluster(question: &Question) -> Question {
    Question {
        nodes: Vec::new(),
        ..question.clone()
    }
}

/// A task with its command.
fn ask(text: &str, question: &Question, flags: &[&str], wording: Wording<'_>) -> (String, Option<String>) {
    let mut words = wording.tools.ask(question);
    words.extend(flags.iter().map(ToString::to_string));
    (text.to_owned(), Some(shell::command(&words)))
}

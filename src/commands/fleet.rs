//! Runs a command for several clusters of the config file at the same time.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use crate::cli::config::file::ConfigCache;
use crate::cli::config::layers::load;
use crate::cli::config::{CliError, config_error, usage_error};
use crate::cli::output_flag::{Output, OutputArgs};
use crate::cli::{Cli, Command};
use crate::commands::runtime::interrupted_error;
use crate::commands::{CommandOutput, internal, run};
use crate::probe::open_files;
use crate::probe::snapshot::Timestamp;
use crate::questions::wait::event::{Event, Listener};
use crate::render::fleet::{Answers, Fleet, Member};
use crate::render::{Document, Format, render};
use crate::report::exit::{self, Exit};
use crate::report::settings::{Origin, Settings};

/// The number of clusters that are checked at the same time. Each takes a thread, memory and connections.
const CLUSTERS_MAX: usize = 64;

/// The answer for one cluster, and the outputs in its own table of the config file.
struct Checked {
    answer: Result<Box<dyn Document>, CliError>,
    output: Option<OutputArgs>,
}

/// Runs the command for all selected clusters. Each cluster has its own timeouts.
pub(crate) fn check(
    args: &[OsString],
    command: &Command,
    settings: &Settings,
    file: &ConfigCache,
) -> Result<CommandOutput, CliError> {
    let answer = answers_of(command)?;
    let began = Timestamp::now();
    let clusters = &settings.clusters;
    let at_once = clusters.len().min(CLUSTERS_MAX).min(open_files::clusters_max());
    let results = check_all(clusters, at_once, |name| check_one(args, name, at_once, file));
    let is_usage_error = |checked: &Checked| checked.answer.as_ref().is_err_and(|error| error.exit == &exit::USAGE);
    let is_command_wrong = results.iter().all(is_usage_error);
    let mut members = Vec::new();
    let mut reports = BTreeMap::new();
    let is_replaced = matches!(settings.origin("output"), Origin::Flag | Origin::Environment(_));
    for (name, Checked { answer, output }) in clusters.iter().zip(results) {
        let document: Box<dyn Document> = match answer {
            Ok(document) => document,
            Err(error) if is_command_wrong => return Err(error),
            Err(error) => Box::new(error),
        };
        members.push(Member {
            name: name.clone(),
            document,
        });
        if !is_replaced && let Some(output) = output {
            let style = output.style();
            for Output { format, file } in output.output {
                let Some(file) = file else { continue };
                reports
                    .entry(file)
                    .or_insert_with(|| (format, style, BTreeSet::new()))
                    .2
                    .insert(name.clone());
            }
        }
    }
    let ended = Timestamp::now();
    let mut files = Vec::new();
    for (file, (format, style, names)) in reports {
        let mut words = command.words();
        if format == Format::Markdown {
            words.extend(settings.typed_args());
        }
        let (chosen, rest): (Vec<_>, Vec<_>) = members.into_iter().partition(|member| names.contains(&member.name));
        members = rest;
        // Clusters with the same file share it, as at the top of the config file.
        let part = Fleet::new(answer, chosen, (began, ended));
        let text = render(part.only_document().unwrap_or(&part), format, style, &words);
        members.extend(part.into_members());
        // As for a single cluster, metrics aren't replaced after an error.
        files.extend((!text.is_empty()).then_some((file, text)));
    }
    members.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(CommandOutput {
        document: Box::new(Fleet::new(answer, members, (began, ended))),
        files,
    })
}

/// Returns the words that the command uses for its answers. Rejects a command that can't check several clusters.
fn answers_of(command: &Command) -> Result<Answers, CliError> {
    let words = |yes, no| Answers {
        yes,
        no,
        blocked: "blocked",
        is_for_monitoring: true,
    };
    let answers = match command {
        Command::Plan(_) => Answers {
            is_for_monitoring: false,
            ..words("ready", "not yet")
        },
        Command::Status(_) => Answers {
            blocked: "critical",
            ..words("ok", "not ok")
        },
        Command::Stage(_) => words("complete", "not yet"),
        Command::Gate(_) => words("open", "not yet"),
        Command::Health(_) => words("healthy", "not healthy"),
        Command::Clients(_) => words("without old clients", "with old clients"),
        Command::Wait(_) => {
            return Err(usage_error(
                "a wait is for one cluster. Select it with --cluster".to_owned(),
            ));
        }
        _ => {
            let message =
                "only plan, status, stage, gate, health and clients check several clusters. Select one with --cluster";
            return Err(usage_error(message.to_owned()));
        }
    };
    Ok(answers)
}

/// Returns the answers in the order of the names.
fn check_all(names: &[String], at_once: usize, check: impl Fn(&str) -> Checked + Sync) -> Vec<Checked> {
    let next = AtomicUsize::new(0);
    let ended_by = OnceLock::<&'static Exit>::new();
    let work = || {
        let mut answers = Vec::new();
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(name) = names.get(index) else { return answers };
            let failed = |error| Checked {
                answer: Err(error),
                output: None,
            };
            let checked = match ended_by.get() {
                Some(exit) => failed(interrupted_error(exit)),
                None => catch_unwind(AssertUnwindSafe(|| check(name)))
                    .unwrap_or_else(|_| failed(internal("a bug in kraft-check. Please report it".to_owned()))),
            };
            if let Some(error) = checked
                .answer
                .as_ref()
                .err()
                .filter(|error| error.exit.signal().is_some())
            {
                // Only the first signal counts.
                let _ = ended_by.set(error.exit);
            }
            answers.push((index, checked));
        }
    };
    let mut answers = thread::scope(|scope| {
        // This thread works as well, so the others are only needed for speed.
        let others = (1..at_once).map_while(|_| thread::Builder::new().spawn_scoped(scope, work).ok());
        let others: Vec<_> = others.collect();
        let own = work();
        let others = others
            .into_iter()
            .flat_map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic)));
        others.chain(own).collect::<Vec<_>>()
    });
    answers.sort_by_key(|(index, _)| *index);
    answers.into_iter().map(|(_, answer)| answer).collect()
}

fn check_one(args: &[OsString], name: &str, clusters_at_once: usize, file: &ConfigCache) -> Checked {
    match load(args, Some(name), file) {
        Err(exit) => Checked {
            answer: Err(exit.into()),
            output: None,
        },
        Ok((Cli { command, output, .. }, settings)) => {
            let has_own_output = file
                .get()
                .and_then(Option::as_ref)
                .is_some_and(|file| file.has_own_output(name));
            let answer = settings.and_then(|settings| {
                if settings.cluster.is_none() {
                    return Err(config_error(format!(
                        "[clusters.{name}] has no address. Add bootstrap-server"
                    )));
                }
                run(
                    &command,
                    Settings {
                        is_one_of_several: true,
                        clusters_at_once,
                        ..settings
                    },
                    &mut Silent,
                )
            });
            Checked {
                answer: answer.map(|output| output.document),
                output: has_own_output.then_some(output),
            }
        }
    }
}

/// A listener that discards everything. Details about the configuration are only printed for a single cluster.
struct Silent;

impl Listener for Silent {
    fn on_event(&mut self, _: &Event) {}
}

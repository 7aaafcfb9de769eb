//! Controllers that keep the metadata log in a temporary directory, as with Kafka's sample file, or without `log.dirs`.
//! Until the finalization, ZooKeeper has a copy.

use crate::facts::migration_state::has_finalization_begun;
use crate::kafka::server_properties::settings::{LOG_DIR, LOG_DIRS, METADATA_DIR, Settings, is_temporary};
use crate::rules::documentation;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::settings::reported::configs;

pub(crate) const METADATA_IS_DURABLE: Check = check(Definition {
    id: "metadata-is-durable",
    scope: Controllers,
    span: Span::Only(Moment::Start),
    assertion: IN_TEMPORARY_DIRECTORY.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "keep the metadata in a lasting directory",
    passed: "{node} keeps the metadata in a lasting directory",
    failed: "{node} keeps the metadata in a temporary directory{examples}, and finalizing leaves no copy in ZooKeeper",
    unknown: "can't tell whether {node} keeps the metadata in a temporary directory",
    because: "A reboot or a cleaner empties such a directory, often on all controllers in the same night. Without \
        the metadata, the brokers delete or hide all their replicas.",
    source: "ServerLogConfigs.java: LOG_DIR_DEFAULT; controller.properties of Kafka; observed on 3.9.2",
    manual_steps: &[DIRECTORY_LINES],
    remedy: Remedy::new(
        "move-metadata",
        "Move the metadata of {nodes}, one controller at a time and after gate restart allows it. Stop the controller, \
         move its whole directory to a lasting disk, and name that directory in its file. Then start it with the \
         migration flag.",
    ),
})
.when(&FINALIZATION_BEGINS)
.unless(|view| temporary(view).is_empty(), NAME_FILE)
.advises_on_doubt()
.acceptable(Risk::of_both(
    Loss::Data,
    "That only suits a rehearsal, or a volume that is mounted there. Without the metadata, all topics are lost.",
))
.protects(&[Change::Finalizes]);

const NAME_FILE: Remedy = Remedy::new(
    "show-controller-file",
    "Ask again for one controller with --server-properties FILE, because controllers before Kafka 3.7 don't report \
     their directories.",
);

const DIRECTORY_LINES: &ManualStep = &ManualStep {
    command: "grep 'log\\.dir' FILE",
    shows: "In the file of a controller, metadata.log.dir counts first, then log.dirs and log.dir. The default is \
        /tmp/kafka-logs.",
};

static FINALIZATION_BEGINS: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "in the gate of the finalization, until that has begun",
        |view, controller| {
            let begins = view.proposal.mode == Some(Mode::Controller) && !has_finalization_begun(view);
            measured(begins && is_in_question(view, controller), None)
        },
    )
};

/// Only its next file has the directory of a stopped controller. If the controllers don't report their settings, the
/// gate of each one judges its own file.
fn is_in_question(view: &ClusterView<'_>, controller: Subject) -> bool {
    let is_unreported = configs(view, controller).is_err_and(|it| it.error.kind == ErrorKind::NotListed);
    match view.proposal.file_of {
        Some(own) if own == controller => true,
        Some(_) if is_unreported => false,
        _ => view.node(controller).is_ok(),
    }
}

const IN_TEMPORARY_DIRECTORY: Signal<bool> = signal("metadata in a temporary directory", |view, controller| {
    let directory = temporary_directory(view, controller)?;
    Ok(Measurement::new(directory.is_some(), None).with_examples(directory))
});

fn reported_directories(view: &ClusterView<'_>, controller: Subject) -> Known<Settings> {
    let (configs, evidence) = configs(view, controller)?;
    let lines = [METADATA_DIR, LOG_DIRS, LOG_DIR].map(|name| (name, configs.value(name)));
    if lines.iter().all(|(_, value)| value.is_none()) {
        return unavailable(Error::new(ErrorKind::NotListed, "it reports no directory"), evidence);
    }
    Ok(Settings::of_values(
        lines.into_iter().filter(|(_, value)| value.is_some()),
    ))
}

/// The next file counts first. On the host of the node, the target of a link counts, too.
fn temporary_directory(view: &ClusterView<'_>, controller: Subject) -> Known<Option<String>> {
    let file = NextFile::of(view, controller);
    let settings = file.map_or_else(|| reported_directories(view, controller), |it| Ok(it.settings.clone()))?;
    let path = settings.metadata_directory();
    let on_host = file.iter().flat_map(|it| &it.trial.host).flat_map(|it| &it.directories);
    let targets = on_host.filter(|it| Some(it.path.as_str()) == path);
    let mut names = path
        .into_iter()
        .chain(targets.filter_map(|it| it.usage.real_path.as_deref()));
    Ok(names.find(|name| is_temporary(name)).map(ToOwned::to_owned))
}

/// Includes a new controller whose file is in the question.
fn temporary(view: &ClusterView<'_>) -> Vec<(Subject, String)> {
    let mut controllers = Controllers.resolve(view);
    let of_file = view
        .proposal
        .file_of
        .filter(|node| matches!(node, Subject::Controller(_)));
    controllers.extend(of_file.filter(|node| !controllers.contains(node)));
    let with_directory = |node| Some((node, temporary_directory(view, node).ok()??));
    controllers.into_iter().filter_map(with_directory).collect()
}

pub(crate) const TEMPORARY_METADATA: Notice = Notice {
    id: "temporary-metadata",
    bearing: Bearing::Requirement("metadata-is-durable"),
    find: |view, _| {
        let (controllers, directories): (Vec<_>, Vec<_>) = temporary(view).into_iter().unzip();
        // The gate of the finalization has the check instead.
        let is_ahead = view.proposal.mode != Some(Mode::Controller);
        let Some(directory) = directories.first().filter(|_| is_ahead) else {
            return Vec::new();
        };
        warn(format!(
            "the metadata of {} is in a temporary directory ({directory}), which will close the gate of the \
             finalization. Set log.dirs to a lasting one",
            list(&controllers)
        ))
    },
    meaning: "A reboot or a cleaner empties the directory in which a controller keeps the metadata. After the \
        finalization, the controllers have the only copy.",
    manual_steps: &[DIRECTORY_LINES],
    advice: "Set log.dirs to a lasting disk before the first start. For a controller that has started, kraft-check \
        explain metadata-is-durable describes the move.",
    documentation: documentation::CONTROLLERS,
};

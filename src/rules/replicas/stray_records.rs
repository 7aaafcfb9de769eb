//! Records that Kafka has put aside in `*-stray` directories. Only the host of the broker shows them.

use std::collections::BTreeSet;

use crate::facts::EXAMPLES_MAX;
use crate::probe::snapshot::trial::Stray;
use crate::rules::commands::{is_topic_name, log_directories};
use crate::rules::documentation;
use crate::rules::prelude::*;
use crate::rules::topics::ids::ID_ON_DISK;

/// Only `status` has this check, because no step makes the problem worse.
pub(crate) const NO_REPLACED_PARTITION: Check = check(Definition {
    id: "no-replaced-partition",
    scope: Nodes,
    span: Span::Only(Moment::Argument),
    assertion: REPLACED_PARTITIONS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "have no partition that was replaced by an empty one",
    passed: "{node} has no partition that was replaced by an empty one",
    failed: "clients can't read the records that {node} has in *-stray directories, because empty \
        partitions have replaced them{examples}",
    unknown: "can't tell whether {node} has *-stray directories",
    because: "If a topic has lost its id in ZooKeeper, the migration renames its replicas, and \
        creates empty ones. The cluster then looks healthy. The same happens if a topic is deleted \
        and created again while a broker is down, or if the last in-sync replica has lost its partition.metadata.",
    source: "LogManager.scala: findStrayReplicas; observed on 3.9.2",
    manual_steps: &[STRAYS_LISTED, ID_ON_DISK],
    remedy: RESTORE_RECORDS,
})
.never("Don't delete these directories, unless the topic was deleted on purpose.")
.acceptable(Risk::of_failure(
    Loss::Data,
    "The records in these directories stay hidden.",
));

const STRAYS_LISTED: &ManualStep = &ManualStep {
    command: "du -sh $DATA/*-stray",
    shows: "Shows these directories and their sizes, on the host of the broker.",
};

const REPLACED_PARTITIONS: Signal<u64> = signal("number of stray directories of existing partitions", |view, _| {
    let replaced: Vec<&Stray> = strays(view).filter(|stray| ids_if_replaced(stray).is_some()).collect();
    let paths: Vec<&str> = replaced.iter().map(|stray| &*stray.path).collect();
    Ok(Measurement::losses(&paths, ToString::to_string, None)
        .with_topics(replaced.iter().map(|stray| stray.topic.clone())))
});

fn strays<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a Stray> + use<'a> {
    view.probe
        .trial
        .iter()
        .flat_map(|trial| &trial.host)
        .flat_map(|host| &host.strays)
}

/// The former and the present id of the topic, if they differ. With the same id, the replica had only moved away, and
/// the partition has all its records. The former id is empty if the directory has none.
fn ids_if_replaced(stray: &Stray) -> Option<(&str, &str)> {
    let former = stray.id.as_deref().unwrap_or_default();
    let present = stray.id_of_successor.as_deref()?;
    (former != present).then_some((former, present))
}

/// All replicas stop together, because a leader with the new log would make a restored follower delete its records
/// again.
const RESTORE_RECORDS: Remedy = Remedy::new(
    "restore-stray-records",
    "To get these records back, stop {nodes} at the same time, and run {commands} on the host of \
     each. Then start these brokers with the same configuration, and ask {question} again. Their \
     partitions are offline meanwhile.",
)
.on(Targets::Brokers(brokers_with_replicas))
.pace(Pace::Together)
.when(When::TopicsNeeded)
.commands(restore_commands)
.refers_to(|_| Question::status_of_file())
.cautions(|view, _| {
    let later = "Clients lose access to what they have written to these partitions since. It stays \
        on the disks, in directories that end in .replaced-stray.";
    let space = "The commands copy each directory, so each disk needs that much free space. The \
        original then ends in .restored-stray.";
    let deleted = "If the topic was deleted on purpose, delete these directories instead.";
    let cautions = [
        Caution::repair("later-records-hidden", later),
        Caution::repair("check-free-space", space),
        Caution::repair("delete-strays", deleted).when(When::Otherwise),
    ];
    stop_last(view).into_iter().chain(cautions).collect()
});

/// If one replica has lost its id, the other brokers have deleted their copies instead of setting them aside.
fn stop_last(view: &ClusterView<'_>) -> Option<Caution> {
    let template = "Only {nodes} has these records, so stop it after the others. It then leads when they return.";
    let has_only_copy = strays(view).any(|stray| stray.id.is_none() && ids_if_replaced(stray).is_some());
    let broker = view.proposal.file_of.filter(|_| has_only_copy)?;
    Some(Caution::repair("stop-last", template).about(vec![broker]))
}

fn brokers_with_replicas(view: &ClusterView<'_>) -> Vec<NodeId> {
    let topics: BTreeSet<&str> = strays(view)
        .filter(|it| ids_if_replaced(it).is_some())
        .map(|it| &*it.topic)
        .collect();
    let sets = view.topics().into_iter().flat_map(|(_, all)| all.replica_sets());
    let of_topics = sets
        .filter(|set| topics.contains(&**set.topic))
        .flat_map(|set| set.replicas);
    let brokers: BTreeSet<NodeId> = of_topics
        .copied()
        .chain(view.probe.trial.iter().map(|trial| trial.id))
        .collect();
    brokers.into_iter().collect()
}

/// The arguments of this script are the topic, its former id, its present id, and the log directories of one broker. It
/// deletes nothing, and a second run changes nothing, because only Kafka's own names have an id of 32 characters.
const RESTORE: &str = concat!(
    "set -e; topic=$1 former=$2 present=$3; shift 3; ",
    r#"for dir; do for stray in "$dir/$topic"-*.????????????????????????????????-stray; do "#,
    r#"if [ -d "$stray" ] && [ "$(grep -s ^topic_id "$stray/partition.metadata" | cut -c 11-)" = "$former" ]; then "#,
    r#"name=${stray##*/}; name=${name%.*}; target=$dir/$name; "#,
    r#"for other; do if [ -d "$other/$name" ]; then target=$other/$name; mv -T "$target" "$target.replaced-stray"; fi; done; "#,
    r#"cp -a "$stray" "$target"; "#,
    r#"printf "version: 0\ntopic_id: %s" "$present" >"$target/partition.metadata"; "#,
    r#"mv -T "$stray" "$dir/$name.restored-stray"; "#,
    "fi; done; done",
);

/// Brokers with other log directories get a command of their own, which does nothing on another host.
fn restore_commands(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    let named = strays(view).filter(|stray| is_topic_name(&stray.topic));
    let topics: BTreeSet<_> = named
        .filter_map(|stray| Some((&*stray.topic, ids_if_replaced(stray)?)))
        .collect();
    let layouts: BTreeSet<Vec<&str>> = brokers_with_replicas(view)
        .into_iter()
        .map(|id| log_directories(view, id))
        .collect();
    let mut commands = Vec::new();
    for (topic, (former, present)) in topics {
        let command = ToolCommand::local(Tool::Shell).args(["-c", RESTORE, "sh", topic, former, present]);
        commands.extend(
            layouts
                .iter()
                .map(|directories| command.clone().args(directories.iter().copied())),
        );
    }
    commands
}

/// Warns of the `*-stray` directories that `no-replaced-partition` doesn't already report.
pub(crate) const STRAY_RECORDS: Notice = Notice {
    id: "stray-records",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let is_named = occasion.problems.contains(&NO_REPLACED_PARTITION.id);
        let (replaced, others): (Vec<_>, Vec<_>) = strays(view).partition(|it| ids_if_replaced(it).is_some());
        let warning = |strays: Vec<&Stray>, advice: &str| {
            let paths: Vec<String> = strays.iter().map(|stray| stray.path.clone()).collect();
            let names = join_first(&paths, EXAMPLES_MAX);
            let clause = format!("clients can't read the records in {names}. {advice}");
            (!paths.is_empty()).then(|| WarningText::new(view.proposal.file_of, clause))
        };
        let repair = "kraft-check status --server-properties FILE prints the commands that bring them back";
        let of_replaced = warning(replaced, repair).filter(|_| !is_named);
        let of_others = warning(others, "If you miss them, see kraft-check explain stray-records");
        of_replaced.into_iter().chain(of_others).collect()
    },
    meaning: "Kafka renames a partition directory to *-stray if the KRaft controllers don't assign \
        it to the broker. That is harmless if the topic was deleted, or the replica was moved. \
        Otherwise, it can have the only copy of the records.",
    manual_steps: &[STRAYS_LISTED],
    advice: "If you miss records, keep these directories. If the brokers went to KRaft without a migration, run \
        kraft-check status --server-properties FILE --zookeeper with the former zookeeper.connect. If the topic was \
        deleted, create it again with the same replicas, and run kraft-check status --server-properties FILE on this \
        host, which then prints the commands. kafka-dump-log.sh --print-data-log reads the records in any case.",
    documentation: documentation::MIGRATION,
};

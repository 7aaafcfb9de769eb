//! A topic keeps its id. `signals/topic_ids.rs` describes how it loses it.

use std::collections::BTreeMap;

use serde_json::json;

use crate::checks::bearing::Bearing;
use crate::checks::conditions::{Condition, applies};
use crate::checks::manual_steps::ManualStep;
use crate::checks::notice::{Notice, warn};
use crate::checks::question::Question;
use crate::checks::remedies::caution::Caution;
use crate::checks::remedies::commands::{is_topic_name, log_directories};
use crate::checks::remedies::tool_command::{Tool, ToolCommand};
use crate::checks::remedies::zookeeper::{zookeeper_login, zookeeper_shell};
use crate::checks::remedies::{Alternative, Pace, Remedy, RemedyKind, Targets};
use crate::checks::risk::Risk;
use crate::checks::scope::Scope::Cluster;
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check, documentation};
use crate::facts::measured;
use crate::facts::period::Period;
use crate::facts::subject::{Subject, join, list};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::znodes;
use crate::probe::snapshot::topic_ids::{SuspectTopic, TopicAssignment, TopicZnode};
use crate::probe::snapshot::{ErrorKind, NodeId, Waiver};
use crate::signals::topic_ids::{
    IDS_MISSING_IN_ZOOKEEPER, Mismatch, REPLICAS_WITH_OTHER_ID, former_id, mismatches, renumbered_topics, wrong_znodes,
};

pub(crate) const ZOOKEEPER_HAS_TOPIC_IDS: Check = check(Definition {
    id: "zookeeper-has-topic-ids",
    scope: Cluster,
    span: Span::Between(Period::Zookeeper, Period::DualWrite),
    assertion: IDS_MISSING_IN_ZOOKEEPER.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has the id of each topic in ZooKeeper",
    passed: "ZooKeeper has the id of each topic",
    failed: "topics that have lost their id in ZooKeeper[: {value}]{examples}",
    unknown: "can't compare the ids of the topics with ZooKeeper",
    because: "CMAK and tools before Kafka 2.8 drop the id when they add partitions. The next broker that becomes the \
        controller invents one, and the migration then renames the replicas to *-stray. A new KRaft controller stops \
        writing to ZooKeeper.",
    source: "KAFKA-14190; KafkaController.scala: processTopicIds; observed on 3.9.2: consumers got no record",
    manual_steps: &[ID_IN_ZOOKEEPER, ID_OF_BROKERS],
    remedy: RESTORE_IDS,
})
.optional()
.never("Don't restart the active controller before that.")
.acceptable(Risk::of_both(Waiver::ZookeeperHasTopicIds, "Such a topic stops working after the next election."));

pub(crate) const REPLICAS_HAVE_TOPIC_ID: Check = check(Definition {
    id: "replicas-have-topic-id",
    scope: Cluster,
    span: Span::Between(Period::Zookeeper, Period::DualWrite),
    assertion: REPLICAS_WITH_OTHER_ID.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has only replicas with the id of their topic",
    passed: "no replica is known to have another id than its topic",
    failed: "replicas that have another id than their topic[: {value}]{examples}",
    unknown: "can't compare the ids of the replicas with those of their topics",
    because: "A broker doesn't use such a replica after its next start. The migration renames it to *-stray, so that the \
        partition is empty. Before Kafka 3.7, the first start in KRaft mode deletes it.",
    source: "KAFKA-14190; LogManager.scala: findStrayReplicas; Fetch: INCONSISTENT_TOPIC_ID; observed on 3.9.2",
    manual_steps: &[ID_ON_DISK, ID_OF_BROKERS],
    remedy: CORRECT_REPLICAS,
})
.optional()
.never("Don't delete these directories, because they can have the only copy of the records.")
.acceptable(Risk::of_both(
    Waiver::ReplicasHaveTopicId,
    "Clients lose access to the records of such a replica, and the migration can delete them.",
));

pub(crate) static CONTROLLER_STOPS: Condition = applies("to the stop of the active controller", |view, _| {
    let controller = znodes(view, "/controller").ok().and_then(|(znodes, _)| znodes.controller);
    measured(controller.is_some_and(|controller| view.proposal.stop.includes(controller.id)), None)
});

const ID_IN_ZOOKEEPER: &ManualStep = &ManualStep {
    command: "zookeeper-shell.sh $ZOOKEEPER get /brokers/topics/TOPIC",
    shows: "The data must have a topic_id, unless inter.broker.protocol.version is below 2.8.",
};

const ID_OF_BROKERS: &ManualStep = &ManualStep {
    command: "kafka-topics.sh --bootstrap-server $BROKER --describe --topic TOPIC",
    shows: "Shows the id that the brokers know, as TopicId.",
};

pub(crate) const ID_ON_DISK: &ManualStep = &ManualStep {
    command: "grep topic_id $DATA/TOPIC-*/partition.metadata",
    shows: "Shows the id of each replica, on the host of a broker.",
};

const RESTORE_IDS: Remedy =
    Remedy::new("restore-topic-ids", "Write the ids back with {commands}, which clients don't notice. Then ask again.")
        .kind(RemedyKind::Exclusive)
        .on(Targets::Nobody)
        .commands(|view, _| wrong_znodes(view).map(|(topic, znode)| write_id(view, topic, znode, &topic.id)).collect())
        .cautions(cautions_of_znodes);

fn cautions_of_znodes(view: &ClusterView<'_>, _: &[Subject]) -> Vec<Caution> {
    let template = "Stop using CMAK and tools with --zookeeper for this cluster, or the id gets lost again.";
    [Caution::repair("retire-old-tools", template)].into_iter().chain(zookeeper_login(view)).collect()
}

/// The command fails if the znode has changed since the probe, so that it never undoes a reassignment.
fn write_id(view: &ClusterView<'_>, topic: &SuspectTopic, znode: &TopicZnode, id: &str) -> ToolCommand {
    let TopicAssignment { partitions, adding_replicas, removing_replicas, .. } = &znode.data;
    let data = json!({
        "version": 3, "topic_id": id, "partitions": partitions,
        "adding_replicas": adding_replicas, "removing_replicas": removing_replicas
    });
    let path = format!("/brokers/topics/{}", topic.name);
    zookeeper_shell(view, &["set", "-v", &znode.version.to_string(), &path, &data.to_string()])
}

/// If all replicas of a topic agree, the topic gets their id back, without any restart. Otherwise, the replicas get its id.
const CORRECT_REPLICAS: Remedy = Remedy::new(
    "correct-topic-ids",
    "While all other brokers run, stop {nodes}, and run {commands} on its host. Then start it with the same configuration, \
     and ask again. Partitions without another working replica are offline meanwhile.",
)
.on(Targets::Brokers(|view| Vec::from_iter(mismatches(view).first().map(|it| it.replica.broker))))
.pace(Pace::InTurn)
.commands(correct_replicas)
.cautions(|view, brokers| brokers.iter().filter_map(|broker| move_outdated_replicas(view, *broker)).collect())
.unless(&[
    Alternative { only_where: |view| with_former_ids(view).next().is_some(), remedy: RESTORE_FORMER_IDS },
    Alternative { only_where: |view| renumbered_topics(view).next().is_some(), remedy: FIND_FORMER_ID },
]);

pub(crate) const FIND_FORMER_ID: Remedy = Remedy::new(
    "find-topic-id",
    "Run {question} on the host of {nodes}. It reads the former id from the disk, and prints the repair.",
)
.on(Targets::Brokers(|view| {
    Vec::from_iter(renumbered_topics(view).find_map(|(topic, _)| Some(topic.refusing.first()?.broker)))
}))
.refers_to(|_| Question::status_of_file());

const RESTORE_FORMER_IDS: Remedy = RESTORE_IDS
    .worded(
        "Write the former ids back with {commands}, in this order. The last one makes the brokers elect a controller, \
         which reads these ids. Then ask again.",
    )
    .commands(|view, _| {
        let writes = with_former_ids(view).map(|(topic, znode, id)| write_id(view, topic, znode, id));
        writes.chain([zookeeper_shell(view, &["delete", "/controller"])]).collect()
    });

fn with_former_ids<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = (&'a SuspectTopic, &'a TopicZnode, &'a str)> {
    renumbered_topics(view).filter_map(|(topic, znode)| Some((topic, znode, former_id(view, &topic.name)?)))
}

/// Gets the id, and then the directories. A replica is in only one log directory. The file keeps its owner.
const WRITE_ID: &str = r#"id=$1; shift; for dir; do if [ -d "$dir" ]; then printf "version: 0\ntopic_id: %s" "$id" >"$dir/partition.metadata" || exit; fi; done"#;

fn correct_replicas(view: &ClusterView<'_>, broker: Subject) -> Vec<ToolCommand> {
    let Some(broker) = broker.id() else { return Vec::new() };
    let mut paths_by_id: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for Mismatch { topic, id_of_topic, replica } in replicas_on(view, broker).filter(|it| it.replica.is_in_sync) {
        let paths = log_directories(view, broker).into_iter().map(|dir| format!("{dir}/{topic}-{}", replica.index));
        paths_by_id.entry(id_of_topic).or_default().extend(paths);
    }
    let command = |(id, paths)| ToolCommand::local(Tool::Shell).args(["-c", WRITE_ID, "sh", id]).args::<String>(paths);
    paths_by_id.into_iter().map(command).collect()
}

/// Such a replica can belong to a deleted topic with the same name. With the new id, it would keep the records of that topic.
fn move_outdated_replicas(view: &ClusterView<'_>, broker: Subject) -> Option<Caution> {
    let outdated = replicas_on(view, broker.id()?).filter(|it| !it.replica.is_in_sync);
    let names: Vec<String> = outdated.map(|it| format!("{}-{}", it.topic, it.replica.index)).collect();
    let template = "Before the start, move {names} out of the log directory, and keep the files. The broker then copies \
        these partitions from their leaders.";
    (!names.is_empty()).then(|| Caution::repair("move-outdated-replicas", template).with("names", join(&names)))
}

fn replicas_on<'a>(view: &ClusterView<'a>, broker: NodeId) -> impl Iterator<Item = Mismatch<'a>> {
    mismatches(view).into_iter().filter(move |it| it.replica.broker == broker && is_topic_name(it.topic))
}

/// Without ZooKeeper, `zookeeper-not-checked` warns.
pub(crate) const TOPIC_IDS_NOT_CHECKED: Notice = Notice {
    id: "topic-ids-not-checked",
    bearing: Bearing::Requirement("replicas-have-topic-id"),
    find: |view, _| {
        let Ok(ids) = &view.probe.topic_ids.result else { return Vec::new() };
        let on_host = view.probe.trial.as_ref().filter(|trial| trial.host.is_some()).map(|trial| trial.id);
        let unread = ids.brokers.iter().filter(|(id, _)| Some(**id) != on_host);
        let (brokers, errors): (Vec<_>, Vec<_>) =
            unread.filter_map(|(id, result)| Some((Subject::Broker(*id), result.as_ref().err()?))).unzip();
        let of_replicas = errors.first().map(|error| format!("on {}: {}", list(&brokers), error.message));
        let denial = ids.zookeeper_error.as_ref().filter(|error| error.kind == ErrorKind::Denied);
        let places = of_replicas.into_iter().chain(denial.map(|error| format!("in their znodes: {}", error.message)));
        places.flat_map(|place| warn(format!("can't check the ids of the topics {place}"))).collect()
    },
    meaning: "If an old tool has dropped the id of a topic, the migration empties that topic. kraft-check can't rule that out.",
    manual_steps: &[ID_IN_ZOOKEEPER, ID_ON_DISK],
    advice: "Grant this user ClusterAction, or ask on each host with --server-properties. Check the znodes by hand if they \
        require a login.",
    documentation: documentation::MIGRATION,
};

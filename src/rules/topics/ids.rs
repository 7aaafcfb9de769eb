//! The topics whose id has changed, or will change at the next election.
//!
//! CMAK and Kafka's tools before 2.8 write the znode of a topic without its id. This has two stages:
//!
//! 1. The active controller still knows the id, so only ZooKeeper differs from the brokers. Everything works.
//! 2. The next controller has invented an id. ZooKeeper and the brokers agree again, but the replicas keep the former
//!    id. A broker drops such a replica at its next start, and the migration renames it to `*-stray`.

use std::collections::BTreeMap;

use serde_json::json;

use crate::facts::control::is_controlled_by;
use crate::facts::evidence::Source;
use crate::facts::proposal::Stop;
use crate::facts::start::awaits_only_stopped_brokers;
use crate::facts::zookeeper::znodes;
use crate::kafka::model::topics::AssignedReplica;
use crate::probe::snapshot::Response;
use crate::probe::snapshot::topic_ids::{SuspectTopic, TopicAssignment, TopicIds, TopicZnode};
use crate::probe::snapshot::trial::ForeignReplica;
use crate::probe::zookeeper::as_zookeeper_error;
use crate::rules::commands::{is_topic_name, log_directories};
use crate::rules::documentation;
use crate::rules::prelude::*;
use crate::rules::topics::visibility::{USER_SEES_ALL_TOPICS, missing_topics};
use crate::rules::zookeeper::commands::{zookeeper_login, zookeeper_shell};

/// The arguments of this script are the id, and then the directories. It skips those that don't exist, because a
/// replica is in only one log directory. `partition.metadata` keeps its owner.
const WRITE_ID: &str = r#"id=$1; shift; for dir; do if [ -d "$dir" ]; then printf "version: 0\ntopic_id: %s" "$id" >"$dir/partition.metadata" || exit; fi; done"#;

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
    because: "CMAK and tools before Kafka 2.8 drop the id when they add partitions. The next \
        broker that becomes the controller invents one, and the migration then renames the \
        replicas to *-stray. A new KRaft controller stops writing to ZooKeeper.",
    source: "KAFKA-14190; KafkaController.scala: processTopicIds; observed on 3.9.2: consumers got no record",
    manual_steps: &[ID_IN_ZOOKEEPER, ID_OF_BROKERS],
    remedy: RESTORE_IDS.unless(&[WHILE_UNDECIDED]),
})
.start_excuses(Excuse::Doubt)
.optional()
.never("Don't restart the active controller before that.")
.acceptable(Risk::of_both(
    Loss::Data,
    "Such a topic stops working after the next election.",
))
.protects(&[Change::BeginsMigration, Change::RaisesProtocol])
.reads(Data::TopicIds);

pub(crate) const IDS_MISSING_IN_ZOOKEEPER: Signal<u64> =
    signal("number of topics without their id in ZooKeeper", |view, _| {
        let (ids, evidence) = comparison(view, "ZooKeeper", "/brokers/topics")?;
        if let Some(error) = &ids.zookeeper_error {
            return unread(&as_zookeeper_error(error), evidence);
        }
        let topics: Vec<&str> = wrong_znodes(view).map(|(topic, _)| &*topic.name).collect();
        Ok(Measurement::losses(&topics, ToString::to_string, evidence).with_topics(topics))
    });

fn comparison<'a>(view: &ClusterView<'a>, api: &'static str, field: &'static str) -> Known<(&'a TopicIds, Evidence)> {
    let Response {
        at, latency_us, result, ..
    } = &view.probe.topic_ids;
    let source = Source::Api { api, version: 0, field };
    let evidence = Evidence {
        source,
        endpoint: None,
        at: *at,
        latency_us: *latency_us,
    };
    match result {
        Ok(ids) => Ok((ids, evidence)),
        Err(error) => unread(error, evidence),
    }
}

/// Only a lost response closes every gate. Without access, a restart gets a warning, and the migration is unknown
/// because of `zookeeper-was-read` or `replica-ids-visible`.
fn unread<T>(error: &Error, evidence: Evidence) -> Known<T> {
    if error.kind.is_lost() {
        unavailable(error.clone(), evidence)
    } else {
        unknown(ErrorKind::NotAsked, error.message.clone(), None)
    }
}

/// The topics whose znode must get the id that the brokers know. While the KRaft controllers are in charge, another id
/// only means that they haven't written a new topic yet.
pub(crate) fn wrong_znodes<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = (&'a SuspectTopic, &'a TopicZnode)> {
    let is_broker_in_charge = is_controlled_by(view, Control::Broker).is_proven();
    let stored = suspects(view)
        .iter()
        .filter_map(|topic| Some((topic, topic.znode.as_ref()?)));
    stored.filter(move |(topic, znode)| match &znode.data.topic_id {
        // The id of the brokers is wrong as well.
        _ if is_broker_in_charge && do_all_refuse(topic) => false,
        Some(id) => is_broker_in_charge && *id != topic.id,
        None => true,
    })
}

fn suspects<'a>(view: &ClusterView<'a>) -> &'a [SuspectTopic] {
    view.probe.topic_ids.result.as_ref().map_or(&[], |ids| &ids.suspects)
}

/// Whether every assigned replica was asked, and has another id.
fn do_all_refuse(topic: &SuspectTopic) -> bool {
    let assigned = |znode: &TopicZnode| znode.data.partitions.values().map(Vec::len).sum::<usize>();
    do_all_asked_refuse(topic) && topic.znode.as_ref().is_some_and(|znode| topic.asked >= assigned(znode))
}

fn do_all_asked_refuse(topic: &SuspectTopic) -> bool {
    topic.asked > 0 && topic.refusing.len() == topic.asked
}

/// Whether the repair of a topic depends on a response that is missing. If all its replicas have another id, the topic
/// needs that id. Otherwise, that id would orphan the other replicas.
fn is_repair_undecided(view: &ClusterView<'_>) -> bool {
    let (Ok(ids), is_broker_in_charge) = (&view.probe.topic_ids.result, is_controlled_by(view, Control::Broker)) else {
        return false;
    };
    // Waiting doesn't help such a user, and the replicas can still get the id of their topic.
    let is_denied = ids.zookeeper_error.iter().any(|it| it.kind == ErrorKind::Denied);
    if is_denied || is_broker_in_charge.is_ruled_out() {
        return false;
    }
    let mut errors = ids.brokers.values().filter_map(|result| result.as_ref().err());
    let is_response_lost = errors.any(|error| error.kind.is_lost());
    let is_undecided = |name: &str| match suspects(view).iter().find(|topic| *topic.name == *name) {
        Some(topic) => do_all_asked_refuse(topic) && !(do_all_refuse(topic) && is_broker_in_charge.is_proven()),
        None => is_response_lost,
    };
    mismatches(view).iter().any(|mismatch| is_undecided(mismatch.topic))
}

const WHILE_UNDECIDED: Alternative = Alternative {
    only_where: is_repair_undecided,
    remedy: REACH_ALL_REPLICAS,
};

pub(crate) const REACH_ALL_REPLICAS: Remedy = Remedy::new(
    "reach-all-replicas",
    "Ask again when ZooKeeper and all brokers of these topics respond. The repair depends on the ids \
     of all replicas, and the wrong one would empty the topic.",
)
.on(Targets::Nobody);

const ID_IN_ZOOKEEPER: &ManualStep = &ManualStep {
    command: "zookeeper-shell.sh $ZOOKEEPER get /brokers/topics/TOPIC",
    shows: "The data must have a topic_id, unless inter.broker.protocol.version is below 2.8.",
};

const ID_OF_BROKERS: &ManualStep = &ManualStep {
    command: "kafka-topics.sh --bootstrap-server $BROKER --describe --topic TOPIC",
    shows: "Shows the id that the brokers know, as TopicId.",
};

const RESTORE_IDS: Remedy = Remedy::new(
    "restore-topic-ids",
    "Write the ids back with {commands}, which clients don't notice. Then ask again.",
)
.kind(RemedyKind::Exclusive)
.on(Targets::Nobody)
.commands(|view, _| {
    wrong_znodes(view)
        .map(|(topic, znode)| write_id(view, topic, znode, &topic.id))
        .collect()
})
.cautions(cautions_of_znodes);

/// The command fails if the znode has changed since the probe, so that it never undoes a reassignment.
fn write_id(view: &ClusterView<'_>, topic: &SuspectTopic, znode: &TopicZnode, id: &str) -> ToolCommand {
    let TopicAssignment {
        partitions,
        adding_replicas,
        removing_replicas,
        ..
    } = &znode.data;
    let data = json!({
        "version": 3, "topic_id": id, "partitions": partitions,
        "adding_replicas": adding_replicas, "removing_replicas": removing_replicas
    });
    let path = format!("/brokers/topics/{}", topic.name);
    zookeeper_shell(
        view,
        &["set", "-v", &znode.version.to_string(), &path, &data.to_string()],
    )
}

fn cautions_of_znodes(view: &ClusterView<'_>, _: &[Subject]) -> Vec<Caution> {
    let template = "Stop using CMAK and tools with --zookeeper for this cluster, or the id gets lost again.";
    [Caution::repair("retire-old-tools", template)]
        .into_iter()
        .chain(zookeeper_login(view))
        .collect()
}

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
    because: "A broker doesn't use such a replica after its next start. The migration renames it \
        to *-stray, so that the partition is empty. Before Kafka 3.7, the first start in KRaft \
        mode deletes it.",
    source: "KAFKA-14190; LogManager.scala: findStrayReplicas; Fetch: INCONSISTENT_TOPIC_ID; observed on 3.9.2",
    manual_steps: &[ID_ON_DISK, ID_OF_BROKERS],
    remedy: CORRECT_REPLICAS,
})
.start_excuses(Excuse::Doubt)
.optional()
.never("Don't delete these directories, because they can have the only copy of the records.")
.acceptable(Risk::of_both(
    Loss::Data,
    "Clients lose access to the records of such a replica, and the migration can delete them.",
))
.protects(&[Change::BeginsMigration, Change::LeavesZookeeper, Change::RaisesProtocol])
.reads(Data::TopicIds);

/// Counts the replicas of one broker, or those of all brokers if the subject is the cluster.
pub(crate) const REPLICAS_WITH_OTHER_ID: Signal<u64> =
    signal("number of replicas with another topic id", |view, subject| {
        let (ids, evidence) = comparison(view, "Fetch", "ErrorCode")?;
        let is_included = |broker| subject.id().is_none_or(|id| id == broker);
        let mut replicas = mismatches(view);
        replicas.retain(|it| is_included(it.replica.broker));
        if replicas.is_empty() {
            let errors = unread_brokers(ids).filter_map(|(broker, error)| is_included(broker).then_some(error));
            if let Some(error) = errors.max_by_key(|error| error.kind.is_lost()) {
                return unread(error, evidence);
            }
        }
        // The topics are the keys, because each host finds other replicas on its disk.
        let losses = Measurement::losses(&replicas, |it| it.topic.to_string(), evidence);
        Ok(losses.with_topics(replicas.iter().map(|it| it.topic)))
    });

fn unread_brokers(ids: &TopicIds) -> impl Iterator<Item = (NodeId, &Error)> {
    let results = ids.brokers.iter();
    results.filter_map(|(broker, result)| Some((*broker, result.as_ref().err()?)))
}

pub(crate) fn broker_on_this_host(view: &ClusterView<'_>) -> Option<NodeId> {
    let trial = view.probe.trial.as_ref()?;
    trial.host.is_some().then_some(trial.id)
}

/// The mismatches that the brokers have reported, and those that the disks of this host show.
pub(crate) fn mismatches<'a>(view: &ClusterView<'a>) -> Vec<Mismatch<'a>> {
    let mut all = BTreeMap::new();
    for topic in suspects(view) {
        for replica in &topic.refusing {
            all.insert((&*topic.name, *replica), &*topic.id);
        }
    }
    for found in on_disk(view) {
        all.insert((&*found.topic, found.replica), &*found.id_of_topic);
    }
    all.into_iter()
        .map(|((topic, replica), id_of_topic)| Mismatch {
            topic,
            id_of_topic,
            replica,
        })
        .collect()
}

/// A replica whose directory has another id than its topic.
pub(crate) struct Mismatch<'a> {
    pub(crate) topic: &'a str,
    pub(crate) id_of_topic: &'a str,
    pub(crate) replica: AssignedReplica,
}

impl std::fmt::Display for Mismatch<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{}-{} on {}",
            self.topic,
            self.replica.index,
            Subject::Broker(self.replica.broker)
        )
    }
}

fn on_disk<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a ForeignReplica> + use<'a> {
    view.probe
        .trial
        .iter()
        .flat_map(|trial| &trial.host)
        .flat_map(|host| &host.foreign_replicas)
}

pub(crate) const ID_ON_DISK: &ManualStep = &ManualStep {
    command: "grep topic_id $DATA/TOPIC-*/partition.metadata",
    shows: "Shows the id of each replica, on the host of a broker.",
};

/// If all replicas of a topic agree, the topic gets their id back, without any restart. Otherwise, the replicas get its
/// id.
const CORRECT_REPLICAS: Remedy = Remedy::new(
    "correct-topic-ids",
    "While all other brokers run, stop {nodes}, and run {commands} on its host. Then start it with \
     the same configuration, and ask again. Partitions without another working replica are offline \
     meanwhile.",
)
.on(Targets::Brokers(|view| {
    Vec::from_iter(mismatches(view).first().map(|it| it.replica.broker))
}))
.pace(Pace::InTurn)
.commands(correct_replicas)
.cautions(|view, brokers| {
    brokers
        .iter()
        .filter_map(|broker| move_outdated_replicas(view, *broker))
        .collect()
})
.unless(&[
    WHILE_UNDECIDED,
    Alternative {
        only_where: |view| with_former_ids(view).next().is_some(),
        remedy: RESTORE_FORMER_IDS,
    },
    Alternative {
        only_where: |view| renumbered_topics(view).next().is_some(),
        remedy: FIND_FORMER_ID,
    },
]);

fn correct_replicas(view: &ClusterView<'_>, broker: Subject) -> Vec<ToolCommand> {
    let Some(broker) = broker.id() else { return Vec::new() };
    let mut paths_by_id: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for Mismatch {
        topic,
        id_of_topic,
        replica,
    } in replicas_on(view, broker).filter(|it| it.replica.is_in_sync)
    {
        let paths = log_directories(view, broker)
            .into_iter()
            .map(|dir| format!("{dir}/{topic}-{}", replica.index));
        paths_by_id.entry(id_of_topic).or_default().extend(paths);
    }
    paths_by_id.into_iter().map(write_replica_id).collect()
}

pub(crate) fn write_replica_id((id, directories): (&str, Vec<String>)) -> ToolCommand {
    let script = ToolCommand::local(Tool::Shell).args(["-c", WRITE_ID, "sh", id]);
    script.args(directories)
}

fn replicas_on<'a>(view: &ClusterView<'a>, broker: NodeId) -> impl Iterator<Item = Mismatch<'a>> {
    mismatches(view)
        .into_iter()
        .filter(move |it| it.replica.broker == broker && is_topic_name(it.topic))
}

/// A replica that is out of sync can belong to a deleted topic with the same name. With the new id, it would keep the
/// records of that topic.
fn move_outdated_replicas(view: &ClusterView<'_>, broker: Subject) -> Option<Caution> {
    let outdated = replicas_on(view, broker.id()?).filter(|it| !it.replica.is_in_sync);
    let names: Vec<String> = outdated
        .map(|it| format!("{}-{}", it.topic, it.replica.index))
        .collect();
    let template = "Before the start, move {names} out of the log directory, and keep the files. \
        The broker then copies these partitions from their leaders.";
    (!names.is_empty()).then(|| Caution::repair("move-outdated-replicas", template).with("names", join(&names)))
}

fn with_former_ids<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = (&'a SuspectTopic, &'a TopicZnode, &'a str)> {
    renumbered_topics(view).filter_map(|(topic, znode)| Some((topic, znode, former_id(view, &topic.name)?)))
}

/// The topics that can get their former id back. That breaks no replica, because none has the present id. Only a broker
/// as the controller reads the id from ZooKeeper again.
pub(crate) fn renumbered_topics<'a>(
    view: &ClusterView<'a>,
) -> impl Iterator<Item = (&'a SuspectTopic, &'a TopicZnode)> {
    let is_broker_in_charge = is_controlled_by(view, Control::Broker).is_proven();
    let topics = suspects(view)
        .iter()
        .filter(move |topic| is_broker_in_charge && do_all_refuse(topic));
    topics.filter_map(|topic| Some((topic, topic.znode.as_ref()?)))
}

/// The id in the first directory of this topic on this host.
pub(crate) fn former_id<'a>(view: &ClusterView<'a>, topic: &str) -> Option<&'a str> {
    on_disk(view)
        .find(|found| *found.topic == *topic)
        .map(|found| &*found.id_on_disk)
}

const RESTORE_FORMER_IDS: Remedy = RESTORE_IDS
    .worded(
        "Write the former ids back with {commands}, in this order. The last one makes the brokers \
         elect a controller, which reads these ids. Then ask again.",
    )
    .commands(|view, _| {
        let writes = with_former_ids(view).map(|(topic, znode, id)| write_id(view, topic, znode, id));
        writes
            .chain([zookeeper_shell(view, &["delete", "/controller"])])
            .collect()
    });

pub(crate) const FIND_FORMER_ID: Remedy = Remedy::new(
    "find-topic-id",
    "Run {question} on the host of {nodes}. It reads the former id from the disk, and prints the repair.",
)
.on(Targets::Brokers(|view| {
    Vec::from_iter(renumbered_topics(view).find_map(|(topic, _)| Some(topic.refusing.first()?.broker)))
}))
.refers_to(|_| Question::status_of_file());

/// A plain restart only warns without this permission, because it leaves the records of a wrong replica in place.
pub(crate) const REPLICA_IDS_VISIBLE: Check = check(Definition {
    id: "replica-ids-visible",
    scope: Cluster,
    span: Span::Only(Moment::Start),
    assertion: MAY_READ_IDS.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "shows the topic ids of its replicas",
    passed: "no broker that restarts hides the topic ids of its replicas",
    failed: "a broker hides the topic ids of its replicas",
    unknown: "can't check the topic ids of the replicas",
    because: "The migration empties a replica that has another id than its topic. A broker only \
        reports that while it runs, and to a user with ClusterAction. On its host, --server-properties reads the disk instead.",
    source: "KAFKA-14190; KafkaApis.scala: handleFetchRequest",
    manual_steps: &[ID_ON_DISK, ID_OF_BROKERS],
    remedy: Remedy::new(
        "ask-on-host",
        "Repeat this command on the host of the broker, with --server-properties and its next file.",
    ),
})
.advises_on_doubt()
.acceptable(Risk::of_doubt(Loss::Data,
    "If a replica has another id than its topic, the migration can delete its records.",
).under(Waiver::Id("replicas-have-topic-id"))).protects(&[Change::BeginsMigration, Change::LeavesZookeeper]);

/// A lost response doesn't count here, because `replicas-have-topic-id` reports it.
const MAY_READ_IDS: Signal<bool> = signal("permission to read the ids of the replicas", |view, _| {
    let Ok((ids, evidence)) = comparison(view, "Fetch", "ErrorCode") else {
        return measured(true, None);
    };
    let is_elsewhere = |broker| broker_on_this_host(view) != Some(broker);
    let is_needed = |broker| view.proposal.stop.restarts(broker) && is_elsewhere(broker);
    if let Some(broker) = last_to_start(view).filter(|id| is_elsewhere(*id)) {
        let reason = format!("broker {broker} is down, so only its disk shows them");
        return unknown(ErrorKind::NotTried, reason, evidence);
    }
    match unread_brokers(ids).find(|(broker, error)| error.kind.is_access_denied() && is_needed(*broker)) {
        Some((_, error)) => unavailable(error.clone(), evidence),
        None => measured(true, evidence),
    }
});

/// The stopped broker in the question, if its start begins the metadata migration. No later gate could check it in time.
fn last_to_start(view: &ClusterView<'_>) -> Option<NodeId> {
    let ids = match &view.proposal.stop {
        // `status` has no node in its question, but it advises the start of every broker that is down.
        Stop::Nobody if broker_on_this_host(view).is_none() => {
            view.brokers_with_replicas().chain(view.known_brokers.clone()).collect()
        }
        stop => stop.ids(),
    };
    ids.into_iter()
        .find(|id| view.observed_life(Subject::Broker(*id)).seems_stopped() && awaits_only_stopped_brokers(view))
}

/// If ZooKeeper can't be read at all, `zookeeper-not-checked` warns instead.
pub(crate) const TOPIC_IDS_NOT_CHECKED: Notice = Notice {
    id: "topic-ids-not-checked",
    bearing: Bearing::Requirement("replicas-have-topic-id"),
    find: |view, _| {
        let Ok(ids) = &view.probe.topic_ids.result else {
            return Vec::new();
        };
        let (brokers, errors): (Vec<_>, Vec<_>) = unread_brokers(ids)
            .filter(|(id, _)| Some(*id) != broker_on_this_host(view))
            .map(|(id, error)| (Subject::Broker(id), error))
            .unzip();
        let of_replicas = errors
            .first()
            .map(|error| format!("on {}: {}", list(&brokers), error.message));
        let denial = ids
            .zookeeper_error
            .as_ref()
            .filter(|error| error.kind == ErrorKind::Denied);
        let places = of_replicas
            .into_iter()
            .chain(denial.map(|error| format!("in their znodes: {}", error.message)));
        places
            .flat_map(|place| warn(format!("can't check the ids of the topics {place}")))
            .collect()
    },
    meaning: "If an old tool has dropped the id of a topic, the migration empties that topic. \
        kraft-check can't rule that out.",
    manual_steps: &[ID_IN_ZOOKEEPER, ID_ON_DISK],
    advice: "Grant this user ClusterAction, or ask on each host with --server-properties. Check \
        the znodes by hand if they require a login.",
    documentation: documentation::MIGRATION,
};

pub(crate) static CONTROLLER_STOPS: Condition = applies("to the stop of the active controller", |view, _| {
    let controller = znodes(view, "/controller")
        .ok()
        .and_then(|(znodes, _)| znodes.controller);
    measured(
        controller.is_some_and(|controller| view.proposal.stop.includes(controller.id)),
        None,
    )
});

/// Only the topics that this user sees are compared with ZooKeeper.
pub(crate) const ALL_IDS_COMPARED: Check = USER_SEES_ALL_TOPICS
    .when(&CONTROLLER_STOPS_OVER_HIDDEN_TOPICS)
    .acceptable(
        Risk::of_doubt(
            Loss::Data,
            "If a hidden topic has lost its id in ZooKeeper, it stops working after the next election.",
        )
        .under(Waiver::Id("zookeeper-has-topic-ids")),
    );

static CONTROLLER_STOPS_OVER_HIDDEN_TOPICS: Condition = applies(
    "to the stop of the active controller, if topics are known to be hidden",
    |view, subject| {
        let stops = (CONTROLLER_STOPS.holds)(view, subject)?.value;
        measured(stops && (missing_topics(view).is_some() || are_topics_lost(view)), None)
    },
);

/// Whether brokers respond, but their lists of topics have all been lost.
fn are_topics_lost(view: &ClusterView<'_>) -> bool {
    let mut brokers = view.responding(NodeKind::Broker);
    let has_lost_list = |node: &Node| {
        let errors = [node.metadata.result.as_ref().err(), node.topics.result.as_ref().err()];
        errors.into_iter().flatten().any(|error| error.kind.is_lost())
    };
    view.topics().is_err() && brokers.any(has_lost_list)
}

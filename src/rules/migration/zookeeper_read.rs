//! The metadata migration needs a ZooKeeper that was read. The checks of its content skip what they can't read, because
//! everyday restarts share them.

use crate::facts::migration_state::is_migrated;
use crate::facts::statements::are_znodes_of_topics_checked;
use crate::facts::zookeeper::znodes;
use crate::probe::snapshot::content::Kind;
use crate::probe::zookeeper::as_zookeeper_error;
use crate::rules::content::zookeeper_content;
use crate::rules::prelude::*;

pub(crate) const ZOOKEEPER_WAS_READ: Check = check(Definition {
    id: "zookeeper-was-read",
    scope: Cluster,
    span: Span::Only(Moment::Entry),
    assertion: TOPIC_ZNODES_READ.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "shows its topics in ZooKeeper",
    passed: "the ids and the settings of the topics were read in ZooKeeper",
    failed: "the ids and the settings of the topics weren't read in ZooKeeper",
    unknown: "can't rule out that the metadata migration empties a topic, because ZooKeeper wasn't read",
    because: "The migration empties a topic that has lost its id in ZooKeeper, and a blank in min.insync.replicas \
        stops the cluster. The brokers report neither.",
    source: "KAFKA-14190; observed on 3.9.2: consumers got no record",
    manual_steps: &[TOPIC_DATA],
    remedy: Remedy::new(
        "ask-near-zookeeper",
        "Ask on the host of a broker, or set --zookeeper to an address that this host can reach. For TLS, copy the \
         zookeeper.ssl.* properties of a broker to the file for --command-config.",
    )
    .on(Targets::Nobody),
})
.when(&MIGRATION_AHEAD)
.unless(needs_login, READ_BY_HAND)
.advises_on_doubt()
.acceptable(Risk::of_doubt(
    Loss::Data,
    "If an old tool such as CMAK has dropped the id of a topic, the migration empties that topic.",
))
.protects(&[Change::BeginsMigration])
.reads(Data::Zookeeper);

const READ_BY_HAND: Remedy = Remedy::new(
    "read-topic-znodes",
    "Read the znodes of the topics yourself, with the login of a broker, because kraft-check can only log in at \
     ZooKeeper with Kerberos. kraft-check explain zookeeper-was-read has the commands.",
)
.on(Targets::Nobody);

const TOPIC_DATA: &ManualStep = &ManualStep {
    command: "zookeeper-shell.sh $ZOOKEEPER get /brokers/topics/TOPIC\nzookeeper-shell.sh $ZOOKEEPER get /config/topics/TOPIC",
    shows: "The first znode of each topic must have a topic_id, and no value in the second one may have a blank.",
};

static MIGRATION_AHEAD: Condition = applies(
    "until the metadata has been migrated, unless a person has accepted zookeeper-has-topic-ids",
    |view, _| {
        measured(
            !is_migrated(view).is_proven() && !are_znodes_of_topics_checked(view),
            None,
        )
    },
);

const TOPIC_ZNODES_READ: Signal<bool> = signal("znodes of the topics", |view, _| match failed_read(view) {
    Some(error) => unavailable(error, None),
    None => measured(true, None),
});

fn needs_login(view: &ClusterView<'_>) -> bool {
    failed_read(view).is_some_and(|error| error.kind == ErrorKind::ZookeeperLogin)
}

/// The first error among the reads of the topics.
fn failed_read(view: &ClusterView<'_>) -> Option<Error> {
    let of_session = znodes(view, "/brokers/topics").err().map(|failure| failure.error);
    let of_ids = view.probe.topic_ids.result.as_ref().ok();
    let of_ids = of_ids.and_then(|ids| ids.zookeeper_error.as_ref().map(as_zookeeper_error));
    let of_settings = match zookeeper_content(view) {
        Ok((content, _)) if content.denied.contains(&Kind::TopicSettings) => Some(Error::new(
            ErrorKind::ZookeeperLogin,
            "ZooKeeper requires a login for the topics",
        )),
        Ok(_) => None,
        Err(failure) => Some(failure.error),
    };
    of_session.or(of_ids).or(of_settings)
}

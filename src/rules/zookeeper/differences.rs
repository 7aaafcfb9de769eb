//! What the differences between the content of ZooKeeper and of KRaft mean for each step.

use crate::rules::content::{Difference, LACKING_IN_ZOOKEEPER, extra, lacking, with_zookeeper};
use crate::rules::documentation;
use crate::rules::manual_steps::{ACLS_LISTED, TOPIC_ZNODES};
use crate::rules::prelude::*;
use crate::rules::zookeeper::dual_write::RESTART_LEADER;

pub(crate) const ZOOKEEPER_HAS_CONTENT: Check = check(Definition {
    id: "zookeeper-has-content",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: LACKING_IN_ZOOKEEPER.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has written all topics, settings, ACLs and quotas to ZooKeeper",
    passed: "ZooKeeper has the topics, settings, ACLs and quotas of KRaft",
    failed: "a rollback would lose metadata that ZooKeeper lacks{examples}",
    unknown: "can't compare ZooKeeper with KRaft",
    because: "After a failed write, the controller drops the change and continues. So ZooKeeper \
        can lack a topic, although /migration has the latest offset.",
    source: "KRaftMigrationDriver.java; observed on 3.9.2: a topic was gone after the rollback",
    manual_steps: &[TOPIC_ZNODES, ACLS_LISTED],
    remedy: RESTART_LEADER,
})
.never("Don't continue the rollback before that. A broker in migration mode can't use a topic that ZooKeeper lacks.");

pub(crate) const DELETED_COMES_BACK: Notice = Notice {
    id: "deleted-comes-back",
    bearing: Bearing::Requirement("same-access"),
    find: |view, _| {
        describe(view, extra, |items| {
            format!(
                "the rollback brings back what only ZooKeeper has ({items}). To prevent that, \
                 first restart the active controller without changing its configuration"
            )
        })
    },
    meaning: "ZooKeeper has a topic, setting, ACL, quota or user that KRaft doesn't have. Its \
        deletion didn't reach ZooKeeper, or a tool wrote it directly to ZooKeeper. After the \
        rollback, it is in effect.",
    manual_steps: &[TOPIC_ZNODES, ACLS_LISTED],
    advice: "Restart the active controller without changing its configuration. The next one deletes it in ZooKeeper.",
    documentation: documentation::MIGRATION,
};

pub(crate) const ONLY_IN_ZOOKEEPER: Notice = Notice {
    id: "only-in-zookeeper",
    bearing: Bearing::Requirement("same-access"),
    find: |view, _| {
        describe(view, extra, |items| {
            format!(
                "KRaft ignores what only ZooKeeper has ({items}). If you need it, add it again with --bootstrap-server"
            )
        })
    },
    meaning: "ZooKeeper has a topic, setting, ACL, quota or user that KRaft doesn't have. A tool \
        wrote it directly to ZooKeeper, or its deletion didn't reach ZooKeeper. KRaft brokers \
        ignore it, and the next election deletes it.",
    manual_steps: &[TOPIC_ZNODES, ACLS_LISTED],
    advice: "If you need it, add it again with --bootstrap-server. Find the tool that still uses \
        --zookeeper or --authorizer-properties.",
    documentation: documentation::MIGRATION,
};

pub(crate) const ZOOKEEPER_BROKERS_MISS: Notice = Notice {
    id: "zookeeper-brokers-miss",
    bearing: Bearing::Requirement("same-access"),
    find: |view, _| {
        describe(view, lacking, |items| {
            format!(
                "the brokers that still use ZooKeeper miss what it lacks ({items}). Continue, or \
                 run kraft-check gate rollback for the repair"
            )
        })
    },
    meaning: "ZooKeeper lacks a topic, setting, ACL, quota or user that KRaft has. A broker that \
        uses ZooKeeper misses it until that broker runs KRaft, and a rollback would lose it.",
    manual_steps: &[TOPIC_ZNODES, ACLS_LISTED],
    advice: "Restart the remaining brokers in KRaft mode. Or run kraft-check gate rollback, which prints the repair.",
    documentation: documentation::MIGRATION,
};

fn describe<'a>(
    view: &ClusterView<'a>,
    select: fn(&[Difference<'a>]) -> Vec<Difference<'a>>,
    clause: fn(String) -> String,
) -> Vec<WarningText> {
    const NAMES_MAX: usize = 3;
    let differences = with_zookeeper(view).map_or_default(|comparison| select(&comparison.differences));
    let names: Vec<String> = differences.iter().map(ToString::to_string).collect();
    if names.is_empty() {
        Vec::new()
    } else {
        warn(clause(join_first(&names, NAMES_MAX)))
    }
}

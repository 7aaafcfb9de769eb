//! What makes each new active controller stop writing to ZooKeeper. Then a restart doesn't help, but does the harm.

use std::collections::BTreeMap;

use crate::checks::commands::kraft_bootstrap_server;
use crate::checks::manual_steps::{ACLS_LISTED, PARTITION_ZNODES, SUBSCRIPTIONS_LISTED};
use crate::checks::notice::{Notice, warn};
use crate::checks::remedy::{Alternative, Remedy, Targets};
use crate::checks::scope::Scope::Quorum;
use crate::checks::{Check, Definition, Failure, Severity, check, documentation};
use crate::kafka::shell;
use crate::probe::snapshot::content::{Acl, Item};
use crate::signals::content::{MissingZnodes, TOPICS_WITHOUT_ZNODES, UNSTORABLE, missing_znodes, unstorable};
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;
use crate::signals::zookeeper::shell as zookeeper_shell;

/// These remedies replace the restart of the active controller.
pub(crate) const OBSTACLES: &[Alternative] = &[
    Alternative {
        only_where: |view| unstorable(view).is_some_and(|items| !items.is_empty()),
        remedy: DELETE_UNSTORABLE,
    },
    Alternative { only_where: |view| !missing_znodes(view).is_empty(), remedy: CREATE_ZNODES },
];

const DONT_RESTART: &str = "Don't restart the active controller before that, because the next one would write nothing \
    to ZooKeeper.";

pub(crate) const ZOOKEEPER_CAN_STORE: Check = check(Definition {
    id: "zookeeper-can-store",
    scope: Quorum,
    assertion: UNSTORABLE.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has only metadata that ZooKeeper can store",
    passed: "ZooKeeper can store all ACLs and settings",
    failed: "ZooKeeper can't store some metadata{examples}, so it gets no more changes after an election",
    unknown: "can't tell whether ZooKeeper can store all ACLs and settings",
    because: "ZooKeeper can't store a subscription to client metrics, or an ACL whose resource has a slash in its name. \
        A new active controller tries it forever, and writes nothing else.",
    source: "KRaftMigrationZkWriter.java, ZkAclMigrationClient.scala; observed on 3.9.2",
    manual_steps: &[ACLS_LISTED, SUBSCRIPTIONS_LISTED],
    remedy: DELETE_UNSTORABLE,
})
.optional()
.never(DONT_RESTART);

const DELETE_UNSTORABLE: Remedy = Remedy::new(
    "delete-unstorable",
    "Delete what ZooKeeper can't store, and add it again after you have finalized the migration. A restart doesn't help. \
     Deleting an ACL changes what its user may do, so ask the owner of the application first.",
)
.on(Targets::Nobody)
.commands(delete_commands);

pub(crate) const ZOOKEEPER_HAS_PARTITIONS: Check = check(Definition {
    id: "zookeeper-has-partitions",
    scope: Quorum,
    assertion: TOPICS_WITHOUT_ZNODES.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has a znode for each partition",
    passed: "ZooKeeper has a znode for each partition",
    failed: "ZooKeeper lacks the znodes of new partitions{examples}, so it gets no more changes after an election",
    unknown: "can't tell whether ZooKeeper has a znode for each partition",
    because: "A new active controller only updates the znodes of partitions, and never creates them. It tries that \
        forever, and writes nothing else.",
    source: "KAFKA-21142; observed on 3.9.2",
    manual_steps: &[PARTITION_ZNODES],
    remedy: CREATE_ZNODES,
})
.optional()
.never(DONT_RESTART);

const CREATE_ZNODES: Remedy = Remedy::new(
    "create-partition-znodes",
    "Create the missing znodes, which the controllers then correct. A restart doesn't help (KAFKA-21142). With \
     zookeeper.set.acl=true, these commands need the login of a broker.",
)
.on(Targets::Nobody)
.commands(create_commands);

/// For the answers that don't have the check.
pub(crate) const UNSTORABLE_METADATA: Notice = Notice {
    id: "unstorable-metadata",
    find: |view, occasion| match unstorable(view) {
        Some([first, ..]) if !occasion.problems.contains(&ZOOKEEPER_CAN_STORE.id) => warn(format!(
            "ZooKeeper can't store {first}, so it gets no more changes after an election (kraft-check status)"
        )),
        _ => Vec::new(),
    },
    meaning: "ZooKeeper can't store an ACL or a subscription to client metrics. A new active controller then writes \
        nothing to ZooKeeper, so a rollback would lose all later changes.",
    manual_steps: &[ACLS_LISTED, SUBSCRIPTIONS_LISTED],
    advice: "Run kraft-check status, which prints the commands that delete it. If you finalize the migration now, you \
        can keep it.",
    documentation: documentation::MIGRATION,
};

fn delete_commands(view: &ClusterView<'_>, _: Subject) -> Vec<String> {
    let server = kraft_bootstrap_server(view);
    let mut commands = Vec::new();
    let mut subscriptions: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for item in unstorable(view).unwrap_or_default() {
        match item {
            Item::Acl(acl) => {
                commands
                    .push(format!("kafka-acls.sh --bootstrap-server {server} --remove --force {}", acl_options(acl)));
            }
            Item::Subscription { subscription, name } => subscriptions.entry(subscription).or_default().push(name),
            _ => {}
        }
    }
    commands.extend(subscriptions.iter().map(|(subscription, names)| {
        let options = [format!("--entity-name={subscription}"), format!("--delete-config={}", names.join(","))];
        let options = shell::command(&options);
        format!("kafka-configs.sh --bootstrap-server {server} --alter --entity-type client-metrics {options}")
    }));
    commands
}

/// With an equals sign, a value can't be taken for an option.
fn acl_options(Acl { resource_type, resource, is_prefix, principal, host, operation, permission }: &Acl) -> String {
    let resource_option = match resource_type.as_str() {
        "Group" => "group",
        "TransactionalId" => "transactional-id",
        "DelegationToken" => "delegation-token",
        "User" => "user-principal",
        // The cluster has a fixed name, which ZooKeeper can store.
        _ => "topic",
    };
    let permission = permission.to_lowercase();
    shell::command(&[
        format!("--{permission}-principal={principal}"),
        format!("--{permission}-host={host}"),
        format!("--operation={operation}"),
        format!("--{resource_option}={resource}"),
        format!("--resource-pattern-type={}", if *is_prefix { "prefixed" } else { "literal" }),
    ])
}

fn create_commands(view: &ClusterView<'_>, _: Subject) -> Vec<String> {
    /// It differs from every real state, so the controller replaces it.
    const NO_LEADER: &str = r#"{"controller_epoch":1,"leader":-1,"version":1,"leader_epoch":0,"isr":[]}"#;
    let create = |words: &[&str]| zookeeper_shell(view, &format!("create {}", shell::command(words)));
    let mut commands = Vec::new();
    for MissingZnodes { topic, lacks_parent, partitions } in missing_znodes(view) {
        let parent = format!("/brokers/topics/{topic}/partitions");
        commands.extend(lacks_parent.then(|| create(&[&parent])));
        for index in partitions {
            commands.push(create(&[&format!("{parent}/{index}")]));
            commands.push(create(&[&format!("{parent}/{index}/state"), NO_LEADER]));
        }
    }
    commands
}

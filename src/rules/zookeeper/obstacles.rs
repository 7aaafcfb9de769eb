//! The obstacles that make each new active controller stop writing to ZooKeeper: a restored ZooKeeper, metadata that
//! ZooKeeper can't store, and missing znodes of partitions. A restart doesn't help, and can be what stops the writes.

use std::collections::BTreeMap;

use serde_json::json;

use crate::facts::cluster::required_cluster_id;
use crate::facts::comparing::RESTORED_OFFSET;
use crate::facts::control::{MIGRATION_FORGOTTEN, can_refill_zookeeper};
use crate::facts::zookeeper::znodes;
use crate::probe::snapshot::content::{Acl, Item};
use crate::rules::commands::{alter, is_cluster_id, kraft_bootstrap_server};
use crate::rules::content::{MissingZnodes, Sides, missing_znodes, unstorable};
use crate::rules::documentation;
use crate::rules::manual_steps::{
    ACLS_LISTED, MIGRATION_ZNODE, PARTITION_ZNODES, SUBSCRIPTIONS_LISTED, TO_BROKERS_LOG,
};
use crate::rules::migration::remedies::GIVE_UP_CONTROLLERS;
use crate::rules::prelude::*;
use crate::rules::zookeeper::commands::{epoch_above_any, zookeeper_login, zookeeper_shell};

const DONT_RESTART: &str = "Don't restart the active controller before that, because the next one \
    would write nothing to ZooKeeper.";

/// The `/controller` of a backup belongs to an old session, and disappears when that expires (observed on 3.9.2).
const CONTROLLER_CHANGES: &str =
    "If the first command fails, /controller has just changed. Then skip the others, and ask again.";

pub(crate) const ZOOKEEPER_KNOWS_MIGRATION: Check = check(Definition {
    id: "zookeeper-knows-migration",
    scope: Quorum,
    span: Span::Always,
    assertion: MIGRATION_FORGOTTEN.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "has its metadata migration in ZooKeeper",
    passed: "nothing shows that ZooKeeper was restored or replaced",
    failed: "ZooKeeper was restored or replaced, or /migration was deleted, so it gets no more \
        changes from the controllers",
    unknown: "can't tell whether ZooKeeper was restored or replaced",
    because: "The metadata log has the metadata migration, but /migration has no offset. Every \
        active controller then gives up writing to ZooKeeper, and no longer commands the brokers \
        that use it.",
    source: "KRaftMigrationDriver.java: WaitForControllerQuorumEvent; observed on 3.9.2",
    manual_steps: &[MIGRATION_ZNODE, TO_BROKERS_LOG],
    remedy: GIVE_UP_CONTROLLERS,
})
.start_excuses(Excuse::Doubt)
.unless(can_refill_zookeeper, RESTORE_MIGRATION_ZNODES)
.never("Don't restart a broker before that, because it would take its topics from the old ZooKeeper.");

pub(crate) const RESTORE_MIGRATION_ZNODES: Remedy = Remedy::new(
    "restore-migration-znodes",
    "Give ZooKeeper back to the controllers with {commands}, in this order. Then follow {question} \
     at once, so that they overwrite the topics, settings and ACLs in ZooKeeper with the current \
     ones. A restart alone doesn't help.",
)
.on(Targets::Nobody)
.commands(restore_commands)
.refers_to(|_| Question::status())
.cautions(|view, _| {
    [Caution::repair("stop-after-failure", CONTROLLER_CHANGES)]
        .into_iter()
        .chain(zookeeper_login(view))
        .collect()
});

/// `/controller` comes first, so that no broker is elected with the higher epoch. `/migration` comes last, because the
/// advice ends with it.
fn restore_commands(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    let (Ok((znodes, _)), Ok(leader)) = (znodes(view, "/controller"), view.live_leader()) else {
        return Vec::new();
    };
    let write =
        |exists: bool, path, data: String| zookeeper_shell(view, &[if exists { "set" } else { "create" }, path, &data]);
    let epoch = leader.quorum_info.epoch;
    let controller = json!({ "version": 2, "brokerid": leader.id(), "timestamp": "0", "kraftControllerEpoch": epoch });
    // The first offset that counts as a finished metadata migration (`ZkMigrationLeadershipState.java`).
    let migration = json!({
        "version": 0, "kraft_metadata_offset": RESTORED_OFFSET, "kraft_metadata_epoch": 1,
        "kraft_controller_id": leader.id(), "kraft_controller_epoch": epoch
    });
    let mut commands = vec![write(
        znodes.controller.is_some(),
        "/controller",
        controller.to_string(),
    )];
    // Without `/cluster/id`, the next broker that starts makes up another id, and exits.
    if let Some(id) = required_cluster_id(view).filter(|id| znodes.cluster_id.is_none() && is_cluster_id(id)) {
        commands.push(zookeeper_shell(view, &["create", "/cluster"]));
        commands.push(write(
            false,
            "/cluster/id",
            json!({ "version": "1", "id": id }).to_string(),
        ));
    }
    commands.push(write(
        znodes.controller_epoch.is_some(),
        "/controller_epoch",
        epoch_above_any(view).to_string(),
    ));
    commands.push(write(znodes.migration.is_some(), "/migration", migration.to_string()));
    commands
}

/// `zookeeper-knows-migration` as a blocker, because waiting doesn't help where it closes a gate.
pub(crate) const ZOOKEEPER_NOT_RESTORED: Check = Check {
    failure: Failure::Blocker(Severity::Critical),
    ..ZOOKEEPER_KNOWS_MIGRATION
};

pub(crate) const ZOOKEEPER_CAN_STORE: Check = check(Definition {
    id: "zookeeper-can-store",
    scope: Quorum,
    span: Span::Between(Period::DualWrite, Period::DualWrite),
    assertion: UNSTORABLE.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has only metadata that ZooKeeper can store",
    passed: "ZooKeeper can store all ACLs and settings",
    failed: "ZooKeeper can't store some metadata{examples}, so it gets no more changes after an election",
    unknown: "can't tell whether ZooKeeper can store all ACLs and settings",
    because: "ZooKeeper can't store a subscription to client metrics, an ACL whose resource has a \
        slash in its name, or an ACL whose principal has no type. A new active controller tries it \
        forever, and writes nothing else.",
    source: "KRaftMigrationZkWriter.java, ZkAclMigrationClient.scala; observed on 3.9.2",
    manual_steps: &[ACLS_LISTED, SUBSCRIPTIONS_LISTED],
    remedy: DELETE_UNSTORABLE,
})
.optional()
.never(DONT_RESTART);

pub const UNSTORABLE: Signal<u64> = signal("number of items that ZooKeeper can't store", |view, _| {
    let Some(items) = unstorable(view) else {
        return unknown(
            ErrorKind::NotAsked,
            "the metadata log wasn't read during the writes to ZooKeeper",
            None,
        );
    };
    // A subscription has several settings.
    let mut names: Vec<String> = items.iter().map(ToString::to_string).collect();
    names.dedup();
    let listed = Listed::new(items.iter().map(Item::key), &names);
    Ok(Measurement::count(&names, view.log()?.evidence("Records")).listing(listed))
});

pub(crate) const DELETE_UNSTORABLE: Remedy = Remedy::new(
    "delete-unstorable",
    "Delete what ZooKeeper can't store, and add it again after you have finalized the migration. A \
     restart doesn't help. Deleting an ACL changes what its user may do, so ask the owner of the \
     application first.",
)
.on(Targets::Nobody)
.commands(delete_commands)
.cautions(|view, _| Vec::from_iter(use_admin_api(view)));

fn delete_commands(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    let server = kraft_bootstrap_server(view);
    let mut commands = Vec::new();
    let mut subscriptions: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for item in unstorable(view).unwrap_or_default() {
        match item {
            Item::Acl(acl) if acl.has_principal_type() => {
                let remove = ToolCommand::new(Tool::Acls, server.clone()).args(["--remove", "--force"]);
                commands.push(remove.args(acl_options(acl)));
            }
            Item::Subscription { subscription, name } => subscriptions.entry(subscription).or_default().push(name),
            _ => {}
        }
    }
    for (subscription, names) in subscriptions {
        let command = alter(server.clone(), "client-metrics").arg(format!("--entity-name={subscription}"));
        commands.push(command.arg(format!("--delete-config={}", names.join(","))));
    }
    commands
}

/// With an equals sign, a value can't be taken for an option.
fn acl_options(
    Acl {
        resource_type,
        resource,
        is_prefix,
        principal,
        host,
        operation,
        permission,
    }: &Acl,
) -> [String; 5] {
    let resource_option = match resource_type.as_ref() {
        "Group" => "group",
        "TransactionalId" => "transactional-id",
        "DelegationToken" => "delegation-token",
        "User" => "user-principal",
        // The cluster has a fixed name, which ZooKeeper can store.
        _ => "topic",
    };
    let permission = permission.to_lowercase();
    [
        format!("--{permission}-principal={principal}"),
        format!("--{permission}-host={host}"),
        format!("--operation={operation}"),
        format!("--{resource_option}={resource}"),
        format!(
            "--resource-pattern-type={}",
            if *is_prefix { "prefixed" } else { "literal" }
        ),
    ]
}

fn use_admin_api(view: &ClusterView<'_>) -> Option<Caution> {
    let has_no_type = |item: &&Item| matches!(item, Item::Acl(acl) if !acl.has_principal_type());
    let acls: Vec<String> = unstorable(view)?
        .iter()
        .filter(has_no_type)
        .map(ToString::to_string)
        .collect();
    let template = "Delete {acls} with deleteAcls of the admin API, because kafka-acls.sh refuses \
        a principal without a type.";
    (!acls.is_empty()).then(|| Caution::repair("use-admin-api", template).with("acls", join(&acls)))
}

pub(crate) const ZOOKEEPER_HAS_PARTITIONS: Check = check(Definition {
    id: "zookeeper-has-partitions",
    scope: Quorum,
    span: Span::Between(Period::DualWrite, Period::DualWrite),
    assertion: TOPICS_WITHOUT_ZNODES.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has a znode for each partition",
    passed: "ZooKeeper has a znode for each partition",
    failed: "ZooKeeper lacks the znodes of new partitions{examples}, so it gets no more changes after an election",
    unknown: "can't tell whether ZooKeeper has a znode for each partition",
    because: "A new active controller only updates the znodes of partitions, and never creates \
        them. It tries that forever, and writes nothing else.",
    source: "KAFKA-21142; observed on 3.9.2",
    manual_steps: &[PARTITION_ZNODES],
    remedy: CREATE_ZNODES,
})
.optional()
.never(DONT_RESTART);

pub const TOPICS_WITHOUT_ZNODES: Signal<u64> = signal("number of topics with missing partition znodes", |view, _| {
    let Ok(Sides { evidence, .. }) = Sides::of(view) else {
        return unknown(ErrorKind::NotAsked, "ZooKeeper wasn't compared with KRaft", None);
    };
    let topics: Vec<String> = missing_znodes(view)
        .iter()
        .map(|it| format!("topic {}", it.topic))
        .collect();
    let names = Vec::from_iter(missing_znodes(view).iter().map(|it| it.topic));
    let count = Measurement::count(&topics, evidence);
    Ok(count.listing(Listed::new(&names, &topics)).with_topics(names))
});

pub(crate) const CREATE_ZNODES: Remedy = Remedy::new(
    "create-partition-znodes",
    "Create the missing znodes, which the controllers then correct. A restart doesn't help \
     (KAFKA-21142). With zookeeper.set.acl=true, these commands need the login of a broker.",
)
.on(Targets::Nobody)
.commands(create_commands);

fn create_commands(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    /// This state differs from every real state, so the controller replaces it.
    const NO_LEADER: &str = r#"{"controller_epoch":1,"leader":-1,"version":1,"leader_epoch":0,"isr":[]}"#;
    let mut commands = Vec::new();
    for MissingZnodes {
        topic,
        lacks_parent,
        partitions,
    } in missing_znodes(view)
    {
        let parent = format!("/brokers/topics/{topic}/partitions");
        commands.extend(lacks_parent.then(|| zookeeper_shell(view, &["create", &parent])));
        for index in partitions {
            commands.push(zookeeper_shell(view, &["create", &format!("{parent}/{index}")]));
            commands.push(zookeeper_shell(
                view,
                &["create", &format!("{parent}/{index}/state"), NO_LEADER],
            ));
        }
    }
    commands
}

/// Warns in the answers that don't report `zookeeper-can-store` as a problem.
pub(crate) const UNSTORABLE_METADATA: Notice = Notice {
    id: "unstorable-metadata",
    bearing: Bearing::Requirement("zookeeper-can-store"),
    find: |view, occasion| match unstorable(view) {
        Some([first, ..]) if !occasion.problems.contains(&ZOOKEEPER_CAN_STORE.id) => warn(format!(
            "ZooKeeper can't store {first}, so it gets no more changes after an election (kraft-check status)"
        )),
        _ => Vec::new(),
    },
    meaning: "ZooKeeper can't store an ACL or a subscription to client metrics. A new active \
        controller then writes nothing to ZooKeeper, so a rollback would lose all later changes.",
    manual_steps: &[ACLS_LISTED, SUBSCRIPTIONS_LISTED],
    advice: "Run kraft-check status, which prints the commands that delete it. If you finalize the \
        migration now, you can keep it.",
    documentation: documentation::MIGRATION,
};

// These remedies replace the restart of the active controller.
pub(crate) const WITH_UNSTORABLE: Alternative = Alternative {
    only_where: |view| unstorable(view).is_some_and(|items| !items.is_empty()),
    remedy: DELETE_UNSTORABLE,
};

pub(crate) const WITH_MISSING_ZNODES: Alternative = Alternative {
    only_where: |view| !missing_znodes(view).is_empty(),
    remedy: CREATE_ZNODES,
};

pub(crate) const WITH_RESTORED_ZOOKEEPER: Alternative = Alternative {
    only_where: can_refill_zookeeper,
    remedy: RESTORE_MIGRATION_ZNODES,
};

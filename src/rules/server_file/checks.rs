//! The checks and warnings about whether a node will work with the file in `--server-properties`.

use crate::facts::assertion::Assertion;
use crate::probe::snapshot::trial::Trait;
use crate::rules::commands::{after_format, file_of_question, format_storage};
use crate::rules::documentation;
use crate::rules::manual_steps::{DIRECTORY_VERSION, JAAS_FILE, NEW_CONFIGURATION};
use crate::rules::migration::formatted_disks::{effect_on_rollback, restore_old_format};
use crate::rules::migration::remedies::KEPT_FLAG;
use crate::rules::prelude::*;
use crate::rules::replicas::lost_disk::{self, BRING_DISK_BACK, RESTORE_META};
use crate::rules::replicas::stray_records::STRAY_RECORDS;
use crate::rules::server_file::consequences::with_consequences;
use crate::rules::server_file::damage::{REPLICA_INCOMPLETE, WRITE_TOPIC_IDS, write_topic_ids};
use crate::rules::server_file::differences::differences;
use crate::rules::server_file::flaw::Flaw;
use crate::rules::server_file::lost_id::{self, RESTORE_ID};
use crate::rules::server_file::repairs::repair_of;
use crate::rules::server_file::{
    FindFlaws, NextFile, access, cluster, codes, count_flaws, damage, disks, flaws, gains, host, keystores, logins,
    mode, plug_ins, records, validity, variables,
};

/// The checks in the order of their groups. A later group means nothing while an earlier one fails.
pub(crate) static GROUPS: [&[Check]; 6] = [
    &[FITS_STEP],
    &[IS_VALID, DROPS_FLAG],
    &[FITS_CLUSTER, DISK_FITS, FILE_READABLE, LISTENERS_OPEN],
    &[LOGINS_WORK, PEERS_REACHED],
    &[HAS_LOGINS],
    &[KEEPS_RECORDS, ADDS_NO_ACCESS, PLUG_INS_LOAD, CLIENTS_KEEP_ACCESS],
];

/// The groups in their order for this file. If the directories aren't those of the node, the file is probably that of
/// another one, and the repair of its other lines would be misleading.
pub(crate) fn groups(file: NextFile<'_, '_>) -> &'static [&'static [Check]] {
    static OF_OTHER_NODE: [&[Check]; 2] = [&[FITS_STEP], &[DISK_FITS]];
    if disks::are_of_other_node(file) {
        &OF_OTHER_NODE
    } else {
        &GROUPS
    }
}

/// Whether this failure leaves a later group without meaning. A person writes the file of a new controller by hand, and
/// gets all missing lines in one answer.
pub(crate) fn hides(failed: &Check, group: &[Check], file: NextFile<'_, '_>) -> bool {
    let needs_stores = group.iter().any(|check| check.id == LOGINS_WORK.id);
    !file.is_new_controller() || needs_stores || [FITS_STEP.id, IS_VALID.id].contains(&failed.id)
}

const FAILS: &str = "If kraft-check is right, the node doesn't start or doesn't join.";

const CLIENTS_FAIL: &str = "Clients and nodes that rely on the former setting fail.";

const MIGHT_FAIL: &str = "If that part of the file is wrong, the node doesn't start or doesn't join.";

/// This is a macro, because a constant signal or remedy can't capture the function that finds the flaws.
macro_rules! rule {
    ($id:literal, $find:path, $label:literal, $remedy:expr) => {{
        const COUNT: Signal<u64> = signal($label, |view, node| count_flaws(view, node, $id, $find));
        let remedy = $remedy.config(|view, node| repair(view, node, $find));
        file_check($id, COUNT.at_most(0), remedy)
    }};
}

macro_rules! codes {
    ($find:path) => {
        |view, node, check| codes(view, node, check, $find)
    };
}

/// Whether every flaw is a doubt that names no way to settle it.
fn has_only_doubts(view: &ClusterView<'_>, find: FindFlaws) -> bool {
    all_flaws(view, find, |flaw| {
        flaw.is_doubt && flaw.cure.is_none() && !flaw.changes_lines()
    })
}

fn all_flaws(view: &ClusterView<'_>, find: FindFlaws, is_so: fn(&Flaw) -> bool) -> bool {
    let of_file = |node| flaws(view, node, find).iter().all(is_so);
    view.proposal.file_of.is_some_and(of_file)
}

const fn check_yourself(id: &'static str) -> Remedy {
    Remedy::new(
        id,
        "Check that part of the file of {nodes} yourself, such as on a test cluster.",
    )
}

const fn file_check(id: &'static str, assertion: Assertion, remedy: Remedy) -> Definition {
    Definition {
        id,
        scope: Nodes,
        span: Span::Only(Moment::Start),
        assertion,
        failure: Failure::Blocker(Severity::Error),
        predicate: "work with their next file",
        passed: "",
        failed: "",
        unknown: "can't check the file of {node}",
        because: "",
        source: "",
        manual_steps: &[NEW_CONFIGURATION],
        remedy,
    }
}

const CORRECT_FILE: Remedy = Remedy::new(
    "correct-file",
    "Correct the file of {nodes}, and ask again before the restart.",
);

const FITS_STEP: Check = check(Definition {
    passed: "the file starts {node} in the mode of this step",
    failed: "the file doesn't start {node} as this step needs{examples}",
    because: "A broker that starts in KRaft mode too early loses its replicas, and a controller \
        without the migration flag can finalize the migration.",
    source: "KIP-866",
    ..rule!(
        "file-fits-step",
        mode::flaws,
        "number of lines that don't fit the step",
        WRITE_FILE
    )
})
.acceptable(Risk::of_doubt(Loss::Reversible, MIGHT_FAIL).or_flaws(codes!(mode::flaws), FAILS));

const DROPS_FLAG: Check = check(Definition {
    passed: "the file leaves no migration flag on a KRaft broker",
    failed: "{node} would keep the migration flag{examples}",
    because: "A KRaft broker doesn't need the migration flag. With it, the failure of a single disk stops the broker.",
    source: "ReplicaManager.scala, Kafka 3.5 to 3.9",
    ..rule!(
        "file-drops-flag",
        mode::kept_flag,
        "number of migration flags",
        CORRECT_FILE
    )
})
.acceptable(KEPT_FLAG);

const WRITE_FILE: Remedy = Remedy::new(
    "write-next-file",
    "Ask again with -o properties=NEW_FILE, which writes a copy with all changes of this step. Or \
     correct the file of {nodes}.",
)
.unless(&[Alternative {
    only_where: |view| NextFile::of_question(view).is_some_and(|file| !mode::lacks_edits(file)),
    remedy: CORRECT_FILE.config(|view, node| repair(view, node, mode::flaws)),
}]);

const IS_VALID: Check = check(Definition {
    passed: "the settings in the file of {node} fit together",
    failed: "{node} wouldn't start with this file{examples}",
    because: "Kafka validates its file only at the start, when the old process has already stopped.",
    source: "KafkaConfig.scala: validateValues; DescribeConfigs: ConfigType",
    ..rule!(
        "file-is-valid",
        validity::flaws,
        "number of lines that Kafka refuses",
        CORRECT_FILE
    )
})
.acceptable(Risk::of_doubt(Loss::Reversible, MIGHT_FAIL).or_flaws(codes!(validity::flaws), FAILS))
.unless(
    |view| has_only_doubts(view, validity::flaws),
    check_yourself("correct-file"),
);

const FITS_CLUSTER: Check = check(Definition {
    passed: "the file of {node} fits the other nodes",
    failed: "the file of {node} doesn't fit this cluster{examples}",
    because: "With such a file, the node starts, but never joins the cluster or changes its behavior.",
    source: "ClusterControlManager.java; observed on 3.9.1",
    ..rule!(
        "file-fits-cluster",
        cluster::flaws,
        "number of lines that don't fit the cluster",
        CORRECT_FILE
    )
})
.acceptable(Risk::of_doubt(Loss::Reversible, MIGHT_FAIL).or_flaws(
    codes!(cluster::flaws),
    "If kraft-check is right, the node doesn't join, or behaves differently from the others.",
));

pub(super) const DISK_FITS: Check = check(Definition {
    passed: "no log directory of {node} is known to be wrong",
    failed: "the log directories of {node} don't fit{examples}",
    because: "A broker with an empty directory loses the records that have no other replica. With \
        the directory of another node, it doesn't start.",
    source: "MetaPropertiesEnsemble.java",
    manual_steps: &[META_PROPERTIES],
    ..rule!(
        "disk-fits",
        disks::flaws,
        "number of wrong log directories",
        CORRECT_DISK
    )
})
.never("Don't format a directory of a broker that has data elsewhere.")
.acceptable(Risk::of_doubt(Loss::Data, WRONG_DISK).or_flaws(codes!(disks::flaws), WRONG_DISK));

const WRONG_DISK: &str = "With a wrong directory, the node exits, or the cluster loses the records that no other \
    in-sync replica has.";

const CORRECT_DISK: Remedy = Remedy::new(
    "correct-directories",
    "Correct the log directories of {nodes}, or mount the right disk. Then ask again.",
)
.cautions(|view, nodes| {
    nodes
        .iter()
        .filter_map(|node| repair_of_disk(NextFile::of(view, *node)?))
        .collect()
})
.unless(&[
    Alternative {
        only_where: |view| NextFile::of_question(view).and_then(lost_id::find).is_some(),
        remedy: RESTORE_ID,
    },
    Alternative {
        only_where: |view| NextFile::of_question(view).and_then(lost_disk::restore_meta).is_some(),
        remedy: RESTORE_META,
    },
    Alternative {
        only_where: |view| NextFile::of_question(view).is_some_and(|file| !disks::earlier_attempt(file).is_empty()),
        remedy: Remedy::new(
            "correct-directories",
            "Don't start {nodes} with the directory of an earlier migration.",
        )
        .config(|view, node| repair(view, node, disks::flaws)),
    },
    Alternative {
        only_where: |view| NextFile::of_question(view).is_some_and(disks::adds_disk),
        remedy: FORMAT_NEW_DISK,
    },
    Alternative {
        only_where: |view| NextFile::of_question(view).is_some_and(lost_disk::is_data_missing),
        remedy: BRING_DISK_BACK,
    },
    Alternative {
        only_where: |view| NextFile::of_question(view).is_some_and(|file| !write_topic_ids(file).is_empty()),
        remedy: WRITE_TOPIC_IDS,
    },
    Alternative {
        only_where: |view| NextFile::of_question(view).is_some_and(damage::has_flaws),
        remedy: Remedy::new("correct-directories", "Repair the disk of {nodes}, and ask again.")
            .config(|view, node| repair(view, node, disks::flaws)),
    },
    Alternative {
        only_where: |view| NextFile::of_question(view).is_some_and(disks::only_lack_rights),
        remedy: Remedy::new(
            "correct-directories",
            "Give the user of Kafka access to the log directories of {nodes}.",
        )
        .config(|view, node| repair(view, node, disks::flaws)),
    },
]);

pub(crate) const FORMAT_NEW_DISK: Remedy = Remedy::new(
    "format-new-disk",
    "Mount the new disk of {nodes}, and format it with {commands}, which keeps the other directories. Then ask again.",
)
.commands(|view, _| vec![format_storage(view, file_of_question(view)).arg("--ignore-formatted")])
.cautions(|view, nodes| {
    after_format(view, nodes)
        .into_iter()
        .chain(effect_on_rollback(view))
        .collect()
});

const META_PROPERTIES: &ManualStep = &ManualStep {
    command: "grep -H . $DATA/meta.properties",
    shows: "Each log directory must have the id of the node and of the cluster.",
};

const FILE_READABLE: Check = check(Definition {
    passed: "nothing is known to keep {node} from reading its file",
    failed: "{node} couldn't read its file{examples}",
    unknown: "can't confirm that {node} can read its file",
    because: "A file that root has written can be closed to the user of Kafka. The node then exits at its start.",
    source: "observed on 3.9.2: AccessDeniedException",
    manual_steps: &[FILE_MODES],
    ..rule!(
        "file-readable",
        host::unreadable_properties,
        "number of unreadable files",
        ALLOW_READING
    )
})
.acceptable(
    Risk::of_doubt(
        Loss::Reversible,
        "Unless this file is only a copy, the node exits at its start.",
    )
    .or_flaws(codes!(host::unreadable_properties), FAILS),
);

const ALLOW_READING: Remedy = Remedy::new("allow-reading", "Let the user of Kafka read the file of {nodes}.");

const FILE_MODES: &ManualStep = &ManualStep {
    command: "namei -l FILE",
    shows: "The user of Kafka must be able to enter each directory, and to read the file.",
};

const LISTENERS_OPEN: Check = check(Definition {
    passed: "no listener of {node} is known to fail",
    failed: "a listener of {node} wouldn't work{examples}",
    because: "A node reads its keystores only at the start, so a file that was moved or has \
        expired stays unnoticed until then.",
    source: "DefaultSslEngineFactory.java, JaasContext.java",
    ..rule!(
        "listeners-open",
        keystores::listener_flaws,
        "number of listeners that fail",
        CORRECT_FILE
    )
})
.acceptable(Risk::of_doubt(Loss::Reversible, MIGHT_FAIL).or_flaws(codes!(keystores::listener_flaws), FAILS))
.unless(
    |view| has_only_doubts(view, keystores::listener_flaws),
    check_yourself("correct-file"),
);

const LOGINS_WORK: Check = check(Definition {
    passed: "no node has refused the login of {node}",
    failed: "{node} couldn't log in with this file{examples}",
    because: "If the controllers can't command the brokers after the metadata migration, the brokers get no metadata.",
    source: "ChannelBuilders.java; DescribeCluster: ClusterAuthorizedOperations; observed on 3.9.2",
    manual_steps: &[CLUSTER_ACLS],
    ..rule!(
        "node-login-works",
        host::refused,
        "number of refused logins",
        CORRECT_LOGIN
    )
})
.acceptable(Risk::of_doubt(Loss::Reversible, MIGHT_FAIL).or_flaws(codes!(host::refused), FAILS))
.unless(
    |view| has_only_doubts(view, host::refused),
    check_yourself("correct-node-login"),
);

const CORRECT_LOGIN: Remedy = Remedy::new(
    "correct-node-login",
    "Correct the login or the ssl and sasl lines that {nodes} uses for this connection.",
)
.unless(&[Alternative {
    only_where: |view| NextFile::of_question(view).is_some_and(host::is_fault_of_peer),
    remedy: Remedy::new(
        "correct-node-login",
        "Repair the node that rejects the login, because the other nodes accept it from {nodes}. On the host of that \
         node, kraft-check status --server-properties FILE checks its principal and keytab.",
    ),
}])
.cautions(|view, nodes| {
    let files = nodes.iter().filter_map(|node| NextFile::of(view, *node));
    files.flat_map(host::missing_rights).collect()
});

const CLUSTER_ACLS: &ManualStep = &ManualStep {
    command: "kafka-acls.sh --bootstrap-server $BROKER --list --cluster",
    shows: "The user of each node needs ClusterAction, unless it is in super.users.",
};

/// This check comes after the connections, because the name of the login's setting depends on a mechanism that the
/// other nodes enable.
pub(crate) const HAS_LOGINS: Check = check(Definition {
    passed: "{node} lacks no login that it newly needs",
    failed: "the file of {node} lacks a login{examples}",
    unknown: "can't find a login that {node} newly needs",
    because: "A broker without a login for the controllers exits at its start. A controller \
        without a login for the brokers runs, but sends them no metadata.",
    source: "JaasContext.java: loadServerContext; observed on 3.9.2",
    manual_steps: &[JAAS_FILE],
    ..file_check("node-has-logins", logins::MISSING_LOGINS.at_most(0), ADD_LOGIN)
})
.acceptable(Risk::of_doubt(Loss::Reversible, MIGHT_FAIL).or_flaws(codes!(logins::flaws), FAILS));

const ADD_LOGIN: Remedy = Remedy::new(
    "add-node-login",
    "Add the missing login on the host of {nodes}, with a user that its peers accept.",
)
.config(|view, node| repair(view, node, logins::flaws));

const PLUG_INS_LOAD: Check = check(Definition {
    passed: "{node} loads no new plug-in",
    failed: "{node} can't load a plug-in{examples}",
    unknown: "can't tell whether {node} can load a new plug-in",
    because: "A node exits if a class is missing or throws an exception. Only the JVM of the node can load a class.",
    source: "AbstractConfig.java: getConfiguredInstance",
    ..rule!(
        "plug-ins-load",
        plug_ins::flaws,
        "number of plug-ins that fail",
        INSTALL_PLUG_IN
    )
})
.acceptable(
    Risk::of_doubt(
        Loss::Reversible,
        "If the class is missing or doesn't support this mode, the node exits.",
    )
    .or_flaws(codes!(plug_ins::flaws), FAILS),
);

const INSTALL_PLUG_IN: Remedy = Remedy::new(
    "install-plug-in",
    "Make sure that the class supports the mode of this file, and that the host of {nodes} has its JAR file.",
);

const CLIENTS_KEEP_ACCESS: Check = check(Definition {
    passed: "{node} keeps its listeners and the rights of its clients",
    failed: "the file of {node} changes what clients can do{examples}",
    unknown: "can't tell whether the file of {node} changes what clients can do",
    because: "A node without a listener or a right starts and looks healthy. A rolling restart \
        then cuts off all its clients.",
    source: "KafkaConfig.scala: dataPlaneListeners; StandardAuthorizer.java",
    ..rule!(
        "clients-keep-access",
        access::flaws,
        "number of changes for clients",
        CORRECT_FILE
    )
})
.acceptable(Risk::of_both(Loss::Reversible, CLIENTS_FAIL).or_flaws(codes!(access::flaws), CLIENTS_FAIL));

const KEEPS_RECORDS: Check = check(Definition {
    passed: "the file of {node} isn't known to delete records",
    failed: "{node} can lose records with this file{examples}",
    unknown: "can't rule out that {node} loses records with this file",
    because: "Kafka applies a shorter retention right after the start, and no rollback brings the records back.",
    source: "KafkaConfig.scala: extractLogConfigMap; DescribeConfigs: Synonyms; observed on 3.9.2",
    ..rule!(
        "file-keeps-records",
        records::flaws,
        "number of changes that lose records",
        CORRECT_FILE
    )
})
.acceptable(Risk::of_flaws(
    Loss::Data,
    codes!(records::flaws),
    "Nothing brings back the records that Kafka then deletes.",
));

const ADDS_NO_ACCESS: Check = check(Definition {
    passed: "the file of {node} isn't known to give users more access",
    failed: "the file of {node} gives users more access{examples}",
    unknown: "can't rule out that the file of {node} gives users more access",
    because: "Such a node looks healthy, and nothing takes back what other users have read or changed.",
    source: "AclAuthorizer.scala; StandardAuthorizer.java; ChannelBuilders.java; observed on 3.9.2",
    ..rule!(
        "file-adds-no-access",
        gains::flaws,
        "number of changes that widen access",
        CORRECT_FILE
    )
})
.acceptable(Risk::of_flaws(
    Loss::Irreversible,
    codes!(gains::flaws),
    "Nothing takes back what these users then read or change.",
))
.unless(
    |view| all_flaws(view, gains::flaws, |flaw| flaw.is_doubt),
    Remedy::new(
        "correct-file",
        "Compare that part of the file of {nodes} with its former file, and undo a change that you didn't intend.",
    )
    .config(|view, node| repair(view, node, gains::flaws)),
);

pub(crate) const PEERS_REACHED: Check = check(Definition {
    failure: Failure::Problem(Severity::Error),
    passed: "no connection of {node} is known to fail",
    failed: "the host of {node} can't open a connection that the node will need{examples}",
    because: "The controllers connect to the brokers only once they take over, so a firewall stays \
        unnoticed until then.",
    source: "observed on 3.9.2",
    manual_steps: &[OPEN_PORT],
    ..rule!(
        "node-reaches-peers",
        host::unreached,
        "number of failed connections",
        OPEN_CONNECTION
    )
})
.start_excuses(Excuse::Failure)
.acceptable(Risk::of_flaws(
    Loss::Reversible,
    codes!(host::unreached),
    "Unless the node has another route than kraft-check, it doesn't join.",
));

const OPEN_CONNECTION: Remedy = Remedy::new(
    "open-connection",
    "Correct the address in the file of {nodes}, or allow the connection in the firewall. Then ask again.",
);

const OPEN_PORT: &ManualStep = &ManualStep {
    command: "nc -vz HOST PORT",
    shows: "Run it on the host of the node, with the address in the report.",
};

fn repair(view: &ClusterView<'_>, node: Subject, find: FindFlaws) -> ConfigChange {
    let Some(file) = NextFile::of(view, node) else {
        return ConfigChange::default();
    };
    let mut flaws = flaws(view, node, find);
    // With another reading of its line, the flaw in the finding might not exist.
    if let Some(line) = flaws.first().filter(|flaw| !flaw.is_doubt).and_then(|flaw| flaw.line) {
        flaws.extend(
            variables::ambiguous_lines(file)
                .into_iter()
                .find(|it| it.line == Some(line)),
        );
    }
    let mut change = repair_of(with_consequences(file, flaws));
    if file.trial.traits.contains(&Trait::ByteOrderMark) {
        let template = "Save the file without its byte order mark, because that hides the first line from Kafka.";
        change
            .cautions
            .insert(0, Caution::repair("remove-byte-order-mark", template));
    }
    let names = change
        .set
        .keys()
        .map(String::as_str)
        .chain(change.remove.iter().copied());
    change.variables = names
        .filter_map(|name| Some((name.to_owned(), file.container()?.variable(name)?)))
        .collect();
    change
}

fn repair_of_disk(file: NextFile<'_, '_>) -> Option<Caution> {
    if disks::needs_old_format(file) {
        let template = "Change version=1 to version=0 and node.id to broker.id in meta.properties \
            of each directory that was formatted for KRaft, with {command}.";
        let command = restore_old_format(&file.settings.log_directories());
        return Some(Caution::repair("restore-old-format", template).command(command));
    }
    if file.trial.is_running
        || disks::flaws(file)
            .iter()
            .any(|flaw| flaw.cure.is_some() || flaw.is_doubt || !flaw.set.is_empty())
    {
        return None;
    }
    if (file.is_new_broker() || file.is_replacement()) && disks::has_no_data(file) {
        let template = "A new disk needs the format command that this gate prints without a file.";
        return Some(Caution::repair("format-first", template));
    }
    let is_new = file.settings.mode() == Mode::MigratingController && !file.view.voters.contains(&file.id());
    let template = "A new controller needs the format command that this gate prints without a file.";
    is_new.then(|| Caution::repair("format-controller", template))
}

pub(crate) const NOTICES: [&Notice; 7] = [
    &REPLICA_INCOMPLETE,
    &AUTHORIZER_IS_IDLE,
    &OWN_LOGIN_REFUSED,
    &STRAY_RECORDS,
    &DIRECTORY_OF_ROOT,
    &FILE_DIFFERS,
    &DIRECTORY_FORMATTED,
];

const AUTHORIZER_IS_IDLE: Notice = Notice {
    id: "new-authorizer",
    bearing: Bearing::Effect,
    find: |view, _| {
        if !NextFile::of_question(view).is_some_and(access::gets_idle_authorizer) {
            return Vec::new();
        }
        warn("the new authorizer allows everyone, until the first ACL closes its resource to all other users")
    },
    meaning: "The file adds an authorizer with allow.everyone.if.no.acl.found=true, and the cluster has no ACL.",
    manual_steps: &[CLUSTER_ACLS],
    advice: "Before you add an ACL for the cluster, add the users of all nodes to super.users.",
    documentation: documentation::SASL,
};

const OWN_LOGIN_REFUSED: Notice = Notice {
    id: "own-login-refused",
    bearing: Bearing::Effect,
    find: |view, _| {
        let reason = NextFile::of_question(view).and_then(access::own_login_refused);
        reason.map_or_default(warn)
    },
    meaning: "Until the metadata migration, the controllers have neither SCRAM users nor ACLs. They only \
        respond to a super user with another login.",
    manual_steps: &[NEW_CONFIGURATION],
    advice: "Let kraft-check log in at the controllers as one of their super users. A user that you add to them also \
        gets all rights at the brokers.",
    documentation: documentation::SASL,
};

pub(crate) const FILE_DIFFERS: Notice = Notice {
    id: "file-differs",
    bearing: Bearing::Requirement("file-keeps-records"),
    find: |view, _| {
        let describe = |file: NextFile<'_, '_>| {
            let is_everyday = view.proposal.mode.is_none() && view.proposal.upgrade_to.is_none();
            let label = if is_everyday {
                "new at the next start"
            } else {
                "not part of this step"
            };
            let to_warning = |it| WarningText::new(Some(file.node), format!("{label}: {it}"));
            differences(file).into_iter().map(to_warning).collect()
        };
        NextFile::of_question(view).map_or_default(describe)
    },
    meaning: "The file differs from the one with which the node has started. No check objects to the difference.",
    manual_steps: &[NEW_CONFIGURATION],
    advice: "Undo the change unless you want it.",
    documentation: documentation::RESTARTS,
};

const DIRECTORY_FORMATTED: Notice = Notice {
    id: "directory-formatted",
    bearing: Bearing::Effect,
    find: |view, _| {
        let describe = |file: NextFile<'_, '_>| {
            let paths: Vec<String> = disks::formatted_directories(file)
                .into_iter()
                .map(ToOwned::to_owned)
                .collect();
            let clause = format!(
                "a rollback needs a manual change in {}, which was formatted for KRaft",
                join_first(&paths, 3)
            );
            (!paths.is_empty()).then(|| WarningText::new(Some(file.node), clause))
        };
        Vec::from_iter(NextFile::of_question(view).and_then(describe))
    },
    meaning: "A ZooKeeper broker without the migration flag refuses a log directory that \
        kafka-storage.sh has formatted.",
    manual_steps: &[DIRECTORY_VERSION],
    advice: "Before the last restart of a rollback, change version=1 to version=0 and node.id to \
        broker.id in meta.properties.",
    documentation: documentation::MIGRATION,
};

const DIRECTORY_OF_ROOT: Notice = Notice {
    id: "directory-of-root",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let directory = if occasion.problems.is_empty() {
            NextFile::of_question(view).and_then(disks::formatted_by_root)
        } else {
            None
        };
        directory.map_or_else(Vec::new, |it| {
            warn(format!(
                "{} belongs to root, so only root can start the controller",
                it.path
            ))
        })
    },
    meaning: "After sudo kafka-storage.sh format, the directory belongs to root. No other user of \
        Kafka was found on this host.",
    manual_steps: &[META_PROPERTIES],
    advice: "If Kafka runs as another user, give the directory to that user with chown -R.",
    documentation: documentation::CONTROLLERS,
};

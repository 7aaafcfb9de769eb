//! The repair of the flaws in the configuration of a node.

use crate::rules::prelude::*;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::text::shell::quote;

/// Combines the repairs of all flaws. The finding only names the first flaw, so each further flaw becomes a caution.
pub(crate) fn repair_of(flaws: Vec<Flaw>) -> ConfigChange {
    let mut change = ConfigChange::default();
    for (index, flaw) in flaws.into_iter().enumerate() {
        let also = Caution::repair("further-flaw", "Also: {flaw}.").with("flaw", flaw.to_string());
        for caution in (index > 0).then_some(also).into_iter().chain(flaw.cure.map(caution)) {
            if !change.cautions.contains(&caution) {
                change.cautions.push(caution);
            }
        }
        if let Some(template) = flaw.template {
            let unknown = flaw.set.iter().filter(|(_, value)| value.is_none());
            change
                .templates
                .extend(unknown.map(|(name, _)| (name.clone(), template)));
        }
        // A later flaw has the last word about a line.
        let is_replaced = |name: &str| flaw.set.iter().any(|(other, _)| other == name) || flaw.remove.contains(&name);
        change.remove.retain(|name| !is_replaced(name));
        for name in &flaw.remove {
            change.set.remove(name);
        }
        change.set.extend(flaw.set);
        change.remove.extend(flaw.remove);
    }
    change
}

fn caution(cure: Cure) -> Caution {
    let (id, template) = id_and_text(&cure);
    match cure {
        Cure::GiveDirectory { user, path }
        | Cure::GiveDirectoryAfterStop { user, path }
        | Cure::AllowReading { user, path } => Caution::repair(id, template)
            .with("user", quote(&user))
            .with("path", quote(&path)),
        _ => Caution::repair(id, template),
    }
}

#[expect(clippy::too_many_lines, reason = "a table")]
const fn id_and_text(cure: &Cure) -> (&'static str, &'static str) {
    match cure {
        Cure::GiveDirectory { .. } => (
            "give-directory",
            "Run chown -R {user} {path} as root, and give the owner all rights.",
        ),
        Cure::GiveDirectoryAfterStop { .. } => (
            "give-directory",
            "Run chown -R {user} {path} as root, and again between the stop and the start, because \
             the process keeps creating files.",
        ),
        Cure::AllowReading { .. } => (
            "allow-access",
            "Change the owner, group or mode of {path}, so that the user {user} has access.",
        ),
        Cure::FreeSpace => ("free-space", "Enlarge the disk, or remove files that aren't Kafka's."),
        Cure::MoveDirectory => ("move-directory", "Move that subdirectory out of the log directory."),
        Cure::MoveFile => (
            "move-file",
            "Move that file out of the log directory. Kafka writes a new one.",
        ),
        Cure::CopyRecordsFirst => (
            "copy-records-first",
            "The broker still has the deleted file open, so copy its records with a consumer before the restart.",
        ),
        Cure::CopyReplicaAgain => (
            "copy-replica-again",
            "While the broker is stopped, move that partition out of the log directory, and keep its files. The broker \
             then copies it from the leader.",
        ),
        Cure::FindTopicId => (
            "find-topic-id",
            "Ask again while another broker runs, which knows the id of the topic. Or write \"version: 0\" and \
             \"topic_id: ID\" into that file, with the id that kafka-dump-log.sh --cluster-metadata-decoder shows. If \
             the topic was deleted, move its directory away.",
        ),
        Cure::KeepOneCopy => (
            "keep-one-copy",
            "Keep the complete copy with the newest records. Move the other one out of its log directory.",
        ),
        Cure::RestoreMetadataLog => (
            "restore-metadata-log",
            "Start the other controllers first, or restore the whole directory. With older metadata, the brokers drop \
             the replicas of newer topics (kraft-check explain controllers).",
        ),
        Cure::FetchMetadataAgain => (
            "fetch-metadata-again",
            "While the node is stopped, move that directory out of its log directory. The node then fetches the \
             metadata from the active controller.",
        ),
        Cure::AcceptMove => (
            "accept-move",
            "If you move the data while the node is stopped, or give up a failed disk, add \
             --accept directories-moved. Records that stay behind are lost unless another broker \
             has them. If the node starts with --override, pass the same flags to kraft-check.",
        ),
        Cure::StartOthersFirst => (
            "start-others-first",
            "Start the other nodes first, and ask again a minute later. They show which records this disk must have.",
        ),
        Cure::RemoveDirectoryId => (
            "remove-directory-id",
            "Remove the line directory.id from the meta.properties that you have copied.",
        ),
        Cure::FormatAgain => (
            "format-again",
            "Move that directory away, and format an empty one. Its old metadata would replace that in ZooKeeper.",
        ),
        Cure::FormatForBrokers => (
            "format-again",
            "The disk is already formatted for another version, so also move its directory away.",
        ),
        Cure::ChangeOverride => (
            "change-override",
            "The value comes from --override, so change the start command of the node. Then pass \
             its new overrides to kraft-check, or --override none.",
        ),
        Cure::PassOverrides => (
            "pass-overrides",
            "If the node starts with --override, pass the same flags to kraft-check.",
        ),
        Cure::AskOnHost => (
            "ask-as-node",
            "If the line is right, ask as root, with the working directory and the environment of the node.",
        ),
        Cure::NameAddress => (
            "name-address",
            "On another host, add the address of the node as ID@HOST:PORT to -b or -C.",
        ),
        Cure::CopyUsers => (
            "copy-users",
            "Set KAFKA_CONTROLLER_USER, KAFKA_INTER_BROKER_USER and their _PASSWORD variables as on the other nodes.",
        ),
        Cure::AdmitNodes => (
            "admit-nodes",
            "Use the same super.users on all controllers. It needs the users of all controllers, or they elect no \
             leader, and those of all brokers, or the brokers can't register.",
        ),
        Cure::SecureControllers => (
            "secure-controllers",
            "Let the nodes log in at the controllers as a super user of the brokers. The brokers and kraft-check then \
             need that login, too.",
        ),
        Cure::UseOtherLogin => (
            "use-other-login",
            "Remove that user. In --controller-command-config, use a super user of the brokers, or a login that only the \
             controllers accept.",
        ),
        Cure::StartFromCopy => (
            "start-from-copy",
            "If the brokers have the same value, let the gate write this file from the copy of a broker's, with \
             -o properties=FILE.",
        ),
        Cure::CorrectJaasFile => (
            "correct-jaas-file",
            "The mistake is in the JAAS file, not in the properties.",
        ),
        Cure::AddZookeeperLogin => (
            "add-zookeeper-login",
            "Copy the section Client from the JAAS file of a node that uses ZooKeeper. Without it, the node exits.",
        ),
        Cure::NameJaasFile => (
            "name-jaas-file",
            "If the node starts with a JAAS file that has the login, ask again with \
             sudo KAFKA_OPTS=-Djava.security.auth.login.config=FILE kraft-check.",
        ),
        Cure::UseOwnPrincipal => (
            "use-own-principal",
            "In the Kerberos login of the node, name the principal of its advertised host, and a keytab with that key.",
        ),
        Cure::RepairZookeeperLogin => (
            "repair-zookeeper-login",
            "Correct the section Client in the JAAS file of the node. ZooKeeper must see the same user as for the brokers.",
        ),
        Cure::ReplaceCertificate => (
            "replace-certificate",
            "Install a certificate for the advertised host name, from an authority in the truststores of all nodes.",
        ),
        Cure::NameImage => (
            "name-image",
            "Name the image of the next start in a line such as \"# kraft-check image: bitnami/kafka:3.9\". \
             If the container has a mounted server.properties, pass that file instead.",
        ),
        Cure::NameReader => (
            "name-reader",
            "Name the program that reads the file in a line such as \"# kraft-check reader: compose\", or docker, \
             or systemd.",
        ),
        Cure::RestoreFile => (
            "restore-file",
            "If the file was replaced by mistake, as by the sample of a new release, restore the former file instead.",
        ),
        Cure::ShowFormerFile => (
            "show-former-file",
            "kraft-check compares hidden values itself if you ask on the host of the node, before you replace the file \
             of its last start. Afterward, pass its backup with --former-properties.",
        ),
        Cure::CompareWithOwnFile => (
            "compare-with-own-file",
            "The node doesn't report its former values, so they are those of a running broker. Compare the file with \
             that of the node's last start.",
        ),
        Cure::WriteValue => ("write-value", "Write the value itself into the file."),
        Cure::NameStores => (
            "name-stores",
            "Name each store with its _LOCATION and _PASSWORD variables. The image only reads _FILENAME and \
             _CREDENTIALS on a broker that advertises a listener whose name ends in SSL.",
        ),
        Cure::RenameListener => (
            "rename-listener",
            "Give the listener of the controllers a name that no broker has, such as \
             KRAFT_CONTROLLER. Change it in listeners, controller.listener.names and \
             listener.security.protocol.map of each controller.",
        ),
    }
}

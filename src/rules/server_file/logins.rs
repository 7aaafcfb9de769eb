//! Whether the node has each SASL login that it newly needs, in its file or in a JAAS file.

use crate::facts::brokers::any_on_zookeeper;
use crate::facts::migration_state::is_migrated;
use crate::facts::mode::running_mode;
use crate::facts::subject::join;
use crate::facts::{Signal, signal, unknown};
use crate::kafka::server_properties::settings::{ListenerLogin, Mode, ZOOKEEPER_ACLS};
use crate::probe::snapshot::ErrorKind;
use crate::probe::snapshot::trial::Trait;
use crate::rules::server_file::{Flaw, NAMES, NextFile, SASL, count_flaws};

/// The number of missing logins is unknown if the node has a JAAS file that kraft-check hasn't read.
pub(crate) const MISSING_LOGINS: Signal<u64> = signal("number of missing logins", |view, node| {
    let count = count_flaws(view, node, flaws)?;
    let Some(file) =
        NextFile::of(view, node).filter(|file| !missing(*file).is_empty() && count.value > 0 && has_jaas_file(*file))
    else {
        return Ok(count);
    };
    let lines: Vec<String> = missing(file).iter().map(ListenerLogin::property).collect();
    let message = format!(
        "the file lacks {}, and KAFKA_OPTS names no JAAS file with this login",
        join(&lines)
    );
    unknown(ErrorKind::JaasFileUnread, message, count.evidence)
});

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    file.apply(&[(lines, &[NAMES, SASL]), (zookeeper, &[])])
}

/// A node with `zookeeper.set.acl` exits unless it has a login or a certificate for ZooKeeper.
fn zookeeper(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let (settings, traits) = (file.settings, &file.trial.traits);
    let has_login = traits.contains(&Trait::ZookeeperLogin) || settings.has("zookeeper.ssl.keystore.location");
    if has_login || !settings.mode().uses_zookeeper() || !settings.is_true(ZOOKEEPER_ACLS) {
        return Vec::new();
    }
    let flaw = file.flaw(
        ZOOKEEPER_ACLS,
        "needs a JAAS file with the section Client in KAFKA_OPTS",
    );
    let is_unproved = traits.contains(&Trait::JaasFileOfNode) || file.is_new(ZOOKEEPER_ACLS).is_proven();
    Vec::from_iter(is_unproved.then(|| flaw.doubt()))
}

fn lines(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let to_flaw = |name: String| file.flaw(&name, "is missing").set(&name, None);
    missing(file).iter().map(ListenerLogin::property).map(to_flaw).collect()
}

fn missing(file: NextFile<'_, '_>) -> Vec<ListenerLogin> {
    let (mode, in_use) = (file.settings.mode(), in_use(file));
    // A controller only connects to brokers that use ZooKeeper.
    let is_left_over = mode == Mode::MigratingController && any_on_zookeeper(file.view).is_ok_and(|it| !it.value);
    let mut logins = file
        .settings
        .logins_without_line(if is_left_over { Mode::Controller } else { mode });
    logins.retain(|login| !in_use.contains(login) && !file.trial.in_jaas_file.contains(&login.listener));
    logins
}

/// The logins that the node already takes from a JAAS file. If the node doesn't report its present file, the next file
/// stands in for it.
fn in_use(file: NextFile<'_, '_>) -> Vec<ListenerLogin> {
    if file.is_new_controller() || file.trial.traits.contains(&Trait::JaasFileOfNode) {
        return Vec::new();
    }
    let running = file.running_settings();
    let settings = running.as_ref().unwrap_or(file.settings);
    match running_mode(file.view, file.node).unwrap_or_else(|| settings.mode()) {
        // A controller also runs without its login at the brokers.
        Mode::MigratingController if file.is_provisioning() || awaits_migration(file) => {
            settings.logins_without_line(Mode::Controller)
        }
        mode => settings.logins_without_line(mode),
    }
}

/// Nothing shows how a new controller starts, so only a file without any login suggests a JAAS file.
fn has_jaas_file(file: NextFile<'_, '_>) -> bool {
    if file.is_new_controller() {
        return !file
            .settings
            .lines
            .iter()
            .any(|line| line.name.ends_with(".sasl.jaas.config"));
    }
    !in_use(file).is_empty()
}

fn awaits_migration(file: NextFile<'_, '_>) -> bool {
    file.view.live_leader().is_ok() && !is_migrated(file.view).is_proven()
}

/// Names the assumption that the node starts with the JAAS file that was read. The text follows `Not tried:`.
pub(crate) fn not_tried(file: NextFile<'_, '_>) -> Option<String> {
    let is_assumed = !file.trial.in_jaas_file.is_empty() && !file.trial.traits.contains(&Trait::JaasFileOfNode);
    is_assumed.then(|| format!("whether {} starts with the JAAS file in KAFKA_OPTS", file.node))
}

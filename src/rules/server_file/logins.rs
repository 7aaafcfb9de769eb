//! Whether the node has each SASL login that it newly needs, in its file or in a JAAS file.

use crate::facts::brokers::any_on_zookeeper;
use crate::facts::mode::running_mode;
use crate::kafka::server_properties::image::Image;
use crate::kafka::server_properties::settings::{ListenerLogin, MECHANISMS, Settings, ZOOKEEPER, ZOOKEEPER_ACLS};
use crate::probe::snapshot::trial::Trait;
use crate::rules::prelude::*;
use crate::rules::security::templates::login_template;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::{NAMES, NextFile, SASL, control, count_flaws, flaws as found_flaws};

/// The number of missing logins is unknown if the node has a JAAS file that kraft-check hasn't read.
pub(crate) const MISSING_LOGINS: Signal<u64> = signal("number of missing logins", |view, node| {
    let count = count_flaws(view, node, "node-has-logins", flaws)?;
    let Some(file) = NextFile::of(view, node).filter(|file| count.value > 0 && has_jaas_file(*file)) else {
        return Ok(count);
    };
    let missing = found_flaws(view, node, flaws).into_iter().flat_map(|flaw| flaw.set);
    let lines: Vec<String> = missing.map(|(name, _)| file.name_in_file(&name)).collect();
    if lines.is_empty() {
        return Ok(count);
    }
    let reason = if file.is_of_container() {
        "only the container can read a JAAS file with this login"
    } else {
        "no JAAS file with this login was read"
    };
    let message = format!("the file lacks {}, and {reason}", join(&lines));
    unknown(ErrorKind::JaasFileUnread, message, count.evidence)
});

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    file.apply(&[
        (lines, &[NAMES, SASL]),
        (default_password, &[NAMES, SASL]),
        (zookeeper, &[]),
    ])
}

/// Bitnami's image also derives a login without a password variable. That only works if the other nodes lack it, too.
fn default_password(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mode = file.settings.mode();
    let Some((container, login)) = file.container().zip(file.settings.login_at_other_role(mode)) else {
        return Vec::new();
    };
    let variable = if mode.is_broker() {
        "KAFKA_CONTROLLER_PASSWORD"
    } else {
        "KAFKA_INTER_BROKER_PASSWORD"
    };
    let is_derived = file.settings.is_from_image(&login.property());
    let is_new = file.is_new_controller() || running_mode(file.view, file.node) == Some(Mode::Zookeeper);
    if !is_derived || !is_new || container.has_secret(variable) {
        return Vec::new();
    }
    let clause = format!("{variable} is missing, so the node would log in with the default of the image");
    vec![Flaw::new(clause).doubt_on_any_host().cure(Cure::CopyUsers)]
}

/// Bitnami's image creates its SCRAM users at the start of any node, and the brokers then accept them.
pub(crate) fn default_scram_user(file: NextFile<'_, '_>) -> Option<String> {
    let settings = file.settings;
    let container = file.container()?;
    let creates_users = container.image == Image::Bitnami
        && settings.value(MECHANISMS)?.contains("SCRAM")
        && settings.listeners().iter().any(|it| settings.uses_sasl(&it.name));
    (creates_users && file.is_new_controller() && !container.has_secret("KAFKA_CLIENT_PASSWORDS")).then(|| {
        "without KAFKA_CLIENT_PASSWORDS, the image creates a SCRAM user with a publicly known password".to_owned()
    })
}

/// A node with `zookeeper.set.acl` exits unless it has a login or a certificate for ZooKeeper.
fn zookeeper(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let traits = &file.trial.traits;
    let has_login = traits.contains(&Trait::ZookeeperLogin) || settings.has("zookeeper.ssl.keystore.location");
    if has_login || !settings.mode().uses_zookeeper() || !settings.is_true(ZOOKEEPER_ACLS) {
        return Vec::new();
    }
    let flaw = file.flaw(ZOOKEEPER_ACLS, "needs the section Client in the JAAS file of the node");
    let flaw = flaw.doubt().despite_running_node();
    if traits.contains(&Trait::JaasFileOfNode) {
        return vec![flaw.cure(Cure::AddZookeeperLogin)];
    }
    let shows_process = file.trial.process().is_some_and(|process| process.pid.is_some());
    let is_unproved = file.is_new(ZOOKEEPER_ACLS).is_proven() || shows_process && file.is_new(ZOOKEEPER).is_proven();
    Vec::from_iter(is_unproved.then(|| flaw.cure(Cure::NameJaasFile)))
}

fn lines(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let to_flaw = |login: &ListenerLogin| {
        let accepts_logins = file.settings.listeners().iter().any(|it| it.name == login.listener);
        let name = login.property();
        let flaw = file.flaw(&name, "is missing").only_if_new();
        Flaw {
            cure: has_jaas_file(file).then_some(Cure::NameJaasFile),
            ..flaw.fill_in(&name, login_template(&login.mechanism, accepts_logins))
        }
    };
    missing(file).iter().map(to_flaw).collect()
}

fn missing(file: NextFile<'_, '_>) -> Vec<ListenerLogin> {
    let mode = file.settings.mode();
    // A controller only connects to brokers that use ZooKeeper.
    let is_left_over = mode == Mode::MigratingController && any_on_zookeeper(file.view).is_ok_and(|it| !it.value);
    let mut logins = file
        .settings
        .logins_without_line(if is_left_over { Mode::Controller } else { mode });
    logins.retain(|login| !file.trial.in_jaas_file.contains(&login.listener));
    logins
}

/// Whether the node seems to have a JAAS file that wasn't read. Nothing shows how a node without a process starts, so
/// a file without any login suggests a JAAS file.
fn has_jaas_file(file: NextFile<'_, '_>) -> bool {
    let has_no_login = !file
        .settings
        .lines
        .iter()
        .any(|line| line.name.ends_with(".sasl.jaas.config"));
    if file.container().is_some_and(|it| it.has_jaas_file) || !file.trial.is_running && has_no_login {
        return true;
    }
    let needs_file = |present: Settings| !present.logins_without_line(present.mode()).is_empty();
    !file.trial.traits.contains(&Trait::JaasFileOfNode) && control::present_settings(file).is_some_and(needs_file)
}

/// Names the assumption that a node whose process isn't known starts with the JAAS file that was read. The text follows
/// `Not checked:`.
pub(crate) fn not_tried(file: NextFile<'_, '_>) -> Option<String> {
    let is_compared = [Trait::JaasFileOfNode, Trait::OtherJaasFile]
        .iter()
        .any(|it| file.trial.traits.contains(it));
    let is_assumed = !file.trial.in_jaas_file.is_empty() && !is_compared;
    is_assumed.then(|| format!("whether {} starts with the JAAS file in KAFKA_OPTS", file.node))
}

/// The text follows `Not checked:`.
pub(crate) fn other_jaas_file(file: NextFile<'_, '_>) -> Option<String> {
    let text = "the JAAS file of the running process, because KAFKA_OPTS names another one";
    file.trial
        .traits
        .contains(&Trait::OtherJaasFile)
        .then(|| text.to_owned())
}

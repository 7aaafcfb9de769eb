//! Whether the node has each SASL login that it newly needs, in its file or in a JAAS file.

use crate::facts::brokers::any_on_zookeeper;
use crate::facts::migration_state::is_migrated;
use crate::facts::mode::running_mode;
use crate::facts::subject::join;
use crate::facts::{Signal, measured, signal, unknown};
use crate::kafka::model::ReportedSetting;
use crate::kafka::server_properties::settings::{Line, ListenerLogin, Mode, Settings};
use crate::probe::snapshot::{ErrorKind, Waiver};
use crate::signals::server_file::{Flaw, NextFile, count_flaws};

/// Unknown if the node has a JAAS file that kraft-check hasn't read.
pub(crate) const MISSING_LOGINS: Signal<u64> = signal("number of missing logins", |view, node| {
    let count = count_flaws(view, node, flaws)?;
    let Some(file) = NextFile::of(view, node).filter(|file| count.value > 0 && has_jaas_file(*file)) else {
        return Ok(count);
    };
    if view.declared.accepts(Waiver::NodeHasLogins) {
        return measured(0, count.evidence);
    }
    let lines: Vec<String> = missing(file).iter().map(ListenerLogin::property).collect();
    let message = format!("the file lacks {}, and KAFKA_OPTS names no JAAS file with this login", join(&lines));
    unknown(ErrorKind::JaasFileUnread, message, count.evidence)
});

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let to_flaw = |name: String| file.flaw(&name, "is missing").set(&name, None);
    missing(file).iter().map(ListenerLogin::property).map(to_flaw).collect()
}

fn missing(file: NextFile<'_, '_>) -> Vec<ListenerLogin> {
    let (mode, in_use) = (file.settings.mode(), in_use(file));
    // A controller only connects to brokers that use ZooKeeper.
    let is_left_over = mode == Mode::MigratingController && any_on_zookeeper(file.view).is_ok_and(|it| !it.value);
    let mut logins = file.settings.logins_without_line(if is_left_over { Mode::Controller } else { mode });
    logins.retain(|login| !in_use.contains(login) && !file.trial.in_jaas_file.contains(&login.listener));
    logins
}

/// The logins that the node already takes from a JAAS file. If it doesn't report its present file, the next one counts.
fn in_use(file: NextFile<'_, '_>) -> Vec<ListenerLogin> {
    if is_new_controller(file) {
        return Vec::new();
    }
    let running = running_settings(file);
    let settings = running.as_ref().unwrap_or(file.settings);
    match running_mode(file.view, file.node).unwrap_or_else(|| settings.mode()) {
        // A controller also runs without its login at the brokers.
        Mode::MigratingController if is_provisioning(file) || awaits_migration(file) => {
            settings.logins_without_line(Mode::Controller)
        }
        mode => settings.logins_without_line(mode),
    }
}

/// Nothing shows how a new controller starts, so only a file without any login suggests a JAAS file.
fn has_jaas_file(file: NextFile<'_, '_>) -> bool {
    if is_new_controller(file) {
        return !file.settings.lines.iter().any(|line| line.name.ends_with(".sasl.jaas.config"));
    }
    !in_use(file).is_empty()
}

fn is_new_controller(file: NextFile<'_, '_>) -> bool {
    let is_no_voter = file.view.live_leader().is_ok() && !file.view.voters.contains(&file.id());
    !file.trial.is_running && !file.settings.mode().is_broker() && (is_provisioning(file) || is_no_voter)
}

fn is_provisioning(file: NextFile<'_, '_>) -> bool {
    file.view.proposal.mode == Some(Mode::MigratingController)
}

fn awaits_migration(file: NextFile<'_, '_>) -> bool {
    file.view.live_leader().is_ok() && !is_migrated(file.view).is_proven()
}

/// The file with which the node has started. Kafka reports the name of a line with a password, but not its value.
fn running_settings(file: NextFile<'_, '_>) -> Option<Settings> {
    let reported = file.trial.reported.result.as_ref().ok().filter(|_| file.trial.is_running)?;
    let to_line =
        |it: &ReportedSetting| Line { number: 0, name: it.name.clone(), value: it.in_file.clone(), is_padded: false };
    let settings = Settings { lines: reported.iter().filter(|it| it.is_in_file).map(to_line).collect() };
    (!settings.lines.is_empty()).then_some(settings)
}

/// Each text follows `Not tried:`.
pub(crate) fn not_tried(file: NextFile<'_, '_>) -> Vec<String> {
    let assumed = (!file.trial.in_jaas_file.is_empty())
        .then(|| format!("whether {} starts with the JAAS file in KAFKA_OPTS", file.node));
    let describe = |login: ListenerLogin| {
        format!("whether the JAAS file of {} has a login for the listener {} (accepted)", file.node, login.listener)
    };
    assumed.into_iter().chain(missing(file).into_iter().map(describe)).collect()
}

//! What clients or other nodes would lose with the next file. Each of these changes can be intended. `gains.rs` has the
//! other direction.

use crate::facts::control::all_running_without_flag;
use crate::facts::values::BrokerSetting;
use crate::kafka::security::user::ANONYMOUS;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, ADVERTISED_LISTENERS, ALLOW_EVERYONE, AUTHORIZER, LISTENERS, Listener, MECHANISMS, PROTOCOL_MAP,
    STANDARD_AUTHORIZER, SUPER_USERS, Settings,
};
use crate::probe::snapshot::content::Kind;
use crate::probe::snapshot::trial::Trait;
use crate::rules::content::has_items;
use crate::rules::prelude::*;
use crate::rules::security::authorizer::any_broker_has_authorizer;
use crate::rules::security::rights::strangers_would_gain;
use crate::rules::server_file::flaw::Flaw;
use crate::rules::server_file::new_controller::is_copy_of_broker;
use crate::rules::server_file::{ADDRESSES, NAMES, NextFile, SASL};
use crate::rules::settings::controllers::broker_settings;
use crate::rules::settings::reported::configs;

/// What users may do without an ACL.
const RIGHTS: [&str; 2] = [SUPER_USERS, ALLOW_EVERYONE];

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    file.apply(&[
        (listeners, &[NAMES, ADDRESSES, SASL]),
        (rights, &[&[AUTHORIZER]]),
        (values_of_brokers, &[]),
        (lost_settings, &[]),
    ])
}

fn listeners(file: NextFile<'_, '_>) -> Vec<Flaw> {
    // Kafka 2 can have `port` instead of `listeners`, which the changes of the upgrade replace.
    let is_comparable = |before: &Settings| before.has(LISTENERS) || !before.has("port");
    let Some(before) = file.own_former_settings().filter(is_comparable) else {
        return Vec::new();
    };
    let is_dynamic = |configs: &Configs| configs.dynamic.iter().any(|it| ADDRESSES.contains(&it.name.as_str()));
    if configs(file.view, file.node).is_ok_and(|(configs, _)| is_dynamic(configs)) {
        return Vec::new();
    }
    // No client uses the control plane, or a controller before the first broker has joined.
    let is_used = |it: &Listener| {
        !before.is_control_plane(&it.name)
            && (before.mode().is_broker() || !all_running_without_flag(file.view).is_proven())
    };
    before
        .listeners()
        .into_iter()
        .filter(is_used)
        .filter_map(|it| lost_listener(file, &before, &it))
        .collect()
}

/// Clients know a listener by its port, not by its name.
fn lost_listener(file: NextFile<'_, '_>, before: &Settings, old: &Listener) -> Option<Flaw> {
    let after = file.settings;
    let Listener { name, port, .. } = old;
    let restore = |setting: &'static str, clause: String| {
        let flaw = file.flaw(setting, clause);
        Some(if before.has(setting) {
            flaw.set(setting, before.value(setting).map(ToOwned::to_owned))
        } else {
            Flaw {
                remove: vec![setting],
                ..flaw
            }
        })
    };
    let advertised = |settings: &Settings, name: &str| {
        settings
            .advertised_listeners()
            .into_iter()
            .find(|it| it.name == name)
            .map(|it| (it.host, it.port))
    };
    let known_as = advertised(before, name);
    let has_host = |new: &Listener| {
        new.host == old.host || new.endpoint().is_none() || known_as.as_ref().is_some_and(|(host, _)| *host == new.host)
    };
    let Some(new) = after
        .listeners()
        .into_iter()
        .find(|new| new.port == *port && has_host(new))
    else {
        return restore(LISTENERS, format!("no longer has {name}://{}:{port}", old.host));
    };
    if known_as.is_some() && known_as != advertised(after, name) {
        let setting = if before.has(ADVERTISED_LISTENERS) || after.has(ADVERTISED_LISTENERS) {
            ADVERTISED_LISTENERS
        } else {
            LISTENERS
        };
        return restore(setting, format!("changes the address that clients get for {name}"));
    }
    if before
        .protocol(name)
        .is_some_and(|protocol| Some(protocol) != after.protocol(&new.name))
    {
        return restore(PROTOCOL_MAP, format!("changes the protocol of {name}"));
    }
    lost_login(file, before, name)
}

fn lost_login(file: NextFile<'_, '_>, before: &Settings, listener: &str) -> Option<Flaw> {
    let after = file.settings;
    let enabled = after.enabled_mechanisms(listener);
    let gone = before
        .enabled_mechanisms(listener)
        .into_iter()
        .find(|it| after.uses_sasl(listener) && !enabled.contains(it));
    if let Some(mechanism) = gone {
        return Some(file.flaw(
            &before.name_for(listener, MECHANISMS),
            format!("no longer enables {mechanism} for {listener}"),
        ));
    }
    let names = [before, after].map(|it| it.name_for(listener, "ssl.client.auth"));
    let [old, new] =
        [before.value(&names[0]), after.value(&names[1])].map(|it| it.unwrap_or("none").to_ascii_lowercase());
    // Without a certificate, every client is the user ANONYMOUS.
    let loses_users = !["required", "requested"].contains(&new.as_str()) && old != "none" && after.has(AUTHORIZER);
    let is_harmful = old != new && after.protocol(listener) == Some("SSL") && (new == "required" || loses_users);
    is_harmful.then(|| {
        file.flaw(&names[0], format!("changes from {old} to {new}"))
            .set(&names[0], Some(old.clone()))
    })
}

fn rights(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(before) = file.own_former_settings() else {
        return Vec::new();
    };
    let is_gone = |name| before.has(name) && !file.settings.has(name);
    let loses_rights = file
        .trial
        .since_start
        .as_ref()
        .map_or_else(|| is_gone(SUPER_USERS) || is_gone(ALLOW_EVERYONE), |it| it.loses_rights);
    Vec::from_iter(match (before.value(AUTHORIZER), file.settings.value(AUTHORIZER)) {
        (None, Some(_)) if file.settings.mode().is_broker() => new_authorizer(file),
        (Some(_), Some(_)) if loses_rights => Some(file.flaw(
            SUPER_USERS,
            format!("or {ALLOW_EVERYONE} allows fewer users than before"),
        )),
        _ => None,
    })
}

fn new_authorizer(file: NextFile<'_, '_>) -> Option<Flaw> {
    if !allows_everyone(file) {
        return Some(file.flaw(
            AUTHORIZER,
            "is new, so every client and node needs an ACL or an entry in super.users",
        ));
    }
    match has_items(file.view, &[Kind::Acls]) {
        Truth::False => None,
        Truth::True => Some(file.flaw(
            AUTHORIZER,
            "is new, so the ACLs that the cluster has stored take effect",
        )),
        Truth::Unknown => {
            let flaw = file.flaw(AUTHORIZER, "is new, and the ACLs that would take effect weren't read");
            Some(flaw.doubt_on_any_host())
        }
    }
}

/// Only Kafka's own authorizers are known to read that setting.
fn allows_everyone(file: NextFile<'_, '_>) -> bool {
    let is_of_kafka = matches!(
        file.settings.value(AUTHORIZER),
        Some(ACL_AUTHORIZER | STANDARD_AUTHORIZER)
    );
    is_of_kafka && file.trial.traits.contains(&Trait::AllowsEveryone)
}

/// Whether the broker gets an authorizer that refuses nothing yet.
pub(crate) fn gets_idle_authorizer(file: NextFile<'_, '_>) -> bool {
    let had_none = file
        .running_settings()
        .is_some_and(|before| before.value(AUTHORIZER).is_none());
    had_none && file.settings.mode().is_broker() && new_authorizer(file).is_none()
}

/// Names the rights that might have changed unnoticed. The text follows `Not checked:`.
pub(crate) fn not_compared(file: NextFile<'_, '_>) -> Option<String> {
    if !file.settings.has(AUTHORIZER) {
        return None;
    }
    if file.own_former_settings().is_none() {
        return unknown_super_users(file);
    }
    let name = RIGHTS.into_iter().find(|name| file.is_new(name) == Truth::Unknown)?;
    Some(format!(
        "whether {name} still allows all nodes, because Kafka hides its former value and the file of \
         the last start isn't here"
    ))
}

/// Only the copy of a broker's file is known to have the super users of the brokers.
pub(crate) fn unknown_super_users(file: NextFile<'_, '_>) -> Option<String> {
    let text = "whether super.users has all super users of the brokers, which Kafka hides";
    let is_due = file.is_new_controller() && file.is_provisioning() && file.settings.has(AUTHORIZER);
    (is_due && !is_copy_of_broker(file)).then(|| text.to_owned())
}

/// Why kraft-check couldn't query a new controller with this file.
pub(crate) fn own_login_refused(file: NextFile<'_, '_>) -> Option<String> {
    let login = file.trial.own_login.as_ref()?;
    let listener = file.settings.controller_listeners().into_iter().next()?;
    if !file.is_new_controller() || !file.is_provisioning() {
        return None;
    }
    let mechanisms = file.settings.enabled_mechanisms(&listener);
    if file.settings.uses_sasl(&listener)
        && !login.mechanism.is_empty()
        && !mechanisms.contains(&login.mechanism.as_str())
    {
        return Some(format!(
            "kraft-check needs another login for the controllers in --controller-command-config, because they \
             don't enable {}",
            login.mechanism
        ));
    }
    // `file-fits-cluster` reports the user of the nodes.
    let user = (login.unprivileged_user.as_ref()).filter(|it| Some(*it) != file.trial.unprivileged_user.as_ref())?;
    let is_stranger = user == ANONYMOUS && strangers_would_gain(file.view).may_be();
    if is_stranger || file.trial.privileges.weak_user.as_ref() == Some(user) {
        return Some(format!(
            "kraft-check needs the login of a super user in --controller-command-config before the metadata migration, \
             because {user} isn't one"
        ));
    }
    Some(format!(
        "add {user} to super.users, or kraft-check can't query the controllers before the metadata migration"
    ))
}

/// Finds what `controller-has-settings` and `controller-has-authorizer` would report after the start.
fn lost_settings(file: NextFile<'_, '_>) -> Vec<Flaw> {
    if file.settings.mode().is_broker() {
        return Vec::new();
    }
    let Some(before) = file.running_settings() else {
        let is_missing = !file.settings.has(AUTHORIZER) && matches!(any_broker_has_authorizer(file.view), Ok(true));
        return Vec::from_iter(is_missing.then(|| {
            file.must_be(
                AUTHORIZER,
                STANDARD_AUTHORIZER,
                ", because the brokers have an authorizer",
            )
        }));
    };
    let critical = broker_settings(file.view)
        .iter()
        .map(|it| it.setting)
        .filter(|it| it.is_critical);
    // `rights` reports these two.
    let others = critical.filter(|it| !RIGHTS.contains(&it.name));
    let gone = others.filter(|it| before.has(it.name) && !file.settings.has(it.name));
    gone.map(|it| {
        file.flaw(it.name, format!("is gone, so {}", it.effect))
            .set(it.name, before.value(it.name).map(ToOwned::to_owned))
    })
    .collect()
}

fn values_of_brokers(file: NextFile<'_, '_>) -> Vec<Flaw> {
    other_values(file, true)
}

/// The lines of a new controller that replace the brokers' values from the metadata migration on.
pub(crate) fn other_values(file: NextFile<'_, '_>, is_critical: bool) -> Vec<Flaw> {
    let is_due = file.is_new_controller() && file.is_provisioning();
    let judge = |broker: &BrokerSetting<'_>| {
        let own = file
            .settings
            .value(broker.setting.name)
            .filter(|own| !broker.values.keys().flatten().any(|it| it.eq_ignore_ascii_case(own)))?;
        let name = broker.setting.name;
        let value = broker.known_value()?;
        Some(
            file.flaw(name, format!("is {own}, but the brokers have {value}"))
                .set(name, Some(value)),
        )
    };
    broker_settings(file.view)
        .iter()
        .filter(|it| is_due && it.setting.is_critical == is_critical && !it.is_renamed)
        .filter_map(judge)
        .collect()
}

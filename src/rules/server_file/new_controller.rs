//! The rights that the clients of the brokers would gain through a new controller.
//!
//! From the metadata migration on, a broker forwards each change with the user of its client (KIP-590). Kafka hides the
//! `super.users` of the brokers, so a gain is only seen for the users that kraft-check can be itself.

use crate::kafka::security::user::ANONYMOUS;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, ALLOW_EVERYONE, AUTHORIZER, BROKER_MECHANISM, CLIENT_AUTH, CONTROLLER_MECHANISM, ListenerLogin,
    MECHANISMS, PROTOCOL_MAP, SUPER_USERS, of_listener,
};
use crate::probe::snapshot::trial::Trait;
use crate::rules::security::rights::{describe_strangers, strangers_would_gain};
use crate::rules::security::sasl::mechanism_for_controllers;
use crate::rules::security::templates::login_template;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::settings::changes::with_entry;
use crate::rules::settings::reported::broker_configs;

pub(super) fn gains(file: NextFile<'_, '_>) -> Vec<Flaw> {
    if !file.is_new_controller() || !file.is_provisioning() || !file.settings.has(AUTHORIZER) {
        return Vec::new();
    }
    [strangers(file), own_user(file), everyone(file)]
        .into_iter()
        .flatten()
        .collect()
}

fn strangers(file: NextFile<'_, '_>) -> Option<Flaw> {
    let gains = strangers_would_gain(file.view);
    let users = &file.trial.super_users;
    if !users.contains(ANONYMOUS) || gains.is_ruled_out() {
        return None;
    }
    let clause = format!(
        "has {ANONYMOUS}, which gives all rights to {}",
        describe_strangers(file.view)
    );
    let others = Vec::from_iter(users.iter().map(String::as_str).filter(|it| *it != ANONYMOUS));
    let flaw = file.flaw(SUPER_USERS, clause).keyed(&[SUPER_USERS, ANONYMOUS]);
    let flaw = with_login(file, flaw.set(SUPER_USERS, Some(others.join(";"))));
    Some(if gains.is_proven() {
        flaw
    } else {
        flaw.doubt_on_any_host()
    })
}

/// Adds the lines that give the listener of the controllers a login, if it has none. It gets the protocol between the
/// brokers, so that the nodes keep their users.
pub(super) fn with_login(file: NextFile<'_, '_>, flaw: Flaw) -> Flaw {
    let settings = file.settings;
    let listener = settings.controller_listeners().into_iter().next().unwrap_or_default();
    if settings.uses_sasl(&listener) || settings.asks_for_certificate(&listener) {
        return flaw;
    }
    let protocol = match (
        settings.uses_tls(&listener),
        settings.protocol(&settings.inter_broker_listener()),
    ) {
        (true, Some("SASL_PLAINTEXT")) => "SASL_SSL",
        (true, Some("PLAINTEXT") | None) => "SSL",
        (false, Some("PLAINTEXT") | None) => "SASL_PLAINTEXT",
        (_, Some(protocol)) => protocol,
    };
    let map = with_entry(
        settings.value(PROTOCOL_MAP).unwrap_or_default(),
        &listener,
        &format!("{listener}:{protocol}"),
    );
    let flaw = flaw.set(PROTOCOL_MAP, Some(map)).cure(Cure::SecureControllers);
    if protocol == "SSL" {
        return flaw.set(&of_listener(&listener, CLIENT_AUTH), Some("required".to_owned()));
    }
    let mechanism = settings
        .value(BROKER_MECHANISM)
        .map_or("PLAIN", mechanism_for_controllers);
    flaw.set(CONTROLLER_MECHANISM, Some(mechanism.to_owned()))
        .set(&of_listener(&listener, MECHANISMS), Some(mechanism.to_owned()))
        .fill_in(
            &ListenerLogin::new(&listener, mechanism).property(),
            login_template(mechanism, true),
        )
}

fn own_user(file: NextFile<'_, '_>) -> Option<Flaw> {
    let is_listed = |user: &&String| *user != ANONYMOUS && file.trial.super_users.contains(*user);
    let user = file.trial.privileges.weak_user.as_ref().filter(is_listed)?;
    let flaw = file.flaw(
        SUPER_USERS,
        format!("gives all rights to {user}, who only has a few at the brokers"),
    );
    Some(flaw.keyed(&[SUPER_USERS, user]).cure(Cure::UseOtherLogin))
}

fn everyone(file: NextFile<'_, '_>) -> Option<Flaw> {
    let brokers = broker_configs(file.view)
        .ok()
        .filter(|it| it.value(AUTHORIZER).is_some())?;
    let strangers_have_all = (file.view.probe.open_listener.iter()).any(|it| it.may_alter == Ok(true));
    if !file.trial.traits.contains(&Trait::AllowsEveryone)
        || file.trial.privileges.allows_everyone
        || strangers_have_all
    {
        return None;
    }
    let flaw = |clause: &str| Flaw {
        remove: vec![ALLOW_EVERYONE],
        ..file.flaw(ALLOW_EVERYONE, clause).keyed(&[ALLOW_EVERYONE])
    };
    if !brokers.has_line(ALLOW_EVERYONE) {
        return Some(flaw(
            "is true, unlike on the brokers, so every user could delete the topics without an ACL",
        ));
    }
    let doubt = flaw("is true, and Kafka hides the value of the brokers");
    (!is_copy_of_broker(file)).then(|| doubt.doubt_on_any_host().cure(Cure::StartFromCopy))
}

/// Whether `-o properties` writes the file from that of a broker with an authorizer.
pub(super) fn is_copy_of_broker(file: NextFile<'_, '_>) -> bool {
    let mut changes = file.trial.changes.iter().flatten();
    changes.any(|it| it.name == AUTHORIZER && it.before.as_deref() == Some(ACL_AUTHORIZER))
}

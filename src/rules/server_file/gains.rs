//! The access that users would gain with the next file. Each of these changes can be intended.

use std::collections::BTreeSet;

use crate::facts::subject::join_first;
use crate::framework::loss::Loss;
use crate::kafka::endpoint::is_local;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, ALLOW_EVERYONE, AUTHORIZER, LISTENERS, Listener, STANDARD_AUTHORIZER, SUPER_USERS, Settings,
    of_listener, split_prefix,
};
use crate::probe::snapshot::trial::{Gains, Trait, Trial};
use crate::rules::server_file::NextFile;
use crate::rules::server_file::comparison::{Comparison, judge, lost_duties};
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::same_effect::has_same_effect;

const CLIENT_AUTH: &str = "ssl.client.auth";
const SERVER_HANDLER: &str = "sasl.server.callback.handler.class";

/// These settings turn a login into the name of a user, so they only matter to an authorizer.
const NAMING: [&str; 4] = [
    "principal.builder.class",
    "sasl.kerberos.principal.to.local.rules",
    "sasl.oauthbearer.sub.claim.name",
    "ssl.principal.mapping.rules",
];

/// These settings decide which logins a listener accepts.
const ADMISSION: [&str; 6] = [
    SERVER_HANDLER,
    "sasl.oauthbearer.allow.unverified.audience",
    "sasl.oauthbearer.allow.unverified.issuer",
    "sasl.oauthbearer.expected.audience",
    "sasl.oauthbearer.expected.issuer",
    "sasl.oauthbearer.jwks.endpoint.url",
];

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = lost_duties(file);
    flaws.extend(judge(file, |comparison| {
        let mut flaws = rights(comparison);
        flaws.extend(comparison.weakenings(Loss::Irreversible));
        if !comparison.has_other_role() {
            flaws.extend(new_logins(comparison.file));
            flaws.extend(listeners(comparison));
            flaws.extend(rules_of_logins(comparison));
        }
        flaws
    }));
    flaws
}

/// Without an authorizer, every user already has all rights.
fn rights(comparison: &Comparison<'_, '_>) -> Vec<Flaw> {
    let Comparison {
        file, before, after, ..
    } = comparison;
    let Some(class) = before.value(AUTHORIZER) else {
        return Vec::new();
    };
    if !after.is_set(AUTHORIZER) {
        let class = match class {
            ACL_AUTHORIZER | STANDARD_AUTHORIZER if after.mode().is_kraft() => STANDARD_AUTHORIZER,
            ACL_AUTHORIZER | STANDARD_AUTHORIZER => ACL_AUTHORIZER,
            plug_in => plug_in,
        };
        let flaw = file.flaw(
            AUTHORIZER,
            "is gone, so every user could read, write and change every topic",
        );
        return vec![flaw.keyed(&[AUTHORIZER]).set(AUTHORIZER, Some(class.to_owned()))];
    }
    match &file.trial.since_start {
        Some(since_start) => proven_rights(*file, &since_start.gains),
        None => hidden_rights(comparison),
    }
}

fn proven_rights(file: NextFile<'_, '_>, gains: &Gains) -> Vec<Flaw> {
    let of_users = (!gains.super_users.is_empty()).then(|| new_super_users(file, &gains.super_users));
    let of_everyone = gains.allows_everyone.then(|| open_to_everyone(file));
    of_users.into_iter().chain(of_everyone).collect()
}

/// Kafka reports that the former file had these lines, but hides their values. The doubt leaves out the users whose
/// rights a node has shown. Those differ between the hosts, so its code stands for the whole lines.
fn hidden_rights(comparison: &Comparison<'_, '_>) -> Vec<Flaw> {
    let Comparison { file, before, .. } = comparison;
    let Trial {
        super_users,
        privileges,
        traits,
        ..
    } = file.trial;
    let (mut flaws, mut doubted) = (Vec::new(), Vec::new());
    let users = super_users - &privileges.super_users;
    match (users.is_empty(), before.has(SUPER_USERS) || comparison.has_other_role()) {
        (true, _) => {}
        (false, true) => doubted.push((SUPER_USERS, format!("gives all rights to {}", all(&users)))),
        (false, false) => flaws.push(new_super_users(*file, &users)),
    }
    let allows_everyone = traits.contains(&Trait::AllowsEveryone);
    match (
        allows_everyone && !privileges.allows_everyone,
        before.has(ALLOW_EVERYONE),
    ) {
        (false, _) => {}
        (true, true) => doubted.push((ALLOW_EVERYONE, "is true".to_owned())),
        (true, false) => flaws.push(open_to_everyone(*file)),
    }
    // A node that has never run has no former file that could settle the doubt.
    let is_settled = traits.contains(&Trait::OlderThanStart) || file.is_new_controller() || file.is_new_broker();
    if let Some(doubt) = describe_hidden(*file, &doubted).filter(|_| !is_settled) {
        let doubt = doubt.keyed(&["hidden", &key(super_users), &allows_everyone.to_string()]);
        flaws.push(doubt.doubt_on_any_host().cure(Cure::ShowFormerFile));
    }
    flaws
}

/// `lines` are the names of the settings, each with what it allows.
fn describe_hidden(file: NextFile<'_, '_>, lines: &[(&str, String)]) -> Option<Flaw> {
    let ((name, first), others) = lines.split_first()?;
    let others: String = others
        .iter()
        .flat_map(|(name, clause)| [", ", name, " ", clause])
        .collect();
    let unused = file.trial.unused_former_file.as_ref();
    let unused = unused.map_or_default(|reason| format!(". --former-properties doesn't count, because {reason}"));
    Some(file.flaw(
        name,
        format!("{first}{others}, and Kafka hides what applied before{unused}"),
    ))
}

fn new_super_users(file: NextFile<'_, '_>, users: &BTreeSet<String>) -> Flaw {
    file.flaw(SUPER_USERS, format!("newly gives all rights to {}", all(users)))
        .keyed(&[SUPER_USERS, &key(users)])
}

fn open_to_everyone(file: NextFile<'_, '_>) -> Flaw {
    let flaw = file.flaw(
        ALLOW_EVERYONE,
        "becomes true, so every user could use the topics without an ACL",
    );
    Flaw {
        remove: vec![ALLOW_EVERYONE],
        ..flaw.keyed(&[ALLOW_EVERYONE])
    }
}

fn new_logins(file: NextFile<'_, '_>) -> Option<Flaw> {
    let users = &file.trial.since_start.as_ref()?.gains.logins;
    (!users.is_empty()).then(|| {
        Flaw::new(format!("a sasl.jaas.config newly lets {} log in", all(users))).keyed(&["logins", &key(users)])
    })
}

fn key(users: &BTreeSet<String>) -> String {
    Vec::from_iter(users.iter().map(String::as_str)).join("\n")
}

fn all(users: &BTreeSet<String>) -> String {
    join_first(&users.iter().cloned().collect::<Vec<_>>(), usize::MAX)
}

/// What a listener requires of its clients.
#[derive(Clone, Copy)]
struct Barrier {
    tls: bool,
    login: bool,
    certificate: bool,
}

impl Barrier {
    fn of(settings: &Settings, listener: &str) -> Option<Self> {
        // With SASL, only the line of the listener itself requires a certificate (KIP-684).
        let client_auth = match settings.protocol(listener)? {
            "SSL" => settings.value(&settings.name_for(listener, CLIENT_AUTH)),
            "SASL_SSL" => settings.value(&of_listener(listener, CLIENT_AUTH)),
            _ => None,
        };
        Some(Self {
            tls: settings.uses_tls(listener),
            login: settings.uses_sasl(listener) && !accepts_unsigned_tokens(settings, listener),
            certificate: client_auth.is_some_and(|it| it.eq_ignore_ascii_case("required")),
        })
    }

    fn is_open(self) -> bool {
        !self.login && !self.certificate
    }

    /// What the listener has lost, as the end of a clause. A login can replace a certificate, and the reverse.
    fn loss(self, next: Self) -> Option<&'static str> {
        if !self.is_open() && next.is_open() {
            Some("no longer requires a login or a client certificate")
        } else if self.login && self.certificate && !(next.login && next.certificate) {
            Some("no longer requires both a login and a client certificate")
        } else {
            (self.tls && !next.tls).then_some("no longer encrypts its connections")
        }
    }
}

/// Without a handler, Kafka takes any user from an unsigned token (`OAuthBearerUnsecuredValidatorCallbackHandler`).
fn accepts_unsigned_tokens(settings: &Settings, listener: &str) -> bool {
    let handler = of_listener(listener, &format!("oauthbearer.{SERVER_HANDLER}"));
    settings.enabled_mechanisms(listener).contains(&"OAUTHBEARER") && !settings.has(&handler)
}

fn listeners(comparison: &Comparison<'_, '_>) -> Vec<Flaw> {
    let Comparison { before, after, .. } = comparison;
    let former = before.listeners();
    let is_secured = (former.iter()).any(|it| Barrier::of(before, &it.name).is_some_and(|it| !it.is_open()));
    let judge = |new: &Listener| {
        let next = Barrier::of(after, &new.name)?;
        // Clients and firewalls know a listener by its port, but another broker can have other ports.
        let on_port = former.iter().find(|old| comparison.is_own && old.port == new.port);
        let Some(old) = on_port.or_else(|| former.iter().find(|old| old.name == new.name)) else {
            // The other controllers already have that listener.
            let is_of_controllers = after.controller_listeners().contains(&new.name);
            return (is_secured && next.is_open() && !is_of_controllers).then_some("is new, and requires no login");
        };
        let leaves_host = comparison.is_own && is_local(&old.host) && !is_local(&new.host);
        let exposure = (leaves_host && next.is_open()).then_some("newly accepts other hosts, and requires no login");
        Barrier::of(before, &old.name)?.loss(next).or(exposure)
    };
    let describe = |new: &Listener| {
        let Barrier {
            tls,
            login,
            certificate,
        } = Barrier::of(after, &new.name)?;
        let flaw = Flaw::new(format!("the listener {} {}", new.name, judge(new)?));
        Some(flaw.keyed(&[LISTENERS, &new.name, &format!("{tls} {login} {certificate}")]))
    };
    // `file-is-valid` reports a list that only the node can resolve.
    let are_known = [before, after]
        .iter()
        .all(|it| !it.has(LISTENERS) || it.value(LISTENERS).is_some());
    after
        .listeners()
        .iter()
        .filter(|_| are_known)
        .filter_map(describe)
        .collect()
}

/// Only the node knows which users other rules admit, so each change is a doubt.
fn rules_of_logins(comparison: &Comparison<'_, '_>) -> Vec<Flaw> {
    let Comparison {
        file, before, after, ..
    } = comparison;
    let has_listener = |settings: &Settings, name: &str| {
        let mut listeners = settings.listeners().into_iter();
        listeners.any(|it| name.starts_with(&of_listener(&it.name, "")))
    };
    let matters = |name: &&str| {
        let (prefix, setting) = split_prefix(name);
        let is_rule = ADMISSION.contains(&setting) || NAMING.contains(&setting) && before.value(AUTHORIZER).is_some();
        is_rule && (prefix.is_empty() || has_listener(before, name) && has_listener(after, name))
    };
    let has_changed = |name: &&str| match (before.line(name), after.line(name)) {
        (Some(old), Some(new)) if old.value.is_none() || new.value.is_none() => file.is_new(name).is_proven(),
        (Some(old), Some(new)) if old.value == new.value => false,
        _ => !has_same_effect(*file, before, name),
    };
    let names: BTreeSet<&str> = (before.lines.iter().chain(after.lines.iter()))
        .map(|line| line.name.as_str())
        .filter(matters)
        .filter(has_changed)
        .collect();
    let describe = |name| {
        file.flaw(name, "changes, so a login can lead to another user's rights")
            .keyed(&[name, after.value(name).unwrap_or_default()])
            .doubt_on_any_host()
    };
    names.into_iter().map(describe).collect()
}

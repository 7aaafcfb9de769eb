//! Which clients the listeners of a node accept with the next file.
//!
//! These rules fail closed: a change of a setting for TLS, SASL or principals counts, unless [`HARMLESS`] lists it or no
//! listener applies it. Only a visible change counts, so a value that Kafka hides needs the former file.

use std::collections::BTreeSet;

use crate::facts::subject::join_first;
use crate::kafka::client_properties::jaas::JAAS;
use crate::kafka::endpoint::is_local;
use crate::kafka::security::user;
use crate::kafka::server_properties::edit::Edit;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, AUTHORIZER, CLIENT_AUTH, LISTENERS, Line, Listener, ListenerLogin, STANDARD_AUTHORIZER, Settings,
    TRUSTSTORE, items, of_listener, split_prefix,
};
use crate::rules::server_file::comparison::Comparison;
use crate::rules::server_file::flaw::Flaw;

const SERVER_HANDLER: &str = "sasl.server.callback.handler.class";
const INLINE_TRUSTSTORE: &str = "ssl.truststore.certificates";

/// The beginnings of the names that can decide who gets in, and as which user.
const FAMILIES: [&str; 4] = ["principal.", "sasl.", "security.providers", "ssl."];

/// The beginnings of the names that can't let a new user in.
const HARMLESS: [&str; 29] = [
    // Other rules of this file and of `gains.rs` judge these.
    "sasl.enabled.mechanisms",
    JAAS,
    CLIENT_AUTH,
    "ssl.truststore.",
    // The node presents itself with these.
    "ssl.allow.",
    "ssl.key.password",
    "ssl.keymanager.",
    "ssl.keystore.",
    // The node logs in at others with these.
    "sasl.client.",
    "sasl.kerberos.kinit.",
    "sasl.kerberos.min.time.",
    "sasl.kerberos.service.name",
    "sasl.kerberos.ticket.",
    "sasl.login.",
    "sasl.mechanism.",
    "sasl.oauthbearer.assertion.",
    "sasl.oauthbearer.client.",
    "sasl.oauthbearer.header.",
    "sasl.oauthbearer.jwt.retriever.",
    "sasl.oauthbearer.scope",
    "sasl.oauthbearer.token.endpoint.",
    "ssl.endpoint.identification.",
    // These only shape a connection, or time a download.
    "sasl.oauthbearer.jwks.endpoint.refresh.",
    "sasl.oauthbearer.jwks.endpoint.retry.",
    "sasl.server.max.receive.size",
    "ssl.cipher.suites",
    "ssl.enabled.protocols",
    "ssl.protocol",
    "ssl.secure.random.",
];

/// These settings turn a login into the name of a user, so they only matter to an authorizer.
const NAMING: [&str; 4] = [
    "principal.builder.class",
    "sasl.kerberos.principal.to.local.rules",
    "sasl.oauthbearer.sub.claim.name",
    "ssl.principal.mapping.rules",
];

/// Stands for client certificates in a list of SASL mechanisms.
const CERTIFICATES: &str = "client certificates";

pub(super) fn flaws(comparison: &Comparison<'_, '_>) -> Vec<Flaw> {
    // `file-is-valid` reports a list that only the node can resolve.
    let sides = [&comparison.before, &comparison.after];
    if sides
        .iter()
        .any(|it| it.has(LISTENERS) && it.value(LISTENERS).is_none())
    {
        return Vec::new();
    }
    let mut flaws = listeners(comparison);
    flaws.extend(new_authorities(comparison));
    flaws.extend(other_authorizer(comparison));
    for listener in comparison.after.listeners() {
        flaws.extend(new_ways_in(comparison, &listener.name));
        flaws.extend(lost_truststore(comparison, &listener.name));
        for flaw in changed_rules(comparison, &listener.name) {
            // Several listeners can share a line.
            if !flaws.iter().any(|known| known.is_same(&flaw)) {
                flaws.push(flaw);
            }
        }
    }
    flaws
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
        let client_auth = settings.client_auth(listener);
        settings.protocol(listener)?;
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
    after.listeners().iter().filter_map(describe).collect()
}

/// The SASL mechanisms of a listener that the node opens, or [`CERTIFICATES`] if it names its users by those.
fn ways_in<'a>(settings: &'a Settings, listener: &str) -> Vec<&'a str> {
    if !settings.opens(listener) {
        Vec::new()
    } else if settings.uses_sasl(listener) {
        settings.enabled_mechanisms(listener)
    } else {
        Vec::from_iter(settings.asks_for_certificate(listener).then_some(CERTIFICATES))
    }
}

/// A new listener may have what any other one has. A listener that had no login can only become stricter.
fn new_ways_in(comparison: &Comparison<'_, '_>, listener: &str) -> Option<Flaw> {
    let Comparison { before, after, .. } = comparison;
    let mut former = ways_in(before, listener);
    if !before.opens(listener) && !after.controller_listeners().iter().any(|it| it == listener) {
        former.extend(before.listeners().iter().flat_map(|it| ways_in(before, &it.name)));
    }
    let mut ways = ways_in(after, listener);
    ways.retain(|way| !former.is_empty() && !former.contains(way));
    let ways = ways.join(" and ");
    let flaw = Flaw::new(format!("the listener {listener} newly accepts {ways}"));
    (!ways.is_empty()).then(|| flaw.keyed(&["ways", listener, &ways]))
}

/// Without a truststore, Java trusts the public authorities.
fn lost_truststore(comparison: &Comparison<'_, '_>, listener: &str) -> Option<Flaw> {
    let Comparison {
        file, before, after, ..
    } = comparison;
    let line = |settings: &Settings| {
        let names = [TRUSTSTORE, INLINE_TRUSTSTORE].map(|name| settings.name_for(listener, name));
        names.into_iter().find(|name| settings.is_set(name))
    };
    let name = line(before).filter(|_| after.asks_for_certificate(listener) && line(after).is_none())?;
    let flaw = file.flaw(
        &name,
        format!("is gone, so {listener} accepts the certificates of every authority that Java trusts"),
    );
    Some(
        flaw.keyed(&[TRUSTSTORE, listener])
            .set(&name, before.value(&name).map(ToOwned::to_owned)),
    )
}

fn new_authorities(comparison: &Comparison<'_, '_>) -> Option<Flaw> {
    let authorities = &comparison.file.trial.host.as_ref()?.new_authorities;
    let names = join_first(&Vec::from_iter(authorities.values().cloned()), usize::MAX);
    let keys = Vec::from_iter(authorities.keys().map(String::as_str)).join("\n");
    let flaw = Flaw::new(format!("a truststore newly admits the clients of {names}"));
    (!authorities.is_empty()).then(|| flaw.keyed(&["authorities", &keys]))
}

/// A plug-in can need another class for KRaft, which `authorizer-fits` judges.
fn other_authorizer(comparison: &Comparison<'_, '_>) -> Option<Flaw> {
    let Comparison {
        file, before, after, ..
    } = comparison;
    let classes = [before.value(AUTHORIZER)?, after.value(AUTHORIZER)?];
    let is_of_kafka = |class: &&str| [ACL_AUTHORIZER, STANDARD_AUTHORIZER].contains(class);
    let is_same = classes[0] == classes[1] || classes.iter().all(is_of_kafka);
    let flaw = file.flaw(
        AUTHORIZER,
        format!("replaces {}, so other rules decide about access", classes[0]),
    );
    (!is_same && before.mode().is_kraft() == after.mode().is_kraft())
        .then(|| flaw.keyed(&[AUTHORIZER, classes[1]]).doubt_on_any_host())
}

/// Only the node knows which users other rules admit, so each change is a doubt.
fn changed_rules(comparison: &Comparison<'_, '_>, listener: &str) -> Vec<Flaw> {
    let Comparison {
        file, before, after, ..
    } = comparison;
    let mut ways = ways_in(after, listener);
    ways.retain(|way| ways_in(before, listener).contains(way));
    let names = (before.lines.iter().chain(after.lines.iter())).map(|line| split_prefix(&line.name).1);
    let has_prefix = |name: &str, prefixes: &[&str]| prefixes.iter().any(|it| name.starts_with(it));
    let rules: BTreeSet<&str> = names
        .filter(|name| has_prefix(name, &FAMILIES) && !has_prefix(name, &HARMLESS))
        .filter(|name| !NAMING.contains(name) || before.value(AUTHORIZER).is_some())
        .collect();
    let mut changed = BTreeSet::new();
    for rule in rules.into_iter().filter(|_| before.opens(listener)) {
        for prefix in prefixes_in_use(after, listener, &ways, rule) {
            let lines = [before, after].map(|side| applied(side, listener, &prefix, rule));
            changed.extend(changed_line(comparison, rule, lines));
        }
    }
    changed.extend(ways.iter().filter_map(|way| changed_login(comparison, listener, way)));
    let describe = |name: String| {
        file.flaw(&name, "changes, so a login can lead to another user's rights")
            .keyed(&[&name, after.value(&name).unwrap_or_default()])
            .doubt_on_any_host()
    };
    changed.into_iter().map(describe).collect()
}

/// The prefix of each mechanism for which the listener applies the rule. It is empty for a rule of the whole listener.
fn prefixes_in_use(settings: &Settings, listener: &str, ways: &[&str], rule: &str) -> Vec<String> {
    let is_used_by = |way: &&&str| match **way {
        CERTIFICATES => false,
        mechanism if rule.starts_with("sasl.oauthbearer.") => mechanism == "OAUTHBEARER",
        mechanism if rule.starts_with("sasl.kerberos.") => mechanism == "GSSAPI",
        _ => true,
    };
    if rule.starts_with("sasl.") {
        let mechanisms = ways.iter().filter(is_used_by);
        mechanisms.map(|it| format!("{}.", it.to_ascii_lowercase())).collect()
    } else {
        let is_used = rule.starts_with("principal.") || settings.asks_for_certificate(listener);
        Vec::from_iter(is_used.then(String::new))
    }
}

fn applied<'a>(settings: &'a Settings, listener: &str, mechanism: &str, rule: &str) -> Option<&'a Line> {
    let of_mechanism = settings.line(&of_listener(listener, &format!("{mechanism}{rule}")));
    of_mechanism.or_else(|| settings.line(&settings.name_for(listener, rule)))
}

/// The name of the line that gives the rule another value, unless the step itself makes that change.
fn changed_line(comparison: &Comparison<'_, '_>, rule: &str, [old, new]: [Option<&Line>; 2]) -> Option<String> {
    let file = comparison.file;
    let default = file
        .trial
        .reported(rule)
        .and_then(|it| it.default.clone())
        .or_else(|| user::default(rule));
    let value =
        |line: Option<&Line>| line.map_or_else(|| Some(default.clone().unwrap_or_default()), |it| it.value.clone());
    let name = &new.or(old)?.name;
    let is_changed = match (value(old), value(new)) {
        (Some(old), Some(new)) => items(&old) != items(&new),
        _ => old.is_none() || new.is_none() || file.is_new(name).is_proven(),
    };
    let is_of_step = |edit: &Edit| match edit {
        Edit::Set { name: own, value } => own == name && comparison.after.value(name) == Some(value),
        _ => edit.touches(name) && new.is_none(),
    };
    (is_changed && !file.view.proposal.edits.iter().any(is_of_step)).then(|| name.clone())
}

/// The former file shows another module or option. Without it, only a move between a line and the JAAS file shows.
fn changed_login(comparison: &Comparison<'_, '_>, listener: &str, mechanism: &str) -> Option<String> {
    let Comparison {
        file, before, after, ..
    } = comparison;
    let name = ListenerLogin::new(listener, mechanism).property();
    let is_changed = match &file.trial.since_start {
        Some(since_start) => since_start.gains.other_modules.contains(&name),
        None => ["PLAIN", "OAUTHBEARER"].contains(&mechanism) && before.has(&name) != after.has(&name),
    };
    is_changed.then_some(name)
}

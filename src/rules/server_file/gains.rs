//! The access that users would gain with the next file. Each of these changes can be intended.

use std::collections::BTreeSet;

use crate::facts::subject::join_first;
use crate::framework::loss::Loss;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, ALLOW_EVERYONE, AUTHORIZER, STANDARD_AUTHORIZER, SUPER_USERS,
};
use crate::probe::snapshot::trial::{Gains, Trait, Trial};
use crate::rules::server_file::comparison::{Comparison, judge, lost_duties};
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::{NextFile, admission, new_controller};

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = lost_duties(file);
    flaws.extend(new_controller::gains(file));
    flaws.extend(judge(file, |comparison| {
        let mut flaws = rights(comparison);
        flaws.extend(comparison.weakenings(Loss::Irreversible));
        if !comparison.has_other_role() {
            flaws.extend(new_logins(comparison.file));
            flaws.extend(admission::flaws(comparison));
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
    (!users.is_empty())
        .then(|| Flaw::new(format!("a login module newly lets {} log in", all(users))).keyed(&["logins", &key(users)]))
}

fn key(users: &BTreeSet<String>) -> String {
    Vec::from_iter(users.iter().map(String::as_str)).join("\n")
}

fn all(users: &BTreeSet<String>) -> String {
    join_first(&users.iter().cloned().collect::<Vec<_>>(), usize::MAX)
}

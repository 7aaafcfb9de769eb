//! Whether the file of a controller admits the other nodes. `probe/trial/users.rs` says whom it must admit.

use crate::facts::subject::join_first;
use crate::kafka::security::mapping_rules::MAPPING_RULES;
use crate::kafka::security::secret::MASK;
use crate::kafka::security::user::{ANONYMOUS, Name};
use crate::kafka::server_properties::settings::SUPER_USERS;
use crate::rules::security::rights::{describe_strangers, strangers_would_gain};
use crate::rules::security::templates::SUPER_USERS_TEMPLATE;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::new_controller::with_login;

/// Judges `super.users` directly, because an edit in place leaves nothing to compare with.
pub(super) fn missing_users(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let own = file.trial.unprivileged_user.as_ref();
    if own.is_some_and(|user| user == ANONYMOUS) && file.is_new_controller() && strangers_would_gain(file.view).may_be()
    {
        let clause = format!(
            "the listener of the controllers needs a login, because {ANONYMOUS} in super.users would give all rights to {}",
            describe_strangers(file.view)
        );
        return vec![with_login(file, Flaw::new(clause).despite_running_node())];
    }
    let peers = file.trial.unprivileged_peers.iter();
    let peers: Vec<String> = peers
        .filter(|it| file.is_new_controller() && Some(*it) != own)
        .cloned()
        .collect();
    let flaw = match own {
        Some(user) => {
            let flaw = file.flaw(
                SUPER_USERS,
                format!("lacks {user}, with which nodes log in at the controllers"),
            );
            // A quorum that has a leader also gets along with an ACL.
            if file.view.live_leader().is_ok() {
                flaw.only_if_new()
            } else {
                flaw.despite_running_node()
            }
        }
        None if peers.is_empty() => return Vec::new(),
        None => {
            let clause = format!("lacks {}, with which other nodes seem to log in", join_first(&peers, 5));
            file.flaw(SUPER_USERS, clause).doubt()
        }
    };
    let present = &file.trial.super_users;
    let flaw = if present.is_empty() || present.contains(MASK) {
        flaw.fill_in(SUPER_USERS, Some(SUPER_USERS_TEMPLATE))
    } else {
        let users: Vec<&str> = present.iter().chain(own).chain(&peers).map(String::as_str).collect();
        flaw.set(SUPER_USERS, Some(users.join(";")))
    };
    vec![flaw.cure(Cure::AdmitNodes)]
}

/// The other controllers have the same rules, so they would close the connections of this one.
pub(super) fn unmapped_certificate(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let user = file.trial.controller_user.iter().filter(|it| it.name == Name::Refused);
    let listener = file
        .settings
        .controller_listeners()
        .into_iter()
        .next()
        .unwrap_or_default();
    let name = file.settings.name_for(&listener, MAPPING_RULES);
    user.map(|user| file.flaw(&name, format!("has no rule for {user}, so add one for the controllers")))
        .collect()
}

/// The text follows `Not checked:`.
pub(crate) fn unknown_user(file: NextFile<'_, '_>) -> Option<String> {
    let user = file
        .trial
        .controller_user
        .as_ref()
        .filter(|it| it.name == Name::Unknown)?;
    file.is_new_controller()
        .then(|| format!("whether super.users of all controllers has {user}, whose name only Java knows"))
}

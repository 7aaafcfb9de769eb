//! Completes a repair, so that the gate accepts the repaired file.
//!
//! One line can need another one, and a failed check hides the later ones. So the repair is applied to the lines of the
//! file, and the rules judge the result, until they find nothing new. The host isn't tried again, so a store or a
//! password can still be wrong.

use crate::kafka::server_properties::settings::{ADDED, ALLOW_EVERYONE, Line, PROTOCOL_MAP, SUPER_USERS, Settings};
use crate::probe::snapshot::trial::{Trait, Trial};
use crate::rules::server_file::flaw::Flaw;
use crate::rules::server_file::table::{RANKS, Use, rules};
use crate::rules::server_file::{NextFile, disks};

/// The longest chain has five repairs: a listener, its protocol, its mechanism, the list of mechanisms and the login.
const ROUNDS_MAX: usize = 8;

/// `flaws` are those of one check. Returns them, followed by the flaws that their repair would bring to light.
pub(super) fn with_consequences(file: NextFile<'_, '_>, mut flaws: Vec<Flaw>) -> Vec<Flaw> {
    let of_other_checks = reported_next_to(file, &flaws);
    let mut trial = file.trial.clone();
    // The JAAS file wasn't searched for the listeners that a repair adds.
    trial.traits.remove(&Trait::JaasFileOfNode);
    let mut due = flaws.clone();
    for _ in 0..ROUNDS_MAX {
        if due.iter().all(|flaw| flaw.is_doubt || !flaw.changes_lines()) {
            break;
        }
        repair(&mut trial, &due);
        let repaired = NextFile {
            trial: &trial,
            settings: &trial.settings,
            ..file
        };
        let is_reported = |flaw: &Flaw| of_other_checks.iter().any(|other| other.is_same(flaw));
        let mut groups = (0..RANKS).map(|rank| {
            let mut found = certain_flaws(repaired, rank);
            found.retain(|flaw| !is_reported(flaw));
            found
        });
        due = groups.find(|found| !found.is_empty()).unwrap_or_default();
        let is_news = |flaw: &&Flaw| flaw.changes_lines() || !flaws.iter().any(|known| known.is_same(flaw));
        let news: Vec<Flaw> = due.iter().filter(is_news).map(Flaw::after_repair).collect();
        flaws.extend(news);
    }
    flaws
}

/// The flaws that other checks report in the same answer, each with its own repair.
fn reported_next_to(file: NextFile<'_, '_>, own: &[Flaw]) -> Vec<Flaw> {
    if disks::are_of_other_node(file) {
        return Vec::new();
    }
    let is_own = |flaw: &Flaw| own.iter().any(|it| it.is_same(flaw));
    let groups = (0..RANKS).map(|rank| certain_flaws(file, rank)).enumerate();
    // Only a wrong mode or an invalid line hides a check of a new controller.
    let shows_all = |index: usize| file.is_new_controller() && index > 1;
    let mut reported = Vec::new();
    for (index, found) in groups {
        if found.iter().any(is_own) && !shows_all(index) {
            return found.into_iter().filter(|flaw| !is_own(flaw)).collect();
        }
        reported.extend(found.into_iter().filter(|flaw| shows_all(index) && !is_own(flaw)));
    }
    reported
}

fn certain_flaws(file: NextFile<'_, '_>, rank: usize) -> Vec<Flaw> {
    let found = rules(Use::Repair(rank)).flat_map(|rule| file.unaccepted(rule(file)));
    found.filter(|flaw| !flaw.is_doubt).collect()
}

/// A value that only a person knows counts as hidden.
fn repair(trial: &mut Trial, flaws: &[Flaw]) {
    let mut lines = trial.settings.lines.to_vec();
    for flaw in flaws {
        let names: Vec<&str> = flaw
            .set
            .iter()
            .map(|(name, _)| name.as_str())
            .chain(flaw.remove.iter().copied())
            .collect();
        lines.retain(|line| !names.contains(&line.name.as_str()));
        lines.extend(flaw.set.iter().map(|(name, value)| Line {
            number: ADDED,
            name: name.clone(),
            value: value.clone(),
            is_padded: false,
        }));
        if let Some((_, Some(users))) = flaw.set.iter().find(|(name, _)| name == SUPER_USERS) {
            trial.super_users = users.split_terminator(';').map(ToOwned::to_owned).collect();
        }
        if flaw.remove.contains(&ALLOW_EVERYONE) {
            trial.traits.remove(&Trait::AllowsEveryone);
        }
        // With another protocol, the nodes have other users.
        if names.contains(&SUPER_USERS) || names.contains(&PROTOCOL_MAP) {
            trial.unprivileged_user = None;
            trial.unprivileged_peers.clear();
        }
        if let Some(since_start) = &mut trial.since_start {
            since_start.changed.extend(names.into_iter().map(ToOwned::to_owned));
        }
    }
    trial.settings = Settings {
        lines: lines.into_iter().collect(),
    };
}

//! The values that apply before and after the start with the next file, for the rules about harm that can't be undone.
//!
//! The former values come from the first of these:
//!
//! 1. The file that the running node reports.
//! 2. The file of its last start, if this host still has it.
//! 3. A running broker, for a stopped node or a controller. That proves nothing, so each flaw is only a doubt.
//!
//! A dynamic setting replaces its line on both sides. A node that has never run has nothing to lose.
//! `new_controller.rs` and `controller-is-as-strict` judge new controllers before they take over.

use crate::facts::change::Change;
use crate::framework::loss::Loss;
use crate::kafka::server_properties::settings::Settings;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::settings::duties;
use crate::rules::settings::protections::{Weakening, weakenings, weaker_duties};
use crate::rules::settings::strictness::settings_of_brokers;

pub(super) struct Comparison<'v, 'a> {
    pub(super) file: NextFile<'v, 'a>,
    pub(super) before: Settings,
    pub(super) after: Settings,
    /// Whether `before` is from the node itself.
    pub(super) is_own: bool,
}

/// Runs a rule that compares the two sides.
pub(super) fn judge(file: NextFile<'_, '_>, rule: fn(&Comparison<'_, '_>) -> Vec<Flaw>) -> Vec<Flaw> {
    if file.is_new_controller() && file.is_provisioning() {
        return Vec::new();
    }
    let Some(comparison) = Comparison::of(file) else {
        let flaw = Flaw::new("the node doesn't report its settings, and the file of its last start isn't here");
        let doubt = flaw
            .keyed(&["unreported"])
            .doubt_on_any_host()
            .cure(Cure::ShowFormerFile);
        return Vec::from_iter(file.trial.is_running.then_some(doubt));
    };
    let flaws = rule(&comparison);
    if comparison.is_own {
        return flaws;
    }
    let to_doubt = |flaw: Flaw| flaw.doubt_on_any_host().cure(Cure::CompareWithOwnFile);
    flaws.into_iter().map(to_doubt).collect()
}

/// Where the file is weaker than the controllers in a duty that the broker takes over from them.
pub(super) fn lost_duties(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let returns = Change::of_start(file.node, file.view).contains(&Change::ReturnsToZookeeper);
    let Some(before) = returns.then(|| duties::of_controllers(file.view)).flatten() else {
        return Vec::new();
    };
    let weaker = weaker_duties(&before, file.settings);
    weaker.map(|it| flaw(file, &it)).collect()
}

/// The text follows `Not checked:`.
pub(crate) fn without_former_values(file: NextFile<'_, '_>) -> Option<String> {
    let text = "whether the file deletes records or widens access, because no running node reports its settings";
    (!file.trial.is_running && Comparison::of(file).is_none()).then(|| text.to_owned())
}

impl<'v, 'a> Comparison<'v, 'a> {
    fn of(file: NextFile<'v, 'a>) -> Option<Self> {
        let trial = file.trial;
        let (before, is_own) = match &trial.former {
            Some(former) => (former.clone(), trial.is_running || trial.since_start.is_some()),
            None if trial.is_running && trial.reported.result.is_ok() => (file.reported_settings(), true),
            None if !file.settings.mode().is_broker() => (settings_of_brokers(file.view)?, false),
            None => return None,
        };
        Some(Self {
            file,
            before: before.overridden_by(&trial.dynamic),
            after: file.settings.overridden_by(&trial.dynamic),
            is_own,
        })
    }

    /// Whether a broker stands in for a controller, which needs only a few of its lines.
    pub(super) fn has_other_role(&self) -> bool {
        !self.is_own && !self.after.mode().is_broker()
    }

    pub(super) fn weakenings(&self, loss: Loss) -> Vec<Flaw> {
        let is_same = |it: &Weakening<'_>| !it.is_proven() && self.file.is_new(it.after.name).is_ruled_out();
        let is_unneeded = |it: &Weakening<'_>| self.has_other_role() && it.after.is_default;
        weakenings(&self.before, &self.after)
            .filter(|it| it.protection.loss == loss && !is_same(it) && !is_unneeded(it))
            .map(|it| flaw(self.file, &it))
            .collect()
    }
}

fn flaw(file: NextFile<'_, '_>, weakening: &Weakening<'_>) -> Flaw {
    let Weakening { before, after, .. } = weakening;
    let flaw = Flaw {
        clause: weakening.to_string(),
        ..file.flaw(after.name, "").keyed(&[&weakening.key()])
    };
    if !weakening.is_proven() {
        return flaw.doubt_on_any_host().cure(Cure::WriteValue);
    }
    // The former line only counts again without the lines that take precedence.
    let names = weakening.protection.names();
    let in_the_way = names.take_while(|name| before.is_default || *name != before.name);
    let flaw = Flaw {
        remove: in_the_way.filter(|name| file.settings.has(name)).collect(),
        ..flaw
    };
    if before.is_default {
        flaw
    } else {
        flaw.set(before.name, before.value.map(ToOwned::to_owned))
    }
}

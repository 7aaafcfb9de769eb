//! The listeners of the brokers that kraft-check hasn't connected to. Clients can fail there while all checks pass.

use std::collections::BTreeSet;

use crate::kafka::server_properties::settings::{
    ADVERTISED_LISTENERS, CONTROL_PLANE_LISTENER, CONTROLLER_LISTENERS, LISTENERS, items,
};
use crate::probe::listeners::address;
use crate::rules::documentation;
use crate::rules::manual_steps::ADVERTISED;
use crate::rules::prelude::*;

/// Only `doctor` has this notice. Other answers list the listeners among what they haven't tried.
pub(crate) const LISTENERS_NOT_CHECKED: Notice = Notice {
    id: "listeners-not-checked",
    bearing: Bearing::Background,
    find: |view, _| {
        let clause = unchecked_listeners(view).map(|it| format!("not checked: {it}"));
        clause.map_or_default(warn)
    },
    meaning: "kraft-check only connects to the listener in -b. An expired certificate or a wrong address of another \
        listener stays unnoticed.",
    manual_steps: &[ADVERTISED],
    advice: "For monitoring, give -b the listener that your clients use.",
    documentation: documentation::LISTENERS,
};

/// The text follows `Not checked:`. `None` if the brokers report no other listener.
pub(crate) fn unchecked_listeners(view: &ClusterView<'_>) -> Option<String> {
    let mut names = BTreeSet::new();
    let mut used = BTreeSet::new();
    for (name, is_used) in view.brokers().filter_map(listeners).flatten() {
        if is_used { &mut used } else { &mut names }.insert(name);
    }
    let names = names.difference(&used).cloned().collect::<Vec<_>>();
    let noun = if names.len() == 1 { "listener" } else { "listeners" };
    (!names.is_empty()).then(|| format!("whether clients can use the {noun} {} of the brokers", join(&names)))
}

/// Each listener for clients or brokers, and whether the responses come from it. A broker lists itself with the address of
/// the listener that is asked.
fn listeners(broker: &Node) -> Option<Vec<(String, bool)>> {
    let configs = broker.configs.result.as_ref().ok()?;
    let listed = &broker.metadata.result.as_ref().ok()?.brokers;
    let (_, own) = listed.iter().find(|(id, _)| *id == configs.id)?;
    let list = |setting| items(configs.value(setting).unwrap_or_default());
    let of_controllers = [list(CONTROLLER_LISTENERS), list(CONTROL_PLANE_LISTENER)].concat();
    let entries = items(configs.value(ADVERTISED_LISTENERS).or(configs.value(LISTENERS))?);
    let names = entries.into_iter().filter_map(|entry| Some(entry.split_once("://")?.0));
    let names = names.filter(|name| !of_controllers.iter().any(|it| it.eq_ignore_ascii_case(name)));
    let is_used = |name| address(broker, configs, name).is_some_and(|it| it.port == own.port);
    Some(names.map(|name| (name.to_ascii_uppercase(), is_used(name))).collect())
}

//! The sentences of `plan`, which the terminal and the ticket share.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::facts::subject::{Subject, ranges};
use crate::render::layout::{counted, format_duration, list};
use crate::report::roadmap::{NeededConnection, PlannedStep, Roadmap};

/// The length of a soak period in a ticket, unless the settings have one.
pub(crate) const USUAL_SOAK: Duration = Duration::from_hours(72);

/// What a step that can't be undone ends.
pub(crate) fn way_back(step: &PlannedStep) -> &'static str {
    if step.is_upgrade() {
        "go back to the old release"
    } else {
        "go back to ZooKeeper"
    }
}

pub(crate) fn point_of_no_return(step: &PlannedStep) -> String {
    format!(
        "Point of no return: after the first restart of this step, the cluster can't {}.",
        way_back(step)
    )
}

pub(crate) fn effort(restarts: usize, rounds: usize) -> String {
    match restarts {
        0 => "no restart".to_owned(),
        _ if restarts == rounds => counted(restarts, "restart"),
        _ => format!("{} in {}", counted(restarts, "restart"), counted(rounds, "round")),
    }
}

pub(crate) fn total(roadmap: &Roadmap) -> String {
    let steps = counted(roadmap.steps.len(), "step");
    let restarts = counted(roadmap.restarts(), "restart");
    let rounds = counted(roadmap.rounds(), "round");
    let periods = roadmap.points_of_no_return().count();
    let length = roadmap.soak.unwrap_or(USUAL_SOAK);
    let soaking = (periods > 0).then(|| {
        format!(
            ", and {} of {}",
            counted(periods, "soak period"),
            format_duration(length)
        )
    });
    let waiting = length.saturating_mul(u32::try_from(periods).unwrap_or(u32::MAX));
    let time = roadmap.duration().map(|time| {
        let whole = time.saturating_add(waiting);
        format!(
            " The restarts take {}, and everything {}.",
            format_duration(time),
            format_duration(whole)
        )
    });
    format!(
        "Total: {steps} with {restarts} in {rounds}{}.{}",
        soaking.unwrap_or_default(),
        time.unwrap_or_default()
    )
}

/// Names the nodes, as in `brokers 1-50`.
pub(crate) fn nodes(nodes: &[Subject]) -> String {
    let noun = match nodes.first() {
        None => return "new controllers (3 assumed until -C names them)".to_owned(),
        Some(Subject::Broker(_)) => "broker",
        Some(_) => "controller",
    };
    let ids: BTreeSet<_> = nodes.iter().filter_map(|node| node.id()).collect();
    format!(
        "{noun}{} {}",
        if ids.len() == 1 { "" } else { "s" },
        ranges(&ids).join(", ")
    )
}

pub(crate) fn rollback(step: &PlannedStep) -> String {
    match step.rollback_restarts {
        None => "impossible".to_owned(),
        Some(0) => "no broker restart".to_owned(),
        Some(count) => counted(count, "broker restart"),
    }
}

pub(crate) fn soak(roadmap: &Roadmap) -> String {
    let length = roadmap.soak.map_or_else(|| "a few days".to_owned(), format_duration);
    format!("Soak period: let the cluster run for {length}, while you can still roll back.")
}

/// Lists the topics that the step interrupts. Returns `None` if clients notice nothing.
pub(crate) fn interruptions(step: &PlannedStep, limit: usize) -> Option<String> {
    let topics = step.interrupted.as_ref()?;
    let describe =
        |names: &[String], state| (!names.is_empty()).then(|| format!("{} ({state})", list(names, limit, names.len())));
    let unknown = (!topics.is_complete).then(|| "possibly others, which can't be checked".to_owned());
    let parts: Vec<String> = [
        describe(&topics.offline, "offline"),
        describe(&topics.read_only, "read-only"),
        unknown,
    ]
    .into_iter()
    .flatten()
    .collect();
    (!parts.is_empty()).then(|| parts.join(", and "))
}

/// The names of the properties that any node changes. `None` for a new file.
pub(crate) fn changed_names(step: &PlannedStep) -> Option<String> {
    let changes = || {
        step.actions
            .iter()
            .filter_map(|action| action.config.as_ref())
            .filter(|it| !it.is_new_file)
    };
    let set = changes().flat_map(|it| it.set.keys().map(String::as_str).chain(it.rename.values().copied()));
    let removed = changes().flat_map(|it| it.remove.iter().copied().chain(it.rename.keys().copied()));
    let parts = [("sets", set.collect::<BTreeSet<_>>()), ("removes", removed.collect())];
    let parts = parts.into_iter().filter(|(_, names)| !names.is_empty());
    let parts: Vec<String> = parts
        .map(|(verb, names)| format!("{verb} {}", Vec::from_iter(names).join(", ")))
        .collect();
    (!parts.is_empty()).then(|| parts.join(", and "))
}

/// The address, followed by the protocol and the permission if a node reports them.
pub(crate) fn details(connection: &NeededConnection) -> String {
    let permission = connection.permission.map(|permission| format!("needs {permission}"));
    let parts: Vec<String> = [connection.protocol.clone(), permission]
        .into_iter()
        .flatten()
        .collect();
    let address = connection.address.as_deref().unwrap_or("unknown address");
    if parts.is_empty() {
        address.to_owned()
    } else {
        format!("{address} ({})", parts.join(", "))
    }
}

//! The steps of `plan` as JSON.

use serde::Serialize;

use crate::render::advice::Wording;
use crate::render::json::action::action;
use crate::render::json::object;
use crate::report::roadmap::{PlannedStep, Roadmap};

pub(super) fn roadmap<'a>(roadmap: &'a Roadmap, wording: Wording<'a>) -> impl Serialize {
    object! {
        restarts: roadmap.restarts(),
        rounds: roadmap.rounds(),
        duration_seconds: roadmap.duration().map(|duration| duration.as_secs()),
        soak_seconds: roadmap.soak.map(|soak| soak.as_secs()),
        steps: roadmap.steps.iter().map(|it| step(it, wording)).collect::<Vec<_>>(),
        connections: &roadmap.connections,
        clean_up: roadmap.clean_up,
    }
}

fn step<'a>(step: &'a PlannedStep, wording: Wording<'a>) -> impl Serialize {
    object! {
        id: step.id,
        number: step.number,
        title: step.title,
        nodes: &step.nodes,
        before: wording.tools.ask(&step.before),
        actions: step.actions.iter().map(|it| action(it, wording)).collect::<Vec<_>>(),
        after: wording.tools.ask(&step.after),
        restarts: step.restarts,
        rounds: step.rounds,
        schedule: &step.schedule,
        interrupted_topics: &step.interrupted,
        rollback_restarts: step.rollback_restarts,
    }
}

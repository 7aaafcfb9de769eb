//! The lines about a comparison with ZooKeeper, or with a snapshot.

use crate::facts::subject::join;
use crate::probe::snapshot::content::Kind;
use crate::render::human::{LINES_MAX, Text};
use crate::render::layout::{counted, counted_with};
use crate::report::comparison::{Comparison, Counterpart, Difference};
use crate::rules::content::State;
use crate::text::names::quoted;

pub(super) fn write(
    text: &mut Text,
    Comparison {
        with,
        compared,
        not_compared,
        differences,
    }: &Comparison,
) {
    let counterpart = if *with == Counterpart::Zookeeper {
        "ZooKeeper"
    } else {
        "the snapshot"
    };
    let Some(compared) = compared else {
        return text.line(
            "",
            &format!("Not compared with {counterpart}: {}.", not_compared.join(", ")),
        );
    };
    let counts: Vec<String> = compared
        .iter()
        .map(|(kind, count)| counted_with(*count, kind.nouns()))
        .collect();
    let counts = if counts.is_empty() {
        "no topics, settings, ACLs or quotas".to_owned()
    } else {
        join(&counts)
    };
    let result = match differences.len() {
        0 => "No difference".to_owned(),
        count => counted(count, "difference"),
    };
    let rest = if not_compared.is_empty() {
        String::new()
    } else {
        format!(" Not compared: {}.", join(not_compared))
    };
    text.line("", &format!("Compared with {counterpart}: {counts}. {result}.{rest}"));
    let labels = match with {
        Counterpart::Zookeeper => [
            "  Not in ZooKeeper: ",
            "  Different in ZooKeeper: ",
            "  Only in ZooKeeper: ",
        ],
        Counterpart::Snapshot => ["  Gone: ", "  Changed: ", "  New: "],
    };
    for is_risky in [true, false] {
        for (state, label) in [State::Missing, State::Different, State::Extra].into_iter().zip(labels) {
            let group = differences
                .iter()
                .filter(|it| it.state == state && it.is_risky == is_risky);
            text.list(label, &Vec::from_iter(group.map(with_values)), LINES_MAX);
        }
    }
}

fn with_values(difference: &Difference) -> String {
    let Difference {
        item, before, after, ..
    } = difference;
    // Only the values of topics are our own words.
    let show = |value: &str| {
        if difference.kind == Kind::Topics {
            value.to_owned()
        } else {
            quoted(value).into_owned()
        }
    };
    match (before.as_deref().map(show), after.as_deref().map(show)) {
        (Some(before), Some(after)) => format!("{item}, from {before} to {after}"),
        (Some(value), None) | (None, Some(value)) => format!("{item} ({value})"),
        (None, None) => item.clone(),
    }
}

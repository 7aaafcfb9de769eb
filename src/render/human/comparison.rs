//! The lines about a comparison with ZooKeeper, or with a snapshot.

use crate::facts::subject::join;
use crate::render::human::{LINES_MAX, Text};
use crate::render::layout::{counted, counted_with};
use crate::report::comparison::{Comparison, Counterpart};
use crate::rules::content::State;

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
    for (state, label) in [State::Missing, State::Different, State::Extra].into_iter().zip(labels) {
        let items: Vec<String> = differences
            .iter()
            .filter(|it| it.state == state)
            .map(|it| it.item.clone())
            .collect();
        text.list(label, &items, LINES_MAX);
    }
}

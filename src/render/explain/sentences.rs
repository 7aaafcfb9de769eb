//! Words the templates of checks and remedies so that they fit every cluster.

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::config_change::ConfigChange;
use crate::framework::remedy::Remedy;
use crate::framework::scope::Scope;
use crate::probe::snapshot::{Depth, Expected, Probe, Snapshot};
use crate::render::advice::{Medium, Wording};
use crate::report::action::Action;
use crate::report::connection::Connection;
use crate::report::text;
use crate::text::template::{Details, fill};

/// Fills in a template of a check. `value` stands for the observed value.
pub(super) fn sentence(template: &str, of: Scope, value: &str) -> String {
    text::sentence(fill(template, Details::Omit, |name, text| {
        let determiner = match name {
            "node" if text.is_empty() => "a",
            "node" => "this",
            "no_node" => "no such",
            "value" => return text.push_str(value),
            _ => return,
        };
        text.push_str(&one(determiner, of));
    }))
}

/// Names one subject of the scope, as in `this broker`.
fn one(determiner: &str, of: Scope) -> String {
    of.singular()
        .map_or_else(|| of.words().to_owned(), |noun| format!("{determiner} {noun}"))
}

/// Names what an action touches. That is a node, even if its check is about the cluster.
pub(super) fn target(of: Scope) -> String {
    format!("the {}", of.singular().unwrap_or("node in the report"))
}

/// `nodes` stands for the nodes of the action.
pub(super) fn advice(remedy: &Remedy, nodes: &str, of: Scope) -> String {
    let action = without_cluster(|view| Action::new(remedy, &[], view));
    word(nodes, of, |wording| wording.text(&action))
}

/// What the action changes in the properties file of a node. Values that depend on the cluster are `None`.
pub(super) fn configuration(remedy: &Remedy) -> Option<ConfigChange> {
    let change = remedy.config?;
    let change = without_cluster(|view| change(view, Subject::Quorum));
    (change != ConfigChange::default()).then_some(change)
}

/// `None` if the change has no cautions.
pub(super) fn cautions(change: &ConfigChange) -> Option<String> {
    let action = Action::plain(&Remedy::fix(""));
    let texts = change
        .cautions
        .iter()
        .map(|it| word("the node", Scope::Nodes, |wording| wording.caution(it, &action)));
    (!change.cautions.is_empty()).then(|| texts.collect::<Vec<_>>().join(" "))
}

fn word(nodes: &str, of: Scope, write: impl FnOnce(Wording<'_>) -> String) -> String {
    let medium = Medium::Manual {
        nodes,
        noun: of.singular().unwrap_or("broker"),
    };
    write(Wording::new(&Connection::default(), &[]).for_medium(medium))
}

fn without_cluster<T>(read: impl FnOnce(&ClusterView<'_>) -> T) -> T {
    let snapshot = Snapshot {
        depth: Depth::Stage,
        expected: Expected::default(),
        metric_names: Vec::new(),
        probes: Vec::new(),
    };
    read(&ClusterView::new(&snapshot, &Probe::default()))
}

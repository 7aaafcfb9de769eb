//! The brokers use the settings from `kafka-configs.sh`, and come back with them.

use crate::checks::bearing::Bearing;
use crate::checks::conditions::{Condition, applies, reports_configuration};
use crate::checks::manual_steps::DYNAMIC_SETTINGS;
use crate::checks::notice::{Notice, WarningText};
use crate::checks::remedies::kraft_mode::add_lines;
use crate::checks::remedies::{Pace, Remedy};
use crate::checks::scope::Scope::{ExpectedBrokers, Nodes};
use crate::checks::span::{Moment, Span};
use crate::checks::{Check, Definition, Failure, Severity, check, documentation};
use crate::facts::subject::{Subject, join, list};
use crate::facts::truth::Truth;
use crate::facts::view::ClusterView;
use crate::facts::{SignalResult, measured};
use crate::probe::snapshot::Waiver;
use crate::signals::dynamic_settings::{DROPPED_SETTINGS, MISSING_LINES, is_kraft_broker, missing_lines};

pub(crate) const DYNAMIC_SETTINGS_APPLIED: Check = check(Definition {
    id: "dynamic-settings-applied",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: DROPPED_SETTINGS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "use their dynamic settings",
    passed: "{node} uses its dynamic settings",
    failed: "{node} ignores its dynamic settings{examples}",
    unknown: "can't tell whether {node} uses its dynamic settings",
    because: "A broker that refuses one dynamic setting drops the others, too. With the retention of its file, it can \
        delete records.",
    source: "KAFKA-20890; DescribeConfigs: Synonyms; observed on 3.9.2 and 4.4.0",
    manual_steps: &[DYNAMIC_SETTINGS],
    remedy: Remedy::new(
        "find-refused-setting",
        "Search the log of {nodes} for \"configs could not be applied\". Write the setting that it names into the \
         properties file, and {restart}. Until then, the retention of the file applies.",
    )
    .pace(Pace::InTurn),
})
.when(&SETTINGS_REPORTED)
.or_cheaper(are_causes_known, RESTORE_SETTINGS);

const RESTORE_SETTINGS: Remedy = Remedy::new(
    "restore-dynamic-settings",
    "Add {settings} to the properties file of {nodes}, and {restart}. Until then, the \
     retention of the file applies, which can delete records.",
)
.config(add_lines)
.stops(Pace::InTurn)
.cures(Waiver::DynamicSettingsKept);

/// For a step after which each broker has the mode that it has now.
pub(crate) const DYNAMIC_SETTINGS_KEPT: Check = KEPT.when(&RUNS_KRAFT);
/// For the step from ZooKeeper to KRaft.
pub(crate) const DYNAMIC_SETTINGS_KEPT_IN_KRAFT: Check = KEPT.when(&USES_ZOOKEEPER);

const KEPT: Check = check(Definition {
    id: "dynamic-settings-kept",
    scope: ExpectedBrokers,
    span: Span::Only(Moment::Start),
    assertion: MISSING_LINES.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "keep their dynamic settings",
    passed: "{node} keeps its dynamic settings when it starts",
    failed: "{node} can lose all its dynamic settings when it starts, because server.properties lacks some of them{examples}",
    unknown: "can't tell whether {node} keeps its dynamic settings when it starts",
    because: "A KRaft broker that starts refuses more than twice or less than half the threads of its file, and other \
        advertised listeners. It then drops its other dynamic settings, too, such as the retention.",
    source: "KAFKA-20890; DynamicBrokerConfig.scala; observed on 3.9.2 and 4.4.0",
    manual_steps: &[DYNAMIC_SETTINGS],
    remedy: Remedy::new(
        "add-dynamic-settings",
        "Add {settings} to the properties file of {nodes}. A running broker doesn't report changes of its file, so ask \
         again with --server-properties FILE or --accept dynamic-settings-kept.",
    )
    .config(add_lines),
});

/// The person who accepted might have changed the files of only some brokers.
pub(crate) const DYNAMIC_SETTINGS_UNCONFIRMED: Notice = Notice {
    id: "dynamic-settings-unconfirmed",
    bearing: Bearing::Requirement("dynamic-settings-kept"),
    find: |view, occasion| {
        let nodes = if occasion.nodes.is_empty() { Nodes.resolve(view) } else { occasion.nodes.to_vec() };
        let mut groups: Vec<(Vec<String>, Vec<Subject>)> = Vec::new();
        for node in nodes.into_iter().filter(|_| view.declared.accepted.contains(&Waiver::DynamicSettingsKept)) {
            let lines = missing_lines(view, node).iter().map(|(name, value)| format!("{name}={value}")).collect();
            match groups.iter_mut().find(|(known, _)| *known == lines) {
                Some((_, nodes)) => nodes.push(node),
                None => groups.push((lines, vec![node])),
            }
        }
        let describe = |(lines, nodes): &(Vec<String>, Vec<Subject>)| {
            let (nodes, lines) = (list(nodes), join(lines));
            WarningText::new(
                None,
                format!("before a start in KRaft mode, server.properties of {nodes} must have {lines}"),
            )
        };
        groups.iter().filter(|(lines, _)| !lines.is_empty()).map(describe).collect()
    },
    meaning: "With --accept dynamic-settings-kept, kraft-check assumes that server.properties has these lines. Without \
        them, the broker can lose all its dynamic settings when it starts.",
    manual_steps: &[DYNAMIC_SETTINGS],
    advice: "Make sure that the properties file has the lines before you restart the broker.",
    documentation: documentation::DYNAMIC_SETTINGS,
};

static SETTINGS_REPORTED: Condition = applies("to brokers that respond", reports_configuration);

/// A ZooKeeper broker loads its dynamic settings before it starts any thread.
static RUNS_KRAFT: Condition =
    applies("to KRaft brokers that respond", |view, node| reports_if(is_kraft_broker(view, node), view, node));

static USES_ZOOKEEPER: Condition =
    applies("to ZooKeeper brokers that respond", |view, node| reports_if(!is_kraft_broker(view, node), view, node));

fn reports_if(has_mode: Truth, view: &ClusterView<'_>, node: Subject) -> SignalResult<bool> {
    match node.id() {
        Some(id) if has_mode.is_proven() => reports_configuration(view, Subject::Broker(id)),
        _ => measured(false, None),
    }
}

fn are_causes_known(view: &ClusterView<'_>) -> bool {
    let has_dropped = |node: &Subject| DROPPED_SETTINGS.satisfies(view, *node, |dropped| dropped.value > 0).is_proven();
    let has_cause = |node| is_kraft_broker(view, node).is_proven() && !missing_lines(view, node).is_empty();
    ExpectedBrokers.resolve(view).into_iter().filter(has_dropped).all(has_cause)
}

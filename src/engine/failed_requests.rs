//! What a report says about the probe itself: failed requests, latencies and the cluster id.

use crate::facts::cluster::cluster_ids;
use crate::facts::migration_state::state_is_exact;
use crate::facts::mode::reports_kraft;
use crate::facts::outages::outages;
use crate::facts::subject::{Subject, join, list};
use crate::facts::values::Phase;
use crate::facts::view::ClusterView;
use crate::probe::snapshot::{Error, ErrorKind, Gauge, Node, Scrape};
use crate::report::text::sentence;
use crate::report::{NodeLatency, Problem, Warning};
use crate::rules::purposes::explains_forwarded_refusal;
use crate::rules::security::rights::is_refused_if_forwarded;

/// Warns about requests that failed although the node responds, and about metrics endpoints without a response.
pub(crate) fn request_warnings(problems: &[Problem], view: &ClusterView<'_>) -> Vec<Warning> {
    let mut notes = Vec::new();
    // Denied access to the metadata log doesn't matter if the metrics report the exact migration state.
    let needs_log = !state_is_exact(view);
    for (subject, node) in view.nodes().filter(|(_, node)| node.responds()) {
        // A KRaft broker forwards the request for the quorum to the leader, so a timeout without a leader isn't its
        // fault.
        let awaits_leader = |error: &&Error| {
            reports_kraft(node).is_proven() && error.kind.is_timeout() && view.leadership().seems_lost()
        };
        let common_errors = [
            node.metadata.result.as_ref().err(),
            node.quorum.result.as_ref().err().filter(|error| !awaits_leader(error)),
        ];
        // Older versions of Kafka don't support these requests, which isn't an error.
        let optional_errors = [
            node.cluster.result.as_ref().err(),
            node.configs.result.as_ref().err(),
            node.log
                .result
                .as_ref()
                .err()
                .filter(|error| error.kind != ErrorKind::Denied || needs_log),
            node.topics.result.as_ref().err(),
            node.min_isr.result.as_ref().err(),
            node.eligible_leaders.result.as_ref().err(),
            node.log_ends.result.as_ref().err(),
            node.reassignments.result.as_ref().err(),
            node.log_dirs.result.as_ref().err(),
        ];
        let optional_errors = optional_errors
            .into_iter()
            .flatten()
            .filter(|error| error.kind != ErrorKind::NotListed);
        let errors = common_errors.into_iter().flatten().chain(optional_errors);
        let mut errors: Vec<&Error> = errors.filter(|error| error.kind != ErrorKind::NotAsked).collect();
        if problems.iter().any(|it| explains_forwarded_refusal(it.id)) && is_refused_if_forwarded(node) {
            errors.retain(|error| error.kind != ErrorKind::Denied);
        }
        // Requests have different time limits, so only the first timeout of a node is reported.
        let mut timeouts = 0..;
        errors.retain(|error| !error.kind.is_timeout() || timeouts.next() == Some(0));
        notes.extend(
            errors
                .into_iter()
                .map(|error| (subject, node.endpoint.to_string(), error)),
        );
    }
    let outages = outages(view);
    let is_down = |node: Option<Subject>| outages.iter().any(|outage| node.is_some() && outage.node == node);
    let has_problem = |error: &Error| problems.iter().any(|problem| problem.error.as_ref() == Some(error));
    notes.retain(|(node, _, error)| !is_down(*node) && !has_problem(error));
    let mut scrapes = Vec::new();
    for scrape in &view.probe.scrapes {
        let owner = view.scrape_owner(scrape);
        let is_expected = matches!(owner, Some(Subject::Controller(_)) | None) && view.phase() == Phase::OnZookeeper;
        // A problem doesn't name the URL, so it doesn't replace this warning.
        if let Some(error) = scrape.metrics.result.as_ref().err()
            && !is_expected
            && !is_down(owner)
        {
            scrapes.push((owner, scrape.url.clone(), error));
        }
    }
    grouped(notes, "")
        .chain(grouped(scrapes, "metrics endpoints of "))
        .collect()
}

/// Warns about controllers whose exporter drops the metrics of `KafkaController`. Without these metrics, nothing proves
/// that a controller applies all metadata.
pub(crate) fn missing_metrics(view: &ClusterView<'_>) -> Vec<Warning> {
    let mut failures = Vec::new();
    for scrape in &view.probe.scrapes {
        let Ok(metrics) = &scrape.metrics.result else { continue };
        let Some(owner @ Subject::Controller(_)) = view.scrape_owner(scrape) else {
            continue;
        };
        // Strimzi's agent has only this metric.
        let is_strimzi =
            matches!(&metrics.samples[..], [sample] if sample.name == Gauge::ZkMigrationState.object_name());
        let error = view.gauges.error(scrape, Gauge::MetadataErrorCount);
        if let Some(error) = error.filter(|it| it.kind == ErrorKind::WithoutMetric && !is_strimzi) {
            failures.push((Some(owner), scrape.url.clone(), error));
        }
    }
    grouped(failures, "metrics endpoints of ").collect()
}

/// A node, if its id is known, and its address.
type Place = (Option<Subject>, String);

/// One warning for all nodes with the same error. `prefix` precedes a list of nodes.
fn grouped<'a>(
    failures: Vec<(Option<Subject>, String, &'a Error)>,
    prefix: &'a str,
) -> impl Iterator<Item = Warning> + 'a {
    let mut groups: Vec<(&Error, Vec<Place>)> = Vec::new();
    for (node, address, error) in failures {
        match groups.iter_mut().find(|(other, _)| *other == error) {
            // A node can fail several requests.
            Some((_, group)) if group.contains(&(node, address.clone())) => {}
            Some((_, group)) => group.push((node, address)),
            None => groups.push((error, vec![(node, address)])),
        }
    }
    let to_note = move |(error, group): (&Error, Vec<Place>)| {
        let subject = if let [(node, _)] = group.as_slice() {
            *node
        } else {
            None
        };
        let nodes: Vec<Subject> = group.iter().filter_map(|(node, _)| *node).collect();
        let names = match group.as_slice() {
            [(Some(node), address)] => format!("{node} ({address})"),
            _ if nodes.len() == group.len() => format!("{prefix}{}", list(&nodes)),
            _ => join(&group.into_iter().map(|(_, address)| address).collect::<Vec<_>>()),
        };
        Warning {
            id: error.kind.id(),
            subject,
            message: sentence(format!("{names}: {}", error.message)),
        }
    };
    groups.into_iter().map(to_note)
}

/// Total latency of each node and metrics endpoint, slowest first.
pub(crate) fn latencies(view: &ClusterView<'_>) -> Vec<NodeLatency> {
    let node_latency = |(subject, node): (Option<Subject>, &Node)| {
        let basic_latencies = [
            node.api_versions.latency_us,
            node.metadata.latency_us,
            node.quorum.latency_us,
            node.cluster.latency_us,
        ];
        let content_latencies = [
            node.log.latency_us,
            node.topics.latency_us,
            node.min_isr.latency_us,
            node.reassignments.latency_us,
            node.log_dirs.latency_us,
        ];
        let us = basic_latencies
            .into_iter()
            .chain(content_latencies)
            .fold(node.configs.latency_us, u64::saturating_add);
        let prefix = subject.map_or_else(String::new, |subject| format!("{subject} at "));
        NodeLatency {
            node: format!("{prefix}{}", node.endpoint),
            us,
        }
    };
    let scrape_latency = |scrape: &Scrape| NodeLatency {
        node: scrape.url.clone(),
        us: scrape.metrics.latency_us,
    };
    let mut latencies: Vec<NodeLatency> = view
        .nodes()
        .map(node_latency)
        .chain(view.probe.scrapes.iter().map(scrape_latency))
        .collect();
    latencies.sort_by(|one, other| other.us.cmp(&one.us).then_with(|| one.node.cmp(&other.node)));
    latencies
}

/// `None` if no node reports an id, or if the ids differ.
pub(crate) fn cluster_id(view: &ClusterView<'_>) -> Option<String> {
    let mut ids = cluster_ids(view).keys().copied();
    let first = ids.next()?;
    ids.next().is_none().then(|| first.to_owned())
}

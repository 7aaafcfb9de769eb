//! The acceptances that an answer rests on, and the warnings that repeat them.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::engine::check_result::CheckResult;
use crate::facts::statements::is_given_up;
use crate::facts::subject::{Subject, list};
use crate::facts::view::ClusterView;
use crate::probe::snapshot::{NodeId, Waiver};
use crate::report::text::sentence;
use crate::report::{Finding, Warning};

/// The id of the warning that repeats an acceptance.
pub(crate) const RISK_ACCEPTED: &str = "risk-accepted";

/// A check can fail for every broker of a large cluster.
const FINDINGS_MAX: usize = 3;

/// Each acceptance that changes the answer.
#[derive(Debug, Clone, Default)]
pub(crate) struct Reliance(BTreeMap<Waiver, Effect>);

/// What the answer would report without an acceptance.
#[derive(Debug, Clone, Default)]
struct Effect {
    /// The findings that the acceptance names.
    waived: Vec<Rc<Finding>>,
    /// The first finding that only disappears because the acceptance states a fact.
    consequence: Option<Rc<Finding>>,
}

impl Reliance {
    pub(crate) fn of_results<'a>(results: impl IntoIterator<Item = &'a CheckResult>) -> Self {
        let mut reliance = Self::default();
        for result in results {
            if let Some(acceptance) = result.accepted_by {
                reliance.add(acceptance, Rc::clone(&result.finding));
            }
        }
        reliance
    }

    pub(crate) fn add(&mut self, acceptance: Waiver, finding: Rc<Finding>) {
        let findings = &mut self.0.entry(acceptance).or_default().waived;
        if !findings
            .iter()
            .any(|it| it.id == finding.id && it.subject == finding.subject)
        {
            findings.push(finding);
        }
    }

    pub(crate) fn add_fact(&mut self, acceptance: Waiver, consequence: Option<Rc<Finding>>) {
        let effect = self.0.entry(acceptance).or_default();
        effect.consequence = effect.consequence.take().or(consequence);
    }

    pub(crate) fn acceptances(&self) -> Vec<Waiver> {
        self.0.keys().copied().collect()
    }

    pub(crate) fn warnings(&self, view: &ClusterView<'_>) -> Vec<Warning> {
        let effects = self.0.iter();
        effects
            .flat_map(|(acceptance, effect)| repeat(*acceptance, effect, view))
            .collect()
    }
}

fn repeat(acceptance: Waiver, effect: &Effect, view: &ClusterView<'_>) -> Vec<Warning> {
    match (acceptance, &effect.consequence) {
        (Waiver::BrokerAnswers(_), _) => about_given_up_brokers(acceptance, view),
        (_, Some(finding)) if effect.waived.is_empty() => {
            let clause = format!(
                "without --accept {acceptance}, this would close the gate: {}",
                finding.text
            );
            vec![warning(finding.subject, clause)]
        }
        _ => effect
            .waived
            .chunk_by(|a, b| a.id == b.id)
            .flat_map(about_check)
            .collect(),
    }
}

pub(super) fn brokers_given_up_by(acceptance: Waiver, view: &ClusterView<'_>) -> BTreeSet<NodeId> {
    let mut brokers = view.known_brokers.clone();
    brokers.extend(view.brokers_with_replicas());
    brokers.retain(|id| {
        is_given_up(view, *id) && view.accepted.covering(Waiver::BrokerAnswers(Some(*id))) == Some(acceptance)
    });
    brokers
}

/// The findings would only be symptoms, such as a turn that waits for that broker.
fn about_given_up_brokers(acceptance: Waiver, view: &ClusterView<'_>) -> Vec<Warning> {
    let warn = |broker| {
        warning(
            broker,
            format!("{broker} doesn't respond (accepted), so it counts as stopped"),
        )
    };
    let brokers = brokers_given_up_by(acceptance, view).into_iter();
    brokers.map(Subject::Broker).map(warn).collect()
}

fn about_check(findings: &[Rc<Finding>]) -> Vec<Warning> {
    let (first, further) = findings.split_at(findings.len().min(FINDINGS_MAX));
    let repeat = |finding: &Rc<Finding>| warning(finding.subject, format!("{} (accepted)", finding.text));
    let mut warnings: Vec<Warning> = first.iter().map(repeat).collect();
    if let Some(finding) = further.first() {
        let nodes: Vec<Subject> = further.iter().map(|it| it.subject).collect();
        let clause = format!("the acceptance also covers {} of {}", finding.id, list(&nodes));
        warnings.push(warning(Subject::Cluster, clause));
    }
    warnings
}

fn warning(subject: Subject, clause: String) -> Warning {
    Warning {
        id: RISK_ACCEPTED,
        subject: subject.id().map(|_| subject),
        message: sentence(clause),
    }
}

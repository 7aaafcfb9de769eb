//! Compares the value of a signal with the value that a check requires.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use crate::facts::assertion::Assertion;
use crate::facts::evidence::Evidence;
use crate::facts::listed::Listed;
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, ClusterMatch, Millis, QuorumRole, ReportedController, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::{Measurement, Signal, Test, is_hidden};
use crate::probe::snapshot::{Error, ErrorKind};
use crate::report::Value;

#[derive(Default)]
pub(crate) struct Outcome {
    /// `None` if the value is unknown or its bounds are too wide.
    pub(crate) holds: Option<bool>,
    pub(crate) expected: Option<Value>,
    pub(crate) observed: Option<Value>,
    /// The observed value as text.
    pub(crate) value: String,
    /// The first few items behind the value, such as ` (a, b and 3 more)`.
    pub(crate) examples: String,
    pub(crate) topics: BTreeSet<Arc<str>>,
    pub(crate) listed: Option<Arc<Listed>>,
    /// Why the value is unknown.
    pub(crate) error: Option<Error>,
    pub(crate) evidence: Option<Evidence>,
    /// Whether an unknown value exists, but can't be read now.
    pub(crate) is_hidden: bool,
}

impl Outcome {
    pub(crate) fn reason(&self) -> &str {
        self.error.as_ref().map_or("", |error| &error.message)
    }

    pub(crate) fn error_kind(&self) -> Option<ErrorKind> {
        self.error.as_ref().map(|error| error.kind)
    }
}

pub(crate) fn compare(assertion: &Assertion, view: &ClusterView<'_>, subject: Subject) -> Outcome {
    match assertion {
        Assertion::NotAll(conditions) => compare_all(conditions, view, subject),
        Assertion::Truth(signal, test) => compare_signal(signal, test, view, subject),
        Assertion::Broker(signal, test) => compare_signal(signal, test, view, subject),
        Assertion::State(signal, test) => compare_signal(signal, test, view, subject),
        Assertion::QuorumRole(signal, test) => compare_signal(signal, test, view, subject),
        Assertion::ClusterMatch(signal, test) => compare_signal(signal, test, view, subject),
        Assertion::Controller(signal, test) => compare_signal(signal, test, view, subject),
        Assertion::Count(signal, test) => compare_signal(signal, test, view, subject),
        Assertion::Lag(signal, test) => compare_signal(signal, test, view, subject),
    }
}

/// Evaluates the conditions of a guard. One false condition rules the danger out, even if others are unknown.
fn compare_all(conditions: &[Assertion], view: &ClusterView<'_>, subject: Subject) -> Outcome {
    let mut all = Outcome {
        holds: Some(false),
        ..Outcome::default()
    };
    for condition in conditions {
        let one = compare(condition, view, subject);
        // Brokers list only live brokers, so a broker without an address is down.
        let is_down = one.error_kind() == Some(ErrorKind::NoAddress) && matches!(condition, Assertion::Broker(..));
        match one.holds {
            Some(false) => {
                return Outcome {
                    holds: Some(true),
                    ..all
                };
            }
            Some(true) => {
                all.evidence = all.evidence.or(one.evidence);
                all.examples.push_str(&one.examples);
                all.topics.extend(one.topics);
            }
            None => {
                all.holds = None;
                if !all.is_hidden && (one.is_hidden || is_down) {
                    (all.is_hidden, all.error) = (true, one.error);
                }
            }
        }
    }
    all
}

trait ReportValue: Copy + PartialOrd + fmt::Display + 'static {
    /// Machine-readable form, with names in snake case.
    fn value(self) -> Value;
}

fn compare_signal<T: ReportValue>(
    signal: &Signal<T>,
    test: &Test<T>,
    view: &ClusterView<'_>,
    subject: Subject,
) -> Outcome {
    let (Test::Is(expected) | Test::LowerBoundIs(expected) | Test::AtLeast(expected) | Test::AtMost(expected)) = *test;
    let expected = Some(expected.value());
    match signal.read(view, subject) {
        Ok(measurement) => {
            let holds = measurement.passes(*test);
            let error = if holds.is_none() {
                measurement.upper.as_ref().map(|(_, error)| error)
            } else {
                None
            };
            Outcome {
                holds,
                expected,
                observed: (measurement.upper.is_none() || holds.is_some()).then(|| measurement.value.value()),
                value: value_text(&measurement),
                examples: format_examples(&measurement),
                error: holds
                    .is_none()
                    .then(|| error.cloned().unwrap_or(Error::new(ErrorKind::NotAsked, ""))),
                is_hidden: error.is_some_and(|error| is_hidden(error.kind)),
                evidence: measurement.evidence,
                topics: measurement.topics,
                listed: measurement.listed,
            }
        }
        Err(unavailable) => Outcome {
            expected,
            is_hidden: is_hidden(unavailable.error.kind),
            error: Some(unavailable.error),
            evidence: unavailable.evidence,
            ..Outcome::default()
        },
    }
}

/// Formats the first few examples, such as ` (a, b, c and 3 more)`.
fn format_examples<T: ReportValue>(measurement: &Measurement<T>) -> String {
    /// As in `orders-2 without a leader`.
    const NAME_WORDS_MAX: usize = 4;
    if measurement.examples.is_empty() {
        return String::new();
    }
    let remaining = match measurement.value.value() {
        Value::Number(total) => total.saturating_sub(u64::try_from(measurement.examples.len()).unwrap_or(u64::MAX)),
        Value::Bool(_) | Value::Name(_) | Value::Millis(_) => 0,
    };
    let suffix = match measurement.examples.as_slice() {
        _ if remaining == 0 => String::new(),
        // After a clause, "and 2 more" would seem to continue its last word.
        [clause] if clause.split(' ').count() > NAME_WORDS_MAX => format!("; {} cases in total", remaining + 1),
        _ => format!(" and {remaining} more"),
    };
    format!(" ({}{suffix})", measurement.examples.join(", "))
}

fn value_text<T: ReportValue>(measurement: &Measurement<T>) -> String {
    let is_lower_bound = measurement.upper.is_some() && matches!(measurement.value.value(), Value::Number(_));
    format!("{}{}", if is_lower_bound { "at least " } else { "" }, measurement.value)
}

impl ReportValue for bool {
    fn value(self) -> Value {
        Value::Bool(self)
    }
}

impl ReportValue for u64 {
    fn value(self) -> Value {
        Value::Number(self)
    }
}

impl ReportValue for Millis {
    fn value(self) -> Value {
        Value::Millis(self.0)
    }
}

macro_rules! report_by_name {
    ($($signal_type:ty),+) => {
        $(impl ReportValue for $signal_type {
            fn value(self) -> Value {
                Value::Name(self.into())
            }
        })+
    };
}

report_by_name!(
    BrokerMode,
    ZkMigrationState,
    ReportedController,
    ClusterMatch,
    QuorumRole
);

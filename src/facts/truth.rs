//! Three-valued logic. An unknown fact leaves the result unknown, unless the other facts decide.

use std::ops::Not;

use crate::facts::{Known, Measurement, SignalResult, Test, Unavailable, measured, unknown};
use crate::probe::snapshot::ErrorKind;

/// A fact that can be unknown. It has no conversion to `bool`, so each caller says what unknown means for its rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub enum Truth {
    False,
    Unknown,
    True,
}

impl Truth {
    pub fn is_proven(self) -> bool {
        self == Self::True
    }

    pub fn may_be(self) -> bool {
        self != Self::False
    }

    pub fn is_ruled_out(self) -> bool {
        self == Self::False
    }

    /// `None` if unknown.
    pub(crate) fn into_known(self) -> Option<bool> {
        (self != Self::Unknown).then_some(self == Self::True)
    }

    /// Unknown if the value is unknown.
    pub(crate) fn of<T>(value: Known<T>, test: impl FnOnce(T) -> bool) -> Self {
        value.ok().map(test).into()
    }

    /// True with the evidence, and unknown without it, because its absence proves nothing.
    pub(crate) fn proven_if(has_evidence: bool) -> Self {
        if has_evidence { Self::True } else { Self::Unknown }
    }

    pub(crate) fn or(self, other: impl FnOnce() -> Self) -> Self {
        match self {
            Self::True => self,
            Self::Unknown => Self::proven_if(other().is_proven()),
            Self::False => other(),
        }
    }

    pub(crate) fn and(self, other: impl FnOnce() -> Self) -> Self {
        !(!self).or(|| !other())
    }

    pub(crate) fn any(facts: impl IntoIterator<Item = Self>) -> Self {
        let mut result = Self::False;
        for fact in facts {
            match fact {
                Self::True => return fact,
                Self::Unknown => result = fact,
                Self::False => {}
            }
        }
        result
    }

    pub(crate) fn all(facts: impl IntoIterator<Item = Self>) -> Self {
        !Self::any(facts.into_iter().map(Not::not))
    }
}

impl Not for Truth {
    type Output = Self;

    fn not(self) -> Self {
        match self {
            Self::False => Self::True,
            Self::Unknown => self,
            Self::True => Self::False,
        }
    }
}

impl From<bool> for Truth {
    fn from(fact: bool) -> Self {
        if fact { Self::True } else { Self::False }
    }
}

impl From<Option<bool>> for Truth {
    fn from(fact: Option<bool>) -> Self {
        fact.map_or(Self::Unknown, Self::from)
    }
}

/// Logical or. Returns the first true fact with its evidence and examples.
pub(crate) fn any(facts: impl IntoIterator<Item = SignalResult<bool>>) -> SignalResult<bool> {
    decide(facts, true)
}

/// Logical and. Returns the first false fact with its evidence and examples.
pub(crate) fn all(facts: impl IntoIterator<Item = SignalResult<bool>>) -> SignalResult<bool> {
    decide(facts, false)
}

pub(crate) fn not(fact: SignalResult<bool>) -> SignalResult<bool> {
    fact.map(|fact| Measurement {
        value: !fact.value,
        ..fact
    })
}

fn decide(facts: impl IntoIterator<Item = SignalResult<bool>>, decisive: bool) -> SignalResult<bool> {
    let mut result = measured(!decisive, None);
    for fact in facts {
        match (&result, fact) {
            (_, Ok(fact)) if fact.value == decisive => return Ok(fact),
            (Ok(known), Ok(fact)) if known.evidence.is_none() => result = Ok(fact),
            (Ok(_), Err(failure)) => result = Err(failure),
            // Retrying doesn't help while a permission is missing, so a person must know.
            (Err(known), Err(failure)) if is_denied(&failure) && !is_denied(known) => result = Err(failure),
            _ => {}
        }
    }
    result
}

fn is_denied(unavailable: &Unavailable) -> bool {
    unavailable.error.kind.is_access_denied()
}

/// Unknown if only a part of the possible values passes the test.
pub(super) fn passes<T: Copy + PartialOrd>(measurement: Measurement<T>, test: Test<T>) -> SignalResult<bool> {
    match measurement.passes(test) {
        Some(passes) => Ok(Measurement::new(passes, measurement.evidence).with_examples(measurement.examples)),
        None => match measurement.upper {
            Some((_, error)) => Err(Box::new(Unavailable {
                error,
                evidence: measurement.evidence,
            })),
            None => unknown(
                ErrorKind::Internal,
                "internal error in kraft-check",
                measurement.evidence,
            ),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fact(value: Option<bool>) -> SignalResult<bool> {
        value.map_or_else(
            || unknown(ErrorKind::TimedOut, "no answer", None),
            |value| measured(value, None),
        )
    }

    fn value(result: SignalResult<bool>) -> Option<bool> {
        result.ok().map(|fact| fact.value)
    }

    #[test]
    fn an_unknown_fact_leaves_the_result_unknown_unless_another_one_decides() {
        let values = [Some(true), Some(false), None];
        for (one, other) in values.into_iter().flat_map(|one| values.map(|other| (one, other))) {
            let known = one.zip(other);
            let either = if one == Some(true) || other == Some(true) {
                Some(true)
            } else {
                known.map(|_| false)
            };
            let both = if one == Some(false) || other == Some(false) {
                Some(false)
            } else {
                known.map(|_| true)
            };
            assert_eq!(value(any([fact(one), fact(other)])), either, "{one:?} or {other:?}");
            assert_eq!(value(all([fact(one), fact(other)])), both, "{one:?} and {other:?}");
        }
        assert_eq!(
            (value(any([])), value(all([])), value(not(fact(None)))),
            (Some(false), Some(true), None)
        );
    }

    #[test]
    fn a_missing_permission_is_the_first_reason() {
        let denied = || unknown(ErrorKind::Denied, "this user lacks Describe", None);
        for facts in [[fact(None), denied()], [denied(), fact(None)]] {
            assert_eq!(any(facts).expect_err("unknown").error.kind, ErrorKind::Denied);
        }
    }

    #[test]
    fn unknown_only_vanishes_if_the_other_fact_decides() {
        let ordered = [Truth::False, Truth::Unknown, Truth::True];
        for (i, one) in ordered.into_iter().enumerate() {
            assert_eq!(!one, ordered[2 - i]);
            for (j, other) in ordered.into_iter().enumerate() {
                assert_eq!([one.and(|| other), Truth::all([one, other])], [ordered[i.min(j)]; 2]);
                assert_eq!([one.or(|| other), Truth::any([one, other])], [ordered[i.max(j)]; 2]);
            }
        }
    }
}

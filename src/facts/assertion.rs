//! A signal with the test that its value must pass. The methods of [`Signal`] build it, such as
//! `HAS_REPLICAS.is(false)`.

use std::fmt;

use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::{BrokerMode, ClusterMatch, Millis, QuorumRole, ReportedController, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::{Signal, SignalResult, Test, truth};

/// Defines a variant and the methods for each type of signal. A `const fn` can't be generic over these types.
macro_rules! assertions {
    ($($variant:ident($value:ty)),+) => {
        #[derive(Debug, Clone, Copy)]
        pub enum Assertion {
            /// The assertion of a guard: a danger exists if all of these hold for one subject.
            NotAll(&'static [Assertion]),
            $($variant(Signal<$value>, Test<$value>)),+
        }

        $(impl Signal<$value> {
            pub const fn is(self, value: $value) -> Assertion {
                Assertion::$variant(self, Test::Is(value))
            }

            pub const fn at_least(self, value: $value) -> Assertion {
                Assertion::$variant(self, Test::AtLeast(value))
            }

            pub const fn at_most(self, value: $value) -> Assertion {
                Assertion::$variant(self, Test::AtMost(value))
            }

            /// Compares only the lower bound. Guards use this, so they also trigger if the upper bound is unknown.
            pub const fn lower_bound_is(self, value: $value) -> Assertion {
                Assertion::$variant(self, Test::LowerBoundIs(value))
            }
        })+

        impl Assertion {
            /// Unknown if only a part of the signal's possible values passes the test.
            pub(crate) fn holds(self, view: &ClusterView<'_>, subject: Subject) -> SignalResult<bool> {
                match self {
                    Self::NotAll(conditions) => truth::not(truth::all(conditions.iter().map(|it| it.holds(view, subject)))),
                    $(Self::$variant(signal, test) => truth::passes(signal.read(view, subject)?, test)),+
                }
            }
        }

        impl fmt::Display for Assertion {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    Self::NotAll(conditions) => {
                        let conditions: Vec<String> = conditions.iter().map(ToString::to_string).collect();
                        write!(f, "not {}", conditions.join(" and "))
                    }
                    Self::Truth(signal, Test::Is(true)) => f.write_str(signal.label),
                    $(Self::$variant(signal, test) => write!(f, "{} is {test}", signal.label)),+
                }
            }
        }
    };
}

assertions! {
    Truth(bool), Count(u64), Lag(Millis), Broker(BrokerMode), State(ZkMigrationState), QuorumRole(QuorumRole),
    ClusterMatch(ClusterMatch), Controller(ReportedController)
}

impl Assertion {
    pub(crate) fn truth(self, view: &ClusterView<'_>, subject: Subject) -> Truth {
        Truth::of(self.holds(view, subject), |holds| holds.value)
    }

    /// The parts of the assertion, or the assertion itself.
    pub fn conditions(&self) -> &[Self] {
        if let Self::NotAll(conditions) = self {
            conditions
        } else {
            std::slice::from_ref(self)
        }
    }
}

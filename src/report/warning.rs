//! The kinds of warnings about the settings of kraft-check. Warnings about the cluster come from notices.

use strum::{EnumIter, IntoEnumIterator, IntoStaticStr};

use crate::kafka::client_properties::notes::PropertyWarning;
use crate::report::Warning;

#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum SettingsWarning {
    /// `./kraft-check.toml` sets a key that only counts in a file named with `--config`.
    KeyIgnored,
    /// A `KRAFT_CHECK_` variable matches no setting.
    VariableIgnored,
    /// Two clusters of the config file have the same cluster id.
    ClusterRepeated,
    /// `-b` names a broker of a cluster in the config file, whose login then doesn't apply.
    LoginBypassed,
    /// A long duration was given as a number without a unit, which means seconds.
    PauseWithoutUnit,
    #[strum(transparent)]
    Properties(PropertyWarning),
}

impl SettingsWarning {
    pub fn all() -> impl Iterator<Item = Self> {
        let own_kinds = Self::iter().filter(|kind| !matches!(kind, Self::Properties(_)));
        own_kinds.chain(PropertyWarning::iter().map(Self::Properties))
    }

    pub fn id(self) -> &'static str {
        self.into()
    }

    /// These warnings are about how kraft-check asks, so no step changes anything about them.
    pub(crate) fn with(self, message: String) -> Warning {
        Warning {
            id: self.id(),
            subject: None,
            message,
        }
    }
}

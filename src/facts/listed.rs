//! The list for which the acceptance of a loss is valid.

use std::collections::BTreeSet;

use crate::probe::snapshot::ShortCode;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listed {
    pub(crate) code: ShortCode,
    /// Every item, in the words of an answer. Empty if the finding always names all.
    pub(crate) names: Vec<String>,
}

impl Listed {
    /// People keep the code in their automation, so the keys must be free of our wording. Their order doesn't count.
    pub(crate) fn new(keys: impl IntoIterator<Item = impl ToString>, names: &[impl ToString]) -> Self {
        let keys = BTreeSet::from_iter(keys.into_iter().map(|key| key.to_string()));
        Self {
            code: ShortCode::of(&Vec::from_iter(keys).join("\n")),
            names: names.iter().map(ToString::to_string).collect(),
        }
    }
}

//! Names that somebody has chosen freely, such as client ids, users and racks.

use std::borrow::Cow;

/// Quotes a name unless it is one plain word, so that it can't pass for a part of the sentence around it.
pub(crate) fn quoted(name: &str) -> Cow<'_, str> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "*+,-./:=@_".contains(c);
    if !name.is_empty() && name.chars().all(is_plain) {
        return name.into();
    }
    format!("\"{}\"", name.replace('\\', "\\\\").replace('"', "\\\"")).into()
}

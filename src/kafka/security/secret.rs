//! Prevents secrets from appearing in output.

use std::fmt;

pub const MASK: &str = "***";
/// A property is secret if its key contains one of these words.
pub const SECRET_WORDS: [&str; 4] = ["password", "secret", "token", "jaas"];

/// A password, token or key. Debug output is masked.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Never print or log the returned text.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(MASK)
    }
}

/// Masks the user info and all query values of URLs in the text. An @ in the path masks more than necessary.
pub fn redact_url(text: &str) -> String {
    let mut parts = text.split("://").peekable();
    let mut redacted = parts.next().unwrap_or_default().to_owned();
    while let Some(part) = parts.next() {
        redacted.push_str("://");
        // In `1=http://a,2=http://b`, the end of this part belongs to the next URL.
        let next_url = part
            .rsplit_once(',')
            .filter(|(_, start)| parts.peek().is_some() && is_start_of_url(start));
        let (part, next_url) = next_url.map_or((part, None), |(part, start)| (part, Some(start)));
        let (address, query) = part
            .split_once('?')
            .map_or((part, None), |(address, query)| (address, Some(query)));
        match address.rsplit_once('@') {
            Some((_, rest)) => redacted.extend([MASK, "@", rest]),
            None => redacted.push_str(address),
        }
        let values = query.into_iter().flat_map(|query| query.split('&')).enumerate();
        for (index, value) in values {
            redacted.push(if index == 0 { '?' } else { '&' });
            match value.split_once('=') {
                Some((name, _)) => redacted.extend([name, "=", MASK]),
                None => redacted.push_str(MASK),
            }
        }
        redacted.extend(next_url.into_iter().flat_map(|start| [",", start]));
    }
    redacted
}

/// Whether the text is `ID=http` or `ID=https`.
fn is_start_of_url(text: &str) -> bool {
    let id = text.strip_suffix("=http").or_else(|| text.strip_suffix("=https"));
    id.is_some_and(|id| !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_digit()))
}

/// A missing line end or a stray backslash appends the next line to a value. A URL can contain a password.
pub(crate) fn embeds_secret(value: &str) -> bool {
    let lowercase = value.to_ascii_lowercase();
    let before_equals = lowercase.rsplit_once('=').map_or("", |(before, _)| before);
    let has_login = |url: &str| {
        url.split(['/', ','])
            .next()
            .is_some_and(|authority| authority.contains('@'))
    };
    SECRET_WORDS
        .iter()
        .chain(&[".key"])
        .any(|word| before_equals.contains(word))
        || value.split("://").skip(1).any(has_login)
}

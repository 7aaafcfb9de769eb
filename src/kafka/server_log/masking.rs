//! Removes secrets from the text of a log: those of the node's file, and values that look like secrets.
//!
//! Kafka hides the values of passwords, but its errors about a malformed line quote parts of that line.

use std::cmp::Reverse;

use crate::kafka::client_properties::keys::is_secret;
use crate::kafka::security::secret::{MASK, SECRET_WORDS, Secret, redact_url};

/// The texts around a part of a login in the errors of `JaasConfig.java`, `ConfigFile.java` and `ConfigDef.java`, and
/// the beginnings of a PEM section and of a JWT. If the second text is empty or missing, the whole rest is masked.
const SURROUNDINGS: [(&str, &str); 8] = [
    ("not specified for key '", "' in JAAS config"),
    ("control flag '", "' in JAAS config"),
    ("Invalid control flag, ", ""),
    (", found [", "]"),
    (", read [", "]"),
    ("LoginModule required ", ""),
    ("-----BEGIN", ""),
    (" eyJ", ""),
];
/// A shorter secret, such as `kafka`, is only masked as a whole word. The gaps in class names would reveal it.
const DISTINCT_LENGTH: usize = 8;

#[derive(Debug, Default)]
pub struct Secrets(Vec<Secret>);

impl Secrets {
    /// Collects the secrets in the names and values of a node's settings.
    pub fn of(settings: impl IntoIterator<Item = (String, String)>) -> Self {
        let mut secrets = Vec::new();
        for (name, value) in settings {
            let options = secret_assignments(&value).filter_map(|start| option_value(value.get(start..)?));
            secrets.extend(options.map(Secret::new));
            secrets.extend(is_secret(&name).then(|| Secret::new(value)));
        }
        secrets.retain(|secret| !secret.expose().is_empty());
        // One secret can contain another.
        secrets.sort_by_key(|secret| Reverse(secret.expose().len()));
        secrets.dedup();
        Self(secrets)
    }

    pub(super) fn mask(&self, text: &str) -> String {
        let mut text = text.split(' ').map(redact_url).collect::<Vec<_>>().join(" ");
        for (before, after) in SURROUNDINGS {
            text = mask_between(text, before, after);
        }
        if has_invalid_secret(&text) {
            text = mask_between(text, "Invalid value ", " for configuration ");
        }
        // A value can contain blanks and quotes, so nothing shows where it ends.
        let first_value = secret_assignments(&text).chain(words_after_hint(&text)).min();
        if let Some(start) = first_value {
            text.replace_range(start.., MASK);
        }
        self.0
            .iter()
            .fold(text, |text, secret| mask_value(&text, secret.expose()))
    }
}

fn mask_between(text: String, before: &str, after: &str) -> String {
    let Some((head, rest)) = text.split_once(before) else {
        return text;
    };
    let tail = rest.rfind(after).and_then(|end| rest.get(end..));
    [head, before, MASK, tail.unwrap_or_default()].concat()
}

fn has_invalid_secret(text: &str) -> bool {
    let mut settings = text.split(" for configuration ").skip(1);
    settings.any(|rest| rest.split([':', ' ']).next().is_some_and(is_secret))
}

/// The position of each value in `NAME=VALUE` or `"NAME":VALUE`, if the name is that of a secret or of a PLAIN user.
fn secret_assignments(text: &str) -> impl Iterator<Item = usize> {
    text.match_indices(['=', ':']).filter_map(|(position, sign)| {
        let before = text.get(..position)?.trim_end();
        let before = if sign == ":" { before.strip_suffix('"')? } else { before };
        let name = before.rsplit(|it| !is_in_name(it)).next()?;
        (is_secret(name) || name.starts_with("user_")).then_some(position + 1)
    })
}

/// The position of each word that follows `password:`, `--password` or the scheme of an HTTP login.
fn words_after_hint(text: &str) -> impl Iterator<Item = usize> {
    let mut position = 0;
    let mut previous = "";
    text.split_inclusive(' ').filter_map(move |word| {
        position += word.len();
        // `ConfigDef.java` puts its reason after the name of the setting.
        let is_setting = std::mem::replace(&mut previous, word) == "configuration ";
        (position < text.len() && !is_setting && is_hint(word.trim_end())).then_some(position)
    })
}

fn is_hint(word: &str) -> bool {
    let word = word.trim_start_matches(['"', '\'', '[', '(']);
    let name = word.strip_suffix(':').or_else(|| word.strip_prefix("--"));
    let name = name.unwrap_or_default().to_ascii_lowercase();
    // The name of an exception can contain these words, but doesn't end with one.
    matches!(word, "Basic" | "Bearer") || SECRET_WORDS.iter().any(|secret| name.ends_with(secret))
}

/// The value of a JAAS option, from the text after its equals sign.
fn option_value(rest: &str) -> Option<&str> {
    let rest = rest.trim_start();
    match rest.chars().next()? {
        quote @ ('"' | '\'') => rest.split(quote).nth(1),
        _ => rest.split([' ', ';', '=']).next(),
    }
}

fn mask_value(text: &str, secret: &str) -> String {
    if secret.len() >= DISTINCT_LENGTH || !secret.chars().all(is_in_name) {
        return text.replace(secret, MASK);
    }
    let is_in_word = |it: char| is_in_name(it) || it == '/';
    let mask_word = |piece: &str| match piece.strip_prefix(secret) {
        Some(end) if !end.trim_start_matches('.').contains(is_in_word) => [MASK, end].concat(),
        _ => piece.to_owned(),
    };
    text.split_inclusive(|it| !is_in_word(it)).map(mask_word).collect()
}

fn is_in_name(character: char) -> bool {
    character.is_alphanumeric() || "._-".contains(character)
}

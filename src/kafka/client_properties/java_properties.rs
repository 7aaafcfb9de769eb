//! Parser for Java `.properties` files, compatible with `java.util.Properties`.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::iter::{Peekable, from_fn};
use std::str::Chars;

/// If a key occurs more than once, the last value wins, as in Java.
pub type Properties = BTreeMap<String, String>;

/// This error is typical for a Windows path, such as `C:\users`.
const NO_ESCAPE: &str = "invalid \\u escape, which must have four hexadecimal digits. In a path, write \\\\ or /";

/// `java.util.Properties` reads files as ISO-8859-1.
pub fn latin1(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

/// Reverses [`latin1`] for text that was saved as UTF-8. Returns `None` if this makes no difference.
pub(crate) fn as_utf8(text: &str) -> Option<String> {
    if text.is_ascii() {
        return None;
    }
    let bytes: Option<Vec<u8>> = text.chars().map(|c| u8::try_from(c).ok()).collect();
    String::from_utf8(bytes?).ok()
}

/// An invalid `\u` escape is the only possible error.
pub fn parse(text: &str) -> Result<Properties, String> {
    let mut rest = text.chars().peekable();
    let lines = from_fn(|| logical_line(&mut rest));
    let mut properties: BTreeMap<Vec<u16>, Vec<u16>> = BTreeMap::new();
    for line in lines {
        let (key, value) = split(&line);
        let invalid = || no_escape(key);
        properties.insert(
            unescaped(key).ok_or_else(invalid)?,
            unescaped(value).ok_or_else(invalid)?,
        );
    }
    // Decoded last, so that an unpaired surrogate in an overwritten value isn't an error.
    let decode = |(key, value): (&Vec<u16>, &Vec<u16>)| {
        let invalid = |_| no_escape(&String::from_utf16_lossy(key));
        Ok((
            String::from_utf16(key).map_err(invalid)?,
            String::from_utf16(value).map_err(invalid)?,
        ))
    };
    properties.iter().map(decode).collect()
}

/// Names the key only if it looks like a key, because any other text could be part of a secret.
fn no_escape(key: &str) -> String {
    let is_key = key.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
    if is_key {
        format!("{key}: {NO_ESCAPE}")
    } else {
        NO_ESCAPE.to_owned()
    }
}

/// Names the line that ends the value of `key` too early: the next line continues the text.
pub(crate) fn broken_value(text: &str, key: &str) -> Option<String> {
    let is_continued = |line: &str| line.chars().rev().take_while(|c| *c == '\\').count() % 2 == 1;
    let mut lines = text
        .lines()
        .enumerate()
        .skip_while(|(_, line)| !line.trim_start().starts_with(key));
    let (index, last) = lines.find(|(_, line)| !is_continued(line))?;
    let next = lines.next().map(|(_, line)| line.trim_end())?;
    if !next.ends_with(';') && !is_continued(next) {
        return None;
    }
    let reason = if is_continued(last.trim_end()) {
        "has a blank after the backslash"
    } else {
        "needs a backslash at its end"
    };
    Some(format!("line {} {reason}", index + 1))
}

/// Joins continuation lines, and skips comments and blank lines.
/// A lone backslash at the end of the file returns an empty line, which Java reads as an empty key.
fn logical_line(rest: &mut Peekable<Chars<'_>>) -> Option<String> {
    let mut line = String::new();
    loop {
        while rest.next_if(|c| is_blank(*c)).is_some() {}
        if line.is_empty() && rest.next_if(|c| matches!(c, '#' | '!')).is_some() {
            while rest.next_if(|c| !is_end(*c)).is_some() {}
        }
        let mut is_escaped = false;
        while let Some(c) = rest.next_if(|c| !is_end(*c)) {
            is_escaped = c == '\\' && !is_escaped;
            line.push(c);
        }
        let end = rest.next();
        if is_escaped {
            line.pop();
            if end.is_none() || rest.peek().is_none() {
                return Some(line);
            }
            if end == Some('\r') {
                rest.next_if_eq(&'\n');
            }
            continue;
        }
        match end {
            _ if !line.is_empty() => return Some(line),
            None => return None,
            Some(_) => {}
        }
    }
}

/// Splits at the first unescaped blank, `=` or `:`. Both parts still contain their escapes.
fn split(line: &str) -> (&str, &str) {
    let mut is_escaped = false;
    let end = line.find(|c| {
        let is_key_end = !is_escaped && (is_blank(c) || is_separator(c));
        is_escaped = c == '\\' && !is_escaped;
        is_key_end
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    let rest = rest.trim_start_matches(is_blank);
    (
        key,
        rest.strip_prefix(is_separator)
            .unwrap_or(rest)
            .trim_start_matches(is_blank),
    )
}

/// Returns UTF-16 code units, because a character can consist of two `\u` escapes. Returns `None` for an invalid `\u`
/// escape.
fn unescaped(text: &str) -> Option<Vec<u16>> {
    let mut units: Vec<u16> = Vec::with_capacity(text.len());
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        let c = if c == '\\' { rest.next() } else { None }.map_or((c, false), |next| (next, true));
        let c = match c {
            ('u', true) => {
                let digits: String = rest.by_ref().take(4).collect();
                let is_number = digits.len() == 4 && digits.chars().all(|c| c.is_ascii_hexdigit());
                if !is_number {
                    return None;
                }
                units.push(u16::from_str_radix(&digits, 16).ok()?);
                continue;
            }
            ('t', true) => '\t',
            ('n', true) => '\n',
            ('r', true) => '\r',
            ('f', true) => '\u{c}',
            (c, _) => c,
        };
        units.extend_from_slice(c.encode_utf16(&mut [0; 2]));
    }
    Some(units)
}

fn is_blank(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\u{c}')
}

fn is_end(c: char) -> bool {
    matches!(c, '\n' | '\r')
}

fn is_separator(c: char) -> bool {
    matches!(c, '=' | ':')
}

//! The regular expressions in the rules that name a user, with the meaning that Java gives them.

use std::sync::LazyLock;

use regex_lite::{Captures, Regex};

/// The syntax that means the same in Java and in `regex-lite`.
static COMMON_SYNTAX: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let escape = r"\\(?:[dDwWsS]|[^A-Za-z0-9<>])";
    let class = format!(r"\[\^?(?:{escape}|[^\\\[\]&~])+\]");
    let quantifier = r"(?:[*+?]|\{\d{1,3}(?:,\d{0,3})?\})\??";
    let repeatable = format!(r"{escape}|{class}|[^\\\[\]{{}}()|^$*+?]");
    // In a repeated group, the two choose different parts.
    let other = r"\((?:\?:|\?i:|\?i\))?|\)\??|[|^$]";
    Regex::new(&format!("^(?:(?:{repeatable})(?:{quantifier})?|{other})*$")).ok()
});

pub(crate) struct JavaRegex {
    part: Regex,
    whole: Regex,
}

impl JavaRegex {
    /// `None` if only Java can tell what the pattern means, or whether it is valid.
    pub(crate) fn new(pattern: &str) -> Option<Self> {
        if !COMMON_SYNTAX.as_ref()?.is_match(pattern) {
            return None;
        }
        Some(Self {
            part: Regex::new(pattern).ok()?,
            whole: Regex::new(&format!("^(?:{pattern})$")).ok()?,
        })
    }

    /// `Matcher.matches`.
    pub(crate) fn matches(&self, text: &str) -> bool {
        self.whole.is_match(text)
    }

    /// Replaces at most `limit` matches. `None` if the replacement refers to a group that the pattern lacks.
    pub(crate) fn replace(&self, text: &str, replacement: &str, limit: usize) -> Option<String> {
        let mut result = String::new();
        let mut copied = 0;
        let mut start = 0;
        for _ in 0..limit {
            let Some(groups) = self.part.captures_at(text, start) else {
                break;
            };
            let found = groups.get(0)?;
            result.push_str(text.get(copied..found.start())?);
            result.push_str(&expand(replacement, &groups)?);
            copied = found.end();
            // Unlike Rust, Java also finds an empty match right after a longer one.
            start = match text.get(copied..)?.chars().next() {
                _ if !found.is_empty() => copied,
                Some(next) => copied + next.len_utf8(),
                None => break,
            };
        }
        Some(result + text.get(copied..)?)
    }
}

/// The number after `$` has as many digits as still name a group (`Matcher.appendReplacement`).
fn expand(replacement: &str, groups: &Captures<'_>) -> Option<String> {
    let with_digit = |number: usize, digit: &char| {
        let number = number * 10 + usize::try_from(digit.to_digit(10)?).ok()?;
        (number < groups.len()).then_some(number)
    };
    let mut result = String::new();
    let mut rest = replacement.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            '\\' => result.push(rest.next()?),
            '$' => {
                let mut number = with_digit(0, &rest.next()?)?;
                while let Some(longer) = rest.peek().and_then(|digit| with_digit(number, digit)) {
                    number = longer;
                    rest.next();
                }
                result.push_str(groups.get(number).map_or("", |group| group.as_str()));
            }
            _ => result.push(c),
        }
    }
    Some(result)
}

/// Applies the flag `L` or `U` at the end of a rule.
pub(crate) fn in_case(name: String, flag: &str) -> String {
    match flag {
        "L" => name.to_lowercase(),
        "U" => name.to_uppercase(),
        _ => name,
    }
}

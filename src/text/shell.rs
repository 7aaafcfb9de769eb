//! Commands that can be pasted into a shell, whatever their words contain.

use std::fmt::Write as _;

/// Quotes words where a shell needs it.
pub(crate) fn command(words: &[impl AsRef<str>]) -> String {
    words
        .iter()
        .map(|word| quote(word.as_ref()))
        .collect::<Vec<_>>()
        .join(" ")
}

pub(crate) fn quote(word: &str) -> String {
    // No shell gives these characters a meaning, except that zsh expands an equals sign at the start of a word.
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "+-./:@_=,".contains(c);
    if !word.is_empty() && !word.starts_with('=') && word.chars().all(is_plain) {
        return word.to_owned();
    }
    match shlex::try_quote(word) {
        Ok(quoted) if !word.contains(is_altered) => quoted.into_owned(),
        _ => escaped(word),
    }
}

/// Whether an output format would change this character. Every format escapes invisible characters, Nagios replaces a
/// pipe, and a backtick ends the command in Markdown.
fn is_altered(c: char) -> bool {
    c.is_control() || is_invisible(c) || c == '|' || c == '`'
}

/// A peer could use invisible characters to disguise text in a report. Covers Unicode category Cf, line separators,
/// variation selectors and fillers.
pub(crate) fn is_invisible(c: char) -> bool {
    matches!(
        c,
        '\u{ad}'
            | '\u{34f}'
            | '\u{600}'..='\u{605}'
            | '\u{61c}'
            | '\u{6dd}'
            | '\u{70f}'
            | '\u{890}'..='\u{891}'
            | '\u{8e2}'
            | '\u{115f}'..='\u{1160}'
            | '\u{17b4}'..='\u{17b5}'
            | '\u{180b}'..='\u{180f}'
            | '\u{200b}'..='\u{200f}'
            | '\u{2028}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}'
            | '\u{2800}'
            | '\u{3164}'
            | '\u{fe00}'..='\u{fe0f}'
            | '\u{feff}'
            | '\u{ffa0}'
            | '\u{fff9}'..='\u{fffb}'
            | '\u{110bd}'
            | '\u{110cd}'
            | '\u{13430}'..='\u{1343f}'
            | '\u{1bca0}'..='\u{1bca3}'
            | '\u{1d173}'..='\u{1d17a}'
            | '\u{e0000}'..='\u{e0fff}'
    )
}

/// Quotes a word as `$'…'` with octal bytes, which bash, zsh, ksh and busybox understand.
fn escaped(word: &str) -> String {
    let mut text = "$'".to_owned();
    for c in word.chars() {
        if is_altered(c) || c == '\'' || c == '\\' {
            for byte in c.encode_utf8(&mut [0; 4]).bytes() {
                // Writing to a string can't fail.
                let _ = write!(text, "\\{byte:03o}");
            }
        } else {
            text.push(c);
        }
    }
    text.push('\'');
    text
}

#[cfg(test)]
mod tests {
    use super::command;

    #[test]
    fn usual_words_have_no_quotes() {
        let words = [
            "kraft-check",
            "gate",
            "restart",
            "broker/1,broker/2",
            "--metrics",
            "1=http://h/m",
            "-b",
        ];
        let line = "kraft-check gate restart broker/1,broker/2 --metrics 1=http://h/m -b";
        assert_eq!(command(&words), line);
        assert_eq!(
            command(&["", "[::1]:9092", "=ls", "a b"]),
            "'' '[::1]:9092' '=ls' 'a b'"
        );
    }

    #[test]
    fn characters_that_a_format_would_change_are_octal() {
        assert_eq!(
            command(&["new\nline", "a|b", "`x`", "it's\t\\"]),
            r"$'new\012line' $'a\174b' $'\140x\140' $'it\047s\011\134'"
        );
        assert_eq!(command(&["\u{202e}ü"]), r"$'\342\200\256ü'");
    }
}

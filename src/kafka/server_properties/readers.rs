//! How Docker, Compose and systemd read a file of environment variables. The sources are `kvfile.go` of docker/cli,
//! `dotenv/parser.go` of compose-go, and `EnvironmentFile=` in systemd.exec(5).
//!
//! If the reader of a file is unknown, all three read each statement. Where they disagree, the statement gets the
//! meaning that its author most likely intended, together with an [`Ambiguity`] that names the difference.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::kafka::client_properties::java_properties::{as_utf8, latin1};
use crate::text::encoding::BYTE_ORDER_MARK;

#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
pub(super) enum Reader {
    #[strum(to_string = "docker")]
    Docker,
    #[strum(to_string = "compose")]
    Compose,
    #[strum(to_string = "systemd")]
    Systemd,
}

pub(super) const READERS: [Reader; 3] = [Reader::Docker, Reader::Compose, Reader::Systemd];

/// Why the container might not get the value that kraft-check has read. In a message, the text follows the line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
pub enum Ambiguity {
    #[strum(to_string = "begins with export, which Compose accepts, but Docker refuses, and systemd skips the line")]
    Export,
    #[strum(to_string = "has a blank before =, which Compose and systemd accept, but Docker refuses")]
    BlankAfterName,
    #[strum(to_string = "has a colon instead of =, which only Compose accepts")]
    Colon,
    #[strum(to_string = "has quotes, which Compose and systemd remove, but Docker keeps in the value")]
    Quotes,
    #[strum(to_string = "has a comment, which Compose removes, but Docker and systemd keep in the value")]
    Comment,
    #[strum(to_string = "has a $, which Compose replaces, but Docker and systemd keep in the value")]
    Dollar,
    #[strum(to_string = "ends with a backslash, so systemd joins the next line, but Docker and Compose don't")]
    Continued,
    #[strum(to_string = "follows a comment that ends with a backslash, so systemd before version 254 skips it")]
    ContinuedComment,
    #[strum(to_string = "has a backslash, which systemd removes, but Docker and Compose keep in the value")]
    Backslash,
    #[strum(to_string = "isn't NAME=VALUE, so it is skipped, or the whole file is refused")]
    NoAssignment,
    #[strum(to_string = "has a placeholder, whose value only Compose knows")]
    Placeholder,
    #[strum(to_string = "has a line break or a final backslash, which breaks the server.properties of the image")]
    LineBreak,
    #[strum(to_string = "has a command, whose result only the container knows")]
    Command,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Value {
    Text(String),
    /// Compose replaces a part of this text.
    WithPlaceholder(String),
    /// The line only has a name, so the value comes from the environment of the reader.
    Inherited,
}

#[derive(Clone)]
pub(super) struct Variable {
    pub(super) name: String,
    pub(super) value: Value,
}

/// One or more lines that aren't blank or a comment.
#[derive(Clone)]
pub(super) struct Statement {
    pub(super) number: usize,
    /// Includes the line end.
    pub(super) span: Range<usize>,
    pub(super) variable: Option<Variable>,
    pub(super) ambiguity: Option<Ambiguity>,
}

/// A variable, and the bytes after its statement. `None` if the reader skips or refuses the statement.
type Reading<'a> = Option<(Variable, &'a [u8])>;

/// Docker and Compose ignore a byte order mark at the start of the file.
pub(super) fn without_byte_order_mark(bytes: &[u8]) -> &[u8] {
    bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes)
}

pub(super) fn statements(bytes: &[u8], reader: Option<Reader>) -> Vec<Statement> {
    let mut statements = Vec::new();
    let mut number = 1;
    let mut rest = without_byte_order_mark(bytes);
    let may_be_systemd = reader.is_none_or(|reader| reader == Reader::Systemd);
    let mut continues_comment = false;
    while !rest.is_empty() {
        let (line, next_line) = split_line(rest);
        if is_comment(line, reader) {
            continues_comment = may_be_systemd && line.ends_with(b"\\");
            (rest, number) = (next_line, number + 1);
            continue;
        }
        let (reading, ambiguity) = match reader {
            Some(reader) => (reader.read(rest), None),
            None => read_with_all(rest),
        };
        let (variable, after) = reading.unzip();
        let after = after.unwrap_or(next_line);
        let span = bytes.len() - rest.len()..bytes.len() - after.len();
        let lines = bytes
            .get(span.clone())
            .unwrap_or_default()
            .split_inclusive(|byte| *byte == b'\n');
        let ambiguity = if variable.is_none() {
            Some(Ambiguity::NoAssignment)
        } else if continues_comment {
            Some(Ambiguity::ContinuedComment)
        } else {
            ambiguity
        };
        continues_comment = false;
        statements.push(Statement {
            number,
            span,
            variable,
            ambiguity,
        });
        (rest, number) = (after, number + lines.count());
    }
    statements
}

/// The assignments in a file for `EnvironmentFile=`, in their order.
pub(crate) fn systemd_variables(bytes: &[u8]) -> impl Iterator<Item = (String, String)> + use<> {
    let statements = statements(bytes, Some(Reader::Systemd)).into_iter();
    statements.filter_map(|statement| match statement.variable? {
        Variable {
            name,
            value: Value::Text(text),
        } => Some((name, as_utf8(&text).unwrap_or(text))),
        Variable { .. } => None,
    })
}

fn is_comment(line: &[u8], reader: Option<Reader>) -> bool {
    match line.trim_ascii_start().first() {
        None | Some(b'#') => true,
        Some(b';') => reader == Some(Reader::Systemd),
        Some(_) => false,
    }
}

fn read_with_all(bytes: &[u8]) -> (Reading<'_>, Option<Ambiguity>) {
    let [docker, compose] = [Reader::Docker, Reader::Compose].map(|reader| reader.read(bytes));
    // systemd can read all further lines as one value. Doing that for each of them would take quadratic time.
    let systemd = || Reader::Systemd.read(bytes);
    if agree(&docker, &compose) {
        // systemd also skips a line without a value, and a name with a dot. Neither can set anything for Kafka.
        let systemd = systemd();
        if systemd.is_none() || agree(&docker, &systemd) {
            return (docker, None);
        }
    }
    match difference(&latin1(split_line(bytes).0.trim_ascii())) {
        Ambiguity::Continued => (systemd(), Some(Ambiguity::Continued)),
        ambiguity => (compose.or_else(systemd).or(docker), Some(ambiguity)),
    }
}

/// Blanks around a value don't count, because Kafka removes them.
fn agree(one: &Reading<'_>, other: &Reading<'_>) -> bool {
    let (Some((one, _)), Some((other, _))) = (one, other) else {
        return false;
    };
    match (&one.value, &other.value) {
        (Value::Text(one), Value::Text(other)) => one.trim_ascii() == other.trim_ascii(),
        (one, other) => one == other,
    }
}

/// Why the readers disagree about the statement that begins with this line.
fn difference(line: &str) -> Ambiguity {
    let (name, value) = line.split_once('=').unwrap_or((line, ""));
    if name.split_ascii_whitespace().next() == Some("export") {
        Ambiguity::Export
    } else if name.contains(':') {
        Ambiguity::Colon
    } else if name.ends_with([' ', '\t']) {
        Ambiguity::BlankAfterName
    } else if value.trim_ascii_start().starts_with(['"', '\'']) {
        Ambiguity::Quotes
    } else if value.contains(" #") {
        Ambiguity::Comment
    } else if value.ends_with('\\') {
        Ambiguity::Continued
    } else if value.contains('$') {
        Ambiguity::Dollar
    } else if value.contains('\\') {
        Ambiguity::Backslash
    } else {
        Ambiguity::LineBreak
    }
}

impl Reader {
    fn read(self, bytes: &[u8]) -> Reading<'_> {
        let mut bytes = without_blanks(bytes);
        if let (Self::Compose, Some([b' ' | b'\t', rest @ ..])) = (self, bytes.strip_prefix(b"export")) {
            bytes = without_blanks(rest);
        }
        let length = bytes.iter().take_while(|byte| self.allows_in_name(**byte)).count();
        let (name, rest) = bytes.split_at_checked(length)?;
        if length == 0 {
            return None;
        }
        let rest = if self == Self::Docker {
            rest
        } else {
            without_blanks(rest)
        };
        let (value, rest) = match (self, rest) {
            (Self::Docker, [b'=', value @ ..]) => docker_value(value),
            (Self::Compose, [b'=' | b':', value @ ..]) => compose_value(without_blanks(value))?,
            (Self::Systemd, [b'=', value @ ..]) => systemd_value(without_blanks(value))?,
            (Self::Docker | Self::Compose, [] | [b'\r' | b'\n', ..]) => (Value::Inherited, split_line(rest).1),
            _ => return None,
        };
        Some((
            Variable {
                name: latin1(name),
                value,
            },
            rest,
        ))
    }

    fn allows_in_name(self, byte: u8) -> bool {
        byte.is_ascii_alphanumeric() || byte == b'_' || self != Self::Systemd && b".-".contains(&byte)
    }
}

fn docker_value(bytes: &[u8]) -> (Value, &[u8]) {
    let (line, rest) = split_line(bytes);
    (Value::Text(latin1(line)), rest)
}

fn compose_value(bytes: &[u8]) -> Option<(Value, &[u8])> {
    let [quote @ (b'"' | b'\''), inside @ ..] = bytes else {
        let (line, rest) = split_line(bytes);
        let line = latin1(line);
        return Some((interpolate(line.split(" #").next()?.trim_ascii_end()), rest));
    };
    let (text, rest) = until_quote(inside, *quote, |escaped| match (quote, escaped) {
        (b'\'', b'\'') => Some("'"),
        (b'"', b'"') => Some("\""),
        (b'"', b'\\') => Some("\\"),
        (b'"', b'$') => Some("$$"),
        (b'"', b'n') => Some("\n"),
        (b'"', b'r') => Some("\r"),
        (b'"', b't') => Some("\t"),
        (b'\'', b'\\') => Some("\\\\"),
        _ => None,
    })?;
    let value = if *quote == b'"' {
        interpolate(&text)
    } else {
        Value::Text(text)
    };
    let (tail, rest) = split_line(rest);
    is_comment(tail, None).then_some((value, rest))
}

/// For Compose, `$$` is a dollar sign, and `$NAME` and `${NAME}` are placeholders.
fn interpolate(text: &str) -> Value {
    let mut after_dollars = text.split("$$").flat_map(|part| part.split('$').skip(1));
    if after_dollars.any(|rest| rest.starts_with(|c: char| c.is_ascii_alphabetic() || "_{".contains(c))) {
        Value::WithPlaceholder(text.to_owned())
    } else {
        Value::Text(text.replace("$$", "$"))
    }
}

/// A value has any number of quoted parts, and then an unquoted part, in which quotes are ordinary characters.
fn systemd_value(mut bytes: &[u8]) -> Option<(Value, &[u8])> {
    let mut text = String::new();
    while let [quote @ (b'"' | b'\''), inside @ ..] = bytes {
        let (part, rest) = until_quote(inside, *quote, |escaped| match (quote, escaped) {
            (b'"', b'"') => Some("\""),
            (b'"', b'\\') => Some("\\"),
            (b'"', b'$') => Some("$"),
            (b'"', b'`') => Some("`"),
            (b'"', b'\n') => Some(""),
            _ => None,
        })?;
        text.push_str(&part);
        bytes = without_blanks(rest);
    }
    loop {
        bytes = match bytes {
            [] | [b'\r' | b'\n', ..] => {
                return Some((Value::Text(text.trim_ascii_end().to_owned()), split_line(bytes).1));
            }
            [b'\\'] => &[],
            [b'\\', b'\r' | b'\n', rest @ ..] => rest,
            [b'\\', byte, rest @ ..] | [byte, rest @ ..] => {
                text.push(char::from(*byte));
                rest
            }
        };
    }
}

/// The text before the closing quote, and the bytes after it. `unescape` gets the byte after a backslash.
fn until_quote(mut bytes: &[u8], quote: u8, unescape: impl Fn(u8) -> Option<&'static str>) -> Option<(String, &[u8])> {
    let mut text = String::new();
    loop {
        bytes = match bytes {
            [] => return None,
            [byte, rest @ ..] if *byte == quote => return Some((text, rest)),
            [b'\\', escaped, rest @ ..] if let Some(replacement) = unescape(*escaped) => {
                text.push_str(replacement);
                rest
            }
            [byte, rest @ ..] => {
                text.push(char::from(*byte));
                rest
            }
        };
    }
}

/// The first line without its end, and the bytes after that end.
fn split_line(bytes: &[u8]) -> (&[u8], &[u8]) {
    let mut parts = bytes.splitn(2, |byte| *byte == b'\n');
    let line = parts.next().unwrap_or_default();
    (
        line.strip_suffix(b"\r").unwrap_or(line),
        parts.next().unwrap_or_default(),
    )
}

fn without_blanks(mut bytes: &[u8]) -> &[u8] {
    while let [b' ' | b'\t', rest @ ..] = bytes {
        bytes = rest;
    }
    bytes
}

/// The line that gives the variable this value, which must be printable ASCII. No form of a special character works for
/// all readers. An unknown reader gets quotes, so that reading the new file reports the difference.
pub(super) fn assignment(variable: &str, value: &str, reader: Option<Reader>) -> String {
    let bare = format!("{variable}={value}");
    if reader == Some(Reader::Docker) || read_with_all(bare.as_bytes()).1.is_none() {
        return bare;
    }
    let escaped = value.replace('\\', "\\\\").replace('"', "\\\"").replace('$', "\\$");
    format!("{variable}=\"{escaped}\"")
}

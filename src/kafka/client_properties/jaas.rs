//! Parser for JAAS login modules in `sasl.jaas.config` or in a JAAS file. It accepts exactly what Kafka's `JaasConfig`
//! and Java's `ConfigFile` accept. Errors never quote a value, which could be a secret.

mod tokens;

use std::collections::BTreeMap;
use std::fmt;

use crate::kafka::client_properties::ClientProperties;
use crate::kafka::client_properties::jaas::tokens::{Syntax, Token, Tokens};
use crate::kafka::client_properties::notes::PropertiesResult;
use crate::kafka::security::secret::MASK;

pub(crate) const JAAS: &str = "sasl.jaas.config";
pub(crate) const NO_END: &str = "must end with ;";
pub(crate) const HAS_TYPOGRAPHIC_QUOTES: &str = "has typographic quotes such as \u{201c}. Use plain quotes (\")";
const NO_COMMENT: &str = "a comment must begin with //, not with #";
const NEEDS_QUOTES: &str = "expected = after an option name (names and values with special characters need quotes)";
/// Typographic quotes in Unicode, and the characters with which they begin if a UTF-8 or Windows-1252 file is read as
/// ISO-8859-1.
const TYPOGRAPHIC_QUOTES: [&str; 15] = [
    "\u{201c}",
    "\u{201d}",
    "\u{201e}",
    "\u{2018}",
    "\u{2019}",
    "\u{e2}\u{80}\u{9c}",
    "\u{e2}\u{80}\u{9d}",
    "\u{e2}\u{80}\u{9e}",
    "\u{e2}\u{80}\u{98}",
    "\u{e2}\u{80}\u{99}",
    "\u{84}",
    "\u{91}",
    "\u{92}",
    "\u{93}",
    "\u{94}",
];

/// Debug output omits the options because they can contain secrets.
pub struct Module {
    /// Class name without the package, which differs in some client distributions.
    pub(crate) class: String,
    /// Includes the package, because a node loads the class by this exact name.
    pub(crate) full_class: String,
    /// Whether the login fails if this module fails: `required` or `requisite`.
    is_required: bool,
    options: BTreeMap<String, String>,
}

impl fmt::Debug for Module {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {MASK}", self.class)
    }
}

impl Module {
    pub(crate) fn option(&self, name: &str) -> Option<&str> {
        self.options.get(name).map(String::as_str)
    }

    /// Java takes them for a part of the value.
    pub(crate) fn has_typographic_quotes(&self) -> bool {
        let is_quoted =
            |value: &String| value.starts_with(['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}']);
        self.options.values().any(is_quoted)
    }

    /// Only the JVM can resolve `${name}` in a JAAS file.
    pub(crate) fn has_references(&self) -> bool {
        self.options.values().any(|value| value.contains("${"))
    }

    pub fn options(&self, prefix: &str) -> impl Iterator<Item = (&str, &str)> {
        self.options
            .iter()
            .filter_map(move |(name, value)| Some((name.strip_prefix(prefix)?, value.as_str())))
    }
}

/// The modules of each section of a JAAS file.
pub type Sections = BTreeMap<String, Vec<Module>>;

/// Parses `Class FLAG NAME="VALUE" … ;`.
pub fn line(text: &str) -> Result<Module, String> {
    let mut tokens = Tokens::of(text, Syntax::Line);
    let module = module(tokens.next(), &mut tokens, Syntax::Line).map_err(|reason| cause(text, &tokens, reason))?;
    match tokens.next() {
        None => Ok(module),
        Some(_) => Err("must contain only one login module, which ends with ;".to_owned()),
    }
}

/// Parses a JAAS file: `NAME { Class FLAG NAME="VALUE" … ; };`. An error begins with its line.
pub fn file(text: &str) -> Result<Sections, String> {
    let mut tokens = Tokens::of(text, Syntax::File);
    sections(&mut tokens).map_err(|reason| {
        if text.starts_with('\u{feff}') {
            return "line 1: begins with a byte order mark, so save the file without it".to_owned();
        }
        let line = text.lines().nth(tokens.line - 1).unwrap_or_default();
        format!("line {}: {}", tokens.line, cause(line, &tokens, reason))
    })
}

fn sections(tokens: &mut Tokens<'_>) -> Result<Sections, &'static str> {
    let mut sections = Sections::new();
    while let Some(name) = tokens.next() {
        if name == Token::Mark('#') {
            return Err(NO_COMMENT);
        }
        if tokens.next() != Some(Token::Mark('{')) {
            return Err("expected a section name and {");
        }
        let mut modules = Vec::new();
        loop {
            match tokens.next() {
                Some(Token::Mark('}')) => break,
                None => return Err("the section must end with };"),
                first => modules.push(module(first, tokens, Syntax::File)?),
            }
        }
        if tokens.next() != Some(Token::Mark(';')) {
            return Err("expected ; after the } of a section");
        }
        if sections.insert(text(Some(name)).unwrap_or_default(), modules).is_some() {
            return Err("a section with this name already exists");
        }
    }
    Ok(sections)
}

/// A character that people can't see, or take for another one, explains more than the place where parsing ends.
fn cause(line: &str, tokens: &Tokens<'_>, reason: &str) -> String {
    let mut outside_quotes = line.split('"').step_by(2);
    let has_typographic_quote = |part: &str| {
        TYPOGRAPHIC_QUOTES
            .iter()
            .any(|quote| part.contains(&format!("={quote}")))
    };
    let cause = if outside_quotes.clone().any(has_typographic_quote) {
        HAS_TYPOGRAPHIC_QUOTES
    } else if tokens.has_open_quote {
        "missing closing quote"
    } else if outside_quotes.any(|part| part.contains('\u{a0}')) {
        "has a no-break space, so replace it with a plain one"
    } else {
        reason
    };
    cause.to_owned()
}

/// Returns the first module with this class, or else the first module of any class. Also returns the later modules that
/// can replace it.
pub(crate) fn choose(mut modules: Vec<Module>, class: &str) -> Option<(Module, Vec<Module>)> {
    if modules.iter().any(|module| module.class == class) {
        modules.retain(|module| module.class == class);
    }
    if let Some(index) = modules.iter().position(|module| module.is_required) {
        modules.truncate(index + 1);
    }
    let mut modules = modules.into_iter();
    Some((modules.next()?, modules.collect()))
}

fn text(token: Option<Token>) -> Option<String> {
    match token? {
        Token::Word(text) | Token::Quoted(text) => Some(text),
        Token::Number | Token::Mark(_) => None,
    }
}

fn module(first: Option<Token>, tokens: &mut Tokens<'_>, syntax: Syntax) -> Result<Module, &'static str> {
    if first == Some(Token::Mark('#')) {
        return Err(NO_COMMENT);
    }
    let is_quoted = matches!(first, Some(Token::Quoted(_)));
    let class = text(first).filter(|class| !class.is_empty());
    let class = class.ok_or("must start with the class of a login module")?;
    let flag = text(tokens.next()).unwrap_or_default().to_ascii_lowercase();
    if !["required", "requisite", "sufficient", "optional"].contains(&flag.as_str()) {
        return Err(if is_quoted {
            "remove the quotes around the whole value"
        } else {
            "expected one of required, requisite, sufficient, optional after the login module"
        });
    }
    let mut options = BTreeMap::new();
    loop {
        let name = match tokens.next() {
            Some(Token::Mark(';')) => break,
            None | Some(Token::Mark('}')) if syntax == Syntax::File => return Err("the login module must end with ;"),
            None => return Err(NO_END),
            Some(Token::Mark('#')) if syntax == Syntax::File => return Err(NO_COMMENT),
            // Kafka takes anything for a name, but Java doesn't.
            name if syntax == Syntax::Line => text(name).unwrap_or_default(),
            name => text(name).ok_or(NEEDS_QUOTES)?,
        };
        if tokens.next() != Some(Token::Mark('=')) {
            return Err(NEEDS_QUOTES);
        }
        let value = text(tokens.next()).ok_or("expected a value in double quotes after =")?;
        options.insert(name, value);
    }
    let full_class = class;
    let class = full_class.rsplit(['.', '$']).next().unwrap_or_default().to_owned();
    Ok(Module {
        class,
        full_class,
        is_required: matches!(flag.as_str(), "required" | "requisite"),
        options,
    })
}

pub(crate) fn required_option(
    properties: &ClientProperties,
    module: &Module,
    option: &str,
) -> PropertiesResult<String> {
    let configured = module
        .option(option)
        .filter(|value| !value.is_empty())
        .map(ToOwned::to_owned);
    configured.ok_or_else(|| properties.refuse(JAAS, &format!("{} requires the option {option}", module.class)))
}

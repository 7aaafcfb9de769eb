//! Parser for JAAS login modules in `sasl.jaas.config` or in a JAAS file.

use std::collections::BTreeMap;
use std::fmt;
use std::iter::Peekable;
use std::str::Chars;

use crate::kafka::client_properties::ClientProperties;
use crate::kafka::client_properties::java_properties::as_utf8;
use crate::kafka::client_properties::notes::PropertiesResult;
use crate::kafka::security::secret::MASK;

pub(crate) const JAAS: &str = "sasl.jaas.config";
pub(crate) const NO_END: &str = "must end with ;";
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
pub(crate) struct Module {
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

    /// Only the JVM can resolve `${name}` in a JAAS file.
    pub(crate) fn has_references(&self) -> bool {
        self.options.values().any(|value| value.contains("${"))
    }

    pub(crate) fn options(&self, prefix: &str) -> impl Iterator<Item = (&str, &str)> {
        self.options
            .iter()
            .filter_map(move |(name, value)| Some((name.strip_prefix(prefix)?, value.as_str())))
    }
}

/// Parses `Class FLAG NAME="VALUE" … ;`. Errors never quote a value, which could be a secret.
pub(crate) fn line(text: &str) -> Result<Module, String> {
    let mut tokens = Tokens::of(text);
    let module = module(&mut tokens)?;
    match tokens.next()? {
        None => Ok(module),
        Some(_) => Err("must contain only one login module, which ends with ;".to_owned()),
    }
}

/// Parses a JAAS file, `NAME { Class FLAG NAME="VALUE" … ; };`, and returns the modules of the section with this name.
pub(crate) fn section(text: &str, wanted: &str) -> Result<Vec<Module>, String> {
    let mut tokens = Tokens::of(text);
    while let Some(token) = tokens.next()? {
        let Token::Word(name) = token else {
            return Err("expected a section name before {".to_owned());
        };
        if tokens.next()? != Some(Token::Mark('{')) {
            return Err("expected { after a section name".to_owned());
        }
        let mut modules = Vec::new();
        while !tokens.skip('}') {
            modules.push(module(&mut tokens)?);
        }
        tokens.skip(';');
        if name == wanted {
            return Ok(modules);
        }
    }
    Err(format!("the section {wanted} is missing"))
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

fn module(tokens: &mut Tokens<'_>) -> Result<Module, String> {
    let class = match tokens.next()? {
        Some(Token::Word(class)) => class,
        Some(Token::Quoted(_)) => return Err("remove the quotes around the whole value".to_owned()),
        _ => return Err("must start with the class of a login module".to_owned()),
    };
    let flags = ["required", "requisite", "sufficient", "optional"];
    let flag = if let Some(Token::Word(flag)) = tokens.next()? {
        flag.to_ascii_lowercase()
    } else {
        String::new()
    };
    if !flags.contains(&flag.as_str()) {
        return Err(format!("expected one of {} after the login module", flags.join(", ")));
    }
    let mut options = BTreeMap::new();
    loop {
        match tokens.next()? {
            Some(Token::Mark(';')) => break,
            Some(Token::Word(name)) => {
                if tokens.next()? != Some(Token::Mark('=')) {
                    return Err("expected = after an option name (values with spaces need quotes)".to_owned());
                }
                let Some(Token::Word(value) | Token::Quoted(value)) = tokens.next()? else {
                    return Err("expected a value after =".to_owned());
                };
                options.insert(name, value);
            }
            None => return Err(NO_END.to_owned()),
            Some(_) => return Err("options must have the form NAME=\"VALUE\"".to_owned()),
        }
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

#[derive(PartialEq, Eq)]
enum Token {
    Word(String),
    Quoted(String),
    /// One of `= ; { }`.
    Mark(char),
}

/// The remaining characters, and the function that decides whether a character separates words.
struct Tokens<'a>(Peekable<Chars<'a>>, fn(char) -> bool);

impl<'a> Tokens<'a> {
    /// Java only knows ASCII blanks. If UTF-8 is read as ISO-8859-1, other blanks can be the second byte of a letter,
    /// such as à.
    fn of(text: &'a str) -> Self {
        let is_blank = if as_utf8(text).is_some() {
            |c| c <= ' '
        } else {
            |c: char| c.is_whitespace() || c.is_control()
        };
        Self(text.chars().peekable(), is_blank)
    }

    fn next(&mut self) -> Result<Option<Token>, String> {
        loop {
            while self.0.next_if(|c| self.1(*c)).is_some() {}
            return match self.0.next() {
                None => Ok(None),
                Some('/') if self.0.next_if_eq(&'/').is_some() => {
                    while self.0.next_if(|c| !matches!(c, '\n' | '\r')).is_some() {}
                    continue;
                }
                Some('/') if self.0.next_if_eq(&'*').is_some() => {
                    let mut last = ' ';
                    while let Some(c) = self.0.next()
                        && (last, c) != ('*', '/')
                    {
                        last = c;
                    }
                    continue;
                }
                Some(quote @ ('"' | '\'')) => self.quoted(quote).map(Some),
                Some(mark) if is_mark(mark) => Ok(Some(Token::Mark(mark))),
                Some(first) => {
                    let mut word = String::from(first);
                    while let Some(c) = self.0.next_if(|c| !is_mark(*c) && !self.1(*c) && *c != '"') {
                        word.push(c);
                    }
                    if TYPOGRAPHIC_QUOTES.iter().any(|quote| word.starts_with(quote)) {
                        return Err("has typographic quotes such as \u{201c}. Use plain quotes (\")".to_owned());
                    }
                    Ok(Some(Token::Word(word)))
                }
            };
        }
    }

    fn skip(&mut self, mark: char) -> bool {
        let mut lookahead = Tokens(self.0.clone(), self.1);
        let is_next = matches!(lookahead.next(), Ok(Some(Token::Mark(next))) if next == mark);
        if is_next {
            self.0 = lookahead.0;
        }
        is_next
    }

    /// Supports the escape sequences of `java.io.StreamTokenizer`.
    fn quoted(&mut self, quote: char) -> Result<Token, String> {
        let mut text = String::new();
        loop {
            let c = self.0.next().filter(|c| !matches!(c, '\n' | '\r'));
            match c.ok_or("missing closing quote")? {
                c if c == quote => return Ok(Token::Quoted(text)),
                '\\' => {
                    let next = self.0.next().ok_or("missing closing quote")?;
                    text.push(self.escaped(next));
                }
                c => text.push(c),
            }
        }
    }

    fn escaped(&mut self, c: char) -> char {
        match c {
            'a' => '\u{7}',
            'b' => '\u{8}',
            'f' => '\u{c}',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\u{b}',
            '0'..='7' => {
                let mut number = c.to_digit(8).unwrap_or_default();
                // An octal escape has at most three digits and fits into one byte.
                let more_digits = if c <= '3' { 2 } else { 1 };
                for _ in 0..more_digits {
                    let Some(digit) = self.0.next_if(|c| c.is_digit(8)).and_then(|c| c.to_digit(8)) else {
                        break;
                    };
                    number = number * 8 + digit;
                }
                char::from_u32(number).unwrap_or_default()
            }
            other => other,
        }
    }
}

fn is_mark(c: char) -> bool {
    matches!(c, '=' | ';' | '{' | '}')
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

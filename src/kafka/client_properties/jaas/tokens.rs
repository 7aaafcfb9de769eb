//! Splits a JAAS text as `java.io.StreamTokenizer` does for Kafka's `JaasConfig` and for Java's `ConfigFile`.

use std::iter::Peekable;
use std::str::Chars;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    /// The value of `sasl.jaas.config`.
    Line,
    /// A JAAS file, whose words can contain `*`, and which has no single quotes.
    File,
}

#[derive(PartialEq, Eq)]
pub(super) enum Token {
    Word(String),
    Quoted(String),
    /// Java keeps no text of a number, so it is never a value.
    Number,
    Mark(char),
}

pub(super) struct Tokens<'a> {
    rest: Peekable<Chars<'a>>,
    syntax: Syntax,
    /// The line of the last token, from 1.
    pub(super) line: usize,
    /// The line of the next character.
    next_line: usize,
    /// Whether a text has lacked its closing quote. Java ends it with its line.
    pub(super) has_open_quote: bool,
}

impl<'a> Tokens<'a> {
    pub(super) fn of(text: &'a str, syntax: Syntax) -> Self {
        Self {
            rest: text.chars().peekable(),
            syntax,
            line: 1,
            next_line: 1,
            has_open_quote: false,
        }
    }

    fn take_if(&mut self, is_wanted: impl FnOnce(char) -> bool) -> Option<char> {
        let c = self.rest.next_if(|c| is_wanted(*c))?;
        self.next_line += usize::from(c == '\n');
        Some(c)
    }

    /// Besides `//` and `/*`, a single slash also begins a comment. Java has then skipped the next character, even a
    /// line end.
    fn skip_comment(&mut self) {
        if self.take_if(|_| true) != Some('*') {
            while self.take_if(|c| !is_line_end(c)).is_some() {}
            return;
        }
        let mut last = ' ';
        while let Some(c) = self.take_if(|_| true)
            && (last, c) != ('*', '/')
        {
            last = c;
        }
    }

    fn number(&mut self, first: char) -> Token {
        if first == '-' && !self.rest.peek().is_some_and(|c| c.is_ascii_digit() || *c == '.') {
            return Token::Mark('-');
        }
        while self.take_if(|c| c.is_ascii_digit()).is_some() {}
        if first != '.' && self.take_if(|c| c == '.').is_some() {
            while self.take_if(|c| c.is_ascii_digit()).is_some() {}
        }
        Token::Number
    }

    fn word(&mut self, first: char) -> Token {
        let syntax = self.syntax;
        let mut word = String::from(first);
        while let Some(c) = self.take_if(|c| is_letter(c, syntax) || is_of_number(c)) {
            word.push(c);
        }
        Token::Word(word)
    }

    fn quoted(&mut self, quote: char) -> Token {
        let mut text = String::new();
        while let Some(c) = self.take_if(|c| c != quote && !is_line_end(c)) {
            text.extend(if c == '\\' { self.escaped() } else { Some(c) });
        }
        self.has_open_quote |= self.take_if(|c| c == quote).is_none();
        if quote == '\'' && self.syntax == Syntax::File {
            Token::Mark(quote)
        } else {
            Token::Quoted(text)
        }
    }

    fn escaped(&mut self) -> Option<char> {
        Some(match self.take_if(|_| true)? {
            'a' => '\u{7}',
            'b' => '\u{8}',
            'f' => '\u{c}',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\u{b}',
            first @ '0'..='7' => {
                let mut number = first.to_digit(8)?;
                // An octal escape has at most three digits and fits into one byte.
                let more_digits = if first <= '3' { 2 } else { 1 };
                for _ in 0..more_digits {
                    let Some(digit) = self.take_if(|c| c.is_digit(8)) else {
                        break;
                    };
                    number = number * 8 + digit.to_digit(8)?;
                }
                char::from_u32(number)?
            }
            other => other,
        })
    }
}

impl Iterator for Tokens<'_> {
    type Item = Token;

    fn next(&mut self) -> Option<Token> {
        let first = loop {
            match self.take_if(|_| true)? {
                '\0'..=' ' => {}
                '/' => self.skip_comment(),
                first => break first,
            }
        };
        self.line = self.next_line;
        Some(match first {
            '"' | '\'' => self.quoted(first),
            _ if is_of_number(first) => self.number(first),
            _ if is_letter(first, self.syntax) => self.word(first),
            _ => Token::Mark(first),
        })
    }
}

/// Every character from the no-break space on is a letter.
fn is_letter(c: char, syntax: Syntax) -> bool {
    c.is_ascii_alphabetic() || matches!(c, '_' | '$' | '\u{a0}'..) || c == '*' && syntax == Syntax::File
}

fn is_of_number(c: char) -> bool {
    matches!(c, '0'..='9' | '.' | '-')
}

fn is_line_end(c: char) -> bool {
    matches!(c, '\n' | '\r')
}

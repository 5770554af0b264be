//! The syntax of JAAS. Without I/O.
//!
//! ```text
//! KafkaClient {                      a file has sections; `sasl.jaas.config` is the content of one
//!     MODULE FLAG key="value" ...;   with comments in // and /* */
//! };
//! ```
//!
//! It takes more than Java does: any module and flag, and any value without quotes that has no blank and no semicolon.
//! It skips no word, because that could be a part of a password whose quotes are wrong.

/// The options of one login module, in their order. It has no `Debug`, because it contains a password.
pub(super) type Options = Vec<(String, String)>;

/// Of a file or a value. Real ones have a few hundred bytes.
const BYTES_MAX: usize = 1 << 20;

const EQUALS_SIGN: &str = "an = after the name of each option; put each value in one pair of quotes, with a backslash before a quote in it";

/// It never shows a part of the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum SyntaxError {
    #[error("line {line} needs {what}")]
    Needs { line: usize, what: &'static str },
    #[error("it is larger than 1 MiB")]
    TooLarge,
}

struct Parser<'a> {
    text: &'a str,
    rest: &'a str,
}

/// The modules of `sasl.jaas.config`. At least one.
pub(super) fn modules(text: &str) -> Result<Vec<Options>, SyntaxError> {
    let mut parser = Parser::new(text)?;
    let mut modules = vec![parser.module()?];
    // Other text after a module can be the rest of a password that has a semicolon.
    while parser.peek().is_some() {
        modules.push(parser.module()?);
    }
    Ok(modules)
}

/// The sections of a file, each with its name and its modules.
pub(super) fn sections(text: &str) -> Result<Vec<(String, Vec<Options>)>, SyntaxError> {
    let (mut parser, mut sections) = (Parser::new(text)?, Vec::new());
    while parser.peek().is_some() {
        let (name, mut modules) = (parser.text("{};=", "the name of a section")?, Vec::new());
        parser.expect('{', "a { after the name of the section")?;
        while !parser.takes('}') {
            modules.push(parser.module()?);
        }
        parser.expect(';', "a semicolon after }")?;
        sections.push((name, modules));
    }
    Ok(sections)
}

impl<'a> Parser<'a> {
    fn new(text: &'a str) -> Result<Parser<'a>, SyntaxError> {
        if text.len() > BYTES_MAX { Err(SyntaxError::TooLarge) } else { Ok(Parser { text, rest: text }) }
    }

    fn module(&mut self) -> Result<Options, SyntaxError> {
        self.text("{};=", "the class of a login module")?;
        self.text("{};=", "a flag such as `required` after the class of the login module")?;

        let mut options = Vec::new();
        while !self.takes(';') {
            let name = self.text("{};=", "an option, or a semicolon at the end of the login module")?;
            self.expect('=', EQUALS_SIGN)?;
            options.push((name, self.text(";", "a value after =")?));
        }
        Ok(options)
    }

    /// A text in quotes, or a word that ends before one of the characters `ends`.
    fn text(&mut self, ends: &str, what: &'static str) -> Result<String, SyntaxError> {
        if let Some(quote @ ('"' | '\'')) = self.peek() {
            return self.quoted(quote).ok_or_else(|| self.needs("a closing quote"));
        }
        // A value such as a URL may contain two slashes.
        let comments = if ends == ";" { &["/*"][..] } else { &["/*", "//"] };
        let is_end = |(at, c): &(usize, char)| {
            c.is_whitespace()
                || ends.contains(*c)
                || comments.iter().any(|start| self.rest[*at..].starts_with(start))
        };
        let len = self.rest.char_indices().find(is_end).map_or(self.rest.len(), |(at, _)| at);
        let word;
        (word, self.rest) = self.rest.split_at(len);
        if word.is_empty() { Err(self.needs(what)) } else { Ok(word.to_owned()) }
    }

    fn quoted(&mut self, quote: char) -> Option<String> {
        let (mut chars, mut text) = (self.rest[1..].chars(), String::new());
        loop {
            text.push(match chars.next()? {
                '\\' => escaped(&mut chars)?,
                c if c == quote => break,
                c => c,
            });
        }
        self.rest = chars.as_str();
        Some(text)
    }

    /// The next character after blanks and comments.
    fn peek(&mut self) -> Option<char> {
        loop {
            self.rest = self.rest.trim_start();
            let after = if let Some(comment) = self.rest.strip_prefix("/*") {
                comment.split_once("*/")
            } else if self.rest.starts_with("//") {
                self.rest.split_once(['\n', '\r'])
            } else {
                return self.rest.chars().next();
            };
            self.rest = after.unwrap_or_default().1;
        }
    }

    fn takes(&mut self, sign: char) -> bool {
        let is_next = self.peek() == Some(sign);
        if is_next {
            self.rest = &self.rest[1..];
        }
        is_next
    }

    fn expect(&mut self, sign: char, what: &'static str) -> Result<(), SyntaxError> {
        if self.takes(sign) { Ok(()) } else { Err(self.needs(what)) }
    }

    fn needs(&self, what: &'static str) -> SyntaxError {
        let before = &self.text[..self.text.len() - self.rest.len()];
        SyntaxError::Needs { line: before.split('\n').count(), what }
    }
}

/// The character after a backslash, as Java's `StreamTokenizer` reads it.
fn escaped(chars: &mut std::str::Chars<'_>) -> Option<char> {
    let rest = chars.as_str();
    let octal = |digits: usize| Some((digits, u8::from_str_radix(rest.get(..digits)?, 8).ok()?));
    if let Some((digits, code)) = (1..=3).rev().find_map(octal).filter(|_| !rest.starts_with('+')) {
        *chars = rest[digits..].chars();
        return Some(code.into());
    }
    // These letters stand for the codes from 7 on.
    chars.next().map(|c| "abtnvfr".find(c).map_or(c, |at| char::from(7 + at as u8)))
}

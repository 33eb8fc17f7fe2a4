//! Reading EDN.
//!
//! The `edn-format` crate would sort maps and recurse without a limit; here maps keep their order
//! and depth is bounded. It is the oracle in this module's tests.

use crate::{MAX_DEPTH, Name, Value, notation};

/// Few operations have more fields.
const OPERATION_FIELDS: usize = 8;

/// An EDN syntax error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: {reason}")]
pub struct ReadError {
    /// The line, from 1.
    pub line: usize,
    /// The character within the line, from 1.
    pub column: usize,
    /// The description of the error.
    pub reason: String,
}

/// Parses a text that contains exactly one value.
///
/// Clojure's extensions that appear in histories are accepted: `##NaN`, namespaced maps, ratios,
/// integers in another radix (`0x1f`, `2r101`, `017`), and numbers with the suffixes `N` and `M`.
/// Only floats are rounded, to the nearest double.
///
/// # Errors
/// The text is empty, is not EDN, continues after the value, nests deeper than [`MAX_DEPTH`], or
/// has a number like `1e400`, which overflows a double.
///
/// ```
/// use glomers_check::edn;
/// assert_eq!(edn::read("#{1 (2 :three)} ; a set")?.as_elements().unwrap().len(), 2);
/// assert_eq!(
///     edn::read("{:a 1\n :b}").unwrap_err().to_string(),
///     "line 2, column 4: the key :b has no value"
/// );
/// # Ok::<(), edn::ReadError>(())
/// ```
pub fn read(text: &str) -> Result<Value, ReadError> {
    let mut parser = Parser::new(text);
    let value = parser
        .form()?
        .ok_or_else(|| parser.error("expected a value, found the end of the text"))?;
    match parser.form()? {
        None => Ok(value),
        Some(_) => Err(parser.error("unexpected text after the value")),
    }
}

/// Parses a sequence of values.
///
/// The iterator ends after its first error.
pub fn read_forms(text: &str) -> impl Iterator<Item = Result<Value, ReadError>> {
    let mut parser = Parser::new(text);
    std::iter::from_fn(move || {
        let form = parser.form();
        if form.is_err() {
            parser.position = text.len();
        }
        form.transpose()
    })
}

/// Parses a fragment that ends after a closing bracket. The result is its single value, nothing if
/// that value is discarded, or [`Part::Open`] if the fragment ends with a `#_` or a tag that
/// applies to the next value.
pub(crate) fn read_part(text: &str) -> Result<Part, ReadError> {
    let mut parser = Parser::new(text);
    let result = parser.form().and_then(|value| match parser.form()? {
        None => Ok(value),
        Some(_) => Err(parser.error("unexpected text after the value")),
    });
    match result {
        Err(_) if parser.wants_more => Ok(Part::Open),
        Err(error) => Err(error),
        Ok(Some(value)) => Ok(Part::Value(value)),
        Ok(None) => Ok(Part::Nothing),
    }
}

/// The contents of a fragment.
pub(crate) enum Part {
    Value(Value),
    Nothing,
    Open,
}

struct Parser<'a> {
    text: &'a str,
    position: usize,
    depth: usize,
    /// The text ended where the value of a `#_` or of a tag was expected.
    wants_more: bool,
}

impl<'a> Parser<'a> {
    fn new(text: &'a str) -> Self {
        Self { text, position: 0, depth: 0, wants_more: false }
    }

    /// The next value, or `None` at the end of the text.
    fn form(&mut self) -> Result<Option<Value>, ReadError> {
        self.skip_blanks()?;
        self.peek().map(|byte| self.value(byte)).transpose()
    }

    /// The value that begins with the next byte, which is `byte`.
    fn value(&mut self, byte: u8) -> Result<Value, ReadError> {
        match byte {
            b'"' => self.string(),
            b'(' => self.nested(1, b')').map(Value::List),
            b'[' => self.nested(1, b']').map(Value::Vector),
            b'{' => self.map(),
            b'#' => self.dispatch(),
            b'\\' => self.character(),
            b')' | b']' | b'}' => Err(self.error(format!("unmatched `{}`", char::from(byte)))),
            _ => self.token(),
        }
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.position).copied()
    }

    #[inline]
    fn skip_blanks(&mut self) -> Result<(), ReadError> {
        loop {
            match self.text.as_bytes()[self.position..] {
                [b' ' | b',' | b'\t'..=b'\r', ..] => self.position += 1,
                [b';', ..] | [b'#', b'_', ..] => self.skip_comment()?,
                _ => return Ok(()),
            }
        }
    }

    /// Skips the line after a `;`, or the value after a `#_`.
    #[cold]
    fn skip_comment(&mut self) -> Result<(), ReadError> {
        let rest = &self.text[self.position..];
        if rest.starts_with(';') {
            self.position += rest.find('\n').unwrap_or(rest.len());
            return Ok(());
        }
        self.position += 2;
        self.enter()?;
        self.prefixed(|| "expected a value after `#_`, found the end of the text".to_owned())?;
        self.depth -= 1;
        Ok(())
    }

    /// The value that a prefix belongs to.
    fn prefixed(&mut self, missing: impl FnOnce() -> String) -> Result<Value, ReadError> {
        match self.form()? {
            Some(value) => Ok(value),
            None => {
                self.wants_more = true;
                Err(self.error(missing()))
            }
        }
    }

    fn enter(&mut self) -> Result<(), ReadError> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(self.error(format!("nested more than {MAX_DEPTH} levels deep")));
        }
        Ok(())
    }

    /// The elements up to the closing bracket; `open` is the length of the opening one.
    fn nested(&mut self, open: usize, close: u8) -> Result<Vec<Value>, ReadError> {
        self.enter()?;
        let start = self.position;
        self.position += open;
        let mut items = Vec::new();
        while let Some(byte) = self.next_element(start, close)? {
            items.push(self.value(byte)?);
        }
        Ok(items)
    }

    /// The first byte of the next element in the collection that began at `start`. At the closing
    /// bracket, leaves the collection and returns `None`.
    #[inline]
    fn next_element(&mut self, start: usize, close: u8) -> Result<Option<u8>, ReadError> {
        self.skip_blanks()?;
        let Some(byte) = self.peek() else {
            self.position = start;
            let close = char::from(close);
            return Err(self.error(format!("the text ends before the closing `{close}`")));
        };
        if byte == close {
            self.position += 1;
            self.depth -= 1;
            return Ok(None);
        }
        Ok(Some(byte))
    }

    fn map(&mut self) -> Result<Value, ReadError> {
        self.enter()?;
        let start = self.position;
        self.position += 1;
        // An outermost map is usually an operation.
        let mut entries = Vec::with_capacity(if self.depth == 1 { OPERATION_FIELDS } else { 0 });
        while let Some(byte) = self.next_element(start, b'}')? {
            let key = self.value(byte)?;
            let Some(byte) = self.next_element(start, b'}')? else {
                self.position -= 1;
                return Err(self.error(format!("the key {key} has no value")));
            };
            entries.push((key, self.value(byte)?));
        }
        if let Some(key) = notation::repeated(entries.iter().map(|(key, _)| key)) {
            return Err(self.error(format!("the key {key} appears twice in one map")));
        }
        Ok(Value::Map(entries))
    }

    fn dispatch(&mut self) -> Result<Value, ReadError> {
        let rest = &self.text[self.position..];
        if rest.starts_with("#{") {
            let items = self.nested(2, b'}')?;
            return match notation::repeated(items.iter()) {
                Some(item) => Err(self.error(format!("{item} appears twice in one set"))),
                None => Ok(Value::Set(items)),
            };
        }
        for (name, value) in
            [("##NaN", f64::NAN), ("##Inf", f64::INFINITY), ("##-Inf", f64::NEG_INFINITY)]
        {
            if rest.starts_with(name) {
                self.position += name.len();
                return Ok(Value::Float(value));
            }
        }
        if rest.starts_with("#:") {
            return self.namespaced_map();
        }
        self.position += 1;
        let tag = Name::new(self.token_text()?);
        if !tag.starts_with(char::is_alphabetic) {
            return Err(self.error("expected a set or a tag after `#`"));
        }
        self.enter()?;
        let value = self.prefixed(|| format!("the tag #{tag} has no value"))?;
        self.depth -= 1;
        Ok(Value::Tagged(Box::new((tag, value))))
    }

    /// `#:a{:b 1, :_/c 2}`, which is `{:a/b 1, :c 2}`.
    fn namespaced_map(&mut self) -> Result<Value, ReadError> {
        let start = self.position;
        self.position += 2;
        let namespace = self.token_text()?;
        if !Name::is_plain(namespace)
            || namespace.contains('/')
            || !namespace.starts_with(char::is_alphabetic)
        {
            self.position = start;
            return Err(self.error("expected a namespace after `#:`, as in `#:a{:b 1}`"));
        }
        self.skip_blanks()?;
        if self.peek() != Some(b'{') {
            return Err(self.error(format!("the namespace #:{namespace} has no map")));
        }
        let Value::Map(entries) = self.map()? else { unreachable!("a map was read") };
        let within = |name: &Name| match name.split_once('/') {
            None => Name::new(format!("{namespace}/{name}")),
            // Keep the prefix if the rest is not a valid name on its own.
            Some(("_", bare))
                if bare.starts_with(char::is_alphabetic)
                    && !matches!(bare, "nil" | "true" | "false") =>
            {
                Name::new(bare)
            }
            Some(_) => name.clone(),
        };
        let entries: Vec<(Value, Value)> = entries
            .into_iter()
            .map(|(key, value)| match key {
                Value::Keyword(name) => (Value::Keyword(within(&name)), value),
                // A character literal is kept as a symbol, and has no namespace.
                Value::Symbol(name) if !name.starts_with('\\') => {
                    (Value::Symbol(within(&name)), value)
                }
                key => (key, value),
            })
            .collect();
        match notation::repeated(entries.iter().map(|(key, _)| key)) {
            Some(key) => Err(self.error(format!("the key {key} appears twice in one map"))),
            None => Ok(Value::Map(entries)),
        }
    }

    fn string(&mut self) -> Result<Value, ReadError> {
        self.position += 1;
        match notation::string(&self.text[self.position..], true) {
            Ok((string, length)) => {
                self.position += length;
                Ok(Value::String(string))
            }
            Err(error) => {
                self.position += error.offset;
                Err(self.error(error.reason))
            }
        }
    }

    /// A character literal is kept as a symbol that begins with a backslash.
    fn character(&mut self) -> Result<Value, ReadError> {
        let rest = &self.text[self.position..];
        let Some(character) =
            rest[1..].chars().next().filter(|character| !character.is_whitespace())
        else {
            return Err(self.error("expected a character after the backslash"));
        };
        let first = 1 + character.len_utf8();
        self.take(first + token_length(&rest[first..])).map(|token| Value::Symbol(Name::new(token)))
    }

    #[inline]
    fn token_text(&mut self) -> Result<&'a str, ReadError> {
        let rest = &self.text[self.position..];
        // Fast path: a token of printable ASCII needs no second pass.
        let is_plain = |byte: &u8| byte.is_ascii_graphic() && !is_delimiter(*byte);
        let length = rest.bytes().take_while(is_plain).count();
        if rest.as_bytes().get(length).is_some_and(|&byte| is_delimiter(byte)) {
            self.position += length;
            return Ok(&rest[..length]);
        }
        self.take(token_length(rest))
    }

    /// The next bytes as a name. Names are printed as they are, so control characters are rejected.
    fn take(&mut self, length: usize) -> Result<&'a str, ReadError> {
        let token = &self.text[self.position..self.position + length];
        if token.contains(char::is_control) {
            return Err(
                self.error(format!("`{}` contains a control character", token.escape_debug()))
            );
        }
        self.position += length;
        Ok(token)
    }

    fn token(&mut self) -> Result<Value, ReadError> {
        let start = self.position;
        let token = self.token_text()?;
        match token.as_bytes() {
            [b':'] => Err(self.token_error(start, "neither a number nor a name")),
            [b':', ..] => Ok(Value::Keyword(Name::new(&token[1..]))),
            [b'0'..=b'9', ..] | [b'-' | b'+', b'0'..=b'9', ..] => number(token).ok_or_else(|| {
                self.token_error(start, "not a number that can be represented exactly")
            }),
            b"nil" => Ok(Value::Nil),
            b"true" => Ok(Value::Bool(true)),
            b"false" => Ok(Value::Bool(false)),
            _ => Ok(Value::Symbol(Name::new(token))),
        }
    }

    /// An error about the token that was just read.
    #[cold]
    fn token_error(&mut self, start: usize, reason: &str) -> ReadError {
        let token = self.text[start..self.position].chars().take(80);
        let shown: String = token.flat_map(char::escape_debug).collect();
        self.position = start;
        self.error(format!("`{shown}` is {reason}"))
    }

    #[cold]
    fn error(&self, reason: impl Into<String>) -> ReadError {
        let (line, column) = locate(self.text, self.position);
        ReadError { line, column, reason: reason.into() }
    }
}

fn is_delimiter(byte: u8) -> bool {
    static DELIMITERS: [bool; 256] = notation::byte_set(b" \t\n\x0b\x0c\r,;\"()[]{}");
    DELIMITERS[usize::from(byte)]
}

fn token_length(text: &str) -> usize {
    text.bytes().position(is_delimiter).unwrap_or(text.len())
}

fn number(token: &str) -> Option<Value> {
    // Fast path: nearly all numbers are decimal integers.
    if !token.starts_with('0') && token.bytes().all(|byte| byte.is_ascii_digit()) {
        return Value::integer(token);
    }
    if let Some(text) = token.strip_suffix('M') {
        return Value::decimal(text);
    }
    if let Some((numerator, denominator)) = token.split_once('/') {
        return Value::exact_ratio(numerator, denominator);
    }
    let digits = token.strip_suffix('N').unwrap_or(token);
    let unsigned = digits.strip_prefix(['-', '+']).unwrap_or(digits);
    let is_negative = digits.starts_with('-');
    if let Some(hexadecimal) = unsigned.strip_prefix("0x").or_else(|| unsigned.strip_prefix("0X")) {
        return Value::radix_integer(is_negative, hexadecimal, 16);
    }
    if unsigned.bytes().all(|byte| byte.is_ascii_digit()) {
        return match unsigned.strip_prefix('0') {
            // As in Java and in Clojure, a leading zero means octal.
            Some(octal) if !octal.is_empty() => Value::radix_integer(is_negative, octal, 8),
            _ => Value::integer(digits),
        };
    }
    if let Some((radix, rest)) = unsigned.split_once(['r', 'R']) {
        let radix = radix.parse().ok().filter(|radix| (2..=36).contains(radix))?;
        return Value::radix_integer(is_negative, rest, radix);
    }
    // Java's floats are a subset of what Rust reads: "inf" and "nan" were excluded by the leading
    // digit.
    token.parse().ok().filter(|float: &f64| float.is_finite()).map(Value::Float)
}

/// Line and column of a byte, both from 1.
fn locate(text: &str, position: usize) -> (usize, usize) {
    let before = &text[..position.min(text.len())];
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    (before.matches('\n').count() + 1, before[line_start..].chars().count() + 1)
}

//! Writes values as single-line EDN.

use std::fmt::{self, Display, Formatter, Write};

use crate::Value;

impl Display for Value {
    /// Writes EDN on one line, as upstream's histories are written.
    ///
    /// Control characters in strings are escaped, so that a node's output cannot control a
    /// terminal.
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        match self {
            // These honor a width.
            Self::Bool(value) => value.fmt(formatter),
            Self::Int(value) if i64::try_from(*value).is_ok() => value.fmt(formatter),
            _ => write_value(formatter, self),
        }
    }
}

/// Writes a value on one line. Writing to a `String` directly is much faster than formatting.
pub(crate) fn write_value(out: &mut impl Write, value: &Value) -> fmt::Result {
    match value {
        Value::Nil => out.write_str("nil"),
        Value::Bool(value) => out.write_str(if *value { "true" } else { "false" }),
        Value::Int(value) => write_int(out, *value),
        Value::Float(value) => write_float(out, *value),
        Value::Number(number) => out.write_str(number.as_str()),
        Value::String(text) => write_string(out, text),
        Value::Keyword(name) => out.write_char(':').and_then(|()| out.write_str(name)),
        Value::Symbol(name) => out.write_str(name),
        Value::List(items) => write_items(out, "(", items, ')'),
        Value::Vector(items) => write_items(out, "[", items, ']'),
        Value::Set(items) => write_items(out, "#{", items, '}'),
        Value::Map(entries) => {
            out.write_char('{')?;
            for (index, (key, value)) in entries.iter().enumerate() {
                if index > 0 {
                    out.write_str(", ")?;
                }
                write_value(out, key)?;
                out.write_char(' ')?;
                write_value(out, value)?;
            }
            out.write_char('}')
        }
        Value::Tagged(tagged) => {
            let (tag, value) = &**tagged;
            write!(out, "#{tag}{}", blank_after_tag(value))?;
            write_value(out, value)
        }
    }
}

/// The separator between a tag and its value: none before a bracket. A set needs one, or its `#`
/// would join the tag.
pub(super) fn blank_after_tag(value: &Value) -> &'static str {
    match value {
        Value::List(_) | Value::Vector(_) | Value::Map(_) => "",
        _ => " ",
    }
}

fn write_items(out: &mut impl Write, open: &str, items: &[Value], close: char) -> fmt::Result {
    out.write_str(open)?;
    for (index, item) in items.iter().enumerate() {
        if index > 0 {
            out.write_char(' ')?;
        }
        write_value(out, item)?;
    }
    out.write_char(close)
}

/// Integers beyond 64 bits carry the suffix that makes EDN's readers keep them exact.
fn write_int(out: &mut impl Write, value: i128) -> fmt::Result {
    match i64::try_from(value) {
        Ok(small) => out.write_str(itoa::Buffer::new().format(small)),
        Err(_) => write!(out, "{value}N"),
    }
}

/// Formats floats as Java does: always with a decimal point, and with an exponent below 10⁻³ and
/// from 10⁷ on.
fn write_float(out: &mut dyn Write, value: f64) -> fmt::Result {
    let magnitude = value.abs();
    if value.is_nan() {
        out.write_str("##NaN")
    } else if value.is_infinite() {
        out.write_str(if value > 0.0 { "##Inf" } else { "##-Inf" })
    } else if magnitude == 0.0 || (1e-3..1e7).contains(&magnitude) {
        write!(out, "{value:?}")
    } else {
        let digits = format!("{value:E}");
        let (mantissa, exponent) = digits.split_once('E').unwrap_or((&digits, "0"));
        let point = if mantissa.contains('.') { "" } else { ".0" };
        write!(out, "{mantissa}{point}E{exponent}")
    }
}

fn write_string(out: &mut impl Write, text: &str) -> fmt::Result {
    out.write_char('"')?;
    let mut plain_from = 0;
    let is_plain = |byte: u8| matches!(byte, b' '..=b'~') && byte != b'"' && byte != b'\\';
    let start = text.bytes().position(|byte| !is_plain(byte)).unwrap_or(text.len());
    for (offset, character) in text[start..].char_indices() {
        let position = start + offset;
        if !character.is_control() && character != '"' && character != '\\' {
            continue;
        }
        out.write_str(&text[plain_from..position])?;
        plain_from = position + character.len_utf8();
        match character {
            '"' => out.write_str("\\\"")?,
            '\\' => out.write_str("\\\\")?,
            '\n' => out.write_str("\\n")?,
            '\t' => out.write_str("\\t")?,
            '\r' => out.write_str("\\r")?,
            '\u{8}' => out.write_str("\\b")?,
            '\u{c}' => out.write_str("\\f")?,
            _ => write!(out, "\\u{:04x}", u32::from(character))?,
        }
    }
    out.write_str(&text[plain_from..])?;
    out.write_char('"')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(value: impl Into<Value>, expected: &str) {
        assert_eq!(value.into().to_string(), expected);
    }

    #[test]
    fn floats_look_as_java_prints_them() {
        check(1.0, "1.0");
        check(0.0, "0.0");
        check(0.001, "0.001");
        check(0.0005, "5.0E-4");
        check(1e7, "1.0E7");
        check(1.25e10, "1.25E10");
        check(9_999_999.5, "9999999.5");
        check(f64::NEG_INFINITY, "##-Inf");
        check(Value::ratio(236, 116), "2.0344827");
        check(Value::ratio(2, 3), "0.6666667");
    }

    #[test]
    fn integers_beyond_64_bits_are_marked() {
        check(i64::MAX, "9223372036854775807");
        check(u64::MAX, "18446744073709551615N");
    }

    #[test]
    fn control_characters_are_escaped() {
        check("a\"\\\n\u{1b}[31m\u{9b}é", r#""a\"\\\n\u001b[31m\u009bé""#);
    }
}

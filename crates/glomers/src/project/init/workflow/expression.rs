//! Evaluates the expressions of a workflow, such as `${{ matrix.db == 'postgres' }}`.
//!
//! Every value is text, as it is in a variable. `None` is a value that only GitHub knows.

const MAX_NESTING: usize = 32;

/// The value of a path such as `matrix.db`.
pub(super) type Context<'a> = &'a dyn Fn(&[&str]) -> Option<String>;

/// Replaces each `${{ … }}` of a text.
pub(super) fn expand(text: &str, context: Context<'_>) -> Option<String> {
    let mut result = String::new();
    let mut rest = text;
    while let Some((before, inside)) = rest.split_once("${{") {
        let mut parser = Parser { rest: inside, context, depth: 0 };
        result.extend([before, &parser.disjunction().ok()??]);
        rest = parser.rest.trim_start().strip_prefix("}}")?;
    }
    Some(result + rest)
}

/// The value of a key `if`, whose braces are optional.
pub(super) fn condition(text: &str, context: Context<'_>) -> Option<bool> {
    let text = if text.contains("${{") { text.to_owned() } else { format!("${{{{{text}}}}}") };
    expand(text.trim(), context).map(|value| is_true(&value))
}

fn is_true(value: &str) -> bool {
    !matches!(value, "" | "false" | "0")
}

struct Malformed;

type Parsed = Result<Option<String>, Malformed>;

struct Parser<'a> {
    rest: &'a str,
    context: Context<'a>,
    depth: usize,
}

impl<'a> Parser<'a> {
    /// `||` and `&&` return one of their operands.
    fn disjunction(&mut self) -> Parsed {
        let mut value = self.conjunction()?;
        while self.take("||") {
            let next = self.conjunction()?;
            value = value.and_then(|it| if is_true(&it) { Some(it) } else { next });
        }
        Ok(value)
    }

    fn conjunction(&mut self) -> Parsed {
        let mut value = self.comparison()?;
        while self.take("&&") {
            let next = self.comparison()?;
            value = value.and_then(|it| if is_true(&it) { next } else { Some(it) });
        }
        Ok(value)
    }

    fn comparison(&mut self) -> Parsed {
        let left = self.operand()?;
        let operators = ["==", "!=", "<=", ">=", "<", ">"];
        let Some(operator) = operators.into_iter().find(|it| self.take(it)) else {
            return Ok(left);
        };
        let operands = left.zip(self.operand()?);
        Ok(operands.map(|(left, right)| compare(&left, operator, &right).to_string()))
    }

    fn operand(&mut self) -> Parsed {
        if self.depth == MAX_NESTING {
            return Err(Malformed);
        }
        self.depth += 1;
        let value = if self.take("!") {
            self.operand()?.map(|value| (!is_true(&value)).to_string())
        } else if self.take("(") {
            let value = self.disjunction()?;
            self.expect(")")?;
            value
        } else if self.take("'") {
            Some(self.string()?)
        } else {
            self.named()?
        };
        self.depth -= 1;
        Ok(value)
    }

    /// The rest of a string, in which two quotes stand for one.
    fn string(&mut self) -> Result<String, Malformed> {
        let mut value = String::new();
        loop {
            let (part, rest) = self.rest.split_once('\'').ok_or(Malformed)?;
            value += part;
            self.rest = rest.strip_prefix('\'').unwrap_or(rest);
            if self.rest.len() == rest.len() {
                return Ok(value);
            }
            value.push('\'');
        }
    }

    /// A number, a keyword, a call or a path.
    fn named(&mut self) -> Parsed {
        let word = self.word()?;
        if word.starts_with(|first: char| first.is_ascii_digit() || first == '-') {
            return Ok(Some(word.to_owned()));
        }
        if self.take("(") {
            let mut arguments = Vec::new();
            while !self.take(")") {
                arguments.push(self.disjunction()?);
                self.take(",");
            }
            let arguments: Option<Vec<String>> = arguments.into_iter().collect();
            return Ok(arguments.and_then(|arguments| call(word, &arguments)));
        }

        let mut path = Vec::from_iter(word.split('.').map(|part| Some(part.to_owned())));
        while self.take("[") {
            path.push(self.disjunction()?);
            self.expect("]")?;
            if self.take(".") {
                path.extend(self.word()?.split('.').map(|part| Some(part.to_owned())));
            }
        }
        let path: Option<Vec<&str>> = path.iter().map(Option::as_deref).collect();
        Ok(path.and_then(|path| match path[..] {
            ["null"] => Some(String::new()),
            [keyword @ ("true" | "false")] => Some(keyword.to_owned()),
            _ => (self.context)(&path),
        }))
    }

    fn word(&mut self) -> Result<&'a str, Malformed> {
        let rest = self.rest.trim_start();
        let end = rest.find(|it: char| !it.is_ascii_alphanumeric() && !"_-.".contains(it));
        let (word, rest) = rest.split_at(end.unwrap_or(rest.len()));
        self.rest = rest;
        if word.is_empty() { Err(Malformed) } else { Ok(word) }
    }

    fn take(&mut self, token: &str) -> bool {
        let Some(rest) = self.rest.trim_start().strip_prefix(token) else { return false };
        self.rest = rest;
        true
    }

    fn expect(&mut self, token: &str) -> Result<(), Malformed> {
        if self.take(token) { Ok(()) } else { Err(Malformed) }
    }
}

fn compare(left: &str, operator: &str, right: &str) -> bool {
    // A missing value equals `false`.
    let as_number = |text: &str| if is_true(text) { text.parse::<f64>().ok() } else { Some(0.0) };
    let order = match as_number(left).zip(as_number(right)) {
        Some((left, right)) => left.total_cmp(&right),
        None => left.to_lowercase().cmp(&right.to_lowercase()),
    };
    match operator {
        "==" => order.is_eq(),
        "!=" => order.is_ne(),
        "<=" => order.is_le(),
        ">=" => order.is_ge(),
        "<" => order.is_lt(),
        _ => order.is_gt(),
    }
}

/// No earlier step has failed.
fn call(function: &str, arguments: &[String]) -> Option<String> {
    let lower = Vec::from_iter(arguments.iter().map(|it| it.to_lowercase()));
    let holds = match (function.to_lowercase().as_str(), &lower[..]) {
        ("always" | "success", []) => true,
        ("cancelled" | "failure", []) => false,
        ("contains", [text, part]) => text.contains(part),
        ("startswith", [text, part]) => text.starts_with(part),
        ("endswith", [text, part]) => text.ends_with(part),
        ("fromjson", [_]) => return Some(arguments[0].clone()),
        ("format", [_, ..]) => {
            let values = arguments[1..].iter().enumerate();
            let fill = |text: String, (index, value): (usize, &String)| {
                text.replace(&format!("{{{index}}}"), value)
            };
            return Some(values.fold(arguments[0].clone(), fill));
        }
        _ => return None,
    };
    Some(holds.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn context(path: &[&str]) -> Option<String> {
        match path {
            ["matrix", "db"] => Some("Postgres".to_owned()),
            ["matrix", _] => Some(String::new()),
            ["job", "services", "db", "ports", port] => Some((*port).to_owned()),
            _ => None,
        }
    }

    #[test]
    fn expressions_have_their_values() {
        for (text, expected) in [
            ("a ${{ matrix.db }}${{matrix['db']}} $b", Some("a PostgresPostgres $b")),
            (
                "${{ matrix.db == 'mysql' && 'm' || matrix.db == 'postgres' && 'p' || 's' }}",
                Some("p"),
            ),
            ("${{ matrix.absent || 'it''s }}' }}", Some("it's }}")),
            ("${{ !(matrix.db != 'postgres') && 3.10 < 12 }}", Some("true")),
            ("${{ matrix.absent == false }}", Some("true")),
            (
                "${{ format('{0}:{1}', matrix.db, job.services.db.ports[5432]) }}",
                Some("Postgres:5432"),
            ),
            ("${{ contains(fromJSON('[\"postgres\"]'), matrix.db) }}", Some("true")),
            ("${{ matrix.absent && github.sha }}", Some("")),
            ("${{ github.sha || 'a' }}", None),
            ("${{ hashFiles('a') }}", None),
            ("${{ matrix.db == }}", None),
            ("${{ format( }}", None),
            (&format!("${{{{ {} }}}}", "(".repeat(100_000)), None),
        ] {
            assert_eq!(expand(text, &context).as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn a_condition_needs_no_braces() {
        assert_eq!(condition("startsWith(matrix.db, 'post')\n", &context), Some(true));
        assert_eq!(condition("${{ failure() }}", &context), Some(false));
    }
}

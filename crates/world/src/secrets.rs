//! Decides what is a credential, for all that Glomers writes.
//!
//! Pages, results and CI summaries quote the output of programs, and name requests by their first
//! words. Credentials are removed at those two sources, so no report has to know about them.

use memchr::memmem;
use serde::{Deserialize, Serialize};

/// A variable with one of these in its name is a credential.
const NAMES: [&str; 8] = ["auth", "cookie", "credential", "key", "pass", "pwd", "secret", "token"];
/// What follows such a word in a request is one, unless the word is a part of a path.
const INTRODUCTIONS: [&str; 17] = [
    "amqplain",
    "apikey",
    "auth",
    "authenticate",
    "authorization",
    "bearer",
    "cookie",
    "login",
    "masterauth",
    "pass",
    "passwd",
    "password",
    "plain",
    "pwd",
    "requirepass",
    "secret",
    "token",
];
/// Shorter values, and ordinary words up to the second length, also occur in harmless text.
const MIN_BYTES: usize = 6;
const MAX_WORD_BYTES: usize = 10;

/// The credentials in the environment of a run's hosts, the longest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secrets(Vec<String>);

impl Secrets {
    /// Adds the credentials in a variable: its whole value, or the password in an address.
    pub fn add_variable(&mut self, name: &str, value: &str) {
        let is_secret = |name: &str| NAMES.iter().any(|it| name.to_lowercase().contains(it));
        let in_url = value.split_once("://").and_then(|(_, rest)| rest.rsplit_once('@'));
        let in_url = in_url.and_then(|(login, _)| login.split_once(':')).map(|it| it.1);
        let pairs = value.split([' ', ';', '&', '?']).filter_map(|pair| pair.split_once('='));
        // The address of a service and the path of a key are no credentials.
        let is_location = value.starts_with('/') || value.contains("://");
        let named = pairs.chain((!is_location).then_some((name, value)));
        for secret in named.filter(|(name, _)| is_secret(name)).map(|it| it.1).chain(in_url) {
            self.add_value(secret);
        }
    }

    /// Adds a value that is known to be secret.
    pub fn add_value(&mut self, secret: &str) {
        // Output is read line by line, and a test may print a value as a string literal.
        let literal = serde_json::Value::from(secret).to_string();
        let forms = [secret, &literal[1..literal.len() - 1]];
        forms.into_iter().chain(secret.lines().map(str::trim)).for_each(|it| self.add(it));
    }

    fn add(&mut self, secret: &str) {
        let is_word = secret.len() <= MAX_WORD_BYTES
            && (secret.bytes().all(|it| it.is_ascii_lowercase()) || secret.parse::<u64>().is_ok());
        let is_stand_in = secret.as_bytes().windows(2).all(|pair| pair[0] == pair[1]);
        if secret.len() >= MIN_BYTES
            && !is_word
            && !is_stand_in
            && !self.0.iter().any(|it| it == secret)
        {
            // Masking a part of a longer credential first would leave the rest of it.
            let index = self.0.partition_point(|other| other.len() >= secret.len());
            self.0.insert(index, secret.to_owned());
        }
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Each credential, in each of its forms.
    pub fn values(&self) -> &[String] {
        &self.0
    }

    /// Overwrites each credential with asterisks.
    pub fn mask(&self, text: &mut [u8]) {
        self.mask_with(b'*', text);
    }

    /// Overwrites each credential with this byte.
    pub fn mask_with(&self, filler: u8, text: &mut [u8]) {
        for secret in &self.0 {
            for start in Vec::from_iter(memmem::find_iter(text, secret)) {
                text[start..start + secret.len()].fill(filler);
            }
        }
    }

    /// The beginning of a request, up to where a credential may begin.
    pub fn public_part<'a>(&self, request: &'a [u8]) -> &'a [u8] {
        // These messages of PostgreSQL have nothing else.
        if matches!(request, [b'p', 0, 0, ..]) {
            return &[];
        }
        let known = self.0.iter().filter_map(|secret| memmem::find(request, secret.as_bytes()));
        let request = &request[..known.min().unwrap_or(request.len())];
        let mut start = 0;
        for word in request.split(|byte| !byte.is_ascii_alphanumeric()) {
            let (before, end) = (&request[..start], start + word.len());
            let is_introduction = !before.ends_with(b"/")
                && INTRODUCTIONS.iter().any(|it| word.eq_ignore_ascii_case(it.as_bytes()));
            let is_key = word.eq_ignore_ascii_case(b"key")
                && (request.get(end) == Some(&b'=') || matches!(before, [.., b'-' | b'_']));
            if is_introduction || is_key {
                return &request[..end];
            }
            start = end + 1;
        }
        request
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_credentials_are_masked() {
        for (name, value, expected) in [
            ("API_KEY", "invented4711", "************"),
            ("PGPASSWORD", "plum-tree", "*********"),
            ("DATABASE_URL", "postgres://app:p@ss4711@db/a", "postgres://app:********@db/a"),
            ("DSN", "host=db password=plum-tree", "host=db password=*********"),
            ("PGPASSWORD", "postgres", "postgres"),
            ("TOKEN_LIFETIME", "3600000", "3600000"),
            ("AUTH_URL", "http://auth:8000", "http://auth:8000"),
            ("QUEUE", "orders-2031", "orders-2031"),
        ] {
            let (mut secrets, mut text) = (Secrets::default(), Vec::from(value));
            secrets.add_variable(name, value);
            secrets.mask(&mut text);
            assert_eq!(String::from_utf8_lossy(&text), expected);
        }
    }

    #[test]
    fn a_credential_is_masked_in_each_form() {
        let mut secrets = Secrets::default();
        for value in ["Walrus1", "Walrus1-Kettle", "plum\"tree", "BEGIN\n  Teapot42\nEND"] {
            secrets.add_variable("TOKEN", value);
        }
        for printed in ["Walrus1-Kettle", r#"plum\"tree"#, "Teapot42"] {
            let mut text = Vec::from(printed);
            secrets.mask(&mut text);
            assert!(text.iter().all(|byte| *byte == b'*'), "{printed}");
        }
    }

    #[test]
    fn a_request_is_public_until_a_credential() {
        let secrets = Secrets(vec!["walrus".to_owned()]);
        for (request, expected) in [
            ("*2\r\n$4\r\nAUTH\r\n$4\r\nplum\r\n", "*2\r\n$4\r\nAUTH"),
            ("GET /a?access_token=plum HTTP/1.1", "GET /a?access_token"),
            ("GET / HTTP/1.1\r\nX-Api-Key: plum", "GET / HTTP/1.1\r\nX-Api-Key"),
            ("CONNECT {\"pass\":\"plum\"}", "CONNECT {\"pass"),
            ("p\0\0\0\x09plum\0", ""),
            ("POST /hooks/walrus HTTP/1.1", "POST /hooks/"),
            ("POST /auth/login HTTP/1.1", "POST /auth/login HTTP/1.1"),
            ("SET key value", "SET key value"),
        ] {
            assert_eq!(String::from_utf8_lossy(secrets.public_part(request.as_bytes())), expected);
        }
    }
}

//! Finds the frames of a stack in a project's own code. A wrong line is worse than none, so a frame
//! counts only if it can mean exactly one file.

use std::cell::OnceCell;
use std::fs;
use std::path::{Component, Path, PathBuf};

use glomers_diagnosis::source::SourceLine;
use glomers_platform::system;
use glomers_protocol::text::shorten;
use glomers_world::{Frame, Secrets};

use super::paths;

const MAX_FILE_BYTES: u64 = 8 << 20;
/// How much of a statement is quoted.
const MAX_STATEMENT_LINES: usize = 8;
const MAX_STATEMENT_CHARS: usize = 200;

/// The source code below one folder.
pub(crate) struct Source {
    root: PathBuf,
    secrets: Secrets,
    /// They are listed only if a stack needs them.
    files: OnceCell<Vec<PathBuf>>,
}

impl Source {
    /// No line will quote one of the `secrets`.
    pub(crate) fn new(root: &Path, secrets: Secrets) -> Self {
        let root = system::canonical(root).unwrap_or_else(|_| root.to_owned());
        Self { root, secrets, files: OnceCell::new() }
    }

    /// `None` if the frame is that of a library, or if its file or its line does not exist.
    pub(crate) fn line(&self, frame: &Frame) -> Option<SourceLine> {
        let path = system::canonical(&self.path(Path::new(&frame.file))?).ok()?;
        let file = path.strip_prefix(&self.root).ok().filter(|_| self.files().contains(&path))?;
        let metadata = fs::metadata(&path).ok()?;
        if !metadata.is_file() || metadata.len() > MAX_FILE_BYTES {
            return None;
        }

        let mut code = fs::read(&path).ok()?;
        self.secrets.mask(&mut code);
        let text = without_credentials(&statement(&String::from_utf8_lossy(&code), frame.line)?);
        let function = frame.function.as_deref().and_then(short_name).map(str::to_owned);
        Some(SourceLine { file: file.to_str()?.to_owned(), line: frame.line, function, text })
    }

    /// A whole path, or the only one in the project that has this end.
    fn path(&self, known: &Path) -> Option<PathBuf> {
        if known.is_absolute() {
            return Some(known.to_owned());
        }
        let is_name = |part: &Component<'_>| matches!(part, Component::Normal(_));
        let end = PathBuf::from_iter(known.components().skip_while(|part| !is_name(part)));
        let mut matching = self.files().iter().filter(|file| file.ends_with(&end));
        let first = matching.next()?;
        matching.next().is_none().then(|| first.clone())
    }

    fn files(&self) -> &[PathBuf] {
        self.files.get_or_init(|| paths::own_files(&self.root))
    }
}

/// The line with this number, continued until its brackets are closed. `None` if it is blank, as
/// when the program was built from another version of the file.
fn statement(code: &str, number: u32) -> Option<String> {
    let lines = code.lines().skip(usize::try_from(number).ok()?.checked_sub(1)?);
    let mut text = String::new();
    for line in lines.take(MAX_STATEMENT_LINES).map(str::trim) {
        if !text.is_empty() && !text.ends_with(['(', '[']) && !line.starts_with([')', ']']) {
            text.push(' ');
        }
        text += line;

        let is_open = text.matches(['(', '[']).count() > text.matches([')', ']']).count();
        // The lines after a brace are a block or a closure.
        if !is_open || text.ends_with('{') {
            break;
        }
    }
    (!text.is_empty()).then(|| shorten(&text, MAX_STATEMENT_CHARS).into_owned())
}

/// A statement without the password of an address, and without the literals that follow a word such
/// as `token`. Pages are shared more widely than some repositories.
fn without_credentials(statement: &str) -> String {
    const QUOTES: [char; 3] = ['"', '\'', '`'];
    let mut secrets = Secrets::default();
    for literal in statement.split(QUOTES) {
        secrets.add_variable("", literal);
    }
    let mut masked = statement.as_bytes().to_vec();
    secrets.mask(&mut masked);

    let (public, rest) = masked.split_at(Secrets::default().public_part(&masked).len());
    if String::from_utf8_lossy(rest).contains(QUOTES) {
        format!("{}…", String::from_utf8_lossy(public))
    } else {
        String::from_utf8_lossy(&masked).into_owned()
    }
}

/// A function without the path of its Go package. `None` for the top level of a module.
fn short_name(function: &str) -> Option<&str> {
    let name = function.rsplit('/').next()?;
    (!name.is_empty() && name != "<module>").then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CODE: &str = "import db\n\ndb.execute(\n    CREDIT,\n    'walrus-4711')\nlast()\n";

    #[test]
    fn a_statement_has_no_literal_that_may_be_a_credential() {
        for (statement, expected) in [
            ("send(b'AUTH plumtree')", "send(b'AUTH…"),
            ("connect(host, password=\"plum\")", "connect(host, password…"),
            ("open('db://app:plum-tree@db')", "open('db://app:*********@db')"),
            ("post('/auth/login', token)", "post('/auth/login', token)"),
        ] {
            assert_eq!(without_credentials(statement), expected);
        }
    }

    #[test]
    fn a_frame_counts_only_if_it_is_one_line_of_the_project() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let root = scratch.path().join("shop");
        for file in [
            "shop/api/pay.py",
            "shop/api/util.py",
            "shop/jobs/util.py",
            "shop/.venv/lib/orm.py",
            "shop/env/lib/python3.12/socket.py",
            "shop/web/node_modules/pg/client.js",
            "shop/go/pkg/mod/pq@v1.0.0/conn.go",
            "other/outside.py",
        ] {
            let path = scratch.path().join(file);
            fs::create_dir_all(path.parent().expect("it has a folder")).expect("it is writable");
            fs::write(path, CODE).expect("it is writable");
        }
        std::os::unix::fs::symlink("../other/outside.py", root.join("link.py")).expect("a link");
        let mut secrets = Secrets::default();
        secrets.add_variable("API_KEY", "walrus-4711");
        let source = Source::new(&root, secrets);
        let find = |file: &str, line| {
            let file = file.replace("ROOT", &root.to_string_lossy());
            source.line(&Frame { file, line, function: Some("x.org/shop/api.Pay".to_owned()) })
        };

        for file in ["ROOT/api/pay.py", "ROOT/jobs/../api/pay.py", "pay.py", "../api/pay.py"] {
            let line = find(file, 3).expect(file);
            assert_eq!(line.to_string(), "api/pay.py:3, in api.Pay");
            assert_eq!(line.text, "db.execute(CREDIT, '***********')");
        }
        for (file, line) in [
            ("util.py", 3),
            ("ay.py", 3),
            ("lib/pay.py", 3),
            ("client.js", 3),
            ("ROOT/api/pay.py", 0),
            ("ROOT/api/pay.py", 2),
            ("ROOT/api/pay.py", 7),
            ("ROOT/api", 3),
            ("ROOT/link.py", 3),
            ("ROOT/../other/outside.py", 3),
            ("ROOT/.venv/lib/orm.py", 3),
            ("ROOT/env/lib/python3.12/socket.py", 3),
            ("ROOT/web/node_modules/pg/client.js", 3),
            ("ROOT/go/pkg/mod/pq@v1.0.0/conn.go", 3),
        ] {
            assert_eq!(find(file, line), None, "{file}:{line}");
        }
    }
}

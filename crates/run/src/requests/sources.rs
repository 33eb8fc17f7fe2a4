//! Tells test code from the code of the project, and both from its dependencies.
//!
//! The built-in runners get the same patterns, to decide which calls they mark.

use std::path::{Path, PathBuf};

use glomers_plan::project::project_root;
use glomers_world::{Frame, plain_path};
use regex::Regex;

/// The folders and files with which tests are commonly named, and those that the runners add. This
/// and the next pattern are valid in Go, JavaScript, Python and Ruby.
const TEST_CODE: &str = "(^|/)_*(test($|[^i])|testing|conftest|mock|fixture|glomers_|\
    (specs?|factory|factories)($|[^a-z]))|[._-](tests?|spec)[.][a-z]+$";
/// Go keeps each module in a folder with its version.
pub const DEPENDENCIES: &str =
    "(^|/)(node_modules|(site|dist)-packages|vendor|python3[.][0-9]+|[.][^/]+|[^/]+@v[^/]+)/";
/// The path of a library has the folders of its installation, so only its end says what it is.
const PARTS_OF_LIBRARY: usize = 3;
const MAX_FUNCTIONS: usize = 2;

/// The source code of a project.
#[derive(Debug, Clone)]
pub struct Sources {
    root: PathBuf,
    test_code: Regex,
    dependencies: Regex,
}

/// What the stack of a request says about its sender. The default says nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SendingCode {
    /// Whether it has test code, or the code of a test framework.
    pub has_test_code: bool,
    /// The innermost file of the project that is test code.
    pub test_file: Option<String>,
    /// The innermost functions of the project. Those that have started the test don't count.
    pub functions: Vec<String>,
}

enum Kind {
    Test(String),
    Framework,
    Project,
    Library,
}

/// The pattern for the paths of test code, relative to the project's root. `listed` has further
/// files and folders, relative to the `directory` of the cluster file.
pub fn test_code_pattern(directory: &Path, listed: &[String]) -> String {
    let root = project_root(directory);
    let paths = listed.iter().filter_map(|path| directory.join(path).canonicalize().ok());
    let patterns = paths.filter_map(|path| {
        Some(format!("|^{}($|/)", regex::escape(path.strip_prefix(root).ok()?.to_str()?)))
    });
    [TEST_CODE.to_owned()].into_iter().chain(patterns).collect()
}

impl Sources {
    /// As for [`test_code_pattern`].
    pub(crate) fn new(directory: &Path, listed: &[String]) -> Self {
        let compile = |pattern: &str| Regex::new(pattern).expect("its paths are escaped");
        Self {
            root: project_root(directory).to_owned(),
            test_code: compile(&test_code_pattern(directory, listed)),
            dependencies: compile(DEPENDENCIES),
        }
    }

    pub(crate) fn code_of(&self, stack: &[Frame]) -> SendingCode {
        let kinds = Vec::from_iter(stack.iter().map(|frame| self.kind_of(&frame.file)));
        let of_test = kinds.iter().rposition(|kind| matches!(kind, Kind::Test(_)));
        let outermost =
            of_test.or_else(|| kinds.iter().rposition(|it| matches!(it, Kind::Framework)));
        let mut sender =
            SendingCode { has_test_code: outermost.is_some(), ..SendingCode::default() };
        for (frame, kind) in stack.iter().zip(kinds).take(outermost.map_or(usize::MAX, |it| it + 1))
        {
            match kind {
                Kind::Test(file) => _ = sender.test_file.get_or_insert(file),
                Kind::Project if sender.functions.len() < MAX_FUNCTIONS => {
                    let file = frame.file.rsplit('/').next().unwrap_or_default();
                    let function = frame.function.as_deref().unwrap_or_default();
                    sender.functions.push(format!("{file} {function}"));
                }
                _ => {}
            }
        }
        sender
    }

    fn kind_of(&self, file: &str) -> Kind {
        let path = self.root.join(plain_path::decode(file));
        let own = path.strip_prefix(&self.root).ok().and_then(Path::to_str);
        // A relative path may be that of a library.
        let own = own.filter(|it| {
            !self.dependencies.is_match(it) && (file.starts_with('/') || path.exists())
        });
        let start = file.rmatch_indices('/').nth(PARTS_OF_LIBRARY - 1).map_or(0, |(at, _)| at);
        match own {
            Some(own) if self.test_code.is_match(own) => Kind::Test(own.to_owned()),
            Some(_) => Kind::Project,
            None if self.test_code.is_match(&file[start..]) => Kind::Framework,
            None => Kind::Library,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The files of a stack, innermost first. Each has the function `f`.
    fn sender(files: &str) -> SendingCode {
        let frame = |file: &str| Frame { file: file.into(), line: 1, function: Some("f".into()) };
        Sources::new(Path::new("/app"), &[]).code_of(&Vec::from_iter(files.split(' ').map(frame)))
    }

    #[test]
    fn test_code_is_known_by_its_path() {
        for file in [
            "tests/db.py",
            "shop/tests.py",
            "conftest.py",
            "internal/testutils/db.go",
            "test_util.go",
            "queue_test.go",
            "src/__tests__/a.js",
            "src/a.spec.ts",
            "e2e/app.e2e-spec.ts",
            "spec/support/db.rb",
            "shop/factories.py",
        ] {
            assert_eq!(sender(&format!("/app/{file}")).test_file.as_deref(), Some(file));
        }
        for file in ["special_offers.py", "testimonials/views.py", "factoring.go", "latest.js"] {
            assert_eq!(sender(&format!("/app/{file}")).functions.len(), 1, "{file}");
        }
    }

    #[test]
    fn only_the_project_below_the_test_sends_a_request() {
        let functions = |files| sender(files).functions;
        let call = "/app/.venv/orm.py /app/db.py /app/pay.py /app/api.py /app/tests/a.py";
        assert_eq!(functions(call), ["db.py f", "pay.py f"]);

        let flush = "/lib/orm.py /lib/django/test/testcases.py /app/manage.py";
        assert_eq!(sender(flush), SendingCode { has_test_code: true, ..SendingCode::default() });
        assert_eq!(sender("/home/test/env/lib/orm/db.py net/fd.go"), SendingCode::default());
    }
}

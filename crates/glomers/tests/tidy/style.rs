//! The formatting rules that stable rustfmt does not enforce: line width and import style.

use std::collections::BTreeSet;
use std::fs;

use proc_macro2::{TokenStream, TokenTree};
use syn::visit::Visit;
use syn::{Item, ItemUse, Stmt, UseTree, Visibility};

use super::{root, sources};

const MAX_COLUMNS: usize = 100;

/// A line number, from 1, and the rule that the line breaks.
type Violation = (usize, Rule);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rule {
    Width,
    NestedImport,
    SplitImport,
    ImportGroups,
}

impl Rule {
    fn advice(self) -> &'static str {
        match self {
            Self::Width => "wrap this line at 100 columns",
            Self::NestedImport => "write one `use` per module, without paths inside the braces",
            Self::SplitImport => "merge this `use` with the earlier one of the same module",
            Self::ImportGroups => {
                "group the imports as std, other crates, this crate, with a blank line between \
                 groups only"
            }
        }
    }
}

#[test]
fn every_rust_file_follows_the_style() {
    let folders = ["bench", "crates", "nodes", "tests"];
    let files: Vec<_> = folders.iter().flat_map(|folder| sources(&root().join(folder))).collect();
    assert!(files.len() > 500, "only {} files were found", files.len());
    let mut report = Vec::new();
    for file in &files {
        let name = file.strip_prefix(root()).expect("a source is in the repository").display();
        let text = fs::read_to_string(file).expect("a source is readable");
        let found = violations(&text).unwrap_or_else(|error| panic!("{name}: {error}"));
        report.extend(found.iter().map(|(line, rule)| format!("{name}:{line}: {}", rule.advice())));
    }
    assert!(report.is_empty(), "{}", report.join("\n"));
}

/// The violations in a source file, by line. Like rustfmt, this skips generated files.
fn violations(text: &str) -> syn::Result<Vec<Violation>> {
    if text.starts_with("// @generated") {
        return Ok(Vec::new());
    }
    let lines: Vec<&str> = text.lines().collect();
    let mut data = BTreeSet::new();
    let tokens: TokenStream = text.parse()?;
    find_data_lines(tokens.clone(), &mut data);
    let mut found: Vec<Violation> = (1..)
        .zip(&lines)
        .filter(|(_, line)| line.chars().count() > MAX_COLUMNS)
        .filter(|(number, line)| !data.contains(number) && !is_lone_url(line))
        .map(|(number, _)| (number, Rule::Width))
        .collect();
    Imports { lines: &lines, found: &mut found }.visit_file(&syn::parse2(tokens)?);
    found.sort();
    Ok(found)
}

/// Collects the lines of literals that can't be wrapped without changing their value: raw strings,
/// inline snapshots (`@"…"`), and strings that contain a line break.
fn find_data_lines(tokens: TokenStream, lines: &mut BTreeSet<usize>) {
    let mut is_snapshot = false;
    for token in tokens {
        match &token {
            TokenTree::Group(group) => find_data_lines(group.stream(), lines),
            TokenTree::Literal(literal) => {
                let text = literal.to_string();
                let is_raw = text.trim_start_matches(['b', 'c']).starts_with('r');
                let has_break = text.replace("\\\\", "").replace("\\\n", "").contains('\n');
                if is_raw || is_snapshot || has_break {
                    lines.extend(literal.span().start().line..=literal.span().end().line);
                }
            }
            _ => {}
        }
        is_snapshot = matches!(&token, TokenTree::Punct(mark) if mark.as_char() == '@');
    }
}

/// Whether a line is a comment that holds only a URL, or a link definition.
fn is_lone_url(line: &str) -> bool {
    let Some(comment) = line.trim_start().strip_prefix("//") else { return false };
    let comment = comment.trim_start_matches(['/', '!', ' ']);
    let url = comment.strip_prefix('[').and_then(|rest| rest.split_once("]: "));
    let url = url.map_or(comment, |(_, url)| url);
    url.contains("://") && !url.contains(' ')
}

/// Checks every run of consecutive `use` items: in files, modules and blocks.
struct Imports<'a> {
    lines: &'a [&'a str],
    found: &'a mut Vec<Violation>,
}

/// The groups of imports, in their required order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    Std,
    External,
    Crate,
}

impl Imports<'_> {
    fn check<'a>(&mut self, items: impl Iterator<Item = Option<&'a Item>>) {
        let mut modules = BTreeSet::new();
        let mut previous: Option<(Group, usize)> = None;
        for item in items {
            let Some(Item::Use(item)) = item else {
                modules.clear();
                previous = None;
                continue;
            };
            let line = item.use_token.span.start().line;
            let (module, _) = split_path(&item.tree);
            if is_nested(item) {
                self.found.push((line, Rule::NestedImport));
            }
            // An attribute applies to a whole `use`, so such an item can't be merged.
            let can_merge = item.attrs.is_empty() && !module.is_empty();
            if can_merge && !modules.insert((visibility(item), module)) {
                self.found.push((line, Rule::SplitImport));
            }
            let group = group(&item.tree);
            if let Some((previous_group, end)) = previous {
                let between = self.lines.get(end..line - 1).unwrap_or_default();
                let has_gap = between.iter().any(|line| line.is_empty());
                if group < previous_group || has_gap != (group != previous_group) {
                    self.found.push((line, Rule::ImportGroups));
                }
            }
            previous = Some((group, item.semi_token.span.end().line));
        }
    }
}

impl<'ast> Visit<'ast> for Imports<'_> {
    fn visit_file(&mut self, file: &'ast syn::File) {
        self.check(file.items.iter().map(Some));
        syn::visit::visit_file(self, file);
    }

    fn visit_item_mod(&mut self, module: &'ast syn::ItemMod) {
        self.check(module.content.iter().flat_map(|(_, items)| items).map(Some));
        syn::visit::visit_item_mod(self, module);
    }

    fn visit_block(&mut self, block: &'ast syn::Block) {
        self.check(block.stmts.iter().map(|statement| match statement {
            Stmt::Item(item) => Some(item),
            _ => None,
        }));
        syn::visit::visit_block(self, block);
    }
}

/// Splits `a::b::{C, D}` into the module `a::b` and the names `{C, D}`.
fn split_path(mut tree: &UseTree) -> (Vec<String>, &UseTree) {
    let mut module = Vec::new();
    while let UseTree::Path(path) = tree {
        module.push(path.ident.to_string());
        tree = &path.tree;
    }
    (module, tree)
}

/// Whether there are paths inside the braces. Several imports may share an attribute, though:
/// `#[cfg(unix)] pub use {a::B, c::{D, E}};`.
fn is_nested(item: &ItemUse) -> bool {
    let has_paths = |tree: &UseTree| {
        let (_, UseTree::Group(names)) = split_path(tree) else { return false };
        names.items.iter().any(|name| matches!(name, UseTree::Path(_) | UseTree::Group(_)))
    };
    match &item.tree {
        UseTree::Group(imports) if !item.attrs.is_empty() => imports.items.iter().any(has_paths),
        tree => has_paths(tree),
    }
}

fn group(tree: &UseTree) -> Group {
    let first = match tree {
        UseTree::Path(path) => &path.ident,
        UseTree::Name(name) => &name.ident,
        UseTree::Rename(name) => &name.ident,
        UseTree::Glob(_) | UseTree::Group(_) => return Group::External,
    };
    match first.to_string().as_str() {
        "std" | "core" | "alloc" => Group::Std,
        "crate" | "super" | "self" => Group::Crate,
        _ => Group::External,
    }
}

/// A key that differs for `use`, `pub use` and `pub(…) use`, which can't be merged.
fn visibility(item: &ItemUse) -> Option<Vec<String>> {
    match &item.vis {
        Visibility::Inherited => None,
        Visibility::Public(_) => Some(Vec::new()),
        Visibility::Restricted(scope) => {
            Some(scope.path.segments.iter().map(|segment| segment.ident.to_string()).collect())
        }
    }
}

/// Checks an example, in which `LONG` stands for 100 letters.
#[track_caller]
fn check(example: &str, expected: &[Violation]) {
    let text = example.replace("LONG", &"x".repeat(MAX_COLUMNS));
    assert_eq!(violations(&text).expect("the example is Rust"), expected, "{example}");
}

#[test]
fn long_code_comments_and_strings_are_rejected() {
    check(&format!("// {}", "é".repeat(97)), &[]);
    check(&format!("// {}", "é".repeat(98)), &[(1, Rule::Width)]);
    check("fn LONG() {}", &[(1, Rule::Width)]);
    check("//! | a | LONG |", &[(1, Rule::Width)]);
    check("/// r\"LONG\"\nfn f() {}", &[(1, Rule::Width)]);
    check("m! {\n    LONG\n}", &[(2, Rule::Width)]);
    check("m!(\"a\\nLONG\");", &[(1, Rule::Width)]);
    check("m!(\"a \\\n    LONG\");", &[(2, Rule::Width)]);
    check("// See https://example.com/LONG for more.", &[(1, Rule::Width)]);
    check("m!(r\"a\");\nfn LONG() {}", &[(2, Rule::Width)]);
}

#[test]
fn data_urls_and_generated_files_may_be_long() {
    check("m!(r#\"LONG\"#);", &[]);
    check("m!(a, @\"LONG\");", &[]);
    check("m!(\"a\nLONG\");", &[]);
    check("//! <https://example.com/LONG>\n//! [a paper]: https://example.com/LONG", &[]);
    check("// @generated by a script\nfn LONG() {}", &[]);
}

#[test]
fn imports_are_one_use_per_module() {
    check("use a::b::{self, C, D as E};\nuse a::F;\npub use a::G;\n#[cfg(unix)]\nuse a::H;", &[]);
    check("#[cfg(unix)]\npub use {a::B, c::{D, E}};", &[]);
    check("use {a::B, c::D};", &[(1, Rule::NestedImport)]);
    check("#[cfg(unix)]\npub use {a::{b::C, D}};", &[(2, Rule::NestedImport)]);
    check("use a::{b::C, D};", &[(1, Rule::NestedImport)]);
    check("mod m {\n    use a::{b::{C, D}};\n}", &[(2, Rule::NestedImport)]);
    check("use a::B;\nuse a::{C, D};", &[(2, Rule::SplitImport)]);
    check("fn f() {\n    use a::B;\n    use a::C;\n}", &[(3, Rule::SplitImport)]);
}

#[test]
fn imports_are_grouped_by_origin() {
    check("use std::fs;\n\nuse a::B;\n\nuse self::c::D;\nuse crate::E;", &[]);
    check("use a::B;\n\nuse std::fs;", &[(3, Rule::ImportGroups)]);
    check("use a::B;\nuse crate::C;", &[(2, Rule::ImportGroups)]);
    check("use a::B;\n\nuse c::D;", &[(3, Rule::ImportGroups)]);
}

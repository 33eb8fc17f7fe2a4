//! The module graph of a crate. The sources are parsed and every path is resolved to its module.
//! The modules of one folder must not form a cycle.
//!
//! `cargo test -p glomers --test integration -- --nocapture module_graph` prints the graph of every
//! crate.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, slice};

use syn::visit::Visit;
use syn::{ItemMod, ItemUse, UseTree};

/// A module by its path in the crate: `["verdict", "perf"]`. The crate's root is empty.
type ModulePath = Vec<String>;

/// The modules of one crate, and the paths that each of them mentions.
pub(crate) struct Modules {
    mentions: BTreeMap<ModulePath, BTreeSet<ModulePath>>,
}

/// A cycle of sibling modules, each of which uses the next.
pub(crate) type Cycle = Vec<String>;

impl Modules {
    /// Reads a crate from its `src` directory.
    pub(crate) fn of_crate(source: &Path) -> Self {
        let mut modules = Self { mentions: BTreeMap::new() };
        let library = source.join("lib.rs");
        let root = if library.exists() { library } else { source.join("main.rs") };
        modules.read(&root, source, &[]);
        modules
    }

    /// For every folder, which of its modules use which of their siblings.
    pub(crate) fn edges(&self) -> BTreeMap<ModulePath, BTreeMap<String, BTreeSet<String>>> {
        let mut edges: BTreeMap<ModulePath, BTreeMap<String, BTreeSet<String>>> = BTreeMap::new();
        for (module, mentions) in &self.mentions {
            for mentioned in mentions.iter().filter_map(|path| self.module_of(path)) {
                let shared =
                    module.iter().zip(mentioned).take_while(|(one, other)| one == other).count();
                // Both lie below the same folder, in different branches.
                if shared < module.len() && shared < mentioned.len() {
                    let siblings = edges.entry(module[..shared].to_vec()).or_default();
                    siblings
                        .entry(module[shared].clone())
                        .or_default()
                        .insert(mentioned[shared].clone());
                }
            }
        }
        edges
    }

    /// The cycles among siblings: the shortest from each module that lies on one.
    pub(crate) fn cycles(&self) -> Vec<(ModulePath, Cycle)> {
        let mut cycles = Vec::new();
        for (folder, edges) in self.edges() {
            let mut told: BTreeSet<String> = BTreeSet::new();
            for start in edges.keys() {
                if told.contains(start) {
                    continue;
                }
                if let Some(cycle) = shortest_cycle(&edges, start) {
                    told.extend(cycle.iter().cloned());
                    cycles.push((folder.clone(), cycle));
                }
            }
        }
        cycles
    }

    fn read(&mut self, file: &Path, folder: &Path, module: &[String]) {
        let text =
            fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        let syntax =
            syn::parse_file(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        let mut visitor =
            Mentions { module: module.to_vec(), found: BTreeSet::new(), children: Vec::new() };
        visitor.visit_file(&syntax);
        self.mentions.insert(module.to_vec(), visitor.found);
        for child in visitor.children {
            let beside: [PathBuf; 2] =
                [folder.join(format!("{child}.rs")), folder.join(&child).join("mod.rs")];
            let file = beside.iter().find(|file| file.exists());
            let file =
                file.unwrap_or_else(|| panic!("{module:?} declares {child}, which has no file"));
            let path = [module, slice::from_ref(&child)].concat();
            self.read(file, &folder.join(&child), &path);
        }
    }

    /// The module that a path lies in: `verdict::perf::Perf` is in `verdict::perf`.
    fn module_of<'a>(&self, path: &'a [String]) -> Option<&'a [String]> {
        (1..=path.len())
            .rev()
            .map(|length| &path[..length])
            .find(|path| self.mentions.contains_key(*path))
    }
}

fn shortest_cycle(edges: &BTreeMap<String, BTreeSet<String>>, start: &str) -> Option<Cycle> {
    let mut paths = vec![vec![start.to_owned()]];
    let mut seen = BTreeSet::new();
    while !paths.is_empty() {
        let mut longer = Vec::new();
        for path in paths {
            for next in edges.get(&path[path.len() - 1]).into_iter().flatten() {
                if next == start {
                    return Some(path);
                }
                if seen.insert(next.clone()) {
                    longer.push([path.as_slice(), slice::from_ref(next)].concat());
                }
            }
        }
        paths = longer;
    }
    None
}

/// Collects the paths into its own crate that a module mentions, and the modules that it declares.
/// Tests may use whatever they like.
struct Mentions {
    module: ModulePath,
    found: BTreeSet<ModulePath>,
    children: Vec<String>,
}

impl Mentions {
    /// Resolves a path that begins with `crate`, `super` or `self` against the crate's root.
    fn resolve(&self, segments: &[String]) -> Option<ModulePath> {
        let supers = segments.iter().take_while(|segment| *segment == "super").count();
        let (mut base, rest) = match segments.first().map(String::as_str) {
            Some("crate") => (Vec::new(), &segments[1..]),
            Some("self") => (self.module.clone(), &segments[1..]),
            Some("super") => (
                self.module[..self.module.len().checked_sub(supers)?].to_vec(),
                &segments[supers..],
            ),
            _ => return None,
        };
        base.extend_from_slice(rest);
        Some(base)
    }

    fn mention(&mut self, segments: &[String]) {
        self.found.extend(self.resolve(segments));
    }

    fn mention_tree(&mut self, prefix: &[String], tree: &UseTree) {
        match tree {
            UseTree::Path(path) => {
                self.mention_tree(&[prefix, &[path.ident.to_string()]].concat(), &path.tree);
            }
            UseTree::Name(name) => self.mention(&[prefix, &[name.ident.to_string()]].concat()),
            UseTree::Rename(name) => self.mention(&[prefix, &[name.ident.to_string()]].concat()),
            UseTree::Glob(_) => self.mention(prefix),
            UseTree::Group(group) => {
                for tree in &group.items {
                    self.mention_tree(prefix, tree);
                }
            }
        }
    }
}

impl<'ast> Visit<'ast> for Mentions {
    fn visit_item_mod(&mut self, item: &'ast ItemMod) {
        let is_test = item.attrs.iter().any(|attribute| {
            attribute.path().is_ident("cfg")
                && attribute.parse_args::<syn::Path>().is_ok_and(|path| path.is_ident("test"))
        });
        if is_test {
            return;
        }
        match &item.content {
            None => self.children.push(item.ident.to_string()),
            Some((_, items)) => items.iter().for_each(|item| self.visit_item(item)),
        }
    }

    fn visit_item_use(&mut self, item: &'ast ItemUse) {
        self.mention_tree(&[], &item.tree);
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let segments: Vec<String> =
            path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        self.mention(&segments);
        syn::visit::visit_path(self, path);
    }
}

#[test]
fn a_cycle_between_siblings_is_found() {
    let source = tempfile::tempdir().expect("a temporary directory can be created");
    let write = |name, text| fs::write(source.path().join(name), text).expect("it is writable");
    write("main.rs", "mod broker; mod news;");
    write("broker.rs", "use crate::news::Exchange;");
    write("news.rs", "#[cfg(test)] mod tests { use crate::broker::Core; }");
    assert_eq!(Modules::of_crate(source.path()).cycles(), []);

    write("news.rs", "impl super::broker::Core {}");
    let cycle = vec!["broker".to_owned(), "news".to_owned()];
    assert_eq!(Modules::of_crate(source.path()).cycles(), [(Vec::new(), cycle)]);
}

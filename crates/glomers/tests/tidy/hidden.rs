//! A `#[doc(hidden)]` item is as stable as any other, so new ones belong in `internal`.
//!
//! Outside of it, the records in `tests/api` must name each hidden item. That also permits the
//! alias that a released name leaves behind.

use std::collections::BTreeSet;
use std::fs;

use syn::visit::{self, Visit};
use syn::{Attribute, Ident, ImplItem, Item, TraitItem, Type, UseTree, Visibility};

use super::{entries, root, sources};

const INTERNAL: &str = "internal";

#[test]
fn every_hidden_item_is_internal_or_released() {
    let read = |path: &_| fs::read_to_string(path).expect("a source is readable");
    let records = sources(&root().join("tests/api/src"));
    let mut report = Vec::new();
    for package in ["crates", "nodes"].iter().flat_map(|folder| entries(&root().join(folder))) {
        let name = package.file_name().expect("it has a name").to_string_lossy().replace('-', "_");
        let own = records.iter().filter(|path| path.ends_with(format!("{name}.rs")));
        let record: String = own.map(read).collect();
        for file in sources(&package.join("src")) {
            let path = file.strip_prefix(root()).expect("a source is in the repository");
            let text = read(&file);
            let is_internal = path.with_extension("").iter().any(|part| part == INTERNAL);
            if text.contains("doc(hidden)") && !is_internal {
                let items = unreleased(&text, &record).into_iter();
                report.extend(items.map(|item| format!("{}: {item}", path.display())));
            }
        }
    }
    assert!(report.is_empty(), "move these items to `internal`:\n{}", report.join("\n"));
}

/// The hidden items of a source file that no line of the record names, together with their type.
fn unreleased(source: &str, record: &str) -> Vec<String> {
    let mut hidden = Hidden::default();
    hidden.visit_file(&syn::parse_file(source).expect("a source is Rust"));
    let is_released = |item: &str| {
        let (owner, name) = item.split_once("::").unwrap_or((item, item));
        let owners: Vec<&str> = aliases(record, owner).chain([owner]).collect();
        let mut lines = record.lines().filter(|line| has_word(line, name));
        lines.any(|line| owners.iter().any(|owner| has_word(line, owner)))
    };
    hidden.items.into_iter().filter(|item| !is_released(item)).collect()
}

/// A record lists the members of a type under one of its names, to which it converts the others.
fn aliases<'a>(record: &'a str, name: &str) -> impl Iterator<Item = &'a str> {
    let conversions = record.lines().filter_map(|it| it.strip_suffix(" { v } }")?.split_once("->"));
    conversions
        .filter(move |(from, _)| has_word(from, name))
        .filter_map(|(_, to)| to.rsplit("::").next())
}

fn has_word(line: &str, word: &str) -> bool {
    line.contains(word)
        && line.split(|it: char| !it.is_alphanumeric() && it != '_').any(|it| it == word)
}

/// Collects hidden public items, as `name` or `Owner::name`.
#[derive(Default)]
struct Hidden {
    items: BTreeSet<String>,
    /// The type or trait around the current item.
    owner: Option<Ident>,
    /// Whether an item around the current one is hidden.
    is_inherited: bool,
}

impl Hidden {
    fn is_hidden(&self, attributes: &[Attribute]) -> bool {
        let mut docs = attributes.iter().filter(|it| it.path().is_ident("doc"));
        self.is_inherited || docs.any(|it| it.parse_args::<Ident>().is_ok_and(|it| it == "hidden"))
    }

    fn add(&mut self, attributes: &[Attribute], name: &Ident) {
        if self.is_hidden(attributes) {
            let owner = self.owner.as_ref().map(|owner| format!("{owner}::"));
            self.items.insert(format!("{}{name}", owner.unwrap_or_default()));
        }
    }
}

impl Visit<'_> for Hidden {
    fn visit_item(&mut self, item: &Item) {
        let (attributes, name, owner) = match item {
            Item::Const(it) if is_public(&it.vis) => (&it.attrs, Some(&it.ident), None),
            Item::Enum(it) if is_public(&it.vis) => (&it.attrs, Some(&it.ident), Some(&it.ident)),
            Item::Fn(it) if is_public(&it.vis) => (&it.attrs, Some(&it.sig.ident), None),
            Item::Impl(it) => (&it.attrs, None, name_of(&it.self_ty)),
            Item::Macro(it) => (&it.attrs, it.ident.as_ref(), None),
            Item::Mod(it) if it.ident != INTERNAL => (&it.attrs, Some(&it.ident), None),
            Item::Static(it) if is_public(&it.vis) => (&it.attrs, Some(&it.ident), None),
            Item::Struct(it) if is_public(&it.vis) => (&it.attrs, Some(&it.ident), Some(&it.ident)),
            Item::Trait(it) if is_public(&it.vis) => (&it.attrs, Some(&it.ident), Some(&it.ident)),
            Item::Type(it) if is_public(&it.vis) => (&it.attrs, Some(&it.ident), None),
            Item::Use(it) if is_public(&it.vis) => (&it.attrs, None, None),
            _ => return,
        };
        if let Some(name) = name {
            self.add(attributes, name);
        }
        let is_inherited = self.is_hidden(attributes);
        let mut inner = Self { owner: owner.cloned(), is_inherited, ..Self::default() };
        visit::visit_item(&mut inner, item);
        self.items.extend(inner.items);
    }

    fn visit_use_tree(&mut self, tree: &UseTree) {
        match tree {
            UseTree::Name(it) => self.add(&[], &it.ident),
            UseTree::Rename(it) => self.add(&[], &it.rename),
            _ => visit::visit_use_tree(self, tree),
        }
    }

    fn visit_field(&mut self, field: &syn::Field) {
        if let Some(name) = field.ident.as_ref().filter(|_| is_public(&field.vis)) {
            self.add(&field.attrs, name);
        }
    }

    fn visit_variant(&mut self, variant: &syn::Variant) {
        self.add(&variant.attrs, &variant.ident);
    }

    fn visit_impl_item(&mut self, item: &ImplItem) {
        match item {
            ImplItem::Const(it) if is_public(&it.vis) => self.add(&it.attrs, &it.ident),
            ImplItem::Fn(it) if is_public(&it.vis) => self.add(&it.attrs, &it.sig.ident),
            _ => {}
        }
    }

    fn visit_trait_item(&mut self, item: &TraitItem) {
        match item {
            TraitItem::Const(it) => self.add(&it.attrs, &it.ident),
            TraitItem::Fn(it) => self.add(&it.attrs, &it.sig.ident),
            TraitItem::Type(it) => self.add(&it.attrs, &it.ident),
            _ => {}
        }
    }
}

fn is_public(visibility: &Visibility) -> bool {
    matches!(visibility, Visibility::Public(_))
}

fn name_of(of: &Type) -> Option<&Ident> {
    let Type::Path(it) = of else { return None };
    Some(&it.path.segments.last()?.ident)
}

#[test]
fn new_hidden_items_are_found_and_released_names_are_not() {
    let record = "
        { use a::Old; }
        { <a::Plan>::new() }
        { fn f(v: a::Load) -> a::Work { v } }
        { fn f(v: a::Work) { v.rate; } }";
    let source = "
        #[doc(hidden)] pub use {b::New as Old, c::Other};
        #[doc(hidden)] pub mod internal { #[doc(hidden)] pub fn free() {} }
        #[doc(hidden)] impl Plan { pub fn new() {} pub fn vary() {} fn private() {} }
        impl Load { #[doc(hidden)] pub fn new() {} pub fn documented() {} }
        pub struct Load { #[doc(hidden)] pub rate: u8, #[doc(hidden)] pub rat: u8 }
        pub enum Note { #[doc(hidden)] Late }
        pub trait Body { #[doc(hidden)] fn copy(); }";
    let expected = ["Body::copy", "Load::new", "Load::rat", "Note::Late", "Other", "Plan::vary"];
    assert_eq!(unreleased(source, record), expected);
}

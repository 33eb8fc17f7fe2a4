//! The modules of the run page as one script.
//!
//! Each module becomes a function that returns its exports, and is placed after the modules that it
//! imports. Modules must use one form of `import` and `export`, each on a single line; a test
//! checks this.

use crate::page::scripts::MODULES;

/// The entry module, and the module that is replaced in the bundle.
const FIRST: &str = "page.js";
const REPLACED: (&str, &str) = ("source.js", "embedded.js");

/// The script.
pub(super) fn script() -> String {
    let mut script = String::from("\"use strict\";\n");
    let mut done = Vec::new();
    add(FIRST, &mut done, &mut script);
    script
}

/// Adds a module after all that it imports.
fn add(name: &'static str, done: &mut Vec<&'static str>, script: &mut String) {
    if done.contains(&name) {
        return;
    }
    // This ends an import cycle. A name would then be used before its definition, which the test
    // would find.
    done.push(name);
    let (name, text) = module(name);
    let mut body = String::new();
    let mut exports = Vec::new();
    for line in text.lines().filter(|line| !is_comment(line.trim())) {
        if let Some((names, from)) = import(line) {
            add(from, done, script);
            if !names.is_empty() {
                body.push_str(&format!("const {names} = {};\n", function(from)));
            }
            continue;
        }
        let line = match line.strip_prefix("export ") {
            Some(exported) => {
                exports.extend(exported_name(exported));
                exported
            }
            None => line,
        };
        body.push_str(line);
        body.push('\n');
    }
    let exports = exports.join(", ");
    script.push_str(&format!(
        "const {} = (() => {{\n{body}return {{ {exports} }};\n}})();\n",
        function(name)
    ));
}

/// Whether a line has only a comment, or a part of one, as the formatter writes them.
fn is_comment(line: &str) -> bool {
    let is_whole = line.starts_with("/**") && line.ends_with("*/");
    is_whole
        || ["/**", "*", "*/"].contains(&line)
        || line.starts_with("//")
        || line.starts_with("* ")
}

/// The module with this name, or its replacement.
fn module(name: &str) -> (&'static str, &'static str) {
    let name = if name == REPLACED.0 { REPLACED.1 } else { name };
    *MODULES.iter().find(|(module, _)| *module == name).expect("modules import each other only")
}

/// What a line imports, as `{ names }`, and from which module.
fn import(line: &str) -> Option<(&str, &'static str)> {
    let rest = line.strip_prefix("import ")?;
    let (names, file) = rest.rsplit_once("\"./")?;
    let names = names.strip_suffix("from ").unwrap_or(names).trim();
    Some((names, module(file.strip_suffix("\";")?).0))
}

/// The name that a declaration introduces.
fn exported_name(declaration: &str) -> Option<&str> {
    let declaration = declaration.strip_prefix("async ").unwrap_or(declaration);
    let (_, rest) = declaration.split_once(' ')?;
    rest.split(|character: char| !character.is_alphanumeric() && character != '_').next()
}

/// The name of the constant that holds a module's exports.
fn function(module: &str) -> String {
    format!("${}", module.trim_end_matches(".js"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_module_uses_only_the_supported_syntax() {
        for (name, text) in MODULES {
            for line in text.lines().filter(|line| !is_comment(line.trim())) {
                if line.starts_with("import ") {
                    assert!(import(line).is_some(), "{name}: {line}");
                }
                if let Some(exported) = line.strip_prefix("export ") {
                    let kinds = ["const ", "function ", "class ", "async function "];
                    let is_known = kinds.iter().any(|kind| exported.starts_with(kind));
                    assert!(is_known && !exported.starts_with("const ["), "{name}: {line}");
                }
                assert!(
                    !line.contains("import(")
                        && !line.contains("</script")
                        && !line.contains("<!--"),
                    "{name}: {line}"
                );
            }
        }
    }

    #[test]
    fn a_module_comes_after_its_imports() {
        let script = script();
        for (name, text) in MODULES.iter().filter(|(name, _)| *name != REPLACED.0) {
            let index = |name: &str| script.find(&format!("const {} = (", function(name)));
            for (_, imported) in text.lines().filter_map(import) {
                assert!(
                    index(imported) < index(name),
                    "{name} imports {imported}, but precedes it"
                );
            }
            assert_eq!(
                script.matches(&format!("const {} = (", function(name))).count(),
                1,
                "{name}"
            );
        }
    }
}

//! Tells a program's own code from that of its libraries, by the conventions of each toolchain. A
//! mistake only makes a search slower, or a report less precise.

use cpp_demangle::{DemangleOptions, Symbol};

use crate::linux::kernel::elf::Executable;

/// Whose code a function is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    Own,
    Library,
    /// The C library, Go's runtime or a sanitizer. It gets no breakpoints.
    System,
}

/// What the names of a binary's own functions begin with.
#[derive(Debug)]
pub(super) enum Namespace {
    /// The path of the main module.
    Go(Option<String>),
    /// The crate that has `main`, followed by `::`.
    Rust(String),
    Other,
}

/// A function that each interpreter or virtual machine exports, and its language.
pub(super) const RUNTIMES: [(&str, &str); 7] = [
    ("Py_IsInitialized", "Python"),
    ("JNI_CreateJavaVM", "JVM"),
    ("ruby_init", "Ruby"),
    ("napi_module_register", "JavaScript"),
    ("coreclr_initialize", ".NET"),
    ("enif_alloc", "Erlang"),
    ("perl_run", "Perl"),
];

/// Lists of prefixes.
const SYSTEM_FILES: &str = "ld- libc. libc- libm. libm- libpthread libgcc libtsan libasan libubsan";
const SYSTEM_FUNCTIONS: &str = "__tsan __asan __ubsan __sanitizer __interceptor";
const LIBRARY_FUNCTIONS: &str = "_ std:: core:: alloc:: <std:: <core:: <alloc::";
/// Go's signal handlers and forks run this code with all signals blocked.
const SYSTEM_PACKAGES: &str = "runtime. runtime/ internal/ syscall. os/signal. go: type: type.";
/// Parts of the paths at which toolchains keep the source of libraries.
const LIBRARY_PATHS: &str = "/rustc/ /rust/deps/ /rustlib/ /registry/src/ /git/checkouts/ \
    /usr/include/ /usr/lib/ /include/c++/";

impl Origin {
    /// The best origin that the functions of a binary can have.
    pub(super) fn of_file(name: &str) -> Origin {
        match name {
            _ if !name.ends_with(".so") && !name.contains(".so.") => Origin::Own,
            _ if has_prefix(name, SYSTEM_FILES) => Origin::System,
            _ => Origin::Library,
        }
    }
}

impl Namespace {
    pub(super) fn of_go(executable: &Executable) -> Namespace {
        let section = executable.section_named(".go.buildinfo");
        let content = section.and_then(|it| executable.content(it)).unwrap_or_default();
        let text = String::from_utf8_lossy(&content);
        let module = text.lines().find_map(|line| line.strip_prefix("mod\t")?.split('\t').next());
        Namespace::Go(module.map(str::to_owned))
    }

    pub(super) fn of_symbols<'a>(symbols: impl Iterator<Item = &'a str>) -> Namespace {
        let main_crate = symbols.filter(|symbol| symbol.contains("4main")).find_map(|symbol| {
            let path = format!("{:#}", rustc_demangle::try_demangle(symbol).ok()?);
            path.strip_suffix("::main").filter(|it| !it.contains(':')).map(|it| format!("{it}::"))
        });
        main_crate.map_or(Namespace::Other, Namespace::Rust)
    }

    /// The origin of a function, by its demangled name and its source file.
    pub(super) fn origin(&self, function: &str, path: Option<&str>) -> Origin {
        let is_own = match (self, path) {
            (Namespace::Go(module), _) => {
                if !function.contains('.') || has_prefix(function, SYSTEM_PACKAGES) {
                    return Origin::System;
                }
                let mut roots = module.as_deref().into_iter().chain(["main"]);
                roots.any(|it| {
                    function.strip_prefix(it).is_some_and(|it| it.starts_with(['.', '/']))
                })
            }
            _ if has_prefix(function, SYSTEM_FUNCTIONS) => return Origin::System,
            (_, Some(path)) => !LIBRARY_PATHS.split(' ').any(|part| path.contains(part)),
            (Namespace::Rust(prefix), None) => function.trim_start_matches('<').starts_with(prefix),
            (Namespace::Other, None) => !has_prefix(function, LIBRARY_FUNCTIONS),
        };
        if is_own { Origin::Own } else { Origin::Library }
    }
}

/// A symbol as the source code has it, without parameters and hashes.
pub(super) fn demangle(symbol: &str) -> String {
    if let Ok(name) = rustc_demangle::try_demangle(symbol) {
        return format!("{name:#}");
    }
    let options = DemangleOptions::new().no_params().no_return_type();
    let parsed = symbol.starts_with("_Z").then(|| Symbol::new(symbol).ok()).flatten();
    parsed.and_then(|it| it.demangle_with_options(&options).ok()).unwrap_or_else(|| symbol.into())
}

fn has_prefix(name: &str, prefixes: &str) -> bool {
    prefixes.split(' ').any(|prefix| name.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_functions_are_told_from_those_of_libraries() {
        let go = Namespace::Go(Some("example.com/kv".into()));
        let rust = Namespace::of_symbols(["main", "_ZN2kv4main17h0123456789abcdefE"].into_iter());
        for (namespace, symbol, path, origin) in [
            (&go, "main.main.func1", None, Origin::Own),
            (&go, "example.com/kv/store.(*Map).Put", None, Origin::Own),
            (&go, "example.com/kvx.Put", None, Origin::Library),
            (&go, "sync.(*Mutex).Lock", None, Origin::Library),
            (&go, "runtime.sighandler", None, Origin::System),
            (&rust, "_ZN2kv5serve17h0123456789abcdefE", None, Origin::Own),
            (&rust, "_ZN5tokio5spawn17h0123456789abcdefE", None, Origin::Library),
            (&rust, "store::put", Some("/src/store/src/lib.rs"), Origin::Own),
            (&rust, "store", Some("/rustc/59807616e/library/core/src/atomic.rs"), Origin::Library),
            (&Namespace::Other, "_ZN5Store3putEi", None, Origin::Own),
            (&Namespace::Other, "_ZNSt5mutex4lockEv", None, Origin::Library),
        ] {
            assert_eq!(namespace.origin(&demangle(symbol), path), origin, "{symbol}");
        }
    }
}

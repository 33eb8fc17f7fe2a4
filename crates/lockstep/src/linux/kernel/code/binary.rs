//! The functions of an executable or a library. They are read once for all runs of a search.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::{fmt, fs};

use super::go_table::GoTable;
use super::lines::{Line, Lines};
use super::names::{Namespace, Origin, RUNTIMES, demangle, is_dispatcher};
use super::unwind::FrameTable;
use crate::frames::Frame;
use crate::linux::kernel::elf::{DYNAMIC_SYMBOLS, Executable, SYMBOLS, Section};

/// Each cached binary holds a descriptor.
const MAX_CACHED: usize = 128;

pub(crate) struct Binary {
    pub(super) executable: Executable,
    /// The file's name, without its directory.
    pub(super) name: String,
    origin: Origin,
    text: Option<Section>,
    /// In order of address.
    symbols: Vec<(Range<u64>, String)>,
    namespace: Namespace,
    /// The address of its first Go function.
    go_text: Option<u64>,
    /// The result of [`GoTable::function_data`].
    go_data: OnceLock<Option<u64>>,
    pub(super) frames: Option<FrameTable>,
    pub(super) runtime: Option<&'static str>,
    functions: OnceLock<Vec<Function>>,
    lines: OnceLock<Option<Lines>>,
    /// The results of `calls`, by address.
    calls: Mutex<BTreeMap<u64, Arc<Calls>>>,
}

/// The source lines of one instruction: its own, and those at which its function was inlined.
#[derive(Debug, Default)]
pub(super) struct Calls {
    pub(super) frames: Vec<Frame>,
    /// Whether they end at a [dispatcher](is_dispatcher), or at a frame that can't be read.
    pub(super) ends_stack: bool,
}

/// A function whose bounds its compiler has recorded.
#[derive(Debug)]
pub(crate) struct Function {
    pub(crate) range: Range<u64>,
    pub(crate) origin: Origin,
}

impl Binary {
    pub(super) fn open(path: &str) -> Option<Arc<Binary>> {
        type Version = (u64, u64, u64, i64, i64);
        static CACHE: Mutex<VecDeque<(Version, Arc<Binary>)>> = Mutex::new(VecDeque::new());
        let file = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
        let version = (file.dev(), file.ino(), file.size(), file.ctime(), file.ctime_nsec());
        let mut cache = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
        let cached = cache.iter().position(|it| it.0 == version).and_then(|it| cache.remove(it));
        let binary = cached.map(|it| it.1).or_else(|| Binary::read(path).map(Arc::new))?;
        cache.push_front((version, Arc::clone(&binary)));
        cache.truncate(MAX_CACHED);
        Some(binary)
    }

    fn read(path: &str) -> Option<Binary> {
        let executable = Executable::open(path)?;
        let name = path.rsplit('/').next()?.to_owned();
        let symbols =
            executable.functions(SYMBOLS).or_else(|| executable.functions(DYNAMIC_SYMBOLS));
        let mut symbols = symbols.unwrap_or_default();
        let address_of = |name: &str| symbols.iter().find(|it| it.1 == name).map(|it| it.0.start);
        let runtime = RUNTIMES.iter().find(|it| address_of(it.0).is_some()).map(|it| it.1);
        let go = GoTable::of(&executable, address_of("runtime.text"));
        let namespace = match &go {
            Some(table) => {
                symbols.extend(table.functions());
                Namespace::of_go(&executable)
            }
            None => Namespace::of_symbols(symbols.iter().map(|it| it.1.as_str())),
        };
        symbols.retain(|it| !it.0.is_empty());
        symbols.sort_by_key(|it| it.0.start);
        symbols.dedup_by_key(|it| it.0.start);
        Some(Binary {
            origin: runtime.map_or_else(|| Origin::of_file(&name), |_| Origin::Library),
            name,
            text: executable.section_named(".text"),
            symbols,
            namespace,
            go_text: go.map(|table| table.text),
            go_data: OnceLock::new(),
            frames: FrameTable::of(&executable),
            runtime,
            functions: OnceLock::new(),
            lines: OnceLock::new(),
            calls: Mutex::default(),
            executable,
        })
    }

    pub(crate) fn is_go(&self) -> bool {
        self.go_text.is_some()
    }

    /// The address at which a position in the file is linked, if it is mapped with the code.
    pub(super) fn address_of(&self, position: u64) -> Option<u64> {
        self.text.map(|text| text.address.wrapping_add(position).wrapping_sub(text.offset))
    }

    /// The file's content for a range of addresses that ends in the code, or just after it.
    pub(crate) fn code(&self, range: Range<u64>) -> Option<Vec<u8>> {
        let text = self.text?;
        let offset = range.start.checked_sub(text.address).filter(|it| *it < text.size)?;
        self.executable.bytes(text, offset, range.end.checked_sub(range.start)? as usize)
    }

    /// In order of address. Symbols alone don't count, since they may label data.
    pub(crate) fn functions(&self) -> &[Function] {
        self.functions.get_or_init(|| {
            let function = |range: Range<u64>| {
                let name = || self.symbol_at(range.start).map(demangle).unwrap_or_default();
                let is_mixed = self.origin == Origin::Own || self.is_go();
                let origin = if is_mixed { self.origin_of(&name(), None) } else { self.origin };
                Function { range, origin }
            };
            match (self.go_table(), &self.frames) {
                (Some(table), _) => table.functions().map(|it| function(it.0)).collect(),
                (_, Some(table)) => {
                    table.functions.iter().map(|it| function(it.0.clone())).collect()
                }
                (None, None) => Vec::new(),
            }
        })
    }

    pub(crate) fn function_at(&self, address: u64) -> Option<&Function> {
        let functions = self.functions();
        let earlier = &functions[..functions.partition_point(|it| it.range.start <= address)];
        earlier.last().filter(|function| function.range.contains(&address))
    }

    /// Whether this is a function of Go's runtime that changes a map.
    pub(crate) fn writes_go_map(&self, address: u64) -> bool {
        let name = self.go_table().and_then(|table| table.name_at(address)).unwrap_or_default();
        name.starts_with("runtime.mapassign") || name.starts_with("runtime.mapdelete")
    }

    /// The name of the function at an address, or else the address.
    pub(super) fn describe(&self, address: u64) -> String {
        self.symbol_at(address).map_or_else(|| format!("{}+{address:#x}", self.name), demangle)
    }

    /// The functions of this origin at an address, innermost first, with their lines if known.
    pub(super) fn locations(&self, address: u64, origin: Origin) -> Vec<String> {
        if self.origin > origin {
            return Vec::new();
        }
        let is_wanted = |Line { function, source }: &&Line| {
            self.origin_of(function, source.as_ref().map(|it| it.0.as_str())) == origin
        };
        self.lines_at(address).iter().filter(is_wanted).map(Line::to_string).collect()
    }

    /// Whether it has the source lines of anything but the system's code.
    pub(super) fn has_lines(&self) -> bool {
        let has_dwarf = || self.executable.section_named(".debug_line").is_some();
        self.is_go() || self.origin != Origin::System && has_dwarf()
    }

    /// Whether the caller of the function at an address can be found for certain.
    pub(super) fn can_unwind(&self, address: u64) -> bool {
        let is_go = || self.is_go() && self.symbol_at(address).is_some_and(|it| it.contains('.'));
        self.frames.as_ref().is_some_and(|table| table.covers(address)) || is_go()
    }

    /// Whether the function at an address is a [dispatcher](is_dispatcher), by its symbol.
    pub(super) fn dispatches_at(&self, address: u64) -> bool {
        self.symbol_at(address).is_some_and(|symbol| is_dispatcher(&demangle(symbol)))
    }

    pub(super) fn has_function(&self, name: &str) -> bool {
        self.symbols.iter().any(|symbol| symbol.1 == name)
    }

    pub(super) fn calls(&self, address: u64) -> Arc<Calls> {
        let mut known = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(known.entry(address).or_insert_with(|| Arc::new(self.read_calls(address))))
    }

    fn read_calls(&self, address: u64) -> Calls {
        let mut calls = Calls { frames: Vec::new(), ends_stack: self.dispatches_at(address) };
        if !self.has_lines() {
            return calls;
        }
        // Go's table is faster to read than DWARF, which `go test` and `go run` also omit.
        let go_table = self.go_table().filter(|table| table.find(address).is_some());
        let of_go = go_table.as_ref().and_then(|table| {
            table.lines_at(address, (*self.go_data.get_or_init(|| table.function_data()))?)
        });
        for Line { function, source } in of_go.unwrap_or_else(|| self.lines_at(address)) {
            if is_dispatcher(&function) {
                calls.ends_stack = true;
                break;
            }
            let path = source.as_ref().map(|(path, _)| path.as_str());
            let is_own = self.origin_of(&function, path) == Origin::Own;
            let (path, line) = match source {
                Some((path, line @ 1..)) => (path, line),
                // A library has no lines to lose. A C function without any debug information can't
                // be told from one of a static library.
                Some(_) if !is_own => continue,
                None if go_table.is_none() && !(is_own && self.namespace.is_rust()) => continue,
                // The line of its caller would be reported as the source of the request.
                _ => {
                    calls.ends_stack = true;
                    break;
                }
            };
            // The relative path of a library could be taken for that of a file in the project.
            if is_own || path.starts_with('/') {
                let file = self.namespace.path_in_project(&path).to_owned();
                calls.frames.push(Frame { file, line, function: Some(function) });
            }
        }
        calls
    }

    /// The function at an address and those into which it was inlined, with their lines if known.
    fn lines_at(&self, address: u64) -> Vec<Line> {
        let lines = self.lines.get_or_init(|| Lines::of(&self.executable));
        let mut lines = lines.as_ref().map(|lines| lines.at(address)).unwrap_or_default();
        if lines.is_empty() {
            let source = self.go_table().and_then(|table| table.line_at(address));
            lines.push(Line { function: self.describe(address), source });
        }
        lines
    }

    fn origin_of(&self, function: &str, path: Option<&str>) -> Origin {
        self.namespace.origin(function, path).max(self.origin)
    }

    fn symbol_at(&self, address: u64) -> Option<&str> {
        let earlier = &self.symbols[..self.symbols.partition_point(|it| it.0.start <= address)];
        earlier.last().filter(|it| it.0.contains(&address)).map(|it| it.1.as_str())
    }

    fn go_table(&self) -> Option<GoTable<'_>> {
        GoTable::of(&self.executable, Some(self.go_text?))
    }
}

impl fmt::Debug for Binary {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Binary").field("name", &self.name).finish_non_exhaustive()
    }
}

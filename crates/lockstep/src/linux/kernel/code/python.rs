//! Reads the stack of a thread from the memory of CPython 3.9 to 3.14.
//!
//! The runtime lists its interpreters, each of those its threads, and each thread its frames. A
//! thread is found by its `pthread_t`, since it does not hold the GIL while it writes.
//!
//! - `layout`: where each version has these fields; `line_table`: the line of an instruction.

mod layout;
mod line_table;

use std::collections::BTreeMap;
use std::iter;
use std::path::Path;

use self::layout::{Instruction, Layout};
use super::binary::Binary;
use crate::frames::Frame;
use crate::linux::kernel::elf::DYNAMIC_SYMBOLS;
use crate::linux::kernel::memory::Memory;

/// Limits on what the program's memory may claim.
const MAX_LIST_LENGTH: usize = 4096;
const MAX_STRING_CHARS: u64 = 1024;
const MAX_TABLE_BYTES: u64 = 1 << 20;
const MAX_CACHED_FUNCTIONS: usize = 8192;
/// A `pthread_t` is the address of a structure at the thread pointer, or at most this far below.
const MAX_THREAD_STRUCT_BYTES: u64 = 4096;

/// The fields that all versions have at the same offsets.
const OBJECT_TYPE: usize = 8;
const OBJECT_LENGTH: u64 = 16;
const BYTES_DATA: u64 = 32;
const STRING_STATE: u64 = 32;
const NEXT_THREAD: u64 = 8;
/// How much of a frame and of a code object has all the fields of any layout.
const FRAME_BYTES: usize = 112;
const CODE_BYTES: usize = 144;
/// The flags of a code object: `CO_COROUTINE`, `CO_ITERABLE_COROUTINE` and `CO_ASYNC_GENERATOR`;
/// and `CO_GENERATOR`, which an `__await__` has.
const COROUTINE: u32 = 0x380;
const GENERATOR: u32 = 0x20;
/// A frame whose owner is this or above belongs to the interpreter, and has no source.
const OWNED_BY_INTERPRETER: u8 = 3;

/// The ends of the paths of modules that do work which was queued elsewhere: event loops, servers,
/// the starts of processes, and finalizers. `None` stands for every function of the module.
const DISPATCHERS: [(&str, Option<&str>); 13] = [
    ("/asyncio/events.py", None),
    ("/asyncio/base_events.py", None),
    ("/trio/_core/_run.py", None),
    ("/twisted/internet/base.py", Some("runUntilCurrent")),
    ("/twisted/internet/base.py", Some("mainLoop")),
    ("/gevent/hub.py", Some("run")),
    ("/eventlet/hubs/hub.py", Some("run")),
    ("/paho/mqtt/client.py", Some("loop_forever")),
    ("/pika/adapters/utils/selector_ioloop_adapter.py", Some("run")),
    ("/pika/adapters/select_connection.py", Some("start")),
    ("/socketserver.py", Some("serve_forever")),
    ("/multiprocessing/process.py", Some("_bootstrap")),
    ("/weakref.py", Some("__call__")),
];

#[derive(Debug)]
pub(super) struct Interpreter {
    layout: Layout,
    /// The addresses of `_PyRuntime` and `PyCode_Type`.
    runtime: u64,
    code_type: u64,
    functions: BTreeMap<FunctionKey, Function>,
}

#[derive(Debug, Default)]
pub(super) struct Stack {
    pub(super) frames: Vec<Frame>,
    /// Whether the frames end with the coroutine that an event loop has resumed.
    pub(super) is_of_task: bool,
}

/// The addresses of a code object, its file, its name and its table of lines; and its first line.
/// The first alone could be reused by another function.
type FunctionKey = ([u64; 4], u32);

/// What a code object says about its source.
#[derive(Debug)]
struct Function {
    /// `None` for generated code, whose lines are not those of a file.
    file: Option<String>,
    name: String,
    first_line: u32,
    line_table: Vec<u8>,
    flags: u32,
    is_dispatcher: bool,
}

impl Interpreter {
    /// `None` for an unknown version. `bias` is that of the binary in the process.
    pub(super) fn of(binary: &Binary, bias: u64, memory: Memory) -> Option<Interpreter> {
        let variables = binary.executable.variables(DYNAMIC_SYMBOLS)?;
        let address = |name: &str| {
            variables.iter().find(|it| it.1 == name).map(|it| it.0.start.wrapping_add(bias))
        };
        let runtime = address("_PyRuntime")?;
        let layout = match address("Py_Version") {
            Some(version) => Layout::of(memory.u32(version).ok()?, runtime, memory)?,
            // Older versions are known by the functions that they have added.
            None if binary.has_function("PyIter_Send") => layout::V3_10,
            None if binary.has_function("PyCMethod_New") => layout::V3_9,
            None => return None,
        };
        let code_type = address("PyCode_Type")?;
        Some(Interpreter { layout, runtime, code_type, functions: BTreeMap::new() })
    }

    /// Reads at most `limit` frames of a thread. `None` if anything is implausible.
    pub(super) fn stack(
        &mut self,
        memory: Memory,
        thread_pointer: u64,
        limit: usize,
    ) -> Option<Stack> {
        let layout = self.layout;
        let mut address = self.innermost_frame(memory, thread_pointer)?;
        let mut stack = Stack::default();
        let mut is_in_coroutine = false;
        for _ in 0..limit {
            if address == 0 {
                break;
            }
            let frame: [u8; FRAME_BYTES] = memory.bytes(address).ok()?;
            address = word(&frame, layout.frame_caller);
            if layout.frame_owner.is_some_and(|owner| frame[owner] >= OWNED_BY_INTERPRETER) {
                continue;
            }

            // Since 3.14, the lowest bits of a reference are a tag.
            let code = word(&frame, layout.frame_code) & !7;
            let function = self.function(memory, code)?;
            stack.is_of_task = is_in_coroutine && function.flags & (COROUTINE | GENERATOR) == 0;
            if stack.is_of_task || function.is_dispatcher {
                break;
            }
            is_in_coroutine |= function.flags & COROUTINE != 0;

            if function.file.is_some() {
                let offset = instruction_offset(&layout, &frame, code);
                let Some(frame) = offset.and_then(|it| function.frame(&layout, it)) else { break };
                stack.frames.push(frame);
            }
            // The garbage collector calls a finalizer from any line.
            if function.name == "__del__" {
                break;
            }
        }
        Some(stack)
    }

    /// `None` unless the thread runs Python code in exactly one interpreter.
    fn innermost_frame(&self, memory: Memory, thread_pointer: u64) -> Option<u64> {
        let layout = &self.layout;
        let field = |object: u64, offset: u64| {
            memory.u64(object.checked_add(offset)?).ok().filter(|value| *value != 0)
        };
        let list = |first, next| iter::successors(first, move |&it| field(it, next));
        let is_wanted = |&thread: &u64| {
            let id = field(thread, layout.thread_id);
            id.is_some_and(|id| thread_pointer.wrapping_sub(id) < MAX_THREAD_STRUCT_BYTES)
        };

        let interpreters = list(field(self.runtime, layout.interpreters), layout.next_interpreter);
        let threads = interpreters
            .take(MAX_LIST_LENGTH)
            .flat_map(|interpreter| list(field(interpreter, layout.threads), NEXT_THREAD));
        // A thread that has not started yet has the id of its creator, but no frame.
        let mut frames = threads.take(MAX_LIST_LENGTH).filter(is_wanted).filter_map(|thread| {
            layout.thread_frame.iter().try_fold(thread, |object, &offset| field(object, offset))
        });
        frames.next().filter(|_| frames.next().is_none())
    }

    fn function(&mut self, memory: Memory, address: u64) -> Option<&Function> {
        let layout = &self.layout;
        let code: [u8; CODE_BYTES] = memory.bytes(address).ok()?;
        if word(&code, OBJECT_TYPE) != self.code_type {
            return None;
        }
        let [file, name, table] =
            [layout.code_file, layout.code_name, layout.code_lines].map(|it| word(&code, it));
        let first_line = word(&code, layout.code_first_line) as u32;
        let key = ([address, file, name, table], first_line);

        if !self.functions.contains_key(&key) {
            let file = string(layout, memory, file)?;
            let name = string(layout, memory, name)?;
            let function = Function {
                is_dispatcher: is_dispatcher(&file, &name),
                file: is_source_file(&file).then_some(file),
                name,
                first_line,
                line_table: bytes(memory, table)?,
                flags: word(&code, layout.code_flags) as u32,
            };
            if self.functions.len() >= MAX_CACHED_FUNCTIONS {
                self.functions.clear();
            }
            self.functions.insert(key, function);
        }
        self.functions.get(&key)
    }
}

impl Function {
    /// The position of the instruction at this offset in the bytecode, if it has one.
    fn frame(&self, layout: &Layout, offset: u64) -> Option<Frame> {
        let line = (layout.line_at)(&self.line_table, offset)?;
        let line = u32::try_from(i64::from(self.first_line) + line).ok().filter(|it| *it > 0)?;
        Some(Frame { file: self.file.clone()?, line, function: Some(self.name.clone()) })
    }
}

/// The offset of a frame's instruction in its bytecode. `None` before the first one.
fn instruction_offset(layout: &Layout, frame: &[u8], code: u64) -> Option<u64> {
    let field = word(frame, layout.frame_instruction);
    match layout.instruction {
        Instruction::Index { unit_bytes } => Some(u64::try_from(field as i32).ok()? * unit_bytes),
        Instruction::Pointer { bytecode } => field.checked_sub(code.checked_add(bytecode)?),
    }
}

fn is_dispatcher(file: &str, function: &str) -> bool {
    DISPATCHERS
        .iter()
        .any(|(end, name)| file.ends_with(end) && name.is_none_or(|it| it == function))
}

/// Generated code has a name such as `<string>`, or the path of a template. A script may have no
/// extension.
fn is_source_file(path: &str) -> bool {
    Path::new(path).extension().map_or(path.starts_with('/'), |extension| extension == "py")
}

/// The content of a `str` that has its characters behind its header.
fn string(layout: &Layout, memory: Memory, address: u64) -> Option<String> {
    let field = |offset| memory.u64(address.checked_add(offset)?).ok();
    let length = field(OBJECT_LENGTH).filter(|it| *it <= MAX_STRING_CHARS)? as usize;
    let state = field(STRING_STATE)?;
    let width = (state >> 2 & 7) as usize;
    let is_compact = state & 32 != 0;
    let is_ascii = state & 64 != 0;
    if !is_compact || ![1, 2, 4].contains(&width) {
        return None;
    }

    let start = address + if is_ascii { layout.ascii_data } else { layout.unicode_data };
    let character = |bytes: &[u8]| {
        char::from_u32(bytes.iter().rev().fold(0, |value, &byte| value << 8 | u32::from(byte)))
    };
    memory.vec(start, length * width).ok()?.chunks(width).map(character).collect()
}

/// The content of a `bytes`.
fn bytes(memory: Memory, address: u64) -> Option<Vec<u8>> {
    let length = memory.u64(address.checked_add(OBJECT_LENGTH)?).ok()?;
    memory.vec(address + BYTES_DATA, length.min(MAX_TABLE_BYTES) as usize).ok()
}

fn word(object: &[u8], offset: usize) -> u64 {
    u64::from_ne_bytes(
        *object[offset..].first_chunk().expect("the object was read with its fields"),
    )
}

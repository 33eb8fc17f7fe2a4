//! The offsets of fields in the structures of each version of CPython, on a 64-bit system. They
//! are those of the headers in `Include/internal`, and don't change within a minor version.

use super::line_table;
use crate::linux::kernel::memory::Memory;

/// The release level in the number of a version. Structures still change before it is a candidate.
const RELEASE_CANDIDATE: u8 = 0xc;

#[derive(Debug, Clone, Copy)]
pub(super) struct Layout {
    /// In `_PyRuntimeState`.
    pub(super) interpreters: u64,
    /// In `PyInterpreterState`.
    pub(super) next_interpreter: u64,
    pub(super) threads: u64,
    /// In `PyThreadState`. The frame is at the end of a chain of pointers.
    pub(super) thread_id: u64,
    pub(super) thread_frame: &'static [u64],
    /// In `PyFrameObject`, and since 3.11 in `_PyInterpreterFrame`.
    pub(super) frame_caller: usize,
    pub(super) frame_code: usize,
    pub(super) frame_instruction: usize,
    pub(super) frame_owner: Option<usize>,
    pub(super) instruction: Instruction,
    /// In `PyCodeObject`.
    pub(super) code_flags: usize,
    pub(super) code_first_line: usize,
    pub(super) code_file: usize,
    pub(super) code_name: usize,
    pub(super) code_lines: usize,
    pub(super) line_at: fn(&[u8], u64) -> Option<i64>,
    /// The sizes of `PyASCIIObject` and `PyCompactUnicodeObject`.
    pub(super) ascii_data: u64,
    pub(super) unicode_data: u64,
}

/// How a frame refers to its current instruction.
#[derive(Debug, Clone, Copy)]
pub(super) enum Instruction {
    Index {
        unit_bytes: u64,
    },
    /// It points into the bytecode, which is at this offset in the code object.
    Pointer {
        bytecode: u64,
    },
}

pub(super) const V3_9: Layout = Layout {
    interpreters: 32,
    next_interpreter: 0,
    threads: 8,
    thread_id: 176,
    thread_frame: &[24],
    frame_caller: 24,
    frame_code: 32,
    frame_instruction: 104,
    frame_owner: None,
    instruction: Instruction::Index { unit_bytes: 1 },
    code_flags: 36,
    code_first_line: 40,
    code_file: 104,
    code_name: 112,
    code_lines: 120,
    line_at: line_table::in_starts,
    ascii_data: 48,
    unicode_data: 72,
};

pub(super) const V3_10: Layout = Layout {
    frame_instruction: 96,
    instruction: Instruction::Index { unit_bytes: 2 },
    line_at: line_table::in_ranges,
    ..V3_9
};

const V3_11: Layout = Layout {
    interpreters: 40,
    threads: 16,
    thread_id: 152,
    thread_frame: &[56, 8],
    frame_caller: 48,
    frame_instruction: 56,
    instruction: Instruction::Pointer { bytecode: 184 },
    code_flags: 48,
    code_first_line: 72,
    code_file: 112,
    code_name: 120,
    code_lines: 136,
    line_at: line_table::in_locations,
    ..V3_10
};

const V3_12: Layout = Layout {
    threads: 72,
    thread_id: 136,
    thread_frame: &[56, 0],
    frame_caller: 8,
    frame_code: 0,
    frame_owner: Some(70),
    instruction: Instruction::Pointer { bytecode: 192 },
    code_first_line: 68,
    ascii_data: 40,
    unicode_data: 56,
    ..V3_11
};

/// From here on, [`Layout::with_debug_offsets`] completes the layout.
const V3_13: Layout = Layout {
    thread_id: 152,
    thread_frame: &[72],
    instruction: Instruction::Pointer { bytecode: 200 },
    ..V3_12
};

const V3_14: Layout =
    Layout { frame_owner: Some(74), instruction: Instruction::Pointer { bytecode: 208 }, ..V3_13 };

impl Layout {
    /// The layout for a value of `Py_Version`, which exists since 3.11.
    pub(super) fn of(version: u32, runtime: u64, memory: Memory) -> Option<Layout> {
        let [major, minor, _, release] = version.to_be_bytes();
        match (major, minor) {
            _ if release >> 4 < RELEASE_CANDIDATE => None,
            (3, 11) => Some(V3_11),
            (3, 12) => Some(V3_12),
            (3, 13) => V3_13.with_debug_offsets(runtime, memory),
            (3, 14) => V3_14.with_debug_offsets(runtime, memory),
            _ => None,
        }
    }

    /// Takes the offsets that depend on the build from the `_Py_DebugOffsets` with which the
    /// runtime begins. `None` for a build without the GIL, whose objects have other headers.
    fn with_debug_offsets(self, runtime: u64, memory: Memory) -> Option<Layout> {
        let [cookie, _, is_free_threaded, _, _, interpreters, _, _, next_interpreter, threads] =
            memory.words(runtime).ok()?;
        let is_known = cookie.to_ne_bytes() == *b"xdebugpy" && is_free_threaded == 0;
        is_known.then_some(Layout { interpreters, next_interpreter, threads, ..self })
    }
}

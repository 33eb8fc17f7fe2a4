//! Gives a program fixed addresses despite address space randomization.
//!
//! The kernel loads a program at random addresses unless `personality` turns that off, which
//! containers forbid by default. Many programs order things by address, so their runs would not be
//! reproducible. The image, loader, stack and vDSO are therefore moved before the program runs. All
//! memory above them is reserved, so later mappings go below. The addresses are the same in every
//! run, inside a container or not. `personality` is still tried, for programs that can't be moved.

use std::fs;
use std::ops::{Range, RangeInclusive};

use nix::errno::Errno;
use nix::libc;
use nix::sys::resource::{Resource, getrlimit};

use super::sanitizers::is_sanitized;
use crate::linux::kernel::arch::{
    CALL_INSTRUCTION, INSTRUCTION_ALIGNMENT, Layout, PLATFORM, Registers, SANITIZED_LAYOUT, Sysno,
    ordinary_layout, page_bytes,
};
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::procfs::{Mapping, mappings};
use crate::linux::kernel::{Error, Result, Tid};

/// The range to which the user's stack limit is clamped.
const STACK_BYTES: RangeInclusive<u64> = 8 << 20..=1 << 30;
/// A guard area below a stack, so that an overflow faults instead of writing elsewhere.
const GUARD_BYTES: u64 = 1 << 20;
/// Space for the random bytes and the platform string that the kernel puts on a program's stack.
const AUXILIARY_DATA_BYTES: u64 = 64;
/// More than the distance between the vDSO and the loader, which the kernel maps side by side.
const LOADER_BYTES: u64 = 1 << 30;

/// Whether the kernel has randomized a program's addresses.
pub(super) fn are_randomized(tid: Tid) -> bool {
    let personality = fs::read_to_string(format!("/proc/{tid}/personality")).unwrap_or_default();
    u32::from_str_radix(personality.trim(), 16)
        .is_ok_and(|flags| flags & libc::ADDR_NO_RANDOMIZE as u32 == 0)
}

/// Moves the mappings of a freshly loaded program. It must not have run yet, and must be outside a
/// system call.
pub(super) fn fix(tid: Tid) -> Result<()> {
    let mappings = mappings(tid)?;
    let named = |name: &str| mappings.iter().find(|mapping| mapping.name == name);
    let (old_stack, vdso) = named("[stack]").zip(named("[vdso]")).ok_or(Errno::ENOENT)?;
    let is_sanitized = is_sanitized(tid);
    let layout =
        if is_sanitized { SANITIZED_LAYOUT.ok_or(Errno::ERANGE)? } else { ordinary_layout() };
    if is_sanitized && vdso.range.start < layout.stack_end + LOADER_BYTES {
        // The kernel would map the libraries below its own random base, not below the loader.
        return Err(Errno::ERANGE.into());
    }
    let code = Memory(tid).vec(vdso.range.start, (vdso.range.end - vdso.range.start) as usize)?;
    let mut offsets = (0..code.len()).step_by(INSTRUCTION_ALIGNMENT);
    let offset = offsets.find(|&offset| code[offset..].starts_with(&CALL_INSTRUCTION));
    let instruction = vdso.range.start + offset.ok_or(Errno::ENOSYS)? as u64;
    let registers = Registers::of(tid)?;
    let mut start = (registers.instruction(), registers.stack());
    let result = Injector::at_start(tid, instruction, |injector| {
        move_all(&mut Caller(injector), &mappings, old_stack, &layout, &mut start)
    });
    registers.jump(tid, start.0, start.1)?;
    result
}

/// Updates `start`, the program's first instruction and stack pointer, once they have moved.
fn move_all(
    caller: &mut Caller<'_>,
    mappings: &[Mapping],
    old_stack: &Mapping,
    layout: &Layout,
    start: &mut (u64, u64),
) -> Result<()> {
    let is_image = |mapping: &&Mapping| mapping.name == "[heap]" || !mapping.name.starts_with('[');
    let (image, loader) = mappings
        .iter()
        .filter(is_image)
        .partition::<Vec<_>, _>(|mapping| mapping.range.start < layout.movable_images.end);
    // Includes the pages that the vDSO's functions read.
    let is_vdso =
        |mapping: &&Mapping| mapping.name == "[vdso]" || mapping.name.starts_with("[vvar");
    let vdso = mappings.iter().filter(is_vdso).collect::<Vec<_>>();
    let moves = [
        // Some kernels don't allow moving it.
        Move::new(&vdso, layout.stack_end).filter(|part| caller.relocate(&vdso, part).is_ok()),
        Move::new(&image, layout.image)
            .filter(|image| image.from.start >= layout.movable_images.start),
        Move::new(&loader, layout.loader),
    ];
    let moved =
        |address| moves.iter().flatten().find_map(|part| part.apply(address)).unwrap_or(address);
    // The calls are made in the vDSO.
    caller.0.instruction = moved(caller.0.instruction);

    let limit = getrlimit(Resource::RLIMIT_STACK).map_or(0, |(soft, _)| soft);
    let stack_bytes = limit.clamp(*STACK_BYTES.start(), *STACK_BYTES.end()) & !(page_bytes() - 1);
    let stack_start = layout.stack_end - stack_bytes;
    caller.map(stack_start - GUARD_BYTES, GUARD_BYTES, libc::PROT_NONE)?;
    caller.map(stack_start, stack_bytes, libc::PROT_READ | libc::PROT_WRITE)?;
    let stack = Stack::new(caller.0.memory, start.1, old_stack, layout.stack_end, &moved)?;
    stack.write(caller.0.memory)?;

    for (mappings, part) in [&image, &loader].into_iter().zip(&moves[1..]) {
        if let Some(part) = part {
            caller.relocate(mappings, part)?;
        }
    }
    // An end address moves with the mapping that it ends.
    let moved_end = |end: u64| moved(end.wrapping_sub(1)).wrapping_add(1);
    let heap = image.last().map_or(layout.image, |last| moved_end(last.range.end));
    // From here on an error leaves a program that works, at addresses that may differ.
    *start = (moved(start.0), stack.top);
    let has_stayed = |mapping: &&Mapping| {
        !is_image(mapping) && moved(mapping.range.start) == mapping.range.start
    };
    let above = mappings
        .iter()
        .filter(has_stayed)
        .filter(|mapping| mapping.range.start <= old_stack.range.start);
    let taken_end = vdso
        .last()
        .filter(|_| moves[0].is_some())
        .map_or(layout.stack_end, |last| moved_end(last.range.end));
    caller.fill(taken_end, above)?;
    caller.describe(stack_start, &stack, heap, [&moved, &moved_end])
}

/// A range of a program's memory that is moved as a whole.
struct Move {
    from: Range<u64>,
    distance: u64,
}

impl Move {
    fn new(mappings: &[&Mapping], to: u64) -> Option<Move> {
        let (first, last) = (mappings.first()?, mappings.last()?);
        Some(Move {
            from: first.range.start..last.range.end,
            distance: to.wrapping_sub(first.range.start),
        })
    }

    fn apply(&self, address: u64) -> Option<u64> {
        self.from.contains(&address).then(|| address.wrapping_add(self.distance))
    }
}

/// Changes the memory of a program that has not run yet.
struct Caller<'a>(&'a mut Injector);

impl Caller<'_> {
    /// Moves adjacent parts of the program's memory.
    fn relocate(&mut self, mappings: &[&Mapping], part: &Move) -> Result<()> {
        for mapping in mappings {
            let length = mapping.range.end - mapping.range.start;
            let how = (libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED) as u64;
            let to = mapping.range.start.wrapping_add(part.distance);
            self.0.call(Sysno::mremap, &[mapping.range.start, length, length, how, to])?;
        }
        Ok(())
    }

    /// Maps memory at an unmapped address.
    fn map(&mut self, start: u64, length: u64, protection: i32) -> Result<()> {
        let how = libc::MAP_PRIVATE
            | libc::MAP_ANONYMOUS
            | libc::MAP_NORESERVE
            | libc::MAP_FIXED_NOREPLACE;
        let arguments = [start, length, protection as u64, how as u64, u64::MAX, 0];
        self.0.call(Sysno::mmap, &arguments).map(drop)
    }

    /// Reserves all memory from `start` to the old stack, so that the kernel maps nothing there.
    /// Existing mappings stay.
    fn fill<'a>(&mut self, mut start: u64, above: impl Iterator<Item = &'a Mapping>) -> Result<()> {
        for mapping in above {
            let guard = if mapping.name == "[stack]" { GUARD_BYTES } else { 0 };
            let end = mapping.range.start - guard;
            if start < end {
                self.map(start, end - start, libc::PROT_NONE)?;
            }
            start = mapping.range.end;
        }
        Ok(())
    }

    /// Tells the kernel where everything is now, so that it begins the heap after the image, and
    /// `/proc` is right.
    fn describe(
        &mut self,
        scratch: u64,
        stack: &Stack,
        heap: u64,
        [moved, moved_end]: [&dyn Fn(u64) -> u64; 2],
    ) -> Result<()> {
        /// Indexes of fields in `/proc/PID/stat`, counted from the field after the name.
        const START_CODE: usize = 26 - 3;
        const START_DATA: usize = 45 - 3;
        const ARGUMENTS: usize = 48 - 3;
        const NO_FILE: u64 = u32::MAX as u64;
        let stat =
            fs::read_to_string(format!("/proc/{}/stat", self.0.memory.0)).unwrap_or_default();
        let fields = stat.rsplit(')').next().unwrap_or_default().split_ascii_whitespace();
        let fields = fields.map(|field| field.parse().unwrap_or(0)).collect::<Vec<u64>>();
        let field = |index: usize| fields.get(index).copied().unwrap_or(0);
        let string = |index| field(ARGUMENTS + index).wrapping_add(stack.distance);
        // struct prctl_mm_map
        let map = [
            moved(field(START_CODE)),
            moved_end(field(START_CODE + 1)),
            moved(field(START_DATA)),
            moved_end(field(START_DATA + 1)),
            heap,
            heap,
            stack.top,
            string(0),
            string(1),
            string(2),
            string(3),
            stack.auxiliary,
            stack.auxiliary_bytes | NO_FILE << 32,
        ];
        self.0.memory.write_words(scratch, map)?;
        let arguments = [
            libc::PR_SET_MM as u64,
            libc::PR_SET_MM_MAP as u64,
            scratch,
            size_of_val(&map) as u64,
            0,
            0,
        ];
        self.0.call(Sysno::prctl, &arguments)?;
        self.0.memory.write_words(scratch, [0_u64; 13])
    }
}

/// A program's initial stack: the arguments, the environment and the auxiliary vector.
struct Stack {
    /// The initial stack pointer, which points to the argument count.
    top: u64,
    words: Vec<u64>,
    /// The address and contents of the random bytes and the platform string.
    data: (u64, Vec<u8>),
    /// The address and contents of the argument and environment strings.
    strings: (u64, Vec<u8>),
    /// How far the strings have moved.
    distance: u64,
    auxiliary: u64,
    auxiliary_bytes: u64,
}

impl Stack {
    fn new(
        memory: Memory,
        top: u64,
        old: &Mapping,
        new_end: u64,
        moved: &impl Fn(u64) -> u64,
    ) -> Result<Stack> {
        let broken = Error::from(Errno::EINVAL);
        let mut bytes = vec![0; old.range.end.checked_sub(top).ok_or(broken)? as usize];
        memory.read(top, &mut bytes)?;
        let word =
            |index: usize| bytes.get(8 * index..)?.first_chunk().copied().map(u64::from_ne_bytes);
        let after_null = |from: usize| {
            (from..).find(|&index| word(index).is_none_or(|word| word == 0)).unwrap_or(from) + 1
        };
        let environment = after_null(1);
        let auxiliary = after_null(environment);
        let end = (auxiliary..)
            .step_by(2)
            .find(|&index| word(index).is_none_or(|kind| kind == libc::AT_NULL));
        let end = end.unwrap_or(auxiliary) + 2;
        let mut words = (0..end).map(word).collect::<Option<Vec<_>>>().ok_or(broken)?;

        // The first string is that of the first argument, or of the environment if there are no
        // arguments.
        let first =
            words[1..auxiliary].iter().copied().find(|&pointer| pointer != 0).ok_or(broken)?;
        let after = |address: u64| bytes.get(address.checked_sub(top)? as usize..);
        let strings = after(first).ok_or(broken)?.to_vec();
        let start = new_end - strings.len() as u64;
        let distance = start.wrapping_sub(first);
        for pointer in words[1..auxiliary].iter_mut().filter(|pointer| **pointer != 0) {
            *pointer = pointer.wrapping_add(distance);
        }
        let data_start = (start - AUXILIARY_DATA_BYTES) & !15;
        let mut data = vec![0; AUXILIARY_DATA_BYTES as usize];
        for entry in words[auxiliary..].chunks_exact_mut(2) {
            let value = entry[1];
            let mut copy = |at: usize, length: usize| {
                let given = after(value).unwrap_or_default();
                let length = length.min(given.len());
                data[at..at + length].copy_from_slice(&given[..length]);
                data_start + at as u64
            };
            entry[1] = match entry[0] {
                libc::AT_PHDR | libc::AT_ENTRY | libc::AT_BASE | libc::AT_SYSINFO_EHDR => {
                    moved(value)
                }
                libc::AT_EXECFN => value.wrapping_add(distance),
                libc::AT_RANDOM => copy(0, 16),
                libc::AT_PLATFORM => copy(16, PLATFORM.len()),
                _ => value,
            };
        }
        let top = (data_start - 8 * words.len() as u64) & !15;
        Ok(Stack {
            top,
            auxiliary: top + 8 * auxiliary as u64,
            auxiliary_bytes: 8 * (end - auxiliary) as u64,
            words,
            data: (data_start, data),
            strings: (start, strings),
            distance,
        })
    }

    fn write(&self, memory: Memory) -> Result<()> {
        let words = self.words.iter().flat_map(|word| word.to_ne_bytes()).collect::<Vec<_>>();
        memory.write(self.top, &words)?;
        memory.write(self.data.0, &self.data.1)?;
        memory.write(self.strings.0, &self.strings.1)
    }
}

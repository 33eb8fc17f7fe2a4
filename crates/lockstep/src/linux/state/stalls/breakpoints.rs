//! The breakpoints in one address space.
//!
//! They go only into code that equals its file. So a trap where the file has no trap instruction is
//! the supervisor's, also in a forked process, and the file has the bytes to restore. A breakpoint
//! that is no longer needed stays until a thread reaches it.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::os::unix::fs::FileExt;

use nix::libc;

use super::arms::Arms;
use crate::linux::kernel::arch::{
    Access, BREAKPOINT, Control, MAX_INSTRUCTION_BYTES, Outline, outlines,
};
use crate::linux::kernel::code::{Binary, Code, Origin, sites};
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::ptrace::only;
use crate::linux::kernel::{Result, Tid, procfs};
use crate::linux::models::futexes::AddressSpace;
use crate::linux::models::rng::Rng;
use crate::stalls::{Point, Restriction, StallId};

/// The mappings are read again at growing intervals, up to this one.
const LONGEST_SCAN_INTERVAL_NS: u64 = 500_000_000;
/// A fingerprint covers this many bytes on each side of an address.
const FINGERPRINT_BYTES: u64 = 16;
/// How much of a program's own code, of its libraries, or of its interpreter gets scouts. In a
/// larger program, each seed chooses other functions.
const OWN_BYTES: u64 = 512 << 10;
const LIBRARY_BYTES: u64 = 192 << 10;
const INTERPRETER_BYTES: u64 = 1 << 20;

#[derive(Debug)]
pub(crate) struct Breakpoints {
    memory: File,
    pub(crate) code: Code,
    created_ns: u64,
    next_scan_ns: u64,
    /// The arms up to this one have their breakpoints.
    planted: StallId,
    /// When it got its scouts: breakpoints that only report that their site is in use.
    pub(crate) scouted_ns: Option<u64>,
    /// The addresses and lengths of the code that may have breakpoints.
    touched: BTreeSet<(u64, u64)>,
    /// A trap while SIGTRAP is blocked or ignored would reset the program's handler.
    pub(crate) handles_traps: bool,
    is_unwritable: bool,
}

impl Breakpoints {
    /// Those of an address space, in which the thread `tid` runs.
    pub(crate) fn of(
        all: &mut BTreeMap<AddressSpace, Breakpoints>,
        space: AddressSpace,
        tid: Tid,
        now_ns: u64,
    ) -> Result<&mut Breakpoints> {
        Ok(match all.entry(space) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(Breakpoints::new(tid, now_ns)?),
        })
    }

    fn new(tid: Tid, now_ns: u64) -> Result<Breakpoints> {
        Ok(Breakpoints {
            memory: Memory(tid).open()?,
            code: Code::default(),
            created_ns: now_ns,
            next_scan_ns: now_ns,
            planted: StallId::default(),
            scouted_ns: None,
            touched: BTreeSet::new(),
            handles_traps: procfs::dispositions(tid).ignored & only(libc::SIGTRAP) != 0,
            is_unwritable: false,
        })
    }

    /// The copy in a forked process.
    pub(crate) fn fork(&self, child: Tid) -> Result<Breakpoints> {
        let (code, touched) = (self.code.clone(), self.touched.clone());
        Ok(Breakpoints { memory: Memory(child).open()?, code, touched, ..*self })
    }

    /// Plants the missing breakpoints of the arms. Call it before a turn.
    pub(crate) fn update(&mut self, tid: Tid, now_ns: u64, arms: &Arms) {
        // A replay must see the same mappings, so this does not depend on the arms.
        if now_ns >= self.next_scan_ns {
            let age_ns = now_ns - self.created_ns;
            self.next_scan_ns = now_ns + (4 * age_ns).clamp(1, LONGEST_SCAN_INTERVAL_NS);
            self.scan(tid);
        }
        for arm in &arms.all()[arms.all().partition_point(|arm| arm.id <= self.planted)..] {
            self.planted = arm.id;
            self.plant(&arm.site.point);
        }
    }

    fn scan(&mut self, tid: Tid) {
        let code = Code::of(tid);
        if !code.modules.iter().map(|it| &it.range).eq(self.code.modules.iter().map(|it| &it.range))
        {
            self.lift_all();
        }
        self.code = code;
    }

    /// Whether the process has outlasted the instant of its start. Most commands of a script don't.
    pub(crate) fn is_lasting(&self, now_ns: u64) -> bool {
        now_ns > self.created_ns
    }

    pub(crate) fn restriction(&self) -> Option<Restriction> {
        if self.is_unwritable {
            return Some(Restriction::UnwritableCode);
        }
        let is_go = || self.code.modules.iter().any(|module| module.binary.is_go());
        (self.handles_traps && !is_go()).then_some(Restriction::HandlesTraps)
    }

    /// Go handles every signal, but never blocks SIGTRAP outside its runtime.
    fn allows(&self, binary: &Binary) -> bool {
        !self.handles_traps || binary.is_go()
    }

    /// Plants a breakpoint at a point in each module that has it.
    pub(crate) fn plant(&mut self, point: &Point) {
        let &Point::Code { address: linked, .. } = point else { return };
        let allowed = self.code.modules.iter().filter(|module| self.allows(&module.binary));
        for address in Vec::from_iter(allowed.filter_map(|module| module.loaded(linked))) {
            if self.point_at(address).as_ref() == Some(point)
                && let Some(Outline { range, .. }) = self.outline_at(address)
            {
                self.patch(address, range.end - range.start, |_| vec![address]);
            }
        }
    }

    /// Plants scouts at all sites of randomly chosen functions.
    pub(crate) fn scout(&mut self, now_ns: u64, rng: &mut Rng) {
        self.scouted_ns = Some(now_ns);
        let is_interpreted = self.code.runtime().is_some() && self.code.generated.is_empty();
        let library_bytes = if is_interpreted { INTERPRETER_BYTES } else { LIBRARY_BYTES };
        for (origin, mut budget) in [(Origin::Own, OWN_BYTES), (Origin::Library, library_bytes)] {
            let mut functions = Vec::new();
            for module in self.code.modules.iter().filter(|module| self.allows(&module.binary)) {
                let all = module.binary.functions().iter().filter(|it| it.origin == origin);
                functions.extend(all.filter_map(|it| {
                    Some((
                        module.loaded(it.range.start)?,
                        it.range.end.checked_sub(it.range.start)?,
                    ))
                }));
            }
            let is_wanted = |site: &Outline| {
                origin == Origin::Own
                    || site.control == Control::Call
                    || site.access > Some(Access::Load)
            };
            while budget > 0 && !functions.is_empty() {
                let (start, length) = functions.swap_remove(rng.below(functions.len()));
                budget = budget.saturating_sub(length);
                self.patch(start, length, |code| {
                    sites(code, start)
                        .into_iter()
                        .filter(is_wanted)
                        .map(|it| it.range.start)
                        .collect()
                });
            }
        }
    }

    /// Plants breakpoints in a piece of code, if it equals its file.
    fn patch(&mut self, start: u64, length: u64, choose: impl FnOnce(&[u8]) -> Vec<u64>) {
        let Some(mut code) = self.original(start, length) else { return };
        let addresses = choose(&code);
        if addresses.is_empty() || !self.has(start, &code) {
            return;
        }
        for address in addresses {
            code[(address - start) as usize..][..BREAKPOINT.len()].copy_from_slice(&BREAKPOINT);
        }
        self.is_unwritable |= self.memory.write_all_at(&code, start).is_err();
        self.touched.insert((start, length));
    }

    /// Removes the breakpoint at an address. Returns false if there is none.
    pub(crate) fn lift(&self, address: u64) -> bool {
        let original = || self.original(address, BREAKPOINT.len() as u64);
        self.has(address, &BREAKPOINT)
            && original().is_some_and(|original| {
                original != BREAKPOINT && self.memory.write_all_at(&original, address).is_ok()
            })
    }

    /// Makes the next update plant all arms again.
    pub(crate) fn replant(&mut self) {
        self.planted = StallId::default();
    }

    pub(crate) fn lift_all(&mut self) {
        self.replant();
        self.scouted_ns = None;
        for (start, length) in std::mem::take(&mut self.touched) {
            let (Some(original), Some(current)) =
                (self.original(start, length), self.current(start, length as usize))
            else {
                continue;
            };
            // The library may have been unloaded.
            let mut pairs = original.chunks(BREAKPOINT.len()).zip(current.chunks(BREAKPOINT.len()));
            if pairs.all(|(original, current)| current == original || current == BREAKPOINT) {
                self.is_unwritable |= self.memory.write_all_at(&original, start).is_err();
            }
        }
    }

    pub(crate) fn point_at(&self, address: u64) -> Option<Point> {
        let Some((binary, address)) = self.code.resolve(address) else {
            return self.code.is_generated(address).then_some(Point::Generated(address));
        };
        let end = address + FINGERPRINT_BYTES;
        let around = binary.code(address.saturating_sub(FINGERPRINT_BYTES)..end);
        let mut checksum = flate2::Crc::new();
        checksum.update(&around.or_else(|| binary.code(address..end))?);
        Some(Point::Code { address, fingerprint: checksum.sum() })
    }

    /// The instruction at an address, without a breakpoint, and some of the following code.
    pub(crate) fn instruction_at(&self, address: u64) -> Option<Vec<u8>> {
        let current = self.current(address, MAX_INSTRUCTION_BYTES)?;
        let is_patched = current.starts_with(&BREAKPOINT);
        let original = is_patched.then(|| self.original(address, MAX_INSTRUCTION_BYTES as u64));
        Some(original.flatten().unwrap_or(current))
    }

    pub(crate) fn outline_at(&self, address: u64) -> Option<Outline> {
        outlines(&self.instruction_at(address)?, address).next()
    }

    fn original(&self, address: u64, length: u64) -> Option<Vec<u8>> {
        let (binary, linked) = self.code.resolve(address)?;
        binary.code(linked..linked.checked_add(length)?)
    }

    fn current(&self, address: u64, length: usize) -> Option<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.memory.read_exact_at(&mut bytes, address).ok().map(|()| bytes)
    }

    fn has(&self, address: u64, bytes: &[u8]) -> bool {
        self.current(address, bytes.len()).is_some_and(|current| current == bytes)
    }
}

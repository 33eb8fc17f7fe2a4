//! The mappings that a fork does not copy.
//!
//! | mapping | what a copy gets |
//! |---|---|
//! | private, with advice against forks | the advice is lifted for the fork, and given again |
//! | a shared file of the program | a new mapping of its new file |
//! | a System V segment | a new segment, since programs count its users |
//! | other shared memory | the template's, with the old content |
//! | a shared file of the real machine, read-only | the template's |

use std::fs;
use std::ops::Range;

use nix::libc;

use super::content::Content;
use super::open_files::Collector;
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::copying::{Numbered, Refusal, Restorer, require};
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::procfs::{self, Mapping};
use crate::linux::kernel::{self, Tid};
use crate::linux::state::tree::Tree;

/// The flags in `smaps` of memory that a fork omits or wipes, each with the advice that sets it and
/// the advice that clears it.
const FORK_FLAGS: [(&str, [i32; 2]); 2] = [
    ("dc", [libc::MADV_DONTFORK, libc::MADV_DOFORK]),
    ("wf", [libc::MADV_WIPEONFORK, libc::MADV_KEEPONFORK]),
];
/// Those of devices and of shadow stacks.
const UNKNOWN_FLAGS: [&str; 3] = ["io", "pf", "ss"];
/// That of a mapping which the program may make writable.
const MAY_WRITE: &str = "mw";

#[derive(Default)]
pub(super) struct SavedMemory {
    /// The memory that the original has written since its last fork.
    pub(super) private_bytes: usize,
    advice: Vec<(Range<u64>, [i32; 2])>,
    /// The shared mappings and whether each is writable, until they are [detached](Self::detach).
    shared: Vec<(Mapping, bool)>,
    renewed: Vec<(Mapping, Source)>,
    /// The shared memory whose content this process restores.
    contents: Vec<(Range<u64>, Content)>,
}

enum Source {
    /// The index of an open file.
    File(usize),
    Segment(u64),
}

/// The parts of anonymous objects that the processes of one template map.
#[derive(Default)]
pub(super) struct SharedMemory {
    saved: Vec<Part>,
    /// Those that can't be written through their own mappings.
    protected: Vec<Part>,
}

type Part = ((u64, u64), Range<u64>);

impl SavedMemory {
    pub(super) fn of(process: Tid) -> Result<SavedMemory, Refusal> {
        let text = fs::read(format!("/proc/{process}/smaps"))?;
        let (text, mut saved) = (String::from_utf8_lossy(&text), SavedMemory::default());
        let mut lines = text.lines();
        while let Some(heading) = lines.next() {
            let mapping = Mapping::parse(heading).ok_or_else(|| unknown(heading))?;
            let mut flags = Vec::new();
            for line in lines.by_ref() {
                if let Some(all) = line.strip_prefix("VmFlags:") {
                    flags.extend(all.split_ascii_whitespace());
                    break;
                } else if !mapping.is_shared {
                    saved.private_bytes += procfs::size_field(line, "Private_Dirty").unwrap_or(0);
                }
            }
            let is_of_kernel = mapping.name.starts_with("[v");
            if !is_of_kernel && UNKNOWN_FLAGS.iter().any(|flag| flags.contains(flag)) {
                return Err(unknown(&mapping.name));
            }
            let advice = FORK_FLAGS.iter().filter(|(flag, _)| flags.contains(flag));
            saved.advice.extend(advice.map(|&(_, advice)| (mapping.range.clone(), advice)));
            if mapping.is_shared {
                saved.shared.push((mapping, flags.contains(&MAY_WRITE)));
            }
        }
        Ok(saved)
    }

    /// Calls `fork` while a fork inherits all the memory.
    pub(super) fn with_all_inherited<T>(
        &self,
        original: &mut Injector,
        fork: impl FnOnce(&mut Injector) -> kernel::Result<T>,
    ) -> kernel::Result<T> {
        let result = self.advise(original, 1).and_then(|()| fork(original));
        self.advise(original, 0).and(result)
    }

    /// Saves the shared memory of a fork, and removes the mappings that each copy renews.
    pub(super) fn detach(
        &mut self,
        tree: &Tree,
        fork: &mut Injector,
        shared: &mut SharedMemory,
        collector: &mut Collector<'_>,
    ) -> Result<(), Refusal> {
        for (mapping, may_write) in std::mem::take(&mut self.shared) {
            let Mapping { ref range, ref name, file: object @ (_, inode), offset, .. } = mapping;
            let is_segment = name.starts_with("/SYSV");
            if is_segment && tree.page.as_ref().is_some_and(|page| page.id() as u64 == inode) {
                continue;
            }
            let source = if is_segment {
                let objects = tree.machine.as_ref().map(|machine| &machine.objects);
                objects.filter(|it| it.has_segment(inode)).map(|_| Source::Segment(inode))
            } else {
                collector.add_mapped(name, inode, may_write)?.map(Source::File)
            };
            if let Some(source) = source {
                require(!is_segment || offset == 0, "it has split a System V segment")?;
                fork.call(Sysno::munmap, &[range.start, range.end - range.start])?;
                self.renewed.push((mapping, source));
            } else if may_write {
                if !name.ends_with(" (deleted)") && !name.starts_with("[anon_shmem:") {
                    return Err(unknown(name));
                }
                let part = (object, offset..offset + (range.end - range.start));
                if !mapping.is_writable {
                    shared.protected.push(part);
                } else if !shared.contains(&part) {
                    let content = collector.chunks.of_memory(fork.memory, range)?;
                    self.contents.push((range.clone(), content));
                    shared.saved.push(part);
                }
            }
        }
        Ok(())
    }

    /// The open files that [`attach`](Self::attach) needs.
    pub(super) fn mapped_files(&self) -> Vec<usize> {
        let index = |(_, source): &(_, Source)| match *source {
            Source::File(index) => Some(index),
            Source::Segment(_) => None,
        };
        self.renewed.iter().filter_map(index).collect()
    }

    /// Completes the memory of a copy, which has the mapped files from this descriptor on.
    pub(super) fn attach(
        &self,
        copy: &mut Injector,
        restorer: &mut Restorer,
        mut descriptor: u64,
    ) -> kernel::Result<()> {
        for (mapping, source) in &self.renewed {
            let (start, length) = (mapping.range.start, mapping.range.end - mapping.range.start);
            match *source {
                Source::File(_) => {
                    let flags = (libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE) as u64;
                    let protection = protection(mapping);
                    let arguments = [start, length, protection, flags, descriptor, mapping.offset];
                    copy.call(Sysno::mmap, &arguments)?;
                    descriptor += 1;
                }
                Source::Segment(old) => {
                    let flags = if mapping.is_writable { 0 } else { libc::SHM_RDONLY as u64 };
                    copy.call(
                        Sysno::shmat,
                        &[restorer.number(Numbered::Segment, old), start, flags],
                    )?;
                }
            }
        }
        for (range, content) in &self.contents {
            advise(copy, range, libc::MADV_REMOVE)?;
            content.write_to_memory(copy.memory, range.start)?;
        }
        self.advise(copy, 0)
    }

    /// Gives each range its first or its second advice.
    fn advise(&self, injector: &mut Injector, index: usize) -> kernel::Result<()> {
        self.advice.iter().try_for_each(|(range, advice)| advise(injector, range, advice[index]))
    }
}

impl SharedMemory {
    /// Fails unless all parts are restored.
    pub(super) fn check(&self) -> Result<(), Refusal> {
        require(self.protected.iter().all(|it| self.contains(it)), "it protects shared memory")
    }

    fn contains(&self, (object, range): &Part) -> bool {
        let covers = |saved: &Range<u64>| saved.start <= range.start && range.end <= saved.end;
        self.saved.iter().any(|(known, saved)| known == object && covers(saved))
    }
}

fn advise(injector: &mut Injector, range: &Range<u64>, advice: i32) -> kernel::Result<()> {
    injector.call(Sysno::madvise, &[range.start, range.end - range.start, advice as u64]).map(drop)
}

fn protection(mapping: &Mapping) -> u64 {
    let rights = [
        (mapping.is_readable, libc::PROT_READ),
        (mapping.is_writable, libc::PROT_WRITE),
        (mapping.is_executable, libc::PROT_EXEC),
    ];
    rights.into_iter().filter(|(is_set, _)| *is_set).map(|(_, right)| right as u64).sum()
}

fn unknown(name: &str) -> Refusal {
    Refusal::new(format!("it has mapped {}", name.escape_debug()))
}

//! Follows a path one name at a time, as `path_resolution(7)` describes, in the program's view.

use std::fs;
use std::os::unix::ffi::OsStringExt;
use std::rc::Rc;

use nix::errno::Errno;

use super::copies::Copier;
use super::layers::{Entry, Kind, Layer, Layers};
use super::{Confinement, Intent, Lookup, as_path};
use crate::plain_path;

/// Linux's limit on the links in one path.
const MAX_LINKS: usize = 40;

pub(super) struct Walk<'a> {
    layers: &'a mut Layers,
    copier: &'a mut Copier,
    /// The entries from `/` to the current one.
    pub(super) entries: Vec<Rc<Entry>>,
    /// How many of them `..` and absolute paths can't leave.
    floor: usize,
    /// The real path at which the kernel would be with the program's own argument.
    kernel_path: Vec<u8>,
    /// Whether the kernel would have taken another way already.
    has_diverged: bool,
    /// The path as it was at the first link that is not the program's own.
    pub(super) through_link: Option<Vec<u8>>,
}

impl<'a> Walk<'a> {
    /// Starts at a real path.
    pub(super) fn new(layers: &'a mut Layers, copier: &'a mut Copier, start: &[u8]) -> Walk<'a> {
        let (entries, kernel_path) = (vec![layers.root()], Vec::new());
        let mut walk = Walk {
            layers,
            copier,
            entries,
            floor: 1,
            kernel_path,
            has_diverged: false,
            through_link: None,
        };
        walk.jump_to(start);
        walk
    }

    pub(super) fn current(&self) -> &Entry {
        self.entries.last().expect("a walk never leaves `/`")
    }

    /// Whether the program's own argument would lead the kernel to another file.
    pub(super) fn is_moved(&self) -> bool {
        self.has_diverged || self.kernel_path != self.current().real
    }

    /// Follows a path, and returns the rest that only the kernel can judge: a final slash, or what
    /// comes after an entry that is not a directory. `process_link` reads a link in `/proc`.
    pub(super) fn follow(
        &mut self,
        path: &[u8],
        lookup: Lookup,
        process_link: &dyn Fn(&[u8]) -> Option<Vec<u8>>,
    ) -> nix::Result<Vec<u8>> {
        if lookup.confinement != Confinement::None {
            self.floor = self.entries.len();
        }
        let (mut path, mut done, mut links) = (self.begin(path, lookup)?, 0, 0);
        loop {
            let slashes = path[done..].iter().take_while(|&&byte| byte == b'/').count();
            let Some(name) = path[done + slashes..]
                .split(|&byte| byte == b'/')
                .next()
                .filter(|name| !name.is_empty() && self.current().kind == Kind::Directory)
            else {
                return Ok(path.split_off(done));
            };
            done += slashes + name.len();
            let rest = &path[done..];
            let is_last = rest.iter().all(|&byte| byte == b'/');
            match name {
                b".." => self.go_up(lookup.confinement)?,
                b"." => {}
                _ => self.go_down(name)?,
            }
            if matches!(name, b"." | b"..") && is_last {
                return Ok(b"/.".to_vec());
            }
            // A final slash requires a directory, unless the call is about the name itself.
            if is_last && (lookup.intent.is_about_name() || !lookup.follows && rest.is_empty()) {
                continue;
            }
            if self.current().kind == Kind::Link {
                links += 1;
                if links > MAX_LINKS || lookup.forbids_links {
                    return Err(Errno::ELOOP);
                }
                let Some(target) = self.leave_link(rest) else { return Ok(rest.to_vec()) };
                (path, done) = (self.begin(&target, lookup)?, 0);
            } else if self.current().layer == Layer::Kernel
                && lookup.confinement == Confinement::None
                && !lookup.forbids_links
                && let Some(target) = process_link(&self.current().visible)
            {
                // The kernel does not know the ids that the program sees.
                self.has_diverged |= !self.current().visible.starts_with(b"/proc/self/");
                self.jump_to(&target);
            }
        }
    }

    /// Makes the current entry ready for a call.
    pub(super) fn prepare(&mut self, intent: Intent) -> nix::Result<()> {
        self.copier.prepare(self.layers, &mut self.entries, intent)
    }

    /// Goes to where a path starts, and returns it with a slash before its first name.
    fn begin(&mut self, path: &[u8], lookup: Lookup) -> nix::Result<Vec<u8>> {
        if !path.starts_with(b"/") {
            return Ok(if path.is_empty() { Vec::new() } else { [b"/", path].concat() });
        }
        if lookup.confinement == Confinement::Beneath {
            return Err(Errno::EXDEV);
        }
        self.entries.truncate(self.floor);
        self.kernel_path = self.current().real.clone();
        Ok(path.to_vec())
    }

    fn jump_to(&mut self, real: &[u8]) {
        let visible = self.layers.mounts.visible(real).unwrap_or_else(|| real.to_vec());
        self.entries.truncate(1);
        for name in visible.split(|&byte| byte == b'/').filter(|name| !name.is_empty()) {
            self.push(name);
        }
        self.kernel_path = real.strip_suffix(b"/").unwrap_or(real).to_vec();
    }

    fn push(&mut self, name: &[u8]) {
        let parent = self.entries.last().expect("a walk never leaves `/`");
        self.entries.push(self.layers.child(parent, name));
    }

    fn go_down(&mut self, name: &[u8]) -> nix::Result<()> {
        self.kernel_path.push(b'/');
        self.kernel_path.extend(name);
        if self.entries.len() > 1 || name != plain_path::ROOT.as_bytes() {
            self.push(plain_path::decode_name(name).as_deref().unwrap_or(name));
        }
        if self.current().kind == Kind::PrivateDirectory {
            self.prepare(Intent::Own)?;
        }
        Ok(())
    }

    fn go_up(&mut self, confinement: Confinement) -> nix::Result<()> {
        self.has_diverged = self.is_moved();
        if self.entries.len() > self.floor {
            self.entries.pop();
            let slash = self.kernel_path.iter().rposition(|&byte| byte == b'/');
            self.kernel_path.truncate(slash.unwrap_or(0));
        } else if confinement == Confinement::Beneath {
            return Err(Errno::EXDEV);
        }
        Ok(())
    }

    /// Goes back from a link to its directory, and returns its target followed by `rest`.
    fn leave_link(&mut self, rest: &[u8]) -> Option<Vec<u8>> {
        let link = self.current();
        let target = fs::read_link(as_path(&link.real)).ok()?.into_os_string().into_vec();
        if link.layer != Layer::Own && self.through_link.is_none() {
            self.through_link = Some([&link.real, rest].concat());
        }
        self.go_up(Confinement::None).ok()?;
        Some([&target, rest].concat())
    }
}

//! Unix sockets: the program's own, and both ends of those that stand in for network sockets.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, Metadata};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt, lchown};
use std::path::{Path, PathBuf};

use nix::libc;
use nix::sys::stat::fstat;
use rustix::net::{self, AddressFamily, SocketAddrUnix, SocketFlags, SocketType, sockopt};

use super::{MAX_UNREAD_BYTES, MUCH_UNREAD};
use crate::linux::kernel::copying::{Numbered, Refusal, Restorer, require};
use crate::linux::kernel::poll::has_event;
use crate::linux::kernel::{sockets, sys};
use crate::linux::models::handle::key_of;

const BUFFERS: [i32; 2] = [libc::SO_SNDBUF, libc::SO_RCVBUF];
const TIMEOUTS: [i32; 2] = [libc::SO_SNDTIMEO, libc::SO_RCVTIMEO];

pub(super) struct Socket {
    role: Role,
    buffers: [i32; 2],
    timeouts: [Option<u64>; 2],
    low_water: i32,
}

enum Role {
    /// It has no name and no peer, or the simulated network gives it those.
    Blank(SocketType),
    /// It listens, or receives datagrams. It has a file unless its name is abstract.
    Bound(SocketType, Box<SocketAddrUnix>, Option<(PathBuf, Metadata)>),
    Connected(End),
}

/// One end of a stream.
struct End {
    /// `None` if the other end is closed.
    peer: Option<u64>,
    unread: Vec<u8>,
    /// Whether end-of-file follows.
    is_shut: bool,
    is_hung_up: bool,
    /// Whether the other end was closed with unread data, and no call has reported that.
    is_reset: bool,
}

impl Socket {
    /// `path` is where the file to which it was bound is now, if that is among the program's own.
    pub(super) fn of(
        file: &OwnedFd,
        is_simulated: bool,
        path: Option<&Path>,
    ) -> Result<Socket, Refusal> {
        let is_unix = sockopt::socket_domain(file)? == AddressFamily::UNIX;
        require(is_unix, "it has a socket of the real network")?;
        let option = |name| sys::socket_option::<1>(file, libc::SOL_SOCKET, name)[0];
        Ok(Socket {
            role: Role::of(file, is_simulated, path)?,
            buffers: BUFFERS.map(option),
            timeouts: TIMEOUTS.map(|name| sockets::timeout_ns(file, name)),
            low_water: option(libc::SO_RCVLOWAT),
        })
    }

    fn apply_options(&self, file: &OwnedFd) -> nix::Result<()> {
        for (name, bytes) in BUFFERS.into_iter().zip(self.buffers) {
            // The kernel doubles the value.
            sys::set_socket_option(file, libc::SOL_SOCKET, name, bytes / 2);
        }
        sys::set_socket_option(file, libc::SOL_SOCKET, libc::SO_RCVLOWAT, self.low_water);
        let timeouts = TIMEOUTS.into_iter().zip(self.timeouts);
        timeouts
            .filter_map(|(name, ns)| Some((name, ns?)))
            .try_for_each(|(name, ns)| sockets::set_timeout_ns(file, name, ns))
    }
}

impl Role {
    fn of(file: &OwnedFd, is_simulated: bool, path: Option<&Path>) -> Result<Role, Refusal> {
        let (kind, is_connected) = (sockopt::socket_type(file)?, net::getpeername(file).is_ok());
        if kind == SocketType::STREAM && is_connected {
            return End::of(file).map(Role::Connected);
        }
        require(!has_event(file, libc::POLLIN), "it has not taken a connection or a datagram")?;
        let address = SocketAddrUnix::try_from(net::getsockname(file)?)?;
        if is_simulated || address.is_unnamed() && !is_connected {
            return Ok(Role::Blank(kind));
        }
        let is_waiting =
            kind == SocketType::DGRAM && !is_connected || sockopt::socket_acceptconn(file)?;
        require(is_waiting, "it has a Unix socket that is neither a stream nor waits for peers")?;
        let found = path.and_then(|path| Some((path.to_owned(), path.symlink_metadata().ok()?)));
        let found = found.filter(|(_, metadata)| metadata.file_type().is_socket());
        if let Some(first) = path_of(&address) {
            // Its copy is bound to the same path, and then renamed.
            let is_free = path == Some(first) || first.symlink_metadata().is_err();
            let is_usable = first.is_absolute() && first.parent().is_some_and(Path::is_dir);
            require(
                is_free && is_usable && found.is_some(),
                "it has a Unix socket with a relative or removed path",
            )?;
        }
        Ok(Role::Bound(kind, Box::new(address), found))
    }
}

impl End {
    fn of(file: &OwnedFd) -> Result<End, Refusal> {
        let mut unread = vec![0; sys::unread_bytes(file)];
        require(unread.len() <= MAX_UNREAD_BYTES, MUCH_UNREAD)?;
        if !unread.is_empty() {
            let length = sockets::receive(file, &mut unread, libc::MSG_PEEK)?;
            require(length == unread.len(), MUCH_UNREAD)?;
        }
        let [is_shut, is_hung_up, is_reset] = sockets::conditions(file)?;
        Ok(End { peer: None, unread, is_shut, is_hung_up, is_reset })
    }

    /// Makes a new socket, which `peer` is connected to, equal to this one.
    fn restore(&self, file: &OwnedFd, peer: &OwnedFd) -> Result<(), Refusal> {
        // The kernel frees a write only when all of it has been read. A wire relies on its last
        // byte being a write of its own.
        let (first, last) = self.unread.split_at(self.unread.len().saturating_sub(1));
        for bytes in [first, last].into_iter().filter(|bytes| !bytes.is_empty()) {
            require(sockets::send(peer, bytes)? == bytes.len(), MUCH_UNREAD)?;
        }
        if self.is_reset {
            sockets::send(file, &[0])?;
        }
        Ok(())
    }
}

/// Gives each connected socket its peer. The kernel doesn't say which that is.
pub(super) fn pair_up(all: &mut BTreeMap<u64, Socket>, pairs: &[[u64; 2]]) -> Result<(), Refusal> {
    let open = pairs.iter().filter(|pair| pair.iter().all(|end| all.contains_key(end)));
    let peers = BTreeMap::from_iter(open.flat_map(|&[one, other]| [(one, other), (other, one)]));
    for (inode, socket) in all {
        if let Role::Connected(end) = &mut socket.role {
            end.peer = peers.get(inode).copied();
            require(end.peer.is_some() || end.is_hung_up, "it has connected to a Unix socket")?;
        }
    }
    Ok(())
}

/// Returns the new sockets by the inodes of the old ones.
pub(super) fn create(
    saved: &BTreeMap<u64, Socket>,
    restorer: &mut Restorer,
) -> Result<BTreeMap<u64, OwnedFd>, Refusal> {
    let (family, flags) = (AddressFamily::UNIX, SocketFlags::CLOEXEC);
    let (mut all, mut closed_peers) = (BTreeMap::new(), BTreeMap::new());
    for (&inode, socket) in saved {
        let file = match (&socket.role, all.remove(&inode)) {
            (_, Some(file)) => file,
            (Role::Blank(kind), _) => net::socket_with(family, *kind, flags, None)?,
            (Role::Bound(kind, address, file), _) => bind(*kind, address, file.as_ref(), restorer)?,
            (Role::Connected(end), _) => {
                let (file, peer) = net::socketpair(family, SocketType::STREAM, flags, None)?;
                match end.peer {
                    Some(inode) => all.insert(inode, peer),
                    None => closed_peers.insert(inode, peer),
                };
                file
            }
        };
        socket.apply_options(&file)?;
        restorer.numbers.insert((Numbered::Socket, inode), fstat(&file)?.st_ino);
        all.insert(inode, file);
    }
    let ends = saved.iter().filter_map(|(inode, socket)| match &socket.role {
        Role::Connected(end) => Some((inode, end)),
        Role::Blank(_) | Role::Bound(..) => None,
    });
    for (inode, end) in ends.clone() {
        end.restore(&all[inode], end.peer.map_or_else(|| &closed_peers[inode], |it| &all[&it]))?;
    }
    for (inode, _) in ends.filter(|(_, end)| end.is_shut) {
        sockets::shut_down(&all[inode], libc::SHUT_RD);
    }
    Ok(all)
}

fn bind(
    kind: SocketType,
    address: &SocketAddrUnix,
    file: Option<&(PathBuf, Metadata)>,
    restorer: &mut Restorer,
) -> Result<OwnedFd, Refusal> {
    let socket = net::socket_with(AddressFamily::UNIX, kind, SocketFlags::CLOEXEC, None)?;
    file.map(|(path, _)| fs::remove_file(path)).transpose()?;
    net::bind(&socket, address)?;
    if kind != SocketType::DGRAM {
        net::listen(&socket, i32::MAX)?;
    }
    if let Some(((path, old), first)) = file.zip(path_of(address)) {
        fs::rename(first, path)?;
        lchown(path, Some(old.uid()), Some(old.gid()))?;
        fs::set_permissions(path, old.permissions())?;
        restorer.keys.insert(key_of(old), key_of(&path.symlink_metadata()?));
    }
    Ok(socket)
}

fn path_of(address: &SocketAddrUnix) -> Option<&Path> {
    address.path_bytes().map(|bytes| Path::new(OsStr::from_bytes(bytes)))
}

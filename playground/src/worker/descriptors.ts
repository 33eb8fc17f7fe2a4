/** Open files and directories, as WebAssembly programs see them through WASI. */

import { Fd, Inode, wasi } from "@bjorn3/browser_wasi_shim";
import {
  type AnyEntry,
  Directory,
  FileError,
  fail,
  find,
  Link,
  makeDirectory,
  makeLink,
  open,
  type Reason,
  RegularFile,
  removeDirectory,
  removeFile,
  rename,
} from "./memory.ts";

const NUMBERS: Record<Reason, number> = {
  EBADF: wasi.ERRNO_BADF,
  EEXIST: wasi.ERRNO_EXIST,
  EINVAL: wasi.ERRNO_INVAL,
  EISDIR: wasi.ERRNO_ISDIR,
  ELOOP: wasi.ERRNO_LOOP,
  ENOENT: wasi.ERRNO_NOENT,
  ENOTDIR: wasi.ERRNO_NOTDIR,
  ENOTEMPTY: wasi.ERRNO_NOTEMPTY,
};

/** Runs an action, and returns its WASI error number. */
export function attempt(act: () => void): number {
  try {
    act();
    return wasi.ERRNO_SUCCESS;
  } catch (error) {
    if (error instanceof FileError) return NUMBERS[error.reason];
    throw error;
  }
}

class OpenFile extends Fd {
  #position = 0;

  constructor(
    readonly file: RegularFile,
    readonly appends: boolean,
  ) {
    super();
  }

  override fd_fdstat_get() {
    return { ret: 0, fdstat: new wasi.Fdstat(wasi.FILETYPE_REGULAR_FILE, this.appends ? wasi.FDFLAGS_APPEND : 0) };
  }

  override fd_filestat_get() {
    return { ret: 0, filestat: statOf(this.file) };
  }

  override fd_filestat_set_size(size: bigint): number {
    this.file.resize(Number(size));
    return 0;
  }

  override fd_filestat_set_times(_accessed: bigint, changed: bigint, flags: number): number {
    return setTime(this.file, changed, flags);
  }

  override fd_read(size: number) {
    const data = this.file.bytes.subarray(this.#position, this.#position + size);
    this.#position += data.length;
    return { ret: 0, data };
  }

  override fd_pread(size: number, offset: bigint) {
    return { ret: 0, data: this.file.bytes.subarray(Number(offset), Number(offset) + size) };
  }

  override fd_write(data: Uint8Array) {
    if (this.appends) this.#position = this.file.length;
    this.file.write(data, this.#position);
    this.#position += data.length;
    return { ret: 0, nwritten: data.length };
  }

  override fd_pwrite(data: Uint8Array, offset: bigint) {
    this.file.write(data, Number(offset));
    return { ret: 0, nwritten: data.length };
  }

  override fd_seek(offset: bigint, whence: number) {
    const start = { [wasi.WHENCE_CUR]: this.#position, [wasi.WHENCE_END]: this.file.length }[whence] ?? 0;
    const position = start + Number(offset);
    if (position < 0) return { ret: wasi.ERRNO_INVAL, offset: 0n };
    this.#position = position;
    return { ret: 0, offset: BigInt(position) };
  }

  override fd_tell() {
    return { ret: 0, offset: BigInt(this.#position) };
  }
}

class OpenDirectory extends Fd {
  /** The entries at the start of the listing. */
  #listed: [string, AnyEntry][] = [];

  constructor(readonly directory: Directory) {
    super();
  }

  override fd_fdstat_get() {
    return { ret: 0, fdstat: new wasi.Fdstat(wasi.FILETYPE_DIRECTORY, 0) };
  }

  override fd_filestat_get() {
    return { ret: 0, filestat: statOf(this.directory) };
  }

  override fd_readdir_single(cookie: bigint) {
    if (cookie === 0n) {
      const own: [string, AnyEntry][] = [
        [".", this.directory],
        ["..", this.directory.parent ?? this.directory],
      ];
      this.#listed = [...own, ...this.directory.entries];
    }
    const listed = this.#listed[Number(cookie)];
    if (!listed) return { ret: 0, dirent: null };
    const [name, entry] = listed;
    return { ret: 0, dirent: new wasi.Dirent(cookie + 1n, BigInt(entry.number), name, typeOf(entry)) };
  }

  override path_filestat_get(flags: number, path: string) {
    let filestat: wasi.Filestat | null = null;
    const ret = attempt(() => {
      filestat = statOf(find(this.directory, path, isFollowed(flags)));
    });
    return { ret, filestat };
  }

  override path_filestat_set_times(
    flags: number,
    path: string,
    _accessed: bigint,
    changed: bigint,
    timeFlags: number,
  ): number {
    return attempt(() => setTime(find(this.directory, path, isFollowed(flags)), changed, timeFlags));
  }

  override path_open(
    flags: number,
    path: string,
    how: number,
    _rights: bigint,
    _inherited: bigint,
    descriptorFlags: number,
  ) {
    let opened: Fd | null = null;
    const ret = attempt(() => {
      if (!isFollowed(flags) && isLink(this.directory, path)) fail("ELOOP");
      const entry = open(this.directory, path, {
        creates: (how & wasi.OFLAGS_CREAT) !== 0,
        isNew: (how & wasi.OFLAGS_EXCL) !== 0,
        empties: (how & wasi.OFLAGS_TRUNC) !== 0,
      });
      if (entry instanceof Directory) opened = new OpenDirectory(entry);
      else if ((how & wasi.OFLAGS_DIRECTORY) !== 0) fail("ENOTDIR");
      else opened = new OpenFile(entry, (descriptorFlags & wasi.FDFLAGS_APPEND) !== 0);
    });
    return { ret, fd_obj: opened };
  }

  override path_create_directory(path: string): number {
    return attempt(() => makeDirectory(this.directory, path));
  }

  override path_unlink_file(path: string): number {
    return attempt(() => removeFile(this.directory, path));
  }

  override path_remove_directory(path: string): number {
    return attempt(() => removeDirectory(this.directory, path));
  }

  override path_readlink(path: string) {
    let target: string | null = null;
    const ret = attempt(() => {
      const entry = find(this.directory, path, false);
      if (!(entry instanceof Link)) fail("EINVAL");
      target = entry.target;
    });
    return { ret, data: target };
  }

  symlink(path: string, target: string): number {
    return attempt(() => makeLink(this.directory, path, target));
  }

  rename(path: string, to: OpenDirectory, toPath: string): number {
    return attempt(() => rename(this.directory, path, to.directory, toPath));
  }
}

/** The preopened root directory. */
export class Root extends OpenDirectory {
  override fd_prestat_get() {
    return { ret: 0, prestat: wasi.Prestat.dir("/") };
  }
}

/** An output stream that forwards decoded text. */
export class Printer extends Fd {
  readonly #decoder = new TextDecoder();

  constructor(readonly print: (text: string) => void) {
    super();
  }

  override fd_fdstat_get() {
    // Don't identify as a terminal: the page shows no colors.
    return { ret: 0, fdstat: new wasi.Fdstat(wasi.FILETYPE_UNKNOWN, 0) };
  }

  override fd_filestat_get() {
    return { ret: 0, filestat: new wasi.Filestat(Inode.issue_ino(), wasi.FILETYPE_UNKNOWN, 0n) };
  }

  override fd_write(data: Uint8Array) {
    this.print(this.#decoder.decode(data, { stream: true }));
    return { ret: 0, nwritten: data.length };
  }
}

/** An input stream at end of file. */
export class NoInput extends Printer {
  constructor() {
    super(() => {});
  }

  override fd_read(_size: number) {
    return { ret: 0, data: new Uint8Array(0) };
  }
}

/** Whether two descriptors are directories, between which entries can move. */
export function areDirectories(one: Fd | undefined, other: Fd | undefined): [OpenDirectory, OpenDirectory] | undefined {
  return one instanceof OpenDirectory && other instanceof OpenDirectory ? [one, other] : undefined;
}

const isFollowed = (flags: number): boolean => (flags & 1) !== 0;

function isLink(from: Directory, path: string): boolean {
  let isOne = false;
  attempt(() => {
    isOne = find(from, path, false) instanceof Link;
  });
  return isOne;
}

function typeOf(entry: AnyEntry): number {
  if (entry instanceof Directory) return wasi.FILETYPE_DIRECTORY;
  return entry instanceof Link ? wasi.FILETYPE_SYMBOLIC_LINK : wasi.FILETYPE_REGULAR_FILE;
}

/** Works around the WASI library, which writes the times over the size field. */
class Stat extends wasi.Filestat {
  override write_bytes(view: DataView, address: number): void {
    const numbers = [this.dev, this.ino, BigInt(this.filetype), this.nlink, this.size, this.atim, this.mtim, this.ctim];
    for (const [index, number] of numbers.entries()) view.setBigUint64(address + 8 * index, number, true);
  }
}

function statOf(entry: AnyEntry): wasi.Filestat {
  const length = entry instanceof RegularFile ? entry.length : 0;
  const stat = new Stat(BigInt(entry.number), typeOf(entry), BigInt(length));
  stat.atim = stat.mtim = stat.ctim = BigInt(Math.trunc(entry.changedMs)) * 1_000_000n;
  return stat;
}

function setTime(entry: AnyEntry, changed: bigint, flags: number): number {
  if ((flags & wasi.FSTFLAGS_MTIM) !== 0) entry.changedMs = Number(changed / 1_000_000n);
  if ((flags & wasi.FSTFLAGS_MTIM_NOW) !== 0) entry.changedMs = Date.now();
  return 0;
}

/** Mounts a directory of the shared file system in Python's own, so that Glomers sees the files that nodes write. */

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
} from "../memory.ts";

/** A node of Emscripten's file system, which here wraps an entry. */
interface Inode {
  name: string;
  mode: number;
  entry: AnyEntry;
  node_ops: object;
  stream_ops: object;
}

interface Stream {
  node: Inode;
  position: number;
}

/** The parts of Emscripten's `FS` that a file system uses. */
export interface Emscripten {
  ErrnoError: new (errno: number) => object;
  createNode(parent: Inode | null, name: string, mode: number, device: number): Inode;
  destroyNode(node: Inode): void;
  lookupNode(parent: Inode, name: string): Inode;
  isDir(mode: number): boolean;
  mkdirTree(path: string): void;
  mount(type: { mount(): Inode }, options: object, path: string): void;
  unmount(path: string): void;
}

/** The error numbers of WASI, which Emscripten uses. */
const ERRNO: Record<Reason, number> = {
  EBADF: 8,
  EEXIST: 20,
  EINVAL: 28,
  EISDIR: 31,
  ELOOP: 32,
  ENOENT: 44,
  ENOTDIR: 54,
  ENOTEMPTY: 55,
};
const SEEK_CURRENT = 1;
const SEEK_END = 2;

/**
 * Mounts a directory, and returns the function that unmounts it. Emscripten caches names, so entries must not be removed
 * from outside meanwhile.
 */
export function mount(system: Emscripten, path: string, directory: Directory): () => void {
  let isMounted = true;

  const inodeOf = (parent: Inode | null, name: string, entry: AnyEntry): Inode =>
    Object.assign(system.createNode(parent, name, modeOf(entry), 0), { entry, node_ops, stream_ops });

  const node_ops = withErrno(system, {
    getattr({ entry, mode }: Inode) {
      const [size, time] = [sizeOf(entry), new Date(entry.changedMs)];
      const owner = { dev: 1, ino: entry.number, mode, nlink: 1, uid: 0, gid: 0, rdev: 0 };
      return { ...owner, size, atime: time, mtime: time, ctime: time, blksize: 4096, blocks: Math.ceil(size / 4096) };
    },
    setattr(node: Inode, { size }: { size?: number }) {
      if (size !== undefined && isMounted) fileOf(node).resize(size);
    },
    lookup: (parent: Inode, name: string) => inodeOf(parent, name, find(directoryOf(parent), name, false)),
    mknod(parent: Inode, name: string, mode: number) {
      const within = directoryOf(parent);
      const entry = system.isDir(mode) ? makeDirectory(within, name) : open(within, name, { creates: true });
      return inodeOf(parent, name, entry);
    },
    rename(node: Inode & { parent: Inode }, parent: Inode, name: string) {
      const replaced = directoryOf(parent).entries.has(name) ? system.lookupNode(parent, name) : undefined;
      rename(directoryOf(node.parent), node.name, directoryOf(parent), name);
      if (replaced) system.destroyNode(replaced);
      node.name = name;
    },
    unlink: (parent: Inode, name: string) => removeFile(directoryOf(parent), name),
    rmdir: (parent: Inode, name: string) => removeDirectory(directoryOf(parent), name),
    readdir: (node: Inode) => [".", "..", ...directoryOf(node).entries.keys()],
    symlink: (parent: Inode, name: string, target: string) => makeLink(directoryOf(parent), name, target),
    readlink: ({ entry }: Inode) => (entry instanceof Link ? entry.target : fail("EINVAL")),
  });

  const stream_ops = withErrno(system, {
    read({ node }: Stream, heap: Int8Array, offset: number, length: number, position: number) {
      const bytes = fileOf(node).bytes.subarray(position, position + length);
      heap.set(bytes, offset);
      return bytes.length;
    },
    write({ node }: Stream, heap: Int8Array, offset: number, length: number, position: number) {
      // Python flushes the buffers of a killed program when it collects them, which a real kill prevents.
      if (isMounted) fileOf(node).write(new Uint8Array(heap.buffer, heap.byteOffset + offset, length), position);
      return length;
    },
    llseek({ node, position }: Stream, offset: number, whence: number) {
      const next = offset + (whence === SEEK_CURRENT ? position : whence === SEEK_END ? sizeOf(node.entry) : 0);
      return next < 0 ? fail("EINVAL") : next;
    },
  });

  system.mkdirTree(path);
  system.mount({ mount: () => inodeOf(null, "/", directory) }, {}, path);
  return () => {
    if (isMounted) system.unmount(path);
    isMounted = false;
  };
}

/** Wraps operations so that they throw Emscripten's errors. */
function withErrno(system: Emscripten, operations: Record<string, (...values: never[]) => unknown>): object {
  const wrapped = Object.entries(operations).map(([name, operation]) => [
    name,
    (...values: never[]) => {
      try {
        return operation(...values);
      } catch (error) {
        throw error instanceof FileError ? new system.ErrnoError(ERRNO[error.reason]) : error;
      }
    },
  ]);
  return Object.fromEntries(wrapped);
}

const modeOf = (entry: AnyEntry): number =>
  entry instanceof Directory ? 0o40755 : entry instanceof Link ? 0o120777 : 0o100644;
const sizeOf = (entry: AnyEntry): number => (entry instanceof RegularFile ? entry.length : 0);
const directoryOf = ({ entry }: Inode): Directory => (entry instanceof Directory ? entry : fail("ENOTDIR"));
const fileOf = ({ entry }: Inode): RegularFile => (entry instanceof RegularFile ? entry : fail("EISDIR"));

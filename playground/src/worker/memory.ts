/** A file system in memory, which Glomers and its nodes share. */

/** Error codes, with the messages of Node.js. */
export const REASONS = {
  EBADF: "bad file descriptor",
  EEXIST: "file already exists",
  EINVAL: "invalid argument",
  EISDIR: "illegal operation on a directory",
  ELOOP: "too many symbolic links encountered",
  ENOENT: "no such file or directory",
  ENOTDIR: "not a directory",
  ENOTEMPTY: "directory not empty",
} as const;

export type Reason = keyof typeof REASONS;

export class FileError extends Error {
  constructor(readonly reason: Reason) {
    super(REASONS[reason]);
  }
}

const ERRORS = Object.fromEntries(Object.keys(REASONS).map((reason) => [reason, new FileError(reason as Reason)]));

/** Throws the error for a code. Errors are preallocated, because Glomers often probes for missing files. */
export function fail(reason: Reason): never {
  throw ERRORS[reason];
}

const MAX_LINKS = 40;
let entries = 0;

abstract class Entry {
  readonly number = ++entries;
  changedMs = Date.now();
}

export class RegularFile extends Entry {
  #room = new Uint8Array(0);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  get bytes(): Uint8Array {
    return this.#room.subarray(0, this.#length);
  }

  /** Writes at a position. A gap before it becomes zeros. */
  write(data: Uint8Array, position: number): void {
    const end = position + data.length;
    if (end > this.#length) this.resize(end);
    this.#room.set(data, position);
    this.changedMs = Date.now();
  }

  /** Truncates the file, or extends it with zeros. */
  resize(length: number): void {
    if (length > this.#room.length) {
      // Double the capacity, since journals grow in many small writes.
      const room = new Uint8Array(Math.max(length, 2 * this.#room.length));
      room.set(this.bytes);
      this.#room = room;
    } else if (length < this.#length) {
      this.#room.fill(0, length, this.#length);
    }
    this.#length = length;
    this.changedMs = Date.now();
  }
}

export class Link extends Entry {
  constructor(readonly target: string) {
    super();
  }
}

export class Directory extends Entry {
  readonly entries = new Map<string, AnyEntry>();

  constructor(public parent?: Directory) {
    super();
  }

  put(name: string, entry: AnyEntry): void {
    this.entries.set(name, entry);
    if (entry instanceof Directory) entry.parent = this;
    this.changedMs = Date.now();
  }
}

export type AnyEntry = RegularFile | Directory | Link;

/** The entry at a path, which is relative to `from` unless it begins with a slash. */
export function find(from: Directory, path: string, followsLast = true, links = 0): AnyEntry {
  if (links > MAX_LINKS) fail("ELOOP");
  let at: AnyEntry = path.startsWith("/") ? rootOf(from) : from;
  const names = path.split("/");
  for (let index = 0; index < names.length; index++) {
    const name = names[index] as string;
    if (name === "" || name === ".") continue;
    if (!(at instanceof Directory)) fail("ENOTDIR");
    const next: AnyEntry | undefined = name === ".." ? (at.parent ?? at) : at.entries.get(name);
    if (!next) fail("ENOENT");
    const follows = followsLast || index < names.length - 1;
    at = next instanceof Link && follows ? find(at, next.target, true, links + 1) : next;
  }
  return at;
}

/** Like `find`, but returns undefined on failure. */
export function lookFor(from: Directory, path: string): AnyEntry | undefined {
  try {
    return find(from, path);
  } catch (error) {
    if (error instanceof FileError) return undefined;
    throw error;
  }
}

export function findDirectory(from: Directory, path: string): Directory {
  const entry = find(from, path);
  if (entry instanceof Directory) return entry;
  fail("ENOTDIR");
}

/** How a file is opened. */
export interface Opening {
  creates?: boolean;
  /** It must not exist yet. */
  isNew?: boolean;
  empties?: boolean;
}

/** The file or directory at a path, which may be created as a file. */
export function open(from: Directory, path: string, { creates, isNew, empties }: Opening): RegularFile | Directory {
  let entry: AnyEntry | undefined;
  try {
    entry = find(from, path);
  } catch (error) {
    if (!creates || !(error instanceof FileError) || error.reason !== "ENOENT") throw error;
  }
  if (entry && isNew) fail("EEXIST");
  if (!entry) {
    const { directory, name } = parentOf(from, path);
    const file = new RegularFile();
    directory.put(name, file);
    return file;
  }
  if (entry instanceof Link) fail("ELOOP");
  if (empties && entry instanceof RegularFile) entry.resize(0);
  return entry;
}

export function makeDirectory(from: Directory, path: string): Directory {
  const made = new Directory();
  putNew(from, path, made);
  return made;
}

/** Creates a directory and its missing ancestors. */
export function makeDirectories(from: Directory, path: string): Directory {
  let at = path.startsWith("/") ? rootOf(from) : from;
  for (const name of path.split("/")) {
    if (name) at = lookFor(at, name) ? findDirectory(at, name) : makeDirectory(at, name);
  }
  return at;
}

export function makeLink(from: Directory, path: string, target: string): void {
  putNew(from, path, new Link(target));
}

/** Removes a file or a link. */
export function removeFile(from: Directory, path: string): void {
  const { directory, name } = parentOf(from, path);
  const entry = directory.entries.get(name);
  if (!entry) fail("ENOENT");
  if (entry instanceof Directory) fail("EISDIR");
  directory.entries.delete(name);
}

/** Removes a directory. A nonempty one can only be removed recursively. */
export function removeDirectory(from: Directory, path: string, withEntries = false): void {
  const { directory, name } = parentOf(from, path);
  const entry = directory.entries.get(name);
  if (!entry) fail("ENOENT");
  if (!(entry instanceof Directory)) fail("ENOTDIR");
  if (entry.entries.size > 0 && !withEntries) fail("ENOTEMPTY");
  directory.entries.delete(name);
}

/** Moves an entry, replacing any entry at the destination. */
export function rename(from: Directory, path: string, toFrom: Directory, toPath: string): void {
  const [old, next] = [parentOf(from, path), parentOf(toFrom, toPath)];
  const entry = old.directory.entries.get(old.name);
  if (!entry) fail("ENOENT");
  const replaced = next.directory.entries.get(next.name);
  if (replaced === entry) return;
  if (replaced instanceof Directory) {
    if (!(entry instanceof Directory)) fail("EISDIR");
    if (replaced.entries.size > 0) fail("ENOTEMPTY");
  } else if (replaced && entry instanceof Directory) {
    fail("ENOTDIR");
  }
  old.directory.entries.delete(old.name);
  next.directory.put(next.name, entry);
}

/** The parent directory of a path and its last component, which need not exist. */
function parentOf(from: Directory, path: string): { directory: Directory; name: string } {
  const names = path.replace(/\/+$/, "").split("/");
  const name = names.pop() ?? "";
  if (name === "" || name === "." || name === "..") fail("EINVAL");
  const above = names.length === 0 ? "." : names.join("/") || "/";
  return { directory: findDirectory(from, above), name };
}

function putNew(from: Directory, path: string, entry: AnyEntry): void {
  const { directory, name } = parentOf(from, path);
  if (directory.entries.has(name)) fail("EEXIST");
  directory.put(name, entry);
}

function rootOf(directory: Directory): Directory {
  let at = directory;
  while (at.parent) at = at.parent;
  return at;
}

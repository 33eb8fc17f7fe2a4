/** `fs`, backed by the host's file system. */

import { asBuffer, type Buffer } from "./buffer.ts";
import { host } from "./host.ts";
import { complete } from "./loop.ts";
import { print } from "./printed.ts";
import { stdin } from "./streams.ts";

const REASONS: Record<string, [number, string]> = {
  EBADF: [-9, "bad file descriptor"],
  EEXIST: [-17, "file already exists"],
  EINVAL: [-22, "invalid argument"],
  EISDIR: [-21, "illegal operation on a directory"],
  ELOOP: [-40, "too many symbolic links encountered"],
  ENOENT: [-2, "no such file or directory"],
  ENOTDIR: [-20, "not a directory"],
  ENOTEMPTY: [-39, "directory not empty"],
};

type Path = string | Uint8Array | { pathname: string };
type Encoding = { encoding?: BufferEncoding | null } | BufferEncoding | null | undefined;
type Data = string | Uint8Array;

const nameOf = (path: Path): string =>
  typeof path === "string" ? path : path instanceof Uint8Array ? host.decode(path) : path.pathname;

/** Makes a system call, and throws errors in the format of Node.js. */
function call(name: string, ...values: unknown[]): unknown {
  try {
    return host.file(name, ...values);
  } catch (error) {
    const code = error instanceof Error ? error.message : "";
    const reason = REASONS[code];
    if (!reason) throw error;
    const [errno, words] = reason;
    const path = typeof values[0] === "string" ? values[0] : undefined;
    const syscall = { list: "scandir", truncate: "ftruncate" }[name] ?? name;
    const failure = new Error(`${code}: ${words}, ${syscall}${path === undefined ? "" : ` '${path}'`}`);
    throw Object.assign(failure, { errno, code, syscall }, path === undefined ? {} : { path });
  }
}

const encodingOf = (options: Encoding): BufferEncoding | null | undefined =>
  typeof options === "object" ? options?.encoding : options;

const decoded = (bytes: Buffer, options: Encoding): Buffer | string => {
  const encoding = encodingOf(options);
  return encoding ? bytes.toString(encoding) : bytes;
};

class Stats {
  readonly size: number;
  readonly mtimeMs: number;
  readonly ino: number;
  readonly mode = 0o644;
  readonly #kind: string;

  constructor(text: string) {
    const { kind, size, changedMs, number } = JSON.parse(text);
    this.size = size;
    this.mtimeMs = changedMs;
    this.ino = number;
    this.#kind = kind;
  }

  get mtime(): Date {
    return new Date(this.mtimeMs);
  }

  isFile = (): boolean => this.#kind === "file";
  isDirectory = (): boolean => this.#kind === "directory";
  isSymbolicLink = (): boolean => this.#kind === "link";
}

class Dirent {
  constructor(
    readonly name: string,
    readonly parentPath: string,
    readonly kind: string,
  ) {}

  isFile = (): boolean => this.kind === "file";
  isDirectory = (): boolean => this.kind === "directory";
  isSymbolicLink = (): boolean => this.kind === "link";
}

const LONGEST = 2 ** 31;

function withFile<T>(path: Path | number, flags: string, use: (descriptor: number) => T): T {
  if (typeof path === "number") return use(path);
  const stream = ["/dev/stdin", "/dev/stdout", "/dev/stderr"].indexOf(nameOf(path));
  if (stream >= 0) return use(stream);
  const descriptor = call("open", nameOf(path), flags) as number;
  try {
    return use(descriptor);
  } finally {
    call("close", descriptor);
  }
}

const flagOf = (options: unknown, usual: string): string =>
  (typeof options === "object" && (options as { flag?: string } | null)?.flag) || usual;

/** The operations, by their names without `Sync`. */
const operations = {
  open: (path: Path, flags = "r") => call("open", nameOf(path), flags) as number,
  close: (descriptor: number) => void call("close", descriptor),
  read(descriptor: number, buffer: Uint8Array, offset: unknown = 0, length?: number, position?: number | null): number {
    const options = typeof offset === "object" && offset !== null ? (offset as Record<string, number>) : undefined;
    const start = Number(options ? (options.offset ?? 0) : offset);
    const most = options?.length ?? length ?? buffer.byteLength - start;
    const bytes = readBytes(descriptor, most, options?.position ?? position);
    buffer.set(bytes, start);
    return bytes.length;
  },
  write(descriptor: number, data: Data, offset?: number | null, length?: number, position?: number | null): number {
    if (typeof data === "string") return writeBytes(descriptor, data, offset);
    const part = data.subarray(offset ?? 0, length === undefined ? undefined : (offset ?? 0) + length);
    return writeBytes(descriptor, part, position);
  },
  fsync: (descriptor: number) => void call("stat", descriptor),
  fdatasync: (descriptor: number) => void call("stat", descriptor),
  ftruncate: (descriptor: number, length = 0) => void call("truncate", descriptor, length),
  truncate: (path: Path, length = 0) => withFile(path, "r+", (file) => void call("truncate", file, length)),
  fstat: (descriptor: number) => new Stats(call("stat", descriptor) as string),
  readFile: (path: Path | number, options?: Encoding) =>
    decoded(
      withFile(path, flagOf(options, "r"), (file) => asBuffer(readBytes(file, LONGEST))),
      options,
    ),
  writeFile: (path: Path | number, data: Data, options?: unknown) =>
    withFile(path, flagOf(options, "w"), (file) => void writeBytes(file, data)),
  appendFile: (path: Path | number, data: Data, options?: unknown) =>
    withFile(path, flagOf(options, "a"), (file) => void writeBytes(file, data)),
  copyFile: (from: Path, to: Path) => operations.writeFile(to, operations.readFile(from)),
  stat: (path: Path, options?: { throwIfNoEntry?: boolean }) => statOf(path, true, options),
  lstat: (path: Path, options?: { throwIfNoEntry?: boolean }) => statOf(path, false, options),
  access: (path: Path) => void call("stat", nameOf(path)),
  mkdir: (path: Path, options?: { recursive?: boolean }) =>
    void call("mkdir", nameOf(path), options?.recursive === true),
  readdir(path: Path, options?: { withFileTypes?: boolean }): (string | Dirent)[] {
    const entries = JSON.parse(call("list", nameOf(path)) as string) as [string, string][];
    entries.sort(([one], [other]) => (one < other ? -1 : 1));
    return entries.map(([name, kind]) => (options?.withFileTypes ? new Dirent(name, nameOf(path), kind) : name));
  },
  unlink: (path: Path) => void call("unlink", nameOf(path)),
  rmdir: (path: Path) => void call("rmdir", nameOf(path)),
  rm(path: Path, { recursive = false, force = false } = {}): void {
    if (force && !exists(path)) return;
    const isDirectory = statOf(path, false)?.isDirectory();
    call(isDirectory ? "rmdir" : "unlink", nameOf(path), recursive);
  },
  rename: (path: Path, to: Path) => void call("rename", nameOf(path), nameOf(to)),
  symlink: (target: string, path: Path) => void call("symlink", target, nameOf(path)),
  readlink: (path: Path) => call("readlink", nameOf(path)) as string,
};

/** Reads from a file or from stdin. */
function readBytes(descriptor: number, length: number, position?: number | null): Uint8Array {
  if (descriptor !== 0) return call("read", descriptor, length, position ?? undefined) as Uint8Array;
  const read = stdin.read() as Uint8Array | null;
  if (read) return read.subarray(0, length);
  throw new Error(
    "waiting for standard input in fs.readSync is not available in the playground: use readline or process.stdin.on",
  );
}

/** Writes to a file, to stdout or to stderr. Returns the number of bytes. */
function writeBytes(descriptor: number, data: Data, position?: number | null): number {
  if (descriptor !== 1 && descriptor !== 2) return call("write", descriptor, data, position ?? undefined) as number;
  print(descriptor, typeof data === "string" ? data : host.decode(data));
  return (typeof data === "string" ? host.encode(data) : data).length;
}

function statOf(path: Path, follows: boolean, options?: { throwIfNoEntry?: boolean }): Stats | undefined {
  if (options?.throwIfNoEntry === false && !exists(path)) return undefined;
  return new Stats(call("stat", nameOf(path), follows) as string);
}

function exists(path: Path): boolean {
  try {
    call("stat", nameOf(path));
    return true;
  } catch {
    return false;
  }
}

export const readText = (path: string): string => operations.readFile(path, "utf8") as string;

type Operation = (...values: unknown[]) => unknown;

/** Node.js runs open, stat, read and close in consecutive iterations of the event loop. */
const ROUNDS = new Map<unknown, number>([
  [operations.readFile, 4],
  [operations.writeFile, 3],
  [operations.appendFile, 3],
]);

/** An asynchronous operation, which completes when the event loop next polls. */
const later =
  (operation: Operation) =>
  (...values: unknown[]): Promise<unknown> =>
    new Promise((resolve, reject) => {
      let settle: () => void;
      try {
        const result = operation(...values);
        settle = () => resolve(result);
      } catch (error) {
        settle = () => reject(error);
      }
      complete(settle, ROUNDS.get(operation));
    });

const withCallback =
  (operation: Operation) =>
  (...values: unknown[]): void => {
    const callback = values.pop() as (error: unknown, ...results: unknown[]) => void;
    if (typeof callback !== "function") throw new TypeError('The "cb" argument must be of type function.');
    try {
      const result = operation(...values);
      complete(() => callback(null, result, values[1]), ROUNDS.get(operation));
    } catch (error) {
      complete(() => callback(error));
    }
  };

/** A file opened by `fs.promises.open`. */
class FileHandle {
  constructor(readonly fd: number) {}

  appendFile = (data: Data) => later(() => operations.appendFile(this.fd, data))();
  writeFile = (data: Data) => later(() => operations.writeFile(this.fd, data))();
  readFile = (options?: Encoding) => later(() => operations.readFile(this.fd, options))();
  write = (data: Data, ...rest: never[]) =>
    later(() => ({ bytesWritten: operations.write(this.fd, data, ...rest), buffer: data }))();
  read = (buffer: Uint8Array, ...rest: never[]) =>
    later(() => ({ bytesRead: operations.read(this.fd, buffer, ...rest), buffer }))();
  sync = () => later(() => operations.fsync(this.fd))();
  datasync = this.sync;
  stat = () => later(() => operations.fstat(this.fd))();
  truncate = (length?: number) => later(() => operations.ftruncate(this.fd, length))();
  close = () => later(() => operations.close(this.fd))();
}

const all = Object.entries(operations) as [string, Operation][];

export const promises: Record<string, unknown> = {
  ...Object.fromEntries(all.map(([name, operation]) => [name, later(operation)])),
  open: later((...values) => new FileHandle(operations.open(...(values as [Path, string])))),
};

export const fs: Record<string, unknown> = {
  ...Object.fromEntries(all.map(([name, operation]) => [`${name}Sync`, operation])),
  ...Object.fromEntries(all.map(([name, operation]) => [name, withCallback(operation)])),
  existsSync: exists,
  promises,
  constants: { F_OK: 0, X_OK: 1, W_OK: 2, R_OK: 4 },
};

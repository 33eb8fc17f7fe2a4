/** Bindings for `quickjs.wasm` from the package `quickjs-wasi`. One instance runs one program. */

/** A JavaScript value, as the address of its box. The receiver of a box must free it. */
export type Box = number;

/** A value that can be copied between the host and the interpreter. */
export type Plain = string | number | boolean | Uint8Array | undefined;

/** The host's callbacks, which the interpreter calls while it runs. */
export interface HostCallbacks {
  /** Calls a host function by name. The boxes are borrowed. Returns a new box, or 0 after `throwError`. */
  call(name: string, values: Box[]): Box;
  /** Whether to interrupt the program. Polled every few thousand calls and loop iterations. */
  shouldInterrupt(): boolean;
  clockNs(isMonotonic: boolean): bigint;
  /** The full name of a module that another one imports. */
  resolve(from: string, specifier: string): string;
  /** The text of a module. */
  load(name: string): string;
  rejected(promise: Box, reason: Box, isHandled: boolean): void;
}

/** A snapshot of an idle interpreter's memory, from which other instances can start. */
export interface Image {
  memory: Uint8Array;
  stackPointer: number;
  runtime: number;
  context: number;
  /** The address of the scratch space for returned lengths. */
  lengths: number;
}

/** How a text is evaluated. */
export const SCRIPT = 0;
export const MODULE = 1;
const COMPILE_ONLY = 32;

const PAGE_BYTES = 65536;
const MEMORY_LIMIT_BYTES = 128 << 20;
/** Small enough that the interpreter's stack overflows before the host's. */
const STACK_BYTES = 320 << 10;

interface Exports {
  memory: WebAssembly.Memory;
  __stack_pointer: WebAssembly.Global;
  _initialize(): void;
  wasm_malloc(bytes: number): number;
  wasm_free(address: number): void;
  qjs_init(): number;
  qjs_set_interrupt_handler(isOn: number): void;
  qjs_set_promise_rejection_handler(isOn: number): void;
  qjs_set_module_loader(isOn: number): void;
  qjs_set_memory_limit(bytes: number): void;
  qjs_set_max_stack_size(bytes: number): void;
  qjs_get_runtime_ptr(): number;
  qjs_get_context_ptr(): number;
  qjs_set_runtime_and_context(runtime: number, context: number): void;
  qjs_eval(text: number, length: number, name: number, kind: number): Box;
  qjs_call(func: Box, self: Box, count: number, values: number): Box;
  qjs_execute_pending_job(): number;
  qjs_get_exception(): Box;
  qjs_throw(error: Box): Box;
  qjs_new_error(): Box;
  qjs_new_object(): Box;
  qjs_new_host_function(name: number, length: number, count: number): Box;
  qjs_new_string(text: number, length: number): Box;
  qjs_new_number(value: number): Box;
  qjs_new_uint8_array(bytes: number, length: number): Box;
  qjs_get_undefined(): Box;
  qjs_get_true(): Box;
  qjs_get_false(): Box;
  qjs_get_float64(value: Box): number;
  qjs_get_bool(value: Box): number;
  qjs_get_string_len(value: Box, length: number): number;
  qjs_free_cstring(text: number): void;
  qjs_get_typed_array_buffer(value: Box, offset: number, length: number, elementBytes: number): Box;
  qjs_get_array_buffer(value: Box, length: number): number;
  qjs_get_prop_string(object: Box, name: number): Box;
  qjs_set_prop_string(object: Box, name: number, value: Box): number;
  qjs_get_value_ptr(value: Box): number;
  qjs_is_exception(value: Box): number;
  qjs_is_undefined(value: Box): number;
  qjs_is_bool(value: Box): number;
  qjs_is_number(value: Box): number;
  qjs_is_string(value: Box): number;
  qjs_free_value(value: Box): void;
}

/** An exception of the program that propagated to the host. */
export class Thrown extends Error {
  constructor(
    message: string,
    readonly stackOfProgram: string,
  ) {
    super(message);
  }
}

export class Engine {
  host: HostCallbacks | undefined;
  readonly exports: Exports;
  /** Whether the program has been stopped for good. */
  isStopped = false;
  /** The address of scratch space for three lengths and one value. */
  readonly #lengths: number;
  #bytes = new Uint8Array(0);

  /** Starts a fresh interpreter, or restores a snapshot. */
  constructor(module: WebAssembly.Module, image?: Image) {
    this.exports = new WebAssembly.Instance(module, this.#imports()).exports as unknown as Exports;
    if (image) {
      this.#lengths = image.lengths;
      this.restore(image);
      return;
    }
    const { exports } = this;
    exports._initialize();
    if (exports.qjs_init() !== 0) throw new Error("QuickJS can't be started");
    exports.qjs_set_memory_limit(MEMORY_LIMIT_BYTES);
    exports.qjs_set_max_stack_size(STACK_BYTES);
    exports.qjs_set_interrupt_handler(1);
    exports.qjs_set_promise_rejection_handler(1);
    exports.qjs_set_module_loader(1);
    this.#lengths = exports.wasm_malloc(16);
  }

  /** Takes a snapshot. The interpreter must be idle. */
  image(): Image {
    const { exports } = this;
    const all = this.bytes();
    let end = all.length;
    while (end > 0 && all[end - 1] === 0) end--;
    return {
      memory: all.slice(0, end),
      stackPointer: exports.__stack_pointer.value,
      runtime: exports.qjs_get_runtime_ptr(),
      context: exports.qjs_get_context_ptr(),
      lengths: this.#lengths,
    };
  }

  restore(image: Image): void {
    const { exports } = this;
    this.isStopped = false;
    const missing = Math.ceil(image.memory.length / PAGE_BYTES) - exports.memory.buffer.byteLength / PAGE_BYTES;
    if (missing > 0) exports.memory.grow(missing);
    const bytes = this.bytes();
    bytes.set(image.memory);
    bytes.fill(0, image.memory.length);
    exports.qjs_set_runtime_and_context(image.runtime, image.context);
    exports.__stack_pointer.value = image.stackPointer;
  }

  bytes(): Uint8Array {
    const { buffer } = this.exports.memory;
    if (this.#bytes.buffer !== buffer) this.#bytes = new Uint8Array(buffer);
    return this.#bytes;
  }

  /** Evaluates a text. Throws `Thrown`. */
  evaluate(text: string, name: string, kind: number): Box {
    return this.#checked(this.tryEvaluate(text, name, kind));
  }

  /** Like `evaluate`, but returns a box that marks a pending exception instead of throwing. */
  tryEvaluate(text: string, name: string, kind: number): Box {
    const code = this.#put(text);
    const file = this.#put(name);
    const result = this.exports.qjs_eval(code.address, code.length, file.address, kind);
    this.exports.wasm_free(code.address);
    this.exports.wasm_free(file.address);
    return result;
  }

  /** Calls a function and frees the boxes of its arguments. Throws `Thrown`. */
  call(func: Box, ...values: Box[]): Box {
    const { exports } = this;
    const list = exports.wasm_malloc(4 * values.length + 4);
    const view = new DataView(exports.memory.buffer);
    for (const [index, value] of values.entries()) view.setUint32(list + 4 * index, value, true);
    const self = exports.qjs_get_undefined();
    const result = exports.qjs_call(func, self, values.length, list);
    for (const value of [self, ...values]) exports.qjs_free_value(value);
    exports.wasm_free(list);
    return this.#checked(result);
  }

  /** A faster `call` with one argument, for hot paths. */
  invoke(func: Box, value: Box): Box {
    const { exports } = this;
    const list = this.#lengths + 12;
    new DataView(exports.memory.buffer).setUint32(list, value, true);
    return this.#checked(exports.qjs_call(func, value, 1, list));
  }

  /** Drains the microtask queue. Throws `Thrown` if the program was stopped. */
  runJobs(): void {
    const { exports } = this;
    for (;;) {
      const ran = this.isStopped ? 0 : exports.qjs_execute_pending_job();
      if (ran === 0) return;
      if (ran < 0) throw this.thrown();
    }
  }

  property(object: Box, name: string): Box {
    const copy = this.#put(name);
    const value = this.exports.qjs_get_prop_string(object, copy.address);
    this.exports.wasm_free(copy.address);
    return value;
  }

  /** An object whose methods are implemented by `HostCallbacks.call`. */
  functions(names: readonly string[]): Box {
    const object = this.exports.qjs_new_object();
    for (const name of names) {
      const copy = this.#put(name);
      const func = this.exports.qjs_new_host_function(copy.address, copy.length, 0);
      this.exports.qjs_set_prop_string(object, copy.address, func);
      this.exports.qjs_free_value(func);
      this.exports.wasm_free(copy.address);
    }
    return object;
  }

  box(value: Plain): Box {
    const { exports } = this;
    if (value === undefined) return exports.qjs_get_undefined();
    if (typeof value === "boolean") return value ? exports.qjs_get_true() : exports.qjs_get_false();
    if (typeof value === "number") return exports.qjs_new_number(value);
    const copy = this.#put(value);
    const make = typeof value === "string" ? exports.qjs_new_string : exports.qjs_new_uint8_array;
    const box = make(copy.address, copy.length);
    exports.wasm_free(copy.address);
    return box;
  }

  plain(box: Box): Plain {
    const { exports } = this;
    if (exports.qjs_is_undefined(box)) return undefined;
    if (exports.qjs_is_number(box)) return exports.qjs_get_float64(box);
    if (exports.qjs_is_bool(box)) return exports.qjs_get_bool(box) !== 0;
    if (exports.qjs_is_string(box)) return this.text(box);
    return this.array(box).slice();
  }

  /** A string from its UTF-8. */
  boxText(utf8: Uint8Array): Box {
    const copy = this.#put(utf8);
    const box = this.exports.qjs_new_string(copy.address, copy.length);
    this.exports.wasm_free(copy.address);
    return box;
  }

  text(box: Box): string {
    return this.utf8(box, (bytes) => new TextDecoder().decode(bytes));
  }

  /** Lends the UTF-8 bytes of a string to `use`. */
  utf8<T>(box: Box, use: (bytes: Uint8Array) => T): T {
    const address = this.exports.qjs_get_string_len(box, this.#lengths);
    if (address === 0) throw this.thrown();
    const result = use(this.bytes().subarray(address, address + this.#length(0)));
    this.exports.qjs_free_cstring(address);
    return result;
  }

  /** The bytes of a typed array, in the interpreter's memory. */
  array(box: Box): Uint8Array {
    const { exports } = this;
    const lengths = this.#lengths;
    const buffer = this.#checked(exports.qjs_get_typed_array_buffer(box, lengths, lengths + 4, lengths + 8));
    const [offset, length] = [this.#length(0), this.#length(1)];
    const address = exports.qjs_get_array_buffer(buffer, lengths);
    exports.qjs_free_value(buffer);
    return this.bytes().subarray(address + offset, address + offset + length);
  }

  /** The UTF-8 of a string as a new typed array. */
  encode(text: Box): Box {
    return this.utf8(text, (bytes) => this.exports.qjs_new_uint8_array(bytes.byteOffset, bytes.length));
  }

  /** The string that a typed array holds as UTF-8. */
  decode(array: Box): Box {
    const bytes = this.array(array);
    return this.exports.qjs_new_string(bytes.byteOffset, bytes.length);
  }

  /** Makes the function that the program has called throw an error. */
  throwError(message: string): 0 {
    const { exports } = this;
    const error = exports.qjs_new_error();
    const [name, text] = [this.#put("message"), this.box(message)];
    exports.qjs_set_prop_string(error, name.address, text);
    exports.wasm_free(name.address);
    exports.qjs_free_value(text);
    exports.qjs_free_value(exports.qjs_throw(error));
    exports.qjs_free_value(error);
    return 0;
  }

  /** Whether a script is syntactically valid. */
  compiles(text: string): boolean {
    const { exports } = this;
    const result = this.tryEvaluate(text, "", COMPILE_ONLY);
    const isException = exports.qjs_is_exception(result) !== 0;
    exports.qjs_free_value(result);
    if (isException) exports.qjs_free_value(exports.qjs_get_exception());
    return !isException;
  }

  #checked(box: Box): Box {
    if (!this.exports.qjs_is_exception(box)) return box;
    this.exports.qjs_free_value(box);
    throw this.thrown();
  }

  /** Takes the pending exception. */
  thrown(): Thrown {
    const error = this.exports.qjs_get_exception();
    const [message, stack] = ["message", "stack"].map((name) => {
      const value = this.property(error, name);
      const text = this.exports.qjs_is_string(value) ? this.text(value) : "";
      this.exports.qjs_free_value(value);
      return text;
    });
    this.exports.qjs_free_value(error);
    return new Thrown(message ?? "", stack ?? "");
  }

  #length(index: number): number {
    return new DataView(this.exports.memory.buffer).getUint32(this.#lengths + 4 * index, true);
  }

  /** Copies data into the interpreter's memory, with a terminating zero. */
  #put(value: string | Uint8Array): { address: number; length: number } {
    const bytes = typeof value === "string" ? new TextEncoder().encode(value) : value;
    const address = this.exports.wasm_malloc(bytes.length + 1);
    if (address === 0) throw new Error("QuickJS has no memory left");
    this.bytes().set(bytes, address);
    this.bytes()[address + bytes.length] = 0;
    return { address, length: bytes.length };
  }

  #read(address: number, length = this.bytes().indexOf(0, address) - address): string {
    return new TextDecoder().decode(this.bytes().subarray(address, address + length));
  }

  #host(): HostCallbacks {
    if (!this.host) throw new Error("QuickJS runs without a program");
    return this.host;
  }

  #imports(): WebAssembly.Imports {
    /** Calls a function, and copies its result into the interpreter's memory. */
    const text = (give: () => string, lengthAt?: number): number => {
      try {
        const { address, length } = this.#put(give());
        if (lengthAt) new DataView(this.exports.memory.buffer).setUint32(lengthAt, length, true);
        return address;
      } catch (error) {
        return this.throwError(error instanceof Error ? error.message : String(error));
      }
    };
    return {
      env: {
        host_call: (name: number, length: number, _self: Box, count: number, values: number): Box => {
          const view = new DataView(this.exports.memory.buffer);
          const boxes = Array.from({ length: count }, (_, index) => view.getUint32(values + 4 * index, true));
          return this.#host().call(this.#read(name, length), boxes);
        },
        host_interrupt: (): number => (this.host?.shouldInterrupt() ? 1 : 0),
        host_promise_rejection: (promise: Box, reason: Box, isHandled: number): void =>
          this.#host().rejected(promise, reason, isHandled !== 0),
        host_module_normalize: (from: number, specifier: number): number =>
          text(() => this.#host().resolve(this.#read(from), this.#read(specifier))),
        host_module_load: (name: number, length: number): number =>
          text(() => this.#host().load(this.#read(name)), length),
        host_get_timezone_offset: (high: number, low: number): number =>
          -60 * new Date((high * 2 ** 32 + (low >>> 0)) * 1000).getTimezoneOffset(),
      },
      wasi_snapshot_preview1: {
        clock_time_get: (clock: number, _precision: bigint, timeAt: number): number => {
          const time = this.host?.clockNs(clock !== 0) ?? 0n;
          new DataView(this.exports.memory.buffer).setBigUint64(timeAt, time, true);
          return 0;
        },
        random_get: (address: number, length: number): number => {
          this.bytes().fill(0, address, address + length);
          return 0;
        },
        fd_write: () => 0,
        fd_close: () => 0,
        fd_fdstat_get: () => 0,
        fd_seek: () => 0,
      },
    };
  }
}

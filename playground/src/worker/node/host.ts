/** The host's functions, as the library sees them. */

export interface Host {
  exit(code: number): void;
  /** A file of CommonJS as a function. */
  compile(path: string): (...values: unknown[]) => void;
  /** Imports an ES module. Its namespace is the default export of the result. */
  include(path: string): Promise<{ default: object }>;
  resolve(specifier: string, from: string): string;
  format(path: string): "commonjs" | "module" | "json";
  encode(text: string): Uint8Array;
  decode(bytes: Uint8Array): string;
  file(call: string, ...values: unknown[]): unknown;
}

export let host: Host;

export function setHost(given: Host): void {
  host = given;
}

/** Ends the program immediately. */
export function exitNow(code: number): never {
  host.exit(code);
  // The host interrupts this loop.
  for (;;) {}
}

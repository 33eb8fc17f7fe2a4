/** Finds what Cargo and `make playground` have built. */

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";

/** The root of the clone. */
export const REPOSITORY = resolve(import.meta.dirname, "../..");

/** Cargo's target directory. As in the Makefile, a relative path starts at the root of the clone. */
export const TARGET = resolve(REPOSITORY, process.env.CARGO_TARGET_DIR || "target");

/** The first file that exists: the one that the variable names, or one of these in the target directory. */
const built = (variable: string, paths: string[]): string | undefined =>
  [process.env[variable] ?? "", ...paths.map((path) => join(TARGET, path))].find((path) => existsSync(path));

/** A native `glomers`. */
export const NATIVE = built("GLOMERS", ["release/glomers", "debug/glomers"]);

/** The module of `make playground`. */
export const MODULE = built("GLOMERS_WASM", ["wasm32-wasip1/page/glomers.wasm"]);

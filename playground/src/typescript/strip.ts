/** Turns TypeScript into JavaScript. This module is loaded on demand; see `page/typescript.ts`. */

import { transform } from "sucrase";

/** Removes types and unused imports, and expands enums. Every statement stays on its line. Throws on a syntax error. */
export function strip(source: string): string {
  return transform(source, { transforms: ["typescript"], disableESTransforms: true }).code;
}

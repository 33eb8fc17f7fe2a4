// Prepares the marks before `node --test` loads a file of tests.

import { createRequire } from "node:module";

if (process.env.NODE_TEST_CONTEXT && process.env.GLOMERS_TEST_CODE) {
  const require = createRequire(import.meta.url);
  require("./glomers_calls.cjs").markImports();
  await require("./glomers_marks.cjs").prepare();
}

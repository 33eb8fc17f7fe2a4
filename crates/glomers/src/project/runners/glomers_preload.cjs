// Each process of Node.js on this host loads this file first.
"use strict";

require("./glomers_drivers.cjs");
if (process.env.GLOMERS_TEST_CODE) {
  require("./glomers_calls.cjs");
}

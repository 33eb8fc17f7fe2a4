// Makes `node --test` run only the selected cases. Its option `--test-name-pattern` can't select a
// subtest, and before version 22 it ignores the groups of a case.
"use strict";

const { createHook } = require("node:async_hooks");
const { announceFailure, describeMissing, isIn, itemsOf, namedItems } = require("./glomers_selection.cjs");

const SEPARATOR = " > ";
const FILE = process.argv[1] ?? "";

/** @param {string} name */
const normalize = (name) => name.replaceAll(" › ", SEPARATOR);

/**
 * @param {string} name
 * @param {string} group
 */
const isWithin = (name, group) => (name + SEPARATOR).startsWith(group + SEPARATOR);

/**
 * `undefined` for the root, which has no parent.
 *
 * @param {any} test
 * @returns {string | undefined}
 */
function fullName(test) {
  const titles = [];
  for (let level = test; level.parent; level = level.parent) {
    titles.unshift(level.name.trim());
  }
  return titles.length > 0 ? normalize(titles.join(SEPARATOR)) : undefined;
}

/**
 * Calls `listener` before each test or group starts. Node.js does not export their class, but each
 * is an asynchronous resource.
 *
 * @param {(test: any) => void} listener
 */
function beforeEachStart(listener) {
  const hook = createHook({
    init(_id, type, _trigger, resource) {
      const prototype = Object.getPrototypeOf(resource);
      if (type === "Test" && Object.hasOwn(prototype, "start")) {
        hook.disable();
        const { start } = prototype;
        prototype.start = function () {
          listener(this);
          return start.call(this);
        };
      }
    },
  });
  hook.enable();
}

/** @param {string[]} names */
function skipAllBut(names) {
  beforeEachStart((test) => {
    const name = fullName(test);
    if (name !== undefined && !names.some((wanted) => isWithin(name, wanted) || isWithin(wanted, name))) {
      test.skip();
      test.fn = () => {};
      test.subtests = [];
    }
  });
}

/** @param {{name: string, text: string}[]} items */
function expectCases(items) {
  const started = [];
  beforeEachStart((test) => started.push(test));
  require("node:test").after(() => {
    const absent = items.find((item) => !started.some((test) => fullName(test) === normalize(item.name)));
    // After a failure, a subtest may be missing only because it was not reached.
    if (absent && !started.some((test) => test.error)) {
      throw new Error(describeMissing(absent));
    }
  });
}

function announceFailures() {
  beforeEachStart((test) => {
    const { fail } = test;
    test.fail = function (error) {
      if (!this.error && error?.failureType === "testCodeFailure") {
        announceFailure();
      }
      return fail.call(this, error);
    };
  });
}

// Each file has a process of its own. The processes that a test starts also load this file.
if (process.env.NODE_TEST_CONTEXT && !process.env.GLOMERS_IS_IN_TEST) {
  process.env.GLOMERS_IS_IN_TEST = "1";
  announceFailures();
  const { GLOMERS_GROUP: group, GLOMERS_CASE: title } = process.env;
  const own = namedItems.filter((item) => isIn(item, FILE));
  if (title !== undefined) {
    skipAllBut([normalize(group ? group + SEPARATOR + title : title)]);
  } else if (own.length > 0) {
    if (itemsOf(FILE)) {
      skipAllBut(own.map((item) => normalize(item.name)));
    }
    expectCases(own);
  }
}

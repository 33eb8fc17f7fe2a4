// Cases that end in each way that Jest, Mocha and node:test can report.
const assert = require("node:assert");

const { describe, it, afterEach, after, afterAll } = globalThis.it ? globalThis : require("node:test");

function fail(message) {
  throw new Error(message);
}

describe("bank", () => {
  it("#deposit()", () => new Promise((resolve) => setTimeout(resolve, 100)));
  it("fails", () => assert.strictEqual(2, 1));
  it("has a twin", () => {});
  it("has a twin", () => {});
  it.skip("is skipped", () => {});
});

describe("audit", () => {
  afterEach(() => fail("money is missing"));
  it("fails twice", () => fail("no reply"));
});

describe("closing", () => {
  (after ?? afterAll)(() => fail("still open"));
  it("fails", () => fail("no reply"));
});

describe("last", () => {
  if (process.env.CRASH) {
    it("crashes", () => process.exit(0));
  } else if (globalThis.it) {
    it("hangs", () => new Promise(() => {}));
  } else {
    it("hangs", { timeout: 10 }, () => new Promise((resolve) => setTimeout(resolve, 500)));
  }
  if (globalThis.after) {
    it("ends twice", (done) => {
      done(new Error("no reply"));
      done(new Error("money is missing"));
    });
  }
});

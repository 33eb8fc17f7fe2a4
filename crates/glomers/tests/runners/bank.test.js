const assert = require("node:assert");
const { once } = require("node:events");
const net = require("node:net");

async function send(word) {
  const connection = net.connect(6379, "localhost");
  connection.write(`INCR ${word}\r\n`);
  await once(connection, "data");
  connection.destroy();
}

const add = (word) => send(word).catch((error) => (process.env.RETRY ? send(word) : assert.fail(error.message)));

it("/ (GET)", () => add("first"));
it("/ (GET) twice", () => {});

describe("balance > marker", () => {
  it("#deposit()", () => add("second"));
  it("#deposit() twice", () => {});
});

const { once } = require("node:events");
const net = require("node:net");

async function add(word) {
  const connection = net.connect(7000, "store");
  connection.write(`add ${word}\n`);
  await once(connection, "data");
  connection.destroy();
}

it("/ (GET)", () => add("first"));
it("/ (GET) twice", () => {});

describe("balance > marker", () => {
  it("#deposit()", () => add("second"));
  it("#deposit() twice", () => {});
});

// A driver with the entry of `pg`, which writes each request later, and without its caller.
const { once } = require("node:events");
const net = require("node:net");

module.exports = class Client {
  async query(command) {
    const connection = net.connect(6379, "localhost");
    connection.once("connect", () => connection.write(`${command}\r\n`));
    await once(connection, "data");
    connection.destroy();
  }
};

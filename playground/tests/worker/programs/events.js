#!/usr/bin/env node
// Sends another node a log of its callbacks, so that their order and times affect the trace.
const { createInterface } = require("node:readline");
const fs = require("node:fs");

// Each read advances the clock slightly, and Node.js itself reads it more often than a page does.
const now = () => Math.round(Number(process.hrtime.bigint() - 1000000000000n) / 1e6);
const seen = [];
const saw = (what) => () => seen.push([what, now()]);
let id;
let starts = 0;

fs.appendFileSync("starts", "x");
starts = fs.readFileSync("starts").length;
process.nextTick(saw("tick"));
setTimeout(saw("first timer"), 0);
setInterval(saw("interval"), 70);
setImmediate(saw("immediate"));

createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, body } = JSON.parse(line);
  if (body.type === "init") {
    id = body.node_id;
    // The startup time of Node.js is not compared.
    seen.length = 0;
  }
  if (body.type === "seen") return;
  const send = (dest, body) => process.stdout.write(`${JSON.stringify({ src: id, dest, body })}\n`);
  send(src, { type: `${body.type}_ok`, in_reply_to: body.msg_id, echo: body.echo });
  if (body.type === "echo") send(id === "n0" ? "n1" : "n0", { type: "seen", seen: seen.splice(0), starts });
  process.nextTick(saw("tick after a line"));
  Promise.resolve().then(saw("reaction after a line"));
  setImmediate(() => {
    saw("immediate after a line")();
    setImmediate(saw("the next immediate"));
  });
  const timer = setTimeout(saw("never"), 30);
  setTimeout(() => {
    clearTimeout(timer);
    saw("timer")();
    setImmediate(saw("immediate after a timer"));
    setTimeout(saw("timer after a timer"), 1);
  }, 12.5);
});

// A BullMQ worker with the default options, and its test. After the faults, the worker must take a new job, and every
// acknowledged job must end.
const assert = require("node:assert");
const fs = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");

const options = { connection: { host: "redis" } };
const log = (error) => console.log(error.message);

function work() {
  const worker = new Worker("reports", async (job) => console.log(`executing job ${job.id}`), options);
  worker.on("error", log).once("ready", () => console.log("waiting for jobs"));
}

async function submit(queue) {
  for (let number = 0; number < 4; number++) {
    await queue.add("report", { number }).then((job) => fs.appendFileSync("acknowledged", `${job.id}\n`), log);
    await sleep(1000);
  }
}

// Waits for five minutes, which is ten times as long as a lock lasts.
async function ends(queue, id) {
  for (let attempt = 0; attempt < 60; attempt++) {
    if (["completed", "failed"].includes(await queue.getJobState(id))) return true;
    await sleep(5000);
  }
  return false;
}

async function check(queue) {
  const job = await queue.add("report", {});
  assert(await ends(queue, job.id), "the worker takes no new job");
  const acknowledged = fs.readFileSync("acknowledged", { encoding: "utf8", flag: "a+" });
  for (const id of acknowledged.match(/.+/g) ?? []) {
    assert(await ends(queue, id), "an acknowledged job never ends");
  }
}

if (process.argv[2] === "work") {
  work();
} else {
  const queue = new Queue("reports", options).on("error", log);
  ({ submit, check })[process.argv[2]](queue).then(() => process.exit(0));
}

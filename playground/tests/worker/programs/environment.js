#!/usr/bin/env node
// Ids from what Glomers gives to a node in its environment.
const { GLOMERS_NODE_SEED, GLOMERS_DATA_DIR, ANTITHESIS_SDK_LOCAL_OUTPUT } = process.env;
const given = [GLOMERS_NODE_SEED, GLOMERS_DATA_DIR, ANTITHESIS_SDK_LOCAL_OUTPUT].join(" ");
let count = 0;
require("node:readline")
  .createInterface({ input: process.stdin })
  .on("line", (line) => {
    const { src, dest, body } = JSON.parse(line);
    const reply = body.type === "init" ? {} : { id: `${given} ${++count}` };
    console.log(
      JSON.stringify({ src: dest, dest: src, body: { ...reply, type: `${body.type}_ok`, in_reply_to: body.msg_id } }),
    );
  });

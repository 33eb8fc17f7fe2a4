#!/usr/bin/env node
// The counter: each node keeps its own part in seq-kv, under its name, so that no two ever write the same key.
import { KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, node, on, rpc, run } from './node.js';

let fence = 0;

async function partOf(key) {
  try {
    return (await rpc('seq-kv', { type: 'read', key })).value;
  } catch (error) {
    if (error.code !== KEY_DOES_NOT_EXIST) throw error;
    return 0;
  }
}

on('add', async ({ delta }) => {
  // A plain write that timed out could arrive later and replace a newer part. A compare-and-set can't.
  for (;;) {
    const from = await partOf(node.id);
    try {
      await rpc('seq-kv', { type: 'cas', key: node.id, from, to: from + delta, create_if_not_exists: true });
      return;
    } catch (error) {
      // After a timeout the addition may have been made, so it must not be repeated.
      if (error.code !== PRECONDITION_FAILED) throw error;
    }
  }
});

on('read', async () => {
  // A sequentially consistent store may answer from the past, but not from before what this node last did there.
  // A write of something new happens now, so the reads after it are of now, too.
  await rpc('seq-kv', { type: 'write', key: `fence of ${node.id}`, value: ++fence });
  let value = 0;
  for (const key of node.nodeIds) value += await partOf(key);
  return { value };
});

run();

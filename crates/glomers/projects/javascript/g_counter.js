#!/usr/bin/env node
// Grow-only counter: each node stores its own subtotal in seq-kv under its ID, so nodes never write the same key.
import { KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, node, on, rpc, run } from './node.js';

let fence = 0;

async function subtotalOf(key) {
  try {
    return (await rpc('seq-kv', { type: 'read', key })).value;
  } catch (error) {
    if (error.code !== KEY_DOES_NOT_EXIST) throw error;
    return 0;
  }
}

on('add', async ({ delta }) => {
  // Use compare-and-set, because a plain write that timed out could arrive late and overwrite a newer subtotal.
  for (;;) {
    const from = await subtotalOf(node.id);
    try {
      await rpc('seq-kv', { type: 'cas', key: node.id, from, to: from + delta, create_if_not_exists: true });
      return;
    } catch (error) {
      // After a timeout the add may have taken effect, so retrying could count it twice.
      if (error.code !== PRECONDITION_FAILED) throw error;
    }
  }
});

on('read', async () => {
  // Reads from seq-kv may be stale, but are never older than this node's last change.
  // Writing a new value first therefore makes the following reads current.
  await rpc('seq-kv', { type: 'write', key: `fence of ${node.id}`, value: ++fence });
  let value = 0;
  for (const key of node.nodeIds) value += await subtotalOf(key);
  return { value };
});

run();

#!/usr/bin/env node
// All nodes share one total, so concurrent adds overwrite each other.
import { KEY_DOES_NOT_EXIST, on, rpc, run } from './node.js';

async function total() {
  try {
    return (await rpc('seq-kv', { type: 'read', key: 'total' })).value;
  } catch (error) {
    if (error.code === KEY_DOES_NOT_EXIST) return 0;
    throw error;
  }
}

on('add', async ({ delta }) => {
  await rpc('seq-kv', { type: 'write', key: 'total', value: (await total()) + delta });
});

on('read', async () => ({ value: await total() }));

run();

#!/usr/bin/env node
// The steps of a transaction are applied one by one, so other transactions interleave.
import { KEY_DOES_NOT_EXIST, on, rpc, run } from './node.js';

async function read(key) {
  try {
    return (await rpc('lin-kv', { type: 'read', key })).value;
  } catch (error) {
    if (error.code === KEY_DOES_NOT_EXIST) return null;
    throw error;
  }
}

on('txn', async ({ txn }) => {
  const done = [];
  for (const [f, key, value] of txn) {
    if (f === 'w') await rpc('lin-kv', { type: 'write', key, value });
    done.push([f, key, f === 'w' ? value : await read(key)]);
  }
  return { txn: done };
});

run();

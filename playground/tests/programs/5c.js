#!/usr/bin/env node
// Everything is kept in the service, with one key per message.
import { KEY_DOES_NOT_EXIST, on, rpc, run } from './node.js';

const PRECONDITION_FAILED = 22;

const write = (key, value) => rpc('lin-kv', { type: 'write', key, value });

async function read(key) {
  try {
    return (await rpc('lin-kv', { type: 'read', key })).value;
  } catch (error) {
    if (error.code === KEY_DOES_NOT_EXIST) return undefined;
    throw error;
  }
}

on('send', async ({ key, msg }) => {
  for (;;) {
    const offset = (await read(key)) ?? 0;
    try {
      await rpc('lin-kv', { type: 'cas', key, from: offset, to: offset + 1, create_if_not_exists: true });
      await write(`${key}/${offset}`, msg);
      return { offset };
    } catch (error) {
      if (error.code !== PRECONDITION_FAILED) throw error;
    }
  }
});

on('poll', async ({ offsets }) => {
  const msgs = {};
  for (const [key, first] of Object.entries(offsets)) {
    msgs[key] = [];
    for (let offset = first; offset < first + 3; offset++) {
      const msg = await read(`${key}/${offset}`);
      if (msg === undefined) break;
      msgs[key].push([offset, msg]);
    }
  }
  return { msgs };
});

on('commit_offsets', async ({ offsets }) => {
  for (const [key, offset] of Object.entries(offsets)) await write(`${key}/committed`, offset);
});

on('list_committed_offsets', async ({ keys }) => {
  const offsets = {};
  for (const key of keys) {
    const offset = await read(`${key}/committed`);
    if (offset !== undefined) offsets[key] = offset;
  }
  return { offsets };
});

run();

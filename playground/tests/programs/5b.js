#!/usr/bin/env node
// Each node assigns offsets independently.
import { on, run } from './node.js';

const logs = {};
const committed = {};

on('send', ({ key, msg }) => {
  logs[key] ??= [];
  return { offset: logs[key].push(msg) - 1 };
});

on('poll', ({ offsets }) => {
  const msgs = {};
  for (const [key, offset] of Object.entries(offsets)) {
    msgs[key] = (logs[key] ?? []).map((msg, place) => [place, msg]).slice(offset, offset + 10);
  }
  return { msgs };
});

on('commit_offsets', ({ offsets }) => {
  Object.assign(committed, offsets);
});

on('list_committed_offsets', ({ keys }) => {
  return { offsets: Object.fromEntries(keys.filter((key) => key in committed).map((key) => [key, committed[key]])) };
});

run();

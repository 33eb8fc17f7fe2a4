#!/usr/bin/env node
// Five nodes run this program. A client sends a value to one of them
// (`broadcast`), and later asks any of them for all values (`read`).
// So each node must share the values that it receives.
import { node, on, rpc, run, show } from './node.js';

const values = new Set();

function add(value) {
  values.add(value);
  // The report displays this beside the node.
  show({ values: values.size });
}

on('broadcast', async ({ message }) => {
  add(message);
  for (const peer of node.peers) pass(peer, message);
});

// Sends a value to another node. If no reply arrives within a second,
// the function in `catch` is called. It does nothing yet.
function pass(peer, message) {
  rpc(peer, { type: 'share', message }).catch(() => {});
}

on('share', async ({ message }) => {
  add(message);
});

on('read', async () => ({ messages: [...values] }));

on('topology', async () => {});

run();

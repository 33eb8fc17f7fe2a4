#!/usr/bin/env node
// A value is sent only to the neighbors, which don't forward it.
import { node, on, rpc, run } from './node.js';

const messages = [];
let neighbors = [];

on('topology', ({ topology }) => {
  neighbors = topology[node.id];
});

on('broadcast', async ({ message }) => {
  messages.push(message);
  for (const neighbor of neighbors) await rpc(neighbor, { type: 'gossip', message });
});

on('gossip', ({ message }) => {
  messages.push(message);
});

on('read', () => ({ messages }));

run();

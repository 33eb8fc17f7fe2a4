#!/usr/bin/env node
// Values travel from neighbor to neighbor, which takes many hops and many messages.
import { node, on, rpc, run } from './node.js';

const messages = new Set();
let neighbors = [];

on('topology', ({ topology }) => {
  neighbors = topology[node.id];
});

function learn(message, from) {
  if (messages.has(message)) return;
  messages.add(message);
  for (const neighbor of neighbors) if (neighbor !== from) gossip(neighbor, message);
}

async function gossip(neighbor, message) {
  for (;;) {
    try {
      return await rpc(neighbor, { type: 'gossip', message, from: node.id });
    } catch {
      // Retry until it is acknowledged.
    }
  }
}

on('broadcast', ({ message }) => learn(message));
on('gossip', ({ message, from }) => learn(message, from));
on('read', () => ({ messages: [...messages] }));

run();

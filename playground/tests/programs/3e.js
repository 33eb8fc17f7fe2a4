#!/usr/bin/env node
// Each value is sent to every node in a separate message.
import { node, on, rpc, run } from './node.js';

const messages = new Set();

on('topology', () => {});

on('broadcast', ({ message }) => {
  messages.add(message);
  node.peers.forEach((peer) => gossip(peer, message));
});

async function gossip(peer, message) {
  for (;;) {
    try {
      return await rpc(peer, { type: 'gossip', message });
    } catch {
      // Retry until it is acknowledged.
    }
  }
}

on('gossip', ({ message }) => {
  messages.add(message);
});

on('read', () => ({ messages: [...messages] }));

run();

#!/usr/bin/env node
// The reply contains a Set, which JSON.stringify writes as an empty object.
import { on, run } from './node.js';

const messages = new Set();

on('topology', () => {});

on('broadcast', ({ message }) => {
  messages.add(message);
});

on('read', () => ({ messages }));

run();

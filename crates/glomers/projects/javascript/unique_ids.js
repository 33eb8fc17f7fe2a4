#!/usr/bin/env node
// Unique IDs: the node's ID and a counter, which need no coordination.
import { node, on, run } from './node.js';

let count = 0;

on('generate', () => ({ id: `${node.id}-${++count}` }));

run();

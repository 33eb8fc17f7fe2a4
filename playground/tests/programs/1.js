#!/usr/bin/env node
// The reply uses the wrong key.
import { on, run } from './node.js';

on('echo', ({ echo }) => ({ message: echo }));

run();

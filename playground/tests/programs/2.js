#!/usr/bin/env node
// IDs come from the clock, so two requests in the same millisecond collide.
import { on, run } from './node.js';

on('generate', () => ({ id: Date.now() }));

run();

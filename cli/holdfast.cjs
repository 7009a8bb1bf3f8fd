#!/usr/bin/env node
// Launcher for `holdfast` and `kubectl holdfast`. On an older Node, it reruns itself with Node 24.
'use strict';

const { spawn } = require('node:child_process');
const { existsSync } = require('node:fs');
const path = require('node:path');

const NEEDED = 24;
/**
 * The CLI's entry point: main.ts in a git checkout, whose compiled lib/ may be stale, and otherwise
 * the compiled file of an installed package. That has the other sources for the image, but omits main.ts.
 */
const MAIN = ['main.ts', '../lib/cli/main.js']
  .map((file) => path.join(__dirname, file))
  .find((file) => existsSync(file));

function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

function newerNode() {
  const { cacheDir } = require('../common/cache-dir.cjs');
  try {
    return require('../packaging/node/find.cjs').findNode(cacheDir());
  } catch (error) {
    return fail(
      `holdfast needs Node ${NEEDED} or newer, and this is Node ${process.versions.node}. ` +
        `Downloading it failed: ${error.message.split('\n')[0]}. Install Node ${NEEDED}.`,
    );
  }
}

function handOver(node) {
  // The IPC channel tells the child when this process is gone, even after SIGKILL.
  const child = spawn(node, [__filename, ...process.argv.slice(2)], {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
  });
  // Ignore SIGINT instead of forwarding it, because the terminal already sends Ctrl-C to the child
  // too.
  process.on('SIGINT', () => undefined);
  for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  child.on('error', (error) => fail(`Starting ${node} failed: ${error.message}`));
  child.on('exit', (code) => process.exit(typeof code === 'number' ? code : 1));
}

if (MAIN === undefined) {
  fail('This copy of holdfast was not built. Install it again, without --ignore-scripts.');
}

// `kubectl holdfast` runs this file under the name `kubectl-holdfast`, which implies `--target
// kubernetes`.
if (path.basename(process.argv[1]) === 'kubectl-holdfast')
  process.argv.splice(2, 0, '--target', 'kubernetes');

if (Number(process.versions.node.split('.')[0]) < NEEDED) {
  handOver(newerNode());
} else {
  require('../common/node-24.cjs');
  require(MAIN);
}

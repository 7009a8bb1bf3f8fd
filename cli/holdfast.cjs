#!/usr/bin/env node
// Launcher for `holdfast` and `kubectl holdfast`. It is CommonJS, so that an old Node.js gets as far
// as the version check.
'use strict';

const { existsSync } = require('node:fs');
const path = require('node:path');

require('../common/preload.cjs');

/**
 * The CLI's entry point: main.ts in a git checkout, whose compiled lib/ may be stale, and otherwise
 * the compiled file of an installed package. That has the other sources for the image, but omits main.ts.
 */
const MAIN = ['main.ts', '../lib/cli/main.js']
  .map((file) => path.join(__dirname, file))
  .find((file) => existsSync(file));

if (MAIN === undefined) {
  process.stderr.write(
    'This copy of holdfast was not built. Install it again, without --ignore-scripts.\n',
  );
  process.exit(1);
}

// `kubectl holdfast` runs this file under the name `kubectl-holdfast`, which implies `--target
// kubernetes`.
if (path.basename(process.argv[1]) === 'kubectl-holdfast')
  process.argv.splice(2, 0, '--target', 'kubernetes');

require(MAIN);

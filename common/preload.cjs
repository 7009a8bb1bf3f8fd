// Loaded first by the CLI and by the scripts in package.json. Prints the remedy if Node.js is too
// old or dependencies are missing, so this file must itself run on old versions.
'use strict';

const { existsSync } = require('node:fs');
const path = require('node:path');

const NEEDED = 26;

function problem() {
  const found = process.versions.node;
  if (Number(found.split('.')[0]) < NEEDED)
    return `holdfast needs Node.js ${NEEDED} or later, and this is ${found}. Install it from https://nodejs.org.`;
  // In an installed package, the dependencies may be in any ancestor's node_modules.
  if (!module.paths.some((directory) => existsSync(path.join(directory, 'mysql2'))))
    return 'The dependencies are not installed. Run npm ci first.';
  return undefined;
}

const text = problem();
if (text !== undefined) {
  process.stderr.write(`${text}\n`);
  process.exit(1);
}

// The compile cache halves the startup time of this program and of its child processes.
const { cacheDir } = require('./cache-dir.cjs');
process.env.NODE_COMPILE_CACHE = path.join(cacheDir(), 'compiled');
require('node:module').enableCompileCache();

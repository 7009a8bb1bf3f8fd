// `npm run build`: compiles the source into lib/, because Node does not strip types below
// node_modules. lib/ mirrors the source tree. Runs on Node 20.
'use strict';

const { execFileSync } = require('node:child_process');
const { cpSync, readdirSync, rmSync } = require('node:fs');
const path = require('node:path');

const ROOT = path.join(__dirname, '..');
const LIB = path.join(ROOT, 'lib');
const TSC = path.join(ROOT, 'node_modules/typescript/bin/tsc');

const TEST_CODE = /\.test\.ts$|\/(testing|snapshots)\//;
/** Files that the programs read at run time. */
const ASSET = /\.(sh|sql|lua|c|cjs|go|java|py|html|css|svg|tpl)$/;
/**
 * Shipped as TypeScript, because the dashboard server strips the types when it serves these files.
 */
const BROWSER_CODE = /^dashboard\/(browser\/.*|protocol|words)\.ts$/;

function assetsIn(directory) {
  return readdirSync(path.join(ROOT, directory), { recursive: true, encoding: 'utf8' })
    .map((name) => `${directory}/${name}`)
    .filter((file) => !TEST_CODE.test(file))
    .filter((file) => ASSET.test(file) || BROWSER_CODE.test(file));
}

rmSync(LIB, { recursive: true, force: true });
// Skip type checking, which `npm run check` does. Log to stderr, because `npm pack` uses stdout.
execFileSync(process.execPath, [TSC, '-p', 'tsconfig.package.json', '--noCheck'], {
  cwd: ROOT,
  stdio: ['ignore', process.stderr, process.stderr],
});
const directories = readdirSync(LIB, { withFileTypes: true }).filter((one) => one.isDirectory());
for (const file of directories.flatMap(({ name }) => assetsIn(name))) {
  cpSync(path.join(ROOT, file), path.join(LIB, file));
}
// Copy the lock file under another name: the Dockerfile needs it, and npm never packs
// package-lock.json.
cpSync(path.join(ROOT, 'package-lock.json'), path.join(ROOT, 'package-lock.image.json'));

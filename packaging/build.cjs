// `npm run build`: compiles the source into lib/, because Node does not strip types below
// node_modules. lib/ mirrors the source tree.
'use strict';

const { execFileSync } = require('node:child_process');
const { cpSync, readdirSync, readFileSync, rmSync } = require('node:fs');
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

const DECLARATION_IMPORT = /(?:from |import[ (])["'](\.[^"']+)\.[jt]s["']/g;

function assetsIn(directory) {
  return readdirSync(path.join(ROOT, directory), { recursive: true, encoding: 'utf8' })
    .map((name) => `${directory}/${name}`)
    .filter((file) => !TEST_CODE.test(file))
    .filter((file) => ASSET.test(file) || BROWSER_CODE.test(file));
}

/** Skips type checking, which `npm run check` does. Logs to stderr, because `npm pack` uses stdout. */
function compile(...options) {
  execFileSync(process.execPath, [TSC, '-p', 'tsconfig.package.json', '--noCheck', ...options], {
    cwd: ROOT,
    stdio: ['ignore', process.stderr, process.stderr],
  });
}

/** Keeps only the declaration files that the package's exports reach. */
function removeUnusedDeclarations() {
  const exported = Object.values(require('../package.json').exports);
  const reached = new Set(exported.map(({ types }) => path.join(ROOT, types)));
  for (const file of reached) {
    for (const [, name] of readFileSync(file, 'utf8').matchAll(DECLARATION_IMPORT))
      reached.add(path.join(path.dirname(file), `${name}.d.ts`));
  }
  for (const name of readdirSync(LIB, { recursive: true, encoding: 'utf8' })) {
    const file = path.join(LIB, name);
    if (file.endsWith('.d.ts') && !reached.has(file)) rmSync(file);
  }
}

rmSync(LIB, { recursive: true, force: true });
// Only the declarations need comments, which editors show.
compile('--declaration', 'false', '--removeComments');
compile('--emitDeclarationOnly');
removeUnusedDeclarations();
const directories = readdirSync(LIB, { withFileTypes: true }).filter((one) => one.isDirectory());
for (const file of directories.flatMap(({ name }) => assetsIn(name))) {
  cpSync(path.join(ROOT, file), path.join(LIB, file));
}
// Copy the lock file under another name: the Dockerfile needs it, and npm never packs
// package-lock.json.
cpSync(path.join(ROOT, 'package-lock.json'), path.join(ROOT, 'package-lock.image.json'));

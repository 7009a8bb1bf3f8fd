// Finds Node 24 for a machine whose own Node is older. Runs on that older Node.
'use strict';

const { execFileSync } = require('node:child_process');
const { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } = require('node:fs');
const path = require('node:path');
const { optionalDependencies: VERSIONS } = require('./package.json');

const PLATFORM = `${process.platform}-${process.arch}`;
const NAME = Object.keys(VERSIONS).find((name) => name.endsWith(`-${PLATFORM}`));

const hasGlibc = () => process.report.getReport().header.glibcVersionRuntime !== undefined;

/** Downloads with the user's npm and its settings. The file appears only when it is complete. */
function download(file) {
  mkdirSync(path.dirname(file), { recursive: true });
  const partial = mkdtempSync(`${file}-partial-`);
  try {
    const here = ['--global=false', '--location=project', `--prefix=${partial}`];
    const quiet = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
    execFileSync('npm', ['install', `${NAME}@${VERSIONS[NAME]}`, ...here, ...quiet], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    renameSync(path.join(partial, 'node_modules', NAME, 'bin/node'), file);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
}

/**
 * Returns the path of Node 24, from a checkout's development dependencies or else from the cache
 * directory, where it is downloaded on first use.
 * @throws Error when there is no build for this platform, or the download fails
 */
exports.findNode = function findNode(cacheDir) {
  if (NAME === undefined) throw new Error(`there is no build for ${PLATFORM}`);
  const installed = path.join(__dirname, '../../node_modules', NAME, 'bin/node');
  if (existsSync(installed)) return installed;
  const cached = path.join(cacheDir, 'node', `${NAME}-${VERSIONS[NAME]}`, 'node');
  if (existsSync(cached)) return cached;
  if (process.platform === 'linux' && !hasGlibc()) throw new Error('the Linux build needs glibc');
  process.stderr.write(`Downloading Node ${VERSIONS[NAME]} to ${path.dirname(cached)}\n`);
  download(cached);
  return cached;
};

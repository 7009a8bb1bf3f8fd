// npm's `prepare` script. It builds lib/ when the package is packed, or installed from a path or a
// git URL, and does nothing when a checkout installs its own dependencies.
'use strict';

const { execFileSync } = require('node:child_process');
const { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } = require('node:fs');
const path = require('node:path');

const ROOT = path.join(__dirname, '..');
const { env } = process;

/**
 * For `npm install --global GIT_URL`, npm runs `npm install` in a temporary clone, and passes
 * --global on by mistake (https://github.com/npm/cli/issues/3692). That replaces the destination
 * with a link to the clone, which is deleted next. This restores the directory.
 *
 * No dependency is being unpacked into it meanwhile: npm unpacks a package that has
 * `bundleDependencies` before all others. That is why package.json bundles one.
 */
function undoGlobalLink() {
  const destination = path.join(env.npm_config_global_prefix, 'lib/node_modules/holdfast');
  const isLink = lstatSync(destination, { throwIfNoEntry: false })?.isSymbolicLink();
  if (!isLink || realpathSync(destination) !== ROOT) return;
  unlinkSync(destination);
  mkdirSync(destination);
}

/**
 * Installs the development dependencies. The explicit flags override options, such as --global,
 * that the parent npm passes on in the environment.
 */
function installBuildTools() {
  const here = ['--global=false', '--location=project', `--prefix=${ROOT}`, '--dry-run=false'];
  const what = ['--include=dev', '--include=optional', '--ignore-scripts', '--no-audit'];
  execFileSync('npm', ['ci', ...here, ...what], {
    cwd: ROOT,
    stdio: ['ignore', process.stderr, process.stderr],
  });
}

const isPacking = ['pack', 'publish'].includes(env.npm_command);
const isOwnInstall = !isPacking && realpathSync(env.npm_config_local_prefix ?? ROOT) === ROOT;

if (env._PACOTE_NO_PREPARE_ !== undefined) {
  // npm is installing dependencies in its temporary clone of a git URL. Do not build yet, because
  // npm runs this script again when it packs the clone.
  undoGlobalLink();
} else if (!isOwnInstall) {
  if (!existsSync(path.join(ROOT, 'node_modules/typescript'))) installBuildTools();
  require('./build.cjs');
}

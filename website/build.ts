/*
 * `holdfast site` builds a static demo website that runs `proof/simulation/` in the browser and
 * shows it on the dashboard. `live.ts` makes the simulation interactive, `reporter.ts` converts its
 * events for the dashboard, `scenarios.ts` has the narration, and `browser/` has the entry points.
 */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build, type Plugin } from 'esbuild';
import { diskProblem } from '../common/errors/problem.ts';
import { edited, type Edit } from '../proof/simulation/mutate.ts';

const ROOT = join(import.meta.dirname, '..');
const IN_BROWSER = './website/browser/node.ts';

/**
 * Source edits that let the demo show how a failover without fencing loses a write. The edited code
 * behaves differently only in the web worker named "unfenced". There it skips fencing, and also two
 * invariant checks that would stop the simulation before the loss.
 */
const OPTIONAL_FENCE: readonly Edit[] = [
  { file: 'operator/act/fence.ts', find: 'await control.fence(member.status)' },
  { file: 'proof/simulation/checks.ts', find: 'held.length < quorum(N)' },
  { file: 'proof/simulation/checks.ts', find: 'voices.length > 1' },
].map(({ file, find }) => ({ file, find, replace: `(globalThis.name !== 'unfenced' && ${find})` }));

/**
 * Bundles an entry point and its imports into one script.
 * @param edits text replacements to apply to the source files
 */
export async function bundle(entry: string, edits: readonly Edit[] = []): Promise<string> {
  const {
    outputFiles: [file],
  } = await build({
    entryPoints: [entry],
    absWorkingDir: ROOT,
    write: false,
    bundle: true,
    minify: true,
    format: 'iife',
    target: 'es2024',
    logLevel: 'warning',
    plugins: [changedBy(edits)],
    alias: { mysql2: IN_BROWSER, 'node:crypto': IN_BROWSER },
  });
  return file?.text ?? '';
}

const changedBy = (edits: readonly Edit[]): Plugin => ({
  name: 'edits',
  setup: (building) =>
    building.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const mine = edits.filter(({ file }) => path === join(ROOT, file));
      if (mine.length === 0) return undefined;
      return { contents: mine.reduce(edited, readFileSync(path, 'utf8')), loader: 'ts' };
    }),
});

/**
 * The footer that explains which parts are simulated. Builds on GitHub also link to the repository.
 */
function footer(): string {
  const { GITHUB_SERVER_URL: host, GITHUB_REPOSITORY: repository } = process.env;
  const link = repository === undefined ? '' : ` <a href="${host}/${repository}">The code</a>`;
  return `<footer>The operator is the real one. Members, network and clients are simulated; nginx,
      Redis and the web service are left out.${link}</footer>`;
}

/** The dashboard's HTML, with the site's script and style sheet substituted. */
const html = (): string =>
  readFileSync(join(ROOT, 'dashboard/browser/index.html'), 'utf8')
    .replace('/browser/style.css', 'style.css')
    .replace(/ *<script.*\n/, '')
    .replace('</body>', `  ${footer()}\n    <script src="main.js"></script>\n  </body>`);

/**
 * Embeds the worker's code as a string, because a page opened from file:// cannot load worker
 * files.
 */
const asText = (name: string, program: string): string => `${name}=${JSON.stringify(program)}`;

/**
 * Builds the site.
 * @returns the gzipped size of each file in bytes
 */
export async function buildSite(out: string): Promise<ReadonlyMap<string, number>> {
  const styles = ['dashboard/browser/style.css', 'website/browser/site.css'];
  const worker = 'website/browser/worker.ts';
  const files = new Map([
    ['index.html', html()],
    ['style.css', styles.map((file) => readFileSync(join(ROOT, file), 'utf8')).join('')],
    ['main.js', await bundle('website/browser/main.ts')],
    ['worker.js', asText('workerSource', await bundle(worker, OPTIONAL_FENCE))],
  ]);
  try {
    mkdirSync(out, { recursive: true });
    for (const [name, text] of files) writeFileSync(join(out, name), text);
  } catch (error) {
    throw diskProblem(error, 'Building the site', out);
  }
  return new Map([...files].map(([name, text]) => [name, gzipSync(text).length]));
}

/** Runs `holdfast site`, and returns its exit code. */
export async function site({ out }: { readonly out: string }): Promise<number> {
  const bytes = [...(await buildSite(out)).values()].reduce((sum, one) => sum + one, 0);
  const path = join(relative(process.cwd(), out), 'index.html');
  process.stdout.write(`${path}: open it in a browser, or put the directory on any web server.\n`);
  process.stdout.write(`${Math.round(bytes / 1000)} kB in total, compressed.\n`);
  return 0;
}

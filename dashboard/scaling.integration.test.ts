import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { builtInToken } from '../common/security/api-token.ts';
import { readSecrets } from '../platform/local/stack/data-directory.ts';
import { pathsIn } from '../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../testing/harness/directory.ts';
import { set, TestStack } from '../testing/harness/test-stack.ts';
import type { Verdict, View } from './protocol.ts';
import { Visitor } from './testing/visitor.ts';

const OPTIONS = { timeout: 175_000 };
const EVENT_TIMEOUT_MS = 60_000;

async function visit(context: TestContext, settings: string[]): Promise<[TestStack, Visitor]> {
  const stack = await TestStack.start(...set(...settings));
  context.after(() => stack.discard());
  const visitor = await Visitor.at(stack.dashboardLink);
  context.after(() => visitor.leave());
  return [stack, visitor];
}

/** Waits until the checker has verified the rows again, and returns its result. */
async function verified(visitor: Visitor): Promise<Verdict> {
  const now = Date.now();
  const heard = visitor.heard(
    'verdict',
    ({ verdict }) => (verdict.comparedAt ?? 0) > now,
    EVENT_TIMEOUT_MS,
  );
  return (await heard).verdict;
}

test(
  'the dashboard shows the processes that holdfast scale adds and removes, even when the API requires tokens',
  OPTIONS,
  async (context) => {
    const directory = temporaryDirectory('holdfast-tokens-');
    const file = join(directory, 'tokens');
    writeFileSync(file, `shop ${randomBytes(24).toString('hex')}\n`, { mode: 0o600 });
    const [stack, visitor] = await visit(context, ['api.auth=all', `api.tokensFile=${file}`]);
    assert.equal((await fetch(`${stack.url}/api/property`)).status, 401);
    const scale = (...counts: string[]) => stack.output('scale', ...counts);
    const added = ['nginx-2', 'web-2', 'redis-3', 'sentinel-3'];

    await visitor.heard('verdict', ({ verdict }) => verdict.acknowledged > 0, EVENT_TIMEOUT_MS);
    await scale('edge=3', 'web=3', 'redis=4', 'sentinel=4');
    const addedIn = ({ parts }: View) => parts.filter(({ name }) => added.includes(name));
    await visitor.shows(
      'the new processes',
      (view) => addedIn(view).length === 4 && view.headline.level === 'healthy',
      EVENT_TIMEOUT_MS,
    );
    await scale('edge=2', 'web=2', 'redis=3', 'sentinel=3');
    await visitor.shows(
      'their removal',
      (view) => addedIn(view).length === 0 && view.headline.level === 'healthy',
      EVENT_TIMEOUT_MS,
    );

    const { failed, endedWithEdge, lost, twice } = await verified(visitor);
    assert.deepEqual([failed, endedWithEdge, lost, twice], [0, 0, 0, 0]);
    assert.ok(!visitor.news.some((one) => one.kind === 'load' && one.load !== 'gentle'));
    const token = builtInToken(readSecrets(pathsIn(stack.dataDir).secrets).cookie);
    assert.equal(JSON.stringify(visitor.news).includes(token), false);
  },
);

test(
  'the test clients stop and report the reason when they hit the rate limit',
  OPTIONS,
  async (context) => {
    const [, visitor] = await visit(context, [
      'api.rateLimit.perSecond=2',
      'api.rateLimit.burst=5',
    ]);
    const { refusal = '' } = await visitor.heard(
      'load',
      ({ load }) => load === 'off',
      EVENT_TIMEOUT_MS,
    );
    assert.match(refusal, /rate limit \(429\)\. Raise api\.rateLimit\.perSecond/);
    const { failed, lost, twice } = await verified(visitor);
    assert.deepEqual([failed, lost, twice], [0, 0, 0]);
  },
);

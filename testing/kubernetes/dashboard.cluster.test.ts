import assert from 'node:assert/strict';
import type { View } from '../../dashboard/protocol.ts';
import { Visitor } from '../../dashboard/testing/visitor.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { slowTest } from '../tiers.ts';
import { NAMESPACE } from './fixtures/drill.ts';
import { Installation } from './fixtures/installation.ts';

const WAIT_MS = 180_000;

const primaryIn = ({ parts }: View): string | undefined =>
  parts.find(({ role }) => role === 'primary')?.name;

slowTest(
  'the guarded dashboard shows the status, and injects a fault only with the key and a confirmation',
  { timeout: 1_100_000 },
  async (t) => {
    const installation = new Installation(NAMESPACE);
    await installation.install(t);
    await installation.ready();
    await installation.healthy();
    const { child, output, ended } = installation.start('dashboard');
    t.after(() => child.kill('SIGKILL'));
    await waitFor('the link', () => output().includes('Ctrl-C'), {
      timeoutMs: WAIT_MS,
      why: output,
    });
    const link = /^Dashboard: (\S+)/m.exec(output())?.[1] ?? '';
    const admin = await Visitor.at(link);
    const stranger = await Visitor.at(new URL('/', link).href);
    t.after(() => [admin, stranger].forEach((one) => one.leave()));
    const shows = (what: string, is: (view: View) => boolean): Promise<View> =>
      admin.shows(what, is, WAIT_MS);
    const isHealthy = ({ headline }: View): boolean => headline.level === 'healthy';

    const hasMaster = ({ parts }: View): boolean => parts.some(({ role }) => role === 'master');
    const first = await shows('a healthy stack', (view) => isHealthy(view) && hasMaster(view));
    const old = primaryIn(first) ?? '';
    assert.match(await stranger.submit({ do: 'kill', part: old }), /needs the key/);
    assert.equal((await admin.heard('load', () => true, WAIT_MS)).load, 'off');
    assert.equal(await admin.submit({ do: 'load', load: 'gentle' }), '');
    await admin.heard('verdict', ({ verdict }) => verdict.comparedRows > 0, WAIT_MS);

    const [kill = assert.fail()] = await admin.propose({ do: 'story', story: 'primary-kill' });
    assert.equal(kill.confirmed, `Kill ${old} (primary): pod ${old} in namespace ${NAMESPACE}`);
    assert.equal(await admin.submit(kill), '');
    const after = await shows(
      'the failover',
      (view) => view.lastFailover?.from === old && isHealthy(view),
    );
    const printed = await installation.holdfast('status');
    assert.ok(printed.includes(`  ${after.headline.cluster}\n`), printed);
    assert.ok(printed.includes(`), ${after.lastFailover?.duration}\n`), printed);
    await admin.heard(
      'log',
      ({ entries }) => entries.some((one) => one.change?.from === old),
      WAIT_MS,
    );

    const oldIn = ({ parts }: View) => parts.find(({ name }) => name === old);
    assert.equal(await admin.confirm({ do: 'cut', part: old }), '');
    await shows(
      'the partition',
      (view) => oldIn(view)?.fault === 'isolated' && oldIn(view)?.role === 'unreachable',
    );
    assert.equal(await admin.submit({ do: 'back', part: old }), '');
    await shows('the recovery', (view) => isHealthy(view) && oldIn(view)?.fault === undefined);

    const { gateway } = await admin.heard(
      'gateway',
      (one) => one.gateway?.processes.length === 2,
      WAIT_MS,
    );
    assert.equal(gateway?.address, `gateway.${NAMESPACE}.svc:3306`);
    const seen = await stranger.shows('the state', isHealthy, WAIT_MS);
    assert.deepEqual([seen.headline.detail, seen.notes], [undefined, undefined]);
    const now = Date.now();
    const { verdict } = await admin.heard(
      'verdict',
      (one) => (one.verdict.comparedAt ?? 0) > now,
      WAIT_MS,
    );
    t.diagnostic(JSON.stringify(verdict));
    assert.deepEqual([verdict.lost, verdict.twice, verdict.wrongReads], [0, 0, 0]);
    child.kill('SIGINT');
    const { code, stderr } = await ended;
    assert.equal(code, 0, stderr);
  },
);

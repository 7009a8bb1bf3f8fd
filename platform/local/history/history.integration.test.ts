import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../common/async/wait.ts';
import type { History, HistoryEntry } from '../../../common/history/entry.ts';
import { SLOW } from '../../../drills/harness/wait.ts';
import { TestStack } from '../../../testing/harness/test-stack.ts';
import { localHistory } from './read.ts';

test(
  'the history has three failovers after a restart of everything',
  { timeout: 300_000 },
  async (t) => {
    const stack = await TestStack.create();
    t.after(stack.discard);
    await stack.start();
    await stack.output('database', 'create', 'shop');
    const login = await stack.loginOf('shop');
    const recorded = (what: string, isWanted: (entry: HistoryEntry) => boolean) =>
      until({ ...SLOW, what: `Waiting for ${what}` }, async () => {
        const { events } = await localHistory(stack.dataDir);
        return events.find(isWanted) ?? assert.fail(JSON.stringify(events.slice(-20)));
      });
    const { process: master } = await recorded(
      'Redis',
      ({ code }) => code === 'REDIS_MASTER_CHANGED',
    );

    // A killed master would be back before the Sentinels notice.
    stack.signal(master, 'SIGSTOP');

    const killed: string[] = [];
    const signals = ['SIGKILL', 'SIGSTOP', 'SIGKILL'] as const;
    for (const [round, signal] of signals.entries()) {
      // The stack as a whole is not healthy while the Redis server is frozen.
      const { operator } = await stack.until(
        'healthy members',
        ({ operator: view }) =>
          view?.situation === 'healthy' &&
          view.members.every(({ role, counts }) => counts && /^(primary|replica)$/.test(role)),
      );
      const primary = operator?.primary ?? '';
      for (let idle = 0; idle <= round; idle += 1) await stack.logIn(login);
      const [pinned, open] = [await stack.logIn(login), await stack.logIn(login)];
      await pinned.query("DO GET_LOCK('job', 0)");
      await open.query('BEGIN');
      // Another member returns another value, so the replay fails.
      await open.query('SELECT @@server_uuid');
      stack.signal(primary, signal);
      killed.push(primary);
      await recorded(
        'the session counts',
        ({ failover }) =>
          (failover?.epoch ?? 0) > (operator?.epoch ?? 0) &&
          failover?.sessions?.pending === 0 &&
          failover.sessions.incomplete.length === 0,
      );
      if (signal === 'SIGSTOP') stack.signal(primary, 'SIGKILL');
      stack.disconnect();
    }

    await recorded('a new Redis master', ({ text }) => text.endsWith(`instead of ${master}`));
    stack.signal(master, 'SIGCONT');

    await t.test('the status keeps the failovers when the operator restarts', async () => {
      const before = await stack.healthy();
      const promotions = ({ events }: typeof before) =>
        events.filter(({ code }) => code === 'PRIMARY_PROMOTED').slice(-3);
      stack.signal('operator', 'SIGKILL');
      await recorded(
        'the restart',
        ({ process, code }) => process === 'operator' && code === 'PROCESS_RESTARTED',
      );
      const after = await stack.healthy();
      assert.ok(after.operator?.events.every(({ code }) => code !== 'PRIMARY_PROMOTED'));
      assert.equal(promotions(after).length, 3);
      assert.deepEqual(promotions(after), promotions(before));
      assert.match(
        await stack.output('status'),
        new RegExp(`^last failover .*: ${killed[2]} to mysql-`, 'm'),
      );
    });

    const assertFailovers = async (): Promise<void> => {
      const json = await stack.output('events', '--since', '12h', '--json');
      const { events, warnings } = JSON.parse(json) as History;
      const failovers = events.filter(({ code }) => code === 'FAILOVER');
      assert.deepEqual(warnings, []);
      assert.deepEqual(
        failovers.map(({ failover }) => [failover?.from, failover?.cause, failover?.sessions]),
        ['crashed', 'silent', 'crashed'].map((cause, round) => [
          killed[round],
          cause,
          { continued: round + 1, aborted: 1, closed: 1, pending: 0, incomplete: [] },
        ]),
      );
      // A silent primary is replaced only after a second, which belongs to the outage.
      assert.ok(
        failovers.every(({ durationMs = 0 }, round) => durationMs > (round === 1 ? 1000 : 0)),
      );
    };

    await t.test('the history is readable while the stack is stopped', async () => {
      await stack.stop();
      await assertFailovers();
      const log = await stack.output('logs', 'operator', '--since', '12h');
      assert.match(log, /^\{"level":30,"time":"\d{4}-.*"operator started"/);
      assert.equal(await stack.output('logs', 'operator', '--since', 'now'), '');
    });

    await t.test('a restart keeps the history, and is not listed as a failover', async () => {
      await stack.start();
      await recorded('the cold start', ({ code }) => code === 'COLD_START');
      await assertFailovers();
      const text = await stack.output('events');
      assert.match(
        text,
        /cause: silent; duration: [\d.]+ s; sessions: 2 continued, 1 aborted, 1 closed\n/,
      );
    });
  },
);

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { Recording } from '../../dashboard/server/recording.ts';
import { operatorView } from '../../testing/fixtures/views.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { MemoryService } from '../api/load/testing.ts';
import { sumsOf, verdictsOf } from '../results.ts';
import type { DrillContext } from '../scenario.ts';
import type { StackUnderTest } from '../stack/under-test.ts';
import { runChaos } from './chaos.ts';
import type { FaultGenerator } from './schedule.ts';

const LIMIT = { timeout: 60_000 };
const LOAD = {
  writers: 2,
  readers: 2,
  contenders: 2,
  writePauseMs: 60,
  readPauseMs: 60,
  timeoutMs: 2000,
};
const OPERATOR = operatorView({ members: [{ name: 'mysql-0', role: 'primary' }] });

interface Query {
  readonly sql: string;
  readonly values: readonly string[];
}

/** A fake connection that serves the drill's few queries from the in-memory service's data. */
function sessionOn(service: MemoryService): Connection {
  const rows = ({ sql, values: [pattern = ''] }: Query): readonly object[] => {
    if (sql.includes('gtid_executed')) return [{ value: 'u:1-9' }];
    if (!sql.startsWith('SELECT id, address')) return [];
    return service.properties.filter(({ address }) => address.startsWith(pattern.slice(0, -1)));
  };
  const query = (statement: Query | string) =>
    Promise.resolve([
      rows(typeof statement === 'string' ? { sql: statement, values: [] } : statement),
      [],
    ]);
  return { query, destroy: () => undefined } as unknown as Connection;
}

const stackOf = (service: MemoryService): StackUnderTest => ({
  urls: [service.url],
  memberNames: ['mysql-0'],
  operator: () => Promise.resolve(OPERATOR),
  sql: () => Promise.resolve(sessionOn(service)),
  platformFor: () => ({
    where: 'machine',
    faults: [],
    hint: '',
    operator: () => Promise.resolve(OPERATOR),
    observe: () => Promise.resolve({ ended: [], said: [] }),
    backup: () => Promise.resolve(null),
    virtualIp: () => null,
    gateway: () => Promise.resolve(null),
    parts: () => [
      {
        name: 'mysql-0',
        kind: 'mysql',
        process: 'runs',
        isCut: false,
        role: null,
        clients: null,
      },
    ],
    strike: () => Promise.reject(new Error('Nobody strikes here.')),
    bringBack: () => Promise.resolve(),
    details: () => Promise.resolve(undefined),
  }),
  waitForHealth: () => Promise.resolve(),
});

test(
  'a chaos run detects the loss of a row that it had already verified after an earlier fault',
  LIMIT,
  async () => {
    const service = await MemoryService.start();
    const outDir = temporaryDirectory('holdfast-chaos-');
    const said: string[] = [];
    const now = (): number => performance.now();
    const stage: DrillContext = {
      stack: stackOf(service),
      own: null,
      now,
      signal: new AbortController().signal,
      note: (text) => said.push(text),
      recording: new Recording(),
    };
    let struck = 0;
    const kind: FaultGenerator<DrillContext> = () => ({
      name: 'nothing',
      failures: 'none',
      fault: () => {
        struck += 1;
        // Delete a row of the first round. That round has already been verified, so only the final
        // check of all rows can detect the loss.
        if (struck === 2) service.forget(service.properties[0]?.id ?? 0);
        if (struck === 3) return Promise.reject(new Error('There is nothing left to break.'));
        return Promise.resolve({
          evidence: ['Nothing was done.'],
          firstMs: now(),
          lastMs: now(),
        });
      },
    });
    const calm = { beforeMs: 500, afterMs: 500 };
    try {
      const chaos = await runChaos(
        { seed: 1, minutes: 10, kinds: [kind], load: LOAD, calm, outDir, healMs: 1000 },
        stage,
      );
      const [broken, changed = '', ...others] = chaos.complaints;
      assert.equal(broken, 'round 3, nothing: There is nothing left to break.', said.join('\n'));
      assert.deepEqual(others, []);
      const { lost, duplicated, wrongReads, failed, requests } = sumsOf(verdictsOf(chaos.rounds));
      assert.deepEqual([lost, duplicated, wrongReads, failed], [0, 0, 0, 0]);
      assert.ok(requests > 20, `${requests} requests`);
      assert.match(
        changed,
        /^After the verification of round 1, nothing, 1 of its rows were changed or deleted, and 0 were added: /,
      );
      // The rounds passed their own checks, so no history files are kept.
      assert.deepEqual(readdirSync(outDir), []);
    } finally {
      await service.stop();
    }
  },
);

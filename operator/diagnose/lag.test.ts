import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseGtidSet } from '../../common/gtid/set.ts';
import { run } from '../../common/system/run.ts';
import { largeGtidSet } from '../../testing/fixtures/gtids.ts';
import { PrimaryHistory, type LagPosition } from './lag.ts';

const position = (last: number, at: number): LagPosition => ({
  executed: parseGtidSet(`3e11fa47-71ca-11e1-9e33-c80aa9429562:1-${last}`),
  at,
});

test('replication lag is the age of the oldest transaction that a replica has not applied, even if the replica is hours behind', () => {
  const history = new PrimaryHistory();
  for (let second = 1; second <= 10_000; second += 1) {
    history.record('mysql-0', position(second, second * 1000));
  }
  assert.equal(history.lagMs(position(10_000, 20_000_000)), 0);
  assert.equal(history.lagMs(position(9990, 10_000_000)), 9000);
  assert.equal(history.lagMs({ executed: new Map(), at: 10_000_000 }), 9_999_000);
});

test('pruning the GTID samples that measure replication lag keeps the samples that the slowest member has not reached', () => {
  const history = new PrimaryHistory();
  for (const second of [1, 2, 3]) history.record('mysql-0', position(second, second * 1000));
  history.prune([position(3, 0).executed, position(1, 0).executed]);
  assert.equal(history.lagMs(position(1, 5000)), 3000);
});

test('transactions that exist only on a former primary do not count as replication lag', () => {
  const history = new PrimaryHistory();
  history.record('mysql-0', position(9, 1000));
  history.record('mysql-1', position(8, 2000));
  assert.equal(history.lagMs(position(8, 9000)), 0);
});

test("tracks a GTID set with 25,000 tags within the operator's heap limit", async () => {
  const script = `import { readFileSync } from 'node:fs';
    const { parseGtidSet } = await import(process.argv[1]);
    const { PrimaryHistory } = await import(process.argv[2]);
    const [text, history] = [readFileSync(0, 'utf8'), new PrimaryHistory()];
    const upTo = (last) => parseGtidSet(text.replace(':', ':1-' + last + ':'));
    for (let at = 2; at <= 200; at += 1) history.record('mysql-0', { executed: upTo(at), at });
    console.log(String(history.lagMs({ executed: upTo(49), at: 200 })));`;
  const node = [process.execPath, '--max-old-space-size=64', '--input-type=module', '-e', script];
  const modules = ['../../common/gtid/set.ts', './lag.ts'].map((path) => import.meta.resolve(path));
  const input = largeGtidSet('3e11fa47-71ca-11e1-9e33-c80aa9429562');
  assert.equal((await run([...node, ...modules], { input })).stdout, '150\n');
});

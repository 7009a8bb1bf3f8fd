import { readFileSync } from 'node:fs';
import { DiskFaults } from '../../drills/harness/disk-faults.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { TestStack } from '../harness/test-stack.ts';
import { slowTest } from '../tiers.ts';
import { CASES, fill, type TestBed } from './cases.ts';

const bedOf = (stack: TestStack, faults: DiskFaults): TestBed => ({
  slowMs: Number(process.env['SLOW_SECONDS'] ?? 45) * 1000,
  status: stack.status,
  async sql(member, ...statements) {
    using connection = await stack.connect(member);
    let rows: unknown;
    for (const statement of statements) [rows] = await connection.query(statement);
    return Array.isArray(rows) ? (rows[0] as readonly unknown[]).join(' ') : '';
  },
  async slowDown(rule) {
    const { remove } = faults.add(rule);
    return async () => remove();
  },
  async restart(member) {
    await stack.output('reload', '--set', 'mysql.slowQueryMs=1234');
    return readFileSync(pathsIn(stack.dataDir).log(member), 'utf8');
  },
  kill: async (member) => stack.signal(member, 'SIGKILL'),
  restartOperators: async () => stack.signal('operator', 'SIGKILL'),
  holdfast: (...args) => stack.output(...args),
});

for (const [name, run] of Object.entries(CASES))
  slowTest(name, { timeout: 600_000 }, async (t) => {
    const faults = await DiskFaults.build(temporaryDirectory('holdfast-slow-'));
    const env = { ...faults.env, HOLDFAST_DATABASE_ONLY: 'true' };
    const stack = await (await TestStack.create({ env })).start();
    t.after(stack.discard);
    const bed = bedOf(stack, faults);
    await fill(bed);
    await run(t, bed);
  });

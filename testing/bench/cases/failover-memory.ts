import { Problem } from '../../../common/errors/problem.ts';
import { primaryOf } from '../../../drills/stack/members.ts';
import { growResident } from '../../harness/resident.ts';
import { writeThroughKill } from '../load/write-gap.ts';
import { rowOf } from '../results.ts';
import { inRounds, type Case } from '../rounds.ts';
import { connectApplication, createApplication } from '../servers/application.ts';
import { startStack } from '../servers/stack.ts';

const TABLE = 'failover_memory';
const HEALTH_MS = 60_000;

export const failoverMemory: Case = {
  name: 'failover-memory',
  says: 'write gap at kill -9 of a primary with 1 GiB resident (--gigabytes) against the default member, 1 client',
  run: async (context) => {
    const { testBed, gigabytes, signal } = context;
    await using started = await startStack(testBed, {
      settings: { HOLDFAST_DATABASE_ONLY: 'true' },
    });
    const running = started.stack;
    const { gateway } = await running.status();
    if (gateway === undefined)
      throw new Problem('This case needs the gateway: set gateway.replicas.');
    using root = await running.root(await primaryOf(running, signal));
    const password = await createApplication(root);
    using sql = await connectApplication({ port: gateway.port, password });
    await sql.query(`CREATE TABLE ${TABLE} (id BIGINT AUTO_INCREMENT PRIMARY KEY)`);
    const write = (): Promise<unknown> => sql.query(`INSERT INTO ${TABLE} VALUES ()`);
    const large = { what: `a member with ${gigabytes} GiB resident`, gibibytes: gigabytes };
    const small = { what: 'the default member', gibibytes: 0 };
    const [gaps = [], values = []] = await inRounds([large, small], context, async (size) => {
      await running.waitForHealth(HEALTH_MS, signal);
      const primary = await primaryOf(running, signal);
      const victim = await running.process(primary);
      if (victim === null) throw new Error(`${primary} is not running. Check its log.`);
      using ballast = await running.root(primary);
      await growResident(ballast, victim.pid, size.gibibytes);
      return (await writeThroughKill(victim.pid, write, signal)).pauseMs;
    });
    return [
      rowOf(large.what, 'ms', gaps, { what: small.what, values, target: ['≤', 2] }),
      rowOf(small.what, 'ms', values),
    ];
  },
};

import { growResident } from '../../harness/resident.ts';
import { writeThroughKill } from '../load/write-gap.ts';
import { rowOf } from '../results.ts';
import { inRounds, type Case } from '../rounds.ts';
import { startLoneWriter } from '../servers/lone-writer.ts';

export const failoverMemory: Case = {
  name: 'failover-memory',
  says: 'write gap at kill -9 of a primary with 1 GiB resident (--gigabytes) against the default member, 1 client',
  run: async (context) => {
    const { testBed, gigabytes, signal } = context;
    await using servers = new AsyncDisposableStack();
    const { stack, write, primary } = await startLoneWriter(testBed, servers);
    const large = { what: `a member with ${gigabytes} GiB resident`, gibibytes: gigabytes };
    const small = { what: 'the default member', gibibytes: 0 };
    const [gaps = [], values = []] = await inRounds([large, small], context, async (size) => {
      const victim = await primary();
      using ballast = await stack.root(victim.name);
      await growResident(ballast, victim.pid, size.gibibytes);
      return (await writeThroughKill(victim.pid, write, signal)).pauseMs;
    });
    return [
      rowOf(large.what, 'ms', gaps, { what: small.what, values, target: ['≤', 2] }),
      rowOf(small.what, 'ms', values),
    ];
  },
};

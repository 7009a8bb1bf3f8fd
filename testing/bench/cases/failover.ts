import { join } from 'node:path';
import { Recording } from '../../../dashboard/server/recording.ts';
import { DRILL_LOAD, type LoadOptions } from '../../../drills/api/load/load.ts';
import type { Figures } from '../../../drills/api/load/requests.ts';
import { chosen } from '../../../drills/command.ts';
import { newMarker, removeRowsOf, runOnce } from '../../../drills/run.ts';
import { SCENARIOS } from '../../../drills/scenarios.ts';
import { rowOf } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { stack } from '../servers/stack.ts';

/** The intensity of the write load. */
type Pressure = Pick<typeof DRILL_LOAD, 'writers' | 'writePauseMs'>;

/** About 300 writes per second. */
const LOW: Pressure = { writers: 16, writePauseMs: 50 };
const FULL: Pressure = { writers: 256, writePauseMs: 0 };

const writesAlone = (pressure: Pressure): LoadOptions => ({
  ...DRILL_LOAD,
  readers: 0,
  contenders: 0,
  ...pressure,
});

/**
 * Runs the `mysql-primary-kill` drill once.
 * @param checkout the checkout whose stack is used; defaults to this checkout
 */
export async function killPrimary(
  { testBed, signal, say }: BenchContext,
  load: LoadOptions,
  checkout?: string,
): Promise<Figures> {
  const [scenario] = chosen(['mysql-primary-kill'], SCENARIOS, 'drill');
  if (scenario === undefined) throw new Error('There is no drill that kills the primary.');
  const stage = {
    stack: (await stack(testBed, checkout)).stack,
    own: null,
    now: () => performance.now(),
    signal,
    note: say,
    recording: new Recording(),
  };
  const marker = newMarker();
  const file = join(testBed.directory('failover'), 'history.jsonl');
  const { outcome } = await runOnce({ ...scenario, load }, stage, { run: 1, marker, file });
  await removeRowsOf(stage, marker);
  if (outcome.kind === 'broken') throw new Error(outcome.reason);
  return outcome.verdict.figures;
}

export const failover: Case = {
  name: 'failover',
  says: 'kill -9 of the primary at full load, compared with low load',
  run: async (context) => {
    const { pairs, say } = context;
    const [low, full]: [Figures[], Figures[]] = [[], []];
    for (let pair = 1; pair <= pairs; pair += 1) {
      say(`at low load: run ${pair} of ${pairs}`);
      low.push(await killPrimary(context, writesAlone(LOW)));
      say(`at full load: run ${pair} of ${pairs}`);
      full.push(await killPrimary(context, writesAlone(FULL)));
    }
    const gap = ({ longestWriteGapMs }: Figures): number => longestWriteGapMs;
    const slowest = ({ slowestWriteMs }: Figures): number => slowestWriteMs;
    const beside = (of: (figures: Figures) => number) => ({
      what: 'at low load',
      values: low.map(of),
    });
    return [
      {
        ...rowOf('longest write gap', 'ms', full.map(gap), {
          ...beside(gap),
          target: ['≤', 2],
        }),
        failed: [...low, ...full].reduce((sum, { failed }) => sum + failed, 0),
      },
      rowOf('maximum write latency', 'ms', full.map(slowest), beside(slowest)),
    ];
  },
};

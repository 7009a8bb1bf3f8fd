import { Random } from '../../drills/random.ts';
import { generateSchema } from './generate/schema.ts';
import { generateScript } from './generate/scripts.ts';
import { hasFault, IDS, TIMINGS, type Mode, type Script, type ScriptedSession } from './script.ts';
import type { Stock } from './servers/stock.ts';

/**
 * The maximum number of schemas per round. Each round replaces one schema, so a schema lasts this
 * many rounds.
 */
const SCHEMAS = 16;
const DOOMED_EVERY = 5;

export interface RoundPlan {
  readonly seed: number;
  /** The round number, starting at 1. */
  readonly round: number;
  readonly mode: Mode;
  /**
   * The minimum number of sessions. A round may have more, because each script adds several
   * sessions at once, one per fault point.
   */
  readonly sessions: number;
  /**
   * The maximum number of fault points to test per SQL script (default: all). A fault point is a
   * moment at which the fault interrupts the script. Each point uses one session, so a lower number
   * fits more scripts into a round.
   */
  readonly points?: number;
}

async function faultPoints(stock: Stock, script: Script, mode: Mode): Promise<ScriptedSession[]> {
  if (!hasFault(mode)) return [{ script, mode, at: script.steps.length, timing: 'idle' }];
  const { commits } = await stock.run(script);
  return script.steps.flatMap((step, at) => {
    const own = commits[at] === true ? TIMINGS : (['unreceived', 'idle'] as const);
    const timings = step.kind === 'other' ? (['idle'] as const) : own;
    return timings.map((timing) => ({ script, mode, at, timing }));
  });
}

/** Generates scripts, and one session for each point at which the fault can interrupt a script. */
export async function planRound(
  stock: Stock,
  plan: RoundPlan,
): Promise<readonly ScriptedSession[]> {
  const { seed, round, mode, points = Infinity } = plan;
  const sessions: ScriptedSession[] = [];
  for (let index = 0; sessions.length < plan.sessions; index += 1) {
    const lane = index % SCHEMAS;
    const generation = Math.floor((round + 7 * lane) / SCHEMAS);
    const schema = generateSchema(new Random(seed, generation * SCHEMAS + lane), lane % 2 === 1);
    const random = new Random(seed, round * 100_000 + index);
    const script = generateScript(random, schema, {
      name: `${seed}-${round}-${index}`,
      idBase: round * IDS.perRound,
      isReadOnly: mode === 'read-port',
      isDoomed: hasFault(mode) && (round + index) % DOOMED_EVERY === 0,
    });
    const all = await faultPoints(stock, script, mode);
    while (all.length > points) all.splice(random.whole(0, all.length - 1), 1);
    sessions.push(...all);
  }
  return sessions;
}

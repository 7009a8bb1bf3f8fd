import { writeFileSync } from 'node:fs';
import { checkHistory } from '../api/history/check.ts';
import { formatHistory, type Entry } from '../api/history/file-format.ts';
import type { Violation } from '../api/history/violation.ts';
import { CONNECTIONS, Fleet } from '../fleet/fleet.ts';
import { onThisMachine } from '../fleet/local.ts';
import type { Bounds, Findings, DrillContext } from '../scenario.ts';
import { Stack } from '../stack/stack.ts';
import { failuresIn } from '../verdict.ts';

interface Background extends AsyncDisposable {
  readonly stop: () => Promise<unknown>;
  /**
   * Checks the results of the background clients.
   * @param file the path to which their history is written
   */
  readonly check: (
    bounds: Bounds,
    file: string,
  ) => Promise<Findings & { readonly wrong: readonly Violation[] }>;
}

/**
 * Starts the mostly idle connections that `--production` adds to a drill's load. Their requests are
 * recorded separately, so that their writes cannot hide a pause in the writes of the drill's main
 * clients.
 * @returns undefined without `--production`
 */
export async function startBackground(stage: DrillContext): Promise<Background | undefined> {
  if (stage.own?.isProduction !== true) return undefined;
  const entries: Entry[] = [];
  const reports = { write: (entry: Entry) => void entries.push(entry), onEnd: () => undefined };
  const host = await onThisMachine(await Stack.find(stage.own.dataDir));
  const fleet = await Fleet.start(stage, reports, { host, pooled: CONNECTIONS });
  return {
    [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose](),
    stop: fleet.stop,
    check: async ({ failures }, file) => {
      const { all } = await fleet.stop();
      const { rows, evidence, complaints } = await fleet.inspect();
      const history = formatHistory('fleet', entries, { time: stage.now(), rows });
      writeFileSync(file, history);
      return {
        wrong: checkHistory(history).wrong,
        evidence: [...evidence, `Their history is in ${file}.`],
        complaints: [...complaints, ...(failures === 'any' ? [] : failuresIn(all))],
      };
    },
  };
}

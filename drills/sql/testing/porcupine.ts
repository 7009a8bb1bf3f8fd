import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../../common/system/run.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { GO, missingToolchains } from '../../gateway/toolchains.ts';
import { checkLists } from '../checks/lists.ts';
import { checkLocks } from '../checks/locks.ts';
import { checkRegisters } from '../checks/registers.ts';
import type { Finding, Operation } from '../history.ts';

export const skipWithoutGo = (await missingToolchains([GO])).length > 0 && `needs ${GO[0]}`;

const verdictOf = (findings: readonly Finding[]): string =>
  findings.length === 0
    ? 'Ok'
    : findings.every(({ kind }) => kind === 'undecided')
      ? 'undecided'
      : 'Illegal';

/**
 * Asserts that Porcupine and our checks agree on the registers, lists and locks of each history.
 * @returns how often each verdict occurred, by names such as `lists Illegal`
 */
export async function assertPorcupineAgrees(
  histories: readonly (readonly Operation[])[],
): Promise<Record<string, number>> {
  const file = join(temporaryDirectory('holdfast-porcupine-'), 'histories.jsonl');
  writeFileSync(file, histories.map((one) => JSON.stringify(one)).join('\n'));
  const cwd = join(import.meta.dirname, 'porcupine');
  const { stdout } = await run(['go', 'run', '.', file], {
    cwd,
    signal: AbortSignal.timeout(600_000),
  });
  const lines = stdout.split('\n');
  const counts: Record<string, number> = {};
  for (const [index, history] of histories.entries()) {
    const ours = {
      registers: verdictOf(checkRegisters(history)),
      lists: verdictOf(checkLists(history)),
      locks: verdictOf(checkLocks(history).filter(({ kind }) => kind === 'lock held twice')),
    };
    assert.deepEqual({ index, ...ours }, { index, ...JSON.parse(lines[index] ?? '') });
    for (const name of Object.entries(ours).map((entry) => entry.join(' ')))
      counts[name] = (counts[name] ?? 0) + 1;
  }
  return counts;
}

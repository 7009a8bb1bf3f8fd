import { readHistoryFile } from '../../common/history/file.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import type { Stage } from '../scenario.ts';

/** Watches the operator's comparison of the members. A difference is a violation, even after its repair. */
export class Comparison {
  readonly #files: readonly string[];
  readonly #reported = new Set<string>();

  constructor(...dataDirs: readonly string[]) {
    this.#files = dataDirs.map((dataDir) => pathsIn(dataDir).history.operator);
  }

  /** Returns the `DATA_DIFFERS` events since the last call. */
  async takeViolations(): Promise<readonly string[]> {
    const histories = await Promise.all(this.#files.map((file) => readHistoryFile(file)));
    const fresh = histories
      .flatMap(({ entries }) => entries)
      .filter(({ code }) => code === 'DATA_DIFFERS')
      .map(({ code, at, text }) => `${code} at ${at}: ${text}.`)
      .filter((line) => !this.#reported.has(line));
    for (const line of fresh) this.#reported.add(line);
    return fresh;
  }

  /** Runs `holdfast verify`. @returns the violations */
  async verify({ own, note }: Stage): Promise<readonly string[]> {
    if (own === null) throw new Error('The comparison requires a temporary stack.');
    note('Running npx holdfast verify …');
    const { code, stdout, stderr } = await own.run('verify');
    const output = stdout.trim() || stderr.trim().split('\n').at(-1);
    if (code === 0) note(String(output));
    const failure = code === 0 ? [] : [`holdfast verify failed: ${output}`];
    return [...failure, ...(await this.takeViolations())];
  }
}

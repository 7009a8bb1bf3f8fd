import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Result {
  readonly row: string;
  readonly status: 'passed' | 'failed' | 'skipped';
  /** What failed, or the missing prerequisite. */
  readonly reason: string;
  readonly seconds: number;
  readonly commit: string;
  readonly log: string;
}

const FILE = 'results.jsonl';

/**
 * Appends a check's result to the results file. Earlier results stay, so a successful rerun does
 * not hide a failure.
 */
export function record(directory: string, result: Result): void {
  appendFileSync(join(directory, FILE), `${JSON.stringify(result)}\n`);
}

/** Returns the recorded results of each release check by name, oldest first. */
export function readResults(directory: string): ReadonlyMap<string, readonly Result[]> {
  const path = join(directory, FILE);
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
  const results = lines.map((line) => JSON.parse(line) as Result);
  return Map.groupBy(results, ({ row }) => row);
}

function lineOf(row: string, results: readonly Result[]): string {
  const last = results.at(-1);
  if (last === undefined) return `| ${row} | not run | | | |`;
  const failures = results.slice(0, -1).filter(({ status }) => status === 'failed');
  const notes = [
    ...(last.status === 'passed' ? [] : [last.reason, last.log]),
    ...failures.map(({ commit }) => `failed before at ${commit}`),
  ];
  return `| ${row} | ${last.status} | ${last.seconds} | ${last.commit} | ${notes.join('; ')} |`;
}

export function tableOf(rows: readonly string[], results: ReturnType<typeof readResults>): string {
  const lines = rows.map((row) => lineOf(row, results.get(row) ?? []));
  return ['| row | result | seconds | commit | notes |', '|---|---|--:|---|---|', ...lines].join(
    '\n',
  );
}

import { appendFileSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Problem } from '../../common/errors/problem.ts';
import type { Usage } from '../runner/measured.ts';

export interface Outcome extends Usage {
  readonly row: string;
  readonly status: 'passed' | 'failed' | 'skipped';
  /** What failed, or the missing prerequisite. */
  readonly reason: string;
  readonly log: string;
}

export interface Result extends Outcome {
  /** The ID of the source that ran. */
  readonly source: string;
  /** Milliseconds since 1970. */
  readonly endedAt: number;
}

/** The results of each row, oldest first. */
export type Results = ReadonlyMap<string, readonly Result[]>;

const FILE = 'results.jsonl';

/** Appends a result. Earlier results stay, so a successful rerun does not hide a failure. */
export function record(directory: string, result: Result): void {
  appendFileSync(join(directory, FILE), `${JSON.stringify(result)}\n`);
}

function resultsIn(path: string): readonly Result[] {
  const lines = readFileSync(path, 'utf8').split('\n').filter(Boolean);
  try {
    return lines.map((line) => JSON.parse(line) as Result);
  } catch (cause) {
    throw new Problem(`Cannot parse the results in ${path}. Copy it again, or delete it.`, {
      cause,
    });
  }
}

/** Merges the results in a directory with those of other machines in its subdirectories. */
export function readResults(directory: string): Results {
  const results = globSync(`**/${FILE}`, { cwd: directory })
    .flatMap((file) => resultsIn(join(directory, file)))
    .sort((a, b) => a.endedAt - b.endedAt);
  return Map.groupBy(results, ({ row }) => row);
}

/** A row's latest result for this source. A skip replaces neither a pass nor a failure. */
export function resultOf(results: Results, row: string, source: string): Result | undefined {
  const own = (results.get(row) ?? []).filter((result) => result.source === source);
  return own.findLast(({ status }) => status !== 'skipped') ?? own.at(-1);
}

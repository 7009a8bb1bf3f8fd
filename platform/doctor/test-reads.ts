import {
  TEST_READ_MS,
  TEST_READ_PATH,
  timedGet,
  type SelfReport,
} from '../../common/health/self-test.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import { error, ok, sentence, type Finding } from './finding.ts';

/** The outcome of a read from MySQL through one nginx or gateway. */
export interface TestRead {
  readonly name: string;
  readonly failure?: string;
}

/** Reads from MySQL through the health port of an nginx or a gateway. Never rejects. */
export async function testRead(name: string, endpoint: Endpoint): Promise<TestRead> {
  try {
    const { status, headers, body } = await timedGet(
      { ...endpoint, path: TEST_READ_PATH },
      TEST_READ_MS,
    );
    if (status === 200) return { name };
    const isReport = headers['content-type'] === 'application/json';
    const { problem = 'it reached no API process' } = isReport
      ? (JSON.parse(body) as SelfReport)
      : {};
    return { name, failure: problem };
  } catch (cause) {
    return { name, failure: `there was no response (${(cause as Error).message})` };
  }
}

export function checkTestReads(reads: readonly TestRead[]): readonly Finding[] {
  const failed = reads.flatMap(({ name, failure }) => {
    if (failure === undefined) return [];
    const remedy = `Run npx holdfast status, and read npx holdfast logs ${name}.`;
    return [error('reads', sentence(`A read through ${name} failed: ${failure}`), remedy)];
  });
  const names = reads.filter(({ failure }) => failure === undefined).map(({ name }) => name);
  if (names.length === 0) return failed;
  return [...failed, ok('reads', `A read from MySQL succeeded through ${names.join(', ')}.`)];
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FailedRequests } from './failed-requests.ts';

const failure = (head: string, code: string): string[] => [
  head,
  '---',
  `ERROR CODE: ${code}`,
  '---',
];
const retry = (file: string): string =>
  `Load(<data/${file}>) returned error, retrying after 1s: GET`;

test("an error has its own request's further lines, and nothing else from stderr", () => {
  const retries = new FailedRequests();
  const lines = [
    ...failure(retry('a'), 'ServerBusy'),
    ...failure('Load(<data/c>) failed: GET', 'BlobNotFound'),
    ...failure(retry('b'), 'QuotaExceeded'),
    'error: open table: permission denied',
  ];
  for (const line of lines) retries.read(line);
  assert.deepEqual(retries.read(retry('a')), {
    request: 'Load(<data/a>)',
    reason: 'GET',
    count: 2,
    output: 'Load(<data/a>): GET\n---\nERROR CODE: ServerBusy\n---',
  });
});

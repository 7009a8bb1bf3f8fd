import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { V1ConfigMap } from '@kubernetes/client-node';
import { entryOf } from '../../../common/history/classify.ts';
import { Recorder } from '../../../common/history/recorder.ts';
import { parseLines } from '../../../common/history/stored.ts';
import { ApiError, pathsOf, type Call } from '../../../common/kubernetes-client/api.ts';
import { historyConfigMap } from './history-store.ts';

test("two operators that write at once lose none of each other's entries", async () => {
  let stored: V1ConfigMap | undefined;
  let version = 0;
  const call = async <T>({ verb, body }: Call): Promise<T> => {
    if (verb === 'get') return (stored as T) ?? Promise.reject(new ApiError('not found', 404));
    const { metadata, data = {} } = body as V1ConfigMap;
    const { resourceVersion = `${version}` } = metadata ?? {};
    if (verb === 'create' ? stored !== undefined : resourceVersion !== `${version}`)
      throw new ApiError('conflict', 409);
    stored = { metadata: { resourceVersion: `${(version += 1)}` }, data };
    return stored as T;
  };
  const update = historyConfigMap({ call }, pathsOf('holdfast'));
  const recorders = ['a', 'b'].map(
    (name) => new Recorder({ name, update, intervalMs: 0, failed: () => {} }),
  );
  for (const round of ['create', 'patch']) {
    for (const [index, recorder] of recorders.entries())
      recorder.record(
        entryOf(`web-${index}`, { at: '2026-12-25T08:00:00.000Z', code: 'ANY', text: round }),
      );
    await Promise.all(recorders.map((recorder) => recorder.flush()));
    await Promise.all(recorders.map((recorder) => recorder.flush()));
  }
  assert.deepEqual(
    parseLines(stored?.data?.['events'] ?? '').entries.map(
      ({ process, text }) => `${process} ${text}`,
    ),
    ['web-0 create', 'web-1 create', 'web-0 patch', 'web-1 patch'],
  );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withCommitting } from './committing.ts';

const A = '3e11fa47-71ca-11e1-9e33-c80aa9429562';

test('withCommitting advances a replication position past the commits in flight, and does not count a tagged GTID twice', () => {
  const position = { epoch: 1, serverUuid: A, n: 16, tagged: 900 };
  const executed = `${A}:1-16:a:1-900`;
  for (const separator of ['', ',\n']) {
    const owned = [`${A}:18#45:17#46`, `${A}:a:900#47:901#48`, `${A}:b:1#49`].join(separator);
    assert.deepEqual(withCommitting(position, { owned, executed }), {
      epoch: 1,
      serverUuid: A,
      n: 18,
      tagged: 902,
    });
  }
});

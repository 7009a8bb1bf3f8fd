import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accountKey } from '../../../common/mysql/database-names.ts';
import { requestFor } from './declared.ts';
import { next, type Results } from './next.ts';

const request = requestFor([
  { name: 'ops', role: 'admin', databases: [] },
  { name: 'shop', user: 'shop' },
  { name: 'constructor', user: 'builder' },
  { name: 'blog', user: 'blog', shard: 1 },
]);
const [SAME, NEW, FAILED] = [
  { text: '' },
  { text: 'New.' },
  { text: 'Taken.', code: 'ACCOUNT_EXISTS' },
] as const;
const owners = { shop: SAME, constructor: NEW, blog: SAME };

const CASES: readonly (readonly [Results, string])[] = [
  [{}, 'create: setting up the database shop, the database blog'],
  [{ shop: FAILED, blog: SAME }, 'create: setting up the database constructor'],
  [owners, 'create: setting up the account ops'],
  [{ ...owners, [accountKey('ops')]: SAME }, 'done: New.'],
  [{ ...owners, [accountKey('ops')]: FAILED }, 'failed: Taken.\nNew.'],
];

for (const [results, expected] of CASES)
  test(`database and account setup chooses this next step from the results so far: ${JSON.stringify(expected)}`, () => {
    const { kind, reason } = next(request, results);
    assert.equal(`${kind}: ${reason}`, expected);
  });

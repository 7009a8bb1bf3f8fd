import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gtidsIn } from './errant.ts';

const GTID = '3e11fa47-71ca-11e1-9e33-c80aa9429562:7';

test('extracts GTIDs from mysqlbinlog output, and ignores its comments', () => {
  const text = `# at 157
SET @@SESSION.GTID_NEXT= '${GTID}'/*!*/;
BEGIN
### INSERT INTO x
### @1='SET @@SESSION.GTID_NEXT= '
SET @@SESSION.GTID_NEXT= 'AUTOMATIC' /* added */;
`;
  assert.deepEqual(gtidsIn(text), [GTID]);
});

/**
 * Statements for one session that leave the XA transaction `shelf` prepared, and every applier
 * waiting for its lock. The source finds a row by `item`, but an applier searches by `site`, and so
 * meets the locked row. After `XA COMMIT 'shelf'`, the sum of `n` is 34.
 */
export const DEADLOCK_APPLIERS: readonly string[] = [
  'DROP TABLE IF EXISTS holdfast.shelf',
  'CREATE TABLE holdfast.shelf (site INT, item INT, n INT, KEY (site), KEY (item))',
  'INSERT INTO holdfast.shelf VALUES (1, 2, 0), (1, 3, 0), (1, 4, 0), (2, 5, 0), (2, 6, 0)',
  "XA START 'shelf'",
  'UPDATE holdfast.shelf SET n = 30 WHERE item = 3',
  "XA END 'shelf'",
  "XA PREPARE 'shelf'",
  'UPDATE holdfast.shelf SET n = 4 WHERE item = 4',
];

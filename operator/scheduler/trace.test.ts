import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseEventStatement } from './event-statement.ts';
import type { EventRecord } from './events.ts';
import { trace } from './trace.ts';

const SCHEDULE = 'ON SCHEDULE EVERY 1 DAY';
const recorded = (name: string, enabled: boolean): EventRecord[] => [
  { schema: 'shop', name, alteredAt: 1, enabled },
];

/**
 * Returns whether the scheduled event shop.job is enabled after the given binary log statements.
 */
const after = (sql: readonly string[], records: readonly EventRecord[] = []): boolean | undefined =>
  trace(
    { schema: 'shop', name: 'job' },
    sql.flatMap((one) => parseEventStatement(`use \`shop\`; ${one}`) ?? []),
    records,
  ).enabled;

test("reads a scheduled event's ENABLE or DISABLE clause, and ignores those words in a name, string, comment or body", () => {
  assert.equal(after([`CREATE DEFINER=\`event\`@\`%\` EVENT job ${SCHEDULE} DO SELECT 1`]), true);
  assert.equal(after([`CREATE EVENT job ${SCHEDULE} disable on replica DO SELECT 1`]), false);
  assert.equal(
    after([`CREATE EVENT job ${SCHEDULE} COMMENT 'it''s \\' DISABLE' DO SELECT 1`]),
    true,
  );
  assert.equal(
    after([`CREATE EVENT job ${SCHEDULE} /* DISABLE */ -- DISABLE\n DO SELECT 1`]),
    true,
  );
  assert.equal(after([`CREATE EVENT job ${SCHEDULE} DO ALTER TABLE t DISABLE KEYS`]), true);
  assert.equal(after(['/*!50106 alter definer = app@10.0.0.1 event `shop` . JOB enable */']), true);
  assert.equal(after(['ALTER DEFINER = CURRENT_USER() EVENT job DISABLE']), false);
  assert.equal(after(['ALTER EVENT other.job ENABLE', 'ALTER TABLE event ENABLE KEYS']), undefined);
});

test("the last ENABLE or DISABLE determines a scheduled event's status, even across renames", () => {
  assert.equal(
    after(['ALTER EVENT job ENABLE', 'ALTER EVENT job DISABLE', "ALTER EVENT job COMMENT ''"]),
    false,
  );
  assert.equal(
    after([
      'ALTER EVENT job ENABLE',
      'DROP EVENT job',
      'ALTER EVENT old DISABLE',
      'ALTER EVENT old RENAME TO job',
    ]),
    false,
  );
});

test('an altered scheduled event keeps its recorded status if the binary log shows only a rename, and has an unknown status if the ALTER EVENT is not in the log', () => {
  assert.equal(after(['ALTER EVENT old RENAME TO job'], recorded('old', true)), true);
  assert.equal(after([], recorded('job', true)), undefined);
});

test('CREATE EVENT IF NOT EXISTS sets the status only if the event did not exist', () => {
  const create = `CREATE EVENT IF NOT EXISTS job ${SCHEDULE} DO SELECT 1`;
  assert.equal(after([create]), true);
  assert.equal(after(['ALTER EVENT job DISABLE', create]), false);
  assert.equal(after([create], recorded('job', false)), false);
  assert.equal(after(['DROP EVENT IF EXISTS`shop`.`job`', create], recorded('job', false)), true);
});

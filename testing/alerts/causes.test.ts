import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ruleFile } from '../../charts-ts/monitoring/rules.ts';
import { resolveSettings } from '../../common/config/settings.ts';
import { BACKUP_ALERTS, CAUSES } from './fixtures/causes.ts';

test('the alert drills have a fault for every default alert', () => {
  const { groups } = ruleFile(resolveSettings([], 'local').settings, 'drill');
  assert.deepEqual(
    new Set([...BACKUP_ALERTS, ...CAUSES.flatMap(({ fires }) => fires)]),
    new Set(groups.flatMap(({ rules }) => rules.map(({ alert }) => alert))),
  );
});

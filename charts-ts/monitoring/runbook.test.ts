import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { settingsFrom } from '../../common/config/settings.ts';
import { ruleFile } from './rules.ts';

const page = readFileSync(join(import.meta.dirname, '../../docs/guides/monitoring.md'), 'utf8');
const settings = settingsFrom([
  { backup: { repository: 's3:https://store.example/backups' }, readers: { replicas: 1 } },
]);
const rules = ruleFile(settings, 'shop').groups.flatMap((group) => group.rules);

test("the runbook's sections match the alerts exactly", () => {
  assert.deepEqual(
    page.match(/(?<=^### )Holdfast\w+$/gm),
    rules.map(({ alert }) => alert),
  );
});

test('the table of alerts shows the severity and the duration of each rule', () => {
  const rows = page.matchAll(/^\| \[(Holdfast\w+)\]\S+ \| (\w+) \|.*\| *(\w*) \|$/gm);
  assert.deepEqual(
    [...rows].map((row) => row.slice(1)),
    rules.map((rule) => [rule.alert, rule.labels['severity'], rule.for ?? '']),
  );
});

test("each alert's runbook_url is monitoring.runbookUrl with the anchor of its section", () => {
  const own = settingsFrom([{ monitoring: { runbookUrl: 'https://wiki.example/holdfast' } }]);
  const [first] = ruleFile(own, 'shop').groups.flatMap((group) => group.rules);
  assert.equal(
    first?.annotations.runbook_url,
    'https://wiki.example/holdfast#holdfastwritesunavailable',
  );
  assert.throws(
    () => settingsFrom([{ monitoring: { runbookUrl: 'https://wiki.example/#alerts' } }]),
    /expected a URL without spaces, braces or a # fragment/,
  );
});

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { isSameLineage } from '../../mysql/lineage.ts';

const FIRST = '11111111-2222-3333-4444-555555555555';
const SHELLS = ['dash', 'bash'].filter((shell) => spawnSync(shell, ['-c', ':']).status === 0);

let volume = '';
let logs = 0;
const write = (name: string, text: string) => writeFileSync(join(volume, 'data', name), text);
const setUuid = (uuid: string) => write('auto.cnf', `[auto]\nserver-uuid=${uuid}\n`);

beforeEach(() => {
  volume = temporaryDirectory('holdfast volume-');
  mkdirSync(join(volume, 'data'));
  setUuid(FIRST);
});

for (const shell of SHELLS) {
  /** Crashes with a new binary log, and obeys the command. @returns the next server UUID */
  const rewind = (command: string, fault = ''): string => {
    const name = `binlog.${String((logs += 1)).padStart(6, '0')}`;
    write(name, '\0'.repeat(200));
    write('binlog.index', `./${name}\n`);
    const program = `set -u; volume='${volume}'; say() { :; }
      . '${import.meta.dirname}/files.sh'; . '${import.meta.dirname}/rewind.sh'
      awaits_recovery() { :; }; wrote_last_transaction() { :; }; await_command() { command='${command}'; }
      ${fault}
      rewind mysql-0; server_uuid`;
    return execFileSync(shell, ['-c', program], { encoding: 'utf8', timeout: 30_000 }).trim();
  };

  test(`${shell}: a member alternates between two server UUIDs, and saves every tail`, () => {
    const uuids = [1, 2, 3].map(() => rewind('reusable 100'));
    assert.deepEqual(uuids, [uuids[0], FIRST, uuids[0]]);
    assert.ok(uuids[0] !== FIRST && isSameLineage(uuids[0], FIRST));
    assert.equal(readdirSync(join(volume, 'binlogs-kept', `rewound-${FIRST}`)).length, 2);
  });

  test(`${shell}: a member never returns to a server UUID whose dropped GTIDs may exist elsewhere`, () => {
    const second = rewind('reusable 100');
    assert.equal(rewind('100'), FIRST);
    assert.equal(new Set([FIRST, second, rewind('reusable 100')]).size, 3);
  });

  test(`${shell}: a member never returns to a server UUID whose cut failed, or that belongs to replaced data`, () => {
    const second = rewind('reusable 100', 'dd() { false; }');
    assert.equal(new Set([FIRST, second, rewind('reusable 100')]).size, 3);
    const cloned = '99999999-2222-3333-4444-555555555555';
    setUuid(cloned);
    assert.ok(isSameLineage(rewind('reusable 100'), cloned));
  });
}

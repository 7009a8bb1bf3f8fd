import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diskProblem, Problem, saysDiskFull } from './problem.ts';

const refused = (code: string): Error => Object.assign(new Error(`${code}: no`), { code });

test('converts a file system error into a Problem with a remedy', () => {
  const problem = diskProblem(refused('ENOSPC'), 'Keeping the binlogs', '/data/mysql-0');
  assert.ok(problem instanceof Problem);
  assert.equal(
    problem.message,
    'Keeping the binlogs in /data/mysql-0 failed: the disk is full. Free disk space and retry.',
  );
  assert.match((diskProblem(refused('EACCES'), 'x', 'y') as Problem).message, /permission denied/);
  assert.match(
    (diskProblem(refused('EROFS'), 'x', 'y') as Problem).message,
    /file system is read-only/,
  );
});

test('an error that does not come from the file system is returned unchanged', () => {
  const error = refused('ECONNREFUSED');
  assert.equal(diskProblem(error, 'x', 'y'), error);
  assert.equal(diskProblem('text', 'x', 'y'), 'text');
});

test('a full disk is recognized from the error messages of apt, dpkg and mysqld', () => {
  assert.ok(saysDiskFull('Error writing to file - write (28: No space left on device)'));
  assert.ok(saysDiskFull("E: You don't have enough free space in /x/."));
  assert.ok(
    saysDiskFull(
      '[ERROR] [MY-012639] [InnoDB] Write to file ./undo_002 failed at offset 11534336. Operating system error number 28.',
    ),
  );
  assert.ok(!saysDiskFull('[ERROR] [MY-010119] [Server] Aborting'));
  assert.ok(
    !saysDiskFull(
      'Check also that the disk is not full or a disk quota exceeded. Operating system error number 22.',
    ),
  );
});

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { memberDirectory, runOnFiles } from '../../../common/servers/mysql/files.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { dropOldBinlogs } from './kept-binlogs.ts';

const UUID = '11111111-2222-3333-4444-555555555555';

test(
  'when a running member purges binary logs, their hard links in binlogs-kept/ are removed too',
  { timeout: 60_000 },
  async (t) => {
    const directory = memberDirectory(temporaryDirectory('holdfast-binlogs-'));
    const write = (name: string, text: string) => writeFileSync(join(directory.data, name), text);
    const isKept = (name: string) => existsSync(join(directory.binlogsKept, UUID, name));
    mkdirSync(directory.data);
    write('auto.cnf', `[auto]\nserver-uuid=${UUID}\n`);
    write('binlog.000001', 'first');
    write('binlog.000002', 'second');
    write('binlog.index', './binlog.000001\n./binlog.000002\n');
    utimesSync(join(directory.data, 'binlog.index'), 1, 1);
    await runOnFiles(directory, `keep_binlogs ${UUID}`);
    assert.ok(isKept('binlog.000001'));

    const over = new AbortController();
    const running = dropOldBinlogs(directory, over.signal);
    t.after(() => over.abort());
    write('binlog.index', './binlog.000002\n');
    rmSync(join(directory.data, 'binlog.000001'));
    await waitFor('the link to be deleted', async () => !isKept('binlog.000001'));
    assert.ok(isKept('binlog.000002'));
    over.abort();
    await running;
  },
);

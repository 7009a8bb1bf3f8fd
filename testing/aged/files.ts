import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { entryOf } from '../../common/history/classify.ts';
import type { HistoryEntry } from '../../common/history/entry.ts';
import { historyFile } from '../../common/history/file.ts';
import { KEPT, withEvents } from '../../common/history/retention.ts';
import { writeJson } from '../../common/system/write-json.ts';
import { gatewayCertificate, prepareGatewayTls } from '../../platform/local/gateway/tls.ts';
import type { LocalConfig } from '../../platform/local/stack/config.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { LOG_LIMIT_BYTES, olderPart } from '../../platform/local/supervisor/log-file.ts';
import { newRecord, withProgress } from '../../platform/maintenance/record.ts';
import { EPOCH } from './members.ts';
import { DAY_MS, DAYS } from './tags.ts';

/** Returns `count` times that are spread over the year until yesterday. */
const times = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, n) =>
    new Date(Date.now() - DAY_MS * (DAYS - ((DAYS - 1) * n) / count)).toISOString(),
  );

const member = (n: number): string => `mysql-${n % 3}`;

function failover(at: string, n: number): HistoryEntry {
  const [from, to, epoch] = [member(n), member(n + 1), n + 1];
  const sessions = { continued: 2000, aborted: 0, closed: 0, pending: 0, incomplete: [] };
  const text = `${to} is the primary of epoch ${epoch}`;
  return {
    ...entryOf(to, { at, code: 'FAILOVER', text, durationMs: 300 }),
    failover: {
      from,
      to,
      epoch,
      cause: 'crashed',
      reason: `${from} refuses connections`,
      sessions,
    },
  };
}

const exit = (at: string, n: number): HistoryEntry =>
  entryOf(member(n), { at, code: 'PROCESS_EXITED', text: `${member(n)} was killed by SIGKILL` });

/** Fills both histories to their limits. */
async function fillHistories(dataDir: string): Promise<void> {
  const events = [...times(EPOCH).map(failover), ...times(KEPT.others).map(exit)];
  for (const path of Object.values(pathsIn(dataDir).history))
    await historyFile(path)(({ entries }) => withEvents(entries, events));
}

/** Gives each log a full rotated file, and fills the current one nearly to its limit. */
function fillLogs(dataDir: string): void {
  const message = 'Connection to a member was lost, and has been established again'.padEnd(
    150,
    '.',
  );
  const lines = times(Math.floor(LOG_LIMIT_BYTES / 200)).map((at) => `${at} ${message}\n`);
  const half = lines.length / 2;
  const { logs } = pathsIn(dataDir);
  const [older, newer] = [lines.slice(0, half), lines.slice(half)].map((part) =>
    part.map((line) => line.repeat(2)).join(''),
  );
  for (const name of readdirSync(logs).filter((one) => one.endsWith('.log'))) {
    writeFileSync(olderPart(join(logs, name)), older ?? '');
    writeFileSync(join(logs, name), newer ?? '');
  }
}

/** Only the last maintenance operation has a record. */
function recordMaintenance(dataDir: string): void {
  let record = newRecord({ kind: 'passwords' }, newRecord({ kind: 'scale' }));
  for (let n = 0; n < 1000; n += 1) record = withProgress(record, `restarting ${member(n)}`);
  const outcome = { kind: 'done', reason: 'The passwords are changed.' };
  writeJson(pathsIn(dataDir).operation, { ...record, outcome });
}

/** Replaces the gateways' generated certificate with one that was issued a year ago. */
async function backdateCertificate(dataDir: string, { settings }: LocalConfig): Promise<void> {
  rmSync(gatewayCertificate(dataDir, settings).certificate);
  mock.timers.enable({ apis: ['Date'], now: Date.now() - DAYS * DAY_MS });
  try {
    await prepareGatewayTls(dataDir, settings);
  } finally {
    mock.timers.reset();
  }
}

/** Gives a stopped stack a year's events, logs, maintenance and certificate. */
export async function ageFiles(dataDir: string, config: LocalConfig): Promise<void> {
  await fillHistories(dataDir);
  fillLogs(dataDir);
  recordMaintenance(dataDir);
  await backdateCertificate(dataDir, config);
}

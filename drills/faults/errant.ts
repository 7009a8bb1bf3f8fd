import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import {
  count,
  EMPTY_GTID_SET,
  formatGtidSet,
  parseGtidSet,
  subtract,
  type GtidSet,
} from '../../common/gtid/set.ts';
import { isSameLineage } from '../../common/mysql/lineage.ts';
import { CACHE_DIR } from '../../common/paths.ts';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import { argvOf, run } from '../../common/system/run.ts';
import { findMysql } from '../../platform/local/programs/programs.ts';
import type { Fault, Stage } from '../scenario.ts';
import { primaryOf, valueOn, withSql } from '../stack/members.ts';
import { untilEffect } from '../stack/under-test.ts';
import { nextUuid, serverUuid } from './damaged-data.ts';
import { suspend, killPrimary } from './processes.ts';
import { inSteps, type Steps } from './steps.ts';
import { named, primary, primaryMoved, replicaNames, type Victim } from './victims.ts';

/** How long the new primary serves before the frozen old primary is resumed. */
const SERVES_MS = 5000;

/**
 * Leaves errant (unreplicated) transactions on the primary: stops the replicas' receiver threads so
 * that commits block, then kills or freezes the primary. After the failover, the old primary must
 * rejoin by undoing those transactions (a rewind). `mysqlbinlog` must still find the transactions
 * in the member's saved binary logs.
 */
export const errant = (how: 'killed' | 'frozen'): Fault =>
  inSteps(async (stage, steps) => {
    const victim = await primary(stage);
    const uuid = await serverUuid(stage, victim.name);
    const before = await savedErrants(stage, victim.name);
    await hang(stage, victim, steps);
    await (how === 'killed' ? killPrimary(stage, victim, steps) : frozen(stage, victim, steps));
    steps.saw(await rewound(stage, victim.name, uuid));
    const saved = subtract(await savedErrants(stage, victim.name), before);
    if (saved.size === 0) {
      throw new Error(
        `No errant transaction of ${victim.name} was saved. The fault may not have created one.`,
      );
    }
    steps.saw(
      `${count(saved)} errant transactions of ${victim.name} were saved: ` +
        `${formatGtidSet(saved)}.`,
    );
  });

async function rewound(stage: Stage, name: string, before: string): Promise<string> {
  const uuid = await nextUuid(stage, name, before);
  if (isSameLineage(uuid, before)) return `${name} was rewound; its new server UUID is ${uuid}.`;
  throw new Error(`${name} was re-seeded, not rewound. The operator's events say why.`);
}

/**
 * Stops the replicas' receivers, and waits until a commit blocks. The operator is frozen meanwhile,
 * because it would restart the receivers.
 */
async function hang(stage: Stage, victim: Victim, steps: Steps): Promise<void> {
  const { stack } = stage;
  const operator = await named('operator')(stage);
  const names = await replicaNames(stage);
  using _operator = suspend(operator);
  steps.did(
    `${names.join(' and ')} stopped receiving the binary log while the operator was frozen.`,
  );
  const stop = "STOP REPLICA IO_THREAD FOR CHANNEL ''";
  await Promise.all(names.map((name) => withSql(stack, name, (sql) => sql.query(stop))));
  steps.saw(await withSql(stack, victim.name, (sql) => commitsBlocked(stage, sql)));
}

/** Waits until a commit on the session's member is waiting for a semisynchronous acknowledgment. */
export const commitsBlocked = ({ signal }: Stage, sql: Connection): Promise<string> =>
  untilEffect('A blocked commit', { signal, everyMs: 5 }, async () => {
    const status = "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_wait_sessions'";
    const [[row]] = await sql.query<RowDataPacket[]>(status);
    return (
      Number(row?.['Value']) > 0 && 'Commits are waiting for a semi-synchronous acknowledgment.'
    );
  });

async function frozen(stage: Stage, victim: Victim, steps: Steps): Promise<void> {
  steps.did(`${victim.name} was frozen.`);
  using _frozen = suspend(victim);
  steps.saw(await primaryMoved(stage, victim));
  await sleep(SERVES_MS, undefined, { signal: stage.signal });
  steps.did(`${victim.name} was resumed (SIGCONT).`);
}

/** The transactions in a member's saved binlogs that the primary does not have. */
async function savedErrants({ stack, signal }: Stage, name: string): Promise<GtidSet> {
  const { binlogsKept } = memberDirectory(join(stack.dataDir, name));
  const entries = existsSync(binlogsKept)
    ? readdirSync(binlogsKept, { recursive: true, withFileTypes: true })
    : [];
  const files = entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
  if (files.length === 0) return EMPTY_GTID_SET;
  const onPrimary = async (): Promise<string> =>
    await valueOn(stack, await primaryOf(stack, signal), '@@global.gtid_executed');
  const { mysqlbinlog } = await findMysql({ cacheDir: CACHE_DIR, report: () => undefined, signal });
  // Omit tagged GTIDs, which can make the set too long for a command-line argument.
  const untagged = [...parseGtidSet(await onPrimary())].filter(([key]) => !key.includes(':'));
  const argv = argvOf(mysqlbinlog, [
    '--no-defaults',
    '--base64-output=decode-rows',
    '-v',
    `--exclude-gtids=${formatGtidSet(new Map(untagged))}`,
    ...files,
  ]);
  const saved: string[] = [];
  const onLine = (line: string): void => void saved.push(...gtidsIn(line));
  await run(argv, { env: mysqlbinlog.env, signal, onLine });
  // Query the primary again, because it may have received some of these transactions meanwhile.
  return subtract(parseGtidSet(saved.join(',')), parseGtidSet(await onPrimary()));
}

/** The GTIDs in the output of `mysqlbinlog`. */
export const gtidsIn = (text: string): readonly string[] =>
  [...text.matchAll(/^SET @@SESSION\.GTID_NEXT=\s*'([0-9a-f-]{36}:\d+)'/gm)].map(
    (match) => match[1] ?? '',
  );

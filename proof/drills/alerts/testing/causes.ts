import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { DATABASE, TABLES } from '../../../../common/names.ts';
import { stopApplying } from '../../faults/failovers.ts';
import { buildBacklog } from '../../faults/lag.ts';
import { cutOff } from '../../faults/links.ts';
import { freeze, kill, suspendSupervisor } from '../../faults/processes.ts';
import { inSteps } from '../../faults/steps.ts';
import { named, primary, replica, restarted, type Choose } from '../../faults/victims.ts';
import type { Fault } from '../../scenario.ts';
import { SCENARIOS } from '../../scenarios.ts';
import { withSql } from '../../stack/table.ts';
import { copyBlocked, statementLogged } from './migration.ts';

/** Waits until the expected alerts have fired. @returns a sentence for the drill's evidence */
type Fired = () => Promise<string>;

/** A fault, and the alerts that it must cause. Any other alert is a false alarm. */
export interface Cause {
  readonly name: string;
  readonly fires: readonly string[];
  /**
   * Alerts that may legitimately fire too, depending on the fault's duration and recovery order.
   */
  readonly mayFire?: readonly string[];
  /**
   * Checks this fault against the production alert rules, because the fault lasts only seconds.
   * Other faults use sped-up rules, in which seconds count as minutes. List brief faults first.
   * Otherwise, production alerts caused by an earlier, longer fault would still be firing.
   */
  readonly isBrief?: true;
  /**
   * Builds the fault. Most faults are kept in place until `fired` resolves, because the stack would
   * otherwise recover before an alert fires.
   */
  readonly fault: (fired: Fired) => Fault;
}

/** Returns the unmodified fault of the named drill. */
function faultOf(drill: string): Fault {
  const found = SCENARIOS.find(({ name }) => name === drill);
  if (found === undefined) throw new Error(`There is no drill ${drill}.`);
  return found.fault;
}

/** Kills processes, and freezes the supervisor so that it does not restart them. */
const keptDown =
  (...choices: readonly Choose[]) =>
  (fired: Fired): Fault =>
    inSteps(async (stage, steps) => {
      const victims = await Promise.all(choices.map((choose) => choose(stage)));
      {
        using _supervisor = suspendSupervisor((await stage.stack.status()).pid);
        for (const victim of victims) kill(victim, steps);
        steps.saw(await fired());
        steps.did('The supervisor was resumed (SIGCONT).');
      }
      for (const victim of victims) steps.saw(await restarted(stage, victim));
    });

const TABLE = `${DATABASE}.${TABLES.property}`;

const tableLocked = (fired: Fired): Fault =>
  inSteps(async (stage, steps) => {
    await withSql(stage.stack, (await primary(stage)).name, async (sql) => {
      steps.did('A session locked the table on the primary.');
      await sql.query(`LOCK TABLES ${TABLE} READ`);
      steps.saw(await fired());
    });
  });

/**
 * Locks the table's first row. An earlier drill wrote that row, so the lock does not block this
 * drill's clients.
 */
const rowLocked = (fired: Fired): Fault =>
  inSteps(async (stage, steps) => {
    const { name } = await primary(stage);
    const lock = `SELECT id FROM ${TABLE} ORDER BY id LIMIT 1 FOR UPDATE`;
    await withSql(stage.stack, name, (holder) =>
      withSql(stage.stack, name, async (waiter) => {
        await waiter.query('SET SESSION innodb_lock_wait_timeout = 300');
        await holder.query('BEGIN');
        await holder.query(lock);
        steps.did('A transaction locked a row on the primary, and another one waits for it.');
        const hold = async (): Promise<void> => {
          steps.saw(await fired());
          await holder.query('ROLLBACK');
        };
        await Promise.all([waiter.query(lock), hold()]);
      }),
    );
  });

const keylessTable = (fired: Fired): Fault =>
  inSteps(async (stage, steps) => {
    await withSql(stage.stack, (await primary(stage)).name, async (sql) => {
      await sql.query(`CREATE TABLE ${DATABASE}.keyless (n INT)`);
      await sql.query(`INSERT INTO ${DATABASE}.keyless VALUES (0)${', (0)'.repeat(20_000)}`);
      steps.did('A table without a primary key was filled.');
      steps.saw(await fired());
      await sql.query(`DROP TABLE ${DATABASE}.keyless`);
    });
  });

const repositoryLost = (fired: Fired): Fault =>
  inSteps(async ({ own }, steps) => {
    const repository = own?.env['BACKUP_REPOSITORY'];
    if (repository === undefined) throw new Error('This drill needs its own stack with backups.');
    const disk = dirname(repository);
    renameSync(disk, `${disk}-away`);
    writeFileSync(disk, '');
    steps.did("A file replaced the backup repository's parent directory.");
    try {
      steps.saw(await fired());
    } finally {
      rmSync(disk);
      renameSync(`${disk}-away`, disk);
    }
  });

const applierBlocked = (fired: Fired): Fault =>
  inSteps(async (stage, steps) => {
    using _lock = await stopApplying(stage, [(await replica(stage)).name], steps);
    steps.saw(await fired());
  });

const receiverStopped = (fired: Fired): Fault =>
  inSteps(async (stage, steps) => {
    const source = await primary(stage);
    const victim = await replica(stage);
    const backlog = { replica: victim.name, source: source.name, forMs: 3000 };
    await using _paused = await buildBacklog(stage, backlog, steps);
    steps.saw(await fired());
  });

export const CAUSES: readonly Cause[] = [
  {
    name: 'mysql-primary-switchover',
    fires: [],
    isBrief: true,
    fault: () => faultOf('mysql-primary-switchover'),
  },
  {
    name: 'mysql-primary-kill',
    fires: ['HoldfastFailover'],
    isBrief: true,
    fault: () => faultOf('mysql-primary-kill'),
  },
  {
    name: 'a replica is frozen',
    fires: ['HoldfastMemberDown'],
    fault: (fired) => freeze(replica, { meanwhile: [fired] }),
  },
  {
    name: "a lock blocks a replica's applier",
    fires: ['HoldfastReplicationLag'],
    fault: applierBlocked,
  },
  {
    name: "a replica's receiver is stopped while the operator is paused",
    fires: ['HoldfastReplicationStopped', 'HoldfastOperatorPaused'],
    mayFire: ['HoldfastReplicationLag'],
    fault: receiverStopped,
  },
  {
    name: 'a table lock blocks writes',
    fires: ['HoldfastWritesUnavailable'],
    // While a write is blocked, Koa returns 503 to nginx every second, and nginx retries the write.
    // These 503s can fire HoldfastApiErrors before any client sees an error.
    mayFire: ['HoldfastApiErrors'],
    fault: tableLocked,
  },
  { name: 'a transaction holds a row lock', fires: ['HoldfastRowLockHeld'], fault: rowLocked },
  { name: 'a large table has no key', fires: ['HoldfastTableWithoutKey'], fault: keylessTable },
  {
    name: "a lock blocks a migration's copy",
    fires: ['HoldfastMigrationStalled'],
    fault: copyBlocked,
  },
  {
    name: "a migration's source logs a statement",
    fires: ['HoldfastMigrationBroken'],
    fault: statementLogged,
  },
  {
    name: 'the backup repository disappears',
    fires: ['HoldfastBackupFailing'],
    fault: repositoryLost,
  },
  {
    name: 'the primary and a replica stay down',
    fires: [
      'HoldfastWritesUnavailable',
      'HoldfastAdministratorNeeded',
      'HoldfastOperatorInactive',
      'HoldfastMemberDown',
      'HoldfastApiErrors',
    ],
    // Backups fail if they were streaming binlogs from a killed member. Prometheus may also report
    // the supervisor as down, because `keptDown` freezes the supervisor to prevent restarts.
    mayFire: ['HoldfastFailover', 'HoldfastBackupFailing', 'HoldfastInstanceDown'],
    fault: keptDown(primary, replica),
  },
  {
    name: 'the operator stays down',
    fires: ['HoldfastOperatorInactive', 'HoldfastInstanceDown'],
    fault: keptDown(named('operator')),
  },
  {
    name: 'the sync proxies stay down',
    fires: ['HoldfastSyncProxyBypassed'],
    // The supervisor is frozen, and a replica with a direct connection may not keep up.
    mayFire: ['HoldfastInstanceDown', 'HoldfastReplicationLag'],
    fault: keptDown(named('sync-0'), named('sync-1'), named('sync-2')),
  },
  {
    name: 'both gateways stay down',
    fires: ['HoldfastEndpointDown', 'HoldfastInstanceDown'],
    fault: keptDown(named('gateway-0'), named('gateway-1')),
  },
  {
    name: 'an API process is cut off from Redis',
    fires: ['HoldfastCacheUnavailable'],
    fault: (fired) => cutOff({ from: 'web-0', to: ['redis', 'sentinel'], forMs: 0 }, [fired]),
  },
];

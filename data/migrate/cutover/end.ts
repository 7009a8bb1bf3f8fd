import { FOLLOW_DATABASE } from '../../../common/names.ts';
import { endAccess } from '../access/access.ts';
import { releaseSource } from '../access/release.ts';
import { dropCopiedDatabases } from '../copy/databases.ts';
import { CURSOR } from '../cursor.ts';
import { Broken } from '../errors.ts';
import { currentPosition, hasReached } from '../position.ts';
import { MIGRATION, rolesIn, type Migration } from '../state.ts';
import { audit, endPeriod } from './audit.ts';
import { record, seizeApplyLock, type Control, type Row } from './control-lock.ts';
import { fence, fencesOf } from './fence.ts';
import { keepFenced, settle, sideToSettle } from './settle.ts';

/**
 * Ends a migration: cancels it before the cutover, or finishes it afterward.
 * @param onSummary called before the migration's state row is removed, because a retry could not
 * rebuild the summary afterward
 */
export async function endMigration(
  control: Control,
  last: Row,
  onSummary: (summary: string) => Promise<void>,
): Promise<void> {
  const { cluster, source } = control;
  let row = last;
  while (canSettle(control, row.value)) row = await settle(control, row);
  const { phase, databases, wayBack, cutover, wasPromoted = false } = row.value;
  const ending = row.value.ending ?? ((await isDisposable(control, row.value)) ? 'drop' : 'keep');
  row = await record(cluster, row, { ending });

  if (source !== undefined && wasPromoted) {
    await seizeApplyLock(source);
    if (phase === 'promoted') {
      row = await keepFenced(control, source, row);
      await fence(source, databases);
    }
  }
  if (cutover?.stage === 'retiring') await endPeriod(cluster, 'cluster', cutover.equalAt);
  const warnings = row.value.isRestored ? [] : await audit(control, databases);
  const accounts =
    phase === 'promoted' && !row.value.isRestored ? await releaseSource(cluster, source) : [];
  if (ending === 'keep') warnings.push(...(await incompleteTables(control, row.value)));
  if (wasPromoted && wayBack) await source?.query(`DROP DATABASE IF EXISTS ${FOLLOW_DATABASE}`);
  await seizeApplyLock(cluster);
  await CURSOR.clear(cluster);
  if (ending === 'drop') await dropCopiedDatabases(cluster, row.value.id);
  await endAccess(
    cluster.server,
    { held: control, dropAccounts: ending === 'drop' },
    control.signal,
  );
  await onSummary(
    [summaryOf(row.value, source !== undefined), ...accounts, ...warnings].join('\n'),
  );
  await MIGRATION.clear(cluster);
  await cluster.confirm();
}

/** Warns about the tables that an unfinished `migrate recopy` leaves behind. */
async function incompleteTables(
  control: Control,
  { phase, wayBack }: Migration,
): Promise<readonly string[]> {
  const side = control[rolesIn(phase).destination];
  if (side === undefined || (phase === 'promoted' && !wayBack)) return [];
  const { abandoned = [] } = (await CURSOR.read(side))?.value.recopy ?? {};
  return abandoned.map(
    ({ database, name }) =>
      `Warning: ${database}.${name} was being copied again, and is incomplete or missing on the ${side.server.kind}.`,
  );
}

function canSettle(control: Control, migration: Migration): boolean {
  const { phase, cutover, ending } = migration;
  if (cutover === undefined || ending !== undefined) return false;
  // Skip the cutover's last stage, which sets up replication back to the source, since the
  // migration is ending.
  if (phase === 'promoted' && cutover.stage === 'retiring') return false;
  return control[sideToSettle(migration)] !== undefined;
}

/**
 * Whether the databases that were copied to the cluster can be dropped without losing data. They
 * can if the initial copy is unfinished, or if the source is known to have every write that they
 * contain.
 */
async function isDisposable({ cluster, source }: Control, migration: Migration): Promise<boolean> {
  const { phase, databases, isRestored = false } = migration;
  if (phase === 'promoted' || isRestored) return false;
  const cursor = await CURSOR.read(cluster);
  if (cursor === undefined) return phase === 'copying';
  if (source === undefined || (await fencesOf(source, databases)).size < databases.length)
    return false;
  try {
    return hasReached(await currentPosition(source), cursor.value.position);
  } catch (error) {
    if (error instanceof Broken) return false;
    throw error;
  }
}

function summaryOf(migration: Migration, hasSource: boolean): string {
  const { phase, source, ending, cutover, wayBack, isRestored = false } = migration;
  const names = migration.databases.join(', ');
  const lines = [`The migration is ${phase === 'promoted' ? 'finished' : 'canceled'}.`];
  if (ending === 'drop') return `${lines[0]} The cluster's copy of ${names} is dropped.`;
  if (phase !== 'promoted')
    lines.push(
      `The cluster keeps its ${phase === 'copying' ? 'partial ' : ''}copy of ${names}, because ` +
        `it could not confirm that ${source} still has this data. Drop these databases and their ` +
        'accounts, or use them after ALTER USER ... ACCOUNT UNLOCK.',
    );
  if (isRestored) lines.push(`${source} was not contacted.`);
  else if (phase === 'promoted' && (hasSource || !wayBack))
    lines.push(
      `On ${source}, these databases stay read-only: ${names}.` +
        (wayBack ? ' Their events stay disabled.' : ''),
    );
  else if (phase === 'promoted')
    lines.push(
      `Warning: ${source} is unreachable, so only its application accounts are locked, and ` +
        `it was not checked for recent writes. If it returns, run ALTER DATABASE ... READ ONLY = 1 there for ${names}.`,
    );
  if (phase === 'promoted' && migration.broken !== undefined)
    lines.push(`Warning: ${migration.broken}`);
  if (phase !== 'promoted' && cutover !== undefined)
    lines.push(
      'Warning: a cutover was interrupted. On the side that you will use, run ALTER DATABASE ... ' +
        'READ ONLY = 0, and check for locked accounts and disabled events.',
    );
  return lines.join('\n');
}

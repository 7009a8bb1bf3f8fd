import { seriesOf } from '../../common/mysql/series.ts';
import { describeMigration } from '../../data/migrate/describe.ts';
import type { OperatorView } from '../../operator/view.ts';
import { pausedMember, resumeCommand } from '../maintenance/pause/refusal.ts';
import {
  BACKUP_CUT_OFF,
  processProblem,
  backupWarningsOf,
  SAME_SITE_NOTE,
} from '../status/health.ts';
import type { TableRow } from '../status/process.ts';
import type { StatusView } from '../status/view.ts';
import { warningsOf } from '../status/warnings.ts';
import { checkExpiries } from './check-expiry.ts';
import { checkSyncs } from './check-syncs.ts';
import { error, ok, orOk, sentence, warning, type Finding } from './finding.ts';

/* Doctor checks that are derived from the data of `holdfast status`, on either platform. */

const DETAILS =
  'npx holdfast status shows each member, and npx holdfast logs operator the history.';

function judgeSeries(members: OperatorView['members']): readonly Finding[] {
  const series = new Set(members.flatMap(({ version }) => version ?? []).map(seriesOf));
  if (series.size < 2) return [];
  const cause = `The members run MySQL ${[...series].toSorted().join(' and ')}: an upgrade is not finished.`;
  return [warning('mysql', cause, 'Run npx holdfast upgrade-mysql to continue it.')];
}

/** Turns the operator's own diagnosis into findings. */
export function checkOperator(operator: OperatorView | null): readonly Finding[] {
  if (operator === null) {
    const remedy = 'Fix the other findings first. Otherwise read npx holdfast logs operator.';
    return [error('operator', 'No operator responds, so no failover can happen.', remedy)];
  }
  const { paused, primary, decision, members } = operator;
  const { situation = operator.situation ?? 'starting', reason, remedy = DETAILS } = decision ?? {};
  const cause = sentence(`The cluster is ${situation}${reason === undefined ? '' : `: ${reason}`}`);
  const isStandby = decision?.kind === 'standby';
  const level = situation === 'degraded' && (primary !== null || isStandby) ? warning : error;
  const role = isStandby ? 'this site is a standby' : `the primary is ${primary ?? 'changing'}`;
  return [
    paused
      ? warning('operator', 'It is paused, so no failover can happen.', 'Run npx holdfast resume.')
      : ok('operator', 'It responds, and is not paused.'),
    situation === 'healthy'
      ? ok('mysql', `The cluster is healthy, and ${role}.`)
      : level('mysql', cause, sentence(remedy)),
    ...judgeSeries(members),
    ...members.flatMap(checkSyncs),
    ...members.flatMap(({ name, blockers = [], problem }) => [
      ...blockers
        // Skip a write blocker, such as a held lock, if the message about the cluster's health
        // (`cause`) already mentions it.
        .filter((blocker) => !cause.includes(blocker.reason))
        .map((blocker) => warning('mysql', sentence(`${name}: ${blocker.reason}`), blocker.remedy)),
      ...(typeof problem === 'string'
        ? [warning('mysql', sentence(`The repair of ${name} is postponed: ${problem}`), DETAILS)]
        : []),
    ]),
  ];
}

function judgeBackup({ backup }: StatusView): readonly Finding[] {
  if (backup === undefined) return [];
  const guide = 'See "Failures" in docs/guides/backup.md.';
  if (backup === null) return [error('backup', 'The backup process does not respond.', guide)];
  if (!backup.reachesMysql) return [error('backup', sentence(BACKUP_CUT_OFF), guide)];
  if (backup.problem !== null) return [error('backup', sentence(backup.problem), guide)];
  return backup.provenAt === null
    ? [warning('backup', 'There is no verified full backup yet.', 'Run npx holdfast backup.')]
    : [ok('backup', `The last full backup was verified at ${backup.provenAt}.`)];
}

const judgeBackupSpace = ({ backup, shards = [] }: StatusView): readonly Finding[] =>
  [
    ...backupWarningsOf(backup),
    ...shards
      .slice(1)
      .flatMap(({ shard, backupWarnings = [] }) =>
        backupWarnings.map(({ cause, remedy }) => ({ cause: `Shard ${shard}: ${cause}`, remedy })),
      ),
  ].map(({ cause, remedy }) => warning('backup', cause, remedy));

function judgeMigration({ migration }: StatusView): readonly Finding[] {
  if (migration === undefined) return [];
  const { summary, problem, isBroken = false } = describeMigration(migration);
  const cause = `Migration: ${summary}.`;
  if (problem === undefined) return [ok('migration', cause)];
  return [(isBroken ? error : warning)('migration', cause, problem)];
}

/** Checks the additional shards. The other checks cover shard 0. */
const judgeShards = ({ shards = [] }: StatusView): readonly Finding[] =>
  shards.slice(1).map(({ shard, joined, situation, paused, primary, problems }) => {
    const faults = [
      situation !== 'healthy' && (situation ?? 'its operator does not respond'),
      paused && 'its operator is paused',
      ...problems,
    ].filter((fault) => typeof fault === 'string');
    if (faults.length > 0) {
      const level = primary === null || problems.length > 0 ? error : warning;
      const cause = sentence(`Shard ${shard}: ${faults.join('; ')}`);
      return level('shards', cause, `Run npx holdfast status --shard ${shard}.`);
    }
    const remedy = `Run npx holdfast scale shards=${shards.length}.`;
    return joined
      ? ok('shards', `Shard ${shard} is healthy.`)
      : warning('shards', `Adding shard ${shard} is incomplete.`, remedy);
  });

/**
 * Reports local processes that are down or unresponsive. Pods have a separate, more detailed check.
 */
export const checkProcesses = ({ processes }: StatusView): readonly Finding[] =>
  orOk(
    processes
      .filter(({ isPaused }) => !isPaused)
      .filter(({ state, health }) => state !== 'running' || health === 'silent')
      .map(({ name, state, restarts }) =>
        error(
          'processes',
          `${name} is ${state === 'running' ? 'unresponsive' : state}. Restarts: ${restarts}.`,
          `Read npx holdfast logs ${name}.`,
        ),
      ),
    'processes',
    pausedMember(processes)
      ? 'All processes run, except the paused member.'
      : `All ${processes.length} processes run.`,
  );

/** The check and the guide for a problem of each kind of process. The others have self-tests. */
const GUIDES: Partial<Record<TableRow['kind'], readonly [check: string, guide: string]>> = {
  mysql: ['mysql', 'repair.md'],
  reader: ['readers', 'readers.md#repairs'],
};

/** Reports a member that cannot start, an unhealthy reader, or a failed self-test. */
function checkProblem(row: TableRow): readonly Finding[] {
  const { name, kind, problem, inService } = row;
  if (row.isPaused) {
    const cause = `${name} is paused for maintenance. If another member fails, writes stop.`;
    return [warning('mysql', cause, `Bring it back with ${resumeCommand(name)}`)];
  }
  if (problem === undefined && inService !== false) return [];
  const cause = sentence(processProblem(row) ?? name);
  const [check, guide] = GUIDES[kind] ?? ['self-test', 'troubleshooting.md'];
  return [error(check, cause, `Read npx holdfast logs ${name}, and see docs/guides/${guide}.`)];
}

export const checkStatus = (status: StatusView): readonly Finding[] => [
  ...checkOperator(status.operator),
  ...status.processes.flatMap(checkProblem),
  ...Object.entries(warningsOf(status)).flatMap(([check, warnings]) =>
    warnings.map(({ reason, remedy }) => warning(check, reason, remedy)),
  ),
  ...checkExpiries(status),
  ...judgeBackup(status),
  ...(status.builtInBackups ? [ok('backup', SAME_SITE_NOTE)] : []),
  ...judgeBackupSpace(status),
  ...judgeMigration(status),
  ...judgeShards(status),
];

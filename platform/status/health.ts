import { describeProgress } from '../../common/health/member-progress.ts';
import type { BackupWarning } from '../../data/backup/status.ts';
import { whyNotHealthy } from '../maintenance/health.ts';
import { whyPaused } from '../maintenance/pause/refusal.ts';
import type { TableRow } from './process.ts';
import { shortages } from './shortages.ts';
import type { HealthProblem, StatusView } from './view.ts';

/** Describes a process that does not work fully; undefined if it does. */
export function processProblem(row: TableRow): string | undefined {
  const { name, state, health, problem, progress, inService } = row;
  if (row.isPaused) return whyPaused([row]);
  if (problem !== undefined)
    return inService === false
      ? `${name} is withdrawn from service, because it ${problem}`
      : `${name} ${problem}`;
  if (progress !== undefined) return `${name} ${describeProgress(progress)}`;
  if (state === 'stopping') return undefined;
  if (state !== 'running') return `${name} is not running: ${state}`;
  if (health === 'silent') return `${name} does not respond`;
  return inService === false ? `${name} is withdrawn from service, and about to return` : undefined;
}

function mysqlProblem({ operator }: StatusView): readonly [string, string | undefined] {
  if (operator === null) return ['operator', 'the operator is not responding'];
  const { situation = operator.situation ?? 'starting', reason } = operator.decision ?? {};
  if (situation === 'healthy')
    return ['operator', operator.paused ? 'the operator is paused' : undefined];
  return ['mysql', `MySQL is ${situation}${reason === undefined ? '' : `: ${reason}`}`];
}

/** A note on the built-in repository. It does not make an installation unhealthy. */
export const SAME_SITE_NOTE =
  'Backups are on the same site as the database. To survive its loss, set backup.repository.';

export const BACKUP_CUT_OFF = 'backup cannot reach any MySQL member';

/** The warnings about the backups' volumes and retention. They do not make an installation unhealthy. */
export const backupWarningsOf = (backup: StatusView['backup']): readonly BackupWarning[] =>
  [...(backup?.volumes ?? []).map(({ warning }) => warning), backup?.expiry].flatMap(
    (warning) => warning ?? [],
  );

function backupProblem({ backup }: StatusView): string | undefined {
  if (backup === undefined) return undefined;
  if (backup === null) return 'backup does not respond';
  if (!backup.reachesMysql) return BACKUP_CUT_OFF;
  return backup.problem === null ? undefined : `backup fails: ${backup.problem.replace(/\.$/, '')}`;
}

/** Lists the problems of all layers. An installation is healthy only if there are none. */
export function healthProblems(status: StatusView): readonly HealthProblem[] {
  const { processes, virtualIp, shards = [] } = status;
  const all: readonly (readonly [string, string | undefined])[] = [
    mysqlProblem(status),
    ...processes.map((row) => [row.name, processProblem(row)] as const),
    ['backup', backupProblem(status)],
    ['virtual IP', virtualIp?.holder === null ? 'the virtual IP has no holder' : undefined],
    ...shards.slice(1).map(({ shard, situation, problems }) => {
      const faults = [
        ...(situation === 'healthy' ? [] : [situation ?? 'no operator']),
        ...problems,
      ];
      const subject = `shard ${shard}`;
      return [
        subject,
        faults.length === 0 ? undefined : `${subject}: ${faults.join('; ')}`,
      ] as const;
    }),
  ];
  const own = all.flatMap(([subject, text]) => (text === undefined ? [] : [{ subject, text }]));
  return [...own, ...shortages(status)];
}

/**
 * Names the process that is being replaced on purpose, if that explains all of the installation's
 * problems. A failure of any other process, or a diagnosed one of its own, is not planned.
 */
export function plannedRestart(status: StatusView): string | undefined {
  const { operator, processes, shards = [], updating } = status;
  const shard = shards.slice(1).find((one) => one.updating !== undefined);
  const isPlanned = ({ subject, isCritical }: HealthProblem): boolean => {
    if (isCritical !== undefined) return false;
    if (subject === `shard ${shard?.shard}`) return true;
    if (updating === undefined) return false;
    if (subject === 'mysql') return whyNotHealthy(operator, updating) === undefined;
    return (
      subject === updating && processes.find(({ name }) => name === subject)?.problem === undefined
    );
  };
  if (operator?.paused === true || !healthProblems(status).every(isPlanned)) return undefined;
  return updating ?? (shard && `${shard.updating} of shard ${shard.shard}`);
}

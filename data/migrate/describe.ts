import { printable } from '../../common/terminal/printable.ts';
import type { CopyProgress, MigrationStatus, Phase } from './state.ts';

/**
 * A description of a migration for the status, the CLI and the dashboard. Each text is one line.
 */
export interface MigrationText {
  readonly summary: string;
  /** The current problem and its remedy. */
  readonly problem?: string;
  /** Whether the problem lasts until an administrator acts. */
  readonly isBroken?: boolean;
}

const megabytes = (bytes: number): string => Math.round(bytes / 1e6).toLocaleString('en-US');

const progressOf = ({ table, tables, tablesDone, bytes, estimatedBytes }: CopyProgress): string =>
  `${tablesDone} of ${tables} tables, ` +
  `${megabytes(bytes)} of about ${megabytes(Math.max(bytes, estimatedBytes))} MB` +
  (table === '' ? '' : `, now ${table}`);

function summaryOf(status: MigrationStatus): string {
  const { phase, databases, source, shard, wayBack, copy, lagSeconds, broken } = status;
  const what = `${databases.join(', ')} from ${source}${shard === 0 ? '' : ` on shard ${shard}`}`;
  const lag = lagSeconds === null ? 'lag unknown' : `lag ${lagSeconds.toFixed(1)} s`;
  if (phase === 'promoted') {
    const isCurrent = wayBack && broken === null;
    return `promoted ${what}; the source ${isCurrent ? `follows, ${lag}` : 'is not kept current'}`;
  }
  if (broken !== null) return `stopped ${phase} ${what}`;
  if (phase === 'following') return `following ${what}; ${lag}`;
  return `copying ${what}${copy === null ? '' : `; ${progressOf(copy)}`}`;
}

const recopyIn = ({ recopying, copy }: MigrationStatus): string =>
  recopying === undefined
    ? ''
    : `; copying ${recopying.join(', ')} again${copy === null ? '' : `: ${progressOf(copy)}`}`;

const skippedIn = ({ skipped }: MigrationStatus): string =>
  skipped === undefined
    ? ''
    : `; skipped ${skipped.statements} ${skipped.statements === 1 ? 'write' : 'writes'} in ` +
      `statement format to ${skipped.databases.join(', ')} (not migrated)`;

const sentence = (text: string): string => printable(text.replace(/\.?$/, '.'));

/**
 * Takes the error message that stopped a migration, and appends which `holdfast migrate` command to
 * run next. A message that already names such a command is returned unchanged.
 */
export function withRemedy(broken: string, phase: Phase): string {
  if (/holdfast migrate(?! recopy)/.test(broken)) return sentence(broken);
  const end = phase === 'promoted' ? 'finish to give up the way back' : 'cancel to delete the copy';
  return `${sentence(broken)} If you can fix the cause, repeat npx holdfast migrate start. Otherwise run npx holdfast migrate ${end}.`;
}

/**
 * Formats a migration's status for display.
 * @param status null while the replication process has not reported its status
 */
export function describeMigration(status: MigrationStatus | null): MigrationText {
  const log = 'If this lasts, read npx holdfast logs follower.';
  if (status === null)
    return { summary: 'state unknown', problem: `The follower has not reported. ${log}` };
  const { broken, waiting, phase } = status;
  const summary = printable(summaryOf(status) + recopyIn(status) + skippedIn(status));
  if (broken !== null)
    return { summary, problem: `Broken: ${withRemedy(broken, phase)}`, isBroken: true };
  if (waiting === null) return { summary };
  return { summary, problem: `Waiting to retry: ${sentence(waiting)} ${log}` };
}

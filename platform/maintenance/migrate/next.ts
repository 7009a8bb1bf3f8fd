import { isDeepStrictEqual } from 'node:util';
import { withRemedy } from '../../../data/migrate/describe.ts';
import { RESTORED, rolesIn, type Migration } from '../../../data/migrate/state.ts';
import { wait, type Decision } from '../operation.ts';
import type { Outcome } from '../record.ts';
import type { Found } from './observe.ts';
import type { MigrateRequest, RecopyRequest, StartRequest, StepRequest } from './request.ts';

export interface Checkpoint {
  /** The result message, which is reported once any remaining cleanup is done. */
  readonly summary: string;
  /**
   * Whether this request has already attempted a cutover. A failed cutover is not retried
   * automatically, because each attempt pauses application writes.
   */
  readonly hasAttempted: boolean;
  readonly pausedMs: number;
  readonly cutoverError: string;
  readonly repairError: string | undefined;
}

export interface Observed extends Partial<Checkpoint> {
  readonly found?: Found | undefined;
  /** Why the cluster cannot be read. */
  readonly unavailable?: string;
  /** The ID of the online migration for which the source server's credentials are stored. */
  readonly assigned: string | undefined;
  /**
   * Whether the current operation is starting the migration, and has itself stored the source
   * server's credentials. If so, the credentials are kept even though the cluster has no record of
   * the migration yet.
   */
  readonly isStarting: boolean;
  /**
   * Whether an unfinished cutover can be undone by making the source server writable again. Becomes
   * true once the cutover may have made the source read-only. Becomes false once the cutover tries
   * to make the holdfast cluster writable.
   */
  readonly canReopen: boolean;
  readonly hasReopened: boolean;
}

export type MigrateAction = { readonly reason: string } & (
  | { readonly kind: 'check'; readonly request: StartRequest; readonly isStarted?: boolean }
  | { readonly kind: 'preview'; readonly found: Found }
  | { readonly kind: 'recopy'; readonly found: Found; readonly request: RecopyRequest }
  | { readonly kind: 'reopen' | 'forget' }
  | { readonly kind: 'attach' | 'verify' | 'cutover' | 'settle' | 'end'; readonly found: Found }
);
type Next = Decision<MigrateAction>;

const done = (reason: string): Outcome => ({ kind: 'done', reason });
const refuse = (reason: string): Outcome => ({ kind: 'failed', reason, code: 'MIGRATION_REFUSED' });
const command = (step: string): string => `npx holdfast migrate ${step}`;
const endOf = ({ phase }: Migration): string => (phase === 'promoted' ? 'finish' : 'cancel');

const SETTLING = {
  fencing: 'aborting the cutover',
  opening: 'completing the cutover',
  retiring: 'retiring the old side',
};

export function next(request: MigrateRequest, observed: Observed): Next {
  const { step } = request;
  const { found, unavailable, summary, repairError } = observed;
  // A `recover` operation cleans up after an interrupted migration step. If that cleanup fails, end
  // the operation so that it does not block other maintenance. discover() starts another `recover`
  // operation later.
  if (step === 'recover' && repairError !== undefined)
    return {
      kind: 'failed',
      code: 'UNAVAILABLE',
      reason: `A step of the migration is incomplete, and will be retried. ${repairError}`,
    };
  // `start` and `cancel` continue even if the source could not be made writable again. Both
  // commands must work when the source is gone or rejects the stored credentials.
  const mayGoOn = ['start', 'cancel'].includes(step) && repairError !== undefined;
  if (observed.canReopen && !mayGoOn) return { kind: 'reopen', reason: 'reopening the source' };
  if (unavailable !== undefined)
    return observed.hasAttempted && observed.hasReopened
      ? aborted('source', observed)
      : wait(unavailable);
  if (found === undefined && observed.assigned !== undefined && !observed.isStarting)
    return { kind: 'forget', reason: 'removing the stored login' };
  if ('source' in request) return summary === undefined ? toStart(request, found) : done(summary);
  if (found !== undefined && request.preview !== undefined)
    return toPreview(request.preview, found, observed);
  if (found !== undefined) return toContinue(request, found, observed);
  if (['cancel', 'finish', 'recover'].includes(step))
    return done(summary ?? 'No migration is in progress.');
  return refuse(`No migration is in progress. Begin one with ${command('start')}.`);
}

function toPreview(step: 'cutover' | 'back', found: Found, observed: Observed): Next {
  if (observed.summary !== undefined) return done(observed.summary);
  const migration = found.row.value;
  const wouldSwitch =
    step === (migration.phase === 'promoted' ? 'back' : 'cutover') &&
    (obstacleTo(step, migration, observed) ?? whyNotFollowing(step, migration)) === undefined;
  return wouldSwitch ? { kind: 'preview', found, reason: 'reading the accounts' } : done('');
}

function toStart(request: StartRequest, found: Found | undefined): Next {
  if (found === undefined) return { kind: 'check', request, reason: `checking ${request.source}` };
  const migration = found.row.value;
  const { source, databases, wayBack } = migration;
  if (migration.isRestored) return refuse(RESTORED);
  const same = { kind: 'migrate', step: 'start', shard: found.shard, source, databases, wayBack };
  if (isDeepStrictEqual(request, same) && migration.ending === undefined)
    return { kind: 'attach', found, reason: `logging in to ${source}` };
  if (isDeepStrictEqual(request, { ...same, step: 'check' }) && migration.phase === 'following')
    return { kind: 'check', request, isStarted: true, reason: `checking ${source}` };
  return refuse(
    `A migration of ${databases.join(', ')} from ${source} is in progress, ` +
      `${wayBack ? 'with' : 'without'} a way back. Repeat ${command('start')} with the same ` +
      `options to continue it, or end it with ${command(endOf(migration))}.`,
  );
}

function toContinue(request: StepRequest, found: Found, observed: Observed): Next {
  const migration = found.row.value;
  const { step } = request;
  const { phase, cutover, ending } = migration;
  if (step === endOf(migration) || (step === 'recover' && ending !== undefined))
    return { kind: 'end', found, reason: 'ending the migration' };
  const obstacle = obstacleTo(step, migration, observed);
  if (obstacle !== undefined) return refuse(obstacle);

  const hasSwitched =
    step === (phase === 'promoted' ? 'cutover' : 'back') && migration.wasPromoted === true;
  // Writes have already moved to the other server, and only the cleanup of the old server has
  // failed. Report the cutover as successful, because the user must redirect applications now.
  if (hasSwitched && cutover?.stage === 'retiring' && observed.repairError !== undefined)
    return switched(
      migration,
      observed,
      `Retiring the old side failed, and will be retried. ${observed.repairError}`,
    );
  if (cutover !== undefined) return { kind: 'settle', found, reason: SETTLING[cutover.stage] };
  if (hasSwitched) return switched(migration, observed, migration.broken);
  if (observed.hasAttempted) return aborted(rolesIn(phase).origin, observed);
  if (step === 'recover') return switched(migration, observed, migration.broken);
  if (observed.summary !== undefined) return done(observed.summary);
  return toBegin(request, found);
}

function toBegin({ step, recopy }: StepRequest, found: Found): Next {
  const migration = found.row.value;
  // A recopy can remove the cause that has stopped the follower.
  const reason = whyNotFollowing(step, recopy ? { ...migration, broken: undefined } : migration);
  if (reason !== undefined) return refuse(reason);
  if (recopy) return { kind: 'recopy', found, request: recopy, reason: 'looking up the tables' };
  return { kind: step === 'verify' ? 'verify' : 'cutover', found, reason: 'comparing all tables' };
}

function obstacleTo(
  step: StepRequest['step'],
  migration: Migration,
  { assigned }: Observed,
): string | undefined {
  if (migration.isRestored) return RESTORED;
  if (step === 'cancel')
    return (
      'Cannot cancel after the cutover: the cluster may hold the only copy of a write. ' +
      `Run ${command('finish')}${migration.wayBack ? `, or first ${command('back')}` : ''}.`
    );
  if (step === 'finish')
    return `Cannot finish: applications use the source. Run ${command('cutover')}, or ${command('cancel')}.`;
  if (migration.ending !== undefined)
    return `The migration is ending. Run ${command(endOf(migration))}.`;
  if (assigned !== migration.id)
    return `The source's login is not stored. Repeat ${command('start')}.`;
  return undefined;
}

function whyNotFollowing(
  step: StepRequest['step'],
  { phase, wayBack, broken }: Migration,
): string | undefined {
  if (step === 'back' && phase !== 'promoted') return 'Cannot go back: there has been no cutover.';
  if (phase === 'promoted' && !wayBack)
    return `The source is not kept current: this migration has no way back. End it with ${command('finish')}.`;
  if (broken !== undefined) return `The migration has stopped: ${withRemedy(broken, phase)}`;
  if (phase === 'copying') return `The copy is not complete. Check ${command('status')}.`;
  return undefined;
}

function switched(
  { phase }: Migration,
  { pausedMs }: Observed,
  warning: string | undefined,
): Outcome {
  const { origin, destination } = rolesIn(phase);
  const pause = pausedMs === undefined ? '' : ` Writes were paused for ${Math.ceil(pausedMs)} ms.`;
  const text = `The ${origin} accepts writes, and the ${destination} does not.${pause}`;
  return done(warning === undefined ? text : `${text}\nWarning: ${warning}`);
}

const aborted = (origin: string, { cutoverError = 'It was interrupted' }: Observed): Outcome =>
  refuse(
    `The cutover was aborted, and the ${origin} accepts writes. ${cutoverError.replace(/\.$/, '')}.\n` +
      'Resolve the cause if it persists, and run the command again.',
  );

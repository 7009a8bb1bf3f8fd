import { count, subtract } from '../../common/gtid/set.ts';
import type { Decision, Situation } from '../decide/decision.ts';
import type { MemberObservation } from '../decide/observation.ts';
import { lastPrimary } from '../decide/roles.ts';
import { ENLARGE, formatBytes } from '../volumes/report.ts';
import type { Diagnosis, MemberDiagnosis } from './diagnosis.ts';
import { command, counted } from './text.ts';

/**
 * A replica with this much lag makes the cluster `degraded`, because a failover would have to wait
 * for the replica to catch up.
 */
const DEGRADED_LAG_SECONDS = 5;
/** A relay log sync that lasts this long also makes the cluster `degraded`. */
const DEGRADED_SYNC_SECONDS = 5;

/** The state of the cluster as the status shows it. */
export interface Summary {
  /** `blocked`: there is a primary, but writes wait or fail there. */
  readonly situation: Situation | 'blocked';
  readonly reason: string;
  readonly remedy?: string;
  /**
   * How long `situation` has lasted. Set only if blocked writes or a replica's problem made the
   * summary override the operator's own classification with `blocked` or `degraded`.
   */
  readonly seconds?: number;
}

/** The input of {@link summarize}. */
export interface Findings {
  readonly members: readonly MemberObservation[];
  readonly diagnosis: Diagnosis;
  readonly paused: boolean;
}

interface Note {
  readonly reason: string;
  readonly remedy?: string;
  readonly seconds?: number;
}

/**
 * Builds the summary that the status shows. Combines the operator's last decision with the
 * diagnosis of replication lag and blocked writes, which the decision does not take into account.
 * Has no side effects.
 */
export function summarize(decision: Decision, { members, diagnosis, paused }: Findings): Summary {
  const primary = lastPrimary(members);
  const blocked = primary === undefined ? [] : writeNotes(primary, diagnosis.get(primary.name));
  const isHealthy = decision.situation === 'healthy';
  const replicas = members
    .filter((member) => member !== primary && member.contact.kind === 'answers')
    .flatMap((member) => replicaNotes(member, diagnosis.get(member.name), isHealthy));
  const volumes = [...diagnosis].flatMap(volumeNotes);
  const degrading = [...replicas, ...volumes];
  const notes: readonly Note[] = [
    ...blocked,
    ...(isHealthy && blocked.length + degrading.length > 0 ? [] : [decision]),
    ...degrading,
    ...(paused ? pausedNotes(decision, primary) : []),
  ];
  const remedy = [...new Set(notes.flatMap((note) => note.remedy ?? []))].join(' ');
  // Report `blocked` only if the operator classified the cluster as `healthy`, `degraded` or
  // `suspected`. Every other classification already explains why writes fail.
  const isServing = isHealthy || ['degraded', 'suspected'].includes(decision.situation);
  const situation =
    isServing && blocked.length > 0
      ? 'blocked'
      : isHealthy && degrading.length > 0
        ? 'degraded'
        : decision.situation;
  const causes = blocked.length > 0 ? blocked : replicas;
  const seconds = Math.max(0, ...causes.map((note) => note.seconds ?? 0));
  return {
    situation,
    ...(situation === decision.situation ? {} : { seconds }),
    reason: notes.map(({ reason }) => reason).join('; '),
    ...(remedy === '' ? {} : { remedy }),
  };
}

const volumeNotes = ([name, { volume }]: readonly [string, MemberDiagnosis]): readonly Note[] =>
  volume?.state === 'critical'
    ? [
        {
          reason: `the volume of ${name} has only ${formatBytes(volume.freeBytes)} free`,
          remedy: ENLARGE,
        },
      ]
    : [];

const isBehind = ({ lagSeconds }: MemberDiagnosis): boolean => lagSeconds >= DEGRADED_LAG_SECONDS;

/**
 * Describes the first condition that blocks a member's writes or replication applier. The other
 * conditions are only counted here, because another part of the status lists them all.
 */
function blockerNotes(subject: string, { blockers }: MemberDiagnosis): readonly Note[] {
  const [first, ...others] = blockers;
  if (first === undefined) return [];
  const waiting = first.waiting === 0 ? '' : `, with ${counted(first.waiting, 'session')} waiting`;
  const more = others.length === 0 ? '' : ` (and ${counted(others.length, 'more cause')})`;
  const { reason, remedy, seconds } = first;
  return [{ reason: `${subject}: ${reason}${waiting}${more}`, remedy, seconds }];
}

const writeNotes = (
  { name }: MemberObservation,
  diagnosis: MemberDiagnosis | undefined,
): readonly Note[] =>
  diagnosis === undefined ? [] : blockerNotes(`writes on ${name} are blocked`, diagnosis);

function replicaNotes(
  { name, status }: MemberObservation,
  diagnosis: MemberDiagnosis | undefined,
  isHealthy: boolean,
): readonly Note[] {
  if (diagnosis === undefined || status === undefined) return [];
  const { lagSeconds, applying } = diagnosis;
  const left = count(subtract(status.received, status.executed));
  // Mention the transaction that the replica is applying only if the replica lags or the cluster is
  // unhealthy. Otherwise, taking a few seconds to apply a transaction is normal.
  const isNotable = left > 0 && (!isHealthy || isBehind(diagnosis));
  const facts = [
    ...(status.isMarkedErrant ? ['is marked errant'] : []),
    ...(isBehind(diagnosis) ? [`has a replication lag of ${Math.floor(lagSeconds)} s`] : []),
    ...(applying === null || !isNotable
      ? []
      : [`${applying.text}, with ${counted(left, 'transaction')} left`]),
  ];
  const reason = `${name} ${facts.join(' and ')}`;
  return [
    ...(facts.length === 0 ? [] : [{ reason, seconds: lagSeconds }]),
    ...blockerNotes(`the applier of ${name} is blocked`, diagnosis),
    ...syncNotes(name, diagnosis),
  ];
}

/** Reports a hung sync. It need not cause lag, because mysqld keeps receiving during it. */
function syncNotes(name: string, { relayLogSync }: MemberDiagnosis): readonly Note[] {
  const seconds = Math.floor((relayLogSync?.syncingMs ?? 0) / 1000);
  if (seconds < DEGRADED_SYNC_SECONDS) return [];
  const reason = `${name} has been syncing its relay log for ${seconds} s, and acknowledges nothing meanwhile`;
  return [{ reason, remedy: `Check the disk of ${name}.`, seconds }];
}

/** Explains that the operator has decided on an action, but does not take it while paused. */
function pausedNotes({ kind }: Decision, primary: MemberObservation | undefined): readonly Note[] {
  if (!['failover', 'repair', 'first-start'].includes(kind)) return [];
  const { name, status, contact } = primary ?? {};
  const closed =
    contact?.kind !== 'answers'
      ? []
      : [...(status?.readOnly ? ['read_only'] : []), ...(status?.offline ? ['offline_mode'] : [])];
  return [
    ...closed.map((variable) => ({ reason: `${variable} is ON on ${name}` })),
    { reason: 'the operator is paused', remedy: `To resume it: ${command('resume')}.` },
  ];
}

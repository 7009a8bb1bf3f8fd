import type { Space } from '../decide/purge.ts';

/** What uses a volume, in bytes. */
export interface Usage {
  /** InnoDB's tablespaces, including the undo logs. */
  readonly data: number;
  readonly binaryLogs: number;
  readonly relayLogs: number;
  /** The redo log, temporary files, the reserve, what repairs have kept, and foreign files. */
  readonly other: number;
}

/** A member's volume in the status. */
export interface VolumeReport {
  readonly sizeBytes: number;
  readonly freeBytes: number;
  /** `low`: purging binary logs cannot free enough. `critical`: the volume is almost full. */
  readonly state: 'ok' | 'low' | 'critical';
  /** Null in the state `ok`. */
  readonly usage: Usage | null;
  readonly warning: { readonly reason: string; readonly remedy: string } | null;
}

/** The sizes that MySQL last reported for a member. */
export interface Survey extends Omit<Usage, 'other'> {
  /** The largest tablespaces, largest first. */
  readonly largest: readonly { readonly name: string; readonly bytes: number }[];
  /** Why binary logs that should be purged are not. */
  readonly obstacle: string | undefined;
}

const GIB = 2 ** 30;

/** The share of a volume that must be free, or taken by binary logs, to raise no warning. */
export const LOW_SHARE = 1 / 5;

export const ENLARGE =
  'Enlarge the volume (on Kubernetes with mysql.storage.growTo), or delete other files on it.';

export const formatBytes = (bytes: number): string =>
  bytes < 10 * GIB ? `${Math.round(bytes / 2 ** 20)} MiB` : `${Math.round(bytes / GIB)} GiB`;

/** Judges a member's volume. Pure. */
export function reportVolume(member: string, space: Space, survey: Survey): VolumeReport {
  const { size, free } = space;
  const { data, binaryLogs, relayLogs, obstacle } = survey;
  const measured = { sizeBytes: size, freeBytes: free };
  // A large shared disk is no concern while the data could double on it.
  const needed = Math.min(size * LOW_SHARE, Math.max(data, GIB));
  const isCritical = free < needed / 4;
  if (free + binaryLogs >= needed && obstacle === undefined && !isCritical)
    return { ...measured, state: 'ok', usage: null, warning: null };
  const other = Math.max(0, size - free - data - binaryLogs - relayLogs);
  const usage = { data, binaryLogs, relayLogs, other };
  const reason =
    `${describeSpace(member, space)}: ` +
    describeUsage(usage, survey) +
    (obstacle === undefined ? '.' : `. Binary logs cannot be purged: ${obstacle}.`);
  const remedy =
    `${ENLARGE} While writes still work, DROP TABLE and TRUNCATE TABLE also free space, ` +
    'but DELETE does not. See docs/guides/repair.md#disk-space.';
  return {
    ...measured,
    state: isCritical ? 'critical' : 'low',
    usage,
    warning: { reason, remedy },
  };
}

/** The warning about a volume whose contents MySQL has not reported yet. */
export const unmeasuredWarning = (member: string, space: Space): VolumeReport['warning'] => ({
  reason: `${describeSpace(member, space)}.`,
  remedy: ENLARGE,
});

const describeSpace = (member: string, { free, size }: Space): string =>
  `The volume of ${member} has ${formatBytes(free)} of ${formatBytes(size)} free`;

function describeUsage({ data, binaryLogs, relayLogs, other }: Usage, { largest }: Survey): string {
  const tables = largest.map(({ name, bytes }) => `${name} ${formatBytes(bytes)}`).join(', ');
  return (
    `data takes ${formatBytes(data)}${tables === '' ? '' : ` (${tables})`}, ` +
    `binary logs ${formatBytes(binaryLogs)}, relay logs ${formatBytes(relayLogs)}, ` +
    `and other files ${formatBytes(other)}`
  );
}

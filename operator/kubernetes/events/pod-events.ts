import { entryOf } from '../../../common/history/classify.ts';
import type { HISTORY_EVENTS } from '../../../common/history/codes.ts';
import type { HistoryEntry } from '../../../common/history/entry.ts';
import type { Pod } from '../../../common/kubernetes-client/api.ts';

/** A pod's first Ready condition is false, and dates from about its start, ms. */
const STARTING_MS = 5000;

const msOf = (time: Date | string | undefined): number => new Date(time ?? NaN).getTime();

/**
 * Derives the last events of a pod from its object. They have Kubernetes' own timestamps, so a new
 * leader also records what happened while there was none, and records nothing twice.
 */
export function podEvents({ metadata, status }: Pod): readonly HistoryEntry[] {
  const { name, creationTimestamp, deletionTimestamp, deletionGracePeriodSeconds = 0 } = metadata;
  const event = (ms: number, code: keyof typeof HISTORY_EVENTS, text: string): HistoryEntry[] => {
    if (Number.isNaN(ms)) return [];
    const at = new Date(ms).toISOString();
    const level = code === 'POD_NOT_READY' && ({ isWarning: true } as const);
    return [entryOf(name, { at, code, text: `${name} ${text}`, ...level })];
  };
  const created = event(msOf(creationTimestamp), 'POD_CREATED', 'was created');
  if (deletionTimestamp !== undefined) {
    const deletedAt = msOf(deletionTimestamp) - deletionGracePeriodSeconds * 1000;
    return [...created, ...event(deletedAt, 'POD_DELETED', 'was deleted')];
  }

  const containers = [
    // An init container that exits with 0 has done its job.
    ...(status?.initContainerStatuses ?? []).filter(({ restartCount }) => restartCount > 0),
    ...(status?.containerStatuses ?? []),
  ];
  const exits = containers.flatMap(({ name: container, lastState }) => {
    const { finishedAt, exitCode, reason } = lastState?.terminated ?? {};
    const text = `container ${container} exited with code ${exitCode}`;
    return event(msOf(finishedAt), 'CONTAINER_EXITED', reason ? `${text} (${reason})` : text);
  });

  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const changedAt = msOf(ready?.lastTransitionTime);
  if (ready?.status === 'True')
    return [...created, ...exits, ...event(changedAt, 'POD_READY', 'is ready')];
  const wasReady = changedAt - msOf(status?.startTime) > STARTING_MS;
  return [
    ...created,
    ...exits,
    ...(wasReady ? event(changedAt, 'POD_NOT_READY', 'is not ready') : []),
  ];
}

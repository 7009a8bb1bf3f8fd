import type { Condition, Status } from './resource.ts';

/* Derives the Kubernetes Events of a resource from what has changed. Pure. */

export interface ResourceEvent {
  readonly type: 'Normal' | 'Warning';
  readonly reason: string;
  readonly message: string;
}

/** The primary of each shard that has one, by namespace. */
export type Primaries = ReadonlyMap<string, string>;

const normal = (reason: string, message: string): ResourceEvent => ({
  type: 'Normal',
  reason,
  message,
});

const warning = (reason: string, message: string): ResourceEvent => ({
  type: 'Warning',
  reason,
  message,
});

const explained = ({ reason, message }: Condition): string => `${reason}: ${message}`;

/** `Reconciling` and the end of `Stalled` are absent, because `Ready` reports the same. */
const TRANSITIONS: Readonly<Record<string, (condition: Condition) => ResourceEvent>> = {
  'Ready=True': ({ observedGeneration }) =>
    normal('Ready', `Generation ${observedGeneration} of the spec is rolled out`),
  'Ready=False': (one) => normal('NotReady', explained(one)),
  'Available=True': () => normal('Available', 'MySQL accepts connections'),
  'Available=False': ({ message }) => warning('Unavailable', message),
  'Degraded=True': ({ message }) => warning('Degraded', message),
  'Degraded=False': () => normal('Healthy', 'The operator reports no problem'),
  'BackupsCurrent=True': () => normal('BackupsCurrent', 'Point-in-time recovery is available'),
  'BackupsCurrent=False': ({ message }) => warning('BackupsNotCurrent', message),
};

const conditionIn = (status: Partial<Status>, type: string): Condition | undefined =>
  status.conditions?.find((one) => one.type === type);

function* refusal(last: Partial<Status>, next: Status): Generator<ResourceEvent> {
  const [was, is] = [conditionIn(last, 'Stalled'), conditionIn(next, 'Stalled')];
  if (is?.status !== 'True') return;
  if (was?.message !== is.message || was.observedGeneration !== is.observedGeneration)
    yield warning('ChangeRefused', explained(is));
}

/** A condition's first value is no transition, so a new installation causes no warnings. */
function* transitions(last: Partial<Status>, next: Status): Generator<ResourceEvent> {
  const isRefused = conditionIn(next, 'Stalled')?.status === 'True';
  for (const condition of next.conditions) {
    const { type, status } = condition;
    const eventOf = TRANSITIONS[`${type}=${status}`];
    const hasChanged = (conditionIn(last, type)?.status ?? status) !== status;
    if (eventOf && hasChanged && !(type === 'Ready' && isRefused)) yield eventOf(condition);
  }
}

/** The events of a status that replaces `last`. */
export function statusEvents(last: Partial<Status>, next: Status): readonly ResourceEvent[] {
  const events = [...refusal(last, next), ...transitions(last, next)];
  if (next.lastBackup === undefined || next.lastBackup <= (last.lastBackup ?? '')) return events;
  return [...events, normal('BackupVerified', `The full backup of ${next.lastBackup} is verified`)];
}

/** @param last the last known primaries, which outlast a time without one */
export const primaryEvents = (last: Primaries, next: Primaries): readonly ResourceEvent[] =>
  [...next].flatMap(([namespace, primary]) => {
    const was = last.get(namespace) ?? primary;
    const remedy = `For the cause, run kubectl holdfast -n ${namespace} events`;
    const message = `The primary has changed from ${was} to ${primary}. ${remedy}`;
    return was === primary ? [] : [normal('PrimaryChanged', message)];
  });

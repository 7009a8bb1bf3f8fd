import { CLUSTER_USERS } from '../../operator/diagnose/sample.ts';
import { counted } from '../../operator/diagnose/text.ts';
import { queuesOf } from './lock-waits.ts';
import type { LockWait, SessionView } from './view.ts';

/** Sessions that are listed under one heading. */
export interface Group {
  readonly heading: string;
  readonly sessions: readonly SessionView[];
  /** The session that an administrator may want to kill. */
  readonly blocker?: SessionView;
}

const lockName = ({ lock, object }: LockWait): string => {
  if (lock === 'named') return `the named lock ${object}`;
  return `a ${lock} lock${object === null ? '' : ` on ${object}`}`;
};

/** Each session at the head of a queue, followed by all that wait for it. */
function queuesOn(sessions: readonly SessionView[]): readonly Group[] {
  const waiters = sessions.filter(({ waitsFor }) => waitsFor !== null);
  const queueBehind = queuesOf(
    waiters.flatMap(({ thread, waitsFor }) => (waitsFor ? [[thread ?? 0, waitsFor] as const] : [])),
  );
  const heads = sessions.filter(({ blocks, waitsFor }) => blocks > 0 && waitsFor === null);
  return heads.map((head) => {
    const { member, thread, blocks, user } = head;
    const queue = queueBehind(thread ?? 0);
    const behind = waiters.filter((one) => queue.has(one.thread ?? 0));
    const first = behind.find((one) => one.waitsFor?.holders.includes(thread ?? 0))?.waitsFor;
    return {
      heading: `${member} ${thread} blocks ${counted(blocks, 'session')} with ${first ? lockName(first) : 'a lock'}`,
      sessions: [head, ...behind],
      ...(!CLUSTER_USERS.includes(user) && { blocker: head }),
    };
  });
}

/** The queues for locks, longest first. */
export function blockingGroups(sessions: readonly SessionView[]): readonly Group[] {
  const byMember = Map.groupBy(sessions, ({ shard, member }) => `${shard} ${member}`);
  return [...byMember.values()]
    .flatMap(queuesOn)
    .toSorted((a, b) => b.sessions.length - a.sessions.length);
}

const HEADINGS = { close: 'Closed at a failover', abort: 'Error 1213 at a failover' } as const;

/** The sessions with this outcome, by reason. */
export function failoverGroups(
  sessions: readonly SessionView[],
  outcome: keyof typeof HEADINGS,
): readonly Group[] {
  const affected = sessions.filter(({ failover }) => failover?.outcome === outcome);
  return [...Map.groupBy(affected, ({ failover }) => failover?.reason)]
    .map(([reason, own]) => ({ heading: `${HEADINGS[outcome]}: ${reason}`, sessions: own }))
    .toSorted((a, b) => b.sessions.length - a.sessions.length);
}

function activityOf({ waitsFor, state, inTransaction }: SessionView): string {
  if (waitsFor?.holders.includes(0) === true)
    return 'Waiting for a transaction without a session (see XA RECOVER)';
  if (waitsFor !== null) return 'Waiting for a lock';
  if (state === 'held') return 'Held in the gateway';
  if (state === 'binlog') return 'Streaming the binary log';
  if (state === 'running') return 'Running';
  return inTransaction ? 'Idle in a transaction' : 'Idle';
}

/** Sessions by what they do. */
export const activityGroups = (sessions: readonly SessionView[]): readonly Group[] =>
  [...Map.groupBy(sessions, activityOf)].map(([heading, own]) => ({ heading, sessions: own }));

import { FULL_BYTES } from '../../common/mysql/reserve-request.ts';
import { DATABASE } from '../../common/names.ts';
import { ENLARGE } from '../volumes/report.ts';
import {
  CLUSTER_USERS,
  COMMIT_STATES,
  WRITE_EXCLUDING,
  type MetadataLock,
  type Sample,
  type SessionInfo,
} from './sample.ts';
import { command, counted, printable, statementKind } from './text.ts';
import { objectOf, queueBehind, tablesWrittenBy, waitsIn, type Wait } from './waits.ts';

/** The kinds of {@link Blocker}. `docs/reference/status.md` has a table of them. */
export const BLOCKER_KINDS = [
  'global-read-lock',
  'table-lock',
  'metadata-lock',
  'row-lock',
  'commit',
  'connections',
  'disk',
  'read-only',
] as const;

/** Something that blocks writes on the primary, or the applier on a replica. */
export interface Blocker {
  readonly kind: (typeof BLOCKER_KINDS)[number];
  /** The connection ID of the session that is responsible, if there is one. */
  readonly session: number | null;
  /** The number of sessions that are waiting because of this blocker. */
  readonly waiting: number;
  readonly reason: string;
  readonly remedy: string;
}

/** A possible {@link Blocker}, which is reported if it persists across samples. */
export interface Suspect extends Blocker {
  /** Identifies the same cause across samples. */
  readonly key: string;
  /** Whether the suspect blocks an applier worker. */
  readonly blocksApplier: boolean;
}

/** A sample, with the name and the free disk space of its member. */
export interface MemberSample extends Sample {
  readonly member: string;
  readonly freeBytes: number;
}

/** Finds every condition in a sample that blocks a write, or would block the next one. Pure. */
export const suspectsIn = (sample: MemberSample): readonly Suspect[] => [
  ...fullDisk(sample),
  ...lockHolders(sample),
  ...stuckCommits(sample),
  ...connectionLimit(sample),
  ...readOnlySettings(sample),
];

const NO_SESSION = { session: null, waiting: 0, blocksApplier: false } as const;

const isGlobalReadLock = ({ scope, type }: MetadataLock): boolean =>
  scope === 'GLOBAL' && type === 'SHARED';

/**
 * Finds the sessions at the head of a lock wait chain. Such a session waits for no lock itself, but
 * holds a lock that makes others wait or would block the next write.
 */
function lockHolders(sample: MemberSample): readonly Suspect[] {
  const waits = waitsIn(sample);
  const waiters = new Set(waits.map(({ waiter }) => waiter));
  const excluding = sample.locks.filter(
    (lock) =>
      lock.status === 'GRANTED' && (isGlobalReadLock(lock) || WRITE_EXCLUDING.includes(lock.type)),
  );
  const holders = new Set([
    ...excluding.map(({ session }) => session),
    ...waits.map(({ holder }) => holder),
  ]);
  return [...holders]
    .filter((holder) => !waiters.has(holder))
    .map((holder) =>
      lockHolder(sample, {
        holder,
        waits,
        excluding: excluding.filter(({ session }) => session === holder),
      }),
    )
    .toSorted((a, b) => b.waiting - a.waiting);
}

interface Holding {
  readonly holder: number;
  readonly waits: readonly Wait[];
  /** The metadata locks of the session `holder` that block writes. */
  readonly excluding: readonly MetadataLock[];
}

function lockHolder(sample: MemberSample, holding: Holding): Suspect {
  const { holder, waits } = holding;
  const queue = queueBehind(holder, waits);
  const [kind, held] = heldBy(sample, holding);
  const transaction = sample.transactions.find(
    ({ id, session }) =>
      session === holder && sample.rowLockWaits.some((wait) => wait.holder === id),
  );
  // An applier worker that waits for another worker is ordinary lag, so it is not reported as
  // blocked.
  const workers = sample.workers.map(({ session }) => session);
  const blocksApplier = !workers.includes(holder) && workers.some((worker) => queue.has(worker));
  // Track row locks by transaction, so that a session with many short transactions is not reported
  // as a blocker.
  const key = kind === 'row-lock' ? rowLockKey(transaction?.id ?? '') : `${kind} ${holder} ${held}`;
  const common = { kind, key, waiting: queue.size, blocksApplier };
  if (holder === 0) {
    return {
      ...common,
      session: null,
      reason: `a transaction without a session holds ${held}`,
      // An administrator cannot end a prepared transaction on a replica.
      remedy: blocksApplier
        ? 'Wait. If it is a prepared XA transaction, the operator re-seeds this replica.'
        : 'If XA RECOVER lists it, end it with XA COMMIT or XA ROLLBACK. Otherwise it is being ' +
          'rolled back.',
    };
  }
  const session = sample.sessions.find(({ id }) => id === holder);
  return {
    ...common,
    session: holder,
    reason: `${describe(holder, sample)} holds ${held}`,
    remedy:
      session?.command === 'Killed' || CLUSTER_USERS.includes(session?.user ?? '')
        ? 'Wait until it has finished or rolled back.'
        : `To kill session ${holder}: ${command(`kill ${sample.member} ${holder}`)}.`,
  };
}

/** The {@link Suspect.key} of a transaction's row locks. */
export const rowLockKey = (transaction: string): string => `row-lock ${transaction}`;

function heldBy(
  sample: Sample,
  { holder, waits, excluding }: Holding,
): readonly [kind: Blocker['kind'], text: string] {
  if (excluding.some(isGlobalReadLock)) {
    return ['global-read-lock', 'the global read lock (FLUSH TABLES WITH READ LOCK)'];
  }
  const tables = excluding.map(objectOf);
  if (tables.length > 0) return ['table-lock', `a table lock on ${some(tables)}`];
  const direct = waits.filter((wait) => wait.holder === holder);
  const objects = direct.flatMap(({ lock }) => (lock === undefined ? [] : objectOf(lock)));
  if (objects.length > 0) return ['metadata-lock', `a metadata lock on ${some(objects)}`];
  const written = direct.flatMap(({ waiter }) => tablesWrittenBy(waiter, sample));
  const own = tablesWrittenBy(holder, sample);
  const shared = written.filter((table) => own.length === 0 || own.includes(table));
  return ['row-lock', shared.length === 0 ? 'row locks' : `row locks in ${some(shared)}`];
}

/** The first few names of a list that may be long. */
export function some(names: readonly string[]): string {
  const distinct = [...new Set(names)].toSorted();
  const more = distinct.length > 3 ? ` and ${distinct.length - 3} more` : '';
  return `${distinct.slice(0, 3).join(', ')}${more}`;
}

/** Such as `app@10.0.0.7`. */
export const accountOf = ({ user, host }: SessionInfo): string =>
  printable(`${user}@${host.replace(/:\d+$/, '')}`);

/** Describes a session: `session 42 (app@10.0.0.7, idle for 12 s, in a transaction for 15 s)`. */
function describe(id: number, { sessions, transactions }: Sample): string {
  const session = sessions.find((one) => one.id === id);
  if (session === undefined) return `session ${id}`;
  const transaction = transactions.find((one) => one.session === id);
  const doing =
    session.command === 'Sleep' ? 'idle' : `running ${statementKind(session.sql) ?? 'a statement'}`;
  const facts = [
    accountOf(session),
    `${doing} for ${session.seconds} s`,
    ...(transaction === undefined ? [] : [`in a transaction for ${transaction.seconds} s`]),
  ];
  return `session ${id} (${facts.join(', ')})`;
}

/**
 * Reports slow commits, and names the largest. Commits are written in order, so one that is large
 * or unacknowledged holds up all later ones.
 */
function stuckCommits(sample: MemberSample): readonly Suspect[] {
  const { committing, executed, sessions, transactions } = sample;
  if (committing === 0) return [];
  const inCommit = sessions.filter(({ state }) => COMMIT_STATES.includes(state ?? ''));
  const [largest] = transactions
    .filter(({ session }) => inCommit.some(({ id }) => id === session))
    .toSorted((a, b) => b.rowsModified - a.rowsModified);
  const states = new Set(inCommit.map(({ state }) => state));
  const awaited = states.has('Waiting for semi-sync ACK from replica')
    ? "a replica's acknowledgment"
    : 'the disk';
  const who =
    largest === undefined
      ? ''
      : `; the largest, of ${counted(largest.rowsModified, 'row')}, is that of ` +
        describe(largest.session, sample);
  return [
    {
      // A cause of blocked writes is reported only if its `key` stays the same across samples.
      // Including the executed GTID set in the key means that commits are reported as stuck only if
      // none finishes between the samples.
      kind: 'commit',
      key: `commit ${executed}`,
      session: largest?.session ?? null,
      waiting: committing,
      blocksApplier: false,
      reason: `commits wait for ${awaited}${who}`,
      remedy:
        'Wait for a large commit to finish: KILL cannot interrupt it. Otherwise check the ' +
        'replicas, the network and the free disk space.',
    },
  ];
}

/**
 * Names the full disks as the cause of stuck commits. A replica with a full disk acknowledges nothing.
 * @param full the members whose disk is full
 */
export function blameFullDisks<T extends Blocker>(blocker: T, full: readonly string[]): T {
  if (blocker.kind !== 'commit' || full.length === 0) return blocker;
  const reason = `commits wait while the disk of ${full.join(' and of ')} is full`;
  return { ...blocker, session: null, reason, remedy: ENLARGE };
}

function connectionLimit(sample: MemberSample): readonly Suspect[] {
  const { member, connections, maxConnections, sessions } = sample;
  if (connections < maxConnections) return [];
  const [most = []] = [...Map.groupBy(sessions, accountOf).values()].toSorted(
    (a, b) => b.length - a.length,
  );
  const idle = most
    .filter((one) => one.command === 'Sleep')
    .toSorted((a, b) => b.seconds - a.seconds);
  const first = most[0];
  const session = idle[0]?.id ?? null;
  const who =
    first === undefined
      ? ''
      : `; ${accountOf(first)} has ${counted(most.length, 'connection')}, ${idle.length} idle`;
  const kill =
    session === null
      ? ''
      : ` To kill the longest-idle connection: ${command(`kill ${member} ${session}`)}.`;
  return [
    {
      ...NO_SESSION,
      kind: 'connections',
      key: 'connections',
      session,
      reason: `max_connections (${maxConnections}) is reached, so new clients are refused${who}`,
      remedy: `Close connections in that client, or reduce its pool.${kill}`,
    },
  ];
}

function fullDisk(sample: MemberSample): readonly Suspect[] {
  const { member, diskError, freeBytes, waitingForSpace } = sample;
  const [reason] = [
    ...(diskError === null ? [] : [`its disk is full (${diskError} in its error log)`]),
    ...(freeBytes < FULL_BYTES ? ['its disk is full'] : []),
    ...(waitingForSpace > 0 ? ['its disk was full, and MySQL retries once a minute'] : []),
  ];
  if (reason === undefined) return [];
  const remedy = `Free space on the volume of ${member}, or enlarge it.`;
  return [{ ...NO_SESSION, kind: 'disk', key: 'disk', blocksApplier: true, reason, remedy }];
}

const readOnlySettings = ({ transactionsReadOnly, schemaReadOnly }: Sample): readonly Suspect[] =>
  [
    ...(transactionsReadOnly
      ? [
          {
            reason: 'transaction_read_only is ON, so new sessions cannot write',
            remedy: 'As root, run SET ROLE ALL; SET GLOBAL transaction_read_only = OFF.',
          },
        ]
      : []),
    ...(schemaReadOnly
      ? [
          {
            reason: `the database ${DATABASE} is READ ONLY`,
            remedy: `Run ALTER DATABASE ${DATABASE} READ ONLY = 0.`,
          },
        ]
      : []),
  ].map((texts) => ({ ...NO_SESSION, ...texts, kind: 'read-only', key: texts.reason }));

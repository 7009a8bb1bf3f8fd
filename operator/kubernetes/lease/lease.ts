/** The lease's intervals and timeouts, ms. */
export const LEASE_MS = {
  /** Another operator may take the lease once it has not changed for this long. */
  duration: 3000,
  /** Interval between renewals. */
  renew: 500,
  /** The same for a holder without the locks. It exceeds `silent`, so that a standby tries them. */
  renewIdle: 1000,
  /**
   * The holder stops relying on the lease after this long without a renewal, one second before
   * another operator can take it.
   */
  giveUp: 2000,
  /**
   * A holder that reports directly that it is active keeps the lease for up to this long without a
   * renewal. Its renewals are late when it or the API server is short of CPU.
   */
  extended: 15_000,
  /** A standby watches the lease. After this long without a change, it polls the lease and the holder. */
  overdue: 600,
  /** A standby stops idling after this long without a sign of life from the holder. */
  silent: 800,
  /** Interval between reads of a lease that is free, or whose renewal is overdue. */
  poll: 250,
  /**
   * How long a standby waits before taking a free lease, so that the active operator gets it first.
   */
  grace: 300,
  /**
   * A holder that cannot get the leader election locks in MySQL releases the lease after this long.
   */
  idle: 5000,
  /** After releasing the lease, an operator waits this long before taking the lease again. */
  rest: 1500,
} as const;

/** The lease, as the API server shows it. */
export interface LeaseRecord {
  /** The holder's identity; '' when the lease is free. */
  readonly holder: string;
  /** The lease's resourceVersion, which changes with every renewal. */
  readonly version: string;
}

/**
 * This operator's view of the lease. All times are in ms on its own monotonic clock, so the clocks
 * of two machines are never compared.
 */
export interface LeaseState {
  /** Name of this operator. */
  readonly me: string;
  /** The lease as last read; undefined when no Lease object exists. */
  readonly record: LeaseRecord | undefined;
  /** When this operator last saw the lease change. */
  readonly changedAt: number;
  /** When the holder last reported directly that it is active. */
  readonly heardAt: number;
  /** When the lease was last read. */
  readonly seenAt: number;
  /** When the last successful renewal was sent; undefined when this operator is not the holder. */
  readonly renewedAt: number | undefined;
  /**
   * Whether this operator has been active (held the leader election locks in MySQL) since it took
   * the lease.
   */
  readonly acted: boolean;
  /** When this operator went on standby; undefined while it is the active one. */
  readonly idleSince: number | undefined;
  /** Until this time, the operator does not take the lease unless it is the active one. */
  readonly restUntil: number;
}

/** The initial state, before the lease has been read. */
export const unseen = (me: string, now: number): LeaseState => ({
  me,
  record: undefined,
  changedAt: now,
  heardAt: -Infinity,
  seenAt: -Infinity,
  renewedAt: undefined,
  acted: false,
  idleSince: now,
  restUntil: -Infinity,
});

/** Returns the state after the lease has been read. */
export function seen(state: LeaseState, record: LeaseRecord | undefined, now: number): LeaseState {
  const hasChanged = record?.version !== state.record?.version;
  // An active holder could not renew while the API server was unavailable, so it gets another term.
  const isExcused =
    now - state.seenAt >= LEASE_MS.duration && now - state.heardAt < LEASE_MS.duration;
  const renewedAt = record?.holder === state.me ? state.renewedAt : undefined;
  return {
    ...state,
    record,
    seenAt: now,
    changedAt: hasChanged || isExcused ? now : state.changedAt,
    renewedAt,
    acted: renewedAt !== undefined && state.acted,
  };
}

/** Returns the state after `holder` has reported that it is the active operator. */
export const heard = (state: LeaseState, holder: string, now: number): LeaseState =>
  holder === state.record?.holder ? { ...state, heardAt: now } : state;

/**
 * Returns the state after this operator has taken or renewed the lease.
 * @param sentAt when the request was sent, which is when the lease period starts
 */
export function renewed(state: LeaseState, record: LeaseRecord, sentAt: number): LeaseState {
  const wasHeld = state.renewedAt !== undefined;
  return {
    ...state,
    record,
    seenAt: sentAt,
    changedAt: sentAt,
    renewedAt: sentAt,
    acted: wasHeld && state.acted,
    idleSince: wasHeld ? state.idleSince : sentAt,
  };
}

/** Records in the state whether this operator is active or on standby. */
export function acting(state: LeaseState, acts: 'acts' | 'stands by', now: number): LeaseState {
  if (acts === 'acts') return { ...state, acted: true, idleSince: undefined };
  return { ...state, idleSince: state.idleSince ?? now };
}

/** Returns the state after this operator has released the lease. */
export const givenBack = (
  state: LeaseState,
  record: LeaseRecord | undefined,
  now: number,
): LeaseState => ({
  ...seen(state, record, now),
  renewedAt: undefined,
  acted: false,
  restUntil: now + LEASE_MS.rest,
});

/**
 * Whether this operator holds the lease. The result depends on the time since the last renewal, so
 * it is false for an operator that resumes after a long freeze.
 */
export const holds = ({ me, record, renewedAt }: LeaseState, now: number): boolean =>
  record?.holder === me && renewedAt !== undefined && now - renewedAt < LEASE_MS.giveUp;

/** The holder at the last read, unless the lease is free or names this operator. */
export const otherHolder = ({ me, record }: LeaseState): string | undefined =>
  record === undefined || record.holder === '' || record.holder === me ? undefined : record.holder;

/** The time of the holder's last sign of life that extends its lease. */
const aliveAt = ({ changedAt, heardAt }: LeaseState): number =>
  Math.max(changedAt, Math.min(heardAt, changedAt + LEASE_MS.extended - LEASE_MS.duration));

/** Whether another operator holds the lease and has just shown a sign of life. */
export const isRelieved = (state: LeaseState, now: number): boolean =>
  otherHolder(state) !== undefined && now - aliveAt(state) < LEASE_MS.silent;

/** How long until another holder's renewal is overdue, ms; 0 if it is, or there is no such holder. */
export const untilOverdue = (state: LeaseState, now: number): number =>
  otherHolder(state) === undefined ? 0 : Math.max(0, state.changedAt + LEASE_MS.overdue - now);

/**
 * Whether the last read showed another operator as the holder, and that operator's lease has not
 * expired since.
 */
export const heldByAnother = (state: LeaseState, now: number): boolean =>
  otherHolder(state) !== undefined && now - aliveAt(state) < LEASE_MS.duration;

/** The earliest time at which a standby may take the lease. */
const freeFrom = (state: LeaseState): number =>
  otherHolder(state) === undefined
    ? state.changedAt + LEASE_MS.grace
    : aliveAt(state) + LEASE_MS.duration;

/** What to do about the lease now. */
export type LeaseStep = 'poll' | 'take' | 'renew' | 'give back' | 'wait';

/**
 * Chooses the next action on the Kubernetes lease. The lease should belong to the active operator,
 * the one with the leader election locks in MySQL, so a standby waits before taking a free lease.
 * An operator that holds the lease but cannot get the locks releases the lease, since another
 * operator may be able to reach the members.
 */
export function nextStep(state: LeaseState, now: number): LeaseStep {
  const { me, record, renewedAt, seenAt, idleSince, restUntil } = state;
  if (holds(state, now)) {
    if (idleSince !== undefined && now - idleSince >= LEASE_MS.idle) return 'give back';
    const intervalMs = idleSince === undefined ? LEASE_MS.renew : LEASE_MS.renewIdle;
    return now - (renewedAt ?? now) >= intervalMs ? 'renew' : 'wait';
  }
  if (untilOverdue(state, now) > 0) return 'wait';
  if (now - seenAt >= LEASE_MS.poll) return 'poll';
  if (heldByAnother(state, now)) return 'wait';
  const goesFirst = idleSince === undefined || (record?.holder === me && renewedAt !== undefined);
  return goesFirst || now >= Math.max(freeFrom(state), restUntil) ? 'take' : 'wait';
}

/**
 * Whether this operator may take the leader election locks in MySQL by killing the sessions that
 * hold them. This operator must hold the Kubernetes lease, and must not have been the active
 * operator since taking the lease. If it was active and then lost the locks, it leaves them to the
 * operator that took over, which is better placed to manage the members.
 */
export const mayEndSessions = (state: LeaseState, now: number): boolean =>
  holds(state, now) && !state.acted;

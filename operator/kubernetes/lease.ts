/** The lease's intervals and timeouts, ms. */
export const LEASE_MS = {
  /** Another operator may take the lease once it has not changed for this long. */
  duration: 3000,
  /** Interval between renewals. */
  renew: 500,
  /**
   * The holder stops relying on the lease after this long without a renewal, one second before
   * another operator can take it.
   */
  giveUp: 2000,
  /** Interval between reads of a lease that this operator does not hold. */
  look: 250,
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
  seenAt: -Infinity,
  renewedAt: undefined,
  acted: false,
  idleSince: now,
  restUntil: -Infinity,
});

/** Returns the state after the lease has been read. */
export function seen(state: LeaseState, record: LeaseRecord | undefined, now: number): LeaseState {
  const hasChanged = record?.version !== state.record?.version;
  const renewedAt = record?.holder === state.me ? state.renewedAt : undefined;
  return {
    ...state,
    record,
    seenAt: now,
    changedAt: hasChanged ? now : state.changedAt,
    renewedAt,
    acted: renewedAt !== undefined && state.acted,
  };
}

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

/**
 * Whether the last read showed another operator as the holder, and that operator's lease has not
 * expired since.
 */
export const heldByAnother = ({ me, record, changedAt }: LeaseState, now: number): boolean =>
  record !== undefined &&
  record.holder !== '' &&
  record.holder !== me &&
  now - changedAt < LEASE_MS.duration;

/** The earliest time at which a standby may take the lease. */
function freeFrom({ me, record, changedAt }: LeaseState): number {
  const isFree = record === undefined || record.holder === '' || record.holder === me;
  return changedAt + (isFree ? LEASE_MS.grace : LEASE_MS.duration);
}

/** What to do about the lease now. */
export type LeaseStep = 'look' | 'take' | 'renew' | 'give back' | 'wait';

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
    return now - (renewedAt ?? now) >= LEASE_MS.renew ? 'renew' : 'wait';
  }
  if (now - seenAt >= LEASE_MS.look) return 'look';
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

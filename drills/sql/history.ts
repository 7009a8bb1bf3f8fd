/** `failed` operations had no effect. An `unknown` one can take effect at any later time, or never. */
export type Outcome = 'ok' | 'failed' | 'unknown';

/** A register is one row. Its value is null while the row is absent, as it is at first. */
export type RegisterAction = { readonly key: number } & (
  | { readonly type: 'read'; readonly forUpdate: boolean; value?: number | null; server?: number }
  | { readonly type: 'write'; readonly value: number }
  /** With `expected`, a compare-and-set. */
  | {
      readonly type: 'update';
      readonly value: number;
      readonly expected?: number;
      matched?: boolean;
    }
  | { readonly type: 'delete'; matched?: boolean }
);

export type ListStep =
  | { readonly key: number; readonly append: number }
  | { readonly key: number; readonly read: readonly number[] };

/** Proof that a client had a lock by `fromMs`, and did not lose it before `untilMs`. */
export interface Hold {
  readonly fromMs: number;
  untilMs: number;
}

export interface Balance {
  readonly key: number;
  readonly balance: number;
}

/** What a client did. It fills in the mutable fields as the responses arrive. */
export type Action =
  | RegisterAction
  | { readonly type: 'lists'; readonly steps: ListStep[] }
  | {
      readonly type: 'transfer';
      readonly from: number;
      readonly to: number;
      readonly amount: number;
    }
  | { readonly type: 'audit'; readonly balances: number[] }
  /** `wasLost`: `RELEASE_LOCK` reported that the session did not have the lock. */
  | { readonly type: 'row lock' | 'named lock'; hold?: Hold; wasLost?: boolean }
  | { readonly type: 'insert'; readonly value: number }
  | { readonly type: 'scan'; values?: readonly number[] }
  /** Reads the highest inserted value on the read port. */
  | { readonly type: 'replica read'; value?: number | null; server?: number }
  /** Prepares an XA transaction, or creates a one-time event, that adds 1 to a balance. */
  | { readonly type: 'xa prepare' | 'event'; readonly key: number }
  | { readonly type: 'xa commit'; readonly xid: string; readonly isRecovered: boolean }
  | { readonly type: 'balances'; rows?: readonly Balance[] }
  /** A statement for the generated schema of a seed. */
  | {
      readonly type: 'generated DDL' | 'generated SQL';
      readonly seed: number;
      readonly sql: string;
    }
  | { readonly type: 'xa recover' | 'connect' | 'setup' | 'truncate' };

export interface Failure {
  /** MySQL's error number, or the code of the driver or of the operating system. */
  readonly code: number | string;
  readonly message: string;
}

/** One autocommit statement, one transaction, or one use of a named lock. */
export type Operation<Type extends Action['type'] = Action['type']> = Action & {
  readonly type: Type;
  readonly endpoint: string;
  readonly client: string;
  readonly isPrepared: boolean;
  readonly startMs: number;
  readonly endMs: number;
  readonly outcome: Outcome;
  readonly error?: Failure;
};

/** In a `truncating` round, all writers work in bursts that queue behind a `TRUNCATE`. */
export type Profile = 'steady' | 'truncating';

/** The operations of one round, ordered by their start. Rounds share no rows and no locks. */
export interface History {
  readonly round: number;
  readonly profile: Profile;
  readonly endpoints: readonly string[];
  readonly fromMs: number;
  /** When the clients stopped starting operations. The final reads come later. */
  readonly toMs: number;
  readonly hasFinalReads: boolean;
  readonly operations: readonly Operation[];
}

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Fault extends Period {
  readonly name: string;
  /** The endpoints that must accept writes despite the fault. Empty if no majority can work. */
  readonly workingEndpoints: readonly string[];
}

export interface Status {
  readonly atMs: number;
  readonly situation: string;
}

export interface Finding {
  readonly kind:
    | 'not linearizable'
    | 'not serializable'
    | 'lost write'
    | 'duplicated write'
    | 'aborted read'
    | 'wrong total'
    | 'lock held twice'
    | 'lock lost'
    | 'stale replica read'
    | 'unexpected error'
    | 'no progress'
    | 'falsely healthy'
    | 'undecided';
  readonly text: string;
  /** The few operations that conflict. */
  readonly operations: readonly Operation[];
  /** For a stall, the time without writes. */
  readonly period?: Period;
}

export const ofType = <Type extends Action['type']>(
  operations: readonly Operation[],
  ...types: readonly Type[]
): Operation<Type>[] =>
  operations.filter((one): one is Operation<Type> => types.includes(one.type as Type));

export const isOk = ({ outcome }: Operation): boolean => outcome === 'ok';

/** Whether an operation has certainly changed a row. Only such a write needs the disk and a replica. */
export const isProgress = (one: Operation): boolean =>
  isOk(one) &&
  (one.type === 'lists'
    ? one.steps.some((step) => 'append' in step)
    : ['insert', 'write', 'transfer', 'truncate'].includes(one.type));

export const byStart = (a: Operation, b: Operation): number => a.startMs - b.startMs;

/** The latest time at which an operation can have taken effect. */
export const settledAt = ({ outcome, endMs }: Operation): number =>
  outcome === 'unknown' ? Infinity : endMs;

/** A shutdown, and an interrupted statement. The sessions of a lost gateway are killed. */
export const SESSION_ENDED = [1053, 1317];

/** Whether the server has rejected a generated statement. Many of them are invalid. */
export const isRejection = (action: Action, { code }: Failure): boolean =>
  'sql' in action && typeof code === 'number' && !SESSION_ENDED.includes(code);

/** The errors for a lock wait timeout and a deadlock. Only these prove that nothing has committed. */
export const isLockConflict = ({ code }: Failure): boolean => code === 1205 || code === 1213;

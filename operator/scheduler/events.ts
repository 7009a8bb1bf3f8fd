/** Names a scheduled event. */
export interface EventName {
  readonly schema: string;
  readonly name: string;
}

/** A row of `information_schema.events`. */
export interface ScheduledEvent extends EventName {
  /**
   * On a replica, a replicated scheduled event is always `REPLICA_SIDE_DISABLED`, regardless of its
   * status on the primary.
   */
  readonly status: 'ENABLED' | 'DISABLED' | 'REPLICA_SIDE_DISABLED';
  /**
   * When the scheduled event was created or last altered, in Unix seconds. The value is the same on
   * all members.
   */
  readonly alteredAt: number;
  /** Seconds since `alteredAt`. */
  readonly age: number;
  /** When the only or first run is due, in Unix seconds. */
  readonly dueAt: number;
  /** Seconds until `dueAt`. */
  readonly dueIn: number;
  readonly isRecurring: boolean;
  /** Whether the event is kept after its last run (`ON COMPLETION PRESERVE`). */
  readonly isPreserved: boolean;
  /**
   * This member has begun the event's last run. MySQL disables the event at that moment, and does
   * not replicate the change.
   */
  readonly hasBegun: boolean;
  /** The event was last altered on another member, so its status may have come with a clone. */
  readonly isInherited: boolean;
  /** The definer's account, as `user@host`. */
  readonly definer: string;
  readonly characterSet: string;
  readonly collation: string;
}

/** A replicated record of whether a scheduled event is enabled. */
export interface EventRecord extends EventName {
  /**
   * The scheduled event's `alteredAt` at the time this record was written, in Unix seconds. The
   * record is stale once the event is altered again.
   */
  readonly alteredAt: number;
  readonly enabled: boolean;
}

/** A map key for an event. It is lowercased, because event names are case-insensitive. */
export const keyOf = ({ schema, name }: EventName): string =>
  JSON.stringify([schema, name.toLowerCase()]);

/** Names a scheduled event. */
export interface EventName {
  readonly schema: string;
  readonly name: string;
}

/** A row of `information_schema.events`. */
export interface ScheduledEvent extends EventName {
  /** An event that arrives by replication is `REPLICA_SIDE_DISABLED`, whatever it was. */
  readonly status: 'ENABLED' | 'DISABLED' | 'REPLICA_SIDE_DISABLED';
  /** When it was created or last altered, seconds since 1970. The same on all members. */
  readonly alteredAt: number;
  /** Seconds since then. */
  readonly age: number;
  /** `user@host`. */
  readonly definer: string;
  readonly characterSet: string;
  readonly collation: string;
}

/** The replicated record of whether an event is enabled. */
export interface EventRecord extends EventName {
  /** The record is valid for this {@link ScheduledEvent.alteredAt} only. */
  readonly alteredAt: number;
  readonly enabled: boolean;
}

/** The same for all spellings of a name: event names are case-insensitive. */
export const keyOf = ({ schema, name }: EventName): string =>
  JSON.stringify([schema, name.toLowerCase()]);

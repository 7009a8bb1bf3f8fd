import type { Endpoint } from '../../../common/mysql/members.ts';
import { Gtids } from './gtids.ts';
import type { Row, Transaction } from './transaction.ts';

/** The source settings of a replication channel. */
export interface Source {
  readonly host: string;
  readonly port: number;
  readonly user?: string | undefined;
  readonly autoPosition: boolean;
  /** Set if the channel names this port of the member's sync proxy, which leads to `host`. */
  readonly proxy?: Endpoint | undefined;
}

/** A member's on-disk state, which survives kill -9. */
export interface Disk {
  uuid: string;
  /** How many UUIDs rewinds have generated. */
  newUuids: number;
  /** The earlier UUID to which the next rewind returns, and what was dropped under it. */
  spare?: { readonly uuid: string; readonly dropped: readonly Transaction[] } | undefined;
  /**
   * All transactions logged since the data directory was created or replaced. The first
   * `purgedUntil` of them have been purged.
   */
  log: Transaction[];
  purgedUntil: number;
  purged: Gtids;
  /** The index in `log` at which the last binary log file starts. */
  lastLogFrom: number;
  /** Whether mysqld crashed without closing its last binary log, and has not restarted since. */
  awaitsRecovery: boolean;
  isKillRequested: boolean;
  /** The transactions that were copied by CLONE. */
  base: readonly Transaction[];
  /** gtid_executed: the GTIDs of all committed transactions. */
  executed: Gtids;
  readonly content: Set<Transaction>;
  readonly keys: Set<string>;
  row: Row | undefined;
  hasTable: boolean;
  /**
   * Whether a failed CLONE has left an orphaned schema directory, which makes CREATE DATABASE fail.
   */
  hasLeftovers: boolean;
  /** The relay log: transactions that were received but not yet applied. */
  relay: Transaction[];
  received: Gtids;
  /** The end of the relay log that is in the page cache only. A power cut loses it. */
  unsynced: Transaction[];
  /** The writes that a failed sync has dropped, and those that were synced after them. */
  gap: { readonly dropped: Transaction[]; readonly later: Transaction[] } | undefined;
  /** The number of the current relay log file. */
  relayFile: number;
  /**
   * Whether the relay log ends with a partially received transaction that has no row events yet.
   */
  endsIncomplete: boolean;
  source: Source | undefined;
  /** Whether the applier fails on every transaction. */
  isBroken: boolean;
  /** Whether a prepared XA transaction has a lock for which the applier waits forever. */
  isLocked: boolean;
  /** Whether mysqld crashes when the applier executes a transaction. */
  isCrashing: boolean;
  /** Whether a running applier crashes mysqld before the transaction is fully received. */
  crashesEarly: boolean;
  promise:
    | {
        readonly host: string;
        readonly user: string;
        readonly mark?: string;
        readonly guarantor?: string;
        readonly starts?: string;
      }
    | undefined;
  /** Whether the data includes rows that were written without binary logging. */
  hasUnlogged: boolean;
}

/** Creates the disk of a member that has never started. */
export function emptyDisk(uuid = ''): Disk {
  return {
    uuid,
    newUuids: 0,
    log: [],
    purgedUntil: 0,
    purged: new Gtids(),
    lastLogFrom: 0,
    awaitsRecovery: false,
    isKillRequested: false,
    base: [],
    executed: new Gtids(),
    content: new Set(),
    keys: new Set(),
    row: undefined,
    hasTable: false,
    hasLeftovers: false,
    endsIncomplete: false,
    unsynced: [],
    gap: undefined,
    relayFile: 0,
    relay: [],
    received: new Gtids(),
    source: undefined,
    promise: undefined,
    isBroken: false,
    isLocked: false,
    isCrashing: false,
    crashesEarly: false,
    hasUnlogged: false,
  };
}

/**
 * The disk of a member after CLONE has replaced its data: it has every committed transaction of the
 * donor, the settings of the donor's replication, no binlogs, and no relay log.
 */
export function clonedDisk(donor: Disk): Disk {
  const content = new Set(donor.content);
  return {
    ...emptyDisk(),
    purged: donor.executed,
    base: [...content],
    executed: donor.executed,
    content,
    keys: new Set(donor.keys),
    row: donor.row,
    hasTable: donor.hasTable,
    // The donor's proxy is an unknown host to the recipient.
    source: donor.source && { ...donor.source, ...donor.source.proxy, proxy: undefined },
    promise: donor.promise,
    hasUnlogged: donor.hasUnlogged,
  };
}

/** Commits a transaction to the storage engine. */
export function commitTo(disk: Disk, transaction: Transaction): void {
  disk.executed = disk.executed.with(transaction);
  disk.content.add(transaction);
  if (!disk.uuid.startsWith(transaction.uuid.slice(0, 8))) transaction.wasReplicated = true;
  if (transaction.key !== undefined) disk.keys.add(transaction.key);
  if (transaction.row !== undefined) disk.row = transaction.row;
  if (transaction.kind === 'schema') disk.hasTable = true;
}

/**
 * Models crash recovery, which commits every transaction in the binary log, acknowledged or not.
 */
export function recover(disk: Disk): void {
  disk.lastLogFrom = disk.log.length;
  disk.awaitsRecovery = disk.isKillRequested = false;
  for (const transaction of disk.log)
    if (!disk.content.has(transaction)) commitTo(disk, transaction);
}

/**
 * Finds a write that came from an old primary, but that this member applied after a newer primary
 * was promoted. Such a write could overwrite the newer primary's data.
 */
export function lateWrite({ content }: Disk): Transaction | undefined {
  let primary: string | undefined;
  for (const transaction of content) {
    if (transaction.wasOpened === true) primary = transaction.row?.serverUuid;
    if (transaction.kind === 'write' && transaction.uuid !== primary) return transaction;
  }
  return undefined;
}

/**
 * The epoch (promotion number) that this member has durably promised to honor, or 0 if it has
 * recorded none.
 */
export const promisedBy = ({ promise }: Disk): number =>
  Number(/^epoch-(\d+)/.exec(promise?.host ?? '')?.[1] ?? 0);

import { Gtids } from './gtids.ts';
import type { Row, Transaction } from './transaction.ts';

/** What a channel follows. */
export interface Source {
  readonly host: string;
  readonly port: number;
  readonly autoPosition: boolean;
}

/** What a member has on its disk: it survives kill -9. */
export interface Disk {
  uuid: string;
  /**
   * The binlogs since the data directory was made or replaced; the first `purgedUntil` of them are
   * gone.
   */
  log: Transaction[];
  purgedUntil: number;
  purged: Gtids;
  /** Where the last file begins in `log`. */
  lastLogFrom: number;
  /** mysqld did not close that file, and has not started since. */
  awaitsRecovery: boolean;
  isKillRequested: boolean;
  /** What came with a CLONE. */
  base: readonly Transaction[];
  /** Everything that is committed. */
  executed: Gtids;
  readonly content: Set<Transaction>;
  readonly keys: Set<string>;
  row: Row | undefined;
  hasTable: boolean;
  /**
   * A CLONE that failed has left the schema's directory, and no schema in it: it cannot be created.
   */
  hasLeftovers: boolean;
  /** Received and not yet applied. */
  relay: Transaction[];
  received: Gtids;
  /** The end of the relay log that is in the page cache only. A power cut loses it. */
  unsynced: Transaction[];
  /** The relay log ends with the start of a transaction, which has no row yet. */
  endsIncomplete: boolean;
  source: Source | undefined;
  /** The applier cannot apply anything more. */
  isBroken: boolean;
  promise:
    | {
        readonly host: string;
        readonly user: string;
        readonly mark?: string;
        readonly guarantor?: string;
      }
    | undefined;
  /** It has rows that are in no binlog. */
  hasUnlogged: boolean;
}

/** As it is made for a member's first start. */
export function emptyDisk(uuid = ''): Disk {
  return {
    uuid,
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
    relay: [],
    received: new Gtids(),
    source: undefined,
    promise: undefined,
    isBroken: false,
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
    source: donor.source,
    promise: donor.promise,
    hasUnlogged: donor.hasUnlogged,
  };
}

/** Makes a transaction part of the data. */
export function commitTo(disk: Disk, transaction: Transaction): void {
  disk.executed = disk.executed.with(transaction);
  disk.content.add(transaction);
  if (transaction.key !== undefined) disk.keys.add(transaction.key);
  if (transaction.row !== undefined) disk.row = transaction.row;
  if (transaction.kind === 'schema') disk.hasTable = true;
}

/**
 * What mysqld does at its start: everything that is in the binlog is committed, acknowledged or
 * not.
 */
export function recover(disk: Disk): void {
  disk.lastLogFrom = disk.log.length;
  disk.awaitsRecovery = disk.isKillRequested = false;
  for (const transaction of disk.log)
    if (!disk.content.has(transaction)) commitTo(disk, transaction);
}

/** A write that was applied after the epoch row of a later primary: it may overwrite newer data. */
export function lateWrite({ content }: Disk): Transaction | undefined {
  let primary: string | undefined;
  for (const transaction of content) {
    if (transaction.wasOpened === true) primary = transaction.row?.serverUuid;
    if (transaction.kind === 'write' && transaction.uuid !== primary) return transaction;
  }
  return undefined;
}

/** The epoch that a member has promised; 0: none. */
export const promisedBy = ({ promise }: Disk): number =>
  Number(/^epoch-(\d+)/.exec(promise?.host ?? '')?.[1] ?? 0);

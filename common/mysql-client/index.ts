export { type Clock, Deadline, Semaphore, endOfTurn, systemClock, unlessAborted } from './async.ts';
export {
  type Changed,
  Client,
  type ClientOptions,
  type InsertOptions,
  type ReadOptions,
  type WriteOptions,
  connect,
} from './client.ts';
export type { Member, MemberPool, Results, Row, RunOptions } from './connections/connections.ts';
export {
  ClientClosed,
  type DriverError,
  InvalidInput,
  KeyReused,
  MigrationFailed,
  TlsRequired,
  Unavailable,
  Unconfirmed,
} from './errors.ts';
export type { Log } from './log.ts';
export type { Migration } from './migrate.ts';
export type { Written } from './writes/once.ts';
export {
  LOWEST,
  type Position,
  comparePositions,
  countTagged,
  countTaggedIn,
  hasTagged,
  highestNumber,
  taggedRanges,
  withTagged,
} from './topology/position.ts';
export type { Found, Question, Reader } from './topology/read-routing.ts';
export type { WriteEvents } from './writes/retry.ts';
export type { Primary, Topology } from './topology/topology.ts';
export type { Transaction } from './writes/transaction.ts';

import { creditByEvent, creditByXa } from './balances.ts';
import type { Client } from './client.ts';
import { useGeneratedSchema } from './generated.ts';
import { insert, insertOnNewConnection, readAllInserts, readLatestInsert } from './inserts.ts';
import { readAllLists, useLists } from './lists.ts';
import { holdNamedLock, holdRowLock } from './locks.ts';
import { changeRegister, readAllRegisters, readRegister, rewriteRegister } from './registers.ts';
import type { Round } from './round.ts';
import { truncate } from './schema.ts';
import { audit, transfer } from './transfers.ts';

export interface Role {
  readonly name: string;
  readonly turn: (client: Client, round: Round) => Promise<unknown>;
  /** The mean pause between two turns. */
  readonly pauseMs: number;
  /** In a truncating round, the part of each cycle in which a turn may start. Default: all of it. */
  readonly windowMs?: readonly [from: number, to: number];
  readonly settings?: string;
  readonly usesReadPort?: boolean;
}

/**
 * A cycle is a `TRUNCATE`, a burst of writes, and a long pause. A disk that hangs during the pause
 * stops the `TRUNCATE` first, and so no writer reaches its commit.
 */
export const CYCLE_MS = 2000;
const BURST = [100, 400] as const;

/**
 * The clients of each endpoint. Each has one role, because on a primary that is cut off, a client
 * hangs at its first real write and sees nothing more.
 */
export const ROLES: readonly Role[] = [
  { name: 'reader', turn: readRegister, pauseMs: 100 },
  { name: 'rewriter', turn: rewriteRegister, pauseMs: 250, windowMs: BURST },
  { name: 'writer', turn: changeRegister, pauseMs: 150, windowMs: BURST },
  { name: 'inserter', turn: insert, pauseMs: 200, windowMs: BURST },
  {
    name: 'lists',
    turn: useLists,
    pauseMs: 150,
    windowMs: BURST,
    settings: "transaction_isolation = 'SERIALIZABLE'",
  },
  { name: 'transfers', turn: transfer, pauseMs: 200, windowMs: BURST },
  { name: 'auditor', turn: audit, pauseMs: 50 },
  { name: 'row lock', turn: holdRowLock, pauseMs: 150 },
  { name: 'named lock', turn: holdNamedLock, pauseMs: 150 },
  { name: 'read port', turn: readLatestInsert, pauseMs: 250, usesReadPort: true },
  { name: 'short-lived', turn: insertOnNewConnection, pauseMs: 200, windowMs: BURST },
];

/** In a truncating round, these writes would reveal the hung disk that the `TRUNCATE` hides. */
const ifSteady =
  (turn: Role['turn']): Role['turn'] =>
  async (client, round) =>
    round.profile === 'steady' && (await turn(client, round));

/** Further clients of each endpoint, for the statements that are hardest to replicate. */
export const EXTENDED_ROLES: readonly Role[] = [
  {
    name: 'schemas',
    turn: ifSteady(useGeneratedSchema),
    pauseMs: 500,
    settings: 'lock_wait_timeout = 2',
  },
  { name: 'xa', turn: ifSteady(creditByXa), pauseMs: 300 },
  { name: 'events', turn: ifSteady(creditByEvent), pauseMs: 1500 },
];

/** One client has this role. Its timeout keeps a lost session's locks from stopping all writers. */
export const TRUNCATER: Role = {
  name: 'truncater',
  turn: async (client, round) => round.profile === 'truncating' && (await truncate(client, round)),
  pauseMs: 200,
  windowMs: [0, 0],
  settings: 'lock_wait_timeout = 1',
};

/** Reads all that a round has written, and returns whether that succeeded. */
export const readEverything = async (client: Client, round: Round): Promise<boolean> =>
  (await readAllRegisters(client, round)) &&
  (await readAllLists(client, round)) &&
  (await readAllInserts(client, round)) &&
  (await audit(client, round, 0));

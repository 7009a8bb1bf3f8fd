import type { Finding, History } from '../history.ts';
import { checkBalances } from './balances.ts';
import { checkErrors } from './errors.ts';
import { checkInserts } from './inserts.ts';
import { checkLists } from './lists.ts';
import { checkLocks } from './locks.ts';
import { checkReadPort } from './read-port.ts';
import { checkRegisters } from './registers.ts';
import { checkTransfers } from './transfers.ts';

const NO_FINAL_READS: Finding = {
  kind: 'undecided',
  text: 'The final reads failed on every endpoint, so a lost write could go unnoticed.',
  operations: [],
};

interface Conditions {
  /** `gateway.staleReadSeconds` in milliseconds. */
  readonly staleReadMs?: number;
  /** Whether file operations were made to fail during the round. */
  readonly hasDiskErrors?: boolean;
}

/**
 * Compares a round with the guarantees of one stock server. One cause usually breaks a rule many
 * times, so each check reports only its first violation for a register, a lock or an error code.
 */
export function checkHistory(
  { operations, hasFinalReads }: History,
  { staleReadMs = 300_000, hasDiskErrors = false }: Conditions = {},
): Finding[] {
  return [
    ...checkRegisters(operations),
    ...checkLists(operations),
    ...checkInserts(operations),
    ...checkTransfers(operations),
    ...checkBalances(operations),
    ...checkLocks(operations),
    ...checkReadPort(operations, staleReadMs),
    ...checkErrors(operations, hasDiskErrors),
    ...(hasFinalReads ? [] : [NO_FINAL_READS]),
  ];
}

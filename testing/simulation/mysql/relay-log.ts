import type { ModelMember } from '../model.ts';
import type { Transaction } from './transaction.ts';

/* Models which part of a relay log survives a power loss. */

/** Syncs the relay log, or only the given transactions. Nothing after a gap becomes durable. */
export function syncRelayLog(
  { disk, bit }: ModelMember,
  covered: readonly Transaction[] = disk.unsynced,
): void {
  const synced = disk.unsynced.filter((one) => covered.includes(one));
  disk.unsynced = disk.unsynced.filter((one) => !covered.includes(one));
  if (disk.gap !== undefined) disk.gap.later.push(...synced);
  else for (const transaction of synced) transaction.holders |= bit;
}

/** The unsynced transactions of one file. Only the current file has any, as a rotation syncs. */
export const unsyncedIn = ({ disk }: ModelMember, file: number): readonly Transaction[] =>
  file === disk.relayFile ? [...disk.unsynced] : [];

/** Models a failed sync. The dirty pages stay readable, but the kernel never writes them. */
export function failSync({ disk }: ModelMember): void {
  disk.gap ??= { dropped: [], later: [] };
  disk.gap.dropped.push(...disk.unsynced.splice(0));
}

/** Removes the gap, which makes the transactions in and after it durable. */
function closeGap({ disk, bit }: ModelMember): void {
  if (disk.gap === undefined) return;
  for (const transaction of [...disk.gap.dropped, ...disk.gap.later]) transaction.holders |= bit;
  disk.gap = undefined;
}

/** Syncs the current file and starts a new one. A file with a gap is purged if it is applied. */
export function rotateRelayLog(member: ModelMember): void {
  const { disk } = member;
  syncRelayLog(member);
  disk.relayFile += 1;
  if (disk.gap?.dropped.every((one) => !disk.relay.includes(one))) closeGap(member);
}

/** The transactions that a power loss would remove from the relay log. */
export const volatileTail = ({ disk: { gap, unsynced } }: ModelMember): readonly Transaction[] =>
  gap === undefined ? [...unsynced] : [...gap.dropped, ...gap.later, ...unsynced];

/** Models a power loss, after which MySQL truncates the relay log at the first missing write. */
export function loseVolatileTail(member: ModelMember): void {
  const { disk } = member;
  const lost = volatileTail(member);
  disk.unsynced = [];
  disk.gap = undefined;
  disk.relay = disk.relay.filter((transaction) => !lost.includes(transaction));
  for (const transaction of lost) disk.received = disk.received.without(transaction);
}

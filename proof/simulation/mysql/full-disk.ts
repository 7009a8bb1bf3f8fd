import type { ModelMember } from '../model.ts';
import { Violation } from '../violation.ts';

/** Since when a member's disk is full. */
export const fullDisks = new WeakMap<ModelMember, number>();

export const TABLE_FULL = 'The table is full';

/** A disk may fill between the operator's check and its CLONE, ms. */
const NOTICED_MS = 1000;

/** CLONE drops the data before it checks the free space. */
export function checkRoom(member: ModelMember): void {
  const fullMs = member.world.timeline.now - (fullDisks.get(member) ?? Infinity);
  if (fullMs > NOTICED_MS && member.disk.row !== undefined)
    throw new Violation('no clone without room', `${member.name} is erased on a full disk`);
}

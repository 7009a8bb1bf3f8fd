import { count, subtract } from '../../../common/gtid/set.ts';
import { everything, type MemberStatus } from '../observation.ts';

/** How many of the source's transactions the replica has not received. */
export const backlogOf = (replica: MemberStatus, source: MemberStatus): number =>
  count(subtract(source.executed, everything({ status: replica })));

/** A receiver that takes longer than this for one transaction is considered stuck, ms. */
const ONE_TRANSACTION_MS = 60_000;

/** Whether the replica is reading a transaction from its source, or syncing it to its relay log. */
export const isReceiving = ({ receiver }: MemberStatus): boolean =>
  receiver.state === 'on' && (receiver.queueingMs ?? Infinity) < ONE_TRANSACTION_MS;

/** Whether the applier is in the middle of a transaction, however long that takes. */
export const isApplying = ({ applier }: MemberStatus): boolean =>
  applier.running && applier.error === '' && applier.applyingMs !== undefined;

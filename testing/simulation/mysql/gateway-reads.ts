import type { Handler } from '../model.ts';
import { promisedBy } from './disk.ts';

/** Models a client's read on the write port. `isDeposed` is only for the simulation's check. */
export const read: Handler = ({ member, system: { checks }, isOpen }, _, { done }) => {
  const epoch = member.disk.row?.epoch ?? 0;
  const isDeposed = epoch < checks.newestOpened && !checks.lossAccepted;
  done({ rows: isOpen ? [{ epoch, isDeposed }] : [] });
};

/** Models the query of `common/mysql-client/topology/epoch-leases.ts`. */
export const latestEpoch: Handler = ({ member: { disk }, offline }, _, { done }) => {
  if (offline || disk.row === undefined) done({ rows: [] });
  else done({ rows: [{ epoch: Math.max(disk.row.epoch, promisedBy(disk)) }] });
};

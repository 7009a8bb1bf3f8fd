import { contains, count, subtract } from '../../../common/gtid/set.ts';
import { highestPromise } from '../epoch.ts';
import { isSameSeries } from '../failover/series.ts';
import {
  responding,
  everything,
  type ReachableMember,
  type MemberObservation,
  type MemberStatus,
} from '../observation.ts';
import { isEquivalent } from './unlogged.ts';

/** A donor's maximum replication lag, in transactions. The clone starts with the same lag. */
const MAX_LAG = 10_000;

/** The input of {@link pickDonors}. */
export interface DonorInput {
  readonly members: readonly MemberObservation[];
  /** The member whose data is replaced. */
  readonly recipient: string;
  readonly primary: string;
  /**
   * The primary's status. It must be read after the other members' statuses. Otherwise a replica
   * could show a recent commit that this status lacks, which would look like an errant transaction.
   */
  readonly primaryStatus: MemberStatus;
  /** The primary has run or applied an XA transaction since it started. */
  readonly usesXa: boolean;
}

/**
 * Returns the members from which the recipient can clone its data, best first. Replicas come before
 * the primary, to spare the primary the load. With XA the primary comes first, because CLONE and a
 * replica's applier can block each other for a minute. CLONE needs both servers to run the same
 * MySQL release series, so the list can be empty, but only during an upgrade.
 */
export function pickDonors(input: DonorInput): readonly string[] {
  const { members, recipient, primary, primaryStatus, usesXa } = input;
  const own = { name: recipient, status: members.find(({ name }) => name === recipient)?.status };
  const replicas = responding(members).filter(
    (member) =>
      member.name !== recipient &&
      member.name !== primary &&
      member.status.promise?.epoch === highestPromise(members) &&
      isEquivalentDonor(member, primaryStatus),
  );
  const source = { name: primary, status: primaryStatus };
  return (usesXa ? [source, ...replicas] : [...replicas, source])
    .filter((donor) => isSameSeries(donor, own))
    .map(({ name }) => name);
}

/**
 * Whether a clone of the replica could replicate from the primary, and end up with the same data as
 * the primary.
 */
function isEquivalentDonor(replica: ReachableMember, primary: MemberStatus): boolean {
  const { status } = replica;
  const lag = count(subtract(primary.executed, status.executed));
  // The replica keeps applying during the clone, so include the transactions in its relay log.
  const isErrant = !contains(primary.executed, everything(replica));
  return (
    !isErrant &&
    status.applier.error === '' &&
    isEquivalent(status, primary) &&
    (lag === 0 || (lag <= MAX_LAG && isCatchingUp(status, primary)))
  );
}

const isCatchingUp = (replica: MemberStatus, primary: MemberStatus): boolean =>
  !replica.offline &&
  replica.applier.running &&
  replica.row?.epoch === primary.row?.epoch &&
  contains(replica.executed, primary.purged);

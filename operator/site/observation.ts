import type { GtidSet } from '../../common/gtid/set.ts';
import type { Site } from '../../common/mysql/sites.ts';

/** The other site's state, as one of its members reports it through its gateway. */
export interface PeerStatus {
  readonly epoch: number;
  /** Whether its primary responded. Otherwise it is a standby. */
  readonly isActive: boolean;
  readonly hasOperator: boolean;
  readonly version: string;
  /** See `UnloggedMark.generation`. */
  readonly generation: string;
  /** Its values of the variables in which the sites must agree. */
  readonly variables: Readonly<Record<string, unknown>>;
  readonly executed: GtidSet;
  readonly purged: GtidSet;
  /**
   * By server UUID, the transactions that a member of this site had before the poll, and that the
   * other site lacks.
   */
  readonly extra: ReadonlyMap<string, GtidSet>;
}

export type PeerContact =
  | { readonly kind: 'not polled' }
  | { readonly kind: 'unreachable'; readonly problem: string }
  | { readonly kind: 'responds'; readonly status: PeerStatus };

export interface SiteObservation extends Site {
  readonly contact: PeerContact;
}

export const peerStatusOf = ({ contact }: SiteObservation): PeerStatus | undefined =>
  contact.kind === 'responds' ? contact.status : undefined;

/** The other site's status, if it accepts writes. */
export function activePeerOf(site: SiteObservation): PeerStatus | undefined {
  const status = peerStatusOf(site);
  return status?.isActive === true ? status : undefined;
}

import { untilChange } from '../../members/primary.ts';
import type { Connector } from '../connection/connector.ts';
import type { Link } from '../connection/link.ts';

/** How long to wait for a primary before a closed connection counts as killed. */
const PROMOTION_MS = 5000;
const POLL_MS = 250;

/**
 * Whether a member that seems to serve has closed a read-only session during a promotion. The
 * operator may take a replica offline for a moment then, which one test login can miss: it comes too
 * late, or gets error 1040 from a replica that is still full. Never rejects.
 */
export async function wasClosedInPromotion(connector: Connector, link: Link): Promise<boolean> {
  const { topology } = connector.context;
  const endsAt = performance.now() + PROMOTION_MS;
  while (topology.primary() === undefined && performance.now() < endsAt) {
    await untilChange(topology, POLL_MS);
    if (!(await connector.isServing(link.backend.member))) return true;
  }
  return (topology.primary()?.epoch ?? 0) > link.epoch;
}

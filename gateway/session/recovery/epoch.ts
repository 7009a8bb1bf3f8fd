import type { Primary } from '../../../common/mysql-client/topology/topology.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';

/**
 * Handles a connection that predates the promotion of `primary`. One to the old or the new primary
 * is closed: a frozen or isolated member would never close it. One to another replica stays if that
 * replica is proven to have no discarded write, and its results are held until then.
 */
export function enterEpoch({ continuity }: Context, link: Link, primary: Primary): void {
  if (link.epoch >= primary.epoch) return;
  const { member, isClosed } = link.backend;
  if (isClosed || link.isOnPrimary || member.name === primary.pool.member.name)
    return link.abandon();
  link.epoch = primary.epoch;
  const checks = [continuity.isProven(member, link.entry.serverUuid, primary)];
  if (link.proof !== undefined) checks.push(link.proof);
  const proof: Promise<boolean> = Promise.all(checks).then((results) => {
    const isProven = results.every(Boolean);
    // A failed proof stays, so that results that have already arrived are not sent either.
    if (!isProven) link.abandon();
    else if (link.proof === proof) link.proof = undefined;
    return isProven;
  });
  link.proof = proof;
}

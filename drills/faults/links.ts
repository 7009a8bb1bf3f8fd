import { ownPortsOf } from '../../platform/local/links/connections.ts';
import type { Side } from '../../platform/local/links/link.ts';
import type { LinkHandle, Traveller } from '../../platform/local/links/links.ts';
import type { LinkConditions } from '../../platform/local/links/pipe.ts';
import type { Fault, Stage } from '../scenario.ts';
import { backlogOf } from './failovers.ts';
import { inSteps } from './steps.ts';
import { proxiesOf } from './sync-proxies.ts';
import { primary, primaryStayed, replica, type ExpectedEffect } from './victims.ts';

/** Returns the network links from a process to the servers whose names start with `to`. */
export function linksBetween({ own }: Stage, from: Traveller, to: string): readonly LinkHandle[] {
  const links = own?.links?.between(from, to) ?? [];
  if (links.length === 0) throw new Error(`The stack has no link from ${from} to ${to}.`);
  return links;
}

/** Applies a fault to network links until the result is disposed. */
export function impair(
  links: readonly LinkHandle[],
  fault: (link: LinkHandle) => void,
): Disposable {
  for (const link of links) fault(link);
  return { [Symbol.dispose]: () => links.forEach((link) => link.mend()) };
}

/** Describes a network partition. */
export interface Cut {
  readonly from: Traveller;
  /** One or more prefixes of server names, or `primary` for the current primary. */
  readonly to: string | readonly string[];
  /** The direction in which packets are dropped. Default: `both`. */
  readonly way?: Side;
  readonly forMs: number;
}

const WAYS: Readonly<Record<Side, string>> = {
  both: 'in both directions',
  from: 'outgoing packets are dropped',
  to: 'incoming packets are dropped',
};

/**
 * Partitions processes from each other. The checks in `meanwhile` must pass during the partition.
 */
export const cutOff = (
  { from, to, way = 'both', forMs }: Cut,
  meanwhile: readonly ExpectedEffect[] = [],
): Fault =>
  inSteps(async (stage, steps) => {
    const victim = await primary(stage);
    const names = [to].flat().map((name) => (name === 'primary' ? victim.name : name));
    const links = names.flatMap((name) => linksBetween(stage, from, name));
    const held = links.reduce((sum, { connections }) => sum + connections, 0);
    // Fail the drill if there is no connection to cut, because the partition would test nothing.
    // Skip this check when cutting the replicas off from a member given by name. That member might
    // not be the primary, and replicas connect only to the primary.
    const mayBeIdle = from === 'replicas' && to !== 'primary';
    if (held === 0 && !mayBeIdle) {
      throw new Error(
        `${from} has no connection to ${names.join(' or ')}, so a partition would have no effect.`,
      );
    }
    steps.did(
      `${from} and ${names.join(', ')} were partitioned (${held} connections, ${WAYS[way]}).`,
    );
    using _partition = impair(links, (link) => link.cut(way));
    for (const effect of meanwhile) steps.saw(await effect(stage, victim));
    await steps.lasted(forMs);
    steps.did('The network partition was removed.');
  });

/** Partitions one of the two Koa processes from all Redis and Sentinel servers. */
export const redisSplit = (forMs: number): Fault =>
  cutOff({ from: 'web-0', to: ['redis', 'sentinel'], forMs });

/**
 * The interval at which the partition is reapplied, to cut the new connections that the replica
 * keeps opening.
 */
const CUT_AGAIN_MS = 100;

/** Partitions one replica from the primary. The other replica stays connected. */
export const replicaCutOff = (forMs: number): Fault =>
  inSteps(async (stage, steps) => {
    const source = await primary(stage);
    const victim = await replica(stage);
    const links = linksBetween(stage, 'replicas', source.name);
    const clients = [victim, ...(await proxiesOf(stage, [victim.name]))];
    const cut = (): Disposable => {
      const ports = clients.flatMap(({ pid }) => ownPortsOf(pid));
      return impair(links, (link) => link.cut('both', ports));
    };
    steps.did(`${victim.name} and ${source.name} were partitioned from each other.`);
    using _partition = cut();
    using _again = setInterval(cut, CUT_AGAIN_MS);
    steps.saw(await primaryStayed(stage, source));
    const missing = await backlogOf(stage, victim.name, source.name);
    steps.saw(`${victim.name} is missing ${missing} transactions.`);
    await steps.lasted(forMs);
    steps.did('The network partition was removed.');
  });

/** The network between the members is slow and loses packets. */
export const slowNetwork = (conditions: LinkConditions, forMs: number): Fault =>
  inSteps(async (stage, steps) => {
    const links = linksBetween(stage, 'replicas', 'mysql');
    steps.did(
      `Added ${conditions.delayMs} ms of latency and ${conditions.lost * 100}% packet loss between the members.`,
    );
    using _slow = impair(links, (link) => link.expose(conditions));
    await steps.lasted(forMs);
    steps.did('The latency and packet loss were removed.');
  });

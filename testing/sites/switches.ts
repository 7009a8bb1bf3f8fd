import { SiteLink } from '../../drills/chaos/sites/link.ts';
import { inRole, type Pair, portOf, startWest } from './pair.ts';
import type { Writers } from './writers.ts';

/** Creates `west`, with a round trip of 30 ms between the sites. */
export async function startDistantWest(pair: Pair): Promise<SiteLink> {
  const link = await SiteLink.open([portOf(pair.east), portOf(pair.west)], 15);
  const [toEast = '', toWest = ''] = link.addresses;
  await startWest(pair, '--source', toEast);
  await pair.east.output('site', 'address', toWest);
  return link;
}

/**
 * Switches from `east` and back, while every client keeps writing.
 * @returns the duration of the longest write during each switch, ms
 */
export async function switchSites(
  { east, west }: Pair,
  writers: Writers,
  count: number,
): Promise<readonly number[]> {
  const pauses: number[] = [];
  for (let [from, to] = [east, west]; pauses.length < count; [from, to] = [to, from]) {
    // A site compares its members in tables that DDL has built, and is not switched before that.
    await from.until(
      'the comparison',
      ({ operator }) => operator?.comparison?.unverified.length === 0,
    );
    await writers.more();
    writers.takeLongest();
    await from.output('site', 'switch');
    await writers.more();
    pauses.push(writers.takeLongest());
    await Promise.all([inRole(from, 'standby'), inRole(to, 'active')]);
  }
  return pauses;
}

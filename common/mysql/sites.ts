import { hash, randomInt } from 'node:crypto';
import { MAX_GATEWAYS, OPERATOR_DATABASE } from '../names.ts';
import type { Endpoint } from './members.ts';

/*
 * The epoch row names the one site that may accept writes. It is replicated, so both sites read the
 * same decision from their own members. See docs/internals/sites.md.
 */

/** The account with which a site clones, follows and polls the other site, through its gateway. */
export const SITE_USER = 'holdfast_site';

/** An empty table that exists while there are two sites, so that the gateways know it. */
export const TWO_SITES_TABLE = `${OPERATOR_DATABASE}.two_sites`;

/** The ID of a site that was not created as a standby. */
export const FIRST_SITE = '';

/** What the column `member` of the epoch row says. */
export interface Writer {
  readonly site: string;
  /** Empty in a handover: the site may write, but has yet to elect its primary. */
  readonly member: string;
}

export const formatWriter = ({ site, member }: Writer): string =>
  site === FIRST_SITE ? member : `${site}/${member}`;

export function parseWriter(text: string): Writer {
  const slash = text.indexOf('/');
  return { site: slash < 0 ? FIRST_SITE : text.slice(0, slash), member: text.slice(slash + 1) };
}

/** The other site: its ID, and the write port of its gateway. */
export interface Peer extends Endpoint {
  readonly id: string;
}

/** What an installation knows about the sites. */
export interface Site {
  readonly id: string;
  readonly peer?: Peer | undefined;
}

/** Both sites have the same passwords, so each can derive this one. MySQL allows 32 characters. */
export const sitePassword = (replicationPassword: string): string =>
  hash('sha256', `holdfast site:${replicationPassword}`, 'base64url').slice(0, 32);

/**
 * Added to the `server_id` of a site's members. With equal IDs, a member would take the other site's
 * scheduled events for its own. charts-ts/scripts/mysql.sh has the same formula.
 */
export const serverIdBase = (site: string): number =>
  site === FIRST_SITE ? 0 : Math.floor(Number.parseInt(site, 16) / 2) + 8192;

const isOdd = (site: string): boolean => Number.parseInt(site, 16) % 2 === 1;

/** Creates the ID for a site's standby. Exactly one of the two IDs is odd. */
export const standbyId = (site: string): string =>
  (2 * randomInt(2 ** 31) + (isOdd(site) ? 0 : 1)).toString(16).padStart(8, '0');

/**
 * Converts a gateway's number on its site to one that no gateway of the other site has, and back.
 * The gateways of both sites use the same primary, where that number names their locks and rows.
 */
export const gatewayIndex = (site: string, index: number): number =>
  isOdd(site) ? MAX_GATEWAYS - 1 - index : index;

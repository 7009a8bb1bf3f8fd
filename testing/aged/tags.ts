import { hash } from 'node:crypto';

/** 2,000 pooled connections on two gateways, which have written under 15 server UUIDs. */
export const TAGS = { gateways: 2, perGateway: 1000, servers: 15 } as const;

export const DAYS = 365;
export const DAY_MS = 24 * 3600 * 1000;

const NAMES = Array.from(
  { length: TAGS.gateways * TAGS.perGateway },
  (_, n) => `g${n % TAGS.gateways}_${Math.floor(n / TAGS.gateways)}`,
).toSorted();

/** Returns the `server_uuid` that a member had before one of its rewinds. */
export const formerUuid = (n: number): string =>
  hash('md5', `former ${n}`).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

/** Adds former server UUIDs to the members' current ones. */
export const serverUuids = (current: readonly string[]): readonly string[] => [
  ...current,
  ...Array.from({ length: TAGS.servers - current.length }, (_, n) => formerUuid(n)),
];

/**
 * Returns the text of the GTIDs that each tag has committed under one UUID between two days of the
 * year. Each tag has its own rate, of at least one commit in 15 minutes.
 */
export function committed(uuid: string, fromDay: number, toDay: number): string {
  const intervals = NAMES.map((name, n) => {
    const perDay = 96 * (1 + (n % 31));
    return `${name}:${Math.round(fromDay * perDay) + 1}-${Math.round(toDay * perDay)}`;
  });
  return [uuid, ...intervals].join(':');
}

/** Returns the GTID set on a day of the year. In its last weeks, only the first UUID has written. */
export const executedOnDay = (uuids: readonly string[], day: number): string =>
  uuids.map((uuid, n) => committed(uuid, 0, n === 0 ? day : DAYS)).join(',');

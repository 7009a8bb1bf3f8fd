import { isDeepStrictEqual } from 'node:util';
import { rulesOf, zoneWith } from '../copy/time-zone.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import type { Ddl } from './classify.ts';
import { columnsOf } from './columns.ts';
import type { StoredColumn } from './hazards.ts';
import { wordsOf } from './statement.ts';

/** Formats a UTC offset in seconds, such as `+01:00`. */
const formatOffset = (seconds: number): string =>
  (seconds < 0 ? '-' : '+') + new Date(Math.abs(seconds) * 1000).toISOString().slice(11, 16);

/**
 * Whether replaying a DDL statement needs the full rules of its time zone, such as daylight saving
 * time. A fixed UTC offset is correct only for the moment at which the statement ran. So the rules
 * are needed if the statement might convert any other time to or from UTC.
 */
function needsRules(ddl: Ddl, stored: readonly StoredColumn[]): boolean {
  const { statement, action, tail } = ddl;
  if (action.endsWith('EVENT')) return wordsOf(tail).startsWith('ON SCHEDULE');
  if (!action.endsWith('TABLE')) return false;
  if (/UNIX_TIMESTAMP \( \?|SET DEFAULT \?/.test(wordsOf(tail)) && tail.some(isDate)) return true;
  return columnsOf(ddl).some(({ name, isNew, definition }) => {
    const type = timestampType(wordsOf(definition));
    const before = stored.find((column) => column.name === statement.nameOf(name).toLowerCase());
    // Any change to or from a TIMESTAMP type needs the time zone rules. Even a change of precision
    // converts each value to local time and back.
    if (!isNew && type !== timestampType(before?.type ?? '')) return true;
    return type !== undefined && definition.some(isDate);
  });
}

const timestampType = (definition: string): string | undefined =>
  /^timestamp(?:\([1-6]\))?/.exec(definition.toLowerCase().replaceAll(' ', ''))?.[0];

const isDate = ({ text }: { readonly text: string }): boolean => /^['"]?[1-9][\d-]{5}/.test(text);

/**
 * Returns the time zone in which to replay a DDL statement. On the destination server, that zone
 * must be equivalent to the one that the statement used on `origin`. Reusing the zone's name may
 * not work: SYSTEM differs between servers, and a named zone exists only where the time zone tables
 * are loaded.
 * @throws Broken if the destination has no equivalent time zone
 */
export async function timeZoneFor(
  session: MigrationSession,
  ddl: Ddl,
  stored: readonly StoredColumn[],
  { origin, signal }: { readonly origin: Server; readonly signal: AbortSignal },
): Promise<string> {
  const { timeZone = '+00:00', timestamp } = ddl.statement.query;
  if (/^[+-]/.test(timeZone)) return timeZone;
  using originSession = await MigrationSession.open(origin, signal);
  const rules = await rulesOf(originSession, timeZone);
  const isExact = async (zone: string): Promise<boolean> =>
    isDeepStrictEqual(rules, await rulesOf(session, zone));
  const [, offset] = rules.findLast(([from]) => from <= Number(timestamp)) ?? rules[0] ?? [];
  if (offset !== undefined) {
    if (await isExact(timeZone)) return timeZone;
    const zone = await zoneWith(session, rules, [timeZone, 'SYSTEM']);
    // An event only runs in the future, so the zones' histories may differ.
    if (zone !== undefined && (ddl.action.endsWith('EVENT') || (await isExact(zone)))) return zone;
    if (!needsRules(ddl, stored)) return formatOffset(offset);
  }
  return ddl.statement.refuse(
    `the time zone ${timeZone} is missing or different on the ${session.server.kind}. ` +
      'Run such statements with a numeric time_zone, or a named one that both sides have',
  );
}

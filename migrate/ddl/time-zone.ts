import { literal } from '../../common/sql/quote.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import type { Ddl } from './classify.ts';
import { columnsOf } from './columns.ts';
import type { StoredColumn } from './hazards.ts';
import { wordsOf } from './statement.ts';

/**
 * Returns a time zone's UTC offsets, such as `01:00`: first at `timestamp`, then every four weeks
 * from 1970 to 2037.
 */
async function offsetsOf(
  session: MigrationSession,
  zone: string,
  timestamp: string,
): Promise<readonly (string | null)[]> {
  const times = [timestamp, ...Array.from({ length: 880 }, (_, at) => (at + 1) * 28 * 86_400)];
  const rows = await session.query<{ offset: string | null }>(`SELECT
    TIME_FORMAT(TIMEDIFF(CONVERT_TZ(utc, '+00:00', ${literal(zone)}), utc), '%H:%i') AS offset
    FROM (SELECT n, TIMESTAMP '1970-01-01 00:00:00' + INTERVAL seconds SECOND AS utc
      FROM JSON_TABLE('[${times.join()}]', '$[*]' COLUMNS (n FOR ORDINALITY, seconds DECIMAL(20, 6) PATH '$')) AS times
    ) AS samples ORDER BY n`);
  return rows.map(({ offset }) => offset);
}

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
  const offsets = await offsetsOf(originSession, timeZone, timestamp);
  if (offsets.join() === (await offsetsOf(session, timeZone, timestamp)).join()) return timeZone;
  const [offset] = offsets;
  if (offset && (new Set(offsets).size === 1 || !needsRules(ddl, stored)))
    return offset.replace(/^(?!-)/, '+');
  return ddl.statement.refuse(
    `the time zone ${timeZone} is missing or different on the ${session.server.kind}. ` +
      'Run such statements with a numeric time_zone, or a named one that both sides have',
  );
}

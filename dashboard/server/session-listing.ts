import { printable } from '../../common/terminal/printable.ts';
import type { SessionsView, SessionView } from '../../platform/sessions/view.ts';
import type { Listing, Row } from '../protocol.ts';
import { counted } from '../words.ts';

/** The maximum number of rows that the browser gets. The most important sessions come first. */
const MOST_ROWS = 200;
const MOST_HOLDERS = 5;

const OUTCOMES = { continue: 'continues', abort: 'gets error 1213', close: 'is closed' } as const;

const cell = (...texts: readonly (string | null | false)[]): readonly string[] =>
  texts.filter((text) => typeof text === 'string').map(printable);

const isAtRisk = ({ failover }: SessionView): boolean =>
  failover !== null && failover.outcome !== 'continue';

function locksOf({ waitsFor, blocks }: SessionView): readonly string[] {
  const blocking = blocks > 0 && `blocks ${counted(blocks, 'session')}`;
  if (waitsFor === null) return cell(blocking);
  const { holders, lock, object } = waitsFor;
  const more = holders.length > MOST_HOLDERS ? ', …' : '';
  return cell(
    `waits for thread ${holders.slice(0, MOST_HOLDERS).join(', ')}${more}`,
    `${lock} lock${object === null ? '' : ` on ${object}`}`,
    blocking,
  );
}

function rowOf(session: SessionView, isSharded: boolean): Row {
  const { client, user, database, gateway, member, thread, shard, state, failover } = session;
  const place = member === null ? 'no member' : `${member}, thread ${thread ?? '–'}`;
  const transaction = session.inTransaction ? ', in a transaction' : '';
  const cells = [
    cell(client, database === null ? user : `${user} on ${database}`),
    cell(isSharded ? `Shard ${shard}: ${place}` : place, gateway && `through ${gateway}`),
    cell(`${state} for ${Math.round(session.seconds)} s${transaction}`, session.statement),
    locksOf(session),
    failover === null
      ? cell('not protected by a gateway')
      : cell(OUTCOMES[failover.outcome], failover.reason, ...failover.risks),
  ];
  return { cells, isWarning: isAtRisk(session) || session.blocks > 0 };
}

/** Lists the sessions for an administrator. */
export function sessionListing({ sessions, missing, shards }: SessionsView): Listing {
  const waiting = sessions.filter(({ waitsFor }) => waitsFor !== null).length;
  const more =
    sessions.length > MOST_ROWS
      ? ` These are the ${MOST_ROWS} most important. holdfast sessions has all.`
      : '';
  return {
    summary:
      `${counted(sessions.length, 'session')}, of which ${waiting} waiting for a lock. ` +
      `${sessions.filter(isAtRisk).length} would not survive a failover now.${more}`,
    warnings: missing.map(({ name, shard, problem }) => {
      const where = shard === null || shards === 1 ? '' : ` of shard ${shard}`;
      return printable(`The list is incomplete: ${name}${where} ${problem}`);
    }),
    columns: ['client', 'connection', 'state', 'locks', 'in a failover'],
    rows: sessions.slice(0, MOST_ROWS).map((one) => rowOf(one, shards > 1)),
  };
}

import { styleText } from 'node:util';
import { inColumns } from '../../common/terminal/columns.ts';
import { printable } from '../../common/terminal/printable.ts';
import { counted } from '../../operator/diagnose/text.ts';
import { activityGroups, blockingGroups, failoverGroups, type Group } from './groups.ts';
import type { Missing, SessionsView, SessionView } from './view.ts';

export interface LineOptions {
  /** Whether to list every session, with all of its statement that is known. */
  readonly all: boolean;
  /** Builds the command that kills a session. */
  readonly killCommand: (session: SessionView) => string;
}

/** What is shown without `all`: groups of a kind, sessions of a group, and characters. */
const LIMITS = { groups: 10, sessions: 5, statement: 60, name: 32 };
const NO_LIMITS = { groups: Infinity, sessions: Infinity, statement: Infinity, name: Infinity };
type Limits = typeof LIMITS;

export const number = (count: number): string => count.toLocaleString('en');

/** Makes a client's text one line without control characters. */
export function cut(text: string, longest: number): string {
  const line = printable(text.replaceAll(/[ \t\r\n\u2028\u2029]+/g, ' ').trim());
  return line.length > longest ? `${line.slice(0, longest - 1).toWellFormed()}…` : line;
}

function duration(seconds: number): string {
  if (seconds < 120) return `${Math.floor(seconds)} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}

/** @returns a function that formats one of these rows */
function aligning(rows: readonly (readonly string[])[]): (row: readonly string[]) => string {
  const lines = new Map(inColumns(rows).map((line, index) => [rows[index], line]));
  return (row) => `  ${lines.get(row)}`;
}

function summary({ sessions, gateways }: SessionsView): readonly string[] {
  const clients = sessions.filter(({ gateway }) => gateway !== null);
  const count = (fits: (session: SessionView) => boolean): string =>
    number(clients.filter(fits).length);
  const ending = (outcome: string): string =>
    count(({ failover }) => failover?.outcome === outcome);
  const risks = clients.flatMap(({ failover }) => failover?.risks ?? []);
  return [
    `${counted(clients.length, 'session')} on ${counted(gateways.length, 'gateway')}: ` +
      `${count(({ state }) => state !== 'idle')} active, ` +
      `${count(({ waitsFor }) => waitsFor !== null)} waiting for a lock, ` +
      `${count(({ state, inTransaction }) => state === 'idle' && inTransaction)} idle in a transaction`,
    `At a failover now: ${ending('continue')} would continue, ${ending('abort')} would get ` +
      `error 1213, ${ending('close')} would be closed`,
    ...[...Map.groupBy(risks, (risk) => risk)].map(
      ([risk, { length }]) => `  ${number(length)} at risk: ${printable(risk)}`,
    ),
  ];
}

function warning({ kind, name, shard, problem }: Missing, shards: number): string {
  const who = shard === null || shards === 1 ? name : `${name} of shard ${shard}`;
  const what = kind === 'gateway' ? 'Its sessions are' : 'Lock waits may be';
  return styleText(
    'red',
    printable(`Warning: ${who} ${problem.replace(/\.$/, '')}. ${what} missing.`),
  );
}

function stateOf({ state, waitsFor }: SessionView): string {
  const [holder, ...others] = waitsFor?.holders ?? [];
  if (holder === undefined) return state;
  return holder === 0
    ? 'waits'
    : `waits for ${holder}${others.length > 0 ? ` +${others.length}` : ''}`;
}

function groupsOf({ sessions }: SessionsView, { groups }: Limits): readonly Group[] {
  const first = (all: readonly Group[], what: string): readonly Group[] =>
    all.length <= groups
      ? all
      : [
          ...all.slice(0, groups),
          { heading: `… and ${number(all.length - groups)} more ${what}`, sessions: [] },
        ];
  const blocking = blockingGroups(sessions);
  const closed = failoverGroups(sessions, 'close');
  const aborted = failoverGroups(sessions, 'abort');
  const listed = new Set([...blocking, ...closed, ...aborted].flatMap((group) => group.sessions));
  const others = sessions.filter(
    (one) => !listed.has(one) && (groups === Infinity || one.state !== 'idle' || one.inTransaction),
  );
  return [
    ...first(blocking, 'blocking'),
    ...first(closed, 'with other reasons to be closed'),
    ...first(aborted, 'with other reasons for error 1213'),
    ...activityGroups(others),
  ];
}

const COLUMNS = [
  'SESSION',
  'VIA',
  'CLIENT',
  'ACCOUNT',
  'DATABASE',
  'STATE',
  'TIME',
  'TRX',
  'STATEMENT',
];

function groupLines(view: SessionsView, limits: Limits, options: LineOptions): readonly string[] {
  const hasShards = view.shards > 1;
  // The clients of a missing gateway look like direct connections.
  const direct = view.missing.some(({ kind }) => kind === 'gateway') ? '?' : 'direct';
  const cellsOf = (one: SessionView): readonly string[] => [
    ...(hasShards ? [String(one.shard)] : []),
    one.member === null ? '-' : `${one.member} ${one.thread}`,
    one.gateway ?? direct,
    cut(one.client, Infinity),
    cut(one.user, limits.name),
    cut(one.database ?? '-', limits.name),
    stateOf(one),
    duration(one.seconds),
    one.transactionSeconds === null ? '-' : duration(one.transactionSeconds),
    cut(one.statement ?? '', limits.statement),
  ];
  const groups = groupsOf(view, limits).map((group) => ({
    ...group,
    rows: group.sessions.slice(0, limits.sessions).map(cellsOf),
  }));
  if (groups.length === 0) return [];
  const columns = hasShards ? ['SHARD', ...COLUMNS] : COLUMNS;
  const aligned = aligning([columns, ...groups.flatMap(({ rows }) => rows)]);
  return [
    '',
    styleText('dim', aligned(columns)),
    ...groups.flatMap(({ heading, sessions, blocker, rows }) => [
      styleText('bold', printable(heading)),
      ...rows.map(aligned),
      ...(sessions.length > rows.length
        ? [`  … and ${number(sessions.length - rows.length)} more`]
        : []),
      ...(blocker ? [`  To end it: ${printable(options.killCommand(blocker))}`] : []),
    ]),
  ];
}

/** Counts the gateways' sessions by client host, account and database. */
function clientLines({ sessions }: SessionsView, limits: Limits): readonly string[] {
  const namesOf = ({ client, user, database }: SessionView): readonly string[] => [
    client.replace(/:\d+$/, ''),
    user,
    database ?? '-',
  ];
  const clients = sessions.filter(({ gateway }) => gateway !== null);
  const all = [...Map.groupBy(clients, (one) => JSON.stringify(namesOf(one))).values()];
  const rows = all
    .toSorted((a, b) => b.length - a.length)
    .slice(0, limits.groups)
    .map((own) => [
      number(own.length),
      number(own.filter(({ state }) => state === 'idle').length),
      ...own
        .slice(0, 1)
        .flatMap(namesOf)
        .map((name, column) => cut(name, column === 0 ? Infinity : limits.name)),
    ]);
  if (rows.length === 0) return [];
  const columns = ['SESSIONS', 'IDLE', 'CLIENT', 'ACCOUNT', 'DATABASE'];
  const aligned = aligning([columns, ...rows]);
  const more = all.length - rows.length;
  return [
    '',
    styleText('dim', aligned(columns)),
    ...rows.map(aligned),
    ...(more > 0 ? [`  … and ${counted(more, 'more client')}`] : []),
  ];
}

/** The output of `holdfast sessions`: a summary, the sessions that matter, and counts of all. */
export function sessionLines(view: SessionsView, options: LineOptions): readonly string[] {
  const limits = options.all ? NO_LIMITS : LIMITS;
  return [
    ...summary(view),
    ...view.missing.map((one) => warning(one, view.shards)),
    ...groupLines(view, limits, options),
    ...clientLines(view, limits),
  ];
}

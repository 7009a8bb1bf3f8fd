import { styleText } from 'node:util';
import type { VirtualIpView } from '../../common/servers/keepalived/status.ts';
import { printableLines } from '../../common/terminal/printable.ts';
import { describeMigration } from '../../data/migrate/describe.ts';
import type { EventView, MemberView, OperatorView } from '../../operator/view.ts';
import { describeOperation } from '../maintenance/record.ts';
import { headlineOf } from './headline.ts';
import { BACKUP_CUT_OFF, processProblem, backupWarningsOf, SAME_SITE_NOTE } from './health.ts';
import { lastFailoverLines } from './history.ts';
import { memberFacts } from './member-facts.ts';
import { colored, note, type Note } from './note.ts';
import type { TableRow } from './process.ts';
import { shardLines } from './shard-lines.ts';
import { shortages } from './shortages.ts';
import { processLines } from './table.ts';
import type { StackStatus, StatusView } from './view.ts';
import { warningsOf } from './warnings.ts';

/** Options for the sections that follow the process table. */
export interface Shown {
  /** The maximum number of events. The newest are shown. */
  readonly events: number;
  /** Whether to show the operator's details about each member. */
  readonly members: 'shown' | 'hidden';
}

/** Formats the status for a terminal. */
export function statusLines(status: StatusView, shown: Shown): readonly string[] {
  const { operator, processes } = status;
  const members = operator === null || shown.members === 'hidden' ? [] : memberLines(operator);
  const events = shown.events === 0 ? [] : status.events.slice(-shown.events).map(eventLine);
  const [facts = [], ...troubles] = statusNotes(status).map((notes) => notes.map(colored));
  const paragraphs = [
    [...headLines(status), ...facts],
    ...troubles,
    processLines(processes, operator),
    members,
    shardLines(status.shards),
    // Truncates each event to its first line, because a maintenance operation can log a multi-line
    // report.
    events.map((line) => styleText('dim', line.replace(/\n.+/s, ' …'))),
  ];
  return paragraphs.flatMap((lines, index) =>
    index === 0 || lines.length === 0 ? lines : ['', ...lines],
  );
}

/** What the status says between its headline and its table, in paragraphs. */
export function statusNotes(status: StatusView): readonly (readonly Note[])[] {
  const { operator, processes } = status;
  return [
    [
      ...lastFailoverLines(status.lastFailover),
      ...siteLines(operator?.site),
      ...durabilityLines(operator),
      ...(operator?.members ?? []).flatMap(syncLines),
      ...comparisonLines(operator),
      ...backupLines(status),
      ...(status.builtInBackups ? [SAME_SITE_NOTE] : []),
      ...flowLines(status),
      ...migrationNotes(status.migration),
      ...(status.operation ? printableLines(describeOperation(status.operation)).split('\n') : []),
      ...(status.virtualIp === undefined ? [] : [virtualIpLine(status.virtualIp)]),
    ],
    [
      ...problemsOf(processes),
      ...shortages(status).map(({ text }) => text),
      ...(status.backup?.reachesMysql === false ? [BACKUP_CUT_OFF] : []),
    ].map((line) => note('red', line)),
    Object.values(warningsOf(status))
      .flat()
      .map(({ reason, remedy }) => note('yellow', `Warning: ${reason} ${remedy}`)),
  ];
}

/** One line for each failing process, with the cause and the fix, or with a slow member's progress. */
const problemsOf = (processes: readonly TableRow[]): readonly string[] =>
  processes.flatMap((row) =>
    (row.problem ?? row.progress ?? row.isPaused) === undefined ? [] : (processProblem(row) ?? []),
  );

function addressOf({ url, namespace = '', databaseOnly, gateway }: StatusView): string {
  if (url === undefined) return `namespace ${namespace}`;
  if (databaseOnly !== true) return `${url}/api/property`;
  return gateway === undefined ? 'database only' : `mysql://${gateway.host}:${gateway.port}`;
}

const COLORS = {
  healthy: undefined,
  degraded: 'yellow',
  unknown: 'yellow',
  critical: 'red',
} as const;

function headLines(status: StatusView): readonly string[] {
  const { startedAt, stopping, readySeconds } = status;
  const { level, state, cluster, since, detail } = headlineOf(status);
  const uptime =
    stopping === true
      ? styleText('red', 'stopping')
      : readySeconds === null
        ? styleText('bold', 'starting')
        : styleText('green', `up ${duration(Date.now() - Date.parse(startedAt))}`);
  const first = `${styleText('bold', addressOf(status))}  ${uptime}  ${cluster}`;
  if (detail === undefined) return [first];
  const text = `${state}${since === undefined ? '' : ` since ${timeOfDay(since)}`}: ${detail}`;
  const color = COLORS[level];
  return [first, color === undefined ? text : styleText(color, text)];
}

function siteLines(site: OperatorView['site']): readonly string[] {
  if (site === undefined) return [];
  const role = site.role === 'standby' ? 'standby of' : 'writable, with a standby at';
  const lag = site.lagSeconds === null ? 'unknown' : `${site.lagSeconds.toFixed(1)} s`;
  return [`site: ${role} ${site.peer}; lag ${lag}`];
}

/**
 * The status line for `mysql.durability`. It lists each member separately only while their values
 * differ, as during a change of that setting.
 */
function durabilityLines(operator: OperatorView | null): readonly string[] {
  const known = (operator?.members ?? []).filter(({ durability }) => durability);
  const modes = new Set(known.map(({ durability }) => durability));
  if (modes.size <= 1) return [...modes].map((mode) => `durability: ${mode}`);
  return [
    `durability: ${known.map(({ name, durability }) => `${durability} on ${name}`).join(', ')}`,
  ];
}

/** Whether a replica uses its sync proxy and, if so, the recent sync latency and group size. */
function syncLines({ name, relayLogSync }: MemberView): readonly Note[] {
  if (!relayLogSync) return [];
  const { usesProxy, bypassReason, latencyMs, groupSize } = relayLogSync;
  const label = `sync proxy of ${name}:`;
  if (bypassReason !== null) return [note('yellow', `${label} bypassed`)];
  if (!usesProxy) return [`${label} not in use`];
  if (latencyMs === null || groupSize === null) return [`${label} in use, no recent syncs`];
  return [
    `${label} in use, ${latencyMs.toFixed(2)} ms and ${groupSize.toFixed(1)} transactions per sync`,
  ];
}

const ago = (iso: string): string => `${duration(Math.max(0, Date.now() - Date.parse(iso)))} ago`;

/** When the members were last found to have the same rows, and what is left to compare. */
function comparisonLines(operator: OperatorView | null): readonly Note[] {
  if (operator?.comparison === undefined) return [];
  const { verifiedAt, pendingTables: left, unverified, problem } = operator.comparison;
  const facts = [
    verifiedAt === null ? 'not compared yet' : `last found equal on all members ${ago(verifiedAt)}`,
    ...(left === 0 ? [] : [`${left} ${left === 1 ? 'table' : 'tables'} left to compare`]),
    ...(unverified.length === 0 ? [] : [`DDL not yet verified on ${unverified.join(' and ')}`]),
    ...(problem === null ? [] : [problem]),
  ];
  return [`rows: ${facts.join('; ')}`];
}

/** The point-in-time recovery window, and the age of the last verified full backup. */
function backupLines({ backup }: StatusView): readonly Note[] {
  if (backup === undefined) return [];
  if (backup === null) return ['backup: not responding'];
  const { provenAt, restorableFrom: from, restorableUntil: until, work, problem } = backup;
  const range =
    from === null || until === null || provenAt === null
      ? provenAt === null
        ? 'no verified full backup yet'
        : 'no full backup is known to be intact'
      : `last full backup verified ${ago(provenAt)}; ` +
        `point-in-time recovery from ${from.replace('.000Z', 'Z')} to ${ago(until)}`;
  const text = `backup: ${range}${work === null ? '' : `; ${work}`}`;
  const gaps = backup.gaps.map(
    (gap) => `backup: cannot restore between ${gap.from} and ${gap.to ?? 'the next full backup'}`,
  );
  const warnings = backupWarningsOf(backup).map(({ cause, remedy }) =>
    note('yellow', `backup: ${cause} ${remedy}`),
  );
  if (backup.origin) warnings.push(note('yellow', `backup: ${backup.origin}`));
  return [text, ...gaps, ...warnings, ...(problem === null ? [] : [note('red', problem)])];
}

function migrationNotes(migration: StatusView['migration']): readonly Note[] {
  if (migration === undefined) return [];
  const { summary, problem, isBroken = false } = describeMigration(migration);
  const more = problem === undefined ? [] : [note(isBroken ? 'red' : 'yellow', problem)];
  return [`migration: ${summary}`, ...more];
}

/** The status line with the holder of the virtual IP, and the state and priority of each node. */
function virtualIpLine({ address, holder, nodes }: VirtualIpView): Note {
  const all = nodes.map(({ name, state, priority }) => `${name} ${state} ${priority}`).join(', ');
  const text = `virtual IP ${address}: ${holder === null ? 'no holder' : `held by ${holder}`} (${all})`;
  return holder === null ? note('red', text) : text;
}

const PAUSED = 'no automatic failover: the operator is paused. Run npx holdfast resume.';

function flowLines({ operator, throttling = [], shards }: StatusView): readonly Note[] {
  const seconds = operator?.expectedFailoverSeconds;
  const expected =
    typeof seconds === 'number' ? [`expected failover time: ${seconds.toFixed(1)} s`] : [];
  return [
    ...(operator?.paused === true ? [note('yellow', PAUSED)] : expected),
    ...throttling.map(({ shard, sessions }) =>
      note(
        'yellow',
        `flow control: throttling writes${shards === undefined ? '' : ` on shard ${shard}`} because no replica ` +
          `keeps up; ${sessions} ${sessions === 1 ? 'session' : 'sessions'} delayed`,
      ),
    ),
  ];
}

const memberLines = (operator: OperatorView): readonly string[] =>
  operator.members.flatMap((member) => [
    `${member.name}  ${memberFacts(member, operator).join('; ')}`,
    ...(member.blockers ?? []).map(({ seconds, reason, remedy }) =>
      styleText(
        'red',
        `${member.name}  blocked for ${duration(seconds * 1000)}: ${reason}. ${remedy}`,
      ),
    ),
  ]);

/** Describes what a starting stack is still waiting for. */
export function waitsFor({ processes, operator }: StackStatus): string {
  const [problem] = problemsOf(processes);
  if (problem !== undefined) return problem;
  const missing = processes.filter(({ state }) => state !== 'running');
  const failing = missing
    .filter(({ state, restarts }) => state === 'backing-off' && restarts > 1)
    .map(({ name }) => name);
  if (failing.length > 0) {
    const fail = failing.length === 1 ? 'fails' : 'fail';
    return `${failing.join(', ')} ${fail} to start: see npx holdfast logs ${failing[0] ?? ''}`;
  }
  if (missing.length > 0) return missing.map(({ name }) => name).join(', ');
  if (operator === null) return 'the operator';
  if (operator.primary !== null) return 'the first write';
  const reason = operator.decision?.reason;
  const postponed = operator.members.find(({ problem }) => problem)?.problem;
  if (operator.site?.role === 'standby') return `the standby's data (${postponed ?? reason})`;
  return reason === undefined ? 'a primary' : `a primary (${reason})`;
}

/** An event on one line. */
export const eventLine = ({ at, text }: EventView): string => `${timeOfDay(at)}  ${text}`;

/** Formats a timestamp as HH:MM:SS in local time. */
const timeOfDay = (iso: string): string => new Date(iso).toTimeString().slice(0, 8);

/** Formats a duration for display, such as `2 h 1 min`. */
export function duration(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  return minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

import { styleText } from 'node:util';
import {
  count,
  abbreviateGtidSet,
  parseGtidSet,
  subtract,
  union,
  type GtidSet,
} from '../../common/gtid/set.ts';
import { printableLines } from '../../common/terminal/printable.ts';
import { describeOperation } from '../../maintenance/record.ts';
import { describeMigration } from '../../migrate/describe.ts';
import type { EventView, MemberView, OperatorView } from '../../operator/view.ts';
import {
  BACKUP_CUT_OFF,
  healthProblems,
  processProblem,
  backupWarningsOf,
  SAME_SITE_NOTE,
} from './health.ts';
import { heldEventsWarnings } from './held-events.ts';
import { lastFailoverLines } from './history.ts';
import { keylessWarnings } from './keyless-warnings.ts';
import type { TableRow } from './process.ts';
import { shardLines } from './shard-lines.ts';
import { processLines } from './table.ts';
import type { StackStatus, StatusView } from './view.ts';
import { virtualIpLine } from './virtual-ip-line.ts';
import { volumeWarnings } from './volume-warnings.ts';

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
  const paragraphs = [
    [
      headLine(status),
      ...healthLines(status),
      ...lastFailoverLines(status.lastFailover),
      ...durabilityLines(operator),
      ...(operator?.members ?? []).flatMap(syncLines),
      ...comparisonLines(operator),
      ...backupLines(status),
      ...(status.builtInBackups ? [SAME_SITE_NOTE] : []),
      ...flowLines(status),
      ...migrationLines(status.migration),
      ...(status.operation ? printableLines(describeOperation(status.operation)).split('\n') : []),
      ...(status.virtualIp === undefined ? [] : [virtualIpLine(status.virtualIp)]),
    ],
    [
      ...problemsOf(processes),
      ...(status.backup?.reachesMysql === false ? [BACKUP_CUT_OFF] : []),
    ].map((line) => styleText('red', line)),
    [
      ...(status.warnings ?? []),
      ...volumeWarnings(operator, status.shards),
      ...keylessWarnings(operator, status.shards),
      ...heldEventsWarnings(operator, status.shards),
    ].map(({ reason, remedy }) => styleText('yellow', `Warning: ${reason} ${remedy}`)),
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

/** One line for each failing process, with the cause and the fix, or with a slow member's progress. */
const problemsOf = (processes: readonly TableRow[]): readonly string[] =>
  processes.flatMap((row) =>
    (row.problem ?? row.progress) === undefined ? [] : (processProblem(row) ?? []),
  );

function addressOf({ url, namespace = '', databaseOnly, gateway }: StatusView): string {
  if (url === undefined) return `namespace ${namespace}`;
  if (databaseOnly !== true) return `${url}/api/property`;
  return gateway === undefined ? 'database only' : `mysql://${gateway.host}:${gateway.port}`;
}

function headLine(status: StatusView): string {
  const { startedAt, stopping, readySeconds, operator } = status;
  const state =
    stopping === true
      ? styleText('red', 'stopping')
      : readySeconds === null
        ? styleText('bold', 'starting')
        : styleText('green', `up ${duration(Date.now() - Date.parse(startedAt))}`);
  return `${styleText('bold', addressOf(status))}  ${state}  ${clusterText(operator)}`;
}

function clusterText(operator: OperatorView | null): string {
  if (operator === null) return 'the operator is not responding';
  const { epoch, primary } = operator;
  const who = primary === null ? 'no primary' : `primary ${primary}`;
  return epoch === null ? who : `epoch ${epoch}, ${who}`;
}

/** The operator's decision. It is shown as `healthy` only if the other layers are healthy too. */
function healthLines(status: StatusView): readonly string[] {
  const { operator } = status;
  const subjects = new Set(healthProblems(status).map(({ subject }) => subject));
  const situation = operator?.decision?.situation ?? operator?.situation;
  if (subjects.size === 0 || situation !== 'healthy' || operator?.paused === true)
    return decisionLines(operator);
  return [
    styleText('yellow', `degraded: check ${[...subjects].join(', ')}. MySQL replicates normally`),
  ];
}

/** The operator's last decision with its reason. */
function decisionLines(operator: OperatorView | null): readonly string[] {
  const decision = operator?.decision ?? undefined;
  if (operator === null || decision === undefined) return [];
  const { situation = operator.situation, kind, reason = '', remedy, at } = decision;
  const what = [
    ...(operator.paused ? ['operator paused'] : []),
    situation,
    ...(kind === 'refuse' ? ['refused'] : kind === 'wait' ? ['waiting'] : []),
  ].join(', ');
  const since = at === undefined ? '' : ` since ${timeOfDay(at)}`;
  const text = `${what}${since}: ${reason}${remedy === undefined ? '' : `. ${remedy}`}`;
  const isBad = kind === 'refuse' || situation === 'blocked' || operator.primary === null;
  return [isBad ? styleText('red', text) : text];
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
function syncLines({ name, relayLogSync }: MemberView): readonly string[] {
  if (!relayLogSync) return [];
  const { usesProxy, bypassReason, latencyMs, groupSize } = relayLogSync;
  const label = `sync proxy of ${name}:`;
  if (bypassReason !== null) return [styleText('yellow', `${label} bypassed`)];
  if (!usesProxy) return [`${label} not in use`];
  if (latencyMs === null || groupSize === null) return [`${label} in use, no recent syncs`];
  return [
    `${label} in use, ${latencyMs.toFixed(2)} ms and ${groupSize.toFixed(1)} transactions per sync`,
  ];
}

const ago = (iso: string): string => `${duration(Math.max(0, Date.now() - Date.parse(iso)))} ago`;

/** When the members were last found to have the same rows, and what is left to compare. */
function comparisonLines(operator: OperatorView | null): readonly string[] {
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
function backupLines({ backup }: StatusView): readonly string[] {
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
  const gaps = (backup.gaps ?? []).map(
    (gap) => `backup: cannot restore between ${gap.from} and ${gap.to ?? 'the next full backup'}`,
  );
  const warnings = backupWarningsOf(backup).map(({ cause, remedy }) =>
    styleText('yellow', `backup: ${cause} ${remedy}`),
  );
  if (backup.origin) warnings.push(styleText('yellow', `backup: ${backup.origin}`));
  return [text, ...gaps, ...warnings, ...(problem === null ? [] : [styleText('red', problem)])];
}

export function migrationLines(migration: StatusView['migration']): readonly string[] {
  if (migration === undefined) return [];
  const { summary, problem, isBroken = false } = describeMigration(migration);
  const more = problem === undefined ? [] : [styleText(isBroken ? 'red' : 'yellow', problem)];
  return [`migration: ${summary}`, ...more];
}

function flowLines({ operator, throttling = [], shards }: StatusView): readonly string[] {
  const seconds = operator?.expectedFailoverSeconds;
  return [
    ...(typeof seconds === 'number' ? [`expected failover time: ${seconds.toFixed(1)} s`] : []),
    ...throttling.map(({ shard, sessions }) =>
      styleText(
        'yellow',
        `flow control: throttling writes${shards === undefined ? '' : ` on shard ${shard}`} because no replica ` +
          `keeps up; ${sessions} ${sessions === 1 ? 'session' : 'sessions'} delayed`,
      ),
    ),
  ];
}

const memberLines = (operator: OperatorView): readonly string[] =>
  operator.members.flatMap((member) => [
    `${member.name}  ${factsOf(member, operator).join('; ')}`,
    ...(member.blockers ?? []).map(({ seconds, reason, remedy }) =>
      styleText(
        'red',
        `${member.name}  blocked for ${duration(seconds * 1000)}: ${reason}. ${remedy}`,
      ),
    ),
  ]);

function factsOf(member: MemberView, operator: OperatorView): readonly string[] {
  const { role, epoch, promised = 0, counts, executed, evidence = [], work, problem } = member;
  const facts = [
    epoch === undefined ? role : `${role}, epoch ${epoch}`,
    ...evidence,
    member.markedErrant === true && 'marked errant',
    member.applying?.text,
    promised > (epoch ?? 0) && `fenced for epoch ${promised}`,
    counts === false && executed !== null && 'does not count toward the quorum yet',
    ...dataFacts(member, operator).map((fact) =>
      role === 'unreachable' ? `${fact}, when it last responded` : fact,
    ),
    work,
    typeof problem === 'string' && `repair postponed: ${problem}`,
  ];
  return facts.filter((fact) => typeof fact === 'string');
}

const transactions = (many: number): string =>
  `${many} ${many === 1 ? 'transaction' : 'transactions'}`;

/**
 * Compares a member's GTID set with the primary's or, if there is no primary, with the union of all
 * members' sets.
 */
function dataFacts(member: MemberView, { primary, members }: OperatorView): readonly string[] {
  const { name, executed, missing, errant = '' } = member;
  if (typeof executed !== 'string') return [];
  if (name === primary) return [`has ${transactions(count(parseGtidSet(executed)))}`];
  if (primary === null || typeof missing !== 'string') {
    const all = union(...members.map((one) => parseGtidSet(one.executed ?? '')));
    return [lacks(subtract(all, parseGtidSet(executed)), 'any member has')];
  }
  const own = parseGtidSet(errant);
  const ownText = `has ${transactions(count(own))} that ${primary} never had: ${listed(own)}`;
  return [lacks(parseGtidSet(missing), `${primary} has`), ...(own.size === 0 ? [] : [ownText])];
}

const lacks = (set: GtidSet, others: string): string =>
  set.size === 0
    ? `has every transaction that ${others}`
    : `lacks ${transactions(count(set))}: ${listed(set)}`;

/** Formats a GTID set with spaces after the commas, so that a terminal can wrap it. */
const listed = (set: GtidSet): string => abbreviateGtidSet(set).replaceAll(',', ', ');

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

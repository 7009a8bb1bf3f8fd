import { styleText } from 'node:util';
import { count, parseGtidSet } from '../../common/gtid/set.ts';
import { inColumns } from '../../common/terminal/columns.ts';
import type { MemberView, OperatorView } from '../../operator/view.ts';
import { processProblem } from './health.ts';
import type { TableRow } from './process.ts';
import { isUnresponsive } from './shortages.ts';
import type { Level } from './view.ts';

const HEADINGS = [
  'NAME',
  'ROLE',
  'STATE',
  'PID',
  'PORT',
  'NODE',
  'LAG',
  'MISSING',
  'ERRANT',
  'RESTARTS',
  'WARM',
] as const;
/**
 * Maps the role names that are verbs in the JSON status to the names that the status table shows.
 * The JSON keeps the verbs, because programs depend on them.
 */
const ROLE_NAMES: Readonly<Record<string, string>> = {
  acts: 'active',
  archives: 'archiver',
  serves: 'api',
  watches: 'monitor',
};
/** The order of the table's rows, which follows the path of a request. */
const SHOWN_ORDER = [
  'relay',
  'gateway',
  'keepalived',
  'nginx',
  'web',
  'redis',
  'sentinel',
  'mysql',
  'sync',
  'exporter',
  'reader',
  'operator',
  'maintenance',
  'follower',
  'backup',
];

/** The number of a member's errant transactions, or undefined if unknown. */
export function errantCount({ errant, missing }: MemberView): number | undefined {
  if (typeof missing !== 'string' || errant === undefined) return undefined;
  return count(parseGtidSet(errant));
}

/**
 * The ERRANT column. It shows how many transactions a member has that the primary never had. It
 * also shows `marked` if the operator has flagged the member for such transactions, because they
 * cannot be counted while there is no primary.
 */
function errantCell(member: MemberView): number | string | undefined {
  const many = errantCount(member);
  if (member.markedErrant !== true) return many;
  return (many ?? 0) > 0 ? `${many}, marked` : 'marked';
}

function warmCell({ role, warmth, reloadedPercent }: MemberView): string | null {
  if (role !== 'replica' || typeof warmth !== 'number') return null;
  return `${Math.round(100 * warmth)}%${typeof reloadedPercent === 'number' ? ', reloading' : ''}`;
}

function levelOf(row: TableRow, member: MemberView | undefined): Level {
  if (['starting', 'stopping', 'ending'].includes(row.state))
    return row.problem === undefined ? 'degraded' : 'critical';
  if (processProblem(row) !== undefined) return 'critical';
  if (row.kind !== 'mysql') return row.role === 'paused' ? 'degraded' : 'healthy';
  if (member === undefined) return 'unknown';
  if (member.role === 'unreachable' || (member.blockers ?? []).length > 0) return 'critical';
  const isInPlace = ['primary', 'replica'].includes(member.role) && member.markedErrant !== true;
  return isInPlace ? 'healthy' : 'degraded';
}

/** A process's ROLE and STATE in the table, and how well it works. */
export function conditionOf(
  row: TableRow,
  operator: OperatorView | null,
): { readonly role: string | null; readonly state: string; readonly level: Level } {
  const { name, role, state, inService } = row;
  return {
    role: role === null ? null : (ROLE_NAMES[role] ?? role),
    state: isUnresponsive(row) ? 'unresponsive' : inService === false ? 'withdrawn' : state,
    level: levelOf(
      row,
      operator?.members.find((one) => one.name === name),
    ),
  };
}

function cellsOf(row: TableRow, operator: OperatorView | null): readonly string[] {
  const { name, pid, port, node, lagSeconds, restarts } = row;
  const member = operator?.members.find((one) => one.name === name);
  const lag = lagSeconds === null ? null : `${lagSeconds.toFixed(1)} s`;
  const isKnown = member !== undefined && pid !== null && member.role !== 'unreachable';
  const differences = isKnown ? [member.missingCount, errantCell(member)] : [null, null];
  const warm = isKnown ? warmCell(member) : null;
  const { role, state } = conditionOf(row, operator);
  const cells = [name, role, state, pid, port, node, lag, ...differences, restarts, warm];
  return cells.map((cell) => String(cell ?? '-'));
}

/** A line for each process, below the headings. */
export function processLines(
  processes: readonly TableRow[],
  operator: OperatorView | null,
): readonly string[] {
  const ordered = SHOWN_ORDER.flatMap((kind) => processes.filter((one) => one.kind === kind));
  const rows = ordered.map((process) => cellsOf(process, operator));
  const arePods = processes.some(({ node }) => node !== undefined);
  const hidden: readonly string[] = arePods ? ['PID', 'PORT'] : ['NODE'];
  const all = [HEADINGS, ...rows].map((row) =>
    row.filter((_, column) => !hidden.includes(HEADINGS[column] ?? '')),
  );
  const [headings = '', ...lines] = inColumns(all);
  return [
    styleText('dim', headings),
    ...lines.map((line, index) => {
      const process = ordered[index];
      const level = process && conditionOf(process, operator).level;
      if (level === 'critical') return styleText('red', line);
      return level === 'degraded' ? styleText('yellow', line) : line;
    }),
  ];
}

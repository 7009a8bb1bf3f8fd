import { styleText } from 'node:util';
import { count, parseGtidSet } from '../../common/gtid/set.ts';
import type { MemberView, OperatorView } from '../../operator/view.ts';
import type { TableRow } from './process.ts';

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
] as const;
/** Roles whose JSON value is a verb. Programs read those values, so only the table renames them. */
const ROLE_NAMES: Readonly<Record<string, string>> = {
  acts: 'active',
  archives: 'archiver',
  serves: 'api',
  watches: 'monitor',
};
/** In the order in which a request passes them. */
const SHOWN_ORDER = [
  'relay',
  'gateway',
  'keepalived',
  'nginx',
  'web',
  'redis',
  'sentinel',
  'mysql',
  'operator',
  'maintenance',
  'follower',
  'backup',
];

/** How many transactions a member has that the primary never had; undefined: not known. */
export function errantCount({ errant, missing }: MemberView): number | undefined {
  if (typeof missing !== 'string' || errant === undefined) return undefined;
  return count(parseGtidSet(errant));
}

/** The mark lasts while there is no primary to compare with. */
function errantCell(member: MemberView): number | string | undefined {
  const many = errantCount(member);
  if (member.markedErrant !== true) return many;
  return (many ?? 0) > 0 ? `${many}, marked` : 'marked';
}

function cellsOf(row: TableRow, member: MemberView | undefined): readonly string[] {
  const { name, role, state, pid, port, node, lagSeconds, restarts, health } = row;
  const lag = lagSeconds === null ? null : `${lagSeconds.toFixed(1)} s`;
  const isKnown = member !== undefined && pid !== null && member.role !== 'unreachable';
  const differences = isKnown ? [member.missingCount, errantCell(member)] : [null, null];
  const shownState = health === 'silent' ? 'unresponsive' : state;
  const shownRole = role === null ? null : (ROLE_NAMES[role] ?? role);
  const cells = [name, shownRole, shownState, pid, port, node, lag, ...differences, restarts];
  return cells.map((cell) => String(cell ?? '-'));
}

/** A line for each process, below the headings. */
export function processLines(
  processes: readonly TableRow[],
  operator: OperatorView | null,
): readonly string[] {
  const ordered = SHOWN_ORDER.flatMap((kind) => processes.filter((one) => one.kind === kind));
  const rows = ordered.map((process) =>
    cellsOf(
      process,
      operator?.members.find(({ name }) => name === process.name),
    ),
  );
  const arePods = processes.some(({ node }) => node !== undefined);
  const hidden: readonly string[] = arePods ? ['PID', 'PORT'] : ['NODE'];
  const all = [HEADINGS, ...rows].map((row) =>
    row.filter((_, column) => !hidden.includes(HEADINGS[column] ?? '')),
  );
  const widthOf = (column: number): number =>
    Math.max(...all.map((row) => row[column]?.length ?? 0));
  const [headings = '', ...lines] = all.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widthOf(column)))
      .join('  ')
      .trimEnd(),
  );
  return [
    styleText('dim', headings),
    ...lines.map((line, index) => {
      const process = ordered[index];
      const isWell = process?.state === 'running' && process.health !== 'silent';
      return isWell ? line : styleText('red', line);
    }),
  ];
}

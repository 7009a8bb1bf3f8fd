import { styleText } from 'node:util';
import { inColumns } from '../../common/terminal/columns.ts';
import type { StatementCost } from '../../operator/diagnose/digests.ts';
import { cut, number } from './lines.ts';

/** The result of `holdfast sessions --statements`. */
export interface StatementsView {
  /** The installation's number of shards. */
  readonly shards: number;
  /** The members that did not respond. */
  readonly missing: readonly { readonly shard: number; readonly member: string }[];
  /** The costliest first. */
  readonly statements: readonly (StatementCost & { readonly shard: number })[];
}

/** What is shown without `all`. */
const LIMITS = { statements: 20, characters: 100 };
const OVERFLOW = '(all others: the digest table is full, so raise performance_schema_digests_size)';

const time = (seconds: number): string =>
  seconds < 1 ? `${(seconds * 1000).toFixed(1)} ms` : `${seconds.toFixed(1)} s`;

/** The output of `holdfast sessions --statements`. @param all lists every statement in full */
export function statementLines(view: StatementsView, all: boolean): readonly string[] {
  const { shards, missing, statements } = view;
  const warnings = missing.map(({ shard, member }) =>
    styleText(
      'red',
      `Warning: ${member}${shards > 1 ? ` of shard ${shard}` : ''} did not respond. ` +
        'Its latest statements are missing.',
    ),
  );
  if (statements.length === 0) return [...warnings, 'No application has run a statement yet.'];
  const listed = all ? statements : statements.slice(0, LIMITS.statements);
  const [heading = '', ...rows] = inColumns(
    [
      ['SHARD', 'TOTAL', 'CALLS', 'MEAN', 'MAX', 'ROWS/CALL', 'DATABASE', 'STATEMENT'],
      ...listed.map((one) => [
        String(one.shard),
        time(one.totalSeconds),
        number(one.calls),
        time(one.totalSeconds / one.calls),
        time(one.maxSeconds),
        number(Math.round(one.rowsExamined / one.calls)),
        one.database ?? '-',
        cut(one.statement ?? OVERFLOW, all ? Infinity : LIMITS.characters),
      ]),
    ].map((row) => row.slice(shards > 1 ? 0 : 1)),
  );
  const more = statements.length - listed.length;
  return [
    ...warnings,
    styleText('dim', heading),
    ...rows,
    ...(more > 0 ? [`… and ${number(more)} more, which --json lists`] : []),
  ];
}

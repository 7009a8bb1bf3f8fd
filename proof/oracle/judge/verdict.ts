import { valueOf, type Field, type Response } from '../client/response.ts';
import { hasFault, type Script, type Session, type Step } from '../script.ts';
import type { Transcript } from '../servers/stock.ts';
import { formatStep } from '../sql-file.ts';
import { Comparison, type Difference } from './compare.ts';
import { errorOf, failedRun, isDdl, partialRuns } from './histories.ts';

export interface Finding extends Difference {
  /**
   * `silent`: unlike any permitted stock run. `promise`: error 1213 or a closed connection in a plain
   * session, or without a fault. `refusal`: error 1235 or 1290 where MySQL returns neither.
   */
  readonly kind: 'silent' | 'promise' | 'refusal';
}

export interface Verdict {
  readonly session: Session;
  readonly outcome: 'continued' | 'aborted' | 'closed';
  /** Some IDs were generated again. */
  readonly isRenumbered: boolean;
  readonly finding: Finding | undefined;
}

type RunOnStock = (script: Script) => Promise<Transcript>;

/** A command that the gateway was sent, and the steps that stand for it on the stock server. */
interface Exchange {
  readonly step: Step;
  readonly response: Response;
  readonly end: 'answered' | 'aborted' | 'refused' | 'closed';
  readonly onStock: readonly Step[];
}

function exchangeOf(step: Step, response: Response, stock: Response): Exchange {
  if (valueOf(response, 'closed') !== undefined)
    return { step, response, end: 'closed', onStock: [] };
  const errno = errorOf(response);
  if (errno === errorOf(stock) || ![1213, 1235, 1290].includes(errno))
    return { step, response, end: 'answered', onStock: [step] };
  return {
    step,
    response,
    end: errno === 1213 ? 'aborted' : 'refused',
    onStock: failedRun(step, response),
  };
}

/** The documented response to DDL that had committed when its server failed. */
const withoutCounts = (response: Response): Response =>
  response.map(([name, value]): Field => [
    name,
    { 'affected rows': '0', warnings: '0', info: '' }[name] ?? value,
  ]);

/** On the read port, each open transaction (flag 0x1) is read-only (flag 0x2000). */
const asReadOnly = (response: Response): Response =>
  response.map(([name, value]): Field => {
    const isOpen = name === 'status' && Number(value) % 2 === 1;
    return [name, isOpen ? `0x${(Number(value) | 0x2000).toString(16)}` : value];
  });

function compare(
  { script, mode, at, timing }: Session,
  exchanges: readonly Exchange[],
  tables: Response,
  stock: Transcript,
): Pick<Verdict, 'finding' | 'isRenumbered'> {
  const comparison = new Comparison(stock.tables);
  const differences: Difference[] = [];
  let position = 0;
  for (const [index, { step, response, end, onStock }] of exchanges.entries()) {
    const direct = stock.responses[position] ?? [];
    const expected = mode === 'read-port' ? asReadOnly(direct) : direct;
    position += onStock.length;
    const difference =
      end === 'answered' ? comparison.difference(expected, response, index >= at) : undefined;
    if (difference === undefined) continue;
    const mayLackCounts = index === at && timing !== 'idle' && isDdl(script, step);
    if (mayLackCounts && !comparison.difference(withoutCounts(expected), response, true)) continue;
    differences.push({
      ...difference,
      text: `Step ${index + 1}: ${formatStep(step)}\n${difference.text}`,
    });
  }
  const data = comparison.difference(stock.tables, tables, hasFault(mode));
  if (data !== undefined) differences.push({ ...data, text: `At the end:\n${data.text}` });
  const worst = data?.field === 'table rows' ? data : differences[0];
  const text = differences.map((one) => one.text).join('\n');
  return {
    isRenumbered: comparison.isRenumbered,
    finding: worst && { kind: 'silent', field: worst.field, text },
  };
}

function needlessError(
  { script, at }: Session,
  exchanges: readonly Exchange[],
): Finding | undefined {
  for (const [index, { step, response, end }] of exchanges.entries()) {
    if (end === 'answered') continue;
    const text = `Step ${index + 1}: ${formatStep(step)}\n  gateway: ${response.at(-1)?.join(' ')}`;
    if (end === 'refused') return { kind: 'refusal', field: end, text };
    if (script.isPlain || index < at) return { kind: 'promise', field: end, text };
  }
  return undefined;
}

/** Looks for a stock run that explains all that the client saw through the gateway, and the tables. */
export async function judge(session: Session, seen: Transcript, run: RunOnStock): Promise<Verdict> {
  const { script } = session;
  const { responses } = await run(script);
  const exchanges = script.steps
    .slice(0, seen.responses.length)
    .map((step, index) => exchangeOf(step, seen.responses[index] ?? [], responses[index] ?? []));
  const closed = exchanges.find(({ end }) => end === 'closed');
  const isAborted = exchanges.some(({ end }) => end === 'aborted');
  const outcome = closed ? 'closed' : isAborted ? 'aborted' : 'continued';
  const isInFlight = closed !== undefined && valueOf(closed.response, 'closed') === 'in flight';
  const prefix = exchanges.flatMap(({ onStock }) => onStock);
  let closest: Finding | undefined;
  for (const ending of isInFlight ? partialRuns(script, closed.step) : [[]]) {
    const stock = await run({ ...script, steps: [...prefix, ...ending] });
    const { finding, isRenumbered } = compare(session, exchanges, seen.tables, stock);
    if (finding === undefined)
      return { session, outcome, isRenumbered, finding: needlessError(session, exchanges) };
    if (
      closest === undefined ||
      (closest.field === 'table rows' && finding.field !== closest.field)
    )
      closest = finding;
  }
  const errors = exchanges.flatMap(({ end }, index) =>
    end === 'answered' ? [] : [`Step ${index + 1}: ${end}`],
  );
  const finding = closest && { ...closest, text: [...errors, closest.text].join('\n') };
  return { session, outcome, isRenumbered: false, finding };
}

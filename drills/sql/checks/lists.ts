import {
  byStart,
  isOk,
  ofType,
  settledAt,
  type Finding,
  type ListStep,
  type Operation,
} from '../history.ts';
import { findCycle, shorten } from './cycle.ts';

type Transaction = Operation<'lists'>;
type Edge = readonly [Transaction, Transaction];
type Read = Extract<ListStep, { read: unknown }> & { readonly by: Transaction };
type Append = Extract<ListStep, { append: unknown }> & { readonly by: Transaction };
/** A step's place in the order of its list: even for a read, odd for an append. */
type Rank = (step: ListStep) => number;

/** The rank of an append that nobody has read. It follows all reads. */
const UNREAD = Number.MAX_SAFE_INTEGER;

const stepsOf = (by: Transaction): (Read | Append)[] => by.steps.map((step) => ({ ...step, by }));
const readsOf = (by: Transaction): Read[] => stepsOf(by).filter((step) => 'read' in step);
const appendsOf = (by: Transaction): Append[] => stepsOf(by).filter((step) => 'append' in step);

function finding(
  kind: Finding['kind'],
  text: string,
  ...involved: (Transaction | undefined)[]
): Finding {
  return { kind, text, operations: [...new Set(involved)].filter((one) => one !== undefined) };
}

/**
 * Checks strict serializability. Every appended value is unique, so the longest read of a list reveals
 * the order of its appends. These orders and real time must not form a cycle.
 */
export function checkLists(operations: readonly Operation[]): Finding[] {
  const all = ofType(operations, 'lists');
  const appends = new Map(all.flatMap(appendsOf).map((step) => [step.append, step]));
  const committed = committedOf(all, appends);
  const reads = committed.flatMap(readsOf);
  const longest = new Map<number, Read>();
  for (const step of reads) {
    const other = longest.get(step.key) ?? step;
    const wrong = wrongValue(step, appends) ?? divergence(other, step);
    if (wrong !== undefined) return [wrong];
    if (step.read.length >= other.read.length) longest.set(step.key, step);
  }
  const ranks = new Map(
    longest
      .values()
      .flatMap(({ read }) => read.map((value, index) => [value, 2 * index + 1] as const)),
  );
  const rank: Rank = (step) =>
    'read' in step ? 2 * step.read.length : (ranks.get(step.append) ?? UNREAD);
  const wrong =
    lostAppend(committed, reads, rank) ??
    reorderedSteps(committed, rank) ??
    dependencyCycle(committed, rank);
  return wrong === undefined ? [] : [wrong];
}

/** A transaction with an unknown outcome has committed if a committed one has read its append. */
function committedOf(
  all: readonly Transaction[],
  appends: ReadonlyMap<number, Append>,
): Transaction[] {
  const committed = new Set(all.filter(isOk));
  for (const transaction of committed) {
    for (const value of readsOf(transaction).flatMap(({ read }) => read)) {
      const writer = appends.get(value)?.by;
      if (writer?.outcome === 'unknown') committed.add(writer);
    }
  }
  return [...committed].sort(byStart);
}

function wrongValue(
  { key, read, by }: Read,
  appends: ReadonlyMap<number, Append>,
): Finding | undefined {
  const seen = new Set<number>();
  for (const value of read) {
    const append = appends.get(value);
    if (append?.key !== key || append.by.outcome === 'failed')
      return finding(
        'aborted read',
        `List ${key} has ${value}, which no committed transaction appended.`,
        append?.by,
        by,
      );
    if (seen.has(value))
      return finding('duplicated write', `List ${key} has ${value} twice.`, append.by, by);
    seen.add(value);
  }
  return undefined;
}

function divergence(a: Read, b: Read): Finding | undefined {
  const at = a.read.findIndex((value, index) => value !== (b.read[index] ?? value));
  if (at < 0) return undefined;
  const text = `Element ${at + 1} of list ${a.key} was read both as ${a.read[at]} and as ${b.read[at]}.`;
  return finding('not serializable', text, a.by, b.by);
}

function lostAppend(
  committed: readonly Transaction[],
  reads: readonly Read[],
  rank: Rank,
): Finding | undefined {
  for (const { key, append, by } of committed
    .flatMap(appendsOf)
    .filter((step) => rank(step) === UNREAD)) {
    const later = reads.find((read) => read.key === key && read.by.startMs > settledAt(by));
    if (later !== undefined)
      return finding(
        'lost write',
        `The acknowledged append of ${append} is missing from list ${key}.`,
        by,
        later.by,
      );
  }
  return undefined;
}

function reorderedSteps(committed: readonly Transaction[], rank: Rank): Finding | undefined {
  const wrong = committed.find(({ steps }) =>
    steps.some((a, index) => steps.slice(index).some((b) => a.key === b.key && rank(b) < rank(a))),
  );
  return (
    wrong &&
    finding('not serializable', 'The statements of a transaction took effect out of order.', wrong)
  );
}

function dependencyCycle(committed: readonly Transaction[], rank: Rank): Finding | undefined {
  const found = findCycle([...listEdges(committed, rank), ...realTimeEdges(committed)]);
  if (found === undefined) return undefined;
  function whyBefore(a: Transaction, b: Transaction): string | undefined {
    if (settledAt(a) < b.startMs) return 'in real time';
    const step = a.steps.find((x) => b.steps.some((y) => x.key === y.key && rank(x) < rank(y)));
    return step && `on list ${step.key}`;
  }
  const cycle = shorten(found, (a, b) => whyBefore(a, b) !== undefined);
  const reasons = cycle.map((transaction, index) => {
    const next = (index + 1) % cycle.length;
    return `${index + 1} precedes ${next + 1} ${whyBefore(transaction, cycle[next] ?? transaction)}`;
  });
  return finding(
    'not serializable',
    `These transactions form a cycle: ${reasons.join(', ')}.`,
    ...cycle,
  );
}

/** Connects the transactions of each rank with those of the next. */
function* listEdges(committed: readonly Transaction[], rank: Rank): Generator<Edge> {
  const sorted = committed.flatMap(stepsOf).sort((a, b) => rank(a) - rank(b));
  for (const steps of Map.groupBy(sorted, ({ key }) => key).values()) {
    let previous: readonly Transaction[] = [];
    for (const group of Map.groupBy(steps, rank).values()) {
      for (const { by } of group)
        yield* previous.filter((one) => one !== by).map((one): Edge => [one, by]);
      previous = group.map(({ by }) => by);
    }
  }
}

/** Connects each transaction with those that started after it, except where other edges imply that. */
function* realTimeEdges(committed: readonly Transaction[]): Generator<Edge> {
  for (const [index, earlier] of committed.entries()) {
    let impliedAfterMs = Infinity;
    for (const later of committed.slice(index + 1)) {
      if (later.startMs > impliedAfterMs) break;
      if (later.startMs <= settledAt(earlier)) continue;
      yield [earlier, later];
      impliedAfterMs = Math.min(impliedAfterMs, settledAt(later));
    }
  }
}

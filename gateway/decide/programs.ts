import { keywordsOf } from './sql-text.ts';

/** A stored function, procedure, trigger or view. */
export interface Program {
  readonly schema: string;
  readonly name: string;
  readonly kind: 'function' | 'procedure' | 'trigger' | 'view';
  /** The name by which a statement runs it. For a trigger, that of its table. */
  readonly handle: string;
  readonly body: string;
}

/** What a statement in a schema can do without showing it in its text or in session tracking. */
export interface Hazard {
  readonly schema: string;
  readonly effect: 'leavesState' | 'readsLastInsertId';
  /** The program that does it, such as `trigger shop.audit`. */
  readonly source: string;
}

/** Session tracking reports `SET @name`, but no other assignment, and no named lock. */
const LEAVES_STATE = [
  /\bget_lock`?\s*\(/,
  /\binto\s*(?:[^\s,;(@]+\s*,\s*)*@/,
  /(?<!@|\bset\s*)@[^\s@;]+\s*:=/,
  /\b(?:call|diagnostics)\b[^;]*(?<![@\w])@(?!@)/,
];
const READS_LAST_INSERT_ID = [/\blast_insert_id\b(?!`?\s*\(\s*[^\s)])|@@(?:\w+\.)?identity\b/];

/** MySQL shows a body with its strings unescaped, so they cannot be skipped reliably. */
const matches = (patterns: readonly RegExp[], body: string): boolean =>
  [body.toLowerCase(), keywordsOf(body, true)].some((text) =>
    patterns.some((pattern) => pattern.test(text)),
  );

/** Whether the text of a program leaves state in the session that the gateway cannot see. */
export const leavesState = (body: string): boolean => matches(LEAVES_STATE, body);

const wordsOf = (text: string): readonly string[] =>
  text.toLowerCase().match(/[\w$\u0080-\uFFFF]+/g) ?? [];

/** The programs that contain a construct, or name one that does, each with the one that does. */
function reaching(
  programs: readonly Program[],
  patterns: readonly RegExp[],
): Map<Program, Program> {
  const found = new Map(
    programs.filter(({ body }) => matches(patterns, body)).map((one) => [one, one]),
  );
  if (found.size === 0) return found;
  const callers = programs.map((program) => ({ program, words: new Set(wordsOf(program.body)) }));
  // The iteration includes what it adds.
  for (const [callee, source] of found) {
    const [handle, schema] = [wordsOf(callee.handle), wordsOf(callee.schema)];
    for (const { program, words } of callers) {
      const has = (word: string): boolean => words.has(word);
      if (found.has(program) || !handle.every(has)) continue;
      if (program.schema === callee.schema || schema.every(has)) found.set(program, source);
    }
  }
  return found;
}

/** At most one of each effect for a schema. In doubt, it reports one. */
export function hazardsOf(programs: readonly Program[]): readonly Hazard[] {
  const hazards = new Map<string, Hazard>();
  const add = (effect: Hazard['effect'], { schema }: Program, source: Program): void => {
    const name = `${source.kind} ${source.schema}.${source.name}`;
    hazards.set(`${effect} ${schema}`, { schema, effect, source: name });
  };
  // A client's CALL pins its session, so a procedure counts only through its callers.
  for (const [program, source] of reaching(programs, LEAVES_STATE))
    if (program.kind !== 'procedure') add('leavesState', program, source);
  for (const [program, source] of reaching(programs, READS_LAST_INSERT_ID))
    add('readsLastInsertId', program, source);
  return [...hazards.values()];
}

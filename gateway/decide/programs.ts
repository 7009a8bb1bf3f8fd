import { effectsOf, RESULTS, type Body, type Effect } from './effects.ts';
import type { Statement } from './statement.ts';

/** A stored function, procedure, trigger or view. */
export interface Program {
  readonly schema: string;
  readonly name: string;
  readonly kind: 'function' | 'procedure' | 'trigger' | 'view';
  /** The name by which a statement runs the program. For a trigger, this is its table's name. */
  readonly handle: string;
  readonly body: string;
  /** A trigger's timing and event, such as `AFTER INSERT`. */
  readonly timing?: string;
  /** For an AFTER INSERT trigger, the position and name of the AUTO_INCREMENT column, such as `1 id`. */
  readonly autoColumn?: string | null;
}

export interface AnalyzedProgram extends Program {
  readonly names: ReadonlySet<string>;
  /**
   * The effects of this program and of all that it may run, each mapped to the program that causes
   * it.
   */
  readonly effects: Map<Effect, Program>;
}

/** A program that can leave state in a session without showing it in session tracking. */
export interface Hazard extends Pick<Program, 'kind' | 'schema' | 'handle'> {
  /** The program that directly changes the session, such as `trigger shop.audit`. */
  readonly source: string;
}

/**
 * Whether a name is a plain ASCII identifier, whose lowercase spelling is the same in every
 * character set and with any quoting.
 */
export const isPlain = (name: string): boolean => /^[a-z_]\w*$/i.test(name);

/** The lookup key of a name. All names that are not plain share the key `?`. */
export const keyOf = (name: string): string => (isPlain(name) ? name.toLowerCase() : '?');

/**
 * Whether some statements name both a stored program and its schema.
 * @param keys the lookup keys of the names in those statements, and of their default schemas
 */
export const isNamedBy = (
  keys: ReadonlySet<string>,
  { schema, handle }: Pick<Program, 'schema' | 'handle'>,
): boolean => keys.has(keyOf(handle)) && keys.has(keyOf(schema));

const mentions = ({ names, body }: AnalyzedProgram, name: string): boolean =>
  isPlain(name)
    ? names.has(name.toLowerCase())
    : name.split('`').every((part) => body.toLowerCase().includes(part.toLowerCase()));

/** A statement's lookup keys, and the programs in any schema whose handles match them. */
interface Lookup {
  readonly keys: ReadonlySet<string>;
  readonly programs: readonly AnalyzedProgram[];
}

const WRITING_WORDS = new Set(['insert', 'replace', 'update', 'delete']);
/** Matches a write, but not the string functions `INSERT()` and `REPLACE()`. */
const WRITING_STATEMENT = /(?:update|delete)\b|(?:insert|replace)\b(?!\s*\()/i;

const writes = ({ kind, names, body }: AnalyzedProgram): boolean =>
  kind !== 'view' && !names.isDisjointFrom(WRITING_WORDS) && WRITING_STATEMENT.test(body);

const NO_PROGRAMS: Lookup = { keys: new Set(), programs: [] };

/**
 * The stored programs of a shard. References between programs are found by name, and an ambiguous
 * name counts as a reference.
 */
export class Catalog {
  readonly hazards: readonly Hazard[];
  /** The session values, such as `ROW_COUNT()`, that at least one stored program reads. */
  readonly results: readonly (typeof RESULTS)[number][];
  /** The combined effects of all programs. */
  readonly #effects: ReadonlySet<Effect>;
  readonly #byHandle: ReadonlyMap<string, readonly AnalyzedProgram[]>;
  /**
   * Cached lookups, keyed by a statement's set of names. Executions of a prepared statement share
   * that set, and so do queries that differ only in their literals.
   */
  readonly #lookups = new WeakMap<ReadonlySet<string>, Lookup>();

  constructor(programs: readonly Program[]) {
    // Analyze each distinct body once, because tenant schemas often have identical programs.
    const bodies = new Map<string, Body>();
    const all = programs.map((program): AnalyzedProgram => {
      const key = `${program.kind} ${program.body}`;
      const body = bodies.get(key) ?? effectsOf(program.body, program.kind === 'view');
      bodies.set(key, body);
      const effects = new Map(body.effects.values().map((effect) => [effect, program]));
      return { ...program, names: body.names, effects };
    });
    this.#byHandle = Map.groupBy(all, ({ handle }) => keyOf(handle));
    this.#propagate(all);
    this.hazards = all.flatMap(hazardOf);
    this.#effects = new Set(all.flatMap(({ effects }) => [...effects.keys()]));
    this.results = RESULTS.filter((result) => this.#effects.has(result));
  }

  /** Whether a statement may have an effect through a program. */
  may(
    effect: Effect,
    statement: Pick<Statement, 'kind' | 'names'>,
    defaultSchema: Buffer,
  ): boolean {
    if (!this.#effects.has(effect) || statement.kind === 'ddl') return false;
    const { kind, names } = statement;
    return this.namedBy(names, defaultSchema.toString()).some(
      (program) => program.effects.has(effect) && (kind !== 'read' || program.kind !== 'trigger'),
    );
  }

  /** The programs that a statement with these names may run directly. */
  namedBy(names: ReadonlySet<string>, defaultSchema: string): readonly AnalyzedProgram[] {
    const { keys, programs } = this.#lookups.get(names) ?? this.#lookUp(names);
    return programs.filter(
      ({ schema }) => keyOf(schema) === keyOf(defaultSchema) || keys.has(keyOf(schema)),
    );
  }

  /** The programs that a statement with these names may run, directly or indirectly. */
  reachedBy(names: ReadonlySet<string>, defaultSchema: string): readonly AnalyzedProgram[] {
    const reached = new Set(this.namedBy(names, defaultSchema));
    // The loop also visits the programs that it adds.
    for (const caller of reached) for (const callee of this.#calleesOf(caller)) reached.add(callee);
    return [...reached];
  }

  /** Whether a statement that does not write by itself may run a program that does. */
  writesFor({ names }: Pick<Statement, 'names'>, defaultSchema: Buffer): boolean {
    const reached = new Set(this.namedBy(names, defaultSchema.toString()));
    // The loop also visits the programs that it adds. It skips triggers, which run only after a
    // write.
    for (const program of reached) {
      if (program.kind === 'trigger') continue;
      if (writes(program)) return true;
      for (const callee of this.namedBy(program.names, program.schema)) reached.add(callee);
    }
    return false;
  }

  #lookUp(names: ReadonlySet<string>): Lookup {
    const keys = new Set(names.values().map(keyOf));
    const lookup = { keys, programs: [...keys].flatMap((key) => this.#byHandle.get(key) ?? []) };
    this.#lookups.set(names, lookup.programs.length === 0 ? NO_PROGRAMS : lookup);
    return lookup;
  }

  #calleesOf(caller: AnalyzedProgram): readonly AnalyzedProgram[] {
    return [...caller.names, '?']
      .flatMap((name) => this.#byHandle.get(name) ?? [])
      .filter(({ schema }) => schema === caller.schema || mentions(caller, schema))
      .filter(({ handle }) => mentions(caller, handle));
  }

  #propagate(all: readonly AnalyzedProgram[]): void {
    const calls = all.flatMap((caller) =>
      this.#calleesOf(caller).map((callee) => ({ caller, callee })),
    );
    const callsOf = Map.groupBy(calls, ({ callee }) => callee);
    const changed = [...all];
    // The loop also visits the programs that it appends.
    for (const callee of changed)
      for (const { caller } of callsOf.get(callee) ?? []) {
        const inherited = [...callee.effects].filter(([effect]) => !caller.effects.has(effect));
        for (const [effect, source] of inherited) caller.effects.set(effect, source);
        if (inherited.length > 0) changed.push(caller);
      }
  }
}

function hazardOf({ kind, schema, handle, effects }: AnalyzedProgram): readonly Hazard[] {
  // The gateway reads the session's state after each CALL, but cannot see prepared statements that
  // way. They are therefore the only state that a procedure can hide.
  const source = effects.get(kind === 'procedure' ? 'prepares' : 'leavesState');
  if (source === undefined) return [];
  return [{ kind, schema, handle, source: `${source.kind} ${source.schema}.${source.name}` }];
}

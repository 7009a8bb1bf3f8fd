import type { Statement } from '../statements/statement.ts';
import type { Targets } from '../statements/targets.ts';
import { effectsOf, RESULTS, type Body, type Effect } from './effects.ts';

/** A stored function, procedure, trigger or view. */
export interface Program {
  readonly schema: string;
  readonly name: string;
  readonly kind: 'function' | 'procedure' | 'trigger' | 'view';
  /** The name by which a statement runs the program. For a trigger, this is its table's name. */
  readonly handle: string;
  readonly body: string;
  /** The `sql_mode` with which a routine or a trigger runs. */
  readonly mode?: string;
  /** A trigger's timing and event, such as `AFTER INSERT`. */
  readonly timing?: string;
  /** For an AFTER INSERT trigger, the position and name of the AUTO_INCREMENT column, such as `1 id`. */
  readonly autoColumn?: string | null;
}

export interface AnalyzedProgram extends Program {
  readonly names: ReadonlySet<string>;
  readonly targets: Targets;
  /**
   * The effects that running this stored program can have on a session, including through programs
   * that it calls. Each effect maps to the program whose own body causes the effect.
   */
  readonly effects: Map<Effect, Program>;
}

/**
 * A stored program that can change a session's state without MySQL's session tracking reporting the
 * change.
 */
export interface Hazard extends Pick<Program, 'kind' | 'schema' | 'handle'> {
  /** The program that directly changes the session, such as `trigger shop.audit`. */
  readonly source: string;
}

/**
 * Whether a name is a plain ASCII identifier, whose lowercase spelling is the same in every
 * character set and with any quoting.
 */
export const isPlain = (name: string): boolean => /^[a-z_]\w*$/i.test(name);

/** The lookup key of a name: its lowercase form, or `?` if it is not a plain ASCII identifier. */
export const keyOf = (name: string): string => (isPlain(name) ? name.toLowerCase() : '?');

/**
 * Whether statements may refer to a stored program: `keys` must contain both the program's schema
 * and its `handle`, the name through which a statement invokes the program.
 * @param keys the statements' identifiers and default schemas, normalized by {@link keyOf}
 */
export const isNamedBy = (
  keys: ReadonlySet<string>,
  { schema, handle }: Pick<Program, 'schema' | 'handle'>,
): boolean => keys.has(keyOf(handle)) && keys.has(keyOf(schema));

const mentions = ({ names, body }: AnalyzedProgram, name: string): boolean =>
  isPlain(name)
    ? names.has(name.toLowerCase())
    : name.split('`').every((part) => body.toLowerCase().includes(part.toLowerCase()));

/**
 * The stored programs that a statement may refer to. `keys` holds the statement's normalized
 * identifiers. `programs` holds the programs, from all schemas, whose {@link Program.handle}
 * matches one of those identifiers.
 */
interface Lookup {
  readonly keys: ReadonlySet<string>;
  readonly programs: readonly AnalyzedProgram[];
}

const WRITING_WORDS = new Set(['insert', 'replace', 'update', 'delete']);
/** Matches a write, but not the string functions `INSERT()` and `REPLACE()`. */
const WRITING_STATEMENT = /(?:update|delete)\b|(?:insert|replace)\b(?!\s*\()/i;

export const writes = ({ kind, names, body }: AnalyzedProgram): boolean =>
  kind !== 'view' && !names.isDisjointFrom(WRITING_WORDS) && WRITING_STATEMENT.test(body);

const NO_PROGRAMS: Lookup = { keys: new Set(), programs: [] };

/**
 * The stored programs of a shard. One program is assumed to call another if its body contains an
 * identifier that could refer to the other program.
 */
export class Catalog {
  readonly hazards: readonly Hazard[];
  /** The session values, such as `ROW_COUNT()`, that at least one stored program reads. */
  readonly results: readonly (typeof RESULTS)[number][];
  /** The combined effects of all programs. */
  readonly #effects: ReadonlySet<Effect>;
  readonly #byHandle: ReadonlyMap<string, readonly AnalyzedProgram[]>;
  readonly #callees: ReadonlyMap<AnalyzedProgram, readonly AnalyzedProgram[]>;
  /**
   * Caches which stored programs a statement names. The key is the Set object that holds the
   * statement's identifiers. All executions of a prepared statement share one Set, as do queries
   * that differ only in their literals.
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
      return { ...program, names: body.names, targets: body.targets, effects };
    });
    this.#byHandle = Map.groupBy(all, ({ handle }) => keyOf(handle));
    this.#callees = new Map(all.map((caller) => [caller, this.#findCallees(caller)]));
    this.#propagate(all);
    this.hazards = all.flatMap(hazardOf);
    this.#effects = new Set(all.flatMap(({ effects }) => [...effects.keys()]));
    this.results = RESULTS.filter((result) => this.#effects.has(result));
  }

  /** Whether any schema has a stored program that statements invoke by this name. */
  has(name: string): boolean {
    return this.#byHandle.has(keyOf(name));
  }

  /** Whether a statement may run a stored program that has the given effect. */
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

  /**
   * Returns the stored programs that a statement may run directly.
   * @param names the identifiers in the statement
   */
  namedBy(names: ReadonlySet<string>, defaultSchema: string): readonly AnalyzedProgram[] {
    const { keys, programs } = this.#lookups.get(names) ?? this.#lookUp(names);
    return programs.filter(
      ({ schema }) => keyOf(schema) === keyOf(defaultSchema) || keys.has(keyOf(schema)),
    );
  }

  /**
   * Returns the stored programs that a statement may run, directly or through other programs.
   * @param names the identifiers in the statement
   */
  reachedBy(
    names: ReadonlySet<string>,
    defaultSchema: string,
    withTriggers = true,
  ): readonly AnalyzedProgram[] {
    const runs = ({ kind }: Program): boolean => withTriggers || kind !== 'trigger';
    const reached = new Set(this.namedBy(names, defaultSchema).filter(runs));
    // Programs added to `reached` are visited too, so the loop follows indirect calls.
    for (const caller of reached)
      for (const callee of this.#calleesOf(caller).filter(runs)) reached.add(callee);
    return [...reached];
  }

  /** Whether a statement that does not write by itself may run a program that does. */
  writesFor({ names }: Pick<Statement, 'names'>, defaultSchema: Buffer): boolean {
    const reached = new Set(this.namedBy(names, defaultSchema.toString()));
    // The loop also visits programs that it adds to `reached`, and so follows indirect calls.
    // Triggers can be skipped: only a write fires a trigger, and the loop already returns true for
    // the program that makes that write.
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
    return this.#callees.get(caller) ?? [];
  }

  #findCallees(caller: AnalyzedProgram): readonly AnalyzedProgram[] {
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
    // Programs appended to `changed` are visited too, so effects also reach indirect callers.
    for (const callee of changed)
      for (const { caller } of callsOf.get(callee) ?? []) {
        const inherited = [...callee.effects].filter(([effect]) => !caller.effects.has(effect));
        for (const [effect, source] of inherited) caller.effects.set(effect, source);
        if (inherited.length > 0) changed.push(caller);
      }
  }
}

function hazardOf({ kind, schema, handle, effects }: AnalyzedProgram): readonly Hazard[] {
  // A procedure can change the session unnoticed only by preparing statements. The gateway detects
  // all other changes by reading the session's state after each CALL.
  const source = effects.get(kind === 'procedure' ? 'prepares' : 'leavesState');
  if (source === undefined) return [];
  return [{ kind, schema, handle, source: `${source.kind} ${source.schema}.${source.name}` }];
}

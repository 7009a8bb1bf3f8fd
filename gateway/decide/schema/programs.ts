import type { Work } from '../../turns.ts';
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

/** Like {@link keyOf}, for a name that is known exactly, such as the default schema `tenant-1`. */
const exactKeyOf = (name: string): string => (/^[\w$. -]+$/.test(name) ? name.toLowerCase() : '?');

/** Returns a test of whether a program's body may contain a name. */
function mentionsOf({ names, body }: AnalyzedProgram): (name: string) => boolean {
  let text: string | undefined;
  return (name) => {
    const lowercase = name.toLowerCase();
    if (isPlain(name)) return names.has(lowercase);
    return lowercase.split('`').every((part) => (text ??= body.toLowerCase()).includes(part));
  };
}

/** The identifiers of a statement that are handles of stored programs, and the schemas that it names. */
interface Lookup {
  readonly handles: readonly string[];
  readonly schemas: readonly Schema[];
}

interface Schema {
  readonly name: string;
  readonly byHandle: Map<string, AnalyzedProgram[]>;
}

function append<Key, Value>(map: Map<Key, Value[]>, key: Key, value: Value): void {
  const values = map.get(key);
  if (values === undefined) map.set(key, [value]);
  else values.push(value);
}

const programsIn = (
  schemas: Iterable<Schema>,
  handles: readonly string[],
): readonly AnalyzedProgram[] =>
  [...schemas].flatMap(({ byHandle }) => handles.flatMap((key) => byHandle.get(key) ?? []));

const isSame = (a: Program, b: Program | undefined): boolean =>
  (Object.keys(a) as (keyof Program)[]).every((field) => a[field] === b?.[field]);

const WRITING_WORDS = new Set(['insert', 'replace', 'update', 'delete']);
/** Matches a write, but not the string functions `INSERT()` and `REPLACE()`. */
const WRITING_STATEMENT = /(?:update|delete)\b|(?:insert|replace)\b(?!\s*\()/i;

export const writes = ({ kind, names, body }: AnalyzedProgram): boolean =>
  kind !== 'view' && !names.isDisjointFrom(WRITING_WORDS) && WRITING_STATEMENT.test(body);

const NONE: readonly AnalyzedProgram[] = [];

/**
 * The stored programs of a shard. One program is assumed to call another if its body contains an
 * identifier that could refer to the other program.
 */
export class Catalog {
  readonly #all: AnalyzedProgram[] = [];
  readonly #hazards: Hazard[] = [];
  /** The combined effects of all programs. */
  readonly #effects = new Set<Effect>();
  #results: readonly (typeof RESULTS)[number][] = [];
  /** The analysis of each distinct body, because tenant schemas often have identical programs. */
  readonly #bodies = new Map<string, Body>();
  readonly #handles = new Set<string>();
  readonly #schemas = new Map<string, Schema>();
  /** Each schema is listed under both {@link keyOf} and {@link exactKeyOf} its name. */
  readonly #schemasByKey = new Map<string, Schema[]>();
  readonly #callees = new Map<AnalyzedProgram, readonly AnalyzedProgram[]>();
  /**
   * Caches which stored programs a statement names. The key is the Set object that holds the
   * statement's identifiers. All executions of a prepared statement share one Set, as do queries
   * that differ only in their literals.
   */
  readonly #lookups = new WeakMap<ReadonlySet<string>, Lookup>();

  get hazards(): readonly Hazard[] {
    return this.#hazards;
  }

  /** The session values, such as `ROW_COUNT()`, that at least one stored program reads. */
  get results(): readonly (typeof RESULTS)[number][] {
    return this.#results;
  }

  /**
   * Builds the catalog of a new listing, and analyzes only the bodies that this one lacks.
   * @returns this catalog if nothing has changed
   */
  *replacedBy(programs: readonly Program[]): Work<Catalog> {
    if (yield* this.#equals(programs)) return this;
    const next = new Catalog();
    for (const program of programs) {
      next.#add(program, this.#bodies);
      yield;
    }
    yield* next.#propagate(yield* next.#link());
    for (const program of next.#all) {
      next.#hazards.push(...hazardOf(program));
      for (const effect of program.effects.keys()) next.#effects.add(effect);
      yield;
    }
    next.#results = RESULTS.filter((result) => next.#effects.has(result));
    return next;
  }

  /** Whether any schema has a stored program that statements invoke by this name. */
  has(name: string): boolean {
    return this.#handles.has(keyOf(name));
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
    const { handles, schemas } = this.#lookups.get(names) ?? this.#lookUp(names);
    if (handles.length === 0) return NONE;
    return programsIn(
      new Set([...this.#schemasOf(exactKeyOf(defaultSchema)), ...schemas]),
      handles,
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
    const handles = [...keys].filter((key) => this.#handles.has(key));
    const schemas = handles.length === 0 ? [] : [...keys].flatMap((key) => this.#schemasOf(key));
    const lookup = { handles, schemas };
    this.#lookups.set(names, lookup);
    return lookup;
  }

  #schemasOf(key: string): readonly Schema[] {
    return this.#schemasByKey.get(key) ?? [];
  }

  #calleesOf(caller: AnalyzedProgram): readonly AnalyzedProgram[] {
    return this.#callees.get(caller) ?? NONE;
  }

  *#equals(programs: readonly Program[]): Work<boolean> {
    if (programs.length !== this.#all.length) return false;
    for (const [index, program] of programs.entries()) {
      if (!isSame(program, this.#all[index])) return false;
      yield;
    }
    return true;
  }

  #add(program: Program, known: ReadonlyMap<string, Body>): void {
    const key = `${program.kind} ${program.body}`;
    const body =
      this.#bodies.get(key) ?? known.get(key) ?? effectsOf(program.body, program.kind === 'view');
    this.#bodies.set(key, body);
    const effects = new Map(body.effects.values().map((effect) => [effect, program]));
    const analyzed = { ...program, names: body.names, targets: body.targets, effects };
    this.#all.push(analyzed);
    this.#handles.add(keyOf(program.handle));
    append(this.#schemaNamed(program.schema).byHandle, keyOf(program.handle), analyzed);
  }

  #schemaNamed(name: string): Schema {
    const known = this.#schemas.get(name);
    if (known !== undefined) return known;
    const schema = { name, byHandle: new Map() };
    this.#schemas.set(name, schema);
    for (const key of new Set([keyOf(name), exactKeyOf(name)]))
      append(this.#schemasByKey, key, schema);
    return schema;
  }

  /** Finds each program's callees. @returns each program's callers */
  *#link(): Work<ReadonlyMap<AnalyzedProgram, readonly AnalyzedProgram[]>> {
    const callers = new Map<AnalyzedProgram, AnalyzedProgram[]>();
    // Programs with the same body share their set of names.
    const lookups = new Map<ReadonlySet<string>, Lookup>();
    for (const caller of this.#all) {
      const lookup = lookups.getOrInsertComputed(caller.names, () => this.#lookUpBody(caller));
      const schemas = new Set([this.#schemaNamed(caller.schema), ...lookup.schemas]);
      const mentions = mentionsOf(caller);
      const callees = programsIn(schemas, lookup.handles).filter(({ handle }) => mentions(handle));
      this.#callees.set(caller, callees);
      for (const callee of callees) append(callers, callee, caller);
      yield;
    }
    return callers;
  }

  #lookUpBody(caller: AnalyzedProgram): Lookup {
    const keys = [...new Set([...caller.names, '?'])];
    const handles = keys.filter((key) => this.#handles.has(key));
    const candidates = handles.length === 0 ? [] : keys.flatMap((key) => this.#schemasOf(key));
    const mentions = mentionsOf(caller);
    return { handles, schemas: candidates.filter(({ name }) => mentions(name)) };
  }

  /** Gives each program the effects of its direct and indirect callees. */
  *#propagate(callers: ReadonlyMap<AnalyzedProgram, readonly AnalyzedProgram[]>): Work<void> {
    const changed = [...this.#all];
    // Programs appended to `changed` are visited too.
    for (const callee of changed)
      for (const caller of callers.get(callee) ?? []) {
        const inherited = [...callee.effects].filter(([effect]) => !caller.effects.has(effect));
        for (const [effect, source] of inherited) caller.effects.set(effect, source);
        if (inherited.length > 0) changed.push(caller);
        yield;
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

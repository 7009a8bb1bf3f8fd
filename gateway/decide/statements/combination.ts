import { MAX_NAMES } from './outline.ts';
import { reachOfBoth } from './reach.ts';
import { namesCharacterSet } from './set-form.ts';
import { OWN_TRACKING, SCHEMA_COLLATION, type Statement, type Use } from './statement.ts';
import { noTargets, type Targets } from './targets.ts';

/**
 * Session values, such as `LAST_INSERT_ID()`, that can outlast the next statement. `ROW_COUNT()`
 * and the warnings do not.
 */
const LASTING = new Set<Use>(['foundRows', 'lastInsertId', 'connectionId']);

const isReplayable = ({ kind, names }: Statement): boolean =>
  kind === 'set'
    ? !names.has('autocommit') && !names.has('sql_mode')
    : kind === 'read' || kind === 'write' || kind === 'batch';

/**
 * Whether both statements may set the collation. The final collation is then unknown, because
 * MySQL's session tracking does not report the order of the assignments.
 */
function hidesCollation({ collation }: Statement, next: Statement): boolean {
  if (collation === undefined) return false;
  if (next.kind === 'other') return next.callsRoutine === true;
  const changesSchema = collation === SCHEMA_COLLATION && next.names.has('use');
  return next.kind === 'set' && (changesSchema || namesCharacterSet(next));
}

/** Every field is required, so a new field of `Statement` does not compile until it has a rule. */
type EveryField = { readonly [Field in keyof Required<Statement>]: Statement[Field] };

function combine(before: Statement, next: Statement, names: ReadonlySet<string>): EveryField {
  const either = (flag: keyof Statement): boolean => before[flag] === true || next[flag] === true;
  const isFresh = (use: Use): boolean => use === 'foundRows' && before.isQuery === true;
  const isInherited = (use: Use): boolean =>
    LASTING.has(use) ? !isFresh(use) : before.isDiagnostic === true && use !== 'rowCount';
  const isBatch = isReplayable(before) && isReplayable(next);
  // A multi-statement query that sets a `session_track_*` variable may silently turn session
  // tracking off. The gateway would then miss changes to the session's state. So pin the session,
  // which keeps it from moving to another member.
  const ofTracking = (before.setsTracking ?? next.setsTracking) && OWN_TRACKING;
  return {
    kind: isBatch ? 'batch' : 'other',
    pin:
      ofTracking ??
      before.pin ??
      next.pin ??
      (hidesCollation(before, next) ? 'its collation' : undefined),
    collation: next.collation ?? before.collation,
    isReadOnly: before.isReadOnly === true && next.isReadOnly === true,
    uses: [...new Set([...before.uses, ...next.uses.filter(isInherited)])],
    time: isBatch && next.time === undefined ? before.time : 'running',
    locksTables: next.locksTables ?? before.locksTables,
    leavesState: either('leavesState'),
    usesNamedLock: either('usesNamedLock'),
    choosesRows: either('choosesRows'),
    isQuery: either('isQuery'),
    calculatesFoundRows: either('calculatesFoundRows'),
    hasOffset: either('hasOffset'),
    isSavepoint: next.kind !== 'commit' && next.kind !== 'rollback' && either('isSavepoint'),
    isDiagnostic: before.isDiagnostic === true && next.isDiagnostic === true,
    kill: (before.kill ?? next.kill) && { scope: 'CONNECTION', id: undefined },
    callsRoutine: either('callsRoutine'),
    reach: reachOfBoth(before, next),
    hasLockingClause: either('hasLockingClause'),
    setsLastInsertId: either('setsLastInsertId'),
    assignsVariable: either('assignsVariable'),
    bindsResults: either('bindsResults'),
    setsZone: either('setsZone'),
    needsAnnouncement: either('needsAnnouncement'),

    // `Combination` collects these, because merging them in pairs would take quadratic time.
    names,
    variables: undefined,
    preparations: undefined,
    overrides: undefined,
    numberedTables: undefined,
    routines: undefined,
    targets: undefined,

    // `Review` adds this.
    dynamic: undefined,

    // `describe` derives these from the whole query.
    changesCatalog: undefined,
    dependsOnVersion: undefined,
    hasDefinition: undefined,
    ifSingle: undefined,
    isOneDefinition: undefined,
    splitAt: undefined,

    // These select handling that applies only to a statement that is sent alone.
    defines: undefined,
    insertion: undefined,
    listing: undefined,
    neverCommits: undefined,
    onlyAssigns: undefined,
    readsTracking: undefined,
    releases: undefined,
    setsTracking: undefined,
  };
}

/** Merges the analyses of all statements in a multi-statement query into one `Statement`. */
export class Combination {
  /** The number of stored programs and views that the statements define. */
  definitions = 0;
  readonly #routines = new Set<string>();
  readonly #names = new Set<string>();
  readonly #variables = new Set<string>();
  readonly #preparations = new Map<string, boolean>();
  readonly #numberedTables: Buffer[] = [];
  readonly #overrides = new Set<string>();
  readonly #targets = noTargets();
  #all: Statement;
  #setsMode = false;

  constructor(first: Statement) {
    this.#all = first;
    this.#collect(first);
  }

  get hasDefinition(): boolean {
    return this.definitions > 0;
  }

  add(next: Statement): void {
    // The cast only lets `undefined` stand for an absent field.
    this.#all = combine(this.#all, next, this.#names) as Statement;
    this.#collect(next);
  }

  whole(sql: Buffer): Statement {
    let { pin } = this.#all;
    if (this.#isFull()) pin = 'a query with too many names';
    // A new `sql_mode` may change what a backslash means in the rest of the query. The gateway may
    // then misparse the query, so the session must not move to another member.
    if (this.#setsMode && sql.includes('\\')) pin ??= 'a query that changes its own sql_mode';
    return {
      ...this.#all,
      pin,
      variables: this.#variables,
      ...(this.#preparations.size > 0 && { preparations: this.#preparations }),
      ...(this.#routines.size > 0 && { routines: [...this.#routines] }),
      ...(this.#targets.written.size > 0 && { targets: this.#targets }),
      ...(this.#overrides.size > 0 && { overrides: [...this.#overrides] }),
      ...(this.#numberedTables.length > 0 && { numberedTables: this.#numberedTables }),
    };
  }

  #isFull(): boolean {
    return this.#names.size + this.#variables.size + this.#preparations.size > MAX_NAMES;
  }

  #collect(statement: Statement): void {
    const {
      kind,
      names,
      variables,
      preparations,
      numberedTables,
      defines,
      overrides = [],
    } = statement;
    if (defines !== undefined) this.definitions += 1;
    this.#setsMode ||= kind === 'set' && names.has('sql_mode');
    this.#numberedTables.push(...(numberedTables ?? []));
    if (!this.hasDefinition) for (const name of overrides) this.#overrides.add(name);
    if (this.#isFull()) return;
    for (const name of names) this.#names.add(name);
    for (const how of Object.keys(this.#targets) as (keyof Targets)[])
      for (const name of statement.targets?.[how] ?? []) this.#targets[how].add(name);
    if (!this.hasDefinition) for (const name of statement.routines ?? []) this.#routines.add(name);
    for (const name of variables ?? []) this.#variables.add(name);
    // Ignore a DEALLOCATE that follows the start of a stored program's definition. The DEALLOCATE
    // may be part of the program's body, which is only stored and not executed.
    for (const [name, isOpen] of preparations ?? [])
      if (isOpen || !this.hasDefinition) this.#preparations.set(name, isOpen);
  }
}

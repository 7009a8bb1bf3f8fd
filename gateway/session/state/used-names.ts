import { MAX_NAMES } from '../../decide/outline.ts';
import { isNamedBy, keyOf, type Hazard } from '../../decide/programs.ts';
import type { Statement } from '../../decide/statement.ts';
import type { StoredPrograms } from '../../programs.ts';

/** The set of recent names is rotated above this size. Most sessions use fewer distinct names. */
const GENERATION_NAMES = 500;

/**
 * Collects the names in a session's statements, to find a stored program among them that can leave
 * untracked session state.
 */
class Names {
  readonly #programs: StoredPrograms;
  readonly #kinds: readonly Hazard['kind'][];
  readonly #beganAt: number;
  #recent = new Set<string>();
  /**
   * Older names are kept until the programs are listed again, since they may refer to a new
   * program.
   */
  #older = new Set<string>();
  #rotatedAt = 0;
  #found: string | undefined;

  /** @param kinds the programs that the statements can run */
  constructor(programs: StoredPrograms, ...kinds: readonly Hazard['kind'][]) {
    [this.#programs, this.#kinds, this.#beganAt] = [programs, kinds, performance.now()];
  }

  add(names: ReadonlySet<string>, schema: string): void {
    if (this.#recent.size > GENERATION_NAMES && this.#programs.listedAt > this.#rotatedAt) {
      this.hazard();
      [this.#older, this.#recent, this.#rotatedAt] = [this.#recent, new Set(), performance.now()];
    }
    if (this.#recent.size > 2 * MAX_NAMES) this.#found ??= 'any stored program';
    if (this.#found !== undefined) return;
    for (const name of names) this.#recent.add(name);
    this.#recent.add(schema);
  }

  clear(): void {
    [this.#older, this.#recent, this.#found] = [new Set(), new Set(), undefined];
  }

  hazard(): string | undefined {
    const hazards = this.#programs
      .hazardsSince(this.#beganAt)
      .filter(({ kind }) => this.#kinds.includes(kind));
    if (this.#found !== undefined || hazards.length === 0) return this.#found;
    const keys = new Set([...this.#older, ...this.#recent].map(keyOf));
    this.#found = hazards.find((hazard) => isNamedBy(keys, hazard))?.source;
    return this.#found;
  }
}

/**
 * The names in the statements since the gateway last read the session's state. They show whether
 * the session may have run a state-changing stored program that the gateway did not know at the
 * time.
 */
export class UsedNames {
  readonly #read: Names;
  readonly #written: Names;
  readonly #called: Names;
  #schema: { readonly bytes: Buffer; readonly name: string } | undefined;

  constructor(programs: StoredPrograms) {
    this.#read = new Names(programs, 'function', 'view');
    this.#written = new Names(programs, 'function', 'view', 'trigger');
    this.#called = new Names(programs, 'procedure');
  }

  add({ kind, names }: Statement, bytes: Buffer, isInspected: boolean): void {
    if (this.#schema?.bytes !== bytes) this.#schema = { bytes, name: bytes.toString() };
    const schema = this.#schema.name;
    if (names.has('call')) this.#called.add(names, schema);
    if (isInspected || kind === 'ddl') return;
    (kind === 'read' ? this.#read : this.#written).add(names, schema);
  }

  /** Records that an inspection has read the state that all earlier statements left. */
  inspected(): void {
    this.#read.clear();
    this.#written.clear();
  }

  /**
   * A stored program that may have left state in the session, such as `trigger shop.audit`,
   * according to the most recent list.
   */
  statefulProgram(): string | undefined {
    return this.#read.hazard() ?? this.#written.hazard() ?? this.#called.hazard();
  }
}

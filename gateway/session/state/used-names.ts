import type { StoredPrograms } from '../../catalog/programs.ts';
import { keyOf, type Hazard } from '../../decide/schema/programs.ts';
import { MAX_NAMES } from '../../decide/statements/outline.ts';
import type { Statement } from '../../decide/statements/statement.ts';

/**
 * The number of identifiers above which `Names` moves its `#recent` set to `#older`, to limit
 * memory use. Most sessions never reach this number.
 */
const GENERATION_NAMES = 500;

/**
 * Collects the identifiers in a session's statements, and checks whether any of them refers to a
 * stored program that can change session state without the gateway noticing.
 */
class Names {
  readonly #programs: StoredPrograms;
  readonly #kinds: readonly Hazard['kind'][];
  readonly #beganAt: number;
  #recent = new Set<string>();
  /**
   * The previous contents of `#recent`. They are kept until the gateway reloads its list of stored
   * programs, because an identifier may refer to a new program that is not on the list yet.
   */
  #older = new Set<string>();
  #rotatedAt = 0;
  #found: string | undefined;

  /** @param kinds the kinds of stored programs that the collected statements can run */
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
    const { hazards } = this.#programs;
    if (this.#found !== undefined || hazards.isEmpty) return this.#found;
    const keys = new Set([...this.#older, ...this.#recent].map(keyOf));
    this.#found = hazards.find(keys, this.#kinds, this.#beganAt)?.source;
    return this.#found;
  }
}

/**
 * The identifiers that a session's statements have used since the gateway last read the session's
 * state. If the gateway later discovers a stored program that changes session state, the
 * identifiers show whether the session may have run that program.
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

  /**
   * Forgets the identifiers used by earlier reads and writes. Call this after the gateway has
   * queried the session's state, because the effects of those statements are then known.
   */
  inspected(): void {
    this.#read.clear();
    this.#written.clear();
  }

  /**
   * Returns a stored program that may have changed the session's state, such as `trigger
   * shop.audit`. The result is based on the gateway's latest list of stored programs.
   */
  statefulProgram(): string | undefined {
    return this.#read.hazard() ?? this.#written.hazard() ?? this.#called.hazard();
  }
}

import type { Context } from '../act/context.ts';
import type { ReachableMember } from '../decide/observation.ts';
import { counted, printable } from '../diagnose/text.ts';
import type { Access } from '../mysql/poller.ts';
import { MARKERS_PER_SCANNER } from './align.ts';
import type { Lister } from './lister.ts';
import type { ListedTable } from './listing.ts';
import type { Eligibility } from './participants.ts';
import { Scanner } from './scanner.ts';
import { STANDBY, withStandby } from './standby-access.ts';

/** The comparison ends after this long without progress, or without a request of its command. */
const PATIENCE_MS = 30_000;
const RETRY_MS = 250;
const MOST_NAMED_TABLES = 20;

interface Dependencies {
  readonly context: Context;
  readonly access: Access;
  readonly eligibility: Eligibility;
  readonly lister: Lister;
}

/**
 * One comparison of the standby site's rows with the primary's, for `holdfast verify`. It only
 * reports: no difference and no failure leads to an action on either site.
 */
export class StandbyComparison {
  /** Undefined while the comparison runs. */
  result: { readonly isEqual: boolean; readonly text: string } | undefined;
  readonly #dependencies: Dependencies;
  readonly #scanner: Scanner;
  readonly #members = new Set<string>();
  readonly #done = new Set<string>();
  readonly #differing = new Set<string>();
  /** For a table that is partly compared, the condition for its remaining rows. */
  readonly #rests = new Map<string, string>();
  #progressedAt: number;
  #wantedUntil = 0;

  /** Starts the comparison. */
  constructor(dependencies: Dependencies) {
    const { context, access } = dependencies;
    this.#dependencies = dependencies;
    this.#progressedAt = context.clock.now();
    const reached = (member: string): void => void this.#members.add(member);
    this.#scanner = new Scanner(withStandby(context, access, reached));
    this.prolong();
    void this.#compare()
      .finally(() => this.#scanner.end())
      .then(
        () => (this.result = this.#describe()),
        ({ message }: Error) => (this.result = this.#describe(message)),
      );
  }

  /** The number of tables that have been compared. */
  get tables(): number {
    return this.#done.size;
  }

  /** Says that a command still waits for the result. */
  prolong(): void {
    this.#wantedUntil = this.#dependencies.context.clock.now() + PATIENCE_MS;
  }

  cancel(): void {
    this.#wantedUntil = -Infinity;
    this.#scanner.end();
  }

  async #compare(): Promise<void> {
    const { clock, peer } = this.#dependencies.context;
    const contact = peer.observation?.contact;
    if (contact?.kind === 'unreachable') throw new Error(`it is unreachable (${contact.problem})`);
    for (; ; await clock.sleep(RETRY_MS)) {
      try {
        return await this.#compareRemaining();
      } catch (error) {
        if (clock.now() > Math.min(this.#progressedAt + PATIENCE_MS, this.#wantedUntil))
          throw error;
      }
    }
  }

  /** Lists the tables again, because one that has failed may have been dropped or renamed. */
  async #compareRemaining(): Promise<void> {
    const { context, lister } = this.#dependencies;
    await lister.list(this.#primary());
    const { listing } = context.comparisons;
    if (listing?.isTooLarge !== false) throw new Error('there are too many tables');
    for (const table of listing.tables)
      while (!this.#done.has(table.path)) await this.#advance(table);
  }

  /** Compares the next range of a table. */
  async #advance(table: ListedTable): Promise<void> {
    const { context, eligibility } = this.#dependencies;
    if (context.clock.now() > this.#wantedUntil) throw new Error('the command was interrupted');
    const participants = {
      ...eligibility.participants(this.#primary(), []),
      replicas: [STANDBY],
      firstMarker: MARKERS_PER_SCANNER + 1,
    };
    const { path } = table;
    const { differing, rest } = await this.#scanner.scan(
      participants,
      table,
      this.#rests.get(path),
    );
    if (differing.length > 0) this.#differing.add(path);
    if (differing.length > 0 || rest === undefined) this.#done.add(path);
    else this.#rests.set(path, rest);
    this.#progressedAt = context.clock.now();
  }

  #primary(): ReachableMember {
    const { primary } = this.#dependencies.eligibility;
    if (primary === undefined) throw new Error('this site has no primary');
    return primary;
  }

  #describe(failure?: string): NonNullable<StandbyComparison['result']> {
    const site = `The standby site (${[...this.#members].join(', ')})`;
    const tables = [...this.#differing].map((path) => printable(path));
    const more = tables.splice(MOST_NAMED_TABLES).length;
    if (more > 0) tables.push(counted(more, 'other table'));
    const problems = [
      tables.length > 0 &&
        `${site} differs from the primary in ${tables.join(', ')}. ` +
          'Do not switch to it: run npx holdfast site remove, and create it again.',
      failure !== undefined &&
        `The standby site could not be compared: ${printable(failure, 300)}. See its status.`,
    ].filter((line) => line !== false);
    const isEqual = problems.length === 0;
    return { isEqual, text: isEqual ? `${site} has the same rows.` : problems.join('\n') };
  }
}

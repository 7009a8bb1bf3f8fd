/*
 * Imports an SQL dump. dump/ parses the file, and plan.ts validates it without a server. This file
 * then checks for conflicts (collisions.ts), loads the rows into staging databases (load.ts), tests
 * the stored objects there (rehearse.ts), and moves the tables into place with one atomic RENAME
 * (publish.ts). primary.ts retries on the new primary after a failover.
 */

import { Problem } from '../../common/errors/problem.ts';
import type { Progress } from '../../common/terminal/progress.ts';
import { type Cluster, type ImportMember, rootOn } from './cluster.ts';
import { checkChildren, checkCollisions, Existing } from './collisions.ts';
import { anotherImport, cleanUp, connect, type Connected } from './connect.ts';
import type { DumpFile } from './dump/file.ts';
import type { PrimaryLost } from './errors.ts';
import { inherit } from './inherited-objects.ts';
import { Loader } from './load.ts';
import type { Plan } from './plan.ts';
import { onPrimary } from './primary.ts';
import { Publisher } from './publish.ts';
import { rehearse } from './rehearse.ts';
import { checkParents, checkWidths, viewWidths } from './verify.ts';
import { Workspace } from './workspace.ts';

/** The maximum number of load attempts. The load restarts each time the primary is lost. */
const MAX_LOADS = 3;

export interface ImportOptions {
  readonly file: DumpFile;
  readonly plan: Plan;
  readonly cluster: Cluster;
  /** Whether to overwrite existing stored objects and nonempty tables. */
  readonly replace: boolean;
  readonly progress: Progress;
  /**
   * Cancels the import, unless it has begun to move the loaded tables into their target databases.
   */
  readonly signal: AbortSignal;
}

/**
 * Imports a validated dump: loads it into staging databases, test-creates its stored objects there,
 * moves everything to the target databases, and cleans up.
 */
export class Import {
  /** How many rows were loaded. */
  rows = 0;
  readonly #options: ImportOptions;
  readonly #workspace: Workspace;
  #loads = 0;
  #hasAccounts = false;
  /**
   * Set once the staging databases are fully loaded. After that, a failover does not restart the
   * load.
   */
  #publisher: Publisher | undefined;

  constructor(options: ImportOptions) {
    this.#options = options;
    this.#workspace = new Workspace(options.plan);
  }

  /** @throws Problem whose message says whether existing data was changed */
  async run(): Promise<void> {
    const { cluster, progress } = this.#options;
    const cancel = new AbortController();
    this.#options.signal.addEventListener('abort', () => {
      if (this.#publisher === undefined)
        cancel.abort(new Problem('The import was interrupted.', { code: 'IMPORT_FAILED' }));
    });
    const onLoss = ({ message }: PrimaryLost): void =>
      progress.busy('Waiting for a primary', message);
    try {
      const following = { cluster, signal: cancel.signal, onLoss };
      await onPrimary(following, (...args) => this.#attempt(...args));
    } catch (cause) {
      if (!(cause instanceof Problem)) throw cause;
      throw new Problem(`${cause.message}\n${this.#outcome()}`, { code: cause.code, cause });
    } finally {
      if (this.#hasAccounts) await cleanUp(cluster, progress, this.#workspace);
    }
  }

  async #attempt(member: ImportMember, signal: AbortSignal, working: () => void): Promise<void> {
    const { plan, replace, progress } = this.#options;
    const root = rootOn(member, signal);
    const existing = await Existing.read(root, plan);
    const replaced = this.#publisher
      ? []
      : await checkCollisions(root, plan, { existing, replace });
    for (const name of replaced) plan.notes.add('Replaced', name);
    this.#hasAccounts = true;
    const connected = await connect(member, this.#workspace, signal);
    this.#hasAccounts = connected !== undefined;
    if (connected === undefined) throw anotherImport();
    using _lock = connected.session;
    working();
    this.#publisher ??= await this.#stage(connected, existing);
    const targets = [...plan.databases.values()].map(({ target }) => target);
    progress.done('Publishing', targets.join(', '));
    if (plan.keepsDefiners) await this.#workspace.allowAnyDefiner(root);
    using definer = await connected.openDefiner();
    await this.#publisher.publish(definer);
    await this.#workspace.grantToAdministrator(root);
  }

  async #stage({ root, session, openDefiner }: Connected, existing: Existing): Promise<Publisher> {
    const { file, plan, replace, progress } = this.#options;
    if (this.#loads === MAX_LOADS)
      throw new Problem(
        `The import was abandoned because the primary failed ${MAX_LOADS} times. Check npx ` +
          'holdfast status, then retry.',
        { code: 'IMPORT_FAILED' },
      );
    await this.#workspace.clean(root);
    await this.#workspace.prepare(root, existing);
    this.#loads += 1;
    if (this.#loads > 1)
      progress.done('Restarting', 'the primary was lost, so the rows are loaded again');
    const loader = new Loader(session, this.#workspace);
    {
      using definer = await openDefiner();
      const dependencies = { definer, loader, existing, replace, workspace: this.#workspace };
      for (const database of plan.databases.values()) {
        if (!(await inherit(database, dependencies))) continue;
        await checkChildren(root, plan);
        await this.#workspace.grant(root, existing);
      }
    }
    await loader.load(file, () => progress.busy('Loading', file.progress));
    progress.done('Loading', file.progress);
    this.rows = loader.rows;
    await checkParents(root, this.#workspace, loader.unchecked);
    using definer = await openDefiner();
    const widths = await viewWidths(definer, this.#workspace);
    await loader.dropObjects();
    const objects = await rehearse(definer, this.#workspace, existing);
    checkWidths(widths, await viewWidths(definer, this.#workspace));
    return new Publisher(this.#workspace, objects, replace);
  }

  #outcome(): string {
    return this.#publisher?.hasBegun === true
      ? 'The import is incomplete: its tables may be in place, but triggers, views, routines ' +
          `or events may be missing. Run it again${this.#options.plan.isRestore ? '' : ' with --replace'}.`
      : 'Nothing was imported, and no existing data was changed. A retry is safe.';
  }
}

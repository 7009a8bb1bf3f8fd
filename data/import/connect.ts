import { DATABASE } from '../../common/names.ts';
import type { Progress } from '../../common/terminal/progress.ts';
import { type Cluster, type ImportMember, type Root, rootOn } from './cluster.ts';
import { PrimaryLost, Refusal } from './errors.ts';
import { Plan } from './plan.ts';
import { onPrimary } from './primary.ts';
import { DumpSession } from './session.ts';
import { Workspace } from './workspace.ts';

/* The lock that excludes other imports, and the cleanup that needs it. */

const CLEANUP_MS = 60_000;

/** Connections to the primary, with the import lock held. */
export interface Connected {
  readonly root: Root;
  /**
   * The session that runs the dump's statements. It holds the named lock that excludes other
   * imports.
   */
  readonly session: DumpSession;
  readonly openDefiner: () => Promise<DumpSession>;
}

export const anotherImport = (): Refusal =>
  new Refusal('Another import is running. Wait until it has finished.');

/**
 * Creates the import's account, and takes the import lock.
 * @returns undefined, with the account dropped again, if another import has the lock
 */
export async function connect(
  member: ImportMember,
  workspace: Workspace,
  signal: AbortSignal,
): Promise<Connected | undefined> {
  const root = rootOn(member, signal);
  await workspace.createLoader(root);
  const endpoint = await member.endpoint().catch((cause: unknown) => {
    const { message } = cause as Error;
    throw new (/forbidden/i.test(message) ? Refusal : PrimaryLost)(message, { cause });
  });
  const session = await DumpSession.open(endpoint, workspace.loader, signal);
  const [[isLocked] = []] = await session.query("SELECT GET_LOCK('holdfast.import', 5)");
  if (isLocked !== '1') {
    session[Symbol.dispose]();
    await workspace.dropLoader(root);
    return undefined;
  }
  const openDefiner = (): Promise<DumpSession> =>
    DumpSession.open(endpoint, workspace.definer, signal);
  return { root, session, openDefiner };
}

/**
 * Removes the staging databases and temporary accounts of all imports. If that fails, the next
 * import does it.
 */
export async function cleanUp(
  cluster: Cluster,
  progress: Progress,
  workspace: Workspace = new Workspace(new Plan(DATABASE)),
): Promise<void> {
  const timeout = new AbortController();
  const since = performance.now();
  const onLoss = (error: PrimaryLost): void => {
    if (performance.now() - since > CLEANUP_MS) timeout.abort(error);
  };
  await onPrimary({ cluster, signal: timeout.signal, onLoss }, async (member, signal) => {
    const connected = await connect(member, workspace, signal);
    if (connected === undefined) throw anotherImport();
    using _lock = connected.session;
    await workspace.clean(connected.root);
    await workspace.dropLoader(connected.root);
  }).catch((error: unknown) => {
    progress.done(
      'Cleanup failed',
      `${(error as Error).message} The next import removes the ` +
        `databases and the account named ${workspace.loader.user}*.`,
    );
  });
}

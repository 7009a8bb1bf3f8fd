import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { isConfirmed } from '../../common/terminal/confirm.ts';
import { serverOf } from '../../platform/maintenance/databases/adapter.ts';
import { adapterAt } from '../../platform/maintenance/databases/placement.ts';
import { sourceName } from '../../platform/maintenance/migrate/logins.ts';
import { isRecovery, requestStep } from '../../platform/maintenance/migrate/request.ts';
import { adaptersOf } from '../database/adapters.ts';
import { rethrowWithStatus } from './explain.ts';
import { parseReplica, splitNames } from './source.ts';
import { detachOnInterrupt, targetAt, type Target } from './target.ts';
import { statusText } from './watch.ts';

/** `holdfast migrate status`: prints the phase, progress and lag of the migration. */
export async function status(where: Where & { readonly json?: boolean }): Promise<number> {
  const { stack, show } = await targetAt(where);
  const migration = await stack.migration();
  if (where.json === true) print(JSON.stringify({ migration }, undefined, 2));
  else if (migration === undefined) show('No migration is in progress.');
  else show(`Migration: ${statusText(migration)}`);
  return EXIT.ok;
}

interface Texts {
  /**
   * The text of the confirmation prompt.
   * @param source `HOST:PORT`
   */
  readonly consequence?: (source: string) => string;
  /** Instructions that are printed after the step succeeds. */
  readonly next?: (source: string, target: Target) => string | Promise<string>;
}

interface StepOptions extends Where {
  readonly yes?: boolean;
  readonly replicas?: readonly string[];
  readonly ignoreOtherReplicas?: boolean;
  readonly maxPause?: number;
}

/** Lists the accounts that a step will open and lock, unless an operation is already running. */
async function preview(step: 'cutover' | 'back', { records, show }: Target): Promise<void> {
  const { value: last } = await records.read();
  if (last?.outcome === null && !isRecovery(last)) return;
  const plan = await requestStep(records, 'verify', show, { preview: step });
  if (plan !== '') show(plan);
}

const command =
  (step: Parameters<typeof requestStep>[1], { consequence, next }: Texts = {}) =>
  async (where: StepOptions): Promise<number> => {
    const { replicas, ignoreOtherReplicas, maxPause } = where;
    const options = {
      ...(replicas && { replicas: replicas.flatMap(splitNames).map(parseReplica) }),
      ...(ignoreOtherReplicas && { ignoreOtherReplicas }),
      ...(maxPause !== undefined && { maxPauseMs: Math.round(maxPause * 1000) }),
    };
    const target = await targetAt(where);
    const { records, assignment, show } = target;
    const login = (await assignment())?.login;
    const source = login === undefined ? 'the source' : sourceName(login);
    // Without a stored login for the source server, `cutover` and `back` will be rejected, so skip
    // their confirmation prompt. `cancel` and `finish` still prompt, because they work without the
    // login, as after a restore from a backup.
    const prompts =
      where.yes !== true && (login !== undefined || !['cutover', 'back'].includes(step));
    if (prompts && (step === 'cutover' || step === 'back')) await preview(step, target);
    if (consequence && prompts && !(await isConfirmed(consequence(source)))) {
      print('Nothing was changed.');
      return EXIT.failed;
    }
    detachOnInterrupt(target, 'operation');
    const summary = await requestStep(records, step, show, options).catch((error: unknown) =>
      rethrowWithStatus(error, () => target.stack.migration()),
    );
    show(summary);
    if (next) show(await next(source, target));
    return EXIT.ok;
  };

const redirectTo = (server: string): string =>
  `Point the application at ${server}. The migrated accounts keep their passwords.`;

/**
 * Returns the cluster's address, to print after a successful cutover. If the lookup fails, returns
 * a hint instead of throwing, because the user would mistake an error for a failed cutover.
 */
async function clusterAddress({ root, shard }: Target): Promise<string> {
  const unknown = 'the MySQL address that npx holdfast status shows';
  try {
    using adapters = await adaptersOf(root);
    const address = (await adapterAt(adapters, shard).primary())?.address;
    if (address === undefined) return unknown;
    const warning = ' (the current primary: only the gateway follows failovers)';
    return serverOf(address) + (address.followsFailovers ? '' : warning);
  } catch {
    return unknown;
  }
}

export const verify = command('verify');

export const cutover = command('cutover', {
  consequence: (source) =>
    `If both sides are equal, the databases on ${source} stop accepting writes, and the application must connect to holdfast. ` +
    'A replica of the source that has been disconnected throughout the migration is checked only if --replicas names it.',
  next: async (_source, target) =>
    `${redirectTo(await clusterAddress(target))}\nWhen you no longer need the source: npx holdfast migrate finish`,
});

export const back = command('back', {
  consequence: (source) =>
    `If both sides are equal, the databases here stop accepting writes, and the application must connect to ${source}.`,
  next: (source) =>
    `${redirectTo(source)}\nNext: npx holdfast migrate cutover, or npx holdfast migrate cancel`,
});

export const cancel = command('cancel', {
  consequence: (source) => `This stops following ${source}, and deletes the copy.`,
});

export const finish = command('finish', {
  consequence: (source) => `This ends the migration. You cannot go back to ${source} afterward.`,
});

import { controlOf, type Context } from './context.ts';
import { promote } from './promote.ts';

const FIRST_EPOCH = 1;

/**
 * Bootstraps a new cluster. Each member durably records the first epoch (promotion number), and
 * from then on counts toward the quorum. The cluster is then marked as initialized, and `primary`
 * is promoted.
 * An interrupted bootstrap is retried. The recorded epoch then tells the operator that the empty
 * members are new: a member that had lost its data would have lost that record too.
 */
export async function firstStart(context: Context, primary: string): Promise<void> {
  const { clock, journal, platform } = context;
  const began = clock.now();
  const members = await Promise.all(
    platform.members.map(async ({ name }) => {
      await context.locks.of(name).take();
      const control = controlOf(context, name);
      const status = await control.status();
      await control.fence(status);
      await control.promise(FIRST_EPOCH, status.serverUuid);
      return { name, status };
    }),
  );
  await platform.markInitialized();
  const first = members.find(({ name }) => name === primary);
  if (first === undefined)
    throw new Error(`Cannot initialize the cluster: unknown member ${primary}.`);
  const followers = members.filter((member) => member !== first);
  await promote(context, {
    ...first,
    epoch: FIRST_EPOCH,
    followers,
    acknowledgments: context.acknowledgments,
  });
  const ms = Math.round(clock.now() - began);
  journal.note('PRIMARY_PROMOTED', `${primary} promoted to primary after ${ms} ms`, {
    durationMs: ms,
  });
}

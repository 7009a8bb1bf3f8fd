import { controlOf, type Context } from './context.ts';
import { promote } from './promote.ts';

const FIRST_EPOCH = 1;

/**
 * Bootstraps a new cluster. Every member promises epoch 1, which makes it count toward the quorum.
 * Then the platform marks the cluster as initialized, and the first member is promoted. An
 * interrupted bootstrap is retried. The promises distinguish it from data loss, because wiped
 * members would have no promise of their own.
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

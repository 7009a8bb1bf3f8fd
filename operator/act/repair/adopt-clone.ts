import { responding } from '../../decide/observation.ts';
import { watchClone } from '../../mysql/clone.ts';
import { controlOf, type Context } from '../context.ts';
import { finishReseed, type MemberTask } from './reseed.ts';

/** How long mysqld may keep its connections after a successful CLONE, ms. */
const EXIT_MS = 2000;

/**
 * Sees a running CLONE to its end, after the operator or the task that started it has gone. If the
 * CLONE fails, the member is still marked for a re-seed, and the next repair starts another.
 * @throws Error if the task is canceled, or if the CLONE made no progress and was killed
 */
export async function adoptClone(context: Context, task: MemberTask): Promise<void> {
  const { clock, locks, platform, watch } = context;
  const { member } = task;
  const control = controlOf(context, member);
  const lock = locks.of(member);
  const serverUuid = watch.known().find(({ name }) => name === member)?.status?.serverUuid;
  let seen = { donor: 'another member', durationMs: 0 };
  await watchClone(control, {
    clock,
    report: (text, { source, elapsedMs }) => {
      const donor = platform.members.find(({ host, port }) => source === `${host}:${port}`);
      if (donor !== undefined) seen = { donor: donor.name, durationMs: elapsedMs };
      task.report(`cloning from ${seen.donor}: ${text}`);
    },
    isOver: async () => {
      await lock.checkClone().catch(() => undefined);
      return !lock.isCloning;
    },
  });
  // Only the session that ran the CLONE gets its result. After a success, mysqld exits.
  await lock.gone(EXIT_MS);
  await watch.refresh([member]);
  const isSameRun = responding(watch.known()).some(
    ({ name, status }) => name === member && status.serverUuid === serverUuid,
  );
  if (!isSameRun) await finishReseed(context, task, { ...seen, serverUuid });
}

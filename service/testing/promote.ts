import { contains } from '../../common/gtid/set.ts';
import type { MemberAddress } from '../../common/mysql/members.ts';
import { USERS } from '../../common/names.ts';
import { controlOf } from '../../operator/act/context.ts';
import { promote as makePrimary } from '../../operator/act/promote.ts';
import { assemble } from '../../operator/assemble.ts';
import { hasAppliedAll } from '../../operator/decide/observation.ts';
import { openSession } from '../../operator/mysql/session.ts';
import { CLOCK } from '../../operator/operator.ts';
import { platformOf } from '../../proof/conformance/stage.ts';
import { TEST_PASSWORDS } from '../../proof/harness/servers.ts';
import { waitFor } from '../../proof/harness/wait.ts';
import { NO_TALLY } from '../../proof/simulation/environment/operators.ts';

/**
 * Makes a member the primary with the operator's own steps, but no operator: fence, apply, epoch
 * row acknowledged, then clients.
 * @param to the member that is promoted. Since there is no election, it first fetches the commits
 *   that only a follower has received, and may have acknowledged
 * @param followers the other members that still serve
 * @param mayOpen settles when clients may get in; at once when it is left out
 */
export async function promote(
  to: MemberAddress,
  followers: readonly MemberAddress[],
  epoch: number,
  mayOpen: Promise<unknown> = Promise.resolve(),
): Promise<void> {
  const members = [to, ...followers];
  const { context } = assemble({
    // The mark is set between the epoch row and the clients.
    platform: {
      ...platformOf(members),
      initialized: () => false,
      markInitialized: async () => void (await mayOpen),
    },
    login: { user: USERS.operator, password: TEST_PASSWORDS.operator },
    replicationPassword: TEST_PASSWORDS.replication,
    open: openSession,
    clock: CLOCK,
    tally: NO_TALLY,
    listen: () => undefined,
  });
  const fence = async ({ name }: MemberAddress) => {
    const control = controlOf(context, name);
    await control.fence(await control.status());
    await waitFor('the relay log to be applied', async () => hasAppliedAll(await control.status()));
    return { name, status: await control.status() };
  };
  try {
    await context.locks.force();
    const others = await Promise.all(followers.map(fence));
    let first = await fence(to);
    for (const { name, status } of others) {
      const control = controlOf(context, to.name);
      const hasAll = async () => contains((await control.status()).executed, status.received);
      if (await hasAll()) continue;
      await control.follow(controlOf(context, name).address, first.status);
      await waitFor(`the commits of ${name}`, hasAll);
      first = await fence(to);
    }
    await makePrimary(context, { ...first, epoch, followers: others, acknowledgments: 1 });
    await Promise.all(context.followings.values());
  } finally {
    context.locks.close();
  }
}

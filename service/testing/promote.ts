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
 * Promotes a member using the operator's code, without running an operator: fence, apply the relay
 * log, commit the epoch row, then open to clients.
 * @param to the member to promote. Since there is no election, it first fetches any commits that
 * only a follower has received, and may have acknowledged
 * @param followers the other members that still serve
 * @param mayOpen delays opening to clients until it settles. Default: no delay
 */
export async function promote(
  to: MemberAddress,
  followers: readonly MemberAddress[],
  epoch: number,
  mayOpen: Promise<unknown> = Promise.resolve(),
): Promise<void> {
  const members = [to, ...followers];
  const { context } = assemble({
    // markInitialized runs after the epoch row commits and before clients are let in, so it can
    // delay that.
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

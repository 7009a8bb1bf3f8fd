import { count } from '../../common/gtid/set.ts';
import { formatWriter } from '../../common/mysql/sites.ts';
import { responding, type MemberStatus } from '../decide/observation.ts';
import { isReceiving } from '../decide/repair/backlog.ts';
import { hasHungCommits } from '../decide/repair/compare.ts';
import { isBlockedByProxy } from '../decide/repair/sync-proxy.ts';
import { commitNothing, writeEpochRow } from '../mysql/epoch-row.ts';
import { siteOf } from '../site/decide.ts';
import { controlOf, type Context, ownSite } from './context.ts';
import type { Promotion } from './promotion.ts';

/**
 * The promotion fails when no replica of the new primary has received anything for this many
 * milliseconds.
 */
const NO_PROGRESS_MS = 5000;
const POLL_MS = 250;
/** Statement timeout, ms. It is only a backstop: NO_PROGRESS_MS normally ends the wait. */
const STATEMENT_MS = 3_600_000;

/**
 * Writes the row that records the new epoch (promotion number), and waits until a replica
 * acknowledges the row. Replication is ordered, so that replica then also has all earlier
 * transactions. A backlog can take long to transfer, so the wait continues while any replica makes
 * progress.
 * The write is not retried, because a retry would only wait for the first attempt's row lock.
 * @throws Error when the row is not acknowledged, or a concurrent promotion committed first
 */
export async function recordEpoch(context: Context, promotion: Promotion): Promise<void> {
  const { name, epoch, status, handOverTo } = promotion;
  const member = formatWriter(
    handOverTo === undefined
      ? { site: ownSite(context), member: name }
      : { site: handOverTo, member: '' },
  );
  // The election cannot see a handover that still awaits its acknowledgment. If this row followed
  // it, the other site would later receive both, and could act on the first.
  const peer = context.platform.sites?.read()?.peer;
  const isOrdinary = handOverTo === undefined && siteOf(status.row) === ownSite(context);
  const unless = peer && isOrdinary ? formatWriter({ site: peer.id, member: '' }) : undefined;
  await controlOf(context, name).inOwnSession(async (session) => {
    const write = async (): Promise<void> => {
      // An earlier promotion attempt may still be waiting for a replica's acknowledgment, with the
      // epoch row locked. So commit an empty transaction first. Acknowledging that transaction also
      // acknowledges the earlier commit, which releases the lock.
      if (status.source && !status.superReadOnly) await commitNothing(session, STATEMENT_MS);
      await writeEpochRow(session, { member, epoch, unless }, STATEMENT_MS);
    };
    const written = new AbortController();
    try {
      await Promise.race([write(), watchFollowers(context, promotion, written.signal)]);
    } finally {
      written.abort();
    }
  });
}

/**
 * Whether a replica's acknowledgment of the commit that records the promotion was lost. The sign is
 * that the replica is connected and has the commit, while the primary is still waiting. MySQL never
 * resends a lost acknowledgment.
 */
const hasMissedRow = (follower: MemberStatus, { executed, serverUuid }: MemberStatus): boolean =>
  follower.acknowledges &&
  follower.receiver.state === 'on' &&
  hasHungCommits(follower.received, executed, serverUuid);

/**
 * Requests a lost acknowledgment again, and throws once no replica of the new primary makes
 * progress.
 */
async function watchFollowers(
  context: Context,
  { name, followers, status: primary }: Promotion,
  signal: AbortSignal,
): Promise<never> {
  const { clock, watch } = context;
  let received = 0;
  let isReleased = false;
  let progressAt = clock.now();
  while (clock.now() - progressAt < NO_PROGRESS_MS + watch.commitGraceMs(name)) {
    await clock.sleep(POLL_MS, signal);
    const replicas = responding(watch.known()).filter((member) =>
      followers.some((follower) => follower.name === member.name),
    );
    // The next attempt connects these replicas directly.
    if (replicas.length > 0 && replicas.every(isBlockedByProxy))
      throw new Error(`no replica can reach the new primary ${name} through its sync proxy`);
    const statuses = replicas.map(({ status }) => status);
    const total = statuses.reduce((sum, status) => sum + count(status.received), 0);
    if (total > received || statuses.some(isReceiving)) progressAt = clock.now();
    received = Math.max(received, total);
    if (!isReleased && statuses.some((status) => hasMissedRow(status, primary))) {
      isReleased = true;
      void controlOf(context, name)
        .inOwnSession(commitNothing)
        .catch(() => undefined);
    }
  }
  throw new Error(
    `no replica has acknowledged the first commit of the new primary ${name}, ` +
      'and none has received ' +
      `anything for ${NO_PROGRESS_MS / 1000} s`,
  );
}

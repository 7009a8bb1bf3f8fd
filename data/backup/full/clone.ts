import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../common/async/wait.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Follower } from '../binlogs/follow.ts';
import { cloneMember, type Cloning } from '../members/clone-member.ts';
import type { Access, OpenMember } from '../members/members.ts';

const POLL_MS = 500;
/** How many donors in a row may be lost. */
const MAX_DONORS = 3;
/** The time within which the polls of the members notice a lost one. */
const NOTICED_MS = 3000;
/** How long to wait for a replica, as during a failover or a restart. */
export const REPLICA_MS = 120_000;

export interface CloneOptions extends Omit<Cloning, 'isSpare'> {
  readonly access: Access;
  readonly follower: Follower;
}

/**
 * Whether a member serves, and a re-seed could use another one. A MySQL donor serves only one CLONE
 * at a time.
 */
const isSpare = ({ members }: Follower, name: string): boolean =>
  members.length > 1 && members.some(({ member }) => member.name === name);

/**
 * Clones a replica. MySQL cannot resume a CLONE whose donor has restarted, so it then starts over
 * from another one.
 * @returns the cloned data directory, and the state of its donor
 */
export async function cloneAnyReplica(
  options: CloneOptions,
): Promise<{ readonly path: string; readonly donor: OpenMember }> {
  const { follower, directory, report, signal } = options;
  for (let donors = 1; ; donors += 1) {
    const donor = follower.replica;
    const { name } = donor.member;
    const seen = { isLost: false };
    const poll = setInterval(() => (seen.isLost ||= !isSpare(follower, name)), POLL_MS);
    try {
      return { path: await cloneReplica(options, donor), donor };
    } catch (error) {
      await sleep(seen.isLost ? 0 : NOTICED_MS, undefined, { signal });
      if (!seen.isLost || donors === MAX_DONORS) throw error;
      report(`${name} has become unavailable; cloning again`);
      await rm(directory, { recursive: true, force: true, maxRetries: 3 });
      const wait = { what: 'Waiting for a replica', timeoutMs: REPLICA_MS, signal };
      await until(wait, () => follower.isFollowing(follower.replica.member.name) || null).catch(
        () => Promise.reject(error as Error),
      );
    } finally {
      clearInterval(poll);
    }
  }
}

const cloneReplica = (options: CloneOptions, { member }: OpenMember): Promise<string> =>
  cloneMember({ ...options, isSpare: () => isSpare(options.follower, member.name) }, member).catch(
    (cause: Error) => {
      options.signal.throwIfAborted();
      const text = `Cloning ${member.name} for a full backup failed: ${cause.message}`;
      throw new Problem(text, { code: 'BACKUP_FAILED', cause });
    },
  );

import { RequestError } from '../../common/errors/api-error.ts';
import type { CommandHandler } from '../../common/system/status-server.ts';
import type { Context } from '../act/context.ts';
import { adminSession, type Access } from '../mysql/poller.ts';
import { CLUSTER_USERS } from './sample.ts';
import { printable } from './text.ts';

const DEADLINE_MS = 5000;

/**
 * Handles `holdfast kill`, which ends one client session on any member. Killing a session cannot
 * lose an acknowledged write: if the session is in a commit, its client is never told that the
 * commit succeeded.
 */
export const killCommand =
  (context: Context, access: Access): CommandHandler =>
  async (body) => {
    const {
      platform: { members },
      journal,
    } = context;
    const { member: name, session: id } = (body ?? {}) as Readonly<Record<string, unknown>>;
    const member = members.find((one) => one.name === name);
    if (member === undefined) {
      throw new RequestError(
        'UNKNOWN_MEMBER',
        `Unknown member. The members are ${members.map((one) => one.name).join(', ')}.`,
      );
    }
    if (typeof id !== 'number' || !Number.isSafeInteger(id) || id < 1) {
      throw new RequestError(
        'INVALID_ARGUMENT',
        'The session must be a connection ID, as npx holdfast status shows it.',
      );
    }
    const session = await adminSession(access, member);
    try {
      const [found] = await session.query(
        'SELECT USER AS user FROM performance_schema.processlist WHERE ID = ?',
        DEADLINE_MS,
        [id],
      );
      const what = `Session ${id} on ${member.name}`;
      if (found === undefined)
        throw new RequestError(
          'SESSION_NOT_FOUND',
          `${what} does not exist. It may have ended already.`,
        );
      const user = printable(String(found['user']));
      if (CLUSTER_USERS.includes(user)) {
        throw new RequestError(
          'SESSION_PROTECTED',
          `${what} is an internal session of the cluster (${user}), and was not killed.`,
        );
      }
      await session.query(`KILL ${id}`, DEADLINE_MS);
      journal.note('SESSION_KILLED', `${what} (${user}) was killed by an administrator`);
      return { text: `${what} (${user}) was killed. Its open transaction is rolled back.` };
    } finally {
      session.end();
    }
  };

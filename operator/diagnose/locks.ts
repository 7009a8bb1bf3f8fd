import type { MemberAddress } from '../../common/mysql/members.ts';
import { redacted } from '../../common/sql/redact.ts';
import type { CommandHandler } from '../../common/system/status-server.ts';
import { adminSession, type Access } from '../mysql/poller.ts';
import type { Activity } from './sample.ts';
import { readActivity } from './take-sample.ts';

/** A member's transactions and locks, or why they could not be read. */
export type MemberLocks = { readonly member: string } & (
  | { readonly activity: Activity }
  | { readonly problem: string }
);

/** Keeps the sessions that have a lock or a transaction, and removes their passwords. */
function relevantIn(activity: Activity): Activity {
  const { sessions, locks, transactions } = activity;
  const involved = new Set([...locks, ...transactions].map(({ session }) => session));
  return {
    ...activity,
    sessions: sessions
      .filter(({ id, command }) => involved.has(id) || command === 'Query')
      .map((one) => ({ ...one, sql: one.sql === null ? null : redacted(one.sql) })),
  };
}

async function locksOn(member: MemberAddress, access: Access): Promise<MemberLocks> {
  try {
    const session = await adminSession(access, member);
    const activity = await readActivity(session).finally(() => session.end());
    return { member: member.name, activity: relevantIn(activity) };
  } catch (error) {
    const { message, cause } = error as Error;
    const { code } = (cause ?? {}) as { readonly code?: string };
    return { member: member.name, problem: code ?? message };
  }
}

/** Reads every member for `holdfast sessions`, on connections that the control loop does not use. */
export const locksCommand =
  (members: readonly MemberAddress[], access: Access): CommandHandler =>
  async () => ({
    text: 'The transactions and locks of each member.',
    members: await Promise.all(members.map((member) => locksOn(member, access))),
  });

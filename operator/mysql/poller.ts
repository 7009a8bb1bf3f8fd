import type { MemberAddress } from '../../common/mysql/members.ts';
import { RESTING_MS } from '../observe/pace.ts';
import type { Clock } from '../ports.ts';
import type { Login, OpenSession, AdminSession } from './session.ts';

const CONNECT_MS = 2000;
/** Delay after a poll that failed, ms. */
const RETRY_MS = 1000;

/** How background work reaches the members, outside of the control loop's sessions. */
export interface Access {
  readonly open: OpenSession;
  readonly login: Login;
  readonly clock: Clock;
}

/** The callbacks and abort signal for {@link pollMember}. */
export interface PollTask {
  /** Runs one poll, and returns the delay until the next, ms. */
  readonly poll: (session: AdminSession) => Promise<number>;
  /** Called when connecting or polling failed. The next poll gets a new session. */
  readonly failed: (error: Error) => void;
  /** While this returns true, the member is polled only once in `RESTING_MS`. */
  readonly isResting?: () => boolean;
  readonly signal: AbortSignal;
}

/** Opens a session on the admin port, which ignores `max_connections`. The caller ends it. */
export const adminSession = (
  { open, login }: Access,
  member: MemberAddress,
): Promise<AdminSession> => open({ member, login, via: 'admin', deadlineMs: CONNECT_MS });

/** Polls one member in a session of its own until the signal is aborted. Never rejects. */
export async function pollMember(
  access: Access,
  member: MemberAddress,
  { poll, failed, isResting, signal }: PollTask,
): Promise<void> {
  const { clock } = access;
  let session: AdminSession | undefined;
  const end = (): void => session?.end();
  signal.addEventListener('abort', end);
  while (!signal.aborted) {
    let delayMs = RETRY_MS;
    try {
      if (session?.alive !== true) session = await adminSession(access, member);
      signal.throwIfAborted();
      delayMs = await poll(session);
    } catch (error) {
      end();
      if (!signal.aborted) failed(error as Error);
    }
    const restsUntil = clock.now() + RESTING_MS;
    const mayRest = (): boolean => isResting?.() === true && clock.now() < restsUntil;
    do await clock.sleep(delayMs, signal).catch(() => undefined);
    while (mayRest() && !signal.aborted);
  }
}

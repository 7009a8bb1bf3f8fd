import { quorum } from '../../common/mysql/members.ts';
import { controlOf } from '../../operator/act/context.ts';
import { demote } from '../../operator/act/demote.ts';
import { firstStart } from '../../operator/act/first-start.ts';
import { clone } from '../../operator/mysql/clone.ts';
import { DeadlineError, SessionError } from '../../operator/mysql/session.ts';
import { follow } from '../../operator/mysql/source.ts';
import { N } from '../simulation/environment/network.ts';
import type { Stage } from './stage.ts';

/** One operation on a member. A test sequence runs its commands one at a time. */
export type Command =
  | { readonly kind: 'write'; readonly member: number; readonly key: string }
  | { readonly kind: 'stop-receiver' | 'start-receiver'; readonly member: number }
  | { readonly kind: 'stop-replica' | 'start-replica' | 'fence'; readonly member: number }
  | { readonly kind: 'kill' | 'restart' | 'demote'; readonly member: number }
  | { readonly kind: 'open-to-readers' | 'close'; readonly member: number }
  | { readonly kind: 'freeze'; readonly member: number; readonly at: number; readonly key: string }
  | { readonly kind: 'purge' | 'wipe' | 'break-applier'; readonly member: number }
  | { readonly kind: 'change-source' | 'clone'; readonly member: number; readonly of: number }
  | { readonly kind: 'promote' | 'promise'; readonly member: number; readonly epoch: number };

/** The client's timeout for a write. */
const WRITE_MS = 1500;
const CONNECT_MS = 1000;
const SLOW_MS = 5000;
/** The number of attempts to acquire the members' locks, and the pause between attempts. */
const LOCK_ATTEMPTS = 50;
const LOCK_RETRY_MS = 100;

export const keyOf = (number: number, member: number): string => `k${number}-${member}`;

/**
 * Returns the row keys that the test may later insert on the other members. If `member` already has
 * these keys, replicating such an insert to `member` fails with a duplicate key error.
 */
const keysOfOthers = (member: number): readonly string[] =>
  [0, 1, 2]
    .filter((other) => other !== member)
    .flatMap((other) => Array.from({ length: LAST_KEY }, (_, number) => keyOf(number, other)));
const LAST_KEY = 50;

/** Formats a command for the log. */
export const describeCommand = ({ kind, member, ...rest }: Command): string =>
  [
    `${kind} mysql-${member}`,
    ...('of' in rest ? [`of mysql-${rest.of}`] : []),
    ...('at' in rest ? [`during a write to mysql-${rest.at}`] : []),
    ...('epoch' in rest ? [`epoch ${rest.epoch}`] : []),
  ].join(' ');

/**
 * Runs a command and returns its outcome, such as `ok`, MySQL's error number or `no response`.
 * Never rejects.
 */
export async function perform(stage: Stage, command: Command): Promise<string> {
  // Retry, because a session that has just ended may still hold a lock.
  const isEnough = (held: readonly number[]): boolean =>
    held.length >= quorum(N) && held.includes(command.member);
  let held = await takeLocks(stage);
  for (let tries = 1; tries < LOCK_ATTEMPTS && !isEnough(held); tries += 1) {
    await stage.context.clock.sleep(LOCK_RETRY_MS);
    held = await takeLocks(stage);
  }
  if (held.length < quorum(N)) return 'no quorum';
  try {
    return (await act(stage, command)) ?? 'ok';
  } catch (error) {
    return outcomeOf(error);
  }
}

/**
 * Tries to acquire the operator's lock on each member, which state-changing commands require.
 * @returns the indexes of the members whose locks are now held
 */
async function takeLocks({ context }: Stage): Promise<readonly number[]> {
  const held = await Promise.all(context.locks.all.map((lock) => lock.take()));
  return held.flatMap((is, member) => (is ? [member] : []));
}

function outcomeOf(error: unknown): string {
  if (error instanceof DeadlineError) return 'no response';
  if (error instanceof SessionError && error.code === 'ETIMEDOUT') return 'no response';
  if (error instanceof SessionError)
    return error.errno === undefined ? 'no connection' : `error ${error.errno}`;
  return error instanceof Error ? error.message : String(error);
}

// oxlint-disable-next-line complexity, max-lines-per-function -- one case per kind
async function act(stage: Stage, command: Command): Promise<string | undefined> {
  const { context } = stage;
  const name = `mysql-${command.member}`;
  const control = controlOf(context, name);
  switch (command.kind) {
    case 'write':
      return write(stage, command.member, command.key);
    case 'stop-receiver':
      await control.stopReceiver();
      return undefined;
    case 'start-receiver':
      await control.startReceiver();
      return undefined;
    case 'stop-replica':
      await control.stopReplica();
      return undefined;
    case 'start-replica':
      await control.run(`START REPLICA FOR CHANNEL ''`, SLOW_MS);
      return undefined;
    case 'change-source': {
      await control.stopReceiver();
      const { address } = controlOf(context, `mysql-${command.of}`);
      await follow(control, address, await control.status());
      return undefined;
    }
    case 'fence':
      await control.fence(await control.status());
      return undefined;
    case 'promise':
      await control.promise(command.epoch, undefined);
      return undefined;
    case 'kill':
      await stage.kill(command.member);
      return undefined;
    case 'restart':
      await control.restart();
      return undefined;
    case 'freeze':
      return freezeDuring(stage, command);
    case 'promote': {
      await control.becomeSource(1, await control.status());
      await control.writeEpochRow(command.epoch);
      await control.openAsPrimary();
      return undefined;
    }
    case 'demote':
      return demote(context, name);
    case 'open-to-readers':
      await control.openAsReplica();
      return undefined;
    case 'close':
      await control.run('SET GLOBAL offline_mode = ON');
      return undefined;
    case 'clone':
      await clone(control, controlOf(context, `mysql-${command.of}`).address, {
        clock: context.clock,
        report: () => undefined,
      });
      return undefined;
    case 'purge':
      await stage.purge(command.member);
      return undefined;
    case 'wipe':
      await stage.wipe(command.member);
      return undefined;
    case 'break-applier':
      await stage.occupy(command.member, keysOfOthers(command.member));
      return undefined;
  }
  return command satisfies never;
}

async function write(
  { context, open, serviceLogin, writeStatement, waiting }: Stage,
  member: number,
  key: string,
): Promise<string> {
  const session = await open({
    member: controlOf(context, `mysql-${member}`).address,
    login: serviceLogin,
    via: 'clients',
    deadlineMs: CONNECT_MS,
  });
  try {
    await session.query(writeStatement, WRITE_MS, [key]);
    session.end();
    return 'ok';
  } catch (error) {
    if (error instanceof DeadlineError) waiting.push(session);
    else session.end();
    throw error;
  }
}

async function freezeDuring(
  stage: Stage,
  { member, at, key }: Extract<Command, { kind: 'freeze' }>,
): Promise<string> {
  await stage.freeze(member);
  const written = await write(stage, at, key).catch(outcomeOf);
  await stage.thaw(member);
  return written;
}

/** Acquires all members' locks, and bootstraps the cluster as the operator does. */
export async function begin({ context }: Stage): Promise<void> {
  for (
    let tries = 0;
    tries < LOCK_ATTEMPTS && !context.locks.all.every(({ held }) => held);
    tries += 1
  ) {
    await Promise.all(context.locks.all.map((lock) => lock.take()));
    await context.clock.sleep(LOCK_RETRY_MS);
  }
  await firstStart(context, 'mysql-0');
}

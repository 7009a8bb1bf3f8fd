import { existsSync, writeFileSync } from 'node:fs';
import { diskProblem } from '../../common/problem.ts';
import type { KeylessTable } from '../../operator/decide/keyless.ts';
import type { MemberView, StackStatus } from '../stack/status.ts';

/** A shard in the status of its installation. `status --shard K` has the details. */
export interface ShardView {
  readonly shard: number;
  /** Locally. */
  readonly dataDir?: string;
  /** On Kubernetes. */
  readonly namespace?: string;
  /** False until adding the shard has completed. */
  readonly joined: boolean;
  /** As its operator reports it; null while that does not respond. */
  readonly situation: string | null;
  readonly paused: boolean;
  readonly primary: string | null;
  readonly members: readonly Pick<MemberView, 'name' | 'role' | 'lagSeconds'>[];
  /** Processes that do not run, a failing backup, and on Kubernetes what adding it waits for. */
  readonly problems: readonly string[];
  /** Undefined when it has no large table without a primary key. */
  readonly keylessTables?: readonly KeylessTable[];
}

/** Beside the directory, so that its loss is noticed. */
const joinedMark = (directory: string): string => `${directory}.joined`;

export const hasJoined = (directory: string): boolean => existsSync(joinedMark(directory));

/** Records that the shard in this directory is in use. */
export function markJoined(directory: string): void {
  try {
    writeFileSync(joinedMark(directory), '', { flush: true });
  } catch (error) {
    throw diskProblem(error, 'Recording the new shard', directory);
  }
}

/** @param status undefined when the shard does not run */
export const shardView = (shard: number, dataDir: string, status?: StackStatus): ShardView => ({
  shard,
  dataDir,
  joined: shard === 0 || hasJoined(dataDir),
  ...shardHealth(status),
});

/** What the status of a shard contributes to its view, on either platform. */
export function shardHealth(
  status?: Pick<StackStatus, 'operator' | 'backup'> & {
    readonly processes: readonly { readonly name: string; readonly state: string }[];
  },
): Pick<ShardView, 'situation' | 'paused' | 'primary' | 'members' | 'problems' | 'keylessTables'> {
  const { operator, backup, processes = [] } = status ?? {};
  const { keylessTables = [] } = operator ?? {};
  const problems = [
    status === undefined && 'not running',
    ...processes.map(({ name, state }) => state !== 'running' && `${name} is ${state}`),
    typeof backup?.problem === 'string' && `backup: ${backup.problem}`,
  ];
  return {
    situation: operator?.situation ?? null,
    paused: operator?.paused ?? false,
    primary: operator?.primary ?? null,
    members: (operator?.members ?? []).map(({ name, role, lagSeconds = null }) => ({
      name,
      role,
      lagSeconds,
    })),
    problems: problems.filter((problem) => typeof problem === 'string'),
    ...(keylessTables.length > 0 && { keylessTables }),
  };
}

import { Pool, type Target } from '../connections/connections.ts';
import { Latency } from './latency.ts';
import type { KnownMember } from './roles.ts';
import type { Status } from './status.ts';

/** Timeout for one read, enforced by both the client and the server. */
export const READ_MS = 2000;

/** A topology's connections to one member, and the results of its polls. */
export interface Watch extends KnownMember {
  readonly pool: Pool;
  readonly writes: Pool;
  /** A dedicated connection for polls, so that a busy pool does not delay them. */
  readonly probe: Pool;
  readonly latency: Latency;
  last?: Status;
  /** Cuts short the delay before the next poll. */
  wake: () => void;
  /** When a statement last failed on this member. Polls that began earlier are discarded. */
  doubtedAt: number;
  /** The error message of the last poll, or empty if it succeeded. */
  problem: string;
  /** At the last poll, the port was closed, or this was the only member in offline mode. */
  isRefused: boolean;
  /** When the pools were last resized to this client's share of `max_connections`. */
  sharedAt: number;
  /** At the last poll, this was the only member in offline mode. */
  isDemoted: boolean;
  /** The port was closed after the last successful poll, so the member has restarted. */
  wasDown: boolean;
  /** The next poll is put off because the topology rests, so `last` may be stale. */
  isResting: boolean;
  /** When a connection for writes was last opened or checked ahead of a promotion. */
  sparedAt: number;
}

/** @param size the maximum number of connections in each pool */
export function watchOf(target: Target, size: number, onLost: (watch: Watch) => void): Watch {
  const { database: _, ...login } = target;
  const latency = new Latency();
  const onLogin = (ms: number): void => latency.record(ms);
  const watch: Watch = {
    name: target.member.name,
    pool: new Pool({ ...target, selectMs: READ_MS, readOnly: true }, { size, latency }),
    writes: new Pool(target, { size, latency }),
    probe: new Pool(
      { ...login, isProbe: true },
      { size: 1, latency, onLogin, onLost: () => onLost(watch) },
    ),
    latency,
    wake: () => undefined,
    doubtedAt: 0,
    problem: '',
    isRefused: false,
    sharedAt: -Infinity,
    isDemoted: false,
    wasDown: false,
    isResting: false,
    sparedAt: -Infinity,
  };
  return watch;
}

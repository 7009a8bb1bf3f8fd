import type { SelfTest, Verdict } from '../../../common/health/self-test.ts';
import type { ProcessKind } from '../../status/process.ts';

/** The order in which process kinds are stopped: clients before the servers that they use. */
export const STOP_ORDER: readonly ProcessKind[] = [
  'nginx',
  'keepalived',
  'relay',
  'web',
  'reader',
  'gateway',
  'exporter',
  'follower',
  'backup',
  'operator',
  'mysql',
  'sync',
  'sentinel',
  'redis',
];

/** A health check by TCP or HTTP. */
export interface Probe {
  /** Defaults to 127.0.0.1. */
  readonly host?: string;
  readonly port: number;
  /**
   * With a path, any HTTP response to a GET passes. Without one, a successful TCP connection
   * passes.
   */
  readonly path?: string;
}

/** How long a process may be unresponsive before it is killed, in milliseconds. */
export interface Patience {
  /** The timeout for a frozen process, which uses no CPU. */
  readonly silentMs: number;
  /**
   * The timeout for an unresponsive process that is using CPU. Such a process may just be
   * overloaded, which a restart would not fix.
   */
  readonly busyMs: number;
  /** The interval between probes. The default is short, for processes whose clients would hang. */
  readonly everyMs?: number;
  /** Returns true while the process is paused on purpose, and so must not be killed. */
  readonly isPaused?: () => boolean;
}

/** The command line and environment for one start of a process. */
export interface Launch {
  /** Program and arguments. */
  readonly argv: readonly string[];
  /** The process's complete environment. Nothing else is inherited. */
  readonly env: Readonly<Record<string, string>>;
  /** Events to show in the status, for example that the data directory was replaced. */
  readonly events?: readonly string[];
}

/** The details of a process's failure. */
export interface Ending {
  /** Milliseconds since the process first responded, or 0 if it never did. */
  readonly respondedMs: number;
  /** Whether the process was killed by SIGKILL. */
  readonly wasKilled: boolean;
  /** The error message, if the process could not be started. */
  readonly error?: string;
}

/** Diagnoses and repairs a process that a restart alone does not heal. */
export interface Recovery {
  /**
   * Why the process fails, and the remedy. The text is printed after the process's name, as in
   * "mysql-1 has damaged data: …".
   */
  readonly problem: string | undefined;
  /** Called before each start. */
  readonly starting: () => void;
  /**
   * Polled every {@link everyMs} while the process runs. If this hook returns true, the supervisor
   * kills the process so that it can be repaired.
   */
  readonly mustStop: (signal: AbortSignal) => Promise<boolean>;
  readonly everyMs: number;
  /**
   * Called after each failure, before the next start.
   * @returns events to show in the status
   */
  readonly failed: (ending: Ending, signal: AbortSignal) => Promise<readonly string[]>;
}

/** Detects and repairs the partial failures of a running process. */
export interface HealthSpec {
  /**
   * Creates the self-test for one run. The test rejects if the process does not respond in time.
   * @param signal aborted when the run ends
   */
  readonly createTest: (signal: AbortSignal) => (verdict: Verdict | undefined) => Promise<SelfTest>;
  /**
   * Starts moving the clients away before a withdrawal. A return to service must undo that.
   * @returns the delay of the withdrawal, ms
   */
  readonly startDrain?: (problem: string | undefined) => number;
  /** Withdraws or returns a process that does not act on the verdict of its self-test. */
  readonly setInService?: (pid: number, isInService: boolean) => void;
  /**
   * Called repeatedly while the self-test reports a problem.
   * @returns a description of the repair, if there was one
   */
  readonly repair?: () => Promise<string | undefined>;
  /** A problem that a restart repairs, if it does not pass by itself within seconds. */
  readonly restartsFor?: string;
  /** Working files that the process needs, and that `launch` creates. */
  readonly files?: readonly string[];
  /** Recreates the files. Without this hook, the process is restarted. */
  readonly restoreFiles?: (pid: number, isInService: boolean) => void;
}

/**
 * How the supervisor runs a process. The supervisor is unaware of roles such as primary and
 * replica.
 */
export interface ProcessSpec {
  readonly name: string;
  readonly kind: ProcessKind;
  readonly cwd: string;
  /** The port that the status shows. */
  readonly port: number;
  /** The program's name and version for display, such as `MySQL 9.7.4`. */
  readonly version?: string;
  /** The file to which standard output and standard error are appended. */
  readonly logFile: string;
  /** Logs that the process opens itself, in append mode. They are rotated like `logFile`. */
  readonly otherLogs?: readonly string[];
  /**
   * Prepares each start, including restarts. An error counts as a failed start.
   * @param isWithdrawn true if the process must stay out of service, as its previous run was
   */
  readonly launch: (signal: AbortSignal, isWithdrawn?: boolean) => Launch | Promise<Launch>;
  /**
   * A fingerprint of the process's settings. If the fingerprint has changed, `holdfast reload`
   * restarts or reloads the process.
   */
  readonly revision?: string;
  /**
   * Applies this spec to a running process. Without this hook, the process is restarted instead.
   */
  readonly reload?: (pid: number) => void | Promise<void>;
  /** Moves the process's clients to other processes, before a scale-down stops it. */
  readonly drain?: () => Promise<void>;
  /** Called before a restart with a new spec. Never rejects. */
  readonly beforeRestart?: () => Promise<void>;
  /**
   * Starts a graceful shutdown. The default sends SIGTERM. If this hook throws, the process is
   * killed immediately.
   */
  readonly askToStop?: (pid: number) => Promise<void>;
  /**
   * Milliseconds that the process has to exit after `askToStop`, before its process group gets
   * SIGKILL.
   */
  readonly stopTimeoutMs: number;
  /** While a stopping process does file I/O, its timeout is renewed, up to this total. */
  readonly longestStopMs?: number;
  /** The readiness probe. Once it passes, the process's state is `running`. */
  readonly ready: Probe;
  /** The liveness probe. Without it, the process is never killed for being unresponsive. */
  readonly alive?: Probe & Patience;
  /**
   * Exit codes with which the process requests a restart, such as mysqld's 16 after a CLONE. Such a
   * restart is immediate, and does not count as a failure.
   */
  readonly restartCodes?: readonly number[];
  /** The process is not started while this file exists. */
  readonly pauseFile?: string;
  readonly recovery?: Recovery;
  readonly health?: HealthSpec;
  /**
   * A background task that runs alongside the process. Its signal aborts when the process exits.
   */
  readonly housekeeping?: (signal: AbortSignal, pid: number) => Promise<unknown>;
}

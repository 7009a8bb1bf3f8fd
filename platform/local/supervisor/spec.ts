import type { ProcessKind } from '../../status/process.ts';

/** Kinds in the order of stopping: clients before the servers that they use. */
export const STOP_ORDER: readonly ProcessKind[] = [
  'nginx',
  'keepalived',
  'relay',
  'web',
  'gateway',
  'follower',
  'backup',
  'operator',
  'mysql',
  'sentinel',
  'redis',
];

/** A TCP port on {@link LOOPBACK}, or an HTTP path there. */
export interface Probe {
  readonly port: number;
  /** With a path any HTTP answer to GET counts; without one a connection does. */
  readonly path?: string;
}

/** How long a process may be silent before it is killed, in milliseconds. */
export interface Patience {
  /** While it uses no processor time: it is frozen. */
  readonly silentMs: number;
  /** While it works: it may have too much to do, and a restart would not change that. */
  readonly busyMs: number;
  /** True while somebody has paused it on purpose: it is not killed meanwhile. */
  readonly isPaused?: () => boolean;
}

/** How to start a process this time. */
export interface Launch {
  /** Program and arguments. */
  readonly argv: readonly string[];
  /** The whole environment. */
  readonly env: Readonly<Record<string, string>>;
  /** Events for the status, such as that data was replaced. */
  readonly events?: readonly string[];
}

/** How a run failed. */
export interface Ending {
  /** Milliseconds since the process first answered; 0 when it never did. */
  readonly respondedMs: number;
  /** Whether SIGKILL ended it. */
  readonly wasKilled: boolean;
  /** Why it could not be started. */
  readonly error?: string;
}

/** Diagnoses and repairs a process that a restart alone does not heal. */
export interface Recovery {
  /** What is wrong and what to do, to follow the name of the process. */
  readonly problem: string | undefined;
  /** Called before each start. */
  readonly starting: () => void;
  /** Polled every {@link everyMs} while the process runs. True: it is killed to be repaired. */
  readonly mustStop: (signal: AbortSignal) => Promise<boolean>;
  readonly everyMs: number;
  /** Called after each failure, before the next start. @returns events */
  readonly failed: (ending: Ending, signal: AbortSignal) => Promise<readonly string[]>;
}

/** Everything that the supervisor knows of a process. It knows nothing of roles. */
export interface ProcessSpec {
  readonly name: string;
  readonly kind: ProcessKind;
  readonly cwd: string;
  /** The port that the status shows. */
  readonly port: number;
  /** The program for people, such as `MySQL 9.7.4`. */
  readonly version?: string;
  /** Gets all output, in append mode. */
  readonly logFile: string;
  /** Logs that the process opens itself, in append mode. They are rotated like `logFile`. */
  readonly otherLogs?: readonly string[];
  /** Prepares each start, restarts too. An error counts as a failed start. */
  readonly launch: (signal: AbortSignal) => Launch | Promise<Launch>;
  /** The settings that `launch` uses, as text. A reload updates the process when it changes. */
  readonly revision?: string;
  /** Applies these settings to a running process. Without it, the process is restarted. */
  readonly reload?: (pid: number) => void | Promise<void>;
  /** Sends its clients to the other processes, before a scale-down stops it. */
  readonly drain?: () => Promise<void>;
  /** Precedes a restart with a new spec. Never rejects. */
  readonly beforeRestart?: () => Promise<void>;
  /** Asks the process to end, by SIGTERM unless given. After an error it is killed at once. */
  readonly askToStop?: (pid: number) => Promise<void>;
  /** So long the process may take to end after `askToStop`, ms. Then its group gets SIGKILL. */
  readonly stopTimeoutMs: number;
  /** Answers once the process is up: then its state is `running`. */
  readonly ready: Probe;
  /** Asked while the process runs. Without it the process is never killed for silence. */
  readonly alive?: Probe & Patience;
  /**
   * Exit codes with which the process asks to be started again, such as mysqld's 16 after a CLONE:
   * that is done at once, and is no failure.
   */
  readonly restartCodes?: readonly number[];
  readonly recovery?: Recovery;
  /** Runs beside each run of the process, until the signal is aborted at its end. */
  readonly housekeeping?: (signal: AbortSignal, pid: number) => Promise<unknown>;
}

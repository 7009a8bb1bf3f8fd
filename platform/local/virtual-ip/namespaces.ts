import { spawn } from 'node:child_process';
import { openSync } from 'node:fs';
import { RunError, type Program } from '../../../common/system/run.ts';

/**
 * Lets nginx listen on any port, and the relay reuse its source ports. Neither is essential, and
 * `/proc/sys` is read-only in containers.
 */
const HOLD = `{
  echo 0 > /proc/sys/net/ipv4/ip_unprivileged_port_start
  echo 1 > /proc/sys/net/ipv4/tcp_tw_reuse
} 2> /dev/null
echo ready
exec cat`;

/** A network namespace, with the user namespace that owns it. It lasts as long as this process. */
export class Namespace {
  /** A process inside it, until {@link release}. `ip` needs one to move an interface there. */
  readonly pid: number;
  /** Ends that process. */
  readonly release: () => void;
  readonly #user: string;
  readonly #net: string;

  private constructor(pid: number, release: () => void) {
    this.pid = pid;
    this.release = release;
    const keep = (kind: string): string =>
      `/proc/${process.pid}/fd/${openSync(`/proc/${pid}/ns/${kind}`, 'r')}`;
    this.#user = keep('user');
    this.#net = keep('net');
  }

  /**
   * @param sibling shares its user namespace; default: a new one, in which this user is root
   * @throws RunError when the system refuses
   */
  static create(sibling?: Namespace): Promise<Namespace> {
    const unshare = sibling?.enter(['unshare']) ?? ['unshare', '--user', '--map-root-user'];
    const [program, ...args] = [...unshare, '--net', 'sh', '-c', HOLD];
    const holder = spawn(program, args, { stdio: 'pipe', env: { ...process.env, LC_ALL: 'C' } });
    let output = '';
    holder.stderr.setEncoding('utf8').on('data', (text: string) => (output += text));
    holder.stdin.on('error', () => undefined);
    return new Promise<void>((resolve, reject) => {
      holder.once('error', (cause) =>
        reject(new RunError(`Running ${program} failed: ${cause.message}`, '', { cause })),
      );
      holder.once('close', () => reject(new RunError(output.trim(), output)));
      holder.stdout.once('data', () => resolve()).resume();
    }).then(() => new Namespace(holder.pid ?? 0, () => holder.stdin.end()));
  }

  /** The command line that runs a command inside, as the mapped root and with the same pid. */
  enter(argv: readonly string[]): readonly string[] {
    const namespaces = [`--user=${this.#user}`, `--net=${this.#net}`];
    return ['nsenter', ...namespaces, '--preserve-credentials', ...argv];
  }

  /** A program that runs inside. */
  program(program: Program): Program {
    return { ...program, command: this.enter(program.command) };
  }
}

/**
 * Drops the privileges of the mapped root. nginx would otherwise try to switch to a user that does
 * not exist in the namespace.
 */
export const unprivileged = (argv: readonly string[]): readonly string[] => [
  'unshare',
  '--user',
  '--map-user=1000',
  '--map-group=1000',
  ...argv,
];

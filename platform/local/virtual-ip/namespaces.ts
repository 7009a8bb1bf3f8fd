import { spawn } from 'node:child_process';
import { openSync } from 'node:fs';
import { RunError, type Program } from '../../../common/system/run.ts';

/**
 * A script that keeps a new network namespace alive. The script also sets two sysctls, so that
 * nginx can listen on privileged ports, and forwarded connections can reuse source ports in
 * TIME_WAIT. Errors are ignored, because neither sysctl is essential and `/proc/sys` is read-only
 * in containers.
 */
const HOLD = `{
  echo 0 > /proc/sys/net/ipv4/ip_unprivileged_port_start
  echo 1 > /proc/sys/net/ipv4/tcp_tw_reuse
} 2> /dev/null
echo ready
exec cat`;

/** A network namespace, with the user namespace that owns it. It lasts as long as this process. */
export class Namespace {
  /**
   * The PID of a placeholder process in the namespace, valid until {@link release}. The `ip`
   * command needs a PID to move a network interface into the namespace.
   */
  readonly pid: number;
  /** Ends the placeholder process. */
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
   * Creates a network namespace.
   * @param sibling an existing network namespace whose user namespace is reused. By default, a new
   * user namespace is created, in which the current user is root.
   * @throws RunError when the operating system refuses to create the namespace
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

  /**
   * Wraps a command so that it runs in this namespace, as root of the user namespace. The wrapper
   * does not fork, so the command keeps the spawned PID.
   */
  enter(argv: readonly string[]): readonly string[] {
    const namespaces = [`--user=${this.#user}`, `--net=${this.#net}`];
    return ['nsenter', ...namespaces, '--preserve-credentials', ...argv];
  }

  /** Wraps a program so that it runs in the namespace. */
  program(program: Program): Program {
    return { ...program, command: this.enter(program.command) };
  }
}

/**
 * Wraps a command so that it runs as a non-root user in the user namespace. As root, nginx would
 * try to switch to a user that does not exist there.
 */
export const unprivileged = (argv: readonly string[]): readonly string[] => [
  'unshare',
  '--user',
  '--map-user=1000',
  '--map-group=1000',
  ...argv,
];

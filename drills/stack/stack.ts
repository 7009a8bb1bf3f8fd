import { operatorToken } from '../../common/deployment/operator-api.ts';
import { NotRunningError, Problem } from '../../common/errors/problem.ts';
import { USERS } from '../../common/names.ts';
import { programPath } from '../../common/paths.ts';
import { fetchJson } from '../../common/system/http.ts';
import { run } from '../../common/system/run.ts';
import { ThisMachine } from '../../dashboard/server/platforms/local.ts';
import type { Platform } from '../../dashboard/server/platforms/platform.ts';
import type { EdgeFault } from '../../dashboard/server/test-load.ts';
import type { OperatorView } from '../../operator/view.ts';
import { storedSecrets } from '../../platform/local/stack/data-directory.ts';
import { numbered, pathsIn, portsFrom } from '../../platform/local/stack/layout.ts';
import { runningRecord } from '../../platform/local/supervisor/record.ts';
import type { ProcessView } from '../../platform/status/process.ts';
import type { StackStatus } from '../../platform/status/view.ts';
import type { SqlSession } from '../harness/sql.ts';
import { connectAsRoot } from '../harness/stack.ts';
import { openSession } from '../queries.ts';
import { problemsOf } from './health.ts';
import { untilHealthy, type StackUnderTest } from './under-test.ts';

/** The request timeout. It far exceeds the supervisor's own timeouts for polling its processes. */
const RESPONSE_MS = 20_000;
const OPERATOR_MS = 1000;

/** Gives a drill access to a running local stack. */
export class Stack implements StackUnderTest {
  readonly dataDir: string;
  readonly basePort: number;
  readonly urls: readonly string[];
  readonly memberNames: readonly string[] = numbered('mysql').map(({ name }) => name);
  readonly #statusPort: number;

  private constructor(dataDir: string, statusPort: number, { url, basePort }: StackStatus) {
    this.dataDir = dataDir;
    this.basePort = basePort;
    this.urls = [url];
    this.#statusPort = statusPort;
  }

  /** The stack that runs on a data directory. @throws NotRunningError */
  static async find(dataDir: string): Promise<Stack> {
    const record = runningRecord(pathsIn(dataDir).record);
    if (record === undefined) {
      throw new NotRunningError(
        `No stack is running in ${dataDir}. Start it with npx holdfast start, or omit --here.`,
      );
    }
    return new Stack(dataDir, record.statusPort, await statusAt(record.statusPort));
  }

  /** Fetches the status from the supervisor. @throws Error if the supervisor does not respond */
  status(): Promise<StackStatus> {
    return statusAt(this.#statusPort);
  }

  /**
   * Fetches the operator's status, or null if it does not respond. Drills poll this during a
   * failover, which {@link status} would slow down by querying every layer.
   */
  async operator(): Promise<OperatorView | null> {
    const status = fetchJson(portsFrom(this.basePort).operator, '/status', OPERATOR_MS);
    return (await status.catch(() => null)) as OperatorView | null;
  }

  /** Returns the address of the gateways. @throws Problem when the stack has none */
  async gateway(): Promise<NonNullable<StackStatus['gateway']>> {
    const { gateway } = await this.status();
    if (gateway !== undefined) return gateway;
    throw new Problem('The SQL clients require the gateway. Set gateway.replicas to 2.');
  }

  /** Returns the named process, or null if it is not running. */
  async process(name: string): Promise<(ProcessView & { readonly pid: number }) | null> {
    const found = (await this.status()).processes.find((one) => one.name === name);
    return found === undefined || found.pid === null ? null : { ...found, pid: found.pid };
  }

  platformFor(edgeBroken: (fault: EdgeFault) => void): Platform {
    return new ThisMachine({ dataDir: this.dataDir, edgeBroken });
  }

  /** The stored password, which a rotation can change. @param name an entry of USERS, or `redis` */
  password(name: string): string {
    const { secrets } = pathsIn(this.dataDir);
    const password = storedSecrets(secrets)[name];
    if (password !== undefined) return password;
    throw new Problem(`${secrets} has no password for ${name}. Restart the stack.`);
  }

  sql(name: string, user: string = USERS.operator): Promise<SqlSession> {
    const { mysql, mysqlAdmin } = portsFrom(this.basePort);
    const portOf = user === USERS.operator ? mysqlAdmin : mysql;
    return openSession(portOf(this.memberNames.indexOf(name)), this.password(user), user);
  }

  /** Opens a root session on a member, with all roles active. The caller must close it. */
  root(name: string): Promise<SqlSession> {
    return connectAsRoot(this.dataDir, name);
  }

  /** Runs a command of the CLI on this stack. @returns its standard output, trimmed */
  async holdfast(args: readonly string[], signal: AbortSignal): Promise<string> {
    const argv = [process.execPath, programPath('cli/main.ts'), '--data', this.dataDir, ...args];
    return (await run(argv, { signal })).stdout.trim();
  }

  /**
   * Sends the operator a command, without the CLI's startup time.
   * @param path one of OPERATOR_API
   * @throws Error when the operator refuses it
   */
  async order(path: string, body?: object): Promise<void> {
    const response = await fetch(`http://127.0.0.1:${portsFrom(this.basePort).operator}${path}`, {
      method: 'POST',
      ...(body && { body: JSON.stringify(body) }),
      signal: AbortSignal.timeout(RESPONSE_MS),
      headers: { authorization: `Bearer ${operatorToken(this.password(USERS.operator))}` },
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`The operator refused ${path}: ${text}`);
  }

  async waitForHealth(timeoutMs: number, signal: AbortSignal): Promise<void> {
    const poll = async (): Promise<readonly string[]> => problemsOf(await this.status());
    await untilHealthy(
      { poll, silent: 'the supervisor is not responding', timeoutMs, everyMs: 100 },
      signal,
    );
  }
}

const statusAt = async (port: number): Promise<StackStatus> =>
  (await fetchJson(port, '/status', RESPONSE_MS)) as StackStatus;

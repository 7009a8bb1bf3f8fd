import { USERS } from '../../../common/names.ts';
import {
  DeadlineError,
  SessionError,
  type OpenSession,
  type Row,
  type AdminSession,
} from '../../../operator/mysql/session.ts';
import type { Way } from '../environment/network.ts';
import { KERNEL, type Entry, type Process } from '../environment/timeline.ts';
import type { ModelMember, SimulatedSystem, Mysqld } from '../model.ts';
import { ModelError, type Outcome, type ServerSession } from './protocol.ts';

/** The process that opens a connection, and its host. */
interface Caller {
  readonly process: Process;
  readonly host: number;
}

const sessionError = (message: string, cause: { errno?: number; code: string }): SessionError =>
  new SessionError(message, Object.assign(new Error(message), cause));
/** These frequent errors are shared instances, because creating an Error is slow. */
const LOST = sessionError('Connection lost: The server closed the connection.', {
  code: 'PROTOCOL_CONNECTION_LOST',
});
const REFUSED = sessionError('connect ECONNREFUSED', { code: 'ECONNREFUSED' });
const ENDED = sessionError('connection closed by the operator', { code: 'ENDED' });
const OFFLINE = sessionError('The server is currently in offline mode', {
  errno: 3032,
  code: 'ER_SERVER_OFFLINE_MODE',
});

/**
 * Implements {@link OpenSession} for simulated members, with the same behavior and errors as real
 * connections. Both the operator and the clients use it.
 */
export const simulatedSessions =
  (system: SimulatedSystem, caller: Caller): OpenSession =>
  ({ member: { name }, login, deadlineMs, graceMs = () => 0 }) => {
    const member = system.members.find((one) => one.name === name);
    if (member === undefined) throw new Error(`There is no simulated member ${name}.`);
    const { promise, resolve, reject } = Promise.withResolvers<AdminSession>();
    let isOver = false;
    const end = (): void => {
      isOver = true;
      deadline.call = undefined;
    };
    const deadline = system.timeline.after(
      deadlineMs + graceMs(),
      () => {
        end();
        reject(new DeadlineError(`Connecting to ${name}: no response within ${deadlineMs} ms`));
      },
      caller.process,
    );
    connect(system, caller, { member, user: login.user }, (response) => {
      if (isOver && response instanceof ClientSession) response.end();
      end();
      if (response instanceof Error) reject(response);
      else resolve(Object.assign(response, { graceMs }));
    });
    return promise;
  };

interface Wanted {
  readonly member: ModelMember;
  readonly user: string;
}

/**
 * Opens a simulated connection. The callback gets the session or error when the response reaches
 * the caller, and is never called if the machine does not respond.
 */
function connect(
  { network, timeline }: SimulatedSystem,
  caller: Caller,
  { member, user }: Wanted,
  callback: (response: ClientSession | Error) => void,
): void {
  const up: Way = { from: caller.host, to: member.index, last: 0 };
  const down: Way = { from: member.index, to: caller.host, last: 0 };
  const reply = (response: ClientSession | Error): void =>
    network.send(down, () => callback(response), caller.process);
  const accept = (mysqld: Mysqld): void => {
    if (mysqld.offline && user === USERS.service) return reply(OFFLINE);
    const server = mysqld.open({
      user,
      peer: caller.process,
      toPeer: down,
      alive: true,
      killed: false,
      running: undefined,
      queue: [],
      spokeAt: timeline.now,
      waitTimeoutMs: 28_800_000,
      lockWaitMs: 31_536_000_000,
      mark: '',
      respond: (statement, outcome) => client.onResponse(statement, outcome),
      loss: () => client.lose(LOST),
    });
    const client = new ClientSession(caller.process, up, mysqld, server);
    reply(client);
  };
  // When the connection request arrives, the simulated kernel refuses it unless mysqld is
  // listening.
  network.send(
    up,
    () => {
      const { mysqld, isOff } = member;
      if (isOff) return;
      if (mysqld === undefined || mysqld.stopping)
        timeline.after(member.refusalMs(caller.host), () => reply(REFUSED), KERNEL);
      else timeline.after(0, () => accept(mysqld), mysqld.process, 'packet');
    },
    KERNEL,
  );
}

interface Pending {
  readonly resolve: (rows: readonly Row[]) => void;
  readonly reject: (error: Error) => void;
  readonly deadline: Entry;
}

/** The client's side of a connection. */
class ClientSession implements AdminSession {
  readonly lost: Promise<Error>;
  alive = true;
  graceMs = (): number => 0;
  readonly #process: Process;
  readonly #up: Way;
  readonly #mysqld: Mysqld;
  readonly #server: ServerSession;
  readonly #pending = new Map<number, Pending>();
  readonly #tellLost: (error: Error) => void;
  #statements = 0;

  constructor(process: Process, up: Way, mysqld: Mysqld, server: ServerSession) {
    this.#process = process;
    this.#up = up;
    this.#mysqld = mysqld;
    this.#server = server;
    const { promise, resolve } = Promise.withResolvers<Error>();
    this.lost = promise;
    this.#tellLost = resolve;
  }

  get id(): number {
    return this.#server.id;
  }

  query(sql: string, deadlineMs: number, values: readonly unknown[] = []): Promise<readonly Row[]> {
    const { promise, resolve, reject } = Promise.withResolvers<readonly Row[]>();
    const statement = (this.#statements += 1);
    if (!this.alive) {
      reject(LOST);
      return promise;
    }
    const { timeline, network } = this.#mysqld.system;
    const deadline = timeline.after(
      deadlineMs + this.graceMs(),
      () =>
        reject(
          new DeadlineError(
            `${this.#mysqld.member.name}: ${sql.slice(0, 80)}: no response within ${deadlineMs} ms`,
          ),
        ),
      this.#process,
    );
    this.#pending.set(statement, { resolve, reject, deadline });
    const sent = { statement, sql, values, sentAt: timeline.now };
    network.send(this.#up, () => this.#mysqld.receive(this.#server, sent), this.#mysqld.process);
    return promise;
  }

  dump(): never {
    throw new ModelError('The simulated mysqld streams its binary log only to replicas.');
  }

  onResponse(statement: number, outcome: Outcome): void {
    const pending = this.#pending.get(statement);
    this.#pending.delete(statement);
    if (pending === undefined) return;
    pending.deadline.call = undefined;
    if ('rows' in outcome) pending.resolve(outcome.rows);
    else
      pending.reject(
        sessionError(outcome.message, { errno: outcome.errno, code: `ER_${outcome.errno}` }),
      );
  }

  lose(error: Error): void {
    if (!this.alive) return;
    this.alive = false;
    for (const { reject, deadline } of this.#pending.values()) {
      deadline.call = undefined;
      reject(error);
    }
    this.#pending.clear();
    this.#tellLost(error);
  }

  end(): void {
    if (!this.alive) return;
    this.lose(ENDED);
    const { system, process } = this.#mysqld;
    system.network.send(this.#up, () => this.#mysqld.hangUp(this.#server), process);
  }

  ping(): never {
    throw new ModelError('Only row comparisons ping, and the simulation has none.');
  }
}

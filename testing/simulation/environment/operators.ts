import { SITE_USER } from '../../../common/mysql/sites.ts';
import { USERS } from '../../../common/names.ts';
import type { JsonResponse } from '../../../common/system/status-server.ts';
import type { Context } from '../../../operator/act/context.ts';
import { assemble } from '../../../operator/assemble.ts';
import type { keep } from '../../../operator/data-commands.ts';
import type { ControlLoop } from '../../../operator/loop.ts';
import { NO_NOTICE, type Clock, type Platform, type Tally } from '../../../operator/ports.ts';
import type { SimulatedSystem } from '../model.ts';
import { simulatedSessions } from '../mysql/session.ts';
import { RENEW_MS } from './lease.ts';
import { HOST } from './network.ts';
import { proxyAccess } from './proxy-access.ts';
import { newProcess, type Process } from './timeline.ts';

const nothing = (): void => undefined;
/** No-op metrics for a simulated operator. */
export const NO_TALLY: Tally = {
  failover: nothing,
  switchover: nothing,
  refusal: nothing,
  reseed: nothing,
  difference: nothing,
  errantSaved: nothing,
  writeGap: nothing,
};

/** Creates a process's clock, which runs on simulated time. */
export function clockOf({ timeline }: SimulatedSystem, process: Process): Clock {
  return {
    now: () => timeline.now,
    sleep: (ms, signal) => {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      if (signal?.aborted === true) reject(signal.reason as Error);
      const entry = timeline.after(ms, resolve, process);
      signal?.addEventListener(
        'abort',
        () => {
          entry.call = undefined;
          reject(signal.reason as Error);
        },
        { once: true },
      );
      return promise;
    },
    after: (ms, call) => {
      const entry = timeline.after(ms, call, process);
      return () => (entry.call = undefined);
    },
  };
}

/** A simulated machine that runs the real operator code. */
export class SimulatedOperator {
  readonly name: string;
  readonly host: number;
  readonly #system: SimulatedSystem;
  process: Process | undefined;
  loop: ControlLoop | undefined;
  context: Context | undefined;
  readonly #sessions = new Set<{ readonly end: () => void }>();

  constructor(system: SimulatedSystem, index: number) {
    this.#system = system;
    this.name = `operator-${index}`;
    this.host = HOST.operators + index;
  }

  /** Starts the operator unless it is already running. */
  start(): void {
    if (this.process !== undefined) return;
    const system = this.#system;
    const process = newProcess(this.name);
    this.process = process;
    system.history?.note(this.name, 'starts');
    const open = simulatedSessions(system, { process, host: this.host });
    const { context, loop } = assemble({
      platform: this.#platform(process),
      login: { user: USERS.operator, password: '' },
      replicationPassword: '',
      clock: clockOf(system, process),
      tally: NO_TALLY,
      open: async (options) => {
        if (system.link !== undefined && options.login.user === SITE_USER)
          return system.link.open(this.host, process);
        const session = await open(options);
        this.#sessions.add(session);
        void session.lost.then(() => this.#sessions.delete(session));
        return session;
      },
      listen: (event) => system.history?.note(this.name, event.text, event.code),
    });
    this.loop = loop;
    this.context = context;
    context.watch.start();
    void context.peer.run(new AbortController().signal);
    if (system.lease.isThere) this.#renew(process);
  }

  /** Kills the operator immediately. The kernel closes its connections. */
  kill(): void {
    if (this.process === undefined) return;
    this.#system.history?.note(this.name, 'is killed');
    this.process.alive = false;
    this.process = this.loop = this.context = undefined;
    for (const session of this.#sessions) session.end();
    this.#sessions.clear();
  }

  pause(): void {
    if (this.process === undefined) return;
    this.#system.history?.note(this.name, 'stalls');
    this.#system.timeline.pause(this.process);
  }

  resume(): void {
    if (this.process === undefined) return;
    this.#system.history?.note(this.name, 'resumes');
    this.#system.timeline.resume(this.process);
  }

  /**
   * Simulates an administrator's switchover request, which only the active operator carries out.
   */
  requestSwitchover(force = false): void {
    if (this.process?.pausedAt === undefined) this.loop?.requestSwitchover(undefined, force);
  }

  /**
   * Simulates `holdfast failover --accept-loss`. It takes effect only if this operator is active
   * and has refused an automatic failover.
   */
  acceptLoss(): void {
    const { loop, process } = this;
    if (loop === undefined || process === undefined) return;
    const accept = async (): Promise<void> => {
      await loop.acceptLoss(loop.planLoss().id);
    };
    this.#system.timeline.after(0, () => void accept().catch(nothing), process);
  }

  /**
   * Simulates an administrator's decision about rows that were written without binary logging:
   * `holdfast data keep` on the primary, or `holdfast data discard` on a replica.
   */
  decideOnData(command: typeof keep, member: string): void {
    const { context, loop, process } = this;
    if (context === undefined || loop === undefined) return;
    const decision = { member, isConfirmed: true, switchover: () => Promise.resolve() };
    this.#system.timeline.after(
      0,
      () => void command(context, loop, decision).catch(nothing),
      process,
    );
  }

  /** Runs an administrator's command, which dies with the operator. */
  command(
    run: (context: Context, loop: ControlLoop) => Promise<JsonResponse>,
    succeeded = nothing,
  ): void {
    const { context, loop, process } = this;
    if (context === undefined || loop === undefined) return;
    const note = (text: unknown): void => this.#system.history?.note('command', String(text));
    const start = (): void =>
      void run(context, loop).then((response) => {
        note(response['text']);
        succeeded();
      }, note);
    this.#system.timeline.after(0, start, process);
  }

  /** Simulates a request to the Kubernetes API server, with latency in both directions. */
  #later<T>(request: () => T): Promise<T> {
    const { promise, resolve } = Promise.withResolvers<T>();
    const { timeline, random } = this.#system;
    timeline.after(random.between(1, 20), () => {
      const response = request();
      timeline.after(random.between(1, 20), () => resolve(response), this.process, 'packet');
    });
    return promise;
  }

  #renew(process: Process): void {
    this.#system.lease.take(this.name, this.#system.timeline.now);
    if (this.context?.watch.pace === 'standby') this.loop?.nudge();
    this.#system.timeline.after(RENEW_MS, () => this.#renew(process), process);
  }

  #platform(process: Process): Platform {
    const system = this.#system;
    return {
      members: system.addresses,
      initialized: () => system.initialized,
      markInitialized: () => {
        system.initialized = true;
        return Promise.resolve();
      },
      paused: () => false,
      recordPause: () => Promise.resolve(),
      mayTakeLocks: () => this.#later(() => system.lease.take(this.name, system.timeline.now)),
      yields: () =>
        system.lease.isThere && system.lease.heldByOther(this.name, system.timeline.now),
      isRelieved: () => system.lease.renewedByOther(this.name, system.timeline.now),
      syncProxies: new Map(
        system.members
          .filter(({ proxy }) => proxy.isDeployed)
          .map((member) => [member.name, proxyAccess(member, this.host, process)]),
      ),
      notice: () => NO_NOTICE,
      ...(system.link && {
        sites: {
          read: () => system.link?.site,
          record: () => Promise.resolve(),
          ca: '',
          caFile: '',
        },
      }),
    };
  }
}

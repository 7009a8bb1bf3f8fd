import { USERS } from '../../common/names.ts';
import { assemble } from '../../operator/assemble.ts';
import type { AdminSession } from '../../operator/mysql/session.ts';
import { SafetyChecks } from '../simulation/checks.ts';
import { HOST } from '../simulation/environment/network.ts';
import { clockOf, NO_TALLY } from '../simulation/environment/operators.ts';
import { newSystem } from '../simulation/environment/simulated-system.ts';
import { newProcess } from '../simulation/environment/timeline.ts';
import type { ModelMember, SimulatedSystem, Mysqld } from '../simulation/model.ts';
import { emptyDisk } from '../simulation/mysql/disk.ts';
import { simulatedSessions } from '../simulation/mysql/session.ts';
import { statusOf } from '../simulation/mysql/status-row.ts';
import { platformOf, type Stage } from './stage.ts';

/** Disables the safety checks, because random commands violate the operator's invariants. */
class NoChecks extends SafetyChecks {
  protected override broken(): void {}
}

/** Three simulated members without operators or clients. Only the test's commands change them. */
export class ModelStage implements Stage {
  readonly context: Stage['context'];
  readonly open: Stage['open'];
  readonly serviceLogin = { user: USERS.service, password: '' };
  readonly writeStatement = 'WRITE';
  readonly waiting: AdminSession[] = [];
  readonly #system: SimulatedSystem;

  constructor(seed: number) {
    this.#system = newSystem({
      seed,
      hasLease: false,
      ChecksOf: NoChecks,
      initialized: true,
      watchStatement: () => undefined,
    });
    for (const member of this.#system.members) {
      member.rewinds = false;
      member.startSoon();
    }
    const process = newProcess('conformance');
    this.open = simulatedSessions(this.#system, { process, host: HOST.operators });
    this.context = assemble({
      platform: platformOf(this.#system.addresses),
      login: { user: USERS.operator, password: '' },
      replicationPassword: '',
      clock: clockOf(this.#system, process),
      tally: NO_TALLY,
      open: this.open,
      listen: () => undefined,
    }).context;
  }

  readonly kill = (member: number): Promise<void> =>
    Promise.resolve(this.#member(member).end('process'));
  readonly freeze = (member: number): Promise<void> =>
    Promise.resolve(this.#system.timeline.pause(this.#running(member).process));
  readonly thaw = (member: number): Promise<void> =>
    Promise.resolve(this.#system.timeline.resume(this.#running(member).process));
  readonly purge = (member: number): Promise<void> =>
    Promise.resolve(this.#member(member).purgeAll());
  readonly wipe = (member: number): Promise<void> => {
    this.#member(member).end('process');
    return Promise.resolve(this.#member(member).replaceData(emptyDisk()));
  };
  readonly occupy = (member: number, keys: readonly string[]): Promise<void> => {
    for (const key of keys) this.#member(member).disk.keys.add(key);
    return Promise.resolve();
  };
  readonly status: Stage['status'] = (member) => {
    const one = this.#member(member);
    const table = one.disk.hasTable ? {} : { row: null };
    return Promise.resolve(
      one.mysqld === undefined || one.mysqld.stopping ? undefined : { ...statusOf(one), ...table },
    );
  };

  /** Advances simulated time. */
  pass(ms: number): void {
    const { timeline } = this.#system;
    const until = timeline.now + ms;
    while (timeline.step(until));
  }

  /**
   * Runs an async task to completion synchronously, in simulated time. Must not be called from a
   * promise callback.
   */
  finish<T>(task: () => Promise<T>): T {
    const { timeline } = this.#system;
    const state: { result?: { readonly value: T } | { readonly error: unknown } } = {};
    // Start the task from a simulated timer instead of calling it directly. After each timer,
    // `timeline.step()` runs pending promise callbacks, which the task needs in order to advance.
    timeline.after(
      0,
      () =>
        void task().then(
          (value) => (state.result = { value }),
          (error: unknown) => (state.result = { error }),
        ),
    );
    const until = timeline.now + LONGEST_MS;
    while (state.result === undefined && timeline.now < until)
      if (!timeline.step(timeline.now + 1) && timeline.now >= until) break;
    const { result } = state;
    if (result === undefined)
      throw new Error(`The model did not finish within ${LONGEST_MS} simulated ms.`);
    if ('error' in result) throw result.error;
    return result.value;
  }

  #member(index: number): ModelMember {
    const member = this.#system.members[index];
    if (member === undefined) throw new Error(`There is no simulated member ${index}.`);
    return member;
  }

  #running(index: number): Mysqld {
    const { name, mysqld } = this.#member(index);
    if (mysqld === undefined) throw new Error(`${name} is not running.`);
    return mysqld;
  }
}

const LONGEST_MS = 120_000;

import { durationText } from '../../common/terminal/reports.ts';
import type { Fault, Part, Said, Step, VirtualIp } from '../protocol.ts';
import { FAULTS } from '../world/faults.ts';
import type { FailoverStep } from './steps.ts';

const KEPT = 40;

/** A log entry with its time in Unix milliseconds. */
export type Entry = Said & { readonly at: number };

/** Turns events into readable log entries, and tracks which components have failed. */
export class EventLog {
  readonly #tell: (entry: Entry) => void;
  readonly #said: Entry[] = [];
  readonly #broken = new Set<string>();
  #resumedAt = 0;
  /**
   * When each failover step last occurred, used to avoid reporting a step twice. Each step has its
   * own entry, because two different steps can have the same timestamp.
   */
  readonly #lastAt = new Map<Step, number>();
  /**
   * The start of the write outage: when the primary failed, or else when the operator detected it.
   */
  #waitingSince: number | undefined;
  /** The last nonempty role of each component. */
  readonly #roles = new Map<string, string>();
  /** The last nginx that held the virtual IP. */
  #holder: string | undefined;

  constructor(tell: (entry: Entry) => void) {
    this.#tell = tell;
  }

  get said(): readonly Entry[] {
    return this.#said;
  }

  /** Resumes logging, and skips the events that occurred while there were no viewers. */
  resume(): void {
    this.#resumedAt = Date.now();
    this.#waitingSince = undefined;
  }

  say(entry: Entry): void {
    this.#said.push(entry);
    if (this.#said.length > KEPT) this.#said.shift();
    this.#tell(entry);
  }

  fault({ name, role }: Part, fault: Fault, at: number): void {
    this.#broken.add(name);
    // Start timing the write outage, except for a pod deletion: a primary that terminates
    // gracefully accepts writes until its successor is ready.
    if (role === 'primary' && fault !== 'delete') this.#waitingSince = at;
    const { sign, done } = FAULTS[fault];
    const more = role === 'primary' || role === 'master' ? `It was the ${role}.` : '';
    this.say({ at, sign, text: `${name} ${done}`, more });
  }

  /** Whether a failover step has not been reported yet. */
  isNew({ at, step }: FailoverStep): boolean {
    return at > Math.max(this.#resumedAt, this.#lastAt.get(step) ?? 0);
  }

  step({ at, step, members: [member = ''], text }: FailoverStep): void {
    this.#lastAt.set(step, at);
    if (step === 'notice') this.#waitingSince ??= at;
    if (step !== 'release') return;
    const since = this.#waitingSince;
    this.#waitingSince = undefined;
    const said = `${member} took over after ${durationText(at - (since ?? at))}`;
    this.say({ at, sign: 'promoting', text: said, more: text });
  }

  /** Logs that scaling has added or removed processes. */
  scaled(how: 'added' | 'removed', names: readonly string[], at = Date.now()): void {
    if (names.length === 0) return;
    for (const name of names) {
      this.#broken.delete(name);
      this.#roles.delete(name);
    }
    const [text, more] =
      names.length === 1
        ? [`${names.join()} was ${how}`, '']
        : [`${names.length} processes were ${how}`, names.join(', ')];
    this.say({ at, sign: 'yes', text, more });
  }

  virtualIp({ address, holder, nodes }: VirtualIp, at: number): void {
    const before = this.#holder;
    this.#holder = holder ?? before;
    if (holder === null || before === undefined || holder === before) return;
    const priority = nodes.find(({ name }) => name === holder)?.priority ?? 'unknown';
    const more = `${address} has left ${before}. Its new holder has priority ${priority}.`;
    this.say({ at, sign: 'promoting', text: `The virtual IP moved to ${holder}`, more });
  }

  part({ name, state, role }: Part, at = Date.now()): void {
    if (role === 'master' && this.#roles.get(name) === 'replica') {
      const text = `${name} is the new Redis master`;
      this.say({ at, sign: 'promoting', text, more: 'The Sentinels have elected it.' });
    }
    if (role !== '') this.#roles.set(name, role);
    if (state === 'dead' || state === 'frozen') this.#broken.add(name);
    if (state !== 'up' || !this.#broken.delete(name)) return;
    const isNoticed = (this.#lastAt.get('notice') ?? 0) >= (this.#waitingSince ?? 0);
    // The primary recovered before a failover started, so stop timing the write outage.
    if (role === 'primary' && !isNoticed) this.#waitingSince = undefined;
    const as = role === '' ? '' : ` as a ${role}`;
    this.say({ at, sign: 'yes', text: `${name} is back${as}`, more: '' });
  }
}

import { durationText } from '../../common/terminal/reports.ts';
import type { Fault, Part, Said, Step, VirtualIp } from '../protocol.ts';
import { FAULTS } from '../world/faults.ts';
import type { FailoverStep } from './steps.ts';

const KEPT = 40;

/** A sentence with its time, milliseconds since 1970. */
export type Entry = Said & { readonly at: number };

/** Puts what happens into sentences, and remembers what was broken. */
export class EventLog {
  readonly #tell: (entry: Entry) => void;
  readonly #said: Entry[] = [];
  readonly #broken = new Set<string>();
  #resumedAt = 0;
  /** When each step last happened. Each has its own time, since two may share a millisecond. */
  readonly #lastAt = new Map<Step, number>();
  /** Since when writes have to wait: the fault of the primary, or else the operator's notice. */
  #waitingSince: number | undefined;
  /** The last role of each part that had one. */
  readonly #roles = new Map<string, string>();
  /** The last nginx that held the virtual IP. */
  #holder: string | undefined;

  constructor(tell: (entry: Entry) => void) {
    this.#tell = tell;
  }

  get said(): readonly Entry[] {
    return this.#said;
  }

  /** What happened while nobody looked is not told. */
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
    // A primary that is stopped in order takes writes until another one is ready.
    if (role === 'primary' && fault !== 'delete') this.#waitingSince = at;
    const { sign, done } = FAULTS[fault];
    const more = role === 'primary' || role === 'master' ? `It was the ${role}.` : '';
    this.say({ at, sign, text: `${name} ${done}`, more });
  }

  /** Whether a step has yet to be told. */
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

  /** Processes were added or removed by scaling. */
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
    // The primary is back before a failover began.
    if (role === 'primary' && !isNoticed) this.#waitingSince = undefined;
    const as = role === '' ? '' : ` as a ${role}`;
    this.say({ at, sign: 'yes', text: `${name} is back${as}`, more: '' });
  }
}

import type { CodeOfLevel, EventCode } from './event-codes.ts';

/** The optional fields of an event. */
export interface EventDetails {
  /** The duration of the step that the event reports. */
  readonly durationMs?: number;
  /** The members that were fenced. */
  readonly members?: readonly string[];
}

/** An event, as shown in the status, the log and Kubernetes Events. */
export interface OperatorEvent extends EventDetails {
  /** The time of the event, in ISO 8601 format. */
  readonly at: string;
  /** Identifies the kind of event. It is stable across releases, unlike the text. */
  readonly code: EventCode;
  readonly text: string;
  /** The member that the event is about: the first one named in its text. */
  readonly member?: string;
  /** The event may need an administrator's attention. */
  readonly isWarning?: true;
}

/** How many events are kept. */
const KEPT = 100;

/** The operator's event log. Keeps the most recent events, and passes each to a listener. */
export class Journal {
  readonly #events: OperatorEvent[] = [];
  readonly #member: RegExp;
  readonly #listen: (event: OperatorEvent) => void;
  #lastText = '';

  /**
   * @param members the names of all members
   * @param listen called with each event
   */
  constructor(members: readonly string[], listen: (event: OperatorEvent) => void) {
    this.#member = new RegExp(`\\b(?:${members.join('|')})\\b`);
    this.#listen = listen;
  }

  /** The last events, oldest first. */
  get events(): readonly OperatorEvent[] {
    return this.#events;
  }

  /** Records an event. The same text twice in a row is recorded once. */
  note(code: CodeOfLevel<'info'>, text: string, details: EventDetails = {}): void {
    this.#add({ code, text, ...details });
  }

  /** Records an event that may need an administrator's attention. */
  warn(code: CodeOfLevel<'warning'>, text: string): void {
    this.#add({ code, text, isWarning: true });
  }

  #add({ durationMs, ...given }: Omit<OperatorEvent, 'at' | 'member'>): void {
    const { text } = given;
    if (text === this.#lastText) return;
    this.#lastText = text;
    const member = this.#member.exec(text)?.[0];
    const event: OperatorEvent = {
      at: new Date().toISOString(),
      ...given,
      ...(member === undefined ? {} : { member }),
      ...(durationMs === undefined ? {} : { durationMs: Math.round(durationMs) }),
    };
    this.#events.push(event);
    if (this.#events.length > KEPT) this.#events.shift();
    this.#listen(event);
  }
}

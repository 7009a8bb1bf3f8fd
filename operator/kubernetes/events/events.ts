import { randomUUID } from 'node:crypto';
import type { Api, Body } from '../../../common/kubernetes-client/api.ts';
import type { OperatorEvent } from '../../journal.ts';
import type { Clock } from '../../ports.ts';

/** The maximum length of an Event message in Kubernetes. */
const LONGEST = 1024;

/** An Event is sent after this delay, which is repeated during a change of the primary, ms. */
const DELAY_MS = 500;
const LONGEST_DELAY_MS = 5000;
/** Further Events are dropped while this many are waiting. */
const QUEUE_LIMIT = 200;

/** The label with an event's code, for `kubectl get events --selector`. */
export const CODE_LABEL = 'holdfast/code';

/** A pod that an event is about. */
export interface Subject {
  readonly name: string;
  readonly uid: string;
}

interface EventQueueOptions {
  readonly api: Api;
  /** The API path of the namespace's events: `…/NAMESPACE/events`. */
  readonly path: string;
  readonly clock: Clock;
  /** Whether writes are waiting for a new primary. */
  readonly isBusy: () => boolean;
}

/**
 * Publishes operator events as Kubernetes Events on pods, for `kubectl describe`. It sends one at a
 * time and waits for a failover to finish, because requests and TLS handshakes would compete with it.
 */
export class EventQueue {
  readonly #options: EventQueueOptions;
  readonly #queue: (readonly [OperatorEvent, Subject])[] = [];
  #isSending = false;

  constructor(options: EventQueueOptions) {
    this.#options = options;
  }

  add(event: OperatorEvent, subject: Subject): void {
    if (this.#queue.length < QUEUE_LIMIT) this.#queue.push([event, subject]);
    if (!this.#isSending) void this.#sendSoon();
  }

  /** Sends the waiting Events now. Never rejects. */
  async flush(): Promise<void> {
    const { api, path } = this.#options;
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift())
      await sendEvent(api, path, ...next);
  }

  async #sendSoon(): Promise<void> {
    const { clock, isBusy } = this.#options;
    this.#isSending = true;
    const latest = clock.now() + LONGEST_DELAY_MS;
    while (this.#queue.length > 0) {
      // The last delay leaves the CPU to the clients that reconnect.
      let wasBusy: boolean;
      do {
        wasBusy = isBusy();
        await clock.sleep(DELAY_MS);
      } while ((wasBusy || isBusy()) && clock.now() < latest);
      await this.flush();
    }
    this.#isSending = false;
  }
}

/** Failures are ignored, because the operator's log has the same information. */
export async function sendEvent(
  api: Api,
  path: string,
  { at, code, text, isWarning }: OperatorEvent,
  { name, uid }: Subject,
): Promise<void> {
  const time = `${at.slice(0, 19)}Z`;
  const namespace = path.split('/').at(-2);
  const body: Body = {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name: `${name}.${randomUUID().slice(0, 13)}`, labels: { [CODE_LABEL]: code } },
    involvedObject: { apiVersion: 'v1', kind: 'Pod', name, namespace, uid },
    reason: 'Operator',
    message: text.slice(0, LONGEST),
    type: isWarning === true ? 'Warning' : 'Normal',
    source: { component: 'holdfast-operator' },
    reportingComponent: 'holdfast-operator',
    firstTimestamp: time,
    lastTimestamp: time,
    count: 1,
  };
  await api.call({ verb: 'create', path, body }).catch(() => undefined);
}

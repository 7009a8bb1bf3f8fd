import { isDeepStrictEqual } from 'node:util';
import {
  API_GROUP,
  API_VERSION,
  CONTROLLER,
  RESOURCE_KIND,
  resourcePath,
} from '../../../common/deployment/custom-resource.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { primaryEvents, statusEvents, type ResourceEvent } from './events.ts';
import type { Resource, Status } from './resource.ts';
import { onlyExtendsRange, primariesOf, statusOf, type Findings } from './status.ts';

/** The end of the restorable range moves with every upload, and is written at most this often. */
const RANGE_MS = 60_000;
/** The maximum length of an Event's message. */
const MESSAGE_LENGTH = 1024;

/** Writes a resource's status and its Events. */
export class Reporter {
  readonly #kube: Kube;
  readonly #log: (text: string) => void;
  #primaries: Map<string, string> | undefined;
  #writtenAt = -Infinity;

  constructor(kube: Kube, log: (text: string) => void) {
    this.#kube = kube;
    this.#log = log;
  }

  /**
   * Events follow the status that they describe, so a failed write does not repeat them.
   * @throws ApiError if the resource has changed meanwhile, so a status never describes another spec
   */
  async report(resource: Resource, findings: Findings): Promise<Status> {
    const { namespace } = this.#kube;
    const now = new Date().toISOString().replace(/\.\d+/, '');
    const [last, status] = [resource.status ?? {}, statusOf(resource, findings, now)];
    const canWait =
      onlyExtendsRange(last, status) && performance.now() - this.#writtenAt < RANGE_MS;
    if (!canWait && !isDeepStrictEqual(last, status)) {
      const path = `${resourcePath(namespace)}/status`;
      await this.#kube.call({ verb: 'update', path, body: { ...resource, status } });
      this.#writtenAt = performance.now();
    }
    const known = this.#primaries ?? new Map(last.primary ? [[namespace, last.primary]] : []);
    const primaries = primariesOf(findings);
    this.#primaries = new Map([...known, ...primaries]);
    for (const event of [...primaryEvents(known, primaries), ...statusEvents(last, status)])
      await this.#send(resource, event, now);
    return status;
  }

  async #send({ metadata }: Resource, event: ResourceEvent, now: string): Promise<void> {
    const { name, namespace, uid } = metadata;
    const apiVersion = `${API_GROUP}/${API_VERSION}`;
    const body = {
      ...event,
      // kubectl lists the events of one second by name.
      metadata: { generateName: `${name}.${Date.now().toString(16)}-` },
      involvedObject: { apiVersion, kind: RESOURCE_KIND, name, namespace, uid },
      message: event.message.replaceAll('\n', '; ').slice(0, MESSAGE_LENGTH),
      source: { component: CONTROLLER },
      reportingComponent: CONTROLLER,
      firstTimestamp: now,
      lastTimestamp: now,
      count: 1,
    };
    await this.#kube
      .call({ verb: 'create', path: this.#kube.paths.events(), body })
      .catch(({ message }: Error) => this.#log(`The event ${event.reason} is lost: ${message}`));
  }
}

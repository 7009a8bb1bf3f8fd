import { randomUUID } from 'node:crypto';
import type { Api, Body } from '../../common/kubernetes-client/api.ts';
import type { OperatorEvent } from '../journal.ts';

/** The maximum length of an Event message in Kubernetes. */
const LONGEST = 1024;

/** The label with an event's code, for `kubectl get events --selector`. */
export const CODE_LABEL = 'holdfast/code';

/** A pod that an event is about. */
export interface Subject {
  readonly name: string;
  readonly uid: string;
}

/**
 * Publishes an operator event as a Kubernetes Event on a pod, for `kubectl describe`. Failures are
 * ignored, because the operator's log has the same information.
 * @param path the API path of the namespace's events: `…/NAMESPACE/events`
 */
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

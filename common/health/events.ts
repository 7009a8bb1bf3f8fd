/** The events of self-tests, which the supervisor records locally, and the operator on Kubernetes. */
export const HEALTH_EVENTS = {
  PROCESS_IMPAIRED: 'A running process fails its self-test. The text gives the cause.',
  PROCESS_RECOVERED: 'A process passes its self-test again.',
  PROCESS_WITHDRAWN: 'A process that cannot serve has left service, because another one can.',
  PROCESS_RETURNED: 'A withdrawn process is back in service.',
} as const;

export type HealthEventCode = keyof typeof HEALTH_EVENTS;

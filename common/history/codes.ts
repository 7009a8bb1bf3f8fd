/** The stable codes of the events that only the history has. */
export const HISTORY_EVENTS = {
  FAILOVER: 'A primary that had failed, or was about to be stopped, was replaced.',
  SWITCHOVER: 'The primary was changed on request.',
  COLD_START: 'A primary was promoted after all members had been down.',
  REDIS_MASTER_CHANGED: 'The Sentinels report another Redis master, or the first one.',
  HISTORY_DAMAGED: 'Damaged entries of the history were discarded.',
  OPERATOR_LEADING: 'Kubernetes: an operator has become the leader.',
  POD_CREATED: 'Kubernetes: a pod was created, perhaps to replace another.',
  POD_READY: 'Kubernetes: a pod has become ready.',
  POD_NOT_READY: 'Kubernetes: a pod is no longer ready.',
  POD_DELETED: 'Kubernetes: a pod is terminating.',
  CONTAINER_EXITED: 'Kubernetes: a container exited or was killed. The text gives the reason.',
} as const;

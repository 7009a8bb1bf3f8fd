import { HEALTH_EVENTS } from '../../../common/health/events.ts';

/** The stable codes of the local supervisor's events. A code never changes its meaning. */
export const SUPERVISOR_EVENTS = {
  PROCESS_EXITED: 'A process exited or was killed. It is restarted, with exponential backoff.',
  PROCESS_RESTART_REQUESTED: 'mysqld exited to be restarted, as it does after a CLONE.',
  PROCESS_RESTARTED: 'A restarted process is responding again.',
  PROCESS_START_FAILED: 'A process could not be started.',
  PROCESS_UNRESPONSIVE: 'A process stopped responding to health checks and is killed.',
  PROCESS_STOP_SLOW: 'A MySQL member takes long to shut down, but makes progress.',
  PROCESS_STOP_TIMEOUT: 'A process did not shut down cleanly and was killed.',
  ...HEALTH_EVENTS,
  PROCESS_REPAIRED:
    'A running process got its deleted files or its Redis role back, or was restarted to repair it.',
  PROCESS_REPAIR_FAILED: 'A running process could not be repaired or withdrawn. That is retried.',
  DATA_PREPARED: "A member's data directory was initialized or cleaned up before a start.",
  MEMBER_REPAIR: 'A member that cannot start is being diagnosed or repaired.',
  FILE_WRITE_FAILED: 'The supervisor cannot write a log or its state file.',
  SCHEMA_MIGRATION: "Progress or failure of the service's schema migration.",
  DASHBOARD_FAILED: 'The dashboard crashed and is restarted.',
  CONFIG_RELOAD: 'Progress of `holdfast reload`.',
  MAINTENANCE: 'Progress of a maintenance operation, such as a password rotation.',
  SCALE: 'Progress of a change in the number of processes.',
  CERTIFICATE_RENEWED: 'nginx now serves a new HTTPS certificate.',
  CERTIFICATE_REJECTED:
    'The HTTPS certificate files are not usable. nginx keeps the previous certificate.',
  STACK_READY: 'The first write succeeded.',
  STACK_STOPPING: 'The stack is shutting down.',
} as const;

export type SupervisorEventCode = keyof typeof SUPERVISOR_EVENTS;

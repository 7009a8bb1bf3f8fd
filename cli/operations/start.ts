import { start as startStack } from '../../platform/local/commands/start.ts';
import { DASHBOARD_WORKER } from '../dashboard/workers.ts';

/** `holdfast start`: starts the local stack and its dashboard. */
export const start = (options: {
  readonly data: string;
  readonly links?: boolean;
}): Promise<number> => startStack({ ...options, dashboard: DASHBOARD_WORKER });

import type { Part } from '../protocol.ts';

export const part = (name: string, role: string | null = null, state = 'running'): Part => ({
  name,
  role,
  state,
  level: state === 'running' ? 'healthy' : 'critical',
});

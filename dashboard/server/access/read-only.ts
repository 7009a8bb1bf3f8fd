import type { Platform } from '../platforms/platform.ts';

/** The response of a read-only dashboard to everything but its known reads. */
export const READ_ONLY =
  'This dashboard is read-only. It accepts no commands, and changes nothing in the installation.';

const refuse = (): Promise<never> => Promise.reject(new Error(READ_ONLY));

/**
 * Returns an adapter that can only observe. It copies each method by name, so that a method added
 * later is not passed through unnoticed.
 */
export function readOnly(platform: Platform): Platform {
  const { where, observe, events, gateway, details } = platform;
  const reads = { where, observe, events, gateway, details };
  return { ...reads, faults: [], hint: '', strike: refuse, bringBack: refuse };
}

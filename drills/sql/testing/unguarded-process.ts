import { plantMutant } from '../../../testing/simulation/mutate.ts';
import { GUARDS } from './guards.ts';

/* Preload this file with `NODE_OPTIONS=--import=…` to remove the guard that REMOVED_GUARD names. */

plantMutant(GUARDS[process.env['REMOVED_GUARD'] ?? ''] ?? []);

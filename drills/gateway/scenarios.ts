import { DRILL_LOAD } from '../api/load/load.ts';
import { fleetDrills } from '../fleet/scenarios.ts';
import type { DrillSpec } from '../scenario.ts';
import { installDjango, startDjango } from './applications/django.ts';
import { VISITORS } from './applications/visitors.ts';
import { findWordpress, startWordpress } from './applications/wordpress.ts';
import { installDrivers } from './drivers/install.ts';
import { startDrivers } from './drivers/workload.ts';
import { EVERY_FAULT, FIVE_KILLS, inSequence, LOCAL_FLEET, type NamedFault } from './faults.ts';

/**
 * Returns the options that the gateway drills below share. `drill all` skips these drills, because
 * they require extra toolchains.
 * @param writers the number of writing clients, for display in the dashboard
 */
const shared = (writers: number): Partial<DrillSpec> => ({
  onlyByName: true,
  needs: 'links',
  load: { ...DRILL_LOAD, writers, readers: 0, contenders: 0 },
  bounds: { healMs: 60_000 },
});

/**
 * Injects the faults in order, but stops once a client request fails. The cause of the failure is
 * then near the end of the stack's logs.
 */
function untilFailure(
  start: NonNullable<DrillSpec['clients']>,
  faults: readonly NamedFault[],
): Pick<DrillSpec, 'clients' | 'fault'> {
  let hasFailed = false;
  return {
    clients: (stage, { write, onEnd }) => {
      hasFailed = false;
      return start(stage, {
        write,
        onEnd: (request) => {
          hasFailed ||= request.failure !== null;
          onEnd(request);
        },
      });
    },
    fault: inSequence(faults, () => hasFailed),
  };
}

/** Drills in which ordinary MySQL clients, with no holdfast-specific code, use the gateway. */
export const GATEWAY: readonly DrillSpec[] = [
  ...fleetDrills(LOCAL_FLEET),
  {
    ...shared(5),
    name: 'gateway-drivers',
    says: 'five MySQL drivers use the gateway through 18 faults of the primary',
    prepare: async (stage) => void (await installDrivers(stage)),
    ...untilFailure(startDrivers, EVERY_FAULT),
  },
  {
    ...shared(VISITORS),
    name: 'gateway-django',
    says: 'the Django example is migrated through the gateway, and writes through five kills',
    prepare: async (stage) => void (await installDjango(stage)),
    ...untilFailure(startDjango, FIVE_KILLS),
  },
  {
    ...shared(VISITORS),
    name: 'gateway-wordpress',
    says: 'WordPress is installed through the gateway, and publishes posts through five kills',
    prepare: async () => void (await findWordpress()),
    ...untilFailure(startWordpress, FIVE_KILLS),
  },
];

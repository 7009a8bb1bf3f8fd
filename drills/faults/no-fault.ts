import type { DrillContext, DrillSpec } from '../scenario.ts';
import { inSteps } from './steps.ts';

/** The baseline drill of both platforms. */
export const NO_FAULT: Pick<DrillSpec<DrillContext>, 'name' | 'says' | 'fault'> = {
  name: 'no-fault',
  says: 'load without a fault: the baseline for the other drills',
  fault: inSteps<DrillContext>(async (_stage, steps) => {
    await steps.lasted(5000);
    steps.saw('No fault was injected.');
  }),
};

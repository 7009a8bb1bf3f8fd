import type { Fault } from '../scenario.ts';
import { workingGateways } from './available-gateways.ts';
import { describePart, type GeneratedFault } from './fault-parts.ts';
import { generateFault, type Abilities } from './generate.ts';
import { LOCAL_KINDS, type FaultGenerator } from './schedule.ts';

const scripted: FaultGenerator = (random) => random.pick(LOCAL_KINDS)(random);

/** The kinds of faults from which a seed selects on a local stack. */
export function kindsFor(
  sqlOnly: boolean,
  abilities: Abilities,
  inject: (fault: GeneratedFault) => Fault,
): readonly FaultGenerator[] {
  const generated: FaultGenerator = (random) => {
    const fault = generateFault(random, abilities);
    const { isTruncating } = fault;
    return {
      name:
        fault.parts.map((part) => describePart(part)).join(', then ') +
        (isTruncating ? ', with TRUNCATE' : ''),
      fault: inject(fault),
      failures: 'any',
      countsAs: fault.parts.map(({ kind }) => kind),
      working: workingGateways(fault.parts),
      isTruncating,
    };
  };
  return sqlOnly ? [generated] : [generated, generated, scripted];
}

import type { Fault } from '../../scenario.ts';
import { describePart } from '../fault-parts.ts';
import type { Abilities } from '../generate.ts';
import { inject, type Injectors } from '../inject.ts';
import type { FaultGenerator } from '../schedule.ts';
import { generateSiteFault, workingGatewaysOf } from './generate.ts';
import { gatewayAt, type Sites } from './sites.ts';

interface Options extends Pick<Injectors, 'onUnusedRule' | 'untilWriting'> {
  readonly abilities: Abilities;
  /** How long a switch may take to finish after a fault. */
  readonly healMs: number;
}

/** Applies generated faults to the sites, in the roles that they have when each is generated. */
export const siteFaults =
  (sites: Sites, { abilities, healMs, onUnusedRule, untilWriting }: Options): FaultGenerator =>
  (random) => {
    const generated = generateSiteFault(random, abilities);
    const { site: role, parts, isTruncating } = generated;
    const site = role === 'reader' ? sites.all[0] : sites[role ?? 'writable'];
    const gateways = workingGatewaysOf(generated);
    const working = (['writable', 'standby'] as const).flatMap((one) =>
      gateways[one].map((gateway) => gatewayAt(sites[one], gateway)),
    );
    const { network, diskFaults } = site;
    const injectors = {
      network,
      diskFaults,
      sites,
      onUnusedRule,
      untilWriting: () => untilWriting(working),
    };
    const fault: Fault = async () => {
      const record = await inject(generated, injectors)(site);
      if (parts[0]?.kind !== 'site switch') return record;
      const repeats = (await sites.finishSwitch(healMs)).map(
        (why) => `The switch was repeated: ${why}`,
      );
      return { ...record, evidence: [...record.evidence, ...repeats] };
    };
    const texts = parts.map((part) => describePart(part, (name) => `${site.name}/${name}`));
    return {
      name: `${sites.writable.name} is writable, ${texts.join(', then ')}${isTruncating ? ', with TRUNCATE' : ''}`,
      fault,
      failures: 'any',
      countsAs: [
        ...parts.map(({ kind }) => kind),
        ...(role === undefined
          ? []
          : [`(faults of the ${role === 'reader' ? role : `${role} site`})`]),
      ],
      working,
      isTruncating,
    };
  };

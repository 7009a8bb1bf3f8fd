import { weighted, type Random } from '../../random.ts';
import { workingGateways } from '../available-gateways.ts';
import { GATEWAYS, READER, type GeneratedFault, type Part, type Role } from '../fault-parts.ts';
import { generateFault, type Abilities } from '../generate.ts';

/** A fault of two sites. It names them by their roles at the start of the round. */
export interface SiteFault extends GeneratedFault {
  /** The site whose processes fail, if any do. */
  readonly site: 'writable' | 'standby' | 'reader' | undefined;
}

const isFailure = ({ kind }: Part): boolean => kind !== 'switchover' && kind !== 're-seed';

function anyLinkParts(random: Random): readonly Part[] {
  const direction = random.pick(['both ways', 'both ways', 'inbound', 'outbound'] as const);
  const [cut, reset] = [{ kind: 'link cut', direction }, { kind: 'link reset' }] as const;
  return random.pick([[cut], [reset], [cut, reset]]);
}

/** Generates a failure of a site, the link or the reader, a planned switch, or a failure during one. */
export function generateSiteFault(random: Random, abilities: Abilities): SiteFault {
  const fault = generateFault(random, abilities);
  const failures = fault.parts.filter(isFailure);
  const reader: Part = { kind: random.pick(['kill', 'pause'] as const), victims: [READER] };
  const { site, parts } = random.pick(
    weighted<Pick<SiteFault, 'site' | 'parts'>>([
      [{ site: 'writable', parts: fault.parts }, 3],
      [{ site: 'standby', parts: failures }, 3],
      [{ site: 'reader', parts: [reader] }, 2],
      [{ site: undefined, parts: anyLinkParts(random) }, 2],
      [{ site: undefined, parts: [] }, 2],
    ]),
  );
  if (parts.length > 0 && random.chance(0.75)) return { ...fault, site, parts };
  return { ...fault, site, parts: [{ kind: 'site switch' }, ...parts.filter(isFailure)] };
}

/** Lists each site's gateways through which writes must resume while a fault lasts. */
export function workingGatewaysOf({
  site,
  parts,
}: SiteFault): Record<'writable' | 'standby', readonly Role[]> {
  const failures = parts.filter(({ kind }) => kind !== 'site switch');
  if (site === 'reader' || failures.length === 0) return { writable: GATEWAYS, standby: GATEWAYS };
  // An interrupted switch may leave no site writable until the failure ends.
  if (failures.length < parts.length) return { writable: [], standby: [] };
  if (site !== 'writable') return { writable: GATEWAYS, standby: [] };
  // The standby's sessions can land on either gateway of the writable site.
  const writable = workingGateways(parts);
  return { writable, standby: writable.length === GATEWAYS.length ? GATEWAYS : [] };
}

import {
  canBeCut,
  isRunning,
  type Fault,
  type Part,
  type Scenario,
  type VirtualIp,
} from '../protocol.ts';

/** A fault to inject into a component. */
export interface Action {
  readonly part: string;
  readonly fault: Fault;
}

interface Circumstances {
  /** The faults that the platform supports. */
  readonly faults: readonly Fault[];
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  readonly virtualIp?: VirtualIp | null;
}

/**
 * Selects the faults that a scenario injects.
 * @param parts the components in their current state
 * @returns the faults, or a message for the user if there is no suitable target
 */
export function actionsOf(
  scenario: Scenario,
  parts: readonly Part[],
  { faults, random, virtualIp = null }: Circumstances,
): readonly Action[] | string {
  const up = parts.filter(isRunning);
  const nameOf = (role: string): string | undefined => up.find((part) => part.role === role)?.name;
  const primary = nameOf('primary');
  const master = nameOf('master');
  const noPrimary = 'There is no primary now. Wait until one has taken over.';
  const noMaster = 'There is no Redis master now. Wait until one is elected.';
  switch (scenario) {
    case 'primary-kill':
    case 'primary-freeze': {
      const fault = scenario === 'primary-kill' ? 'kill' : 'freeze';
      return primary === undefined ? noPrimary : [{ part: primary, fault }];
    }
    case 'master-kill':
      return master === undefined ? noMaster : [{ part: master, fault: 'kill' }];
    case 'edge-pause':
      return pauseOfHolder(virtualIp, up);
    case 'one-of-everything': {
      const [edge, web] = ['nginx-', 'web-'].map(
        (kind) => up.findLast(({ name }) => name.startsWith(kind))?.name,
      );
      const victims = [edge, web, master, primary].filter((name) => name !== undefined);
      return victims.length < 4
        ? 'A component is still down. Wait until all have recovered.'
        : victims.map((part) => ({ part, fault: 'kill' }));
    }
    case 'surprise': {
      const any = <T>(list: readonly T[]): T | undefined =>
        list[Math.floor(random() * list.length)];
      const part = any(up)?.name;
      const fault = any(faults.filter((one) => one !== 'cut' || canBeCut(part ?? '')));
      return part === undefined || fault === undefined
        ? 'No component is running, so no fault can be injected.'
        : [{ part, fault }];
    }
    default:
      return scenario satisfies never;
  }
}

function pauseOfHolder(
  virtualIp: VirtualIp | null,
  up: readonly Part[],
): readonly Action[] | string {
  if (virtualIp === null) return 'There is no virtual IP. Set edge.virtualIp.enabled to true.';
  const edges = up.map(({ name }) => name).filter((name) => name.startsWith('nginx-'));
  const part = edges.find((name) => name === virtualIp.holder);
  if (part === undefined)
    return 'No nginx holds the virtual IP now. Wait until one has taken over.';
  return edges.length < 2
    ? 'No other nginx could take over the virtual IP. Resume the paused one first.'
    : [{ part, fault: 'pause' }];
}

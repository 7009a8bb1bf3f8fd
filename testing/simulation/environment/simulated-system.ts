import { Random } from '../../../drills/random.ts';
import { SafetyChecks } from '../checks.ts';
import type { ModelMember, SimulatedSystem } from '../model.ts';
import { SimulatedMember } from '../mysql/member.ts';
import { Lease } from './lease.ts';
import { N, Network } from './network.ts';
import { Timeline } from './timeline.ts';

/**
 * Receives a simulation log line: its simulated time in ms, its source, its text, and for an
 * operator's event also its code.
 */
export type Tell = (at: number, who: string, what: string, code?: string) => void;

/** The options of {@link newSystem}. */
interface Given extends Pick<SimulatedSystem, 'initialized' | 'watchStatement'> {
  readonly seed: number;
  readonly hasLease: boolean;
  readonly tell?: Tell | undefined;
  readonly ChecksOf?: typeof SafetyChecks;
  /** Two sites share a timeline, and differ in `site`. */
  readonly timeline?: Timeline;
  readonly site?: number;
}

/** Creates a simulated system whose members have not started yet. */
export function newSystem({
  seed,
  hasLease,
  tell,
  ChecksOf = SafetyChecks,
  initialized,
  watchStatement,
  timeline = new Timeline(),
  site = 0,
}: Given): SimulatedSystem {
  const random = new Random(seed, 2 + 10 * site);
  const members: ModelMember[] = [];
  const addresses = Array.from({ length: N }, (_, index) => ({
    name: `mysql-${index}`,
    host: `mysql-${index}.test`,
    port: 3306,
    adminPort: 33062,
  }));
  const system: SimulatedSystem = {
    firstMember: site * N,
    timeline,
    random,
    members,
    addresses,
    initialized,
    watchStatement,
    lease: new Lease(hasLease),
    network: new Network(timeline, random),
    checks: new ChecksOf({ timeline, members, addresses }),
    history: tell && { note: (...line) => tell(timeline.now, ...line) },
  };
  for (let index = 0; index < N; index += 1) members.push(new SimulatedMember(system, index));
  return system;
}

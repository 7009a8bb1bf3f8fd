import { SelfTestRoutes } from '../common/health/self-test-routes.ts';
import type { SelfReport, Verdict } from '../common/health/self-test.ts';
import { unreachablePrimary } from '../mysql-client/reachability.ts';
import type { Topology } from '../mysql-client/topology.ts';
import { LIST_ACCOUNTS } from './procedures/lists.ts';

const READ_MS = 2000;
/**
 * When a withdrawn gateway has reached no primary for this long, it closes its idle connections, so
 * that pools reconnect to another gateway. By then, the others have ended its sessions (`lease.ts`).
 */
const GIVE_UP_MS = 5000;

export interface SelfTestDependencies {
  readonly topologies: () => readonly Topology[];
  /** The current MySQL password for shard 0. */
  readonly password: () => string;
  /** Called with each verdict on whether new clients should come to this gateway. */
  readonly setInService: (isInService: boolean) => void;
  readonly closeIdleClients: () => void;
}

/** Reads from each shard's primary, with one of the procedures that sessions depend on. */
async function read(topologies: readonly Topology[]): Promise<void> {
  const problem = unreachablePrimary(topologies);
  if (problem !== undefined) throw new Error(`it ${problem}`);
  for (const topology of topologies)
    await topology.primary()?.pool.run(`CALL ${LIST_ACCOUNTS}()`, [], { deadlineMs: READ_MS });
}

/** Creates the gateway's self-test routes. */
export function selfTestRoutes(dependencies: SelfTestDependencies): SelfTestRoutes {
  const { topologies, password, setInService, closeIdleClients } = dependencies;
  const report = (): SelfReport => {
    const problem = unreachablePrimary(topologies());
    return problem === undefined ? { canServe: true } : { canServe: false, problem };
  };
  let cutOffSince: number | undefined;
  const onVerdict = (verdict: Verdict): void => {
    setInService(verdict === 'return');
    const isCutOff = verdict === 'withdraw' && !topologies().some((one) => one.primary());
    cutOffSince = isCutOff ? (cutOffSince ?? performance.now()) : undefined;
    if (performance.now() - (cutOffSince ?? Infinity) >= GIVE_UP_MS) closeIdleClients();
  };
  return new SelfTestRoutes({ report, read: () => read(topologies()), password, onVerdict });
}

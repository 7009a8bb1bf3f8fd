import { SelfTestRoutes } from '../common/health/self-test-routes.ts';
import type { SelfReport, Verdict } from '../common/health/self-test.ts';
import { unreachablePrimary } from '../common/mysql-client/topology/reachability.ts';
import { LIST_ACCOUNTS } from './procedures/lists.ts';
import type { Context } from './session/context.ts';
import { everyTick } from './tick.ts';

const READ_MS = 2000;
/**
 * When a withdrawn gateway has had no confirmed primary for this long, it closes its idle connections, so
 * that pools reconnect to another gateway. By then, the others have ended its sessions (`lease.ts`).
 */
const GIVE_UP_MS = 5000;

/**
 * A gateway whose primary is unconfirmed for this long withdraws itself, unless it gets verdicts.
 * Whoever would send them is then on the other side of the partition.
 */
const ISOLATED_MS = 5000;

type TestedShard = Pick<Context, 'topology' | 'guard'>;

export interface SelfTestDependencies {
  readonly shards: () => readonly TestedShard[];
  /** The current MySQL password for shard 0. */
  readonly password: () => string;
  /** Called with each verdict on whether new clients should come to this gateway. */
  readonly setInService: (isInService: boolean) => void;
  readonly closeIdleClients: (which: 'writers' | 'all') => void;
}

const isUnconfirmed = ({ guard }: TestedShard): boolean => guard.unconfirmedMs > 0;

/** Why the gateway cannot serve a shard, worded to follow the gateway's name. */
function problemOf(shards: readonly TestedShard[]): string | undefined {
  const unreachable = unreachablePrimary(shards.map(({ topology }) => topology));
  const shard = shards.findIndex(isUnconfirmed);
  if (unreachable !== undefined || shard < 0) return unreachable;
  const which = shards.length === 1 ? '' : ` of shard ${shard}`;
  return `reaches no replica that confirms the MySQL primary${which}`;
}

/** Reads from each shard's primary or standby, with one of the procedures that sessions depend on. */
async function read(shards: readonly TestedShard[]): Promise<void> {
  const problem = problemOf(shards);
  if (problem !== undefined) throw new Error(`it ${problem}`);
  for (const { topology } of shards)
    await (topology.primary() ?? topology.standbys()[0])?.pool.run(`CALL ${LIST_ACCOUNTS}()`, [], {
      deadlineMs: READ_MS,
    });
}

/** Creates the gateway's self-test routes. */
export function selfTestRoutes(dependencies: SelfTestDependencies): SelfTestRoutes {
  const { shards, password, setInService, closeIdleClients } = dependencies;
  const report = (): SelfReport => {
    const problem = problemOf(shards());
    return problem === undefined ? { canServe: true } : { canServe: false, problem };
  };
  const servesNoShard = (): boolean => shards().every((one) => problemOf([one]) !== undefined);
  let cutOffSince: number | undefined;
  const onVerdict = (verdict: Verdict): void => {
    setInService(verdict === 'return');
    const isCutOff = verdict === 'withdraw' && servesNoShard();
    cutOffSince = isCutOff ? (cutOffSince ?? performance.now()) : undefined;
    if (performance.now() - (cutOffSince ?? Infinity) < GIVE_UP_MS) return;
    // The read port may use an unconfirmed primary.
    closeIdleClients(shards().some(isUnconfirmed) ? 'writers' : 'all');
  };
  const routes = new SelfTestRoutes({ report, read: () => read(shards()), password, onVerdict });
  everyTick(() => {
    const isIsolated =
      shards().some(({ guard }) => guard.unconfirmedMs >= ISOLATED_MS) && servesNoShard();
    routes.decideAlone(isIsolated ? 'withdraw' : 'return');
  });
  return routes;
}

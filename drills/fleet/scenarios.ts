import { DRILL_LOAD } from '../api/load/load.ts';
import { epochOf } from '../faults/failovers.ts';
import { Steps } from '../faults/steps.ts';
import type { Clients, FaultRecord, Fault, DrillContext, DrillSpec } from '../scenario.ts';
import type { FleetClient } from './client.ts';
import type { Host } from './connections.ts';
import { describeSessions } from './database.ts';
import { CONNECTIONS, Fleet } from './fleet.ts';
import { SHARED_COUNTER } from './tally.ts';

/**
 * The indexes of the gateway that the gateway-lost drill makes unresponsive, and of one that keeps
 * working.
 */
export const LOST = 0;
export const SURVIVOR = 1;

const HEAL_MS = 120_000;
const IN_TRANSACTION = 200;
const LOCKED_ROWS = 8;
const INCREMENTERS = 3;
/**
 * How long the drill keeps a gateway unresponsive. This is longer than the deadline for releasing
 * the row locks of that gateway's sessions.
 */
const SILENT_MS = 15_000;

/**
 * The operations that differ between a local stack and Kubernetes, for the drills with many SQL
 * clients.
 */
export interface FleetPlatform<S extends DrillContext> {
  readonly host: (stage: S) => Promise<Host>;
  readonly killPrimary: Fault<S>;
  readonly prepareLoss?: (stage: S) => Promise<void>;
  /** Silences the gateway {@link LOST} without closing its sockets, until `meanwhile` settles. */
  readonly silence: (stage: S, steps: Steps, meanwhile: () => Promise<void>) => Promise<void>;
}

/**
 * Adds a check that exactly `count` failovers happened. The check runs at the end of the drill, so
 * that it also catches an extra failover caused by the gateway moving its sessions to the new
 * primary.
 */
const expectingFailovers = (
  stage: DrillContext,
  fleet: Fleet,
  before: number,
  count: number,
): Clients => ({
  stop: fleet.stop,
  inspect: async () => {
    const { evidence, complaints, ...rest } = await fleet.inspect();
    const after = await epochOf(stage);
    const seen = `Failovers: ${after - before} (the epoch went from ${before} to ${after}).`;
    return after - before === count
      ? { ...rest, evidence: [...evidence, seen], complaints }
      : { ...rest, evidence, complaints: [...complaints, `${seen} Expected: ${count}.`] };
  },
});

/**
 * Returns the options shared by the drills with many SQL clients.
 * @param writers the number of writing clients, for display in the dashboard
 */
const shared = (writers: number): Pick<DrillSpec, 'hasFleet' | 'onlyByName' | 'load'> => ({
  hasFleet: true,
  onlyByName: true,
  load: { ...DRILL_LOAD, writers, readers: 0, contenders: 0 },
});

const manyConnections = <S extends DrillContext>(platform: FleetPlatform<S>): DrillSpec<S> => ({
  ...shared(CONNECTIONS),
  name: 'gateway-fleet',
  says: 'kill -9 of the primary while 1,000 SQL clients use the gateway, 200 of them in a transaction',
  bounds: { aborts: IN_TRANSACTION / 10, healMs: HEAL_MS },
  clients: async (stage, reports) => {
    const epoch = await epochOf(stage);
    const fleet = await Fleet.start(stage, reports, {
      host: await platform.host(stage),
      pooled: CONNECTIONS - IN_TRANSACTION,
      inTransaction: IN_TRANSACTION,
    });
    return expectingFailovers(stage, fleet, epoch, 1);
  },
  fault: async (stage) => {
    const sessions = await describeSessions(stage);
    const damage = await platform.killPrimary(stage);
    return { ...damage, evidence: [sessions, ...damage.evidence] };
  },
});

async function loseGateway<S extends DrillContext>(
  stage: S,
  fleet: Fleet,
  { silence }: FleetPlatform<S>,
): Promise<FaultRecord> {
  const connect = (name: string, length: number, gateway: number): Promise<FleetClient[]> =>
    Promise.all(Array.from({ length }, (_, index) => fleet.connect(`${name}-${index}`, gateway)));
  const holders = await connect('holder', LOCKED_ROWS, LOST);
  const waiters = await connect('waiter', LOCKED_ROWS + 1, SURVIVOR);
  // These clients continuously increment one row, so that the row is almost certainly locked when
  // their gateway stops responding. Even an autocommit statement can leave the row locked, because
  // the gateway wraps the statement in a transaction.
  for (const client of await connect('incrementer', INCREMENTERS, LOST))
    fleet.repeat(client, () => client.increment(), 0);
  const commits = await Promise.all(holders.map((client, index) => client.begin(index + 1)));
  const sessions = await describeSessions(stage);

  const steps = new Steps(stage);
  let lockedMs = 0;
  let inFlight: readonly Promise<boolean>[] = [];
  fleet.expectLossOf(LOST);
  await silence(stage, steps, async () => {
    // Half of the lock holders try to commit while the gateway is unresponsive, the rest afterward.
    inFlight = commits.splice(LOCKED_ROWS / 2).map((commit) => commit());
    const results = await Promise.all(
      waiters.map(async (client, counter) =>
        counter === SHARED_COUNTER ? client.increment() : (await client.begin(counter))(),
      ),
    );
    lockedMs = stage.now() - steps.startedMs;
    const written = `${results.filter(Boolean).length} of ${waiters.length} locked rows were written through gateway-${SURVIVOR}`;
    if (results.includes(false))
      throw new Error(`After ${Math.round(lockedMs)} ms, only ${written}.`);
    steps.saw(`${written}.`);
    await steps.lasted(SILENT_MS);
  });
  await Promise.all([...inFlight, ...commits.map((commit) => commit())]);
  await stage.stack.waitForHealth(HEAL_MS, stage.signal);
  await fleet.connect('returned', LOST);
  steps.saw(`gateway-${LOST} accepted a new client.`);
  const damage = steps.damage();
  return { ...damage, evidence: [sessions, ...damage.evidence], lockedMs };
}

function lostGateway<S extends DrillContext>(platform: FleetPlatform<S>): DrillSpec<S> {
  const pooled = 20;
  let fleet: Fleet;
  return {
    ...shared(pooled),
    name: 'gateway-lost',
    says: 'a gateway falls silent while its sessions hold row locks, and returns after 15 s',
    bounds: { lockedMs: 10_000, healMs: HEAL_MS },
    ...(platform.prepareLoss && { prepare: platform.prepareLoss }),
    clients: async (stage, reports) => {
      const epoch = await epochOf(stage);
      fleet = await Fleet.start(stage, reports, {
        host: await platform.host(stage),
        pooled: stage.own?.isProduction === true ? CONNECTIONS : pooled,
      });
      return expectingFailovers(stage, fleet, epoch, 0);
    },
    fault: (stage) => loseGateway(stage, fleet, platform),
  };
}

/** The drills with SQL clients that run on both platforms. */
export const fleetDrills = <S extends DrillContext>(
  platform: FleetPlatform<S>,
): readonly DrillSpec<S>[] => [manyConnections(platform), lostGateway(platform)];

import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import type { Expiry } from '../common/expiry/expiry.ts';
import { count, subtract } from '../common/gtid/set.ts';
import { comparisonGauges, type ComparisonView } from './compare/view.ts';
import { decide } from './decide/decide.ts';
import type { Situation } from './decide/decision.ts';
import { highestRow } from './decide/epoch.ts';
import { keylessTablesOf } from './decide/keyless.ts';
import { responding, type ClusterObservation } from './decide/observation.ts';
import { lastPrimary, servingPrimary } from './decide/roles.ts';
import { BLOCKER_KINDS } from './diagnose/blockers.ts';
import type { Diagnosis } from './diagnose/diagnosis.ts';
import { errantOn } from './diagnose/errant.ts';
import { expectedFailoverSeconds } from './diagnose/failover-time.ts';
import { expiryGauges } from './expiry/metrics.ts';
import type { Tally } from './ports.ts';
import { decideAmongSites, isStandby } from './site/decide.ts';
import { siteGauges } from './site/metrics.ts';
import type { SiteView } from './view.ts';
import { volumeGauges } from './volumes/metrics.ts';
import { warmthGauges } from './warmth/metrics.ts';

const PREFIX = 'holdfast_operator_';

/**
 * The counter starts at 0 for each of these causes, so that `increase()` sees the first failover.
 */
const FAILOVER_CAUSES: readonly Situation[] = [
  'crashed',
  'stopping',
  'silent',
  'stalled',
  'last-copy',
  'no-primary',
  'half-done',
  'failing',
  'leaving',
];

/** The state from which the gauges are computed. */
export interface Snapshot {
  readonly observation: ClusterObservation;
  readonly diagnosis: Diagnosis;
  readonly leads: boolean;
  readonly paused: boolean;
  /** How long ago each member last responded, ms. */
  readonly lastContactMs: ReadonlyMap<string, number>;
  readonly expiries?: readonly Expiry[];
  readonly comparison?: ComparisonView;
  readonly site?: SiteView | undefined;
}

/** The operator's counters. `page` renders all metrics for Prometheus. */
export interface Metrics extends Tally {
  readonly registry: Registry;
  readonly page: () => Promise<string>;
}

/**
 * Creates the operator's Prometheus metrics.
 * @param snapshot returns the current cluster state; called for each scrape
 */
export function createMetrics(snapshot: () => Snapshot): Metrics {
  const registry = new Registry();
  const registers = [registry];
  const counter = (name: string, help: string, labelNames: readonly string[] = []): Counter =>
    new Counter({ name: PREFIX + name, help, labelNames: [...labelNames], registers });
  const failovers = counter(
    'failovers_total',
    'Unplanned changes of the primary (failovers), by cause',
    ['situation'],
  );
  for (const situation of FAILOVER_CAUSES) failovers.inc({ situation }, 0);
  const switchovers = counter('switchovers_total', 'Planned changes of the primary (switchovers)');
  const refusals = counter(
    'refusals_total',
    'Times that the operator refused an unsafe or impossible recovery, by cause',
    ['situation'],
  );
  const reseeds = counter(
    'reseeds_total',
    'Re-seeds: times that the data of a member was replaced with CLONE',
    ['member'],
  );
  const saved = counter(
    'errant_transactions_saved_total',
    'Errant transactions saved in binary logs before a re-seed',
    ['member'],
  );
  const differences = counter(
    'data_differences_total',
    "Times that a replica's rows were found to differ from the primary's",
  );
  const gap = new Histogram({
    name: `${PREFIX}write_gap_seconds`,
    help: 'Time from the last response of the old primary until the new primary accepts writes',
    buckets: [0.05, 0.1, 0.25, 0.5, 1, 2, 5, 10, 30],
    registers,
  });
  const fills = [
    clusterGauges,
    diagnosisGauges,
    syncGauges,
    repairGauges,
    tableGauges,
    expiryGauges,
    volumeGauges,
    warmthGauges,
    comparisonGauges,
    siteGauges,
  ].map((gauges) => gauges(registers));
  return {
    registry,
    failover: (situation) => failovers.inc({ situation }),
    switchover: () => switchovers.inc(),
    refusal: (situation) => refusals.inc({ situation }),
    reseed: (member) => reseeds.inc({ member }),
    difference: () => differences.inc(),
    errantSaved: (member, transactions) => saved.inc({ member }, transactions),
    writeGap: (ms) => gap.observe(ms / 1000),
    page: () => {
      const now = snapshot();
      for (const fill of fills) fill(now);
      return registry.metrics();
    },
  };
}

const gaugesIn =
  (registers: Registry[]) =>
  (name: string, help: string, labelNames: readonly string[] = []): Gauge =>
    new Gauge({ name: PREFIX + name, help, labelNames: [...labelNames], registers });

function clusterGauges(registers: Registry[]): (snapshot: Snapshot) => void {
  const gauge = gaugesIn(registers);
  const epoch = gauge('epoch', 'Epoch of the primary, which increases with every promotion');
  const acting = gauge(
    'acting',
    '1 while this operator is active (holds the locks of a quorum of members), 0 on standby',
  );
  const paused = gauge('paused', '1 while the operator is paused');
  const primary = gauge('primary', '1 for the member that is the writable primary', ['member']);
  const contact = gauge(
    'last_contact_seconds',
    'Time since the member last responded to the operator',
    ['member'],
  );
  const heard = gauge(
    'replication_heard_seconds',
    'Time since the replica last received a transaction or heartbeat from its source',
    ['member'],
  );
  const missing = gauge(
    'replication_missing_transactions',
    'Transactions of the primary that the member has not applied',
    ['member'],
  );
  const received = gauge(
    'durability_received',
    '1 if the member runs with mysql.durability: received',
    ['member'],
  );
  return ({ observation, leads, paused: isPaused, lastContactMs }) => {
    const serving = servingPrimary(observation.members);
    epoch.set(highestRow(observation.members)?.epoch ?? 0);
    acting.set(Number(leads));
    paused.set(Number(isPaused));
    for (const { name: member, status } of observation.members) {
      primary.set({ member }, Number(member === serving?.name));
      received.set({ member }, Number(status?.durability === 'received'));
      contact.set({ member }, (lastContactMs.get(member) ?? 0) / 1000);
      if (status !== undefined && serving !== undefined) {
        missing.set({ member }, count(subtract(serving.status.executed, status.executed)));
      }
      const heardMs = member === serving?.name ? undefined : status?.receiver.heardMs;
      if (heardMs === undefined) heard.remove({ member });
      else heard.set({ member }, heardMs / 1000);
    }
  };
}

function diagnosisGauges(registers: Registry[]): (snapshot: Snapshot) => void {
  const gauge = gaugesIn(registers);
  const blocked = gauge(
    'writes_blocked',
    '1 while there is no writable primary, or writes on it are blocked',
  );
  const blockers = gauge(
    'blockers',
    "Number of conditions that block the primary's writes or a replica's applier",
    ['member', 'kind'],
  );
  const lag = gauge(
    'replication_lag_seconds',
    'Age of the oldest transaction that the member has not applied',
    ['member'],
  );
  const applying = gauge(
    'replication_applying_seconds',
    'Time that the applier has spent on its current transaction',
    ['member'],
  );
  const errant = gauge('errant', '1 while the member has errant transactions', ['member']);
  const failover = gauge(
    'expected_failover_seconds',
    'Estimated pause of writes if the primary crashed now; +Inf while it cannot be replaced',
  );
  return ({ observation, diagnosis }) => {
    const { members } = observation;
    const needsPrimary = !isStandby(observation);
    failover.set(needsPrimary ? (expectedFailoverSeconds(members, diagnosis) ?? Infinity) : 0);
    const onPrimary = diagnosis.get(lastPrimary(members)?.name ?? '')?.blockers ?? [];
    const serving = servingPrimary(members);
    blocked.set(Number(needsPrimary && (serving === undefined || onPrimary.length > 0)));
    for (const observed of members) {
      const { name: member, status } = observed;
      const found = diagnosis.get(member);
      lag.set({ member }, found?.lagSeconds ?? 0);
      applying.set({ member }, found?.applying?.seconds ?? 0);
      const isErrant = status?.isMarkedErrant === true || errantOn(observed, serving).size > 0;
      errant.set({ member }, Number(isErrant));
      for (const kind of BLOCKER_KINDS) {
        const ofKind = found?.blockers.filter((one) => one.kind === kind) ?? [];
        blockers.set({ member, kind }, ofKind.length);
      }
    }
  };
}

function syncGauges(registers: Registry[]): (snapshot: Snapshot) => void {
  const gauge = (name: string, help: string): Gauge => gaugesIn(registers)(name, help, ['member']);
  const used = gauge('sync_proxy_used', '1 while the member replicates through its sync proxy');
  const bypassed = gauge(
    'sync_proxy_bypassed',
    '1 while the member replicates directly because its sync proxy is unusable',
  );
  const latency = gauge(
    'sync_latency_seconds',
    "Median duration of recent relay log syncs in the replica's sync proxy; absent without any",
  );
  const groupSize = gauge(
    'sync_group_size',
    "Transactions received per recent sync in the replica's sync proxy; absent without any",
  );
  return ({ diagnosis }) => {
    latency.reset();
    groupSize.reset();
    for (const [member, { relayLogSync: sync }] of diagnosis) {
      used.set({ member }, Number(sync?.usesProxy === true));
      bypassed.set({ member }, Number(typeof sync?.bypassReason === 'string'));
      if (typeof sync?.latencyMs === 'number') latency.set({ member }, sync.latencyMs / 1000);
      if (typeof sync?.groupSize === 'number') groupSize.set({ member }, sync.groupSize);
    }
  };
}

function tableGauges(registers: Registry[]): (snapshot: Snapshot) => void {
  const keyless = gaugesIn(registers)(
    'keyless_table_rows',
    'Estimated rows of a large table without a primary key, with the SQL that adds one',
    ['table', 'statement'],
  );
  return ({ observation }) => {
    keyless.reset();
    for (const { table, statement, rows } of keylessTablesOf(observation.members))
      keyless.set({ table, statement }, rows);
  };
}

function repairGauges(registers: Registry[]): (snapshot: Snapshot) => void {
  const gauge = gaugesIn(registers);
  const needsAdministrator = gauge(
    'needs_administrator',
    '1 while the operator refuses an unsafe recovery, or holds a member that has unlogged data',
  );
  const stopped = gauge(
    'replication_stopped',
    '1 while there is a primary, and the member responds but its receiver or applier does not run',
    ['member'],
  );
  return ({ observation }) => {
    const { members } = observation;
    const reachable = responding(members);
    const isHeld = reachable.some(({ status }) => status.mark.state === 'held');
    const { kind, situation } = decideAmongSites(observation, decide);
    needsAdministrator.set(Number(isHeld || kind === 'refuse' || situation === 'diverged'));
    const primary = servingPrimary(members);
    const idle = reachable
      .filter(({ name }) => primary !== undefined && name !== primary.name)
      .filter(({ status }) => status.receiver.state !== 'on' || !status.applier.running)
      .map(({ name }) => name);
    for (const { name: member } of members) stopped.set({ member }, Number(idle.includes(member)));
  };
}

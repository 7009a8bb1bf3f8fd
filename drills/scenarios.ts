import { DRILL_LOAD } from './api/load/load.ts';
import { LOCAL_KINDS, twoAtRandom } from './chaos/schedule.ts';
import { longTransaction, connectionStorm } from './faults/clients.ts';
import { cpuShortageDrills } from './faults/cpu-shortage.ts';
import { THROTTLED_STACK } from './faults/cpu.ts';
import { replicaDiverged, replicasWiped, replicaWiped } from './faults/damaged-data.ts';
import { clockAhead, clockBehind, diskFull, diskHung } from './faults/disks-and-clocks.ts';
import { errant } from './faults/errant.ts';
import {
  killedTwice,
  operatorFrozen,
  operatorKilled,
  replicasBehind,
  twoOperators,
} from './faults/failovers.ts';
import { killWholeStack, restartMembersInTurn } from './faults/full-outage.ts';
import { frozenWithBacklog } from './faults/lag.ts';
import { cutOff, redisSplit, replicaCutOff, slowNetwork } from './faults/links.ts';
import { NO_FAULT } from './faults/no-fault.ts';
import {
  powerCut,
  powerCutAfterCatchUp,
  powerCutDuringCatchUp,
  powerCutOf,
  powerCutRotating,
} from './faults/power.ts';
import { endProcess, freeze, killAll, switchover, switchoverWith } from './faults/processes.ts';
import { syncProxiesFail } from './faults/sync-proxies.ts';
import {
  named,
  primary,
  primaryMoved,
  primaryStayed,
  redisMaster,
  redisMasterMoved,
  replica,
  restarted,
} from './faults/victims.ts';
import { VIRTUAL_IP } from './faults/virtual-ip.ts';
import { GATEWAY } from './gateway/scenarios.ts';
import { NOTHING_FAILS, scenariosOf, type Scenario, type DrillSpec } from './scenario.ts';
import { prepareSysbench, tenFaults } from './sysbench/ten-faults.ts';

/** kill -9 of one process, which its supervisor starts again. */
const killed = (name: string): Scenario['fault'] => endProcess(named(name), 'SIGKILL', [restarted]);

/** Four clients that write without a pause, so that a replica's backlog grows quickly. */
const BUSY_WRITERS = { ...DRILL_LOAD, writers: 4, writePauseMs: 0 };

const PROCESSES: readonly DrillSpec[] = [
  {
    name: 'mysql-primary-kill',
    says: 'kill -9 of the primary; a replica is promoted, and the old primary rejoins as a replica',
    fault: endProcess(primary, 'SIGKILL', [primaryMoved, restarted]),
    bounds: { longestWriteGapMs: 1000, medianWriteGapMs: 250, healMs: 15_000 },
  },
  {
    name: 'mysql-replica-kill',
    says: 'kill -9 of a replica',
    fault: endProcess(replica, 'SIGKILL', [restarted]),
  },
  {
    name: 'redis-master-kill',
    says: 'kill -9 of the Redis master',
    fault: endProcess(redisMaster, 'SIGKILL', [restarted]),
  },
  {
    name: 'redis-master-freeze',
    says: 'the Redis master is frozen (SIGSTOP) until Sentinel promotes a replica',
    fault: freeze(redisMaster, { forMs: 8000, meanwhile: [redisMasterMoved] }),
  },
  {
    name: 'redis-double-kill',
    says: 'CACHE=double: kill -9 of one of the two Redis servers that each hold the whole cache',
    fault: killed('redis-0'),
    cache: 'double',
  },
  {
    name: 'redis-sharded-kill',
    says: 'CACHE=sharded: kill -9 of one of the three Redis cache shards',
    fault: killed('redis-0'),
    cache: 'sharded',
  },
  { name: 'sentinel-kill', says: 'kill -9 of a Sentinel', fault: killed('sentinel-0') },
  { name: 'koa-kill', says: 'kill -9 of one of the two Koa processes', fault: killed('web-0') },
  {
    name: 'koa-freeze',
    says: 'one of the two Koa processes is frozen (SIGSTOP) until the supervisor restarts it',
    fault: freeze(named('web-0'), { meanwhile: [restarted] }),
    bounds: { slowestRequestMs: 3000 },
  },
  {
    name: 'nginx-kill',
    says: 'kill -9 of one of the two nginx instances',
    fault: killed('nginx-0'),
    bounds: { failures: 'on the broken nginx' },
  },
  {
    name: 'nginx-freeze',
    says: 'one of the two nginx instances is frozen (SIGSTOP) until the supervisor restarts it',
    fault: freeze(named('nginx-0'), { meanwhile: [restarted] }),
    bounds: { failures: 'on the broken nginx' },
  },
  { name: 'operator-kill', says: 'kill -9 of the operator', fault: killed('operator') },
  {
    name: 'sync-proxy-kill',
    says: "kill -9 of one replica's sync proxy, and then of both; no failover is allowed",
    fault: syncProxiesFail('killed'),
    bounds: { longestWriteGapMs: 2500 },
  },
  {
    name: 'sync-proxy-freeze',
    says: "one replica's sync proxy is frozen (SIGSTOP), and then both; no failover is allowed",
    fault: syncProxiesFail('frozen'),
    bounds: { longestWriteGapMs: 2500 },
  },
];

const MEMBERS: readonly DrillSpec[] = [
  {
    name: 'mysql-primary-term',
    says: 'SIGTERM is sent directly to the primary, bypassing the supervisor',
    fault: endProcess(primary, 'SIGTERM', [primaryMoved, restarted]),
    bounds: { longestWriteGapMs: 500 },
  },
  {
    name: 'mysql-primary-freeze',
    says: 'the primary is frozen (SIGSTOP) for 30 s and resumes after the failover',
    fault: freeze(primary, { forMs: 30_000, meanwhile: [primaryMoved] }),
    bounds: { longestWriteGapMs: 2500 },
  },
  {
    name: 'mysql-primary-isolated',
    says: 'network partition between the primary and its replicas only',
    fault: cutOff({ from: 'replicas', to: 'primary', forMs: 15_000 }, [primaryMoved]),
    bounds: { longestWriteGapMs: 4000 },
    needs: 'links',
  },
  {
    name: 'mysql-primary-switchover',
    says: 'a planned switchover (npx holdfast switchover)',
    fault: switchover,
    bounds: { longestWriteGapMs: 300 },
  },
  {
    name: 'mysql-primary-twice',
    says: 'the primary is killed, and its successor two seconds later',
    fault: killedTwice,
    bounds: { longestWriteGapMs: 5000 },
  },
  {
    name: 'errant-crashed',
    says: 'the primary is killed with unreplicated transactions, which a rewind must drop and save',
    fault: errant('killed'),
    bounds: { healMs: 20_000 },
  },
  {
    name: 'errant-thawed',
    says: 'the primary is frozen with unreplicated transactions and resumes after the failover',
    fault: errant('frozen'),
  },
  {
    name: 'replica-wiped',
    says: 'a replica is killed and its data deleted',
    fault: replicaWiped,
    bounds: { healMs: 60_000 },
  },
  {
    name: 'replicas-wiped',
    says: 'both replicas lose their data at once and are re-seeded from the primary',
    fault: replicasWiped('nobody'),
    bounds: { failures: 'any', longestWriteGapMs: 30_000, healMs: 90_000 },
  },
  {
    name: 'replicas-wiped-primary-killed',
    says: 'both replicas lose their data, and the primary is killed during the re-seed',
    fault: replicasWiped('the primary'),
    bounds: { failures: 'any', longestWriteGapMs: 60_000, healMs: 90_000 },
  },
  {
    name: 'replica-diverged',
    says: 'a direct write to a replica creates an errant transaction',
    fault: replicaDiverged,
    bounds: { healMs: 60_000 },
  },
  {
    name: 'replica-lagging',
    says: 'the primary is killed while both replicas have a minute of replication lag',
    // Writes resume when a replica has applied its backlog, or when the old primary is back.
    fault: replicasBehind(60_000),
    bounds: { longestWriteGapMs: 9500, healMs: 60_000 },
  },
  {
    name: 'replica-backlog',
    says: 'the primary is frozen when one replica has received nothing for 40 s',
    fault: frozenWithBacklog(40_000),
    load: BUSY_WRITERS,
    bounds: { longestWriteGapMs: 3000, healMs: 60_000 },
  },
];

const OPERATORS: readonly DrillSpec[] = [
  {
    name: 'operator-paused',
    says: 'the operator is frozen for a minute in the middle of a failover',
    fault: operatorFrozen(60_000),
    bounds: { longestWriteGapMs: 5000 },
  },
  {
    name: 'operator-killed-midway',
    says: 'the operator is killed in the middle of a failover',
    fault: operatorKilled,
    bounds: { longestWriteGapMs: 5000 },
  },
  {
    name: 'two-operators',
    says: 'the primary is killed while two operators run',
    fault: twoOperators,
    bounds: { longestWriteGapMs: 5000 },
  },
];

const NETWORK: readonly DrillSpec[] = (
  [
    {
      name: 'acknowledgements-lost',
      says: 'one-way partition: acknowledgments from the replicas do not reach the primary',
      fault: cutOff({ from: 'replicas', to: 'primary', way: 'to', forMs: 15_000 }, [primaryMoved]),
      bounds: { longestWriteGapMs: 5000 },
    },
    {
      name: 'replica-cut-off',
      says: 'network partition between one replica and the primary; no failover is allowed',
      fault: replicaCutOff(15_000),
      bounds: { longestWriteGapMs: 1000 },
    },
    {
      name: 'operator-cut-off-primary',
      says: 'network partition between the operator and the primary; no failover is allowed',
      fault: cutOff({ from: 'operator', to: 'primary', forMs: 15_000 }, [primaryStayed]),
      bounds: { longestWriteGapMs: 1000 },
    },
    {
      name: 'operator-cut-off',
      says: 'network partition between the operator and all members; no failover is allowed',
      fault: cutOff({ from: 'operator', to: 'mysql', forMs: 15_000 }, [primaryStayed]),
      bounds: { longestWriteGapMs: 1000 },
    },
    {
      name: 'koa-cut-off-mysql',
      says: 'network partition between one Koa process and all MySQL members',
      fault: cutOff({ from: 'web-0', to: 'mysql', forMs: 15_000 }),
      bounds: { longestWriteGapMs: 2500 },
    },
    {
      name: 'koa-cut-off-edge',
      says: 'network partition between nginx and one Koa process',
      fault: cutOff({ from: 'nginx', to: 'web-0', forMs: 15_000 }),
      bounds: { slowestRequestMs: 6000 },
    },
    {
      name: 'network-slow',
      says: '50 ms of latency and 1% packet loss between the members',
      fault: slowNetwork({ delayMs: 50, lost: 0.01 }, 20_000),
      bounds: { longestWriteGapMs: 1500 },
    },
    {
      name: 'redis-split',
      says: 'network partition between one Koa process and all Redis servers',
      fault: redisSplit(15_000),
    },
  ] satisfies readonly DrillSpec[]
).map((one) => ({ ...one, needs: 'links' }));

const MACHINES: readonly DrillSpec[] = [
  {
    name: 'disk-hung',
    says: 'disk writes hang on the primary while its replication heartbeats continue',
    fault: diskHung(15_000),
    bounds: { longestWriteGapMs: 5000, healMs: 60_000 },
    needs: 'disks',
  },
  {
    name: 'disk-full',
    says: 'the disk of the primary is full',
    // Recovery is slow: MySQL checks for free space once a minute, and then has a backlog to apply.
    fault: diskFull(15_000),
    bounds: { longestWriteGapMs: 5000, healMs: 240_000 },
    needs: 'disks',
  },
  {
    name: 'clock-ahead',
    says: 'the clock of the primary is an hour ahead; no failover is allowed',
    fault: clockAhead(15_000),
    bounds: { longestWriteGapMs: 1000 },
    needs: 'clocks',
  },
  {
    name: 'clock-behind',
    says: 'the clock of a replica is an hour behind when the primary is killed',
    fault: clockBehind,
    bounds: { longestWriteGapMs: 1000 },
    needs: 'clocks',
  },
  {
    name: 'power-cut-primary',
    says: 'the primary loses power',
    fault: powerCutOf(primary, [primaryMoved, restarted]),
    bounds: { longestWriteGapMs: 2500, healMs: 60_000 },
    needs: 'disks',
  },
  {
    name: 'power-cut-replica',
    says: 'a replica loses power',
    fault: powerCutOf(replica, [restarted]),
    bounds: { healMs: 60_000 },
    needs: 'disks',
  },
  {
    name: 'power-cut',
    says: 'all members lose power at once, and the disk of the primary is lost',
    fault: powerCut,
    bounds: { failures: 'any', healMs: 120_000 },
    needs: 'disks',
  },
  {
    name: 'power-cut-rotating',
    says: 'like power-cut, while the replicas constantly rotate their relay logs',
    fault: powerCutRotating,
    bounds: { failures: 'any', healMs: 120_000 },
    needs: 'disks',
  },
  {
    name: 'power-cut-catching-up',
    says: 'like power-cut, while a lagging replica is catching up',
    fault: powerCutDuringCatchUp,
    load: BUSY_WRITERS,
    bounds: { failures: 'any', healMs: 120_000 },
    needs: 'disks',
  },
  {
    name: 'power-cut-caught-up',
    says: 'like power-cut, while a replica that just caught up is the only one to acknowledge writes',
    fault: powerCutAfterCatchUp,
    load: BUSY_WRITERS,
    bounds: { failures: 'any', healMs: 120_000 },
    needs: 'disks',
  },
];

const OTHERS: readonly DrillSpec[] = [
  {
    name: 'long-transaction',
    says: 'a forced switchover while a transaction with 20,000 rows is open',
    fault: longTransaction(switchoverWith('--force')),
    bounds: { longestWriteGapMs: 2000 },
  },
  {
    name: 'sysbench',
    says: 'sysbench oltp_read_write, online DDL and a 200 MB transaction, through ten faults',
    prepare: prepareSysbench,
    fault: tenFaults,
    needs: 'its own stack',
    load: { ...DRILL_LOAD, writers: 2, readers: 2, contenders: 1, writePauseMs: 200 },
    // Requests may fail, because commits queue behind the large transaction, on the replicas too.
    bounds: { failures: 'any', healMs: 120_000 },
  },
  {
    name: 'connection-storm',
    says: '2,000 clients connect to nginx at once',
    fault: connectionStorm(2000),
    bounds: { slowestRequestMs: 10_000 },
  },
  {
    name: 'two-faults',
    says: 'two random faults at random times',
    // Requests may fail, because two faults can leave too few members for a while.
    fault: twoAtRandom(LOCAL_KINDS),
    bounds: { failures: 'any', healMs: 120_000 },
    needs: 'links',
  },
  {
    name: 'all-kill',
    says: 'kill -9 of all processes at once, including the supervisor, followed by a restart',
    fault: killWholeStack,
    bounds: { failures: 'any', healMs: 90_000 },
    needs: 'its own stack',
  },
  {
    name: 'all-kill-staggered',
    says: 'all members are killed and restart one by one, the old primary last',
    fault: restartMembersInTurn,
    bounds: { failures: 'any', healMs: 60_000 },
  },
  {
    name: 'redis-all-kill',
    says: 'kill -9 of all Redis servers at once',
    fault: killAll('redis-0', 'redis-1', 'redis-2'),
  },
  {
    name: 'sentinel-majority-kill',
    says: 'kill -9 of two of the three Sentinels at once',
    fault: killAll('sentinel-0', 'sentinel-1'),
  },
  NO_FAULT,
];

/** All local drills, in the order in which `holdfast drill` lists them. */
export const SCENARIOS = scenariosOf(
  [
    ...PROCESSES,
    ...MEMBERS,
    ...OPERATORS,
    ...NETWORK,
    ...MACHINES,
    ...cpuShortageDrills(THROTTLED_STACK),
    ...VIRTUAL_IP,
    ...GATEWAY,
    ...OTHERS,
  ],
  { bounds: NOTHING_FAILS, load: DRILL_LOAD },
);

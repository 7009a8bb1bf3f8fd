import { until } from '../../common/async/wait.ts';
import { TIERS, type Tier } from '../../common/config/sections/counts.ts';
import { PORTS, podNames } from '../../common/deployment/kubernetes.ts';
import { REDIS_MASTER } from '../../common/names.ts';
import { componentOf, startsOf } from '../../platform/kubernetes/objects.ts';
import { currentCounts, scale } from '../../platform/kubernetes/scale.ts';
import { SERVERS, signalServer } from '../../platform/kubernetes/status/processes.ts';
import { inSteps, type Steps } from '../faults/steps.ts';
import type { ClusterFault, ClusterStage } from './cluster.ts';
import { redisMaster } from './roles.ts';

/* Drills that run `holdfast scale` under load. */

const FAILOVER_MS = 60_000;

/** Runs a drill, and then restores the original replica counts. */
const restoring = (act: (stage: ClusterStage, steps: Steps) => Promise<void>): ClusterFault =>
  inSteps(async (stage, steps) => {
    const { kubectl } = stage.stack;
    const before = await currentCounts(kubectl);
    try {
      await act(stage, steps);
    } finally {
      const now = await currentCounts(kubectl);
      for (const tier of TIERS.filter((one) => now[one] !== before[one])) {
        steps.did(`holdfast scale ${tier}=${before[tier]}`);
        await scale(kubectl, { [tier]: before[tier] }, () => undefined);
      }
    }
  });

/**
 * Scales a tier, such as `web`, to each of the replica counts in turn.
 * @throws Error when a pod that should remain was restarted
 */
async function scaleThrough(
  stage: ClusterStage,
  steps: Steps,
  [tier, ...counts]: readonly [Tier, ...number[]],
): Promise<void> {
  const { stack, signal } = stage;
  for (const count of counts) {
    const before = await stack.pods(signal);
    steps.did(`holdfast scale ${tier}=${count}`);
    await scale(stack.kubectl, { [tier]: count }, (text) => steps.saw(text));
    const after = await stack.pods(signal);
    for (const pod of before) {
      const now = after.find(({ metadata }) => metadata.name === pod.metadata.name);
      if (now === undefined ? componentOf(pod) !== tier : startsOf(now) !== startsOf(pod))
        throw new Error(`${pod.metadata.name} was restarted or removed by ${tier}=${count}.`);
    }
    if (tier === 'redis' || tier === 'sentinel') await checkSentinels(stage, steps);
  }
}

/** Returns the fields of each Sentinel's reply to `SENTINEL MASTER`. */
async function sentinelViews({
  stack,
  signal,
}: ClusterStage): Promise<readonly ReadonlyMap<string, string>[]> {
  const script = `. /etc/holdfast/access.sh; redis_cli -p ${PORTS.sentinel} SENTINEL MASTER ${REDIS_MASTER}`;
  const { sentinel } = await currentCounts(stack.kubectl);
  return await Promise.all(
    podNames('sentinel', sentinel).map(async (pod) => {
      const lines = (
        await stack.kubectl.exec({ pod, container: 'sentinel' }, script, { signal })
      ).split('\n');
      return new Map(
        lines.flatMap((name, at) => (at % 2 === 0 ? [[name, lines[at + 1] ?? ''] as const] : [])),
      );
    }),
  );
}

async function checkSentinels(stage: ClusterStage, steps: Steps): Promise<void> {
  const { redis, sentinel } = await currentCounts(stage.stack.kubectl);
  const describe = (...[replicas, others, quorum]: readonly unknown[]): string =>
    `replicas: ${String(replicas)}, other Sentinels: ${String(others)}, quorum: ${String(quorum)}`;
  const expected = describe(redis - 1, sentinel - 1, Math.floor(sentinel / 2) + 1);
  for (const view of await sentinelViews(stage)) {
    const found = describe(
      view.get('num-slaves'),
      view.get('num-other-sentinels'),
      view.get('quorum'),
    );
    if (found !== expected) throw new Error(`A Sentinel has ${found}. Expected ${expected}.`);
  }
  if (sentinel > 0) steps.saw(`Each Sentinel has ${expected}.`);
}

/**
 * Kills the Redis master, but first freezes the process until Sentinel has failed over. After an
 * immediate kill, the container could restart before Sentinel notices.
 */
async function killMaster(stage: ClusterStage, steps: Steps): Promise<void> {
  const { stack, signal } = stage;
  const pod = await redisMaster(stage);
  const wait = { timeoutMs: FAILOVER_MS, everyMs: 500, signal };
  steps.did(`kill -STOP of the Redis master ${pod}`);
  await signalServer(stack.kube, pod, SERVERS.redis, 'STOP');
  try {
    await until(
      { ...wait, what: 'A failover by Sentinel' },
      async () =>
        (await sentinelViews(stage)).every(
          (view) => view.get('ip')?.startsWith(`${pod}.`) === false,
        ) || null,
    );
  } finally {
    steps.did(`kill -9 of ${pod}`);
    await signalServer(stack.kube, pod, SERVERS.redis, 'KILL');
  }
  const master = await until({ ...wait, what: 'A Redis master with replicas' }, () =>
    redisMaster(stage),
  );
  steps.saw(`Sentinel has failed over: ${master} is the Redis master.`);
}

export const scaleWebTier = restoring((stage, steps) =>
  scaleThrough(stage, steps, ['web', 2, 8, 2]),
);

export const scaleEdge = restoring((stage, steps) => scaleThrough(stage, steps, ['edge', 3, 2]));

/**
 * Scales Redis. If the cache has Sentinels, also scales the Sentinels and then kills the Redis
 * master.
 */
export const scaleRedis = restoring(async (stage, steps) => {
  await scaleThrough(stage, steps, ['redis', 5, 2]);
  if ((await currentCounts(stage.stack.kubectl)).sentinel === 0) return;
  await scaleThrough(stage, steps, ['sentinel', 5, 3]);
  await killMaster(stage, steps);
});

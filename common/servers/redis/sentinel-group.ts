import { TimeoutError, until } from '../../async/wait.ts';
import { Problem } from '../../errors/problem.ts';
import type { Endpoint } from '../../mysql/members.ts';
import { REDIS_MASTER } from '../../names.ts';

/* Reconciles the running Sentinels after Redis or Sentinel was scaled, on either platform. */

/** The Sentinels and servers that remain after scaling. */
export interface SentinelGroup {
  /** Names of the Sentinels. */
  readonly sentinels: readonly string[];
  /** The Redis servers, at the addresses by which the Sentinels know them. */
  readonly servers: readonly Endpoint[];
  /**
   * Sends a command in `redis-cli` syntax to a Sentinel.
   * @returns the reply as a flat list, like the lines of `redis-cli --raw`
   * @throws Error on an error reply, or if there is no reply
   */
  readonly ask: (sentinel: string, command: string) => Promise<readonly string[]>;
  readonly report: (step: string) => void;
  readonly signal?: AbortSignal;
}

/** One Sentinel's view of the topology, from `SENTINEL MASTER`. */
interface View {
  readonly master: Endpoint;
  /** The master responds, and no failover is in progress. */
  readonly isStable: boolean;
  readonly replicas: number;
  readonly otherSentinels: number;
  readonly quorum: number;
  readonly parallelSyncs: number;
}

/** The timeout for each step. A Sentinel polls the master for its replicas only every 10 s. */
const STEP_MS = 60_000;
const POLL_MS = 250;

/** The majority of a number of Sentinels. */
export const quorumOf = (sentinels: number): number => Math.floor(sentinels / 2) + 1;

async function viewOf({ ask }: SentinelGroup, sentinel: string): Promise<View> {
  const reply = await ask(sentinel, `SENTINEL MASTER ${REDIS_MASTER}`);
  const field = (name: string): string => {
    const at = reply.findIndex((word, index) => index % 2 === 0 && word === name);
    if (at < 0) throw new Error(`${sentinel} did not report the master's ${name}`);
    return reply[at + 1] ?? '';
  };
  return {
    master: { host: field('ip'), port: Number(field('port')) },
    isStable: field('flags') === 'master',
    replicas: Number(field('num-slaves')),
    otherSentinels: Number(field('num-other-sentinels')),
    quorum: Number(field('quorum')),
    parallelSyncs: Number(field('parallel-syncs')),
  };
}

/** Retries a step until it succeeds. On timeout, the error includes the step's last failure. */
async function repeat(
  what: string,
  { signal }: SentinelGroup,
  step: () => Promise<void>,
): Promise<void> {
  const wait = { what, timeoutMs: STEP_MS, everyMs: POLL_MS, ...(signal && { signal }) };
  await until(wait, () => step().then(() => true)).catch((error: unknown) => {
    if (!(error instanceof TimeoutError)) throw error;
    throw new Problem(
      `${what} did not finish within ${STEP_MS / 1000} s: ${(error.cause as Error).message}. ` +
        'Check npx holdfast status, then run the command again.',
      { code: 'TIMEOUT', cause: error },
    );
  });
}

/**
 * If scaling down removes the Redis master, fails over to one of the remaining servers. Replicas
 * that are being removed must be stopped or have a `replica-priority` of 0.
 * @throws Problem if the Sentinels do not agree in time on a master among the remaining servers
 */
export async function handOver(group: SentinelGroup): Promise<void> {
  const { sentinels, servers, ask, report } = group;
  const remains = ({ master }: View): boolean =>
    servers.some(({ host, port }) => host === master.host && port === master.port);
  let isReported = false;
  await repeat('Handing over the Redis master', group, async () => {
    const views = await Promise.all(sentinels.map((name) => viewOf(group, name)));
    if (views.every((view) => view.isStable && remains(view))) return;
    if (views.every((view) => view.isStable && !remains(view))) {
      if (!isReported) report('handing the Redis master over to a remaining server');
      isReported = true;
      await ask(sentinels[0] ?? '', `SENTINEL FAILOVER ${REDIS_MASTER}`);
    }
    throw new Error('the Sentinels do not agree on a remaining server as the master');
  });
}

/**
 * Sets each Sentinel's quorum to a majority, and waits until each Sentinel lists exactly the
 * servers and Sentinels that remain after scaling. Removed instances must already be stopped. The
 * function is idempotent.
 * @throws Problem if a Sentinel does not converge in time
 */
export async function reconcileSentinels(group: SentinelGroup): Promise<void> {
  const { sentinels, servers, ask, report } = group;
  const quorum = quorumOf(sentinels.length);
  const replicas = servers.length - 1;
  const others = sentinels.length - 1;
  // One at a time: after a reset, a Sentinel cannot lead a failover until it has found its peers.
  for (const name of sentinels) {
    await repeat(`Updating ${name}`, group, async () => {
      const view = await viewOf(group, name);
      if (view.quorum !== quorum || view.parallelSyncs !== replicas) {
        await ask(name, `SENTINEL SET ${REDIS_MASTER} quorum ${quorum} parallel-syncs ${replicas}`);
        if (view.quorum !== quorum) report(`${name}: quorum ${quorum} of ${sentinels.length}`);
      }
      if (view.replicas === replicas && view.otherSentinels === others) return;
      // Run SENTINEL RESET only while the master is healthy, because the Sentinel must query the
      // master to rediscover the replicas.
      if (view.isStable && (view.replicas > replicas || view.otherSentinels > others)) {
        report(`${name}: forgetting removed peers`);
        await ask(name, `SENTINEL RESET ${REDIS_MASTER}`);
      }
      throw new Error(
        `it knows ${view.replicas} replicas and ${view.otherSentinels} other Sentinels, instead of ${replicas} and ${others}`,
      );
    });
  }
}

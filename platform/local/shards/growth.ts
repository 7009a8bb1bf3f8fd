import { furtherShards } from '../../../common/deployment/shard-names.ts';
import { whyNotHealthy } from '../../maintenance/health.ts';
import type { ObservedShard, ObservedShards, Shards } from '../../maintenance/shards/adapter.ts';
import { checkGrowth } from '../../maintenance/shards/next.ts';
import type { Host } from '../stack/host.ts';
import { pathsIn } from '../stack/layout.ts';
import { runStep, type Step } from '../stack/setup-step.ts';
import { stackSpecs } from '../stack/specs.ts';
import { gatewayInstallLaunch, growLaunch, shardMigrationLaunch } from '../stack/specs/programs.ts';
import type { ShardStacks } from './additional-shards.ts';
import { checkShards } from './config.ts';
import { shardDirectory, storedShards } from './paths.ts';
import { hasJoined, markJoined } from './status.ts';

type Report = (step: string) => void;

/**
 * Adds shards to a local stack. It tracks progress only in memory, so each start of the stack runs
 * the schema migrations and installs the stored procedures on all shards again.
 */
export class LocalShards implements Shards {
  readonly #host: () => Host;
  readonly #stacks: ShardStacks;
  readonly #prepared = new Set<number>();
  readonly #backupFailsSince = new Map<number, number>();
  #joined = 1;

  constructor(host: () => Host, stacks: ShardStacks) {
    this.#host = host;
    this.#stacks = stacks;
  }

  readonly provision: NonNullable<Shards['provision']> = {
    start: (shard, report) => this.#stacks.start(this.#host().parts(), shard, report),
    prepare: (shard, report) => this.#prepare(shard, report),
    publish: (shards) => this.#host().commit({ ...this.#host().parts(), shards }),
  };

  async observe(count: number): Promise<ObservedShards> {
    const { dataDir, supervisor, parts } = this.#host();
    checkGrowth(count, storedShards(dataDir));
    checkShards(dataDir, parts().config, count);
    const changed = stackSpecs(parts()).filter(({ name, revision }) =>
      supervisor.specs.some((old) => old.name === name && old.revision !== revision),
    );
    const clients = ['gateway', 'web'].flatMap((kind) =>
      changed.filter((one) => one.kind === kind),
    );
    const down = supervisor.processes.find(
      ({ kind, state }) => kind === 'web' && state !== 'running',
    );
    return {
      isJoined: count === this.#joined,
      shards: await Promise.all([0, ...furtherShards(count)].map((one) => this.#observeShard(one))),
      isPublished: parts().shards === count,
      outdated: clients.map(({ name, kind }) => ({ name, kind })),
      rollout:
        down && !hasJoined(shardDirectory(dataDir, count - 1))
          ? `${down.name} is ${down.state}`
          : undefined,
    };
  }

  async join(count: number, report: Report): Promise<void> {
    const { dataDir, parts } = this.#host();
    const step = { what: 'announcing the shards', launch: () => growLaunch(parts()) };
    if (!parts().config.settings.databaseOnly) await this.#run({ ...step, report, onLine: report });
    for (const shard of furtherShards(count)) markJoined(shardDirectory(dataDir, shard));
    this.#joined = count;
    this.#prepared.clear();
  }

  async #observeShard(shard: number): Promise<ObservedShard> {
    const state = this.#prepared.has(shard) ? 'prepared' : 'started';
    if (shard === 0) return { state };
    const stack = this.#stacks.stack(shard);
    if (stack === undefined) return { state: 'absent' };
    if (!stack.servesSql) return { state, pending: `shard ${shard} has no primary` };
    if (state === 'started' || hasJoined(stack.dataDir)) return { state };
    const { backup, builtInBackups = false, operator } = await stack.status();
    if (backup === undefined || builtInBackups || typeof backup?.provenAt === 'string')
      return { state };
    const problem = backup === null ? 'the backup process is not responding' : backup.problem;
    const since = this.#backupFailsSince.get(shard) ?? performance.now();
    // Tracks how long the new shard's first backup has been failing. The timer resets while a
    // member is unhealthy, because the backup is not retried then.
    if (problem === null || whyNotHealthy(operator) !== undefined)
      this.#backupFailsSince.delete(shard);
    else this.#backupFailsSince.set(shard, since);
    const failingMs = problem === null ? 0 : performance.now() - since;
    return { state, backup: { problem, failingMs, isRunning: typeof backup?.work === 'string' } };
  }

  async #prepare(shard: number, report: Report): Promise<void> {
    const parts = this.#host().parts();
    const { databaseOnly, gateway } = parts.config.settings;
    const stack = this.#stacks.stack(shard);
    if (stack?.isReady === false) stack.ready();
    if (!databaseOnly) {
      const what = `the migration of shard ${shard}`;
      await this.#run({ what, report, launch: () => shardMigrationLaunch(parts, shard) });
    }
    if (shard > 0 && gateway.replicas > 0) {
      const what = `installing the gateway's procedures on shard ${shard}`;
      await this.#run({ what, report, launch: () => gatewayInstallLaunch(parts, shard) });
    }
    this.#prepared.add(shard);
  }

  #run(step: Omit<Step, 'logFile' | 'signal'>): Promise<void> {
    const { dataDir, signal } = this.#host();
    return runStep({ ...step, logFile: pathsIn(dataDir).log('migrations'), signal });
  }
}

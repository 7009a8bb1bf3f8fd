/*
 * The controller of a Holdfast resource. Each pass validates the spec (spec.ts), reads the live
 * objects (observe.ts), applies the difference (reconcile.ts), and writes the status (reporter.ts).
 * At rest, watches replace the reading (rest.ts). No failover depends on it. docs/internals/pods.md explains its guards.
 */
import { isDeepStrictEqual } from 'node:util';
import { liveVariables } from '../../../common/config/sections/gateway.ts';
import { MAX_SHARDS } from '../../../common/config/sections/shards.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { resourcePath } from '../../../common/deployment/custom-resource.ts';
import { hasApplied } from '../../../common/deployment/gateway-settings.ts';
import { hasStatus } from '../../../common/kubernetes-client/api.ts';
import { ignoreMissing, type Kube } from '../../../common/kubernetes-client/client.ts';
import { gatewaysWithout } from '../installation/clients.ts';
import { DryRun } from './dry-run.ts';
import { pollHealth, type Health } from './health.ts';
import type { Live } from './live.ts';
import { observe } from './observe.ts';
import { backgroundProber } from './probes.ts';
import { reconcile, type Dependencies } from './reconcile.ts';
import { Reporter } from './reporter.ts';
import { waiting, type Obstacle, type Resource } from './resource.ts';
import { Rest } from './rest.ts';
import { unfinishedRollout } from './rollout.ts';
import { readSpec, type Identity, type ValidSpec } from './spec.ts';

const CONFLICT = 409;
const BUSY_MS = 2000;
const HINDERED_MS = 5000;
/** How often the pods' status endpoints are polled at rest. They cannot be watched. */
const AT_REST_MS = 15_000;

export class Controller {
  readonly #own: Identity;
  readonly #dependencies: Dependencies;
  readonly #reporter: Reporter;
  readonly #rest: Rest;
  /** The settings that all gateways are known to have reloaded. */
  #reloaded: unknown;
  #logged = '';

  constructor(kube: Kube, own: Identity, log: (text: string) => void) {
    this.#own = own;
    this.#reporter = new Reporter(kube, log);
    this.#rest = new Rest(kube.api, log);
    const { version } = own;
    this.#dependencies = {
      kube,
      version,
      dryRun: new DryRun(kube),
      probe: backgroundProber(kube),
      log,
    };
  }

  /** Runs passes until the signal aborts. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const pauseMs = await this.#pass(signal).catch(({ message }: Error) => {
        this.#logOnce(message);
        return BUSY_MS;
      });
      await this.#rest.wait(pauseMs, signal);
    }
  }

  /** @returns the time until the next pass, unless an object changes */
  async #pass(signal: AbortSignal): Promise<number> {
    const { kube } = this.#dependencies;
    const path = resourcePath(kube.namespace);
    const resource = await kube.call<Resource>({ verb: 'get', path }).catch(ignoreMissing);
    if (resource === undefined || resource.metadata.deletionTimestamp !== undefined) {
      this.#logOnce('There is no Holdfast resource named holdfast. Nothing is changed.');
      return HINDERED_MS;
    }
    const settled = this.#rest.settledFor(resource);
    const { live, outcome } = settled ?? (await this.#reconcile(resource));
    const health = await pollHealth(live);
    const obstacle =
      outcome.kind === 'valid' ? await this.#rollout(outcome.settings, live, health) : outcome;
    this.#logOnce(obstacle ? `${obstacle.reason}: ${obstacle.message}` : 'The spec is rolled out.');
    const { conditions } = await this.#reporter.report(resource, { live, health, obstacle });
    if (obstacle !== undefined || outcome.kind !== 'valid') {
      this.#rest.end();
      return obstacle?.kind === 'waiting' ? BUSY_MS : HINDERED_MS;
    }
    if (settled === undefined) this.#rest.begin(resource, { live, outcome }, signal);
    const isDegraded = conditions.some((one) => one.type === 'Degraded' && one.status === 'True');
    return isDegraded ? HINDERED_MS : AT_REST_MS;
  }

  /** @returns the live objects, with the settings if they already matched them */
  async #reconcile(
    resource: Resource,
  ): Promise<{ readonly live: Live; readonly outcome: ValidSpec | Obstacle }> {
    const spec = readSpec(resource, this.#own);
    const shards = spec.kind === 'valid' ? spec.settings.mysql.shards : 1;
    const live = await observe(this.#dependencies.kube, shards);
    const unapplied = spec.kind === 'valid' ? await this.#apply(spec.settings, live) : undefined;
    return { live, outcome: unapplied ?? spec };
  }

  #apply(settings: Settings, live: Live): Promise<Obstacle | undefined> {
    return reconcile(settings, live, this.#dependencies).catch((error: Error) =>
      hasStatus(error, CONFLICT)
        ? waiting('RollingOut', 'An object has just changed, and is read again')
        : waiting('Retrying', error.message),
    );
  }

  async #rollout(settings: Settings, live: Live, health: Health): Promise<Obstacle | undefined> {
    const unfinished = unfinishedRollout(live, health);
    if (unfinished.length > 0) return waiting('RollingOut', unfinished.join('\n'));
    // Gateways reload some settings, and new shards, without a restart.
    const [variables, shards] = [
      liveVariables(settings),
      Math.min(settings.mysql.shards, MAX_SHARDS),
    ];
    if (isDeepStrictEqual(this.#reloaded, [variables, shards])) return undefined;
    this.#reloaded = undefined;
    const stale = await gatewaysWithout(
      this.#dependencies.kube,
      (applied) => hasApplied(applied, variables) && applied.shards >= shards,
    );
    if (stale.length > 0)
      return waiting('RollingOut', `The new settings have not reached ${stale.join(', ')}`);
    this.#reloaded = [variables, shards];
    return undefined;
  }

  #logOnce(text: string): void {
    if (text !== this.#logged) this.#dependencies.log(text);
    this.#logged = text;
  }
}

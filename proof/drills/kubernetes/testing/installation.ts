import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { addAbortListener } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { V1Service } from '@kubernetes/client-node';
import { kubectl, removeNamespace } from '../../../../charts-ts/testing/namespace.ts';
import { until } from '../../../../common/async/wait.ts';
import { LABELS } from '../../../../common/deployment/kubernetes.ts';
import { SHARD_OF_LABEL } from '../../../../common/deployment/shards.ts';
import type { List } from '../../../../common/kubernetes-client/resources.ts';
import { API_PATH } from '../../../../common/names.ts';
import { ROOT } from '../../../../common/paths.ts';
import { listPods } from '../../../../platform/kubernetes/installation/observe.ts';
import { secretValues, stateOf } from '../../../../platform/kubernetes/objects.ts';
import { kubernetesStack } from '../../../../platform/kubernetes/running-stack.ts';
import type { StatusView } from '../../../../platform/status/view.ts';
import { startCli, stdoutOf, type RunningCli } from '../../../harness/cli.ts';
import { temporaryDirectory } from '../../../harness/directory.ts';
import { Kubectl, runProgram } from '../kubectl.ts';

const STEP_MS = 300_000;

/** The holdfast image under test. It must be available on every node. */
export const IMAGE = process.env['HOLDFAST_IMAGE'] ?? 'holdfast:dev';
/** The URLs of the nginx pods. Defaults to the host ports that kind-config.yaml maps. */
export const URLS: readonly string[] = (
  process.env['HOLDFAST_URLS'] ?? 'http://127.0.0.1:8000,http://127.0.0.1:8001'
).split(',');

/**
 * Settings without the API and the gateways, so that two installations fit on the test cluster at
 * once.
 */
export const MYSQL_ONLY = ['databaseOnly=true', 'gateway.replicas=0', 'mysql.resources.cpu=100m'];

interface Stored {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly annotations?: Record<string, string> };
  readonly data?: Record<string, string>;
}

/** A test's installation in a namespace of its own, and the client for that namespace. */
export class Installation extends Kubectl {
  /** The CLI options that select this installation. */
  readonly where = ['--target', 'kubernetes', '--namespace', this.namespace];
  readonly #settings: readonly string[];
  readonly #objects: readonly object[];
  /** The directory of the generated manifests. Empty until {@link prepare} is called. */
  #manifests = '';
  /** Aborted by `remove`, to cancel the pending commands and waits of a failed test. */
  #removed = new AbortController();

  /**
   * @param settings holdfast settings, such as `redis.layer=double`
   * @param objects extra Kubernetes objects to apply with the manifests, such as the Secret for
   * backups
   */
  constructor(
    namespace: string,
    settings: readonly string[] = [],
    objects: readonly object[] = [],
  ) {
    super(namespace);
    this.#settings = [`namespace=${namespace}`, `images.holdfast=${IMAGE}`, ...settings];
    this.#objects = objects;
  }

  /**
   * Generates the manifests, and waits until the namespaces of any earlier installation are gone.
   * @param t if given, the installation is removed after this test
   */
  async prepare(t?: TestContext): Promise<void> {
    const { items } = await this.call<List<V1Service>>({ verb: 'get', path: '/api/v1/services' });
    const other = items.find(({ spec }) => spec?.ports?.some(({ nodePort }) => nodePort === 30080));
    const remedy = `kubectl delete namespace ${other?.metadata?.namespace}`;
    assert.ok(other === undefined, `Another installation has the node port. Remove it: ${remedy}`);
    this.#removed = new AbortController();
    this.#manifests = temporaryDirectory('holdfast-manifests-');
    t?.after(() => this.remove());
    await this.synth();
    const own = new RegExp(`^${this.namespace}(-virtual-ip|-shard-\\d+)?$`);
    await this.until('The removal of an earlier installation', async () =>
      (await this.list('namespaces')).every(
        ({ metadata, status }) => !own.test(metadata.name) || status.phase !== 'Terminating',
      ),
    );
  }

  /**
   * Installs holdfast, and waits until it serves requests.
   * @param t see {@link prepare}
   */
  async install(t?: TestContext): Promise<void> {
    await this.prepare(t);
    await this.apply();
    await this.serving();
  }

  /**
   * Regenerates the manifests.
   * @param settings override the settings passed to the constructor
   * @param root the holdfast checkout that generates the manifests
   */
  async synth(settings: readonly string[] = [], root = ROOT): Promise<void> {
    const options = [...this.#settings, ...settings].flatMap((setting) => ['--set', setting]);
    const cli = [process.execPath, join(root, 'cli/main.ts')];
    await this.#runProgram(...cli, 'synth', ...options, '--out', this.#manifests);
  }

  /** Changes a manifest until the next {@link synth}. */
  edit(name: string, pattern: RegExp, replacement: string): void {
    const file = join(this.#manifests, name);
    const text = readFileSync(file, 'utf8');
    assert.match(text, pattern);
    writeFileSync(file, text.replace(pattern, replacement));
  }

  /**
   * Applies the manifests with `kubectl apply`.
   * @returns kubectl's output
   */
  async apply(...options: readonly string[]): Promise<string> {
    // Omit --namespace, because shards and the virtual IP have their own namespaces.
    const output = await this.#runProgram('kubectl', 'apply', '-f', this.#manifests, ...options);
    if (this.#objects.length > 0)
      kubectl(['-n', this.namespace, 'apply', '-f', '-'], this.#objects);
    return output;
  }

  /** Applies manifests with other settings. */
  async change(...settings: readonly string[]): Promise<void> {
    await this.synth(settings);
    await this.apply();
  }

  /** Starts a command of the CLI. */
  readonly start = (...args: readonly string[]): RunningCli => {
    const cli = startCli([...this.where, ...args]);
    const listener = addAbortListener(this.#removed.signal, () => cli.child.kill());
    cli.child.once('close', () => listener[Symbol.dispose]());
    return cli;
  };

  /** Runs a command that must succeed. @returns its output */
  readonly holdfast = (...args: readonly string[]): Promise<string> =>
    stdoutOf(this.start(...args));

  /** Runs statements through `holdfast mysql`. */
  readonly query = (sql: string): Promise<string> => this.holdfast('mysql', '-N', '-e', sql);

  /**
   * Polls a condition. On timeout, prints pods, events and logs before the cleanup deletes them.
   */
  async until(
    what: string,
    holds: () => Promise<boolean>,
    everyMs = 500,
    timeoutMs = STEP_MS,
  ): Promise<void> {
    const wait = { what, timeoutMs, everyMs, signal: this.#removed.signal };
    const print = (...args: readonly string[]): unknown =>
      spawnSync('kubectl', ['-n', this.namespace, ...args], { stdio: 'inherit', timeout: 30_000 });
    try {
      await until(wait, async () => (await holds()) || null);
    } catch (error) {
      print('get', 'pods', '--all-namespaces', '--output=wide');
      print('events', '--types=Warning');
      print('logs', '-l', LABELS.name, '--all-containers', '--prefix', '--ignore-errors');
      throw new Error(`${String(error)} Last error: ${String((error as Error).cause)}`, {
        cause: error,
      });
    }
  }

  untilStatus(what: string, holds: (status: StatusView) => boolean): Promise<void> {
    const poll = async (): Promise<boolean> => {
      const status = await kubernetesStack(this.namespace).status();
      return holds(status) || assert.fail(JSON.stringify(status));
    };
    // Poll infrequently, because each poll starts several programs in the pods.
    return this.until(what, poll, 3000, 2 * STEP_MS);
  }

  healthy(): Promise<void> {
    return this.untilStatus('A healthy cluster', (all) => all.operator?.situation === 'healthy');
  }

  /** Waits until a verified backup can restore all writes up to a time. */
  backedUp(at = new Date().toISOString()): Promise<void> {
    return this.untilStatus(
      'The backup',
      ({ backup }) => typeof backup?.provenAt === 'string' && (backup.restorableUntil ?? '') > at,
    );
  }

  /**
   * Waits until the rollouts of the workloads have finished.
   * @param workloads such as `statefulset/mysql`
   */
  async rolledOut(...workloads: readonly string[]): Promise<void> {
    const options = { signal: this.#removed.signal, timeoutMs: 2 * STEP_MS };
    for (const workload of workloads) await this.run(['rollout', 'status', workload], options);
  }

  async restart(...workloads: readonly string[]): Promise<void> {
    await this.run(['rollout', 'restart', ...workloads]);
    await this.rolledOut(...workloads);
  }

  /**
   * Waits until a write succeeds through every nginx URL or, in a database-only installation, until
   * MySQL is healthy.
   */
  async serving(): Promise<void> {
    if (this.#settings.includes('databaseOnly=true')) return await this.healthy();
    for (const url of URLS) await this.firstWrite(url);
    await this.ready();
  }

  firstWrite(url: string): Promise<void> {
    return this.until(`A first 201 of ${url}`, async () => {
      const response = await fetch(`${url}${API_PATH}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'idempotency-key': randomUUID() },
        body: JSON.stringify({ address: 'holdfast drill first write' }),
        signal: AbortSignal.timeout(3000),
      });
      await response.arrayBuffer();
      return response.status === 201;
    });
  }

  /** Waits until every pod is ready, and none is terminating. */
  ready(): Promise<void> {
    return this.until('The readiness of all pods', async () =>
      (await listPods(this)).every((pod) => stateOf(pod) === 'running'),
    );
  }

  /** The name of the primary's pod. */
  primary(): Promise<string> {
    return until({ what: 'A primary', timeoutMs: 120_000, everyMs: 500 }, async () => {
      const [pod, second] = await this.list('pods', `${LABELS.role}=primary`);
      return pod === undefined || second !== undefined ? null : pod.metadata.name;
    });
  }

  /** The containers that were restarted, and how often. */
  async restarts(): Promise<readonly string[]> {
    return (await this.list('pods')).flatMap((pod) =>
      (pod.status.containerStatuses ?? [])
        .filter((one) => one.restartCount > 0)
        .map((one) => `${pod.metadata.name}/${one.name}: ${one.restartCount}`),
    );
  }

  /** Lists, as KIND/NAME, the objects whose annotations leak the value of a Secret. */
  async exposing(): Promise<readonly string[]> {
    const kinds = 'all,secrets,configmaps,leases,persistentvolumeclaims,controllerrevisions';
    const { items } = JSON.parse(await this.run(['get', kinds, '-o', 'json'])) as List<Stored>;
    const secrets = items
      .filter(({ kind }) => kind === 'Secret')
      .flatMap(({ data = {} }) => [...Object.values(data), ...Object.values(secretValues(data))]);
    return items
      .filter(({ metadata }) =>
        Object.values(metadata.annotations ?? {}).some((text) =>
          secrets.some((secret) => text.includes(secret)),
        ),
      )
      .map(({ kind, metadata }) => `${kind}/${metadata.name}`);
  }

  /**
   * Deletes the installation and its data. Only keepalived is shut down gracefully, because it must
   * clean up its node.
   */
  async remove(): Promise<void> {
    const manifests = this.#manifests;
    if (manifests === '') return;
    this.#manifests = '';
    this.#removed.abort();
    const shards = await this.list('namespaces', `${SHARD_OF_LABEL}=${this.namespace}`);
    for (const { metadata } of shards) removeNamespace(metadata.name);
    removeNamespace(this.namespace);
    kubectl(['delete', '--ignore-not-found', '--wait=false', '-f', manifests]);
  }

  #runProgram(...argv: readonly string[]): Promise<string> {
    return runProgram(argv, { signal: this.#removed.signal, timeoutMs: STEP_MS });
  }
}

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { kubectl, removeNamespace } from '../../charts-ts/testing/namespace.ts';
import { CONTROLLER, resourcePath } from '../../common/deployment/custom-resource.ts';
import { SHARD_OF_LABEL } from '../../common/deployment/shard-names.ts';
import { ROOT } from '../../common/paths.ts';
import { runProgram } from '../../drills/kubernetes/kubectl.ts';
import type { Condition, Resource } from '../../platform/kubernetes/controller/resource.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { IMAGE, Installation } from '../kubernetes/fixtures/installation.ts';

export const CHART = join(ROOT, 'packaging/helm');

export const NEEDS_HELM = {
  skip: spawnSync('helm', ['version']).error !== undefined && 'needs helm on PATH',
};

/** An installation that Helm manages. */
export class Release extends Installation {
  helm(args: readonly string[], input = ''): Promise<string> {
    return runProgram(['helm', '-n', this.namespace, ...args], { input, timeoutMs: 600_000 });
  }

  /** Runs `helm install` or `helm upgrade`, with the image under test unless the values name one. */
  async deploy(
    command: 'install' | 'upgrade',
    values: object,
    ...more: readonly string[]
  ): Promise<void> {
    const images = { holdfast: IMAGE, ...(values as { images?: object }).images };
    const backup = this.hasBackups ? undefined : { enabled: false };
    const input = JSON.stringify({ backup, ...values, images });
    await this.helm([command, 'db', CHART, '--create-namespace', '-f', '-', ...more], input);
  }

  /** Installs the plugin from the image as the guide does, and returns a function that runs it. */
  async plugin(): Promise<(args: readonly string[], input?: string) => Promise<string>> {
    const directory = temporaryDirectory('holdfast-plugin-');
    const read = ['exec', `deployment/${CONTROLLER}`, '--', 'cat', 'kubectl-holdfast'];
    writeFileSync(join(directory, 'kubectl-holdfast'), await this.run(read), { mode: 0o755 });
    const kubectl = ['env', `PATH=${directory}:${process.env['PATH']}`, 'kubectl', 'holdfast'];
    return (args, input = '') =>
      runProgram([...kubectl, '-n', this.namespace, ...args], { input, timeoutMs: 600_000 });
  }

  resource(): Promise<Resource> {
    return this.call({ verb: 'get', path: resourcePath(this.namespace) });
  }

  /** Waits with `kubectl wait`, and returns the condition. A timeout shows the status. */
  async waitFor(type: string, seconds = 480): Promise<Condition> {
    const wait = ['wait', 'holdfast/holdfast', `--for=condition=${type}`, `--timeout=${seconds}s`];
    await this.run(wait, { timeoutMs: (seconds + 30) * 1000 }).catch(async (error: Error) => {
      const state = await this.run(['get', 'holdfast,pods', '-o', 'wide']);
      const log = await this.run(['logs', `deployment/${CONTROLLER}`, '--tail=40']);
      assert.fail(`${error.message}\n${state}\n${log}`);
    });
    const { status } = await this.resource();
    return status?.conditions?.find((one) => one.type === type.split('=')[0]) ?? assert.fail(type);
  }

  /** The pods of the database with their UIDs and restart counts. */
  podIdentities(): Promise<string> {
    const fields = '{.metadata.name} {.metadata.uid} {..restartCount}';
    return this.#describe('pods', fields);
  }

  /** The `resourceVersion` of every object that the controller applies. */
  versions(): Promise<string> {
    const kinds = 'deployments,statefulsets,services,roles,networkpolicies,configmaps';
    const written = 'metadata.name!=holdfast-history,metadata.name!=holdfast-state';
    return this.#describe(
      kinds,
      '{.kind}/{.metadata.name} {.metadata.resourceVersion}',
      `--field-selector=${written}`,
    );
  }

  #describe(kinds: string, fields: string, ...more: readonly string[]): Promise<string> {
    const format = `jsonpath={range .items[*]}${fields}{"\\n"}{end}`;
    return this.run(['get', kinds, '-l', 'app.kubernetes.io/name=holdfast', '-o', format, ...more]);
  }

  override async remove(): Promise<void> {
    await super.remove();
    const shards = await this.list('namespaces', `${SHARD_OF_LABEL}=${this.namespace}`);
    for (const { metadata } of shards) removeNamespace(metadata.name);
    removeNamespace(this.namespace);
  }
}

/** Creates a namespace that enforces the `restricted` Pod Security Standard. */
export function createNamespace(name: string): void {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  kubectl(
    ['create', '-f', '-'],
    [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } }],
  );
}

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { settingsFrom } from '../../common/config/settings.ts';
import {
  CERTIFICATE_SECRET,
  certifiedNames,
  EXEC_ROOT_CLIENT,
  SECRET,
  STATE_CONFIG_MAP,
  STATE_KEYS,
} from '../../common/deployment/kubernetes.ts';
import { newSecret, SECRET_KEYS } from '../../common/security/secrets.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { planCertificates } from '../../operator/kubernetes/secrets/certificate.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { manifestsOf } from '../synth.ts';

const KUBECTL_MS = 60_000;
const IMAGE = process.env['HOLDFAST_IMAGE'] ?? 'holdfast:dev';

/**
 * A part of an installation, in a namespace of its own, on the cluster of the current kubeconfig.
 */
export class TestNamespace {
  readonly name = `holdfast-test-${randomBytes(3).toString('hex')}`;
  readonly #files = manifestsOf(
    settingsFrom([
      { namespace: this.name, images: { holdfast: IMAGE }, backup: { enabled: false } },
    ]),
  );

  /**
   * Creates the namespace with all settings, passwords and certificates, and applies one manifest
   * file.
   * @param file the manifest's name, such as `50-mysql.yaml`
   * @param replicas the replica count of each StatefulSet. The operator normally sets this count,
   * but does not run in a test namespace.
   */
  async install(file: string, replicas = 3): Promise<void> {
    const change = (manifest: object): object => {
      const { kind, spec } = manifest as { readonly kind: string; readonly spec: object };
      return kind === 'StatefulSet' ? { ...manifest, spec: { ...spec, replicas } } : manifest;
    };
    const passwords = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: SECRET.name, namespace: this.name },
      stringData: Object.fromEntries(SECRET_KEYS.map((key) => [key, newSecret()])),
    };
    const certificate = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: CERTIFICATE_SECRET.name, namespace: this.name },
      stringData: await planCertificates({}, certifiedNames(this.name), Date.now()),
    };
    const state = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: STATE_CONFIG_MAP, namespace: this.name },
      data: { [STATE_KEYS.admitted]: 'yes' },
    };
    this.kubectl(
      ['apply', '-f', '-'],
      [
        ...this.#of('00-namespace.yaml'),
        ...this.#of('20-settings.yaml'),
        passwords,
        certificate,
        state,
        ...this.#of(file).map(change),
      ],
    );
  }

  /** Deletes the namespace, without waiting for completion. */
  remove(): void {
    removeNamespace(this.name);
  }

  /**
   * Runs kubectl in this namespace.
   * @returns its standard output
   * @throws AssertionError when it fails
   */
  kubectl(args: readonly string[], objects?: readonly unknown[]): string {
    return kubectl(['--namespace', this.name, ...args], objects).out.trim();
  }

  /** Runs SQL statements as root, over the Unix socket. */
  sql(pod: string, text: string): string {
    const script = `${EXEC_ROOT_CLIENT} -N -e "$1"`;
    return this.kubectl(['exec', pod, '-c', 'mysql', '--', 'sh', '-c', script, '-', text]);
  }

  #of(file: string): readonly object[] {
    return (this.#files[file] ?? assert.fail(`there is no ${file}`)) as readonly object[];
  }
}

/** The standard output and standard error of kubectl. */
export interface Said {
  readonly out: string;
  readonly error: string;
}

/**
 * Runs kubectl.
 * @param objects manifests to pass on standard input
 * @throws AssertionError when it fails
 */
export function kubectl(args: readonly string[], objects?: readonly unknown[]): Said {
  const input =
    objects === undefined
      ? {}
      : { input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }) };
  const { status, stdout, stderr } = spawnSync('kubectl', args, {
    ...input,
    encoding: 'utf8',
    timeout: KUBECTL_MS,
  });
  assert.equal(status, 0, `kubectl ${args.join(' ')}: ${stderr}`);
  return { out: stdout, error: stderr };
}

/**
 * Deletes a namespace and its PriorityClasses without waiting. Also force-deletes the pods. If any
 * pods remained, Kubernetes would delay the namespace's deletion by half of the longest termination
 * grace period.
 */
export function removeNamespace(name: string): void {
  const remove = ['delete', '--ignore-not-found', '--wait=false'];
  // The namespace is deleted first, so that no new pod is admitted.
  kubectl([...remove, 'namespace', name]);
  kubectl([...remove, '-n', name, 'pods', '--all', '--force', '--grace-period=0']);
  kubectl([...remove, 'priorityclass', `${name}-data`, `${name}-service`]);
}

/**
 * Creates a ServiceAccount with the ClusterRole `view`. The returned `env` makes the CLI use that
 * account.
 */
export function viewerIn(namespace: string) {
  const create = (...args: string[]): string => kubectl(['-n', namespace, 'create', ...args]).out;
  const subject = `--serviceaccount=${namespace}:viewer`;
  create('serviceaccount', 'viewer');
  create('rolebinding', 'viewer', '--clusterrole=view', subject);
  const { out } = kubectl(['config', 'view', '--minify', '--flatten', '-o', 'json']);
  const config = JSON.parse(out) as { users: { user: object }[] };
  for (const entry of config.users) entry.user = { token: create('token', 'viewer').trim() };
  const KUBECONFIG = join(temporaryDirectory('holdfast-viewer-'), 'config');
  writeFileSync(KUBECONFIG, JSON.stringify(config));
  const grant = (verb: string, resources: string): void => {
    create('role', verb, `--verb=${verb}`, `--resource=${resources}`);
    create('rolebinding', verb, `--role=${verb}`, subject);
  };
  return { env: { KUBECONFIG }, grant };
}

/**
 * Polls a synchronous condition, such as a kubectl query.
 * @param holds the condition. An exception counts as false.
 * @throws Error after one minute, with the last exception
 */
export const until = (what: string, holds: () => boolean): Promise<void> =>
  waitFor(what, () => Promise.resolve(holds()), 60_000, 250);

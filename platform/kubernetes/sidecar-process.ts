/*
 * Supports the manifests of release 0.3.0, which run `databases` and `shards` sidecars instead of a
 * maintenance Deployment. In those sidecars, this program creates the declared databases, copies
 * the shards' Secrets and adds new shards.
 */
import { Kube } from '../../common/kubernetes-client/client.ts';
import { print } from '../../common/terminal/command.ts';
import { runInline } from '../maintenance/inline.ts';
import { addShards } from '../maintenance/shards/operation.ts';
import { DECLARED } from './installation/declared.ts';
import { kubernetesInstallation } from './installation/index.ts';
import { keepDatabases, keepShards, repeat } from './installation/secret-loops.ts';

const kube = new Kube(process.env['POD_NAMESPACE'] ?? '');
const installation = kubernetesInstallation(kube);
const { signal } = new AbortController();

async function join(): Promise<{ text: string; isDone: boolean }> {
  const request = await addShards.discover?.(installation, undefined, () => undefined);
  const context = { installation, report: print, signal };
  return { text: request ? await runInline(addShards, request, context) : '', isDone: false };
}

if (DECLARED.databases.length > 0) keepDatabases(kube, installation, { signal });
else await Promise.all([keepShards(installation.shards, { signal }), repeat(join, { signal })]);

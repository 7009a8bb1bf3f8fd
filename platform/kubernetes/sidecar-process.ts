/*
 * The program of the `databases` and `shards` sidecars in the manifests of release 0.3.0, which
 * have no reconciler. It runs the loops of installation/keep.ts, and adds shards inline.
 */
import { Kube } from '../../common/kubernetes-client/client.ts';
import { print } from '../../common/terminal/command.ts';
import { runInline } from '../../maintenance/inline.ts';
import { addShards } from '../../maintenance/shards/operation.ts';
import { DECLARED } from './installation/declared.ts';
import { kubernetesInstallation } from './installation/index.ts';
import { keepDatabases, keepShards, repeat } from './installation/keep.ts';

const kube = new Kube(process.env['POD_NAMESPACE'] ?? '');
const installation = kubernetesInstallation(kube);
const { signal } = new AbortController();

async function join(): Promise<string> {
  const request = await addShards.discover?.(installation, undefined);
  return request ? runInline(addShards, request, { installation, report: print, signal }) : '';
}

if (DECLARED.databases.length > 0) await keepDatabases(kube, installation, signal);
else await Promise.all([keepShards(installation.shards, signal), repeat(join, signal)]);

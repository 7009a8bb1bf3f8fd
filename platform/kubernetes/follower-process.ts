import { json } from 'node:stream/consumers';
import { PORTS } from '../../common/kubernetes.ts';
import { serveFollower } from '../../migrate/process/serve.ts';
import type { Assignment } from '../../migrate/state.ts';
import { Kube } from '../../operator/kubernetes/client.ts';
import { library } from '../../operator/kubernetes/kubeconfig.ts';
import { inClusterDatabases } from './installation/databases.ts';

/* A child of the active reconciler. It reads the cluster's password for each connection. */

const assignment = (await json(process.stdin)) as Assignment;
// Loading it later would count against the timeout of the first connection.
library();
const kube = new Kube(process.env['POD_NAMESPACE'] ?? '');
await serveFollower(assignment, inClusterDatabases(kube, assignment.shard).primary, PORTS.follower);

import { json } from 'node:stream/consumers';
import { PORTS } from '../../common/deployment/kubernetes.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { library } from '../../common/kubernetes-client/kubeconfig.ts';
import { serveFollower } from '../../migrate/process/serve.ts';
import type { Assignment } from '../../migrate/state.ts';
import { inClusterDatabases } from './installation/databases.ts';

/* A child of the active reconciler. It reads the cluster's password for each connection. */

const assignment = (await json(process.stdin)) as Assignment;
// Loading it later would count against the timeout of the first connection.
library();
const kube = new Kube(process.env['POD_NAMESPACE'] ?? '');
await serveFollower(assignment, inClusterDatabases(kube, assignment.shard).primary, PORTS.follower);

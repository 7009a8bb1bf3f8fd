/*
 * The follower process copies an external MySQL server's data and changes during an online
 * migration (data/migrate/). The maintenance reconciler starts the follower, and passes the parameters
 * on standard input. The follower rereads the cluster's password for each connection.
 */
import { json } from 'node:stream/consumers';
import { PORTS } from '../../../common/deployment/kubernetes.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import { library } from '../../../common/kubernetes-client/kubeconfig.ts';
import { serveFollower } from '../../../data/migrate/process/serve.ts';
import type { Assignment } from '../../../data/migrate/state.ts';
import { inClusterDatabases } from '../installation/databases.ts';

const assignment = (await json(process.stdin)) as Assignment;
// Load the Kubernetes client library now, so that the loading time does not count against the first
// connection's timeout.
library();
const kube = new Kube(process.env['POD_NAMESPACE'] ?? '');
await serveFollower(assignment, inClusterDatabases(kube, assignment.shard).primary, PORTS.follower);

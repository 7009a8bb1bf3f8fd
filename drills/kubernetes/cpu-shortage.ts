import { componentOf, startsOf } from '../../platform/kubernetes/objects.ts';
import { SERVERS, signalServer } from '../../platform/kubernetes/status/processes.ts';
import type { CpuShortage } from '../faults/cpu-shortage.ts';
import type { ClusterStage } from './cluster.ts';
import { requireCommands, runCommand } from './commands.ts';
import { pidsOf, role } from './roles.ts';

/** Throttles every node that has a pod of the installation. */
export const THROTTLED_NODES: CpuShortage<ClusterStage> = {
  throttle: async ({ stack, signal }) => {
    requireCommands(stack.commands, 'node-throttle', 'node-unthrottle');
    const nodes = new Set((await stack.pods(signal)).flatMap(({ spec }) => spec.nodeName ?? []));
    await using throttled = new AsyncDisposableStack();
    for (const node of nodes) {
      throttled.defer(() => runCommand(stack.commands, 'node-unthrottle', node));
      await runCommand(stack.commands, 'node-throttle', node);
    }
    return throttled.move();
  },
  starts: async (stage) => {
    const starts = new Map<string, string>();
    for (const pod of await stage.stack.pods(stage.signal)) {
      // Include the PID, because mysqld can restart without a restart of its container.
      const pids =
        componentOf(pod) === 'mysql' ? await pidsOf(stage, pod, role('mysql-replica')) : '';
      starts.set(pod.metadata.name, `${startsOf(pod)} ${pids}`);
    }
    return starts;
  },
  kill: async ({ stack }, member) => {
    await signalServer(stack.kube, member, SERVERS.mysql, 'KILL');
  },
};

import type { V1Pod } from '@kubernetes/client-node';
import { until } from '../../common/async/wait.ts';
import type { Kube } from '../../common/kubernetes-client/client.ts';
import type { Pod } from './objects.ts';

/**
 * The namespace of the helper pods that create network partitions. Most clusters allow privileged
 * pods there.
 */
const NAMESPACE = 'kube-system';
const WAIT = { timeoutMs: 20_000, everyMs: 100 };
/** The maximum duration of a partition, in seconds. It applies even if this program is killed. */
const LONGEST_S = 600;

/**
 * Returns a script that drops all packets of a pod, using the node's own binaries. SIGTERM ends the
 * partition. To enter the pod's network namespace, the script needs one of the pod's processes. It
 * finds one by the mount of /dev/termination-log, whose source path contains the pod's UID.
 */
const scriptFor = (uid: string): string => `
mount='${uid}/containers/[^ ]* /dev/termination-log '
pid=$(grep -ls "$mount" /proc/[0-9]*/mountinfo | head -n 1 | cut -d / -f 3)
[ -n "$pid" ] || { echo 'The pod was not found on its node.' >&2; exit 1; }
each() {
  nsenter -t "$pid" -n iptables -w "$1" INPUT -i eth0 -j DROP &&
    nsenter -t "$pid" -n iptables -w "$1" OUTPUT -o eth0 -j DROP
}
trap 'each -D; exit 0' TERM
each -I || exit 1
echo cut
sleep ${LONGEST_S} &
wait
each -D`;

/**
 * Returns a privileged helper pod that runs on the victim pod's node. The victim is cut off from
 * the network for as long as the helper runs.
 */
const cutterOf = (name: string, { node, image, uid }: Victim): V1Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: NAMESPACE },
  spec: {
    nodeName: node,
    hostPID: true,
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 10,
    tolerations: [{ operator: 'Exists' }],
    containers: [
      {
        name: 'cut',
        image,
        imagePullPolicy: 'IfNotPresent',
        command: ['chroot', '/node', 'sh', '-c', scriptFor(uid)],
        securityContext: { privileged: true, runAsUser: 0 },
        volumeMounts: [{ name: 'node', mountPath: '/node' }],
      },
    ],
    volumes: [{ name: 'node', hostPath: { path: '/' } }],
  },
});

interface Victim {
  readonly node: string;
  /** The image for the helper pod. It is already on the node, so no pull is needed. */
  readonly image: string;
  /** The UID of the pod to isolate. */
  readonly uid: string;
}

function victimIn({ metadata, spec, status }: Pod): Victim {
  const image = status.containerStatuses?.[0]?.image;
  if (spec.nodeName === undefined || image === undefined) {
    throw new Error(`The pod ${metadata.name} is not running yet. Retry in a moment.`);
  }
  return { node: spec.nodeName, image, uid: metadata.uid };
}

const nameFor = ({ metadata }: Pod): string => `holdfast-cut-${metadata.uid}`;

/** Isolates pods from the network. The user needs permission to run privileged pods. */
export class Cuts {
  readonly #kube: Kube;
  readonly #cut = new Map<string, Pod>();

  constructor(kube: Kube) {
    this.#kube = kube.in(NAMESPACE);
  }

  /** Whether the user may create the privileged helper pod, according to a dry run. */
  async isAllowed(): Promise<boolean> {
    const victim = { node: 'any', image: 'any', uid: 'any' };
    const pod = cutterOf('holdfast-cut-try', victim);
    return await this.#kube.create('pods', pod, { query: { dryRun: 'All' } }).then(
      () => true,
      () => false,
    );
  }

  has({ metadata }: Pod): boolean {
    return this.#cut.has(metadata.uid);
  }

  /**
   * Isolates a pod from the network.
   * @throws Error if the pod could not be isolated
   */
  async cut(pod: Pod, signal: AbortSignal): Promise<void> {
    const name = nameFor(pod);
    const cutter = cutterOf(name, victimIn(pod));
    let log = '';
    this.#cut.set(pod.metadata.uid, pod);
    try {
      await this.#kube.create('pods', cutter, { signal });
      await until({ ...WAIT, what: `Starting the pod ${name}`, signal }, async () => {
        log = await this.#kube.log({ pod: name, container: 'cut' }, 10, { signal });
        return log.trim() === 'cut' || null;
      });
    } catch (cause) {
      await this.mend(pod, AbortSignal.timeout(WAIT.timeoutMs));
      throw new Error(
        `Isolating the pod ${pod.metadata.name} from the network failed. ${log.trim()}`,
        { cause },
      );
    }
  }

  async mend(pod: Pod, signal: AbortSignal): Promise<void> {
    const name = nameFor(pod);
    await this.#kube.delete('pods', name, { signal });
    await until({ ...WAIT, what: `Deleting the pod ${name}`, signal }, async () =>
      (await this.#kube.find('pods', name, { signal })) ? null : true,
    );
    this.#cut.delete(pod.metadata.uid);
  }

  /** Reconnects all isolated pods. */
  async close(): Promise<void> {
    const signal = AbortSignal.timeout(WAIT.timeoutMs);
    await Promise.all([...this.#cut.values()].map((pod) => this.mend(pod, signal)));
  }
}

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PORTS, VIRTUAL_IP_CONFIG_MAP } from '../../../common/deployment/kubernetes.ts';
import { entryOf } from '../../../common/history/classify.ts';
import { COLLECT_MS, Collector } from '../../../common/history/collector.ts';
import type { Recorder } from '../../../common/history/recorder.ts';
import type { Api, Paths } from '../../../common/kubernetes-client/api.ts';
import { REDIS_MASTER } from '../../../common/names.ts';
import { fetchJsonFrom } from '../../../common/system/http.ts';
import type { KubernetesConfig } from '../../config.ts';
import type { Pods } from '../pods.ts';
import { askSentinel, readSentinelLogin, type SentinelLogin } from '../workloads/sentinels.ts';
import { podEvents } from './pod-events.ts';

const TIMEOUT_MS = 2000;

interface Dependencies {
  readonly api: Api;
  readonly paths: Paths;
  readonly pods: Pods;
  readonly recorder: Recorder;
  readonly leads: () => boolean;
}

/** The status port of the keepalived agents, or 0 if the installation has no virtual IP. */
async function keepalivedPort(): Promise<number> {
  const { mountPath, key } = VIRTUAL_IP_CONFIG_MAP;
  return Number(await readFile(join(mountPath, key), 'utf8').catch(() => '0'));
}

/**
 * While this operator leads, records the events of the pods, Redis, the backups, the readers and the
 * virtual IP.
 */
export class LayerEvents {
  readonly #config: KubernetesConfig;
  readonly #parts: Dependencies;
  readonly #timer: NodeJS.Timeout;
  /** Undefined on a standby. Each term starts with a new one, since another leader has recorded. */
  #collector: Collector | undefined;
  #login: Promise<SentinelLogin> | undefined;
  #isPolling = false;

  constructor(config: KubernetesConfig, dependencies: Dependencies) {
    this.#config = config;
    this.#parts = dependencies;
    this.#timer = setInterval(() => void this.#poll(), COLLECT_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Called when a pod or the leader has changed. Does no I/O. */
  update(): void {
    const { pods, recorder, leads } = this.#parts;
    if (!leads()) {
      this.#collector = undefined;
      return;
    }
    if (this.#collector === undefined) {
      const { podName } = this.#config;
      const at = new Date().toISOString();
      const text = `${podName} is the leading operator`;
      recorder.record(entryOf(podName, { at, code: 'OPERATOR_LEADING', text }));
    }
    this.#collector ??= new Collector(recorder);
    this.#collector.take('pods', pods.all().flatMap(podEvents));
  }

  async #poll(): Promise<void> {
    this.update();
    const collector = this.#collector;
    if (collector === undefined || this.#isPolling) return;
    this.#isPolling = true;
    const { pods } = this.#parts;
    const virtualIpPort = await keepalivedPort();
    const take = (process: string, host: string | undefined, port: number): Promise<void>[] =>
      host === undefined
        ? []
        : [collector.takeStatus(process, fetchJsonFrom({ host, port }, '/status', TIMEOUT_MS))];
    // The keepalived agents use the host network of the nodes that run nginx.
    const edges = virtualIpPort === 0 ? [] : pods.all('edge');
    const nodes = new Map(edges.map(({ spec, status }) => [spec.nodeName, status?.hostIP]));
    await Promise.all([
      ...pods
        .all('backup')
        .flatMap(({ metadata, status }) => take(metadata.name, status?.podIP, PORTS.backup)),
      ...pods
        .all('reader')
        .flatMap(({ metadata, status }) => take(metadata.name, status?.podIP, PORTS.readerStatus)),
      ...[...nodes].flatMap(([node, host]) => take(node ?? '', host, virtualIpPort)),
      collector.followRedis(
        pods.all('sentinel').map(
          ({ metadata }) =>
            () =>
              this.#masterAt(metadata.name),
        ),
      ),
    ]);
    this.#isPolling = false;
  }

  async #masterAt(name: string): Promise<string | undefined> {
    const { api, paths, pods } = this.#parts;
    if (pods.get(name)?.status?.podIP === undefined) return undefined;
    try {
      const login = await (this.#login ??= readSentinelLogin(api, paths));
      const sentinel = { pods, namespace: this.#config.namespace, name };
      const command = `SENTINEL GET-MASTER-ADDR-BY-NAME ${REDIS_MASTER}`;
      const [master = ''] = await askSentinel(sentinel, login, command);
      return /^redis-\d+/.exec(master)?.[0];
    } catch (error) {
      // The password or the CA may have been rotated.
      this.#login = undefined;
      throw error;
    }
  }
}

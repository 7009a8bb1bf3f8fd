import { setTimeout as sleep } from 'node:timers/promises';
import { entryOf } from '../../../common/history/classify.ts';
import { COLLECT_MS, Collector } from '../../../common/history/collector.ts';
import { historyFile } from '../../../common/history/file.ts';
import { Recorder } from '../../../common/history/recorder.ts';
import { LOOPBACK, REDIS_MASTER } from '../../../common/names.ts';
import { fetchJsonFrom } from '../../../common/system/http.ts';
import { keptConnection } from '../redis/client.ts';
import { readSecrets } from '../stack/data-directory.ts';
import { pathsIn, SYNC_PROXIES } from '../stack/layout.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';

const TIMEOUT_MS = 1000;

/**
 * Records the events of the supervisor, Redis, the backups, the readers and the virtual IP. The
 * operator writes a file of its own.
 */
export class StackHistory {
  readonly #dataDir: string;
  readonly #supervisor: Supervisor;
  readonly #recorder: Recorder;
  readonly #collector: Collector;
  readonly #timer: NodeJS.Timeout;
  /** The connections to the Sentinels, by port. */
  readonly #sentinels = new Map<number, ReturnType<typeof keptConnection>>();
  readonly #closing = new AbortController();
  #polling: Promise<unknown> | undefined;

  constructor(dataDir: string, supervisor: Supervisor) {
    this.#dataDir = dataDir;
    this.#supervisor = supervisor;
    this.#recorder = new Recorder({
      name: 'supervisor',
      update: historyFile(pathsIn(dataDir).history.supervisor),
      intervalMs: 1000,
      failed: ({ message }) =>
        supervisor.say('supervisor', 'FILE_WRITE_FAILED', `cannot write the history: ${message}`),
    });
    this.#collector = new Collector(this.#recorder);
    supervisor.onEvent = ({ at, name, code, text }) =>
      this.#recorder.record(
        entryOf(name, { at: new Date(at).toISOString(), code, text: `${name} ${text}` }),
      );
    this.#timer = setInterval(() => void this.#poll(), COLLECT_MS).unref();
  }

  /** Polls for the last time. Call it before the processes stop, without waiting for it. */
  stopPolling(): void {
    clearInterval(this.#timer);
    void this.#poll();
  }

  /** Writes the queued events. A stalled disk delays the shutdown by at most two seconds. */
  async close(): Promise<void> {
    const written = Promise.resolve(this.#polling).then(() => this.#recorder.flush());
    await Promise.race([written, sleep(2 * TIMEOUT_MS, undefined, { ref: false })]);
    this.#closing.abort();
  }

  async #masterPortAt(port: number): Promise<number | undefined> {
    const options = () => readSecrets(pathsIn(this.#dataDir).secrets).redis;
    const ask =
      this.#sentinels.get(port) ??
      keptConnection({ host: LOOPBACK, port }, options, this.#closing.signal);
    this.#sentinels.set(port, ask);
    const master = await ask((redis) =>
      redis.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', REDIS_MASTER),
    );
    return Array.isArray(master) ? Number(master[1]) : undefined;
  }

  #poll(): Promise<unknown> {
    const { processes } = this.#supervisor;
    const masterAt = async (port: number): Promise<string | undefined> => {
      const masterPort = await this.#masterPortAt(port);
      return processes.find((one) => one.kind === 'redis' && one.port === masterPort)?.name;
    };
    return (this.#polling ??= Promise.all([
      ...processes
        .filter(
          ({ kind, pid }) => pid !== null && ['backup', 'keepalived', 'reader'].includes(kind),
        )
        .map(({ name, kind, port }) => {
          const host = kind === 'reader' ? SYNC_PROXIES.host : LOOPBACK;
          const status = fetchJsonFrom({ host, port }, '/status', TIMEOUT_MS);
          return this.#collector.takeStatus(name, status);
        }),
      this.#collector.followRedis(
        processes
          .filter(({ kind }) => kind === 'sentinel')
          .map(
            ({ port }) =>
              () =>
                masterAt(port),
          ),
      ),
    ]).finally(() => (this.#polling = undefined)));
  }
}

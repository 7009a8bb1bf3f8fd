import type { Log } from '../../common/mysql-client/log.ts';
import type { GatewayConfig } from '../config.ts';
import type { Gateway } from '../gateway.ts';

const RETRY_MS = 1000;

/**
 * The gateway's two MySQL ports. If all gateways share them, the kernel chooses a gateway for each
 * connection, so a withdrawn one must stop listening.
 */
export class SqlPorts {
  readonly #gateway: Gateway;
  readonly #config: GatewayConfig;
  readonly #log: Log;
  /** Closes the ports. Undefined while they are closed. */
  #listening: AbortController | undefined;
  #retryTimer: NodeJS.Timeout | undefined;

  constructor(gateway: Gateway, config: GatewayConfig, log: Log) {
    this.#gateway = gateway;
    this.#config = config;
    this.#log = log;
  }

  /** @throws Error if a port is in use */
  async open(): Promise<void> {
    const { host, port, readPort } = this.#config;
    const { signal } = (this.#listening = new AbortController());
    await this.#gateway.listen({ host, port }, false, signal);
    await this.#gateway.listen({ host, port: readPort }, true, signal);
  }

  /** Stops or resumes listening. Open connections are not affected. */
  setInService(isInService: boolean): void {
    clearTimeout(this.#retryTimer);
    if (this.#config.sharesPorts === 'no' || isInService === (this.#listening !== undefined))
      return;
    if (isInService) {
      this.open().catch((error: Error) => this.#retry(error));
    } else {
      this.#listening?.abort();
      this.#listening = undefined;
    }
  }

  #retry({ message: cause }: Error): void {
    this.#log.error({ cause }, 'The gateway cannot listen again; retrying');
    this.setInService(false);
    this.#retryTimer = setTimeout(() => this.setInService(true), RETRY_MS);
  }
}

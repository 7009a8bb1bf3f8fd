import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import type { Endpoint } from '../../common/mysql/members.ts';
import { listenTogether } from '../../common/system/listen-together.ts';

/**
 * The readers' endpoint on one machine, which is a Service on Kubernetes. Each reader listens on it
 * while it serves, and the kernel spreads the connections among them.
 */
export class SharedPort {
  readonly #address: Endpoint;
  readonly #mysqld: Endpoint;
  #listening: AbortController | undefined;

  constructor(address: Endpoint, mysqld: Endpoint) {
    this.#address = address;
    this.#mysqld = mysqld;
  }

  /**
   * Starts or stops listening. Open connections are not affected.
   * @throws Error if another program has the port
   */
  async setOpen(isOpen: boolean): Promise<void> {
    if (isOpen === (this.#listening !== undefined)) return;
    this.#listening?.abort();
    this.#listening = isOpen ? new AbortController() : undefined;
    if (this.#listening === undefined) return;
    const server = createServer({ noDelay: true }, (client) => {
      const mysqld = connect({ ...this.#mysqld, noDelay: true });
      pipeline(client, mysqld, client, () => undefined);
    });
    await listenTogether(server, this.#address, this.#listening.signal);
  }
}

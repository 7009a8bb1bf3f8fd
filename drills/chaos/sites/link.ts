import { LOOPBACK } from '../../../common/names.ts';
import { Link } from '../../../platform/local/links/link.ts';
import { reservePorts } from '../../harness/ports.ts';
import type { Direction } from '../fault-parts.ts';

/** The network between two sites: a proxy before each write port, which delays both directions. */
export class SiteLink implements AsyncDisposable {
  /** For each site, the `HOST:PORT` at which the other one reaches it. */
  readonly addresses: readonly string[];
  readonly #links: readonly Link[];
  readonly #delayMs: number;

  private constructor(links: readonly Link[], firstPort: number, delayMs: number) {
    this.#delayMs = delayMs;
    this.#links = links;
    this.addresses = links.map((_, index) => `${LOOPBACK}:${firstPort + index}`);
    this.#restore();
  }

  /** @param delayMs in each direction */
  static async open(writePorts: readonly number[], delayMs = 30): Promise<SiteLink> {
    const firstPort = await reservePorts();
    const links = writePorts.map((port, index) => Link.open(firstPort + index, port));
    return new SiteLink(await Promise.all(links), firstPort, delayMs);
  }

  /** Holds all data until the result is disposed. @param direction as seen from the first site */
  cut(direction: Direction): Disposable {
    const [first, second] = this.#links;
    const sides = {
      'both ways': ['both', 'both'],
      inbound: ['to', 'from'],
      outbound: ['from', 'to'],
    } as const;
    first?.cut(sides[direction][0]);
    second?.cut(sides[direction][1]);
    return { [Symbol.dispose]: () => this.#restore() };
  }

  /** Ends all connections between the sites. */
  reset(): void {
    for (const link of this.#links) link.reset();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#links.map((link) => link.close()));
  }

  #restore(): void {
    for (const link of this.#links) {
      link.mend();
      link.expose({ delayMs: this.#delayMs, lost: 0 });
    }
  }
}

import { Problem } from '../../common/errors/problem.ts';
import { run } from '../../common/system/run.ts';
import type { AgentSettings } from './config.ts';

type Forwarding = Pick<AgentSettings, 'routerId' | 'address' | 'ports'>;

/** The nftables hook priority. These chains must run before kube-proxy's, which have -100. */
const PRIORITY = -110;

/**
 * An nftables script that atomically replaces the DNAT from the virtual IP to an edge pod.
 *
 * kube-proxy's NodePort rules match only while the node has the address, and in nftables mode not
 * at all. Established connections depend on conntrack, not on this table.
 * @param pod the edge pod's IP address; undefined removes the table
 */
function forwardRules({ routerId, address, ports }: Forwarding, pod: string | undefined): string {
  const table = `ip holdfast_forward_${routerId}`;
  const removal = `add table ${table}\ndelete table ${table}\n`;
  if (pod === undefined) return removal;
  const rules = ports.map(
    ({ port, target }) => `    ip daddr ${address} tcp dport ${port} dnat to ${pod}:${target}\n`,
  );
  // `prerouting` handles traffic from other hosts, and `output` that of clients on the node itself.
  const chains = ['prerouting', 'output'].map(
    (hook) =>
      `  chain ${hook} {\n    type nat hook ${hook} priority ${PRIORITY};\n${rules.join('')}  }\n`,
  );
  return `${removal}table ${table} {\n${chains.join('')}}\n`;
}

/** Keeps the node's DNAT pointed at one edge pod. */
export class Forwarder {
  readonly #forwarding: Forwarding;
  /**
   * The IP address of the pod that traffic is forwarded to. Null (unknown) until the first update,
   * since a killed agent leaves its nftables rules behind.
   */
  #pod: string | undefined | null = null;
  #updating: Promise<void> | undefined;
  #failure: Error | undefined;

  constructor(forwarding: Forwarding) {
    this.#forwarding = forwarding;
  }

  get isForwarding(): boolean {
    return typeof this.#pod === 'string';
  }

  /**
   * Starts an update, unless one is running. Call it repeatedly.
   * @throws Problem when an earlier update has failed
   */
  forwardTo(pod: string | undefined): void {
    if (this.#failure !== undefined) throw this.#failure;
    if (pod === this.#pod) return;
    this.#updating ??= this.#apply(pod)
      .catch((error: Error) => void (this.#failure = error))
      .finally(() => (this.#updating = undefined));
  }

  async remove(): Promise<void> {
    await this.#updating;
    await this.#apply(undefined);
  }

  async #apply(pod: string | undefined): Promise<void> {
    await run(['nft', forwardRules(this.#forwarding, pod)]).catch(
      (cause: Error & { output?: string }) => {
        throw new Problem(
          'Updating the DNAT of the virtual IP failed. It needs CAP_NET_ADMIN and the kernel ' +
            `modules nf_tables, nft_nat and nft_chain_nat.\n${cause.output ?? cause.message}`,
          { code: 'UNSUPPORTED_PLATFORM', cause },
        );
      },
    );
    this.#pod = pod;
  }
}

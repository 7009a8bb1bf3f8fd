import { Problem } from '../../common/errors/problem.ts';
import { run } from '../../common/system/run.ts';
import type { AgentSettings } from './config.ts';

type Forwarding = Pick<AgentSettings, 'routerId' | 'address' | 'ports'>;

/** The nftables hook priority. These chains must run before kube-proxy's, which have -100. */
const PRIORITY = -110;

/**
 * Returns an nftables script that atomically replaces the DNAT rules from the virtual IP to an edge
 * (nginx) pod. Established connections are unaffected, because conntrack handles them.
 *
 * kube-proxy's NodePort rules cannot do this job. They match the virtual IP only while the node
 * holds it, and never in kube-proxy's nftables mode.
 * @param pod the edge pod's IP address; undefined removes the nftables table
 */
function forwardRules({ routerId, address, ports }: Forwarding, pod: string | undefined): string {
  const table = `ip holdfast_forward_${routerId}`;
  const removal = `add table ${table}\ndelete table ${table}\n`;
  if (pod === undefined) return removal;
  const rules = ports.map(
    ({ port, target }) => `    ip daddr ${address} tcp dport ${port} dnat to ${pod}:${target}\n`,
  );
  // `prerouting` handles traffic from other hosts, and `output` handles traffic from the node
  // itself.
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
   * The IP address of the pod that traffic is forwarded to. Null means unknown: until the first
   * update, nftables may still have the rules of a previous process that was killed.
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
   * Starts pointing the DNAT rules at `pod`. Does nothing while another update is running, so the
   * caller must call this method repeatedly.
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

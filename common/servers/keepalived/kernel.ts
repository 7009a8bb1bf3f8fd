import { networkInterfaces } from 'node:os';
import { Problem } from '../../errors/problem.ts';
import { argvOf, run, type Program } from '../../system/run.ts';
import type { NodeSettings } from './node.ts';
import { nodeRules, relayRules, removal } from './rules.ts';

/** The programs that a node needs. */
export interface VrrpPrograms {
  readonly keepalived: Program;
  readonly nft: Program;
  readonly ip: Program;
}

/** The interface that has this IPv4 address; undefined when none has. */
export const interfaceWith = (wanted: string): string | undefined =>
  Object.entries(networkInterfaces()).find(([, addresses]) =>
    addresses?.some(({ address }) => address === wanted),
  )?.[0];

/** Manages a node's kernel state: its nftables rules and the virtual IP. */
export class KernelState {
  readonly #programs: VrrpPrograms;
  #applied = { base: '', relay: '' };

  constructor(programs: VrrpPrograms) {
    this.#programs = programs;
  }

  /**
   * Updates the nftables rules in one transaction.
   * @param responding the addresses of the other live nodes, to which this node forwards packets of
   * TCP connections that it does not know
   * @throws Problem if the kernel rejects the rules
   */
  async applyRules(node: NodeSettings, responding: readonly string[]): Promise<void> {
    const base = nodeRules(node);
    const relay = relayRules(node, responding);
    if (base !== this.#applied.base) await this.#nft(base + relay);
    else if (relay !== this.#applied.relay) await this.#nft(relay);
    this.#applied = { base, relay };
  }

  removeRules(node: NodeSettings): Promise<void> {
    return this.#nft(removal(node));
  }

  /** Removes the virtual IP from the interface, where a killed keepalived leaves it assigned. */
  async removeAddress({ virtualIp, interface: device }: NodeSettings): Promise<void> {
    if (interfaceWith(virtualIp) !== device) return;
    const { ip } = this.#programs;
    await run(argvOf(ip, ['address', 'delete', `${virtualIp}/32`, 'dev', device]), { env: ip.env });
  }

  async #nft(input: string): Promise<void> {
    const { nft } = this.#programs;
    // Pass the script as an argument: Node's stdio pipes are sockets, which nft refuses to read.
    await run(argvOf(nft, [input]), { env: nft.env }).catch((cause: Error & { output: string }) => {
      throw new Problem(
        'Loading the nftables rules of the virtual IP failed. They need CAP_NET_ADMIN, and Linux ' +
          '5.16 or later with the modules nf_tables, nft_ct, nft_nat, nft_chain_nat and ' +
          `nft_dup_ipv4.\n${/^Error: .*/m.exec(cause.output)?.[0] ?? cause.message}`,
        { code: 'UNSUPPORTED_PLATFORM', cause },
      );
    });
  }
}

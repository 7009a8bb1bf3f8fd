import type { NodeSettings } from './node.ts';
import type { AgentStatus, NodeState, VirtualIpEvent } from './status.ts';

const EVENTS_KEPT = 50;

/** Tracks a keepalived node's VRRP state, and records an event for each change. */
export class StateLog {
  readonly #log: (line: string) => void;
  #events: readonly VirtualIpEvent[] = [];
  #state: NodeState = 'fault';
  #since = new Date().toISOString();

  constructor(log: (line: string) => void) {
    this.#log = log;
  }

  get state(): NodeState {
    return this.#state;
  }

  observe(
    { name, virtualIp, priority }: NodeSettings,
    { isHolder, isHealthy }: { readonly isHolder: boolean; readonly isHealthy: boolean },
  ): void {
    const previous = this.#state;
    this.#state = isHolder ? 'master' : isHealthy ? 'backup' : 'fault';
    if (this.#state === previous) return;
    this.#since = new Date().toISOString();
    if (this.#state === 'fault') this.#add('VIRTUAL_IP_FAULT', `${name} is down or stopping`);
    if (previous === 'master')
      this.#add('VIRTUAL_IP_RELEASED', `${name} released the virtual IP ${virtualIp}`);
    if (isHolder)
      this.#add(
        'VIRTUAL_IP_ACQUIRED',
        `${name} holds the virtual IP ${virtualIp}, with priority ${priority}`,
      );
  }

  status({ name, virtualIp: address, priority, peers }: NodeSettings): AgentStatus {
    return {
      name,
      address,
      priority,
      state: this.#state,
      since: this.#since,
      peers: peers.map((peer) => peer.address),
      events: this.#events,
    };
  }

  #add(code: VirtualIpEvent['code'], text: string): void {
    this.#events = [...this.#events, { at: this.#since, code, text }].slice(-EVENTS_KEPT);
    this.#log(text);
  }
}

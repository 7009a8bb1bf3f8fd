import { readConfig, text, type Variables } from '../../common/config/environment.ts';
import type { VirtualIpSettings } from '../../common/config/sections/virtual-ip.ts';

/** A TCP port of the virtual IP, and the port of the edge pod to which it leads. */
export interface ForwardedPort {
  readonly port: number;
  readonly target: number;
}

/** The settings that the manifests pass to the virtual IP agent on every node. */
export interface AgentSettings extends VirtualIpSettings {
  /** The namespace of the edge pods. */
  readonly namespace: string;
  /** The directory for keepalived's files. */
  readonly directory: string;
  readonly ports: readonly ForwardedPort[];
}

/** The settings of the agent on one node. */
export interface AgentConfig extends AgentSettings {
  readonly node: string;
}

/**
 * Reads the virtual IP agent's settings from the environment.
 * @throws ConfigError
 */
export function agentConfig(env: Variables): AgentConfig {
  const { settings, node } = readConfig(
    {
      settings: {
        variable: 'VIRTUAL_IP_SETTINGS',
        parse: (json: string) => JSON.parse(json) as AgentSettings,
        meaning: 'JSON that holdfast synth writes',
      },
      node: { variable: 'NODE_NAME', parse: text, meaning: "the name of the pod's node" },
    },
    env,
  );
  return { ...settings, node };
}

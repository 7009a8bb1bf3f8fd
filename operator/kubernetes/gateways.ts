import { lookup } from 'node:dns/promises';
import { PORTS } from '../../common/deployment/kubernetes.ts';
import type { KubernetesConfig } from '../config.ts';
import type { GatewayEndpoint, Gateways } from '../history/sessions.ts';
import type { Pods } from './pods.ts';

const port = PORTS.gatewayMetrics;

/**
 * Finds the gateways. An additional shard's operator may not list the pods of the main namespace, so
 * it resolves a headless Service there.
 */
export function gatewaysOf(
  { shard, gatewayService, gatewayCount }: KubernetesConfig,
  pods: Pods,
): Gateways {
  const own = (): Promise<readonly GatewayEndpoint[]> => {
    if (!pods.isListed) return Promise.reject(new Error('The pods have not been listed yet'));
    const all = pods.all('gateway');
    return Promise.resolve(
      all.map(({ metadata, status }) => ({ name: metadata.name, host: status?.podIP, port })),
    );
  };
  const resolved = async (): Promise<readonly GatewayEndpoint[]> => {
    const found = await lookup(gatewayService, { all: true }).catch(() => []);
    const hosts = found.map(({ address }) => address);
    const absent =
      hosts.length < gatewayCount ? [{ name: 'a gateway', host: undefined, port }] : [];
    return [...hosts.map((host) => ({ name: `the gateway at ${host}`, host, port })), ...absent];
  };
  return { shard, list: gatewayService === '' ? own : resolved };
}

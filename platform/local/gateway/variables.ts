import { liveVariables } from '../../../common/config/sections/gateway.ts';
import type { GatewayVariables } from '../../../common/deployment/gateway-settings.ts';
import { shardVariables } from '../shards/config.ts';
import { readSecrets } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';
import type { StackDependencies } from '../stack/specs/dependencies.ts';
import { gatewayCertificate } from './tls.ts';

/** The gateway settings that `holdfast reload` can change without restarting the gateway. */
export function reloadable({ dataDir, config: { settings } }: StackDependencies): GatewayVariables {
  const { certificate, key } = gatewayCertificate(dataDir, settings);
  return {
    ...liveVariables(settings),
    GATEWAY_HOLD_SECONDS: String(settings.gateway.holdSeconds),
    GATEWAY_GRACE_SECONDS: String(settings.gateway.graceSeconds),
    GATEWAY_CERTIFICATE: certificate,
    GATEWAY_KEY: key,
  };
}

/** The content of a gateway's settings directory, with the current passwords. */
export const gatewayVariables = (parts: StackDependencies): GatewayVariables => ({
  ...reloadable(parts),
  MYSQL_SERVICE_PASSWORD: readSecrets(pathsIn(parts.dataDir).secrets).mysql.service,
  ...shardVariables(parts),
});

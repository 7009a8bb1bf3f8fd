/** The sync proxy's entry point, relative to the checkout. */
export const SYNC_PROXY_PROGRAM = 'common/servers/sync-proxy/main.ts';

/** Node options that keep the proxy's heap small. */
export const SYNC_PROXY_NODE_OPTIONS: readonly string[] = [
  '--max-semi-space-size=1',
  '--optimize-for-size',
];

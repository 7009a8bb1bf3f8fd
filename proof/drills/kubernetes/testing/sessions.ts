import assert from 'node:assert/strict';
import type { SessionsView } from '../../../../platform/sessions/view.ts';
import type { Application } from './application.ts';
import type { Installation } from './installation.ts';

/** Checks `holdfast sessions`. Call it while the application writes through both gateways. */
export async function checkSessions(
  installation: Installation,
  application: Application,
): Promise<void> {
  const podIp = (pod: string) => ['get', 'pod', pod, '-o', 'jsonpath={.status.podIP}'];
  const address = (await application.kubectl.run(podIp('shop'))).trim();
  const view = JSON.parse(await installation.holdfast('sessions', '--json')) as SessionsView;
  assert.deepEqual(view.missing, []);
  const own = view.sessions.filter(({ user, gateway }) => user === 'shop' && gateway !== null);
  assert.deepEqual(new Set(own.map(({ gateway }) => gateway)), new Set(['gateway-0', 'gateway-1']));
  assert.deepEqual(
    new Set(own.map(({ client, failover }) => `${client.split(':')[0]} ${failover?.outcome}`)),
    new Set([`${address} continue`]),
  );
}

import { freePorts } from '../../../drills/harness/ports.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { prepareNginx, workerUser } from '../../../platform/local/nginx.ts';
import { findPrograms } from '../../../platform/local/programs/programs.ts';
import { COUNTS, numbered, portsFrom } from '../../../platform/local/stack/layout.ts';
import type { TestBed } from '../servers/test-bed.ts';

/**
 * Starts more nginx processes in front of a stack's web processes, but without a cache.
 * @returns their URL
 */
export async function startUncachedNginx(testBed: TestBed, { basePort }: Stack): Promise<string> {
  const { nginx } = await testBed.find(findPrograms);
  const webPorts = numbered('web').map(({ index }) => portsFrom(basePort).web(index));
  const [httpPort = 0, ...healthPorts] = await freePorts(1 + COUNTS.nginx);
  for (const [index, healthPort] of healthPorts.entries()) {
    const name = `uncached-nginx-${index}`;
    const directory = testBed.directory(name);
    const settings = { directory, httpPort, healthPort, webPorts, cacheSeconds: 0 };
    await testBed.start(
      name,
      prepareNginx(nginx, { ...settings, ...workerUser() }),
      nginx.env,
      `http://127.0.0.1:${healthPort}/healthz`,
    );
  }
  return `http://127.0.0.1:${httpPort}`;
}

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LOOPBACK } from '../../../common/names.ts';
import { programPath } from '../../../common/paths.ts';
import { argvOf } from '../../../common/system/run.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { findHaproxy } from '../../../platform/local/programs/programs.ts';
import { GATEWAY_NODE_OPTIONS } from '../../../platform/local/stack/specs/programs.ts';
import { logIn, type Login } from '../servers/application.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { Endpoint } from './cluster.ts';

/** Starts HAProxy in TCP mode, with its default of one thread for each CPU. */
export async function startHaproxy(testBed: TestBed, target: Login): Promise<Endpoint> {
  const haproxy = await testBed.find(findHaproxy);
  const [port = 0] = await freePorts(1);
  const file = join(testBed.directory('haproxy'), `${port}.cfg`);
  writeFileSync(
    file,
    `global
      maxconn 400
    defaults
      timeout connect 5s
      timeout client 60s
      timeout server 60s
    listen mysql
      mode tcp
      bind ${LOOPBACK}:${port}
      server primary ${LOOPBACK}:${target.port}\n`,
  );
  const pid = await testBed.start('haproxy', argvOf(haproxy, ['-f', file]), haproxy.env, () =>
    logIn({ ...target, port }),
  );
  return { port, pids: [pid] };
}

/**
 * Starts Node.js proxies that only forward TCP bytes. They share one port, as the gateways do. Port
 * sharing requires Linux, so other systems get a single proxy.
 */
export async function startPipes(
  testBed: TestBed,
  target: Login,
  count: number,
): Promise<Endpoint> {
  const [port = 0] = await freePorts(1);
  const program = programPath('testing/bench/peers/pipe-process.ts');
  const argv = [process.execPath, ...GATEWAY_NODE_OPTIONS, program, `${port}`, `${target.port}`];
  const starts = Array.from({ length: process.platform === 'linux' ? count : 1 }, (_, index) =>
    testBed.start(`pipe-${index}`, argv, {}, () => logIn({ ...target, port })),
  );
  return { port, pids: await Promise.all(starts) };
}

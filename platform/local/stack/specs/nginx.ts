import { join } from 'node:path';
import { keptAlive } from '../../../../common/health/self-test.ts';
import { LOOPBACK } from '../../../../common/names.ts';
import { CUT_OFF, REFUSES_WRITES, testNginx } from '../../../../common/servers/nginx/health.ts';
import type { NginxSettings } from '../../../../common/servers/nginx/settings.ts';
import { signalProcess } from '../../../../common/system/processes.ts';
import { certificateDirectory } from '../../edge.ts';
import { portsOfWeb } from '../../links/addresses.ts';
import {
  drainNginx,
  prepareNginx,
  reconfigureNginx,
  reloadNginx,
  startNginxDrain,
  workerUser,
} from '../../nginx.ts';
import type { ProcessSpec } from '../../supervisor/spec.ts';
import { inherited, pathsIn, portsFrom } from '../layout.ts';
import { apiPrograms, PATIENCE, type StackDependencies } from './dependencies.ts';

/**
 * Defines how the supervisor runs one nginx.
 * @param overrides the settings that differ when nginx runs in a network namespace, for the virtual
 * IP
 */
export function nginxSpec(
  parts: StackDependencies,
  index: number,
  overrides: Partial<NginxSettings> = {},
): ProcessSpec {
  const { dataDir, config } = parts;
  const { nginx } = apiPrograms(parts);
  const ports = portsFrom(config.basePort);
  const name = `nginx-${index}`;
  const healthPort = ports.nginxHealth(index);
  const { edge, api } = config.settings;
  const tls = {
    port: edge.tls.port,
    store: certificateDirectory(dataDir),
    nginxVersion: nginx.version,
  };
  const settings = {
    directory: pathsIn(dataDir).process(name),
    httpPort: config.httpPort,
    healthPort,
    pagePort: ports.page,
    webPorts: portsOfWeb(config),
    cacheSeconds: edge.cacheSeconds,
    tls: edge.tls.certificate === '' ? undefined : tls,
    access: api,
    ...workerUser(),
    ...overrides,
  };
  const probe = { port: healthPort, path: '/healthz' };
  const setInService = (pid: number, isInService: boolean): void =>
    reconfigureNginx(nginx, { ...settings, isWithdrawn: !isInService }, pid);
  return {
    name,
    kind: 'nginx',
    cwd: dataDir,
    port: config.httpPort,
    version: `nginx ${nginx.version}`,
    logFile: pathsIn(dataDir).log(name),
    launch: (_signal, isWithdrawn = false) => ({
      argv: prepareNginx(nginx, { ...settings, isWithdrawn }),
      env: { ...inherited(), ...nginx.env },
    }),
    revision: JSON.stringify(settings),
    // nginx is reloaded in place, because a restart would reset the connections in its listen
    // queue.
    reload: (pid) => reloadNginx(nginx, settings, pid),
    drain: () => drainNginx(settings.directory),
    // On SIGQUIT, nginx finishes the requests in flight, within worker_shutdown_timeout.
    askToStop: async (pid) => signalProcess(pid, 'SIGQUIT'),
    stopTimeoutMs: 7000,
    ready: probe,
    alive: { ...probe, ...PATIENCE },
    health: {
      createTest: (signal) => {
        const target = keptAlive({ host: LOOPBACK, port: healthPort }, signal);
        return () => testNginx(target);
      },
      // If nginx already fails requests, a drain would only fail more of them.
      startDrain: (problem) =>
        problem === CUT_OFF || problem === REFUSES_WRITES
          ? 0
          : startNginxDrain(settings.directory, { isLeaving: true }),
      setInService,
      restartsFor: REFUSES_WRITES,
      files: [join(settings.directory, 'nginx.conf')],
      restoreFiles: setInService,
    },
  };
}

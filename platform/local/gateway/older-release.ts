import { APPLIED_PATH } from '../../../common/deployment/gateway-settings.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { ask } from '../../../common/system/http.ts';
import { requireStatus } from '../commands/running.ts';
import { storedShards } from '../shards/paths.ts';
import { pathsIn } from '../stack/layout.ts';
import { gatewayInstallLaunch } from '../stack/specs/programs.ts';
import { runStep } from '../stack/step.ts';

const RESPONSE_MS = 5000;
const INSTALL_MS = 30_000;
const REMEDY = 'Stop and start the stack to complete the upgrade.';

/** Whether a gateway reads settings only at its start, as under a supervisor of release 0.3.0. */
const needsRestarts = (metricsPort: number): Promise<boolean> =>
  ask(metricsPort, { method: 'GET', path: APPLIED_PATH }, AbortSignal.timeout(RESPONSE_MS)).then(
    ({ status }) => status === 404,
    () => false,
  );

/**
 * Installs the gateway's stored procedures if the stack's supervisor process still runs release
 * 0.3.0 after a package upgrade. That supervisor restarts gateways with the upgraded code, but does
 * not create the procedures that the upgraded code calls.
 * @throws Problem if the installation fails
 */
export async function prepareOlderGateways(
  dataDir: string,
  report: (text: string) => void,
): Promise<void> {
  const { processes, basePort } = await requireStatus(dataDir);
  const gateways = processes.filter(({ kind }) => kind === 'gateway');
  if (!(await Promise.all(gateways.map(({ port }) => needsRestarts(port)))).includes(true)) return;
  report(`An older release started this stack, so changes restart its gateways. ${REMEDY}`);
  for (let shard = 0; shard < storedShards(dataDir); shard += 1)
    await runStep({
      what: "installing the gateway's procedures",
      launch: () => gatewayInstallLaunch({ dataDir, config: { basePort } }, shard),
      logFile: pathsIn(dataDir).log('migrations'),
      report,
      signal: AbortSignal.timeout(INSTALL_MS),
    }).catch((cause: unknown) => {
      const text = `The gateways cannot restart, because installing their procedures failed. ${REMEDY}`;
      throw new Problem(text, { code: 'UNSUPPORTED_VERSION', cause });
    });
}

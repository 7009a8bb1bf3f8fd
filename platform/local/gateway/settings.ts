import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../../common/async/wait.ts';
import {
  APPLIED_PATH,
  hasApplied,
  readVariables,
  type Applied,
  type GatewayVariables,
} from '../../../common/deployment/gateway-settings.ts';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { fetchJson } from '../../../common/system/http.ts';

const RESPONSE_MS = 5000;
const APPLIED_MS = 60_000;

export interface LocalGateway {
  readonly name: string;
  /** The gateway's metrics port. */
  readonly port: number;
  /** The gateway's settings directory. */
  readonly directory: string;
}

/**
 * Writes a gateway's settings to its directory, one file per setting, in the given order. Unchanged
 * files are not rewritten, so that a gateway can restart on a full disk.
 * @param others whether to keep or remove files that are not in `variables`
 * @throws Problem if the files cannot be written
 */
export function writeVariables(
  directory: string,
  variables: GatewayVariables,
  others: 'keep' | 'remove',
): void {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    const stored = readVariables(directory);
    const next = join(directory, `.next-${process.pid}`);
    for (const [name, value] of Object.entries(variables)) {
      if (stored[name] === value) continue;
      writeFileSync(next, value, { mode: 0o600 });
      renameSync(next, join(directory, name));
    }
    for (const name of Object.keys(stored))
      if (others === 'remove' && !(name in variables)) rmSync(join(directory, name));
  } catch (error) {
    throw diskProblem(error, "Saving the gateway's settings", directory);
  }
}

/**
 * Updates the settings of a running gateway, and waits until the gateway has applied them.
 * @param current returns the settings to apply. It is called for each attempt, because another
 * process may change a password meanwhile.
 * @throws Problem if the settings cannot be saved, or are not applied in time
 */
export async function configureGateway(
  { name, port, directory }: LocalGateway,
  current: () => GatewayVariables,
): Promise<void> {
  writeVariables(directory, current(), 'keep');
  await until({ what: `Updating ${name}`, timeoutMs: APPLIED_MS, everyMs: 100 }, async () => {
    const wanted = current();
    writeVariables(directory, wanted, 'keep');
    const applied = (await fetchJson(port, APPLIED_PATH, RESPONSE_MS)) as Applied;
    return hasApplied(applied, wanted) || null;
  }).catch((cause: unknown) => {
    throw new Problem(
      `${name} has not applied its new settings within ${APPLIED_MS / 1000} s. See npx holdfast logs ${name}, then run the command again.`,
      { code: 'TIMEOUT', cause },
    );
  });
}

import { declaredAccounts } from '../../../common/config/sections/readers.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { requestFor } from '../../maintenance/databases/declared.ts';
import { databases as operation } from '../../maintenance/databases/operation.ts';
import { runInline } from '../../maintenance/inline.ts';
import { localInstallation } from '../installation.ts';
import type { Host } from '../stack/host.ts';

/**
 * Creates the databases and accounts that the settings declare.
 * @returns a message for each change
 */
async function createDeclared(host: Host): Promise<readonly string[]> {
  const { settings } = host.parts().config;
  const declared = [...settings.databases, ...declaredAccounts(settings)];
  const context = { installation: localInstallation(host), report: () => {}, signal: host.signal };
  const changes = await runInline(operation, requestFor(declared), context);
  return changes.split('\n').filter((line) => line !== '');
}

/**
 * Creates the declared databases. A failure is only a warning, so that the other databases stay
 * available.
 * @param lines collects the messages to print once the stack is ready
 */
export async function createAtStart(host: Host, lines: string[]): Promise<void> {
  const { databases, accounts } = host.parts().config.settings;
  try {
    lines.push(...(await createDeclared(host)));
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    lines.push(...`Warning: ${error.message}`.split('\n'), 'npx holdfast reload tries again.');
  }
  if (databases.length > 0)
    lines.push('npx holdfast database url NAME prints the URL of a declared database.');
  if (accounts.length > 0)
    lines.push('npx holdfast account url NAME prints the URL of a declared account.');
}

/**
 * Creates the declared databases, as the last step of a reload.
 * @throws Problem when a database could not be created
 */
export async function createAtReload(host: Host, report: (step: string) => void): Promise<void> {
  try {
    for (const change of await createDeclared(host)) report(change);
  } catch (error) {
    if (error instanceof Problem) error.message += '\nAll other settings were applied.';
    throw error;
  }
}

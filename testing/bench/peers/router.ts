import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LOOPBACK } from '../../../common/names.ts';
import { argvOf } from '../../../common/system/run.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { findRouter } from '../../../platform/local/programs/programs.ts';
import { logIn } from '../servers/application.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { Endpoint } from './cluster.ts';

/** Parts of Router's configuration file. */
export interface Route {
  readonly destinations: string;
  /** Additional options for the `[DEFAULT]` section, optionally followed by more sections. */
  readonly options?: string;
}

/**
 * Starts MySQL Router. TLS is off, as for all other benchmark subjects.
 * @param password the password of the application's account
 */
export async function startRouter(
  testBed: TestBed,
  password: string,
  { destinations, options = '' }: Route,
): Promise<Endpoint> {
  const { router } = await testBed.find(findRouter);
  const [port = 0] = await freePorts(1);
  const directory = testBed.directory(`router-${port}`);
  const file = join(directory, 'mysqlrouter.conf');
  // A Router that was unpacked instead of installed would still search /usr for its plugins.
  const plugins = join(router.command.at(-1) ?? '', '../../lib/mysqlrouter/plugin');
  writeFileSync(
    file,
    `[DEFAULT]
logging_folder =
runtime_folder = ${directory}
data_folder = ${directory}
${existsSync(plugins) ? `plugin_folder = ${plugins}` : ''}
${options}

[routing:primary]
bind_address = ${LOOPBACK}
bind_port = ${port}
destinations = ${destinations}
routing_strategy = first-available
protocol = classic
client_ssl_mode = DISABLED
server_ssl_mode = AS_CLIENT
max_connect_errors = 4294967295
`,
  );
  const pid = await testBed.start(`router-${port}`, argvOf(router, ['-c', file]), router.env, () =>
    logIn({ port, password }),
  );
  return { port, pids: [pid] };
}

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LOOPBACK } from '../../../common/names.ts';
import { argvOf } from '../../../common/system/run.ts';
import { findRouter } from '../../../platform/local/programs/programs.ts';
import { freePorts } from '../../harness/ports.ts';
import { logIn } from '../servers/application.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { Endpoint } from './cluster.ts';

/** Parts of Router's configuration file. */
export interface Route {
  readonly destinations: string;
  /** Further options of `[DEFAULT]`, then further sections. */
  readonly options?: string;
}

/** Starts MySQL Router, without TLS like all other subjects. @param password the application's */
export async function startRouter(
  testBed: TestBed,
  password: string,
  { destinations, options = '' }: Route,
): Promise<Endpoint> {
  const { router } = await testBed.find(findRouter);
  const [port = 0] = await freePorts(1);
  const directory = testBed.directory(`router-${port}`);
  const file = join(directory, 'mysqlrouter.conf');
  // An unpacked Router would look for its plugins in /usr.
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

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { membersText, type MemberAddress } from '../../common/mysql/members.ts';
import { LOOPBACK } from '../../common/names.ts';
import { CACHE_DIR, programPath } from '../../common/paths.ts';
import {
  SYNC_PROXY_NODE_OPTIONS,
  SYNC_PROXY_PROGRAM,
} from '../../common/servers/sync-proxy/launch.ts';
import { freePorts } from '../../drills/harness/ports.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { ServerProcess, type Guardian } from './process.ts';

/** A real sync proxy, which restarts whenever it exits. */
export interface TestProxy {
  readonly host: string;
  /** The status port. */
  readonly port: number;
  readonly process: ServerProcess;
  /** While this is true, the proxy is not restarted. */
  staysDown: boolean;
}

/** Starts the sync proxy of a member, and waits until it responds. The guardian stops it. */
export async function startProxy(
  guardian: Guardian,
  { name, dataDir }: { readonly name: string; readonly dataDir: string },
  members: readonly MemberAddress[],
): Promise<TestProxy> {
  const [port = 0] = await freePorts(members.length);
  const server = new ServerProcess(guardian, join(guardian.directory, `${name}.log`));
  const proxy: TestProxy = { host: LOOPBACK, port, process: server, staysDown: false };
  const argv = [process.execPath, ...SYNC_PROXY_NODE_OPTIONS, programPath(SYNC_PROXY_PROGRAM)];
  const env = {
    NODE_COMPILE_CACHE: join(CACHE_DIR, 'compiled'),
    HOST: LOOPBACK,
    SYNC_PROXY_PORT: String(port),
    SYNC_PROXY_STATE_FILE: join(guardian.directory, `${name}.json`),
    MYSQL_MEMBER: name,
    MYSQL_MEMBERS: membersText(members),
    MYSQL_DATA_DIRECTORY: dataDir,
  };
  const keepUp = async (): Promise<void> => {
    while (!guardian.over()) {
      if (!proxy.staysDown) server.spawn(argv, env);
      await server.ended;
      await sleep(20);
    }
  };
  void keepUp();
  await waitFor(
    `the sync proxy of ${name}`,
    async () => (await fetch(`http://${LOOPBACK}:${port}/status`)).ok,
  );
  return proxy;
}

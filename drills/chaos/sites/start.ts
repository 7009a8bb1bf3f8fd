import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { LOOPBACK } from '../../../common/names.ts';
import { openDataDirectory } from '../../../platform/local/stack/data-directory.ts';
import { DiskFaults } from '../../harness/disk-faults.ts';
import { OwnStack } from '../../stack/temporary-stack.ts';
import type { SharedContext } from '../../stages.ts';
import type { Abilities } from '../generate.ts';
import { hostsOf } from '../hosts.ts';
import { Network } from '../network.ts';
import { SiteLink } from './link.ts';
import { Sites, type Site } from './sites.ts';

interface Options {
  readonly settings: Readonly<Record<string, string>>;
  readonly abilities: Abilities;
  /** Collects the actions that stop the sites. */
  readonly resources: AsyncDisposableStack;
  /** Whether their data is deleted then. */
  readonly isClean: () => boolean;
}

/** Starts the site `east` with a reader, and its standby `west` behind a {@link SiteLink}. */
export async function startSites(common: SharedContext, options: Options): Promise<Sites> {
  const { note, signal } = common;
  const { settings, abilities, resources, isClean } = options;

  async function create(name: string, readers: number): Promise<OwnStack> {
    const own = await OwnStack.create(
      { settings: { ...settings, HOLDFAST_READERS_REPLICAS: String(readers) } },
      (line) => note(`  ${name} | ${line}`),
    );
    resources.defer(async () => {
      await own.end();
      if (isClean()) own.remove();
      else note(`The data and logs of ${name} are kept in ${own.dataDir}.`);
    });
    return own;
  }

  async function start(name: string, own: OwnStack): Promise<Site> {
    note(`Starting the site ${name} in ${own.dataDir} …`);
    // `site join` needs an empty directory, so the library is built only now.
    openDataDirectory(own.dataDir);
    const diskFaults = abilities.diskFaults ? await DiskFaults.build(own.dataDir) : null;
    Object.assign(own.env, diskFaults?.env);
    const stage = { ...common, own, stack: await own.start(signal) };
    const hosts = hostsOf(stage);
    const network = abilities.cuts ? resources.use(new Network(hosts)) : null;
    const { port } = await stage.stack.gateway();
    return { ...stage, name, port, diskFaults, network };
  }

  const east = await start('east', await create('east', 1));
  const standby = await create('west', 0);
  const basePort = Number(standby.env['HOLDFAST_BASE_PORT']);
  const port = basePort + east.port - east.stack.basePort;
  const link = resources.use(await SiteLink.open([east.port, port]));
  const [toEast = '', toWest = ''] = link.addresses;
  const file = join(east.own.dataDir, 'west.site');
  await east.own.output('site', 'invite', `${LOOPBACK}:${port}`, '--out', file);
  const place = ['--set', `local.basePort=${basePort}`];
  await standby.output('site', 'join', file, '--source', toEast, ...place);
  rmSync(file);
  const west = await start('west', standby);
  await east.own.output('site', 'address', toWest);
  return new Sites(east, west, link);
}

import { setTimeout as sleep } from 'node:timers/promises';
import { print } from '../../../common/command.ts';
import { SHARDS_VARIABLE } from '../../../common/shards.ts';
import { integer, oneOf, readConfig, text } from '../../../config/environment.ts';
import { Api, defaultKubeConfig } from '../api.ts';
import { ShardKeeper } from './keeper.ts';
import { recordProgress } from './progress.ts';

/*
 * Runs in a container of its own in each operator pod of an installation with several shards, so it
 * shares no event loop, memory or MySQL session with a failover.
 */

const [BUSY_MS, IDLE_MS] = [2000, 10_000];

const yesOrNo = (value: string): boolean => oneOf(['yes', 'no'])(value) === 'yes';

const config = readConfig(
  {
    namespace: { variable: 'POD_NAMESPACE', parse: text, meaning: 'namespace of this pod' },
    shards: {
      variable: SHARDS_VARIABLE,
      parse: integer({ min: 2, max: 512 }),
      meaning: 'number of shards',
    },
    hasApi: { variable: 'HAS_API', parse: yesOrNo, meaning: 'whether the API runs' },
    hasBackups: { variable: 'HAS_BACKUPS', parse: yesOrNo, meaning: 'whether backups are on' },
    sharedSecrets: {
      variable: 'SHARED_SECRETS',
      parse: (json: string) => JSON.parse(json) as readonly string[],
      meaning: 'names of the Secrets that are copied to each shard, as JSON',
    },
    caSecret: { variable: 'CA_SECRET', parse: text, meaning: "the Secret with a shard's CA" },
    password: {
      variable: 'MYSQL_SERVICE_PASSWORD',
      parse: text,
      meaning: 'password of the service account on shard 0',
      secret: true,
    },
    ca: { variable: 'MYSQL_CA', parse: text, meaning: 'CA certificate of the members of shard 0' },
  },
  process.env,
);

const api = new Api(defaultKubeConfig());
const keeper = new ShardKeeper(api, config, print);
for (let printed: string | undefined; ;) {
  const pending = await keeper.round();
  if (pending !== printed) print(pending || `all ${config.shards} shards are in use`);
  printed = pending;
  await recordProgress(api, config, pending).catch((error: Error) => print(error.message));
  await sleep(pending === '' ? IDLE_MS : BUSY_MS);
}

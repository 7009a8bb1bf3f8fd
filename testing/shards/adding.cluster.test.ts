import assert from 'node:assert/strict';
import { LABELS } from '../../common/deployment/kubernetes.ts';
import { untilPrinted } from '../../drills/harness/cli.ts';
import { killReconcilerAtEachStep } from '../kubernetes/fixtures/maintenance.ts';
import { slowTest } from '../tiers.ts';
import { ShardedInstallation } from './fixtures/on-kubernetes.ts';

const LIMIT = { timeout: 1_800_000 };
const STEP_MS = 900_000;

slowTest(
  'adding shards under load completes even if the CLI, the operator and the maintenance reconciler are killed midway',
  LIMIT,
  async (t) => {
    // Run without backups. With them, three shards saturate two cores, and writes time out.
    const live = new ShardedInstallation('shards-test');
    const { clients } = live;
    await live.install(t);
    await live.healthy();
    clients.start(1);

    const killed = live.start('scale', 'shards=2');
    await untilPrinted(killed, /waiting for/, STEP_MS);
    killed.child.kill('SIGKILL');
    const again = live.start('scale', 'shards=2');
    await untilPrinted(again, /waiting for the rollout/, STEP_MS);
    await live.run(['delete', 'pods', '-l', `${LABELS.component}=operator`, '--wait=false']);
    await killReconcilerAtEachStep(t, live);
    assert.equal((await again.ended).code, 0, JSON.stringify(await again.ended));
    await live.change('mysql.shards=2', 'databases={blog: {shard: 1}}');
    await live.untilHealthy(2);

    const scaling = live.start('scale', 'shards=3');
    await untilPrinted(scaling, /waiting for the rollout/, STEP_MS);
    await live.killPrimary(1);
    assert.equal((await scaling.ended).code, 0, JSON.stringify(await scaling.ended));
    assert.match(scaling.output(), /shards=3\n[^]*mysql:\n +shards: 3/);
    await live.verify(3);
    t.diagnostic(`${clients.requests} requests, ${clients.ids.size} rows`);

    const refused = await live.start('scale', 'shards=2').ended;
    assert.match(refused.stderr, /has 3 shards\. Rows are never moved/);
  },
);

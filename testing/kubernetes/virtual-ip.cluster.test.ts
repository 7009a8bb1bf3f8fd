import assert from 'node:assert/strict';
import { Kubectl } from '../../drills/kubernetes/kubectl.ts';
import { slowTest } from '../tiers.ts';
import { drill, NAMESPACE, VIRTUAL_IP } from './fixtures/drill.ts';
import { Installation } from './fixtures/installation.ts';

const installation = new Installation(NAMESPACE, VIRTUAL_IP.settings);
const { holdfast } = installation;

slowTest(
  'the status shows the virtual IP, and a stopped keepalived agent leaves nothing behind on the nodes',
  { timeout: 1_200_000, skip: VIRTUAL_IP.skip },
  async (t) => {
    const { address, url } = VIRTUAL_IP;
    const keepalived = new Kubectl(`${NAMESPACE}-virtual-ip`);
    await installation.install(t);
    await installation.firstWrite(url);
    // Fail the virtual IP over, so that each of the two nodes has held the address.
    await drill(t, 'virtual-ip-kill', { url, slowdown: 1 });

    const { virtualIp, events } = JSON.parse(await holdfast('status', '--json')) as {
      virtualIp: { holder: string; nodes: { name: string; priority: number; state: string }[] };
      events: { code: string }[];
    };
    assert.deepEqual(
      virtualIp.nodes.map(({ priority, state }) => `${priority} ${state}`),
      ['200 master', '150 backup'],
    );
    assert.match(virtualIp.holder, /^edge-/);
    assert.ok(events.some(({ code }) => code === 'VIRTUAL_IP_ACQUIRED'));
    assert.ok((await holdfast('status')).includes(address));

    // Run `sleep` in the pods instead of the keepalived agent, so that the test can look for
    // anything that the agent left on the nodes.
    const container = {
      name: 'keepalived',
      command: ['sh', '-c', 'trap exit TERM; sleep 600 & wait'],
      startupProbe: null,
      readinessProbe: null,
      livenessProbe: null,
    };
    const patch = JSON.stringify({ spec: { template: { spec: { containers: [container] } } } });
    await keepalived.run(['patch', 'daemonset/keepalived', '--patch', patch]);
    await keepalived.run(['rollout', 'status', 'daemonset/keepalived'], { timeoutMs: 120_000 });
    const pods = (await keepalived.list('pods')).map(({ metadata }) => metadata.name);
    assert.equal(pods.length, 2);
    for (const pod of pods) {
      const left = await keepalived.exec(
        { pod, container: 'keepalived' },
        'ip -4 address && nft list tables',
      );
      assert.ok(!left.includes(`${address}/32`) && !left.includes('holdfast'), left);
    }
  },
);

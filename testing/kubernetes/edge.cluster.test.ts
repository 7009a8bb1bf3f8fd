import assert from 'node:assert/strict';
import { APP, LABELS } from '../../common/deployment/kubernetes.ts';
import type { Certified } from '../../common/security/certificate.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { listPods } from '../../platform/kubernetes/access/in-pods.ts';
import { issue, overHttp1 } from '../../service/access/testing/https.ts';
import {
  FIRST_TOKENS,
  type SecuredStack,
  refuseBadTokens,
  replaceCertificateUnderLoad,
} from '../../service/access/testing/scenarios.ts';
import { slowTest } from '../tiers.ts';
import { Installation, URLS } from './fixtures/installation.ts';

const installation = new Installation('holdfast-edge', [
  'edge.tls.secret=https',
  'edge.cacheSeconds=60',
  'api.auth=all',
  'api.tokensSecret=tokens',
]);

/** The URLs of the HTTPS NodePorts. Defaults to the nodes' own addresses, reachable from Linux. */
const HTTPS_URLS = process.env['HOLDFAST_HTTPS_URLS']?.split(',');

slowTest(
  'an installation serves HTTPS and requires API tokens',
  { timeout: 900_000 },
  async (t) => {
    const run = (...words: string[]) => installation.run(words, { timeoutMs: 300_000 });
    await installation.prepare(t);
    const selector = (component: string) => `--selector=${LABELS.component}=${component}`;
    const logsOf = (pods: string) => run('logs', pods, '--all-containers', '--tail=-1');
    const putSecret = async (name: string, stringData: object, component: string) => {
      const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData };
      await installation.run(['apply', '--server-side', '-f', '-'], {
        input: JSON.stringify(secret),
      });
      // Annotate the pods, so that kubelet refreshes their mounted Secrets now instead of within a
      // minute.
      await run('annotate', 'pods', selector(component), '--overwrite', `refreshed=${Date.now()}`);
    };
    const setCertificate = ({ certificate, key }: Certified) =>
      putSecret('https', { 'tls.crt': certificate, 'tls.key': key }, 'edge');

    await installation.apply();
    await setCertificate(await issue());
    await putSecret('tokens', { tokens: FIRST_TOKENS }, 'web');
    const loaded = (count: number) =>
      waitFor(
        `three web pods with ${count} tokens`,
        async () =>
          (await logsOf(selector('web')).catch(() => '')).split(`"tokens":${count},`).length > 3,
        270_000,
        2000,
      );
    await loaded(3);
    await installation.ready();
    const edges = await listPods(installation, 'edge');
    const httpsUrls = HTTPS_URLS ?? edges.map(({ status }) => `https://${status.hostIP}:30443`);
    for (const url of httpsUrls)
      await waitFor(url, async () => (await overHttp1(url)).status === 401, 60_000, 500);
    const stack: SecuredStack = {
      httpUrls: URLS,
      httpsUrls,
      setCertificate,
      setTokens: async (tokens, count) => {
        await putSecret('tokens', { tokens }, 'web');
        await loaded(count);
      },
      logs: () => logsOf(`--selector=${LABELS.name}=${APP},${LABELS.component} in (edge,web)`),
      patienceMs: 120_000,
    };

    await t.test(
      'a request with a missing, wrong or revoked API token gets 401, even if the response is cached',
      () => refuseBadTokens(stack),
    );
    await t.test(
      'no request fails and no nginx pod restarts when the HTTPS certificate is replaced under load',
      async () => {
        t.diagnostic(`${await replaceCertificateUnderLoad(stack)} requests, none failed`);
        assert.deepEqual(
          (await installation.restarts()).filter((one) => one.startsWith('edge')),
          [],
        );
      },
    );
  },
);

import assert from 'node:assert/strict';
import type { Listing } from '../../../../dashboard/protocol.ts';
import { assertRefusesEverything } from '../../../../dashboard/testing/read-only.ts';
import { Visitor } from '../../../../dashboard/testing/visitor.ts';
import { waitFor } from '../../../harness/wait.ts';
import type { Installation } from './installation.ts';

const WAIT_MS = 60_000;

/**
 * Checks that `holdfast dashboard --read-only` refuses commands, and lists the history and sessions.
 * @param primary the member that the last failover or switchover has promoted
 */
export async function checkReadOnlyDashboard(
  installation: Installation,
  primary: string,
): Promise<void> {
  const { child, output, ended } = installation.start('dashboard', '--read-only');
  try {
    await waitFor('the dashboard', async () => output().includes('Ctrl-C'), WAIT_MS);
    const admin = await Visitor.at(/http:\S+#key=\S+/.exec(output())?.[0] ?? '');
    const listing = async (path: string): Promise<Listing> =>
      (await (await admin.request('GET', path)).json()) as Listing;
    try {
      await admin.heard('operator', (view) => view.primary === primary, WAIT_MS);
      await assertRefusesEverything(admin);
      const isListed = async (): Promise<boolean> =>
        JSON.stringify((await listing('failovers')).rows[0] ?? '').includes(`→ ${primary}`);
      await waitFor('the last primary change in the history', isListed, WAIT_MS, 1000);
      assert.deepEqual((await listing('sessions')).warnings, []);
      assert.equal(await installation.primary(), primary);
      assert.ok(!admin.news.some(({ kind }) => kind === 'traffic' || kind === 'verdict'));
    } finally {
      admin.leave();
    }
    child.kill('SIGINT');
    const { code, stderr } = await ended;
    assert.equal(code, 0, stderr);
  } finally {
    child.kill('SIGKILL');
  }
}

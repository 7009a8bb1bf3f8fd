import assert from 'node:assert/strict';
import { test } from 'node:test';
import { manifestsOf } from '../../charts-ts/synth.ts';
import { settingsFrom } from '../../common/config/settings.ts';
import { probePod } from './mysql-probe.ts';

test("the probe pod has the user's labels and annotations, but none that selects a member", () => {
  const pods = { labels: { team: 'data' }, annotations: { 'linkerd.io/inject': 'disabled' } };
  const members = manifestsOf(settingsFrom([{ pods }]))['50-mysql.yaml'].find(
    ({ kind }) => kind === 'StatefulSet',
  );
  const { labels, annotations } = probePod(members, 'mysql:9.7').metadata;
  assert.deepEqual(labels, { team: 'data', 'holdfast/mysql-upgrade-check': 'yes' });
  assert.equal(annotations['linkerd.io/inject'], 'disabled');
});

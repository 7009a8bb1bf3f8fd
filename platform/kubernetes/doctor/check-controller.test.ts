import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkController } from './check-controller.ts';
import { manifestsFor, type Management } from './management.ts';

const RUNNING = { value: { status: { readyReplicas: 1 } } };

/** A resource whose controller has observed generation 2, and reports these conditions as true. */
const resource = (holding: readonly string[], metadata = {}): Management['resource'] => ({
  value: {
    metadata: { generation: 2, ...metadata },
    status: {
      observedGeneration: 2,
      conditions: ['Available', 'Ready', 'Stalled'].map((type) => ({
        type,
        status: holding.includes(type) ? 'True' : 'False',
        reason: `${type}Reason`,
        message: `about ${type}`,
      })),
    },
  },
});

const report = (
  own: Management['resource'],
  controller: Management['controller'] = RUNNING,
): string =>
  checkController({ resource: own, controller }, 'db')
    .map(({ result, cause, remedy }) => `${result}: ${cause} ${remedy}`)
    .join('\n');

const READY = ['Available', 'Ready'];

test('reports the reason and the message of a resource that is Stalled or not Ready', () => {
  assert.match(report(resource(READY)), /^ok/);
  assert.match(
    report(resource(['Available', 'Stalled'])),
    /^error: .* Stalled \(StalledReason\): about Stalled\. .*helm upgrade/,
  );
  assert.match(
    report(resource(['Available'])),
    /^warning: .* not Ready \(ReadyReason\): about Ready\./,
  );
  assert.match(report(resource([])), /^error: .* not Ready/);
});

test('does not trust the conditions of an earlier generation', () => {
  assert.match(
    report(resource(READY, { generation: 3 })),
    /^warning: .* not observed generation 3/,
  );
});

test('reports a suspended resource, with the command that resumes it', () => {
  const annotations = { 'holdfast/suspend': 'true' };
  assert.match(
    report(resource(READY, { annotations })),
    /^warning: .* kubectl -n db annotate holdfast holdfast holdfast\/suspend-$/,
  );
});

test('reports a controller that is not running, even if the status is Ready', () => {
  assert.match(report(resource(READY), { value: {} }), /^error: .* has no ready pod/);
  assert.match(report(resource(READY), { value: undefined }), /^error: .* is missing/);
});

test('only warns if the resource is unreadable or missing', () => {
  assert.match(report({ failure: 'forbidden' }), /^warning: .* cannot be read: forbidden\./);
  assert.match(report({ value: undefined }), /^warning: .* no Holdfast resource/);
});

test("checks the objects of the resource's spec, and none if the spec is invalid", async () => {
  const namesFor = async (spec: object): Promise<readonly unknown[]> =>
    (await manifestsFor({ resource: { value: { metadata: {}, spec } }, controller: RUNNING }, 'db'))
      .filter(({ kind }) => kind === 'StatefulSet')
      .map(({ metadata }) => `${metadata?.namespace}/${metadata?.name}`);
  assert.deepEqual(await namesFor({ version: '1.0.0', databaseOnly: true }), [
    'db/mysql',
    'db/backup',
    'db/gateway',
  ]);
  assert.deepEqual(await namesFor({ misspelled: 1 }), []);
});

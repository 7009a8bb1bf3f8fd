import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiError, type Api, type Call } from '../../common/kubernetes-client/api.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { checkUninstall } from './uninstall/uninstall.ts';

/** A client that gets these responses for the resource and for discovery. A number is an error. */
function kubeWith(resource: object | number, discovery: object | number = {}): Kube {
  const call = ({ path }: Call): Promise<object> => {
    const response = path === '/apis/mysql.holdfast/v1' ? discovery : resource;
    return typeof response === 'number'
      ? Promise.reject(new ApiError('refused', response))
      : Promise.resolve(response);
  };
  return new Kube('db', { call } as unknown as Api);
}

test('uninstall names the command that removes the Holdfast resource', async () => {
  const annotations = { 'meta.helm.sh/release-name': 'shop' };
  await assert.rejects(
    checkUninstall(kubeWith({ metadata: { annotations } })),
    /: helm uninstall shop -n db$/,
  );
  await assert.rejects(
    checkUninstall(kubeWith({ metadata: {} })),
    /: kubectl -n db delete holdfast holdfast$/,
  );
});

test('uninstall proceeds without the resource, and needs no permission for it without the CRD', async () => {
  await checkUninstall(kubeWith(404));
  await checkUninstall(kubeWith(403, 404));
});

test('uninstall refuses if it cannot tell whether the resource exists', async () => {
  for (const kube of [kubeWith(403), kubeWith(403, 503), kubeWith(500, 404), kubeWith(0)])
    await assert.rejects(checkUninstall(kube), /unknown whether the namespace db has/);
});
